//! Wakes the driver.

use std::{
    future::poll_fn,
    sync::atomic::{AtomicBool, Ordering},
    task::{Poll, Waker},
};

use crate::lock::Mutex;

/// A flag that the driver checks before it sleeps. Unlike tokio's `Notify` it keeps the driver's waker, so that the
/// driver takes no lock to sleep. Under light load it sleeps after every datagram.
#[derive(Default)]
pub(crate) struct Wake {
    is_set: AtomicBool,
    /// Wakes all tasks that poll the driver's loop.
    pub(super) waker: Mutex<Option<Waker>>,
}

impl Wake {
    /// Makes the driver run another round.
    pub(crate) fn notify(&self) {
        if !self.is_set.swap(true, Ordering::AcqRel) {
            self.poll_again();
        }
    }

    /// Has the driver's loop polled again.
    pub(super) fn poll_again(&self) -> Option<()> {
        let waker = self.waker.lock().clone();
        waker.map(Waker::wake)
    }

    /// Resolves once [`notify`](Self::notify) was called. Only the driver's loop may wait here.
    pub(super) fn notified(&self) -> impl Future<Output = ()> {
        poll_fn(|_| match self.is_set.swap(false, Ordering::AcqRel) {
            true => Poll::Ready(()),
            false => Poll::Pending,
        })
    }
}
