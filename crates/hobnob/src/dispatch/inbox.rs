//! Messages that arrived for handlers. Handlers run inline until they wait, then as tasks of their own.

use std::{
    collections::{BTreeMap, VecDeque},
    net::SocketAddr,
    sync::Arc,
};

use futures_util::{FutureExt, future::BoxFuture};
use hobnob_endpoint::messaging::{Event, RequestKey};
use tokio::{task::AbortHandle, time::timeout_at};

use super::{
    chain::{self, Answered},
    laps::Laps,
    streams::{self, Job, JobPlace},
};
use crate::{
    driver::{Inner, Submission},
    handler::{Context, Handled},
    lock::Mutex,
    mesh::Mesh,
};

/// Messages that arrived in one batch.
#[derive(Default)]
pub(crate) struct Inbox {
    /// Messages with their senders, and notices that a caller no longer waits, as the core has reported them.
    arrived: VecDeque<(SocketAddr, Event)>,
    /// How many messages were taken out so far.
    pub(crate) taken: u64,
    /// The command of the last message that was taken out.
    pub(crate) command: Option<u16>,
    submissions: Vec<Submission>,
    /// One-way messages whose handlers have ended.
    handled: usize,
}

impl Inbox {
    pub(crate) fn push(&mut self, sender: SocketAddr, event: Event) {
        self.arrived.push_back((sender, event));
    }

    pub(crate) fn len(&self) -> usize {
        self.arrived.len()
    }

    /// Takes the next message out, for [`run`].
    #[inline]
    pub(crate) fn next(&mut self) -> Option<(SocketAddr, Event)> {
        self.command = command(&self.arrived.front()?.1);
        self.taken += 1;
        self.arrived.pop_front()
    }

    /// Keeps the outcome of a message until [`submit`](Self::submit).
    #[inline]
    pub(crate) fn file(&mut self, outcome: Option<Submission>) {
        match outcome {
            Some(Submission::Handled(count)) => self.handled += count,
            outcome => self.submissions.extend(outcome),
        }
    }

    /// Submits the outcomes of all messages to the core. Returns whether any handlers ended.
    pub(crate) fn submit(&mut self, inner: &Inner) -> bool {
        if self.handled > 0 {
            let handled = std::mem::take(&mut self.handled);
            self.submissions.push(Submission::Handled(handled));
        }
        let any_ended = !self.submissions.is_empty();
        if any_ended {
            inner.submissions().append(&mut self.submissions);
        }
        any_ended
    }
}

/// Returns the command of an event that is a message.
const fn command(event: &Event) -> Option<u16> {
    match event {
        Event::Request { command, .. }
        | Event::Message { command, .. }
        | Event::Unreliable { command, .. } => Some(command.0),
        _ => None,
    }
}

/// Runs the handlers of a message until they wait for something. If they have ended, returns the outcome for the core.
#[inline(always)]
pub(crate) fn run(
    (sender, event): (SocketAddr, Event),
    laps: &mut Laps<'_>,
    running: &Running,
) -> Option<Submission> {
    if let Event::Cancelled { key } = event {
        running.abort(key);
    }
    let (mesh, now, command) = (laps.mesh, laps.since, command(&event)?);
    let handlers = &mesh.inner.handlers;
    // Handlers are only removed when the driver has ended. After that, no outcome reaches the core.
    let chain = laps.chain(command)?;
    let mut context = Context::new(mesh, sender, command);
    match event {
        Event::Request { deadline, .. } if deadline <= now => {
            // The deadline passed while other handlers blocked the threads. The core drops the request by itself.
            handlers.count_overdue();
            None
        }
        Event::Request {
            key,
            deadline,
            payload,
            ..
        } => {
            let until = mesh.inner.clock.to_tokio(deadline);
            context.deadline = Some(until);
            let work = chain::run_until_answer(chain, context, payload);
            let answer = run_request(laps, running, (key, until), command, work)?;
            Some(Submission::Respond(key, answer))
        }
        Event::Message {
            stream: Some(stream),
            payload,
            ..
        } => {
            let job = Job {
                command,
                work: chain::run_all(chain.clone(), 0, context, payload),
                place: JobPlace::Incoming(IncomingPlace::new(mesh)),
            };
            let handled = streams::run_inline(laps, (sender, stream), job);
            Some(Submission::Handled(handled))
        }
        Event::Message { payload, .. } => {
            let work = chain::begin_all(chain, context, payload);
            let is_done = run_inline(laps, command, work, || IncomingPlace::new(mesh));
            is_done.then_some(Submission::Handled(1))
        }
        Event::Unreliable { payload, .. } => {
            let place = handlers.unreliable.take()?;
            let work = chain::begin_all(chain, context, payload);
            run_inline(laps, command, work, || place);
            None
        }
        _ => None,
    }
}

