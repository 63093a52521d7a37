//! Lets a leaving node hand on the data that only it has.
//!
//! ```text
//!  leaves                             stays
//!    │ offer 7 ────────────────────────► │
//!    │ ◄─────── asks as always, and gets │ what it lacks
//!    │ ◄─────────────────────── copied 7 ┘
//! ```

use alloc::{collections::BTreeMap, vec::Vec};
use core::net::SocketAddr;

use hobnob_wire::{Instant, Reader};
use rand::RngExt;

use crate::{
    ask::{Ask, Asked},
    codec::{Kind, Read, compose},
    data::SharedData,
    limits::{OFFER_REPEATED, OFFERS_MAX, SYNC_SOON},
};

/// How far a leaving node has handed on its data.
#[derive(Debug)]
pub(crate) struct Leaving {
    /// Whether something was written since the last offer.
    has_new: bool,
    offer: Option<Offer>,
}

/// An offer of all that this node had at one moment.
#[derive(Debug)]
struct Offer {
    number: u32,
    /// The peers that got the offer, and until when this node waits for their answer.
    to: BTreeMap<SocketAddr, Instant>,
    is_copied: bool,
}

impl SharedData {
    /// Lets some of the peers that stay copy the data that they lack. Call it again and again, each time with the peers
    /// that stay, until it returns `true`. Then one of them has all entries and counters that this node had at the
    /// first of these calls. If this node has written since, the next call starts again.
    pub fn hand_on(&mut self, now: Instant, staying: &[SocketAddr]) -> bool {
        self.advance(now);
        // Values of this node are not handed on, because they end with it. But their last change is sent now or never.
        self.owed.end_pauses(self.now);
        self.send_owed();
        if self.entries.is_empty() && self.counters.len() == 0 {
            return true;
        }
        let leaving = self.sync.leaving.get_or_insert(Leaving {
            has_new: true,
            offer: None,
        });
        if leaving.offer.take_if(|offer| offer.is_copied).is_some() {
            return true;
        }
        if leaving.offer.is_none() && !leaving.has_new {
            return true;
        }
        leaving.has_new &= leaving.offer.is_some();
        let offer = leaving.offer.get_or_insert_with(|| Offer {
            number: self.sync.numbers.next(),
            to: BTreeMap::new(),
            is_copied: false,
        });
        let is_open =
            |to: &SocketAddr, until: &mut Instant| *until > self.now && staying.contains(to);
        offer.to.retain(is_open);
        let mut others: Vec<SocketAddr> = staying.to_vec();
        others.retain(|to| !offer.to.contains_key(to));
        while offer.to.len() < OFFERS_MAX && !others.is_empty() {
            let to = others.swap_remove(self.rng.random_range(0..others.len()));
            offer.to.insert(to, self.now + OFFER_REPEATED);
            let payload = compose(Kind::Offer, |w| w.u32(offer.number));
            self.outbox.push(to, payload);
        }
        false
    }

    /// Notes that this node has written while it leaves. That data must be handed on, too.
    pub(crate) const fn note_unoffered(&mut self) {
        if let Some(leaving) = &mut self.sync.leaving {
            leaving.has_new = true;
        }
    }

    /// Handles the offer of a leaving peer, which wants to be asked for its data.
    pub(crate) fn on_offer(&mut self, from: SocketAddr, r: &mut Reader<'_>) -> Read {
        let number = r.u32("shared number")?;
        r.finish("shared offer")?;
        // A node that is leaving itself cannot keep the data.
        if self.sync.leaving.is_none() && self.sync.is_peer(from) {
            self.sync.leavers.insert(from, number);
            self.sync.due = Some(self.now);
        }
        Ok(())
    }

    /// Handles a peer's confirmation that it has all that it was offered.
    pub(crate) fn on_copied(&mut self, r: &mut Reader<'_>) -> Read {
        let number = r.u32("shared number")?;
        r.finish("shared copied")?;
        let leaving = self.sync.leaving.as_mut();
        if let Some(offer) = leaving.and_then(|leaving| leaving.offer.as_mut()) {
            offer.is_copied |= offer.number == number;
        }
        Ok(())
    }

    /// Tells a leaving peer that this node has everything, if the comparison began after the peer's offer.
    pub(crate) fn answer_offer(&mut self, ask: &Ask, asked: Asked) {
        let offer = self.sync.leavers.get(&ask.with).copied();
        if asked == Asked::Failed || offer != ask.offer {
            return;
        }
        self.sync.leavers.remove(&ask.with);
        let has_all = !ask.lacks_some && self.sync.leaving.is_none();
        if let Some(number) = offer.filter(|_| has_all) {
            let payload = compose(Kind::Copied, |w| w.u32(number));
            self.outbox.push(ask.with, payload);
        }
    }
}

const _: () = assert!(
    OFFER_REPEATED.as_millis() > SYNC_SOON.as_millis(),
    "a peer has the time to ask"
);
