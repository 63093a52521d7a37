//! Entries that end with the process that wrote them.
//!
//! No message says that such an entry ended. Each node learns from the membership that the writer is gone, and marks the
//! entry as ended under the version of its last write. So all copies stay equal.
//!
//! A node may also have entries of a writer that it does not know: the writer is gone already, or its version works with
//! some peers but not with this node. So the node asks its peers. It ends the entries only if none of them knows the
//! writer.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    vec::Vec,
};
use core::net::SocketAddr;

use hobnob_wire::{Generation, Instant, Reader};
use rand::seq::IndexedRandom;

use crate::{
    clock::{Process, Time, Version},
    codec::{Kind, Read, read_processes, write_processes},
    data::SharedData,
    item::{Content, Item, ItemKey, Slot},
    limits::{
        ENDED_FOR, ENDED_MAX, ORPHANED_FOR, SYNC_INTERVAL, WITNESSES_ASKED, WRITERS_ASKED_MAX,
    },
};

/// The processes that are there. Ephemeral entries depend on them.
#[derive(Debug, Default)]
pub(crate) struct Processes {
    live: BTreeMap<SocketAddr, Generation>,
    /// Writers of entries that are not peers.
    unknown: BTreeMap<Process, Unknown>,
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
    /// When this node noticed that, or when a peer last said that the writer is there.
    since: Instant,
    /// That peer, until it is asked again.
    witness: Option<SocketAddr>,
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
            let before = Process {
                generation,
                ..process
            };
            self.end_entries(before);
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
        let before = core::mem::replace(&mut self.me.generation, generation);
        if before != generation {
            let before = Process {
                generation: before,
                ..self.me
            };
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
        let (mut doubted, mut witnesses) = (Vec::new(), BTreeSet::new());
        for writer in writers {
            let (since, witness) = (now, None);
            let it = self.processes.unknown.entry(writer);
            let it = it.or_insert(Unknown { since, witness });
            if it.since + ORPHANED_FOR <= now {
                self.processes.unknown.remove(&writer);
                self.end_entries(writer);
            } else if it.since + SYNC_INTERVAL <= now && doubted.len() < WRITERS_ASKED_MAX {
                doubted.push(writer);
                witnesses.insert(it.witness.take());
            }
        }
        if witnesses.remove(&None) {
            let some = self.sync.peers.sample(&mut self.rng, WITNESSES_ASKED);
            witnesses.extend(some.copied().map(Some));
        }
        for to in witnesses.into_iter().flatten() {
            self.outbox.push(to, write_processes(Kind::Who, &doubted));
        }
    }

    /// Tells a peer which of the processes that it asks about are there.
    pub(crate) fn on_who(&mut self, from: SocketAddr, r: &mut Reader<'_>) -> Read {
        let mut known = read_processes(r)?;
        known.retain(|process| self.is_here(*process));
        if !known.is_empty() {
            self.outbox.push(from, write_processes(Kind::Here, &known));
        }
        Ok(())
    }

    /// Handles a peer's answer that these writers are there.
    pub(crate) fn on_here(&mut self, from: SocketAddr, r: &mut Reader<'_>) -> Read {
        for writer in read_processes(r)? {
            if let Some(it) = self.processes.unknown.get_mut(&writer) {
                (it.since, it.witness) = (self.now, Some(from));
            }
        }
        Ok(())
    }

    /// Returns an entry as this node counts it: it has ended if a later process runs at its writer's address, or if this
    /// node has ended it lately. This node may have forgotten that entry since, as it does with old ones.
    pub(crate) fn judged(&self, slot: Slot) -> Slot {
        match slot.content {
            Content::Ephemeral(_)
                if self.has_successor(slot.version.writer)
                    || self.processes.has_ended(&slot.version) =>
            {
                Slot {
                    content: Content::Ended,
                    ..slot
                }
            }
            _ => slot,
        }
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
