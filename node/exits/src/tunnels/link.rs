//! All that one peer has while its tunnel lives, and where its packets go.

mod names;
mod relay;

use std::collections::HashSet;
use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use names::Names;
use nym_netstack::packet::{Content, Echo, Packet};
use nym_netstack::{Settings, Stack};
use nym_wireguard::peers::Fare;
use nym_wireguard::port::Outbox;
use nym_wireguard::tunnel::Header;
use nym_wireguard::{GATEWAY_IPV4, GATEWAY_IPV6, INNER_MTU, OUTER_MTU, RESOLVER, announced_mtu};
use relay::Relays;
use tokio::task::{AbortHandle, yield_now};
use tokio::time::{Instant, sleep};

use crate::ThroughKernel as _;
use crate::flows::{Dropped, Flows, IpPair, admit};
use crate::tunnels::plane::Plane;
use crate::tunnels::{Kind, MetadataConnection, Peer, PublicKey};

/// Packets for one peer before the next has its turn: two system calls' worth.
const TURN: usize = 94;
const OWN_STACK: Settings = Settings {
    mtu: INNER_MTU,
    tcp_buffer: 8 << 10,
    keep_alive: Duration::from_secs(5),
    timeout: Duration::from_secs(30),
    connections: 8,
    confirms: false,
};

/// The error is the reason under which a dropped packet is counted.
type Forwarded = Result<(), &'static str>;

pub(crate) struct Link {
    plane: Arc<Plane>,
    key: PublicKey,
    kind: Kind,
    addresses: IpPair,
    /// The gateway itself: metadata and pings.
    own: Stack,
    /// The internet. For a peer that may not reach it, this carries refusals only.
    flows: Flows,
    relays: Relays,
    names: Names,
    _senders: [Task; 2],
}

/// Ends when it is dropped.
struct Task(AbortHandle);

impl Link {
    pub(crate) fn new(plane: &Arc<Plane>, peer: &Peer) -> Self {
        let (addresses, key) = (IpPair { ipv4: peer.ipv4, ipv6: peer.ipv6 }, peer.key);
        let own = Stack::new(GATEWAY_IPV4, GATEWAY_IPV6, OWN_STACK, rand::random());
        let flows = plane.outside.masked_flows(addresses, plane.mask.for_client(key.as_bytes()));
        let _senders = [(&own, Fare::Free), (flows.stack(), Fare::Paid)]
            .map(|(stack, fare)| Task::spawn(drive(plane.clone(), key, stack.clone(), fare)));
        let (relays, names) = (Relays::default(), Names::of(key, plane));
        Self { plane: plane.clone(), key, kind: peer.kind, addresses, own, flows, relays, names, _senders }
    }

    /// `is_exit` says whether this peer may reach the internet.
    pub(crate) fn forward(
        &mut self,
        packet: &Packet<'_>,
        listed: &HashSet<SocketAddr>,
        is_exit: bool,
        outbox: &mut Outbox,
        now: Duration,
    ) -> Forwarded {
        // Also for the peers of an exit: not every way to register says what the gateway is wanted for. But only
        // WireGuard: a node that lists a public resolver's port as its own must not close that at every exit.
        if let Content::Udp(message) = packet.content
            && listed.contains(&packet.destination)
            && (!is_exit || Header::parse(message).is_some())
        {
            self.check_length(packet, OUTER_MTU)?;
            return self.relays.to(packet.destination, &self.plane, self.key)?.send(
                packet.source,
                message,
                outbox,
                now,
            );
        }
        self.check_length(packet, if self.kind == Kind::Entry { OUTER_MTU } else { INNER_MTU })?;
        if Fare::of(packet.destination, packet.content) == Fare::Free {
            return self.serve(packet, now);
        }
        let Some(policy) = self.plane.policy.as_ref().filter(|_| is_exit) else {
            self.flows.stack().refuse(packet);
            return Err("unlisted_destination");
        };
        if packet.destination == RESOLVER {
            return self.names.take(packet, self.flows.stack(), now);
        }
        let sent = admit(packet, self.addresses, policy).and_then(|()| self.flows.send(packet));
        sent.inspect_err(|dropped| self.flows.refuse(packet, *dropped)).map_err(Dropped::name)
    }

    fn check_length(&self, packet: &Packet<'_>, mtu: u16) -> Forwarded {
        if packet.bytes.len() <= mtu.into() {
            return Ok(());
        }
        let gateway: IpAddr = if packet.source.is_ipv4() { GATEWAY_IPV4.into() } else { GATEWAY_IPV6.into() };
        self.answer(packet.too_big(gateway, mtu)).and(Err(Dropped::TooLong.name()))
    }

    fn serve(&self, packet: &Packet<'_>, now: Duration) -> Forwarded {
        match packet.content {
            Content::Echo(echo) if !echo.reply => {
                announced_mtu(&echo).into_iter().for_each(|mtu| self.flows.stack().set_mtu(mtu));
                self.answer(Echo { reply: true, ..echo }.to_packet(packet.destination.ip(), packet.source.ip()))
            }
            Content::Tcp { opens: true, .. } => match self.own.tcp_accept(packet, now) {
                Ok(stream) => {
                    let connection = MetadataConnection { peer: self.key, kind: self.kind, stream };
                    self.plane.metadata.try_send(connection).map_err(|_| "metadata_busy")
                }
                // Its answer is repeated anyway.
                Err(error) if error.kind() == ErrorKind::AddrInUse => Ok(()),
                Err(_) => self.answer(packet.reset()).and(Err("metadata_busy")),
            },
            _ => {
                self.own.deliver(packet, now);
                Ok(())
            }
        }
    }

    fn answer(&self, packet: Option<Vec<u8>>) -> Forwarded {
        packet.is_some_and(|packet| self.own.try_send_packet(packet)).then_some(()).ok_or("unanswerable")
    }
}

impl Drop for Link {
    fn drop(&mut self) {
        self.own.close("the peer has left");
    }
}

impl Task {
    fn spawn(work: impl Future<Output = ()> + Send + 'static) -> Self {
        Self(tokio::spawn(work).abort_handle())
    }
}

impl Drop for Task {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// Carries a stack's packets to the peer. Without a balance or a tunnel they are lost, and TCP repeats them later.
async fn drive(plane: Arc<Plane>, key: PublicKey, stack: Stack, fare: Fare) {
    let mut alarm = pin!(sleep(Duration::ZERO));
    loop {
        let now = plane.outside.now();
        let sent = plane.turn(|table, _, output| {
            let (mut line, mut sent) = (table.peers.line(&key), 0);
            while sent < TURN
                && let Some(packet) = stack.transmit(now)
            {
                output.packet = packet;
                if let Some((line, _)) = &mut line {
                    plane.send(line, output, fare, now);
                }
                sent += 1;
            }
            sent
        });
        match (sent, stack.next_deadline(now)) {
            (TURN, _) => yield_now().await,
            (_, None) => stack.changed().await,
            (_, Some(deadline)) => {
                let deadline = Instant::now() + deadline.saturating_sub(plane.outside.now());
                if alarm.is_elapsed() || deadline < alarm.deadline() {
                    alarm.as_mut().reset(deadline);
                }
                tokio::select! {
                    () = stack.changed() => {}
                    () = &mut alarm => {}
                }
            }
        }
    }
}
