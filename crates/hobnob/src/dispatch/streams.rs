//! Messages of streams. The handlers of a sender's stream run one after the other, each to its end.

use std::{
    collections::{HashMap, VecDeque},
    net::SocketAddr,
};

use futures_util::{FutureExt, future::BoxFuture};
use hobnob_endpoint::wire::StreamId;

use super::{
    inbox::IncomingPlace,
    laps::{AtWork, Laps},
    registry::Place,
};
use crate::{lock::Mutex, mesh::Mesh};

/// A sender's address and one of its streams. If another process takes over the address, its messages queue behind
/// those of the earlier process.
pub(super) type Key = (SocketAddr, StreamId);

/// The streams that have a message with its handlers, and for each the messages that wait behind it.
///
/// Each message holds the place that it took on arrival. So there are at most
/// [`incoming_max`](hobnob_endpoint::messaging::Config::incoming_max) from other nodes, and as many as there are local
/// places from the node itself.
#[derive(Default)]
pub(crate) struct Streams {
    busy: Mutex<HashMap<Key, VecDeque<Job>>>,
}

/// A message and the handlers that it is for.
pub(super) struct Job {
    pub(super) command: u16,
    /// Runs the handlers. It is first polled when it is the message's turn.
    pub(super) work: BoxFuture<'static, ()>,
    pub(super) place: JobPlace,
}

/// The place that a message holds until its handlers have ended.
pub(super) enum JobPlace {
    Incoming(IncomingPlace),
    Local(#[expect(dead_code, reason = "held for its drop")] Place),
}

impl Streams {
    /// Returns how many streams have a message with its handlers.
    pub(crate) fn len(&self) -> usize {
        self.busy.lock().len()
    }

    /// Returns the job if it is its turn. Otherwise the job waits.
    fn begin(&self, key: Key, job: Job) -> Option<Job> {
        let mut busy = self.busy.lock();
        if let Some(waiting) = busy.get_mut(&key) {
            waiting.push_back(job);
            return None;
        }
        busy.insert(key, VecDeque::new());
        Some(job)
    }

    /// Returns the job behind one that has ended. If there is none, the stream is free.
    fn next(&self, key: &Key) -> Option<Job> {
        let mut busy = self.busy.lock();
        let next = busy.get_mut(key).and_then(VecDeque::pop_front);
        if next.is_none() {
            busy.remove(key);
        }
        next
    }

    fn abandon(&self, key: &Key) {
        let waiting = self.busy.lock().remove(key);
        // Dropped after the lock is released, because dropping what the jobs hold may run any code.
        drop(waiting);
    }
}

/// Runs a message's handlers when it is its turn, inline until they wait for something. Returns how many messages ended
/// inline. The caller must free their places.
pub(super) fn run_inline(laps: &mut Laps<'_>, key: Key, job: Job) -> usize {
    let mesh = laps.mesh;
    let mut handled = 0;
    let mut next = mesh.inner.handlers.streams.begin(key, job);
    while let Some(mut job) = next {
        if (&mut job.work).now_or_never().is_none() {
            let at_work = laps.move_to_task(job.command);
            tokio::spawn(go_on(mesh.clone(), key, at_work, job));
            break;
        }
        laps.end(job.command);
        handled += usize::from(job.place.leave_to_caller());
        next = mesh.inner.handlers.streams.next(&key);
    }
    handled
}

/// Runs a message's handlers in a task when it is its turn.
pub(super) fn run_in_task(mesh: &Mesh, key: Key, job: Job) {
    if let Some(job) = mesh.inner.handlers.streams.begin(key, job) {
        let at_work = AtWork::begin(mesh, job.command);
        tokio::spawn(go_on(mesh.clone(), key, at_work, job));
    }
}

/// Runs handlers to their end, then those of the messages behind them.
async fn go_on(mesh: Mesh, key: Key, at_work: AtWork, job: Job) {
    let mut busy = Busy {
        mesh,
        key: Some(key),
    };
    at_work.run(job.work).await;
    drop(job.place);
    while let Some(job) = busy.mesh.inner.handlers.streams.next(&key) {
        // Handlers that never wait must not keep the other tasks of this thread waiting.
        tokio::task::yield_now().await;
        let at_work = AtWork::begin(&busy.mesh, job.command);
        at_work.run(job.work).await;
        drop(job.place);
    }
    busy.key = None;
}

/// Frees the stream if its task is dropped early, because the runtime ends.
struct Busy {
    mesh: Mesh,
    key: Option<Key>,
}

impl Drop for Busy {
    fn drop(&mut self) {
        if let Some(key) = &self.key {
            self.mesh.inner.handlers.streams.abandon(key);
        }
    }
}

impl JobPlace {
    /// Returns whether the caller must free the place. It does so for several messages at once.
    fn leave_to_caller(self) -> bool {
        match self {
            Self::Incoming(ended) => {
                ended.disarm();
                true
            }
            Self::Local(_) => false,
        }
    }
}
