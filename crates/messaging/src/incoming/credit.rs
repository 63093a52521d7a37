//! Computes how many bytes peers may have in flight to this node: its receive buffer, divided among the peers that
//! currently send much.
//!
//! Time is divided into intervals. A peer counts as a bulk sender in an interval once it has sent more than the
//! smallest credit. The buffer is divided by the number of bulk senders in this interval or in the last one, whichever
//! is larger. So a new sender lowers the share of the others at once, and a sender that stops raises it within two
//! intervals.

use hobnob_wire::{Instant, VarInt, limits::DATAGRAM_BYTES_MIN};

use crate::limits::{CREDIT_CHANGE_PART, CREDIT_INTERVAL, MINIMUM_WINDOW_DATAGRAMS};

/// The smallest credit: the number of bytes that a sender may always have in flight.
pub(crate) const CREDIT_MIN: usize = MINIMUM_WINDOW_DATAGRAMS * DATAGRAM_BYTES_MIN;

/// The node's receive buffer, and the number of its bulk senders.
#[derive(Debug, Default)]
pub(crate) struct ReceiveBuffer {
    bytes: usize,
    interval: u64,
    ends_at: Instant,
    senders: usize,
    senders_before: usize,
}

/// How much one peer sends.
#[derive(Debug, Default)]
pub(crate) struct Inflow {
    interval: u64,
    bytes: usize,
    is_bulk: bool,
}

/// The last credit that a peer was told.
#[derive(Debug, Default)]
pub(crate) struct Credit {
    told: Option<VarInt>,
}

impl ReceiveBuffer {
    pub(crate) fn new(bytes: usize) -> Self {
        Self {
            bytes,
            ..Self::default()
        }
    }

    /// Returns how many bytes each bulk sender may have in flight.
    pub(crate) fn share(&self) -> usize {
        let senders = self.senders.max(self.senders_before).max(1);
        (self.bytes / senders).max(CREDIT_MIN)
    }

    fn turn(&mut self, now: Instant) {
        if now < self.ends_at {
            return;
        }
        let is_next = now < self.ends_at + CREDIT_INTERVAL;
        self.senders_before = if is_next { self.senders } else { 0 };
        self.senders = 0;
        self.interval += 1;
        self.ends_at = now + CREDIT_INTERVAL;
    }
}

impl Inflow {
    /// Notes that a packet arrived.
    pub(crate) fn on_packet(&mut self, buffer: &mut ReceiveBuffer, now: Instant, bytes: usize) {
        buffer.turn(now);
        if self.interval != buffer.interval {
            self.interval = buffer.interval;
            self.bytes = 0;
            self.is_bulk = false;
        }
        self.bytes = self.bytes.saturating_add(bytes);
        if !self.is_bulk && self.bytes >= CREDIT_MIN {
            self.is_bulk = true;
            buffer.senders += 1;
        }
    }

    /// Returns whether the peer has sent much in this interval.
    pub(crate) const fn is_bulk(&self) -> bool {
        self.is_bulk
    }
}

impl Credit {
    /// Returns the credit if the peer must be told. That is the case if it sends much and was never told, or if the
    /// last credit that it was told differs a lot.
    pub(crate) fn news(&self, share: usize, is_bulk: bool) -> Option<VarInt> {
        let share = VarInt::new(share as u64).unwrap_or(VarInt::MAX);
        let is_news = self.told.map_or(is_bulk, |told| {
            told.get().abs_diff(share.get()) > told.get() / CREDIT_CHANGE_PART
        });
        is_news.then_some(share)
    }

    pub(crate) const fn on_told(&mut self, credit: VarInt) {
        self.told = Some(credit);
    }

    /// Handles the loss of the packet with this credit. Unless the peer was told another credit since, it must be told
    /// again.
    pub(crate) fn on_lost(&mut self, credit: VarInt) {
        if self.told == Some(credit) {
            self.told = Some(VarInt::ZERO);
        }
    }
}

#[cfg(test)]
#[path = "../../tests/unit/credit.rs"]
mod tests;
