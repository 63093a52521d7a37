//! Sends changes of this node's values to each peer at the pace of that peer, if the node has at most 16 peers.
//!
//! A change builds on the one before, and is wasted if it overtakes that one. So a change of more than
//! [`PROMPT_BYTES_MAX`] waits if any payload to the peer is unconfirmed. A smaller one waits if more than
//! [`VALUES_BYTES_MAX`] are unconfirmed. In both cases the change waits for a confirmation, and then [`OWED_PAUSE`]
//! times as long again. Later changes join it. So a slow peer skips the versions that are outdated by then, and values
//! leave most of a slow path to calls.

use alloc::collections::BTreeMap;
use core::net::SocketAddr;

use hobnob_wire::Instant;

use crate::{
    codec::{Kind, compose},
    data::SharedData,
    item::ItemKey,
    limits::{OWED_PAUSE, OWED_PAUSE_MAX, PROMPT_BYTES_MAX, VALUES_BYTES_MAX},
};

/// The peers that still have to get a change, at most [`DIRECT_PEERS_MAX`](crate::limits::DIRECT_PEERS_MAX) at a time.
#[derive(Debug, Default)]
pub(crate) struct Owed(BTreeMap<SocketAddr, Debt>);

#[derive(Debug)]
struct Debt {
    /// The version at which the change begins.
    base: u64,
    /// When the change began to wait.
    since: Instant,
    /// When the change is sent. `None` until the peer has confirmed a payload.
    due: Option<Instant>,
}

impl Owed {
    pub(crate) fn due(&self) -> Option<Instant> {
        self.0.values().filter_map(|debt| debt.due).min()
    }

    /// Notes that a payload to a peer has arrived or failed.
    pub(crate) fn on_sent(&mut self, now: Instant, to: SocketAddr) {
        if let Some(debt) = self.0.get_mut(&to) {
            let pause = now.saturating_since(debt.since) * OWED_PAUSE;
            debt.due.get_or_insert(now + pause.min(OWED_PAUSE_MAX));
        }
    }

    /// Makes all changes due.
    pub(crate) fn end_pauses(&mut self, now: Instant) {
        self.0.values_mut().for_each(|debt| debt.due = Some(now));
    }

    pub(crate) fn forget(&mut self, to: SocketAddr) {
        self.0.remove(&to);
    }
}

impl SharedData {
    /// Plans to send the news of this node's values to each peer.
    pub(crate) fn owe_values(&mut self, peers: &[SocketAddr]) {
        let (base, since) = (self.news_base(&ItemKey::Values(self.me)), self.now);
        let delta = self.values_since(self.me, base);
        let is_prompt = delta.is_none_or(|delta| delta.bytes() <= PROMPT_BYTES_MAX);
        let unfinished_max = if is_prompt { VALUES_BYTES_MAX } else { 0 };
        for to in peers {
            let due = (self.outbox.unfinished(*to) <= unfinished_max).then_some(since);
            let debt = self.owed.0.entry(*to).or_insert(Debt { base, since, due });
            debt.base = debt.base.min(base);
        }
    }

    /// Sends the changes that are due.
    pub(crate) fn send_owed(&mut self) {
        for (to, debt) in core::mem::take(&mut self.owed.0) {
            if debt.due.is_none_or(|due| due > self.now) {
                self.owed.0.insert(to, debt);
            } else if let Some(delta) = self.values_since(self.me, debt.base) {
                let payload = compose(Kind::Own, |w| {
                    w.u64(self.me.generation.0)?;
                    delta.write(w)
                });
                self.outbox.push(to, payload);
            }
        }
    }

    /// Returns whether an item is this node's values, and a peer is about to get them as news.
    pub(crate) fn will_tell(&self, to: SocketAddr, key: &ItemKey) -> bool {
        let is_waiting = self.owed.0.contains_key(&to) || self.news.has(key);
        is_waiting && !self.passes_on() && *key == ItemKey::Values(self.me)
    }
}
