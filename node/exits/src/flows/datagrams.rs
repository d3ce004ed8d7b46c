//! A client's datagrams or pings to one destination. The socket is connected, so nobody else can answer.

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Weak};
use std::time::Duration;

use nym_netstack::Stack;
use nym_netstack::packet::{Echo, datagram};
use socket2::{Domain, Protocol, SockRef, Socket, Type};
use tokio::net::UdpSocket;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use super::places::Place;
use super::{Dropped, Outside};

/// A flow ends when its client has sent nothing for so long (RFC 4787, REQ-5).
const IDLE: Duration = Duration::from_secs(120);

/// The flow ends when this is dropped.
pub(super) struct Datagrams {
    socket: Weak<UdpSocket>,
    used: watch::Sender<Instant>,
}

impl Datagrams {
    /// Pings go to port 0, and have their identifier for the client's port. Linux allows them to the groups in
    /// `net.ipv4.ping_group_range`.
    pub(super) fn open(
        client: SocketAddr,
        server: SocketAddr,
        stack: Stack,
        outside: Outside,
        place: Place,
    ) -> io::Result<Self> {
        let protocol = match (server.port(), server) {
            (0, SocketAddr::V4(_)) => Protocol::ICMPV4,
            (0, SocketAddr::V6(_)) => Protocol::ICMPV6,
            _ => Protocol::UDP,
        };
        let socket = Socket::new(Domain::for_address(server), Type::DGRAM, Some(protocol))?;
        socket.set_nonblocking(true)?;
        // It fills while a client of the mixnet reads slowly. A small one loses bursts.
        if !outside.is_wide && !place.is_large {
            socket.set_recv_buffer_size(16 << 10)?;
        }
        socket.connect(&server.into())?;
        let socket = Arc::new(UdpSocket::from_std(socket.into())?);
        let (used, uses) = watch::channel(Instant::now());
        let flow = Self { socket: Arc::downgrade(&socket), used };
        tokio::spawn(async move {
            tokio::select! {
                () = answer(&socket, client, server, &stack, &outside) => {}
                () = unused(uses) => {}
                () = place.lost() => {}
            }
        });
        Ok(flow)
    }

    pub(super) fn is_open(&self) -> bool {
        !self.used.is_closed()
    }

    pub(super) fn used(&self) -> Instant {
        *self.used.borrow()
    }

    pub(super) fn send(&self, data: &[u8]) -> Result<(), Dropped> {
        self.used.send_replace(Instant::now());
        let socket = self.socket.upgrade().ok_or(Dropped::Unsendable)?;
        // Past the runtime, which takes a new socket for full until it has looked.
        SockRef::from(&*socket).send(data).map(drop).map_err(|_| Dropped::Unsendable)
    }
}

async fn answer(socket: &UdpSocket, client: SocketAddr, server: SocketAddr, stack: &Stack, outside: &Outside) {
    // What is cut to this length is too long with its headers.
    let mut buffer = vec![0; outside.mtu.into()];
    while let Ok(len) = socket.recv(&mut buffer).await {
        let packet = match server.port() {
            // The kernel has put an identifier of its own in.
            0 => Echo::parse(&buffer[..len], server.ip())
                .and_then(|echo| Echo { identifier: client.port(), ..echo }.to_packet(server.ip(), client.ip())),
            _ => datagram(server, client, &buffer[..len]),
        };
        match packet.filter(|packet| packet.len() <= outside.mtu.into()) {
            // Meanwhile the kernel drops what a server sends too much.
            Some(packet) => stack.send_packet(packet).await,
            None => outside.counters.drop(Dropped::TooLong.name()),
        }
    }
    outside.counters.drop("unreachable");
}

async fn unused(mut uses: watch::Receiver<Instant>) {
    while let Ok(Ok(())) = timeout(IDLE, uses.changed()).await {}
}
