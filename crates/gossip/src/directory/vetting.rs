//! Members of the cluster whose version of the application does not work with this node's version. This node hears of
//! them from members that work with both, and ignores ("shuns") them.

use core::net::SocketAddr;

use hobnob_wire::{AppRelease, Generation, Instant};

use super::{Directory, Entry};
use crate::{identity::Life, limits::MEMBERS_MAX, record::Record};

/// Probe periods in which a node known only from others is not accused for missing answers. That is enough for several
/// questions for its record, and for a hello that it may refuse.
const VETTING_PERIODS: u32 = 5;

/// The result of checking a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Vetted {
    /// The sender of the record and this node work together.
    Fits,
    /// The record has to be ignored.
    Ignored,
    /// The two do not work together, and this node did not know that before.
    Shunned,
}

/// The latest process that this node ignores at an address. It ignores all earlier ones there too.
#[derive(Clone, Copy, Debug)]
pub(super) struct Shun {
    generation: Generation,
    since: Instant,
    /// Whether the process's own record says that it does not work with this node. Otherwise another node said so, or a
    /// session with it was refused. Then this node stops ignoring the process as soon as it receives something from it.
    is_own_word: bool,
}

impl Directory {
    /// The process at `addr` has refused a session with this node. If this node knows it only from others, it ignores
    /// it from now on, and returns its life.
    pub(crate) fn refuse(&mut self, now: Instant, addr: SocketAddr) -> Option<Life> {
        let life = self.get(addr).filter(|entry| !entry.is_vetted())?.life;
        self.shun(now, life, false);
        Some(life)
    }

    /// Whether this node ignores a process.
    pub(crate) fn is_shunned(&self, life: Life) -> bool {
        let shun = self.shunned.get(&life.addr);
        shun.is_some_and(|shun| life.generation <= shun.generation)
    }

    /// Stops shunning a process that has sent a packet. It needed a session for that, so it works with this node,
    /// whatever others say. Returns `false`, and changes nothing, if its own record says otherwise.
    pub(crate) fn accept_sender(&mut self, life: Life) -> bool {
        let shun = self
            .shunned
            .get(&life.addr)
            .filter(|_| self.is_shunned(life));
        let is_accepted = shun.is_none_or(|shun| !shun.is_own_word);
        if is_accepted {
            self.pardon(life);
        }
        is_accepted
    }

    /// Checks whether the owner of a record and this node work together. If not, this node ignores the owner from now
    /// on. But if the owner has opened a session with this node, other nodes are not believed when they send an
    /// incompatible record of it.
    pub(crate) fn vet(&mut self, now: Instant, from: SocketAddr, record: &Record) -> Vetted {
        let life = record.life;
        let is_own = from == life.addr;
        let ours = self.own.metadata.release();
        let is_compatible = ours.is_compatible_with(record.metadata.release());
        if is_own && is_compatible {
            // The owner's newest record overrides what it said before.
            self.pardon(life);
        }
        let may_count = !self.is_shunned(life) || is_own && self.accept_sender(life);
        if may_count && is_compatible {
            return Vetted::Fits;
        }
        let has_spoken =
            |entry: &Entry| entry.has_spoken && entry.life.generation == life.generation;
        if !may_count || !is_own && self.get(life.addr).is_some_and(has_spoken) {
            return Vetted::Ignored;
        }
        self.shun(now, life, is_own);
        Vetted::Shunned
    }

    /// Whether a missing answer of `life` means nothing yet, because `life` may not work with this node.
    pub(crate) fn is_being_vetted(&self, now: Instant, life: Life) -> bool {
        let lasts = self.config.probe_period * VETTING_PERIODS;
        self.get(life.addr).is_some_and(|entry| {
            entry.life == life && !entry.is_vetted() && now < entry.known_since + lasts
        })
    }

    /// The version of the application and the compatible versions of a peer, if known.
    pub(crate) fn release_of(&self, peer: SocketAddr) -> Option<AppRelease> {
        self.get(peer)?.release
    }

    /// Ignores a process from now on. If the table is full, the oldest entry is dropped, and that process is checked
    /// again when this node next hears of it.
    fn shun(&mut self, now: Instant, life: Life, is_own_word: bool) {
        if self.is_shunned(life) {
            return;
        }
        if self.shunned.len() >= MEMBERS_MAX {
            let oldest = self.shunned.iter().min_by_key(|(_, shun)| shun.since);
            let oldest = oldest.map_or(life.addr, |(addr, _)| *addr);
            self.shunned.remove(&oldest);
        }
        let shun = Shun {
            generation: life.generation,
            since: now,
            is_own_word,
        };
        self.shunned.insert(life.addr, shun);
        self.stats.nodes_shunned += 1;
    }

    fn pardon(&mut self, life: Life) {
        if self.is_shunned(life) {
            self.shunned.remove(&life.addr);
        }
    }
}
