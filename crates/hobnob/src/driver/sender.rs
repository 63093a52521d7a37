//! The sending side. It takes submissions to the core, and the core's datagrams to the socket.

use std::{collections::VecDeque, io, net::SocketAddr, sync::Arc};

use hobnob_endpoint::wire::{Instant, Transmit, limits::DATAGRAM_BYTES_MIN};
use rustix::io::Errno;

use super::{completions::Ended, core::Core, inner::Inner, socket::Socket};

/// The most bytes of one transmit.
const TRANSMIT_BYTES: usize = 65_000;

/// How a visit to the core ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Visit {
    /// Everything was sent.
    Done,
    /// The core may have more to send: visit it again.
    More,
    /// The kernel has no room: wait until the socket is writable, then visit the core again.
    Blocked,
}

/// The socket, and the datagrams that it still has to send.
#[derive(Debug)]
pub(crate) struct Sender {
    /// `None` once the node is closed, so that its port is free.
    socket: Option<Arc<Socket>>,
    /// Has room for two full transmits, so that a full one always fits behind others.
    buffer: Vec<u8>,
    /// Transmits that the kernel has not taken yet. They lie in the buffer one after the other, from `start` on.
    transmits: VecDeque<Transmit>,
    start: usize,
    /// Datagrams that the kernel refused because of their size: the destination and the number of bytes.
    refused: Vec<(SocketAddr, usize)>,
}

impl Sender {
    pub(crate) fn new(socket: Arc<Socket>) -> Self {
        Self {
            socket: Some(socket),
            buffer: vec![0; 2 * TRANSMIT_BYTES],
            transmits: VecDeque::new(),
            start: 0,
            refused: Vec::new(),
        }
    }

    /// Stops sending and drops the socket.
    pub(crate) fn close(&mut self) {
        self.socket = None;
    }

    /// Carries out all submissions and sends the results. The core is locked once, and not during a system call. At the
    /// end `look` is called with it. The caller must tell the callers in `ended`, once the sender is unlocked.
    pub(crate) fn visit(
        &mut self,
        inner: &Inner,
        now: Instant,
        ended: &mut Ended,
        look: impl FnOnce(&Core),
    ) -> Visit {
        let mut core = inner.core();
        core.carry_out(now, inner.submissions(), true);
        for (to, bytes) in self.refused.drain(..) {
            core.endpoint.handle_refusal(now, to, bytes);
        }
        let has_more = self.gather(&mut core, now);
        look(&core);
        core.take_ended(ended);
        drop(core);
        match self.send(inner) {
            Visit::Done if has_more => Visit::More,
            visit => visit,
        }
    }

    /// Fills the buffer with transmits from the core. Returns whether the core may have more.
    fn gather(&mut self, core: &mut Core, now: Instant) -> bool {
        let Some(socket) = &self.socket else {
            return false;
        };
        if !self.transmits.is_empty() {
            return true;
        }
        // Asked each time, because the kernel may turn out to be unable to segment.
        let segments_max = socket.segments_max();
        self.start = 0;
        let mut end = 0;
        while end + TRANSMIT_BYTES <= self.buffer.len() {
            let buffer = &mut self.buffer[end..end + TRANSMIT_BYTES];
            let Some(transmit) = core.endpoint.poll_transmit(now, buffer, segments_max) else {
                return false;
            };
            end += transmit.len;
            self.transmits.push_back(transmit);
        }
        true
    }

    fn send(&mut self, inner: &Inner) -> Visit {
        let Some(socket) = &self.socket else {
            return Visit::Done;
        };
        while let Some(transmit) = self.transmits.front() {
            #[cfg(target_os = "linux")]
            if let Socket::Udp(socket) = &**socket
                && let (transmits, _) = self.transmits.as_slices()
                && let sent @ 1.. = socket.send_several(transmits, &self.buffer[self.start..])
            {
                self.start += self.transmits.drain(..sent).map(|it| it.len).sum::<usize>();
                continue;
            }
            let end = self.start + transmit.len;
            let datagram_bytes = transmit.segment_size.unwrap_or(transmit.len);
            match socket.send(transmit, &self.buffer[self.start..end]) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Visit::Blocked,
                Err(error)
                    if Errno::from_io_error(&error) == Some(Errno::MSGSIZE)
                        && datagram_bytes > DATAGRAM_BYTES_MIN =>
                {
                    self.refused.push((transmit.to, datagram_bytes));
                }
                // An unreachable peer or an interface that went down is the same as loss: reliable messages are sent
                // again, and membership finds out which nodes are gone.
                Err(_) => inner.count_send_error(),
                Ok(()) => {}
            }
            self.start = end;
            self.transmits.pop_front();
        }
        if self.refused.is_empty() {
            Visit::Done
        } else {
            Visit::More
        }
    }
}
