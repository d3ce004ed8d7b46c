//! UDP with many datagrams to a system call, where the system can cut and join them (Linux's GSO and GRO).

use std::future::poll_fn;
use std::io::{self, ErrorKind, IoSliceMut};
use std::mem;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use nym_io::runtime::{SimulatedUdpSocket, simulator};
use quinn_udp::{RecvMeta, Transmit, UdpSocketState};
use socket2::{Domain, Socket, Type};
use tokio::io::Interest;
use tokio::net::UdpSocket;

/// Bytes that the kernel is asked to keep for each direction. Linux grants up to `net.core.rmem_max` and `wmem_max`.
const KERNEL_BUFFER: usize = 4 << 20;
/// Bytes of datagrams that go out as one, and that may come in as one.
const LONGEST_SENT: usize = 65_000;
const LONGEST_RECEIVED: usize = 1 << 16;
/// So many of the latter are read at once.
const SLOTS: usize = 16;

/// A socket.
#[derive(Debug)]
pub struct Port {
    kind: Kind,
    /// As at the start: the library gives up for good after one error, which a stranger can cause.
    most_joined: usize,
}

#[derive(Debug)]
enum Kind {
    System(UdpSocket, UdpSocketState),
    Simulated(AssertUnwindSafe<Box<dyn SimulatedUdpSocket>>),
}

/// The way between a port and somebody else.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Route {
    /// The other side.
    pub remote: SocketAddr,
    /// Which of this machine's addresses that has written to, and expects answers from.
    pub local: Option<IpAddr>,
}

/// Room for what one system call reads.
pub struct Inbox {
    bytes: Vec<u8>,
    slots: [RecvMeta; SLOTS],
}

/// Collects datagrams of one length that go one way. Nothing waits for a full socket: it is dropped, as a router would.
#[derive(Default)]
pub struct Outbox {
    bytes: Vec<u8>,
    stride: usize,
    count: usize,
    way: Option<(Arc<Port>, Route)>,
    dropped: usize,
}

impl Port {
    /// At this address, in the present runtime. `[::]` takes IPv4 as well.
    ///
    /// # Errors
    /// Those of the system.
    pub fn bind(address: SocketAddr) -> io::Result<Arc<Self>> {
        if let Some(simulator) = simulator() {
            let kind = Kind::Simulated(AssertUnwindSafe(simulator.bind_udp(address)?));
            return Ok(Arc::new(Self { kind, most_joined: 1 }));
        }
        let socket = Socket::new(Domain::for_address(address), Type::DGRAM, None)?;
        if address.is_ipv6() {
            socket.set_only_v6(false)?;
        }
        socket.bind(&address.into())?;
        Self::of(socket)
    }

    pub(crate) fn of(socket: Socket) -> io::Result<Arc<Self>> {
        if simulator().is_some() {
            return Self::bind((std::net::UdpSocket::from(socket).local_addr()?.ip(), 0).into());
        }
        // Smaller ones cost speed only.
        let _ = (socket.set_recv_buffer_size(KERNEL_BUFFER), socket.set_send_buffer_size(KERNEL_BUFFER));
        let state = UdpSocketState::new((&socket).into())?;
        let most_joined = state.max_gso_segments();
        Ok(Arc::new(Self { kind: Kind::System(UdpSocket::from_std(socket.into())?, state), most_joined }))
    }

    /// Any port that reaches this address. It is not connected, so it outlives a change of the machine's own address.
    ///
    /// # Errors
    /// Those of the system.
    pub fn towards(remote: SocketAddr) -> io::Result<Arc<Self>> {
        let own: IpAddr = match (remote.is_ipv4(), remote.ip().is_loopback()) {
            (true, true) => Ipv4Addr::LOCALHOST.into(),
            (true, false) => Ipv4Addr::UNSPECIFIED.into(),
            (false, true) => Ipv6Addr::LOCALHOST.into(),
            (false, false) => Ipv6Addr::UNSPECIFIED.into(),
        };
        Self::bind((own, 0).into())
    }

    /// Where it is.
    ///
    /// # Errors
    /// Those of the system.
    pub fn address(&self) -> io::Result<SocketAddr> {
        match &self.kind {
            Kind::System(socket, _) => socket.local_addr(),
            Kind::Simulated(socket) => Ok(socket.local_addr()),
        }
    }

