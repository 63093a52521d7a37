//! The UDP socket, in batches.

use std::{
    future::poll_fn,
    io::{self, IoSliceMut},
    net::{IpAddr, SocketAddr, UdpSocket as StdSocket},
};

use hobnob_endpoint::wire::Transmit;
use quinn_udp::{UdpSockRef, UdpSocketState};
use tokio::io::{Interest, unix::AsyncFd};

use super::{
    blocks::{BLOCKS, Blocks},
    socket::Batch,
};

/// Size of the receive and send buffers that the node asks of the kernel. Bursts of a full congestion window from some
/// thirty peers on loopback fit. The kernel grants at most `net.core.rmem_max`.
const SOCKET_BUFFER_BYTES: usize = 4 << 20;

/// The most transmits in one system call. It bounds the work that is repeated after each one that the kernel refuses.
const SEVERAL_MAX: usize = 64;

/// A bound socket and the abilities of the kernel for it.
///
/// The runtime watches the socket for reading only. The kernel reports new room each time a datagram has left. So if
/// the socket were watched for writing too, each datagram that it sends would wake the process once more.
#[derive(Debug)]
pub(crate) struct UdpSocket {
    io: AsyncFd<StdSocket>,
    state: UdpSocketState,
    /// Whether this is an IPv6 socket that also carries IPv4. On such a socket the kernel uses IPv4-mapped IPv6
    /// addresses (RFC 4291, section 2.5.5.2). The rest of the code uses plain IPv4 addresses.
    is_dual: bool,
    /// The address to send from, if the socket has several.
    send_from: Option<IpAddr>,
}

impl UdpSocket {
    /// Binds a socket to `addr`. With `[::]` the socket carries IPv4 too.
    pub(crate) fn bind(addr: SocketAddr) -> io::Result<Self> {
        let is_dual = addr.is_ipv6() && addr.ip().is_unspecified();
        let socket = socket2::Socket::new(
            socket2::Domain::for_address(addr),
            socket2::Type::DGRAM,
            Some(socket2::Protocol::UDP),
        )?;
        socket.set_nonblocking(true)?;
        if addr.is_ipv6() {
            socket.set_only_v6(!is_dual)?;
        }
        socket.bind(&addr.into())?;
        // A smaller buffer only costs retransmissions, so the node starts even if the kernel refuses the size.
        let _ = socket.set_recv_buffer_size(SOCKET_BUFFER_BYTES);
        let _ = socket.set_send_buffer_size(SOCKET_BUFFER_BYTES);
        let state = UdpSocketState::new(UdpSockRef::from(&socket))?;
        #[cfg(target_os = "linux")]
        ask_for_less(&socket, addr);
        let io = register(socket.into(), Interest::READABLE)?;
        Ok(Self {
            io,
            state,
            is_dual,
            send_from: None,
        })
    }

    /// Sends from the address `ip` of this machine from now on. Otherwise the system chooses an address for each
    /// destination, and others could see datagrams from an address that is not the advertised one.
    pub(super) const fn send_from(&mut self, ip: Option<IpAddr>) {
        self.send_from = ip;
    }

    pub(crate) fn local_addr(&self) -> io::Result<SocketAddr> {
        self.io.get_ref().local_addr()
    }

    /// Returns how many bytes of datagrams the kernel keeps until they are read. That is half of the buffer it granted,
    /// because its bookkeeping takes about as much memory as full datagrams do. `None` if the kernel does not say.
    pub(crate) fn receive_buffer_bytes(&self) -> Option<usize> {
        let granted = socket2::SockRef::from(self.io.get_ref())
            .recv_buffer_size()
            .ok()?;
        Some(granted / 2)
    }

    /// Returns how many datagrams one send can carry.
    pub(crate) fn segments_max(&self) -> usize {
        self.state.max_gso_segments().max(1)
    }

    pub(crate) async fn readable(&self) -> io::Result<()> {
        poll_fn(|cx| self.io.poll_read_ready(cx).map_ok(drop)).await
    }

    /// Resolves once the kernel has room for another datagram. The runtime watches for that only while a task waits
    /// here.
    pub(crate) async fn writable(&self) -> io::Result<()> {
        let socket = register(self.io.get_ref().try_clone()?, Interest::WRITABLE)?;
        socket.writable().await.map(drop)
    }

    /// Passes datagrams to the kernel. If it has no room, returns `WouldBlock` and sends nothing.
    pub(crate) fn send(&self, transmit: &Transmit, contents: &[u8]) -> io::Result<()> {
        let destination = self.destination(transmit);
        if self.is_plain(transmit) {
            return self.io.get_ref().send_to(contents, destination).map(drop);
        }
        let transmit = quinn_udp::Transmit {
            destination,
            ecn: None,
            contents,
            segment_size: transmit.segment_size,
            src_ip: self.send_from,
        };
        let socket = UdpSockRef::from(self.io.get_ref());
        self.state.try_send(socket, &transmit)
    }

