//! From a client's IP packets to the internet and back, without privileges: each flow ends in a network stack in this
//! process and goes on by an ordinary socket. Servers therefore see this machine's TCP, never a client's. With a TUN device, the
//! kernel forwards the packets instead.
//!
//! Nothing here knows how packets travel between client and exit. Whoever carries them asks [`admit`] about each, hands it to
//! the client's [`Flows`], and drives their stack.

mod connection;
mod datagrams;
mod places;

use std::collections::HashMap;
use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use datagrams::Datagrams;
pub use nym_ip_packet_requests::IpPair;
use nym_netstack::packet::{Content, Packet, Unreadable};
use nym_netstack::{Mask, Settings, Stack, is_opaque, outgoing};
use places::Places;
use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::kernel::{Device, ThroughKernel};
use crate::{Counters, Policy, Refusal};

/// Bytes of the longest packet in either direction. Published clients send so many whatever they are told.
pub const MTU: u16 = 1500;

/// What clients may have. Identities are free, so when a limit for all is reached, whoever has most gives way.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// TCP connections of all clients. Up to 2,048, and 256 of a client, have buffers of 136 KiB, or 584 KiB if they are
    /// [wide](Outside::wide). Further ones have 24 and 56 KiB.
    pub most_connections: usize,
    /// Those of one client; further ones are refused.
    pub most_connections_per_client: usize,
    /// Sockets for datagrams and pings of all clients.
    pub most_datagram_flows: usize,
    /// Those of one client; a further one takes the place of the one that it has not used for longest.
    pub most_datagram_flows_per_client: usize,
    /// Flows that a client may begin in a second, and five times as many at once.
    pub new_flows_per_second: u32,
    /// For a server to take a connection.
    pub connect_timeout: Duration,
}

/// Why a packet goes nowhere.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum Dropped {
    #[error(transparent)]
    Unreadable(#[from] Unreadable),
    #[error("a packet has {MTU} bytes at most")]
    TooLong,
    #[error("the source of a packet must be an address that this client was given")]
    Spoofed,
    #[error("the exit policy rejects {0}")]
    Closed(SocketAddr, Refusal),
    #[error("this client has reached its flow limit: close some")]
    TooMany,
    #[error("this client opens flows too fast")]
    TooFast,
    #[error("the exit's machine cannot send this packet")]
    Unsendable,
}

/// What the flows of all clients share.
#[derive(Clone)]
pub struct Outside {
    limits: Limits,
    connections: Places,
    datagrams: Places,
    counters: Counters,
    start: Instant,
    mtu: u16,
    is_wide: bool,
    device: Option<Arc<Device>>,
}

/// The flows of one client. They end when this is dropped.
pub struct Flows {
    client: Ipv4Addr,
    outside: Outside,
    stack: Stack,
    /// By source and destination. Each sender is closed when its connection is over.
    connections: HashMap<(SocketAddr, SocketAddr), oneshot::Sender<()>>,
    datagrams: HashMap<(SocketAddr, SocketAddr), Datagrams>,
    mask: Mask,
    /// When the client would have begun all its flows if it kept to the rate.
    paid_until: Duration,
}