/// Runs handlers until they wait for something. Returns whether they have ended; if not, they hold a place until they
/// do.
#[inline]
fn run_inline<P: Send + 'static>(
    laps: &mut Laps<'_>,
    command: u16,
    mut work: impl Future<Output = ()> + Unpin + Send + 'static,
    place: impl FnOnce() -> P,
) -> bool {
    let is_done = (&mut work).now_or_never().is_some();
    if is_done {
        laps.end(command);
    } else {
        let (at_work, place) = (laps.move_to_task(command), place());
        tokio::spawn(at_work.run(work).map(|()| drop(place)));
    }
    is_done
}

/// Frees the place of a one-way message, however its handlers end.
pub(super) struct IncomingPlace(Option<Mesh>);

impl IncomingPlace {
    fn new(mesh: &Mesh) -> Self {
        Self(Some(mesh.clone()))
    }

    /// Leaves it to the caller to free the place.
    pub(super) fn disarm(mut self) {
        self.0 = None;
    }
}

impl Drop for IncomingPlace {
    fn drop(&mut self) {
        if let Some(mesh) = &self.0 {
            mesh.inner.submit(Submission::Handled(1), true);
        }
    }
}

/// Runs a request's handlers, until its deadline. Returns the answer if it is there at once.
fn run_request(
    laps: &mut Laps<'_>,
    running: &Running,
    (key, until): (RequestKey, tokio::time::Instant),
    command: u16,
    mut work: impl Future<Output = Answered> + Unpin + Send + 'static,
) -> Option<Handled> {
    let mesh = laps.mesh;
    if let Some(answered) = (&mut work).now_or_never() {
        laps.end(command);
        answered.count_error(mesh, command);
        laps.keeps_task |= answered.rest.is_some();
        run_rest(mesh, command, answered.rest);
        return Some(answered.handled);
    }
    let at_work = laps.move_to_task(command);
    let (mesh, tasks) = (mesh.clone(), running.tasks.clone());
    // Locked until the task is in the table. Otherwise the task could end and remove itself before it was added.
    let mut table = running.tasks.lock();
    let task = tokio::spawn(async move {
        // A caller that gave up while the handlers blocked their thread found no task to abort.
        let answered = timeout_at(until, at_work.run(work)).await;
        let mut tasks = tasks.lock();
        tasks.remove(&key);
        let is_alone = tasks.is_empty();
        drop(tasks);
        let Ok(answered) = answered else { return };
        answered.count_error(&mesh, command);
        let Answered { handled, rest } = answered;
        mesh.inner
            .submit(Submission::Respond(key, handled), is_alone);
        run_rest(&mesh, command, rest);
    });
    table.insert(key, task.abort_handle());
    None
}

/// Runs the handlers after the one that answered. If too many such handlers wait already, these are dropped as soon as
/// they would wait.
pub(super) fn run_rest(mesh: &Mesh, command: u16, rest: Option<BoxFuture<'static, ()>>) {
    let Some(rest) = rest else { return };
    let inner = mesh.inner.clone();
    let mut rest = async move { inner.standby.watched(command, rest).await }.boxed();
    if (&mut rest).now_or_never().is_none()
        && let Some(place) = mesh.inner.handlers.after_answer.take()
    {
        tokio::spawn(rest.map(|()| drop(place)));
    }
}

/// The error that a caller gets in place of an answer that is too large.
pub(crate) fn answer_too_large(len: usize, max: usize) -> String {
    format!("the answer has {len} bytes; {max} are allowed")
}

/// Requests whose handlers wait for something. The tasks are kept so that they can be stopped.
#[derive(Clone, Default)]
pub(crate) struct Running {
    tasks: Arc<Mutex<BTreeMap<RequestKey, AbortHandle>>>,
}

impl Running {
    fn abort(&self, key: RequestKey) {
        let task = self.tasks.lock().remove(&key);
        if let Some(task) = task {
            task.abort();
        }
    }

    pub(crate) fn abort_all(&self) {
        let tasks = std::mem::take(&mut *self.tasks.lock());
        tasks.into_values().for_each(|task| task.abort());
    }
}
