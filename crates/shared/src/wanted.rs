//! Large items are only announced if peers pass news on, because each node would get them several times. Values are
//! also announced in answers. A node that lacks an announced item asks for it, once.
//!
//! ```text
//!  has it                                 lacks it
//!    │ large {hash of its name, version} ───► │
//!    │ ◄──── want {hash of its name, state} ─ │
//!    │ news ────────────────────────────────► merge, tell others that it is there
//! ```

use alloc::collections::{BTreeMap, BTreeSet};
use core::net::SocketAddr;

use hobnob_wire::{Instant, Reader, VarInt};

use crate::{
    codec::{Kind, Read, compose},
    data::SharedData,
    item::ItemKey,
    limits::{LARGE_MAX, WANT_PATIENCE, WANTED_MAX},
    value_set::ValueSet,
};

/// The hash of an item's name, and a number for its state that grows with each change.
pub(crate) type Large = (u64, u64);

/// The version that a node waits for when it asks for a change of values. So it does not ask for a later one meanwhile.
/// Both answers would begin at the version that it has, and the second would repeat the first.
pub(crate) const ANY_VERSION: u64 = 0;

/// The items that this node has asked for, by the hashes of their names, and until when it waits for them.
#[derive(Debug, Default)]
pub(crate) struct Wanted(BTreeMap<u64, (u64, Instant)>);

impl Wanted {
    /// Returns whether to ask for an item, and adds it if so. If there is no room, only values are asked for, because
    /// comparing does not bring them either.
    fn add(&mut self, now: Instant, (name, version): Large) -> bool {
        if self.0.len() >= WANTED_MAX {
            self.0.retain(|_, (_, until)| now < *until);
        }
        let known = self.0.get(&name);
        let is_awaited = known.is_some_and(|(known, until)| version <= *known && now < *until);
        let has_room = self.0.len() < WANTED_MAX;
        if !is_awaited && has_room {
            self.0.insert(name, (version, now + WANT_PATIENCE));
        }
        !is_awaited && (has_room || version == ANY_VERSION)
    }

    /// Notes that a new state of an item has arrived.
    pub(crate) fn remove(&mut self, key: &ItemKey) {
        self.0.remove(&key.hash());
    }
}

impl SharedData {
    pub(crate) fn large(&self, key: &ItemKey) -> Large {
        let version = match key {
            ItemKey::Entry(key) => self.entries.get(key).map(|slot| slot.version.time.0),
            ItemKey::Values(process) => self.values_of(*process).map(ValueSet::version),
            // These items are small.
            ItemKey::Share(_) | ItemKey::Folded(_) => None,
        };
        (key.hash(), version.unwrap_or_default())
    }

    pub(crate) fn tell_large(&mut self, targets: &[SocketAddr], large: &[Large]) {
        if large.is_empty() {
            return;
        }
        let payload = compose(Kind::Large, |w| {
            large.iter().try_for_each(|(name, version)| {
                w.u64(*name)?;
                w.varint(VarInt::ZERO.saturating_add(*version))
            })
        });
        for to in targets {
            self.outbox.push(*to, payload.clone());
        }
    }

    pub(crate) fn on_large(&mut self, from: SocketAddr, r: &mut Reader<'_>) -> Read {
        let mut lacking = BTreeSet::new();
        while !r.is_empty() {
            let (name, version) = (r.u64("shared name")?, r.varint("shared version")?.get());
            lacking.insert(match self.digest.range(name, name).next() {
                Some((_, key)) if self.large(key).1 >= version => continue,
                Some((_, ItemKey::Values(_))) => (name, ANY_VERSION),
                _ => (name, version),
            });
        }
        self.ask_for(from, lacking);
        Ok(())
    }

    /// Asks for items, unless they are awaited from another peer.
    pub(crate) fn ask_for(&mut self, from: SocketAddr, lacking: BTreeSet<Large>) {
        let lacking = lacking.into_iter().take(2 * LARGE_MAX);
        let wanted = lacking.filter(|large| self.wanted.add(self.now, *large));
        let names: BTreeSet<u64> = wanted.map(|(name, _)| name).collect();
        if names.is_empty() {
            return;
        }
        let payload = compose(Kind::Want, |w| {
            names.iter().try_for_each(|name| {
                let known = self.digest.range(*name, *name).next();
                w.u64(*name)?;
                w.u64(known.map_or(0, |((_, state), _)| state))
            })
        });
        self.outbox.push(from, payload);
    }
}