/// Whether the client with these addresses may send a packet.
///
/// # Errors
/// Why not.
pub fn admit(packet: &Packet<'_>, sender: IpPair, policy: &Policy) -> Result<(), Dropped> {
    let (from, to) = (packet.source.ip(), packet.destination.ip());
    if from != sender.ipv4 && from != sender.ipv6 {
        return Err(Dropped::Spoofed);
    }
    if packet.bytes.len() > MTU.into() {
        return Err(Dropped::TooLong);
    }
    // Sockets take these for other addresses than a policy does, or for many.
    if to.is_unspecified() || to.is_multicast() || to == Ipv4Addr::BROADCAST || to.to_canonical() != to {
        return Err(Dropped::Closed(packet.destination, Refusal::Local));
    }
    let packet = outgoing(packet).ok_or(Unreadable::Unsupported)?;
    // A later fragment has no port. The kernel's NAT reassembles datagrams, and so drops it unless the first one was admitted.
    if is_opaque(&packet) {
        return policy.may_reveal(to).then_some(()).ok_or(Dropped::Closed(packet.destination, Refusal::Local));
    }
    let port = (!matches!(packet.content, Content::Echo(_))).then_some(packet.destination.port());
    policy.check(to, port).map_err(|refusal| Dropped::Closed(packet.destination, refusal))
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            most_connections: 16_384,
            most_connections_per_client: 8192,
            most_datagram_flows: 16_384,
            most_datagram_flows_per_client: 4096,
            new_flows_per_second: 250,
            connect_timeout: Duration::from_secs(20),
        }
    }
}

impl Dropped {
    /// As a reason for [`Counters::drop`].
    pub fn name(self) -> &'static str {
        match self {
            Self::Unreadable(Unreadable::Malformed) => "malformed_packet",
            Self::Unreadable(Unreadable::Unsupported) => "unsupported_packet",
            Self::TooLong => "too_long",
            Self::Spoofed => "spoofed_source",
            Self::Closed(_, refusal) => refusal.name(),
            Self::TooMany => "too_many_flows",
            Self::TooFast => "flows_too_fast",
            Self::Unsendable => "unsendable",
        }
    }
}

impl Outside {
    /// Without flows.
    pub fn new(limits: Limits, counters: Counters) -> Self {
        let connections =
            Places::new(limits.most_connections, places::MAX_LARGE_PER_CLIENT, "connections", counters.clone());
        let datagrams = Places::new(
            limits.most_datagram_flows,
            places::MAX_LARGE_DATAGRAMS_PER_CLIENT,
            "datagram_flows",
            counters.clone(),
        );
        Self { limits, connections, datagrams, counters, start: Instant::now(), mtu: MTU, is_wide: false, device: None }
    }

    /// For clients behind a fast carrier with this MTU: their stacks are [wide](Stack::wide).
    #[must_use]
    pub fn wide(self, mtu: u16) -> Self {
        Self { mtu, is_wide: true, ..self }
    }

    /// The time of all its stacks.
    pub fn now(&self) -> Duration {
        self.start.elapsed()
    }

    /// The flows of a new client.
    pub fn flows(&self, client: IpPair) -> Flows {
        self.masked_flows(client, Mask::new(&rand::random()))
    }
}

impl ThroughKernel for Outside {
    fn through(self, device: Option<&str>) -> io::Result<Self> {
        Ok(Self { device: device.map(Device::open).transpose()?.map(Arc::new), ..self })
    }

    async fn distribute(self) -> io::Result<()> {
        let Some(device) = &self.device else { return std::future::pending().await };
        device.distribute(&self.counters).await
    }

    fn masked_flows(&self, client: IpPair, mask: Mask) -> Flows {
        let settings = Settings {
            mtu: self.mtu,
            // Each question costs the client a reply block.
            keep_alive: Duration::from_secs(40),
            // A VPN peer may return after an outage.
            timeout: Duration::from_secs(if self.is_wide { 600 } else { 120 }),
            connections: self.limits.most_connections_per_client,
            ..Settings::default()
        };
        // It speaks in the name of servers only.
        let stack = Stack::new(Ipv4Addr::UNSPECIFIED, Ipv6Addr::UNSPECIFIED, settings, rand::random());
        let stack = if self.is_wide { stack.wide() } else { stack };
        if let Some(device) = &self.device {
            device.attach(client, &stack, mask);
        }
        let (connections, datagrams, paid_until) = Default::default();
        Flows { client: client.ipv4, outside: self.clone(), stack, connections, datagrams, mask, paid_until }
    }
}

impl Flows {
    /// Where the packets for the client come from. Servers are read only as fast as these are taken.
    pub fn stack(&self) -> &Stack {
        &self.stack
    }