    /// Passes the first transmits to the kernel in one system call, if there are several plain ones. Returns how many
    /// it took. If the next one has failed, [`send`](Self::send) tells why.
    #[cfg(target_os = "linux")]
    pub(crate) fn send_several(&self, transmits: &[Transmit], mut contents: &[u8]) -> usize {
        use rustix::net::{MMsgHdr, SendFlags, sendmmsg};
        let plain = transmits.iter().take_while(|it| self.is_plain(it));
        if plain.clone().nth(1).is_none() {
            return 0;
        }
        let mut parts = Vec::from_iter(plain.take(SEVERAL_MAX).map_while(|it| {
            let datagram = [io::IoSlice::new(contents.split_off(..it.len)?)];
            Some((self.destination(it).into(), datagram, Default::default()))
        }));
        let parts = parts.iter_mut();
        let headers = parts.map(|(to, bytes, none)| MMsgHdr::new_with_addr(to, bytes, none));
        sendmmsg(&self.io, &mut Vec::from_iter(headers), SendFlags::empty()).unwrap_or(0)
    }

    /// Returns whether a transmit needs no control messages. Without them the kernel needs a fifteenth less time.
    const fn is_plain(&self, transmit: &Transmit) -> bool {
        transmit.segment_size.is_none() && self.send_from.is_none()
    }

    fn destination(&self, Transmit { to, .. }: &Transmit) -> SocketAddr {
        match to.ip() {
            IpAddr::V4(ip) if self.is_dual => (ip.to_ipv6_mapped(), to.port()).into(),
            _ => *to,
        }
    }

    /// Receives one batch. The result says whether the socket may hold more.
    ///
    /// If a batch is not full, the socket is drained. Readiness is then cleared inside the same `try_io` that read the
    /// batch, which saves another system call to find out. If it were cleared later, a datagram that arrived in between
    /// would wake no task.
    pub(crate) fn receive(&self, blocks: &mut Blocks) -> io::Result<Batch> {
        let mut received = 0;
        let result = self.io.try_io(Interest::READABLE, |_| {
            received = self.read(blocks)?;
            if received < BLOCKS {
                Err(io::ErrorKind::WouldBlock.into())
            } else {
                Ok(())
            }
        });
        match result {
            Err(error) if error.kind() != io::ErrorKind::WouldBlock => Err(error),
            outcome => Ok(Batch {
                received,
                more: outcome.is_ok(),
            }),
        }
    }

    /// Receives one batch, even if the runtime does not know yet that the socket is readable.
    pub(crate) fn receive_unannounced(&self, blocks: &mut Blocks) -> io::Result<Batch> {
        let received = self.read(blocks)?;
        Ok(Batch {
            received,
            more: received == BLOCKS,
        })
    }

    fn read(&self, blocks: &mut Blocks) -> io::Result<usize> {
        let (mut buffers, metas) = blocks.each();
        let mut slices: [IoSliceMut<'_>; BLOCKS] =
            std::array::from_fn(|_| IoSliceMut::new(buffers.next().unwrap_or_default()));
        let socket = UdpSockRef::from(self.io.get_ref());
        let received = self.state.recv(socket, &mut slices, metas)?;
        if self.is_dual {
            for meta in &mut metas[..received] {
                meta.addr.set_ip(meta.addr.ip().to_canonical());
            }
        }
        Ok(received)
    }
}

/// Switches off what quinn-udp asks the kernel to report with each datagram, and Hobnob does not use. While any socket
/// asks for timestamps, the kernel reads the clock for all packets of the machine.
#[cfg(target_os = "linux")]
fn ask_for_less(socket: &socket2::Socket, bound: SocketAddr) {
    use nix::sys::socket::{setsockopt, sockopt};
    let _ = socket.set_recv_tos_v4(false);
    let _ = setsockopt(socket, sockopt::ReceiveTimestampns, &false);
    if bound.is_ipv4() && !bound.ip().is_unspecified() {
        // All datagrams were sent to the same address.
        let _ = setsockopt(socket, sockopt::Ipv4PacketInfo, &false);
    }
}

#[allow(
    deprecated,
    reason = "its successor is unsafe because a type may change its file descriptor; a socket of std doesn't"
)]
fn register(socket: StdSocket, interest: Interest) -> io::Result<AsyncFd<StdSocket>> {
    AsyncFd::with_interest(socket, interest)
}

#[cfg(test)]
#[path = "../../tests/unit/udp.rs"]
mod tests;