    /// Returns when datagrams may have come.
    pub async fn readable(&self) {
        match &self.kind {
            // It fails only while the runtime ends.
            Kind::System(socket, _) if socket.readable().await.is_err() => std::future::pending().await,
            Kind::System(..) => {}
            Kind::Simulated(socket) => poll_fn(|context| socket.poll_readable(context)).await,
        }
    }

    /// Some of the datagrams that have come.
    pub fn receive<'i>(&self, inbox: &'i mut Inbox) -> impl Iterator<Item = (Route, &'i [u8])> + use<'i> {
        let (mut rooms, mut count) = (inbox.bytes.chunks_mut(LONGEST_RECEIVED), 0);
        let mut rooms: [_; SLOTS] = std::array::from_fn(|_| IoSliceMut::new(rooms.next().unwrap_or_default()));
        match &self.kind {
            Kind::System(socket, state) => drop(socket.try_io(Interest::READABLE, || {
                count = state.recv(socket.into(), &mut rooms, &mut inbox.slots)?;
                // With room to spare it has read all, and need not be asked again.
                if count < SLOTS.min(quinn_udp::BATCH_SIZE) { Err(ErrorKind::WouldBlock.into()) } else { Ok(()) }
            })),
            Kind::Simulated(socket) => {
                if let Some((sender, datagram)) = socket.try_receive() {
                    let slot = &mut inbox.slots[0];
                    rooms[0][..datagram.len()].copy_from_slice(&datagram);
                    (slot.addr, slot.len, slot.stride, count) = (sender, datagram.len(), datagram.len(), 1);
                }
            }
        }
        inbox.slots[..count].iter().zip(inbox.bytes.chunks(LONGEST_RECEIVED)).flat_map(|(slot, bytes)| {
            let route = Route { remote: slot.addr, local: slot.dst_ip };
            bytes[..slot.len.min(bytes.len())].chunks(slot.stride.max(1)).map(move |datagram| (route, datagram))
        })
    }

    fn send(&self, route: Route, contents: &[u8], segment_size: Option<usize>) -> bool {
        let transmit = Transmit { destination: route.remote, ecn: None, contents, segment_size, src_ip: route.local };
        match &self.kind {
            Kind::System(socket, state) => state.try_send(socket.into(), &transmit).is_ok(),
            Kind::Simulated(socket) => {
                socket.send_to(contents, route.remote);
                true
            }
        }
    }
}

impl From<SocketAddr> for Route {
    fn from(remote: SocketAddr) -> Self {
        Self { remote, local: None }
    }
}

impl Default for Inbox {
    fn default() -> Self {
        Self { bytes: vec![0; SLOTS * LONGEST_RECEIVED], slots: Default::default() }
    }
}

impl Outbox {
    /// Sends a datagram, with [`Self::flush`] at the latest.
    pub fn push(&mut self, port: &Arc<Port>, route: Route, datagram: &[u8]) {
        let same_way = self.way.as_ref().is_some_and(|way| Arc::ptr_eq(&way.0, port) && way.1 == route);
        if !same_way || datagram.len() > self.stride {
            self.send();
            (self.way, self.stride) = (Some((port.clone(), route)), datagram.len().max(1));
        }
        self.bytes.extend_from_slice(datagram);
        self.count += 1;
        // Only the last one may be shorter.
        if datagram.len() < self.stride
            || self.count >= port.most_joined
            || self.bytes.len() + self.stride > LONGEST_SENT
        {
            self.send();
        }
    }

    /// Sends the rest, and tells how many datagrams the system has refused since the last time.
    pub fn flush(&mut self) -> usize {
        self.send();
        mem::take(&mut self.dropped)
    }

    fn send(&mut self) {
        let Some((port, route)) = self.way.take() else { return };
        // Some devices take them only one by one.
        if mem::take(&mut self.count) == 1 || !port.send(route, &self.bytes, Some(self.stride)) {
            self.dropped += self.bytes.chunks(self.stride).filter(|datagram| !port.send(route, datagram, None)).count();
        }
        self.bytes.clear();
    }
}