    /// Sends a packet on that [`admit`] has let through.
    ///
    /// # Errors
    /// Why it was dropped.
    pub fn send(&mut self, packet: &Packet<'_>) -> Result<(), Dropped> {
        if let Some(device) = &self.outside.device {
            return device.send(packet, self.client, self.stack.mtu(), &self.mask);
        }
        match packet.content {
            _ if is_opaque(packet) => Err(Unreadable::Unsupported.into()),
            Content::Tcp { opens: true, .. } => self.connect(packet),
            Content::Tcp { .. } => {
                self.stack.deliver(packet, self.outside.now());
                Ok(())
            }
            Content::Udp(data) => self.send_datagram(packet.source, packet.destination, data),
            Content::Echo(echo) if echo.reply => Err(Unreadable::Unsupported.into()),
            Content::Echo(echo) => {
                let from = (packet.source.ip(), echo.identifier).into();
                self.send_datagram(from, packet.destination, &echo.to_message(packet.destination.ip()))
            }
        }
    }

    /// Resets the connection of a dropped packet where trying again would not help, so that its program does not wait.
    pub fn refuse(&self, packet: &Packet<'_>, dropped: Dropped) {
        if let Dropped::Closed(..) | Dropped::TooMany = dropped {
            self.stack.refuse(packet);
        }
    }

    fn connect(&mut self, opening: &Packet<'_>) -> Result<(), Dropped> {
        let ends = (opening.source, opening.destination);
        if self.connections.get(&ends).is_some_and(|connection| !connection.is_closed()) {
            return Ok(());
        }
        if self.outside.connections.held_by(self.client) >= self.outside.limits.most_connections_per_client {
            return Err(Dropped::TooMany);
        }
        self.count_new_flow()?;
        let place = self.outside.connections.take(self.client).ok_or(Dropped::TooMany)?;
        if self.connections.len() == self.connections.capacity() {
            self.connections.retain(|_, connection| !connection.is_closed());
        }
        let (wanted, unwanted) = oneshot::channel();
        self.connections.insert(ends, wanted);
        tokio::spawn(connection::serve(
            opening.bytes.to_vec(),
            self.stack.clone(),
            self.outside.clone(),
            place,
            unwanted,
        ));
        Ok(())
    }

    fn send_datagram(&mut self, from: SocketAddr, to: SocketAddr, data: &[u8]) -> Result<(), Dropped> {
        if let Some(flow) = self.datagrams.get(&(from, to)).filter(|flow| flow.is_open()) {
            return flow.send(data);
        }
        self.count_new_flow()?;
        self.datagrams.retain(|_, flow| flow.is_open());
        if self.datagrams.len() >= self.outside.limits.most_datagram_flows_per_client {
            let (&stalest, _) = self.datagrams.iter().min_by_key(|(_, flow)| flow.used()).ok_or(Dropped::TooMany)?;
            self.datagrams.remove(&stalest);
        }
        let place = self.outside.datagrams.take(self.client).ok_or(Dropped::TooMany)?;
        let flow = Datagrams::open(from, to, self.stack.clone(), self.outside.clone(), place);
        self.datagrams.entry((from, to)).or_insert(flow.map_err(|_| Dropped::Unsendable)?).send(data)
    }

    fn count_new_flow(&mut self) -> Result<(), Dropped> {
        const BURST: Duration = Duration::from_secs(5);
        let now = self.outside.now();
        if self.paid_until >= now + BURST {
            return Err(Dropped::TooFast);
        }
        self.paid_until =
            self.paid_until.max(now) + Duration::from_secs(1) / self.outside.limits.new_flows_per_second.max(1);
        Ok(())
    }
}

impl Drop for Flows {
    fn drop(&mut self) {
        self.stack.close("the client has left");
        if let Some(device) = &self.outside.device {
            device.detach(self.client);
        }
    }
}
