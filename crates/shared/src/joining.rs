//! Decides when the copy of a node that joined is complete.
//!
//! The copy is complete once the node has asked two peers, or the only one there is, and has got everything from a peer
//! whose own copy is complete. The second peer covers what the first one had not heard yet.
//!
//! In a new cluster no copy is complete. The same holds if the node with the last complete copy died. If no complete
//! copy is found for [`FOUNDED_AFTER`], the data of all peers together counts as complete. A node without peers is
//! complete after [`FIRST_AFTER`].

use alloc::{collections::BTreeMap, vec::Vec};
use core::net::SocketAddr;

use hobnob_wire::Instant;

use crate::{
    ask::Asked,
    data::SharedData,
    event::Event,
    limits::{FIRST_AFTER, FOUNDED_AFTER, FOUNDERS_ASKED, JOINING_MAX, SYNCED_BY},
};

/// What a node remembers until its copy is complete.
#[derive(Debug)]
pub(crate) struct Joining {
    /// From this moment on the node assumes that no complete copy exists.
    founds_at: Instant,
    /// The same for a node without peers.
    first_at: Instant,
    /// From this moment on, that assumption is no longer put off because peers come and go or do not answer.
    gives_up_at: Instant,
    /// The peers that were asked, and whether the node has got all that they had.
    asked: BTreeMap<SocketAddr, bool>,
    /// Whether one of these peers has a complete copy.
    is_vouched: bool,
}

impl Joining {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            founds_at: now + FOUNDED_AFTER,
            first_at: now + FIRST_AFTER,
            gives_up_at: now + JOINING_MAX,
            asked: BTreeMap::new(),
            is_vouched: false,
        }
    }

    /// Handles the loss of a peer, which may have had the only complete copy. The other peers may have got more from it
    /// since they were asked, so they are asked again.
    pub(crate) fn lose_peer(&mut self, now: Instant) {
        let later = (now + FOUNDED_AFTER).min(self.gives_up_at);
        self.founds_at = self.founds_at.max(later);
        self.asked.clear();
    }

    /// Returns from when on a node with this many peers assumes that no complete copy exists.
    pub(crate) fn founds_at(&self, peers: usize) -> Instant {
        match peers {
            0 => self.founds_at.max(self.first_at),
            _ => self.founds_at,
        }
    }

    fn is_over(&self, now: Instant, peers: usize) -> bool {
        let has_asked = |enough: usize| self.asked.len() >= enough.min(peers);
        let has_all = self.asked.values().all(|has_all| *has_all);
        let has_any = self.asked.values().any(|has_all| *has_all);
        let is_late = now >= self.gives_up_at;
        self.is_vouched && has_asked(SYNCED_BY)
            || now >= self.founds_at(peers)
                && has_asked(FOUNDERS_ASKED)
                && (has_all || is_late && has_any)
    }
}

impl SharedData {
    /// Returns whether this copy is complete: whether it has all data that the cluster had when this node joined. Once
    /// complete, it stays so.
    pub const fn is_synced(&self) -> bool {
        self.sync.joining.is_none()
    }

    /// Declares this copy complete, because no other node has anything to add.
    pub fn declare_synced(&mut self) {
        if self.sync.joining.take().is_some() {
            // This may exceed the limit of events, but it happens only once.
            self.events.push_back(Event::Synced);
        }
    }

    /// Notes that a peer was asked. Returns whether to ask the next one at once.
    pub(crate) fn note_asked(&mut self, whom: SocketAddr, asked: Asked) -> bool {
        if let Some(joining) = &mut self.sync.joining {
            joining.asked.insert(whom, asked != Asked::Failed);
            joining.is_vouched |= asked == Asked::All { is_synced: true };
        }
        self.end_joining();
        let joining = self.sync.joining.as_ref();
        joining.is_some_and(|joining| joining.is_vouched || joining.founds_at <= self.now)
    }

    /// Declares this copy complete, if it is.
    pub(crate) fn end_joining(&mut self) {
        let (joining, peers) = (self.sync.joining.as_ref(), self.sync.peers.len());
        if joining.is_some_and(|joining| joining.is_over(self.now, peers)) {
            self.declare_synced();
        }
    }

    /// Returns the peers that a joining node has not asked yet. Once all were asked, it starts over.
    pub(crate) fn unasked(&mut self) -> Vec<SocketAddr> {
        let Some(joining) = &mut self.sync.joining else {
            return Vec::new();
        };
        let peers = &self.sync.peers;
        if peers.iter().all(|peer| joining.asked.contains_key(peer)) {
            joining.asked.clear();
        }
        let unasked = peers.iter().filter(|it| !joining.asked.contains_key(it));
        unasked.copied().collect()
    }
}
