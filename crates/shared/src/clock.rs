//! Versions: when something was written, and by which process.

use core::{fmt, net::SocketAddr, time::Duration};

use hobnob_wire::{Generation, Instant};

use crate::{
    error::ClockAhead,
    limits::{CLOCK_AHEAD_MAX, KEPT},
};

/// One run of a node. Everything that it writes carries this identity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Process {
    /// Its mesh address.
    pub addr: SocketAddr,
    /// Its generation, which tells the processes at one address apart.
    pub generation: Generation,
}

impl Process {
    /// Returns the process as it is read from the wire, where addresses have neither flow label nor scope.
    pub(crate) const fn canonical(self) -> Self {
        Self {
            addr: SocketAddr::new(self.addr.ip(), self.addr.port()),
            generation: self.generation,
        }
    }
}

/// Identifies one write to one key. Of two versions the greater one is the later one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Version {
    pub(crate) time: Time,
    pub(crate) writer: Process,
}

impl Version {
    /// Returns the time of the write since 1970, by the clock of the cluster. It is at most a minute ahead of the clock
    /// of any node that has accepted it.
    pub const fn unix_time(&self) -> Duration {
        Duration::from_millis(self.time.millis())
    }

    /// Returns the process that wrote.
    pub const fn writer(&self) -> Process {
        self.writer
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.time.0, self.writer.addr)
    }
}

/// A time of the hybrid logical clock, packed as in Kulkarni et al. 2014, section 6.2: milliseconds since 1970, and a
/// count in the low 16 bits. A count that overflows goes on in the next millisecond.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Time(pub(crate) u64);

const COUNT_BITS: u32 = 16;

impl Time {
    /// Returns the first time of a millisecond. All milliseconds after the last one that can be stored, some 4,500
    /// years from 1970, become that one.
    pub(crate) fn at_millis(millis: u64) -> Self {
        Self(millis.min(u64::MAX >> (COUNT_BITS + 1)) << COUNT_BITS)
    }

    pub(crate) const fn millis(self) -> u64 {
        self.0 >> COUNT_BITS
    }

    /// Returns the number of the period that this time is in. Each period is as long as [`KEPT`].
    pub(crate) fn period(self) -> u32 {
        u32::try_from(u128::from(self.millis()) / KEPT.as_millis()).unwrap_or(u32::MAX)
    }

    pub(crate) fn earlier(self, by: Duration) -> Self {
        Self::at_millis(self.millis().saturating_sub(millis(by)))
    }
}

/// The hybrid logical clock. It is never behind this node's wall clock, and later than any time that it has observed.
#[derive(Debug)]
pub(crate) struct Clock {
    last: Time,
    /// A moment, and the wall clock's time at that moment in milliseconds since 1970.
    read: (Instant, u64),
}

impl Clock {
    pub(crate) fn new(now: Instant, unix_time: Duration) -> Self {
        Self {
            last: Time::default(),
            read: (now, millis(unix_time)),
        }
    }

    pub(crate) fn read(&mut self, now: Instant, unix_time: Duration) {
        self.read = (now, millis(unix_time));
    }

    /// Returns the time of the wall clock.
    pub(crate) fn wall(&self, now: Instant) -> Time {
        let passed = now.saturating_since(self.read.0);
        Time::at_millis(self.read.1.saturating_add(millis(passed)))
    }

    /// Observes a time that is believed, so that later writes get a later time.
    pub(crate) fn observe(&mut self, time: Time) {
        self.last = self.last.max(time);
    }

    /// Returns a time that is later than all times that were returned or observed before.
    pub(crate) fn next(&mut self, now: Instant) -> Result<Time, ClockAhead> {
        let next = Time(self.last.0.saturating_add(1)).max(self.wall(now));
        if next > self.latest(now) {
            return Err(ClockAhead(self.last_ahead(now)));
        }
        self.last = next;
        Ok(next)
    }

    /// Returns how far this clock itself is ahead of the wall clock.
    pub(crate) fn last_ahead(&self, now: Instant) -> Duration {
        Duration::from_millis(self.last.millis().saturating_sub(self.wall(now).millis()))
    }

    /// Returns the latest time that is believed.
    pub(crate) fn latest(&self, now: Instant) -> Time {
        let wall = self.wall(now).millis();
        Time::at_millis(wall.saturating_add(millis(CLOCK_AHEAD_MAX)))
    }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
