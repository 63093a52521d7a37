//! Measures how long handlers run.

use hobnob_endpoint::wire::Instant;

use super::registry::Chain;
use crate::mesh::Mesh;

/// Times handlers that run one after the other on the driver's task. The end of one is the beginning of the next, so
/// each costs one reading of the clock.
pub(crate) struct Laps<'a> {
    pub(super) mesh: &'a Mesh,
    /// When the current handlers began.
    pub(crate) since: Instant,
    /// Whether a task was woken or started that waits for this very thread.
    pub(crate) keeps_task: bool,
    /// The last command and its handlers. Most messages have the same command as the one before.
    last: Option<(u16, Chain)>,
}

impl<'a> Laps<'a> {
    pub(crate) fn begin(mesh: &'a Mesh) -> Self {
        let since = mesh.inner.clock.now();
        Self {
            mesh,
            since,
            keeps_task: false,
            last: None,
        }
    }

    /// Returns the handlers of a command.
    #[inline]
    pub(super) fn chain(&mut self, command: u16) -> Option<&Chain> {
        if self.last.as_ref().is_none_or(|(last, _)| *last != command) {
            self.last = Some((command, self.mesh.inner.handlers.chain(command)?));
        }
        self.last.as_ref().map(|(_, chain)| chain)
    }

    /// Counts the current handlers, which have ended.
    #[inline]
    pub(super) fn end(&mut self, command: u16) {
        let inner = &self.mesh.inner;
        let now = inner.clock.now();
        let took = now.saturating_since(self.since);
        inner.commands.of(command).add_handled(took);
        self.since = now;
    }

    /// Moves the current handlers to a task, because they wait for something.
    pub(super) fn move_to_task(&mut self, command: u16) -> AtWork {
        self.keeps_task = true;
        let mut at_work = AtWork::begin(self.mesh, command);
        std::mem::swap(&mut self.since, &mut at_work.since);
        at_work
    }
}

/// Handlers that run in a task. They are counted when this is dropped, however they end: handlers that are cut off
/// because their caller gave up took longest.
pub(super) struct AtWork {
    mesh: Mesh,
    command: u16,
    since: Instant,
}

impl AtWork {
    pub(super) fn begin(mesh: &Mesh, command: u16) -> Self {
        Self {
            mesh: mesh.clone(),
            command,
            since: mesh.inner.clock.now(),
        }
    }

    /// Runs the handlers to their end.
    pub(super) async fn run<T>(self, work: impl Future<Output = T>) -> T {
        self.mesh.inner.standby.watched(self.command, work).await
    }
}

impl Drop for AtWork {
    fn drop(&mut self) {
        let inner = &self.mesh.inner;
        let took = inner.clock.now().saturating_since(self.since);
        inner.commands.of(self.command).add_handled(took);
    }
}
