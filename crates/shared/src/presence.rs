//! Entries that end with the process that wrote them.
//!
//! No message says that such an entry ended. Each node learns from the membership that the writer is gone, and marks the
//! entry as ended under the version of its last write. So all copies stay equal.
//!
//! A node may also have entries of a writer that it does not know: the writer is gone already, or its version works with
//! some nodes but not with this one. So the node asks a few peers how long ago the writer was last seen. They tell what
//! they know themselves, or what they were told. That time only grows as it is passed on, so nodes cannot keep a dead
//! writer's entries by telling each other.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};
use core::{net::SocketAddr, time::Duration};

use hobnob_wire::{Generation, Instant, Reader};
use rand::seq::IndexedRandom;

use crate::{
    clock::{Process, Time, Version},
    codec::{Kind, Read, compose, read_process, write_process},
    data::SharedData,
    item::{Content, Item, ItemKey, Slot},
    limits::{ENDED_FOR, ENDED_MAX, ORPHANED_FOR, WHO_PAUSE, WHO_PEERS, WHO_WRITERS_MAX},
};

/// The processes that are there. Ephemeral entries depend on them.
#[derive(Debug, Default)]
pub(crate) struct Processes {
    live: BTreeMap<SocketAddr, Generation>,
    /// Writers of entries that are not peers.
    unknown: BTreeMap<Process, Unknown>,
    /// Peers are not asked about them before this time.
    quiet_until: Instant,
    /// Writers whose entries have ended lately. Other copies may still have these entries.
    ended: BTreeMap<Process, Ended>,
    standing: Standing,
}

/// The entries of a writer that have ended.
#[derive(Clone, Copy, Debug)]
struct Ended {
    /// When the last one of them was written. A later one is there because its writer is.
    written: Time,
    at: Instant,
}

/// A writer that is not a peer.
#[derive(Clone, Copy, Debug)]
struct Unknown {
    /// When this node began to wait for a sign of the writer. Moves on when a peer reports a later sighting.
    since: Instant,
    /// Whether `since` comes from such a report. Only then is it passed on to other peers.
    was_seen: bool,
}

/// How the other nodes see a process. Its ephemeral entries depend on it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Standing {
    /// It is a member. If other nodes have ended its entries, it writes them again.
    #[default]
    Member,
    /// Another node has its name or its address. It writes its entries again once it is a member.
    Refused,
    /// It is about to leave. Its entries may end before it has left.
    Leaving,
}

impl Processes {
    /// Returns the generation of the process at an address.
    pub(crate) fn generation(&self, addr: SocketAddr) -> Option<Generation> {
        self.live.get(&addr).copied()
    }

    /// Returns whether an entry of this version has ended lately.
    fn has_ended(&self, version: &Version) -> bool {
        let ended = self.ended.get(&version.writer);
        ended.is_some_and(|ended| version.time <= ended.written)
    }
}

impl SharedData {
    pub(crate) fn process_up(&mut self, process: Process) {
        self.processes.ended.remove(&process);
        let before = self.processes.live.insert(process.addr, process.generation);
        if let Some(generation) = before.filter(|before| *before != process.generation) {
            let addr = process.addr;
            self.end_entries(Process { addr, generation });
        }
        self.values_up(process);
    }

    pub(crate) fn process_down(&mut self, addr: SocketAddr) {
        if let Some(generation) = self.processes.live.remove(&addr) {
            let process = Process { addr, generation };
            self.end_entries(process);
            self.note(ItemKey::Values(process));
        }
    }

    /// Changes the generation of this process. Its entries and values move to the new one.
    pub fn renew(&mut self, now: Instant, generation: Generation) {
        self.advance(now);
        let before = self.me;
        self.me.generation = generation;
        if before != self.me {
            for (key, slot) in self.entries.ephemeral_of(before) {
                // If the clock was set back, writing fails, and the entry ends with the old generation.
                let _ = self.write(&key, slot.content);
            }
            self.renew_values(before);
            self.follow_up();
        }
    }

