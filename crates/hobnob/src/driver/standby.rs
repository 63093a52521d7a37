//! Handlers that block.
//!
//! Handlers run on the driver's task until they wait for something, which saves a task for each message. A handler that
//! blocks its thread instead, by computing or by a blocking call, would stop the whole node. So would many handlers
//! that compute for a moment each. So the driver is put on standby while handlers run, where [`watch`](super::watch)
//! finds it: if the handlers of one round take too long, another task takes the driver and goes on. A handler that
//! blocks costs one worker thread of the runtime, no more.

use std::time::{Duration, Instant};

use super::{run::Driver, watch};
use crate::{
    dispatch::{self, Laps, Running},
    lock::Mutex,
    mesh::Mesh,
};

/// The log names handlers that blocked for longer than this.
const LOGGED_FROM: Duration = Duration::from_millis(100);

/// The log names handlers that block for longer than this before they return, because they may never return.
const STUCK_FROM: Duration = Duration::from_secs(10);

/// Holds the driver while its task runs handlers.
#[derive(Default)]
pub(super) struct Standby {
    driver: Mutex<Option<Box<Driver>>>,
    /// Handlers that lost the driver and have not returned. There are no more than threads.
    blocked: Mutex<Vec<Blocked>>,
}

/// A handler that blocks its thread.
struct Blocked {
    /// The number of its message.
    number: u64,
    command: Option<u16>,
    since: Instant,
    is_logged: bool,
}

impl Standby {
    /// Returns the round whose handlers run now, if any do. If that is the round `seen` at the last look, they take too
    /// long: then also takes the driver from them, so that another task can go on.
    pub(super) fn look(&self, seen: Option<u64>) -> (Option<u64>, Option<Box<Driver>>) {
        let mut standby = self.driver.lock();
        let round = standby.as_ref().map(|driver| driver.round);
        let taken = standby.take_if(|_| round == seen);
        if let Some(driver) = &taken {
            self.blocked.lock().push(Blocked {
                number: driver.inbox.taken,
                command: driver.inbox.command,
                since: Instant::now(),
                is_logged: false,
            });
        }
        (round, taken)
    }

    /// Notes that a handler has returned from which the driver was taken.
    fn note_returned(&self, number: u64, blocked: Duration) {
        let is_it = |it: &mut Blocked| it.number == number;
        let handler = self.blocked.lock().extract_if(.., is_it).next();
        let command = handler.and_then(|it| it.command);
        if let Some(command) = command.filter(|_| blocked >= LOGGED_FROM) {
            tracing::warn!(
                command,
                ?blocked,
                "a handler blocked its thread: run what takes long by spawn_blocking"
            );
        }
    }

    /// Logs the handlers that have blocked for long. Returns whether there are others that may still do so.
    pub(super) fn log_stuck(&self, now: Instant) -> bool {
        let mut blocked = self.blocked.lock();
        for handler in blocked.iter_mut().filter(|it| !it.is_logged) {
            let blocked = now.saturating_duration_since(handler.since);
            if blocked >= STUCK_FROM {
                handler.is_logged = true;
                tracing::warn!(
                    command = handler.command,
                    ?blocked,
                    "a handler blocks its thread and has not returned"
                );
            }
        }
        blocked.iter().any(|it| !it.is_logged)
    }
}

/// Runs the handlers of `count` messages, each until it waits for something. Returns `None` if they took so
/// long that another task has taken the driver. That task runs the remaining handlers.
pub(super) fn dispatch(
    mut driver: Box<Driver>,
    mesh: &Mesh,
    running: &Running,
    count: usize,
) -> Option<Box<Driver>> {
    let Some(mut next) = driver.inbox.next() else {
        return Some(driver);
    };
    let inner = &mesh.inner;
    let began = driver.now;
    let mut number = driver.inbox.taken;
    let end = number + count as u64;
    *inner.standby.driver.lock() = Some(driver);
    watch::wake();
    let mut laps = Laps::begin(mesh);
    loop {
        let outcome = dispatch::run(next, &mut laps, running);
        let mut standby = inner.standby.driver.lock();
        // A task that took the driver has gone on to another message before it put the driver back here.
        let mine = standby.as_mut().filter(|it| it.inbox.taken == number);
        let Some(driver) = mine else {
            drop(standby);
            let blocked = inner.clock.now().saturating_since(began);
            inner.standby.note_returned(number, blocked);
            if let Some(outcome) = outcome {
                inner.submit(outcome, false);
            }
            return None;
        };
        driver.inbox.file(outcome);
        driver.now = laps.since;
        match (number + 1 < end).then(|| driver.inbox.next()).flatten() {
            Some(message) => next = message,
            None => return standby.take(),
        }
        number += 1;
    }
}

#[cfg(test)]
#[path = "../../tests/unit/standby.rs"]
mod tests;
