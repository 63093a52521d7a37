//! What callers do in their own tasks: they leave calls for the core, change it, and send if they are the combiner. See
//! [`submissions`](super::submissions).

use std::{
    sync::atomic::Ordering,
    task::{Poll, Waker},
};

use hobnob_endpoint::{messaging::Token, wire::Instant};

use super::{
    completions::{Ended, Outcome},
    core::{Core, Submission},
    inner::{Inner, NEVER},
    sender::Visit,
    submissions::Combiner,
};
use crate::{
    calls::Outbound,
    stats::{Asked, GIVEN_UP},
};

impl Inner {
    /// Leaves a call for the core. Returns `None` once the node is closed.
    ///
    /// A call that must not wait for room learns at once whether the core takes it. The others never wait for the
    /// core's lock.
    #[inline(always)]
    pub(crate) fn begin(
        &self,
        mut outbound: Outbound,
        asked: Option<Asked>,
        waker: &Waker,
    ) -> Option<Token> {
        let mut calls = self.calls();
        let token = calls.begin(waker.clone(), asked)?;
        let is_alone = calls.begun == 1;
        drop(calls);
        outbound.call.token = token;
        if outbound.waits {
            self.submit(Submission::Call(outbound), is_alone);
        } else {
            self.change(|core, now| core.call(now, outbound));
        }
        Some(token)
    }

    /// Runs `begin`, which starts several calls, and sends them in one batch. This task sends them if it is the first
    /// caller since a call ended. Otherwise the driver does.
    pub(crate) fn together(&self, begin: impl FnOnce()) {
        let is_alone = self.calls().begun == 0;
        let combiner = is_alone.then(|| self.submissions().core_changed(Combiner::Caller));
        begin();
        self.start(combiner.flatten());
    }

    /// Returns how a call ended, once it has.
    #[inline(always)]
    pub(crate) fn poll(&self, token: Token, waker: &Waker) -> Poll<Outcome> {
        let ended = self.calls().poll(token, waker);
        ended.map_or(Poll::Pending, Poll::Ready)
    }

    /// Cancels a call, because its caller no longer waits.
    pub(crate) fn cancel(&self, token: Token) {
        let waited = self.calls().abandon(token);
        if let Some((_waker, asked)) = waited {
            self.count_request(asked, Some(GIVEN_UP));
            self.submit(Submission::Cancel(token), false);
        }
    }

    /// Counts a request that ends now.
    pub(crate) fn count_request(&self, asked: Option<Asked>, error: Option<&'static str>) {
        if let Some(asked) = asked {
            self.commands.add_request(self.clock.now(), asked, error);
        }
    }

    /// Leaves a submission for the core. If it is the only one, the caller sends at once in its own task, so that a
    /// single request needs no switch to another task. Otherwise the driver sends, and all that is added until it runs
    /// shares datagrams.
    #[inline(always)]
    pub(crate) fn submit(&self, submission: Submission, is_alone: bool) {
        let next = match is_alone {
            true => Combiner::Caller,
            false => Combiner::Driver,
        };
        self.start(self.submissions().add(submission, next));
    }

    /// Changes the core, and sends the results.
    pub(crate) fn change<T>(&self, change: impl FnOnce(&mut Core, Instant) -> T) -> T {
        let result = self.change_unsent(change);
        self.start(self.submissions().core_changed(Combiner::Caller));
        result
    }

    /// Changes the core, after carrying out all submissions. The caller must [`send`](Self::send) before it waits for
    /// anything.
    pub(crate) fn change_unsent<T>(&self, change: impl FnOnce(&mut Core, Instant) -> T) -> T {
        let mut ended = Ended::default();
        let mut core = self.core();
        let now = self.clock.now();
        core.carry_out(now, self.submissions(), false);
        let result = change(&mut core, now);
        core.take_ended(&mut ended);
        drop(core);
        self.tell(now, &mut ended);
        result
    }

    /// Starts a new combiner. The current task must do so if it made one.
    fn start(&self, combiner: Option<Combiner>) {
        match combiner {
            None => {}
            Some(Combiner::Driver) => self.wake.notify(),
            Some(Combiner::Caller) => self.submissions().combine(|| {
                self.send();
            }),
        }
    }

    /// Sends everything that waits, whichever task added it. Returns whether the kernel took it: if not, the driver
    /// goes on.
    pub(crate) fn send(&self) -> Visit {
        let mut ended = Ended::default();
        let mut wakes_driver = false;
        let mut sender = self.sender();
        let mut now;
        let visit = loop {
            now = self.clock.now();
            let visit = sender.visit(self, now, &mut ended, |core| {
                // Sending may have set timers, for which the driver must wake in time.
                let due = core.poll_timeout().map_or(NEVER, Instant::as_nanos);
                wakes_driver |=
                    core.endpoint.has_events() || due < self.armed.load(Ordering::Acquire);
            });
            if visit != Visit::More {
                break visit;
            }
        };
        drop(sender);
        if wakes_driver || visit == Visit::Blocked {
            self.wake.notify();
        }
        self.tell(now, &mut ended);
        visit
    }
}