    /// Asks peers about the writers that this node does not know, and ends the entries of those that no peer knows.
    pub(crate) fn end_orphans(&mut self) {
        let now = self.now;
        let ended = &mut self.processes.ended;
        ended.retain(|_, it| now.saturating_since(it.at) < ENDED_FOR);
        let mut writers: BTreeSet<Process> = self.entries.ephemeral_writers().collect();
        writers.retain(|writer| !self.is_here(*writer));
        let unknown = &mut self.processes.unknown;
        unknown.retain(|writer, _| writers.contains(writer));
        let mut doubted = Vec::new();
        for writer in writers {
            let (since, was_seen) = (now, false);
            let it = self.processes.unknown.entry(writer);
            let since = it.or_insert(Unknown { since, was_seen }).since;
            if since + ORPHANED_FOR <= now {
                self.processes.unknown.remove(&writer);
                self.end_entries(writer);
            } else if since + WHO_PAUSE <= now {
                doubted.push(writer);
            }
        }
        if !doubted.is_empty() && self.processes.quiet_until <= now {
            self.processes.quiet_until = now + WHO_PAUSE;
            let mut some = doubted.sample(&mut self.rng, WHO_WRITERS_MAX);
            let payload = compose(Kind::Who, |w| some.try_for_each(|it| write_process(*it, w)));
            for to in self.sync.peers.sample(&mut self.rng, WHO_PEERS) {
                self.outbox.push(*to, payload.clone());
            }
        }
    }

    /// Tells a peer how long ago the processes that it asks about were seen.
    pub(crate) fn on_who(&mut self, from: SocketAddr, r: &mut Reader<'_>) -> Read {
        let mut seen = Vec::new();
        while !r.is_empty() && seen.len() < WHO_WRITERS_MAX {
            let process = read_process(r)?;
            seen.extend(self.seconds_since_seen(process).map(|ago| (process, ago)));
        }
        if !seen.is_empty() {
            let payload = compose(Kind::Seen, |w| {
                let mut all = seen.into_iter();
                all.try_for_each(|(it, ago)| write_process(it, w).and_then(|()| w.u8(ago)))
            });
            self.outbox.push(from, payload);
        }
        Ok(())
    }

    /// Returns how long ago this node or another one has seen a process, rounded up.
    fn seconds_since_seen(&self, process: Process) -> Option<u8> {
        if self.is_here(process) {
            return Some(0);
        }
        let it = self.processes.unknown.get(&process);
        let ago = self
            .now
            .saturating_since(it.filter(|it| it.was_seen)?.since);
        u8::try_from(ago.as_secs() + 1).ok()
    }

    /// Handles a peer's answer.
    pub(crate) fn on_seen(&mut self, r: &mut Reader<'_>) -> Read {
        while !r.is_empty() {
            let writer = read_process(r)?;
            let ago = Duration::from_secs(r.u8("shared seconds")?.into());
            if let Some(it) = self.processes.unknown.get_mut(&writer) {
                let later = self.now.saturating_since(it.since).saturating_sub(ago);
                it.since = it.since + later;
                it.was_seen |= !later.is_zero();
            }
        }
        Ok(())
    }

    /// Returns an entry as this node counts it: it has ended if a later process runs at its writer's address, or if this
    /// node has ended it lately. This node may have forgotten that entry since, as it does with old ones.
    pub(crate) fn judged(&self, mut slot: Slot) -> Slot {
        if let Content::Ephemeral(_) = slot.content
            && (self.has_successor(slot.version.writer) || self.processes.has_ended(&slot.version))
        {
            slot.content = Content::Ended;
        }
        slot
    }

    /// Returns whether a later process runs at the address.
    pub(crate) fn has_successor(&self, process: Process) -> bool {
        let later = match process.addr == self.me.addr {
            true => Some(self.me.generation),
            false => self.processes.generation(process.addr),
        };
        later > Some(process.generation)
    }

    fn end_entries(&mut self, writer: Process) {
        let entries = self.entries.ephemeral_of(writer);
        let written = entries.iter().map(|(_, slot)| slot.version.time).max();
        if let Some(written) = written
            && self.processes.ended.len() < ENDED_MAX
        {
            let at = self.now;
            self.processes.ended.insert(writer, Ended { written, at });
        }
        for (key, Slot { version, .. }) in entries {
            let content = Content::Ended;
            self.merge(Item::Entry(key, Slot { version, content }));
        }
    }

    /// Sets how the other nodes see this process.
    pub const fn set_standing(&mut self, standing: Standing) {
        self.processes.standing = standing;
    }

    /// Defends an entry of this process that is about to end. Other nodes counted this process as gone, or an earlier
    /// process had the key under a later time. This process writes the entry again. Returns whether `ended` was such an
    /// entry.
    pub(crate) fn defends(&mut self, key: &Arc<str>, ended: &Slot) -> bool {
        let standing = self.processes.standing;
        if ended.content != Content::Ended || standing == Standing::Leaving {
            return false;
        }
        let known = self.entries.get(key);
        let known = known.filter(|known| known.version.writer == self.me && *known < ended);
        let Some(content @ Content::Ephemeral(_)) = known.map(|known| known.content.clone()) else {
            return false;
        };
        if standing == Standing::Member {
            // If the clock was set back, writing fails, and the process must wait until it hears of this end again.
            let _ = self.write(key, content);
        }
        true
    }
}
