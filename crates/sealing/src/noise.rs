//! Lets `snow` use the cryptography of aws-lc-rs.

use aws_lc_rs::{
    aead::{Aad, LessSafeKey},
    agreement::{self, UnparsedPublicKey, X25519},
    digest,
};
use hobnob_session::Seed;
use snow::{
    Error,
    params::{CipherChoice, DHChoice, HashChoice},
    resolvers::CryptoResolver,
    types::{Cipher, Dh, Hash, Random},
};
use zeroize::Zeroizing;

use crate::{
    identity::Identity,
    keys::{expanded, nonce},
};

/// The computations of one handshake.
pub(crate) struct Resolver {
    /// The seed of the ephemeral key.
    pub(crate) seed: Zeroizing<Seed>,
    pub(crate) identity: Identity,
}

impl CryptoResolver for Resolver {
    fn resolve_rng(&self) -> Option<Box<dyn Random>> {
        Some(Box::new(Seeded(self.seed.clone())))
    }

    fn resolve_dh(&self, _: &DHChoice) -> Option<Box<dyn Dh>> {
        Some(Box::new(KeyPair(self.identity.clone())))
    }

    fn resolve_hash(&self, _: &HashChoice) -> Option<Box<dyn Hash>> {
        Some(Box::new(Sha256(digest::Context::new(&digest::SHA256))))
    }

    fn resolve_cipher(&self, _: &CipherChoice) -> Option<Box<dyn Cipher>> {
        Some(Box::new(AesGcm(None)))
    }
}

/// A random source that returns the seed.
struct Seeded(Zeroizing<Seed>);

impl Random for Seeded {
    fn try_fill_bytes(&mut self, dest: &mut [u8]) -> Result<(), Error> {
        if dest.len() != self.0.len() {
            return Err(Error::Rng);
        }
        dest.copy_from_slice(&*self.0);
        Ok(())
    }
}

/// X25519. It starts with the node's own identity, whose public key is known already.
struct KeyPair(Identity);

impl Dh for KeyPair {
    fn name(&self) -> &'static str {
        "25519"
    }

    fn pub_len(&self) -> usize {
        32
    }

    fn priv_len(&self) -> usize {
        32
    }

    fn set(&mut self, private: &[u8]) {
        if private != &self.0.private[..]
            && let Ok(private) = private.try_into()
        {
            self.0 = Identity::new(private);
        }
    }

    fn generate(&mut self, rng: &mut dyn Random) -> Result<(), Error> {
        let mut private = Zeroizing::new([0; 32]);
        rng.try_fill_bytes(&mut *private)?;
        self.0 = Identity::new(*private);
        Ok(())
    }

    fn pubkey(&self) -> &[u8] {
        &self.0.public.0
    }

    fn privkey(&self) -> &[u8] {
        &*self.0.private
    }

    fn dh(&self, public: &[u8], out: &mut [u8]) -> Result<(), Error> {
        let public = public.get(..32).ok_or(Error::Dh)?;
        let public = UnparsedPublicKey::new(&X25519, public);
        agreement::agree(&self.0.key, public, Error::Dh, |shared| {
            out[..32].copy_from_slice(shared);
            Ok(())
        })
    }
}

struct AesGcm(Option<LessSafeKey>);

impl Cipher for AesGcm {
    fn name(&self) -> &'static str {
        "AESGCM"
    }

    fn set(&mut self, key: &[u8; 32]) {
        self.0 = Some(expanded(key));
    }

    fn encrypt(&self, number: u64, authtext: &[u8], plaintext: &[u8], out: &mut [u8]) -> usize {
        let key = self.0.as_ref().expect("snow sets the key first");
        let (sealed, rest) = out.split_at_mut(plaintext.len());
        sealed.copy_from_slice(plaintext);
        let tag = key
            .seal_in_place_separate_tag(nonce(number), Aad::from(authtext), sealed)
            .expect("AES-GCM seals up to 64 GiB");
        let tag = tag.as_ref();
        rest[..tag.len()].copy_from_slice(tag);
        plaintext.len() + tag.len()
    }

    fn decrypt(
        &self,
        number: u64,
        authtext: &[u8],
        ciphertext: &[u8],
        out: &mut [u8],
    ) -> Result<usize, Error> {
        let key = self.0.as_ref().ok_or(Error::Decrypt)?;
        let (sealed, tag) = ciphertext.split_last_chunk::<16>().ok_or(Error::Decrypt)?;
        let opened = out.get_mut(..sealed.len()).ok_or(Error::Decrypt)?;
        key.open_separate_gather(nonce(number), Aad::from(authtext), sealed, tag, opened)
            .map_err(|_| Error::Decrypt)?;
        Ok(sealed.len())
    }
}

struct Sha256(digest::Context);

impl Hash for Sha256 {
    fn name(&self) -> &'static str {
        "SHA256"
    }

    fn block_len(&self) -> usize {
        64
    }

    fn hash_len(&self) -> usize {
        32
    }

    fn reset(&mut self) {
        self.0 = digest::Context::new(&digest::SHA256);
    }

    fn input(&mut self, data: &[u8]) {
        self.0.update(data);
    }

    fn result(&mut self, out: &mut [u8]) {
        let finished = std::mem::replace(&mut self.0, digest::Context::new(&digest::SHA256));
        out[..32].copy_from_slice(finished.finish().as_ref());
    }
}
