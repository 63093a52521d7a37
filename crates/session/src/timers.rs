//! The timers of all peers.

use alloc::collections::BTreeSet;

use hobnob_wire::Instant;

use crate::event::TimeoutReason;

/// When a timer is due, the slot of its peer, and its reason.
type Timer = (Instant, u16, TimeoutReason);

/// Timers in the order in which they are due.
#[derive(Debug, Default)]
pub(crate) struct Timers {
    all: BTreeSet<Timer>,
    /// A copy of the first one, which is asked for with every datagram. To find it in the tree costs cache misses.
    first: Option<Timer>,
}

impl Timers {
    pub(crate) const fn first(&self) -> Option<Timer> {
        self.first
    }

    pub(crate) fn insert(&mut self, timer: Timer) {
        self.all.insert(timer);
        self.first = self.all.first().copied();
    }

    pub(crate) fn remove(&mut self, timer: &Timer) {
        self.all.remove(timer);
        self.first = self.all.first().copied();
    }
}
