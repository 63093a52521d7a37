//! The only place where real time is turned into the cores' time.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant as StdInstant, SystemTime, UNIX_EPOCH},
};

use hobnob_endpoint::wire::Instant;
use tokio::time::Instant as TokioInstant;

use crate::simulation::VirtualClock;

/// The shortest sleep of the machine that is counted. Smaller differences may come from reading two clocks one after
/// the other.
const SLEEP_MIN: Duration = Duration::from_millis(100);

/// The node's clock.
#[derive(Clone, Debug)]
pub(crate) enum Clock {
    /// Nanoseconds since the node was made. Time in which the machine slept is included, because it passed for the
    /// other nodes too.
    System {
        epoch: StdInstant,
        /// How long the machine had slept before the node was made.
        slept_before: Duration,
        /// Nanoseconds that the machine has slept since then. The runtime's clock leaves them out.
        slept: Arc<AtomicU64>,
    },
    /// The time of a simulated world. It can be read outside of a runtime too.
    Virtual {
        clock: Arc<VirtualClock>,
        /// The same moment on the world's clock and on the runtime's.
        same: (Instant, TokioInstant),
    },
}

impl Clock {
    pub(crate) fn start() -> Self {
        Self::System {
            epoch: StdInstant::now(),
            slept_before: slept_in_all(),
            slept: Arc::default(),
        }
    }

    /// Returns a clock that shows `clock`'s time. The current runtime's clock must show the same time.
    pub(crate) fn of_simulation(clock: Arc<VirtualClock>) -> Self {
        let same = (clock.now(), TokioInstant::now());
        Self::Virtual { clock, same }
    }

    pub(crate) fn now(&self) -> Instant {
        #[cfg(test)]
        super::inner::CLOCK_READ.with(|count| count.set(count.get() + 1));
        match self {
            Self::System { epoch, slept, .. } => {
                Instant::from_duration(epoch.elapsed()) + asleep(slept)
            }
            Self::Virtual { clock, .. } => clock.now(),
        }
    }

    /// Adds the time the machine has slept. Call it whenever the machine may have just woken up.
    pub(crate) fn notice_sleep(&self) {
        if let Self::System { slept_before, .. } = self {
            self.catch_up(slept_in_all().saturating_sub(*slept_before));
        }
    }

    fn catch_up(&self, slept_since: Duration) {
        if let Self::System { slept, .. } = self
            && slept_since >= asleep(slept) + SLEEP_MIN
        {
            let nanos = u64::try_from(slept_since.as_nanos()).unwrap_or(u64::MAX);
            slept.store(nanos, Ordering::Relaxed);
        }
    }

    /// Returns the system's wall clock as the time since 1970. A simulated world has none: there the wall-clock time
    /// that a node was started with runs on.
    pub(crate) fn unix_time(&self) -> Option<Duration> {
        match self {
            Self::System { .. } => SystemTime::now().duration_since(UNIX_EPOCH).ok(),
            Self::Virtual { .. } => None,
        }
    }

    /// Converts an instant of the cores to one of the runtime.
    pub(crate) fn to_tokio(&self, at: Instant) -> TokioInstant {
        match self {
            Self::System { epoch, slept, .. } => {
                let awake = at.saturating_since(Instant::ZERO + asleep(slept));
                TokioInstant::from_std(*epoch + awake)
            }
            Self::Virtual { same, .. } => same.1 + at.saturating_since(same.0),
        }
    }

    pub(crate) const fn is_virtual(&self) -> bool {
        matches!(self, Self::Virtual { .. })
    }
}

/// Returns the time of the runtime's clock after `time`, which is a year at most: the clock ends somewhere.
pub(crate) fn after(time: Duration) -> TokioInstant {
    const YEAR: Duration = Duration::from_secs(365 * 24 * 3_600);
    TokioInstant::now() + time.min(YEAR)
}

fn asleep(slept: &AtomicU64) -> Duration {
    Duration::from_nanos(slept.load(Ordering::Relaxed))
}

/// Returns how long the machine has slept since it booted.
#[cfg(target_os = "linux")]
fn slept_in_all() -> Duration {
    use rustix::time::{ClockId, clock_gettime};
    // `Monotonic` stands still while the machine sleeps.
    let [all, awake] = [ClockId::Boottime, ClockId::Monotonic].map(clock_gettime);
    let since = |time| Duration::try_from(time).unwrap_or_default();
    since(all).saturating_sub(since(awake))
}

/// On other systems, which are not supported, no sleep is noticed.
#[cfg(not(target_os = "linux"))]
const fn slept_in_all() -> Duration {
    Duration::ZERO
}

#[cfg(test)]
#[path = "../../tests/unit/clock.rs"]
mod tests;
