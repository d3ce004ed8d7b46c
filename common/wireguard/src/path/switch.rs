//! Which packet belongs where. What comes out of the outer tunnel is a message of the exit or for the entry's metadata client:
//! it never reaches an application, although both gateways hand out the same addresses.

use std::net::SocketAddr;
use std::time::Duration;

use nym_netstack::Stack;
use nym_netstack::packet::{Content, Packet, write_datagram};
use rand::Rng;

use super::leg::{Leg, TICK};
use super::{Health, Hop, Settings, Stacks, Traffic};
use crate::mtu::{IDENTIFIER, SMALLEST, Search};
use crate::peers::Fare;
use crate::tunnel::Scratch;
use crate::{GATEWAY_IPV4, INNER_MTU, Kind, METADATA, OUTER_MTU};

/// Packets of one stack before the socket is read again.
const TURN: usize = 176;

pub(super) struct Switch {
    outer: Outer,
    inner: Leg,
    search: Search,
    pub(super) stacks: Stacks,
    owns_applications: bool,
    packet: Vec<u8>,
    opened: [Scratch; 2],
    next_tick: Duration,
}

/// The tunnel to the entry, as the way to the exit.
struct Outer {
    leg: Leg,
    own: SocketAddr,
    exit: SocketAddr,
    packet: Vec<u8>,
}

impl Switch {
    pub(super) fn new(entry: &Hop, exit: &Hop, settings: &Settings, applications: Option<Stack>) -> Self {
        let mtu = settings.mtu.clamp(SMALLEST, INNER_MTU);
        let stack = |hop: &Hop| {
            Stack::new(hop.ipv4, hop.ipv6, nym_netstack::Settings { mtu, ..Default::default() }, rand::random())
        };
        let own = if exit.endpoint.is_ipv4() { entry.ipv4.into() } else { entry.ipv6.into() };
        let own = SocketAddr::new(own, rand::thread_rng().gen_range(49152..=u16::MAX));
        let leg = Leg::new(entry, mtu + (OUTER_MTU - INNER_MTU), settings.patience);
        Self {
            outer: Outer { leg, own, exit: exit.endpoint, packet: Vec::new() },
            inner: Leg::new(exit, mtu, settings.patience),
            search: Search::new(mtu),
            owns_applications: applications.is_none(),
            stacks: Stacks {
                metadata: [entry, exit].map(stack),
                applications: applications.inspect(|given| given.set_mtu(mtu)).unwrap_or_else(|| stack(exit).wide()),
            },
            packet: Vec::new(),
            opened: Default::default(),
            next_tick: TICK,
        }
    }

    /// Takes a datagram from the entry.
    pub(super) fn receive(&mut self, datagram: &[u8], now: Duration, send: &mut impl FnMut(&[u8])) {
        let ([outer, inner], [at_entry, at_exit]) = (&mut self.opened, &self.stacks.metadata);
        let Some(packet) = self.outer.leg.receive(datagram, outer, send) else { return };
        match packet.content {
            Content::Udp(message) if packet.source == self.outer.exit => {
                match self.inner.receive(message, inner, &mut |answer| self.outer.carry(answer, send)) {
                    Some(packet) if packet.source == METADATA => at_exit.deliver(&packet, now),
                    // Higher identifiers are those of applications.
                    Some(Packet { source, content: Content::Echo(echo), .. })
                        if source.ip() == GATEWAY_IPV4 && echo.identifier <= IDENTIFIER =>
                    {
                        self.search.answer(&echo);
                    }
                    Some(packet) => {
                        self.search.note(packet.bytes.len());
                        self.stacks.applications.deliver(&packet, now);
                    }
                    None => {}
                }
            }
            _ if packet.source == METADATA => at_entry.deliver(&packet, now),
            _ => {}
        }
    }

    /// Sends what is due, and tells when to be called again at the latest.
    pub(super) fn transmit(&mut self, now: Duration, send: &mut impl FnMut(&[u8])) -> Duration {
        self.look_after_tunnels(now, send);
        let ([at_entry, at_exit], health, mut next) = (&self.stacks.metadata, self.health(), self.next_tick);
        let applications = (&self.stacks.applications, Kind::Exit, Fare::Paid);
        for (stack, kind, fare) in
            [(at_entry, Kind::Entry, Fare::Free), (at_exit, Kind::Exit, Fare::Free), applications]
        {
            // Until the first handshake packets wait in their sockets. Later they are lost, and the timeouts of these run.
            if health == Health::Connecting(kind) {
                break;
            }
            let mut sent = 0;
            while sent < TURN
                && let Some(packet) = stack.transmit(now)
            {
                self.packet = packet;
                if fare == Fare::Paid {
                    self.search.note(self.packet.len());
                }
                match kind {
                    Kind::Entry => self.outer.leg.send(&mut self.packet, fare, send),
                    Kind::Exit => {
                        self.inner.send(&mut self.packet, fare, &mut |message| self.outer.carry(message, send))
                    }
                }
                sent += 1;
            }
            next = next.min(if sent == TURN { now } else { stack.next_deadline(now).unwrap_or(next) });
        }
        next
    }

    fn look_after_tunnels(&mut self, now: Duration, send: &mut impl FnMut(&[u8])) {
        let is_reachable = !self.outer.leg.is_in_doubt();
        if now >= self.next_tick {
            self.next_tick = now + TICK;
            self.outer.leg.tick(true, send);
            self.inner.tick(is_reachable, &mut |message| self.outer.carry(message, send));
            if self.health() == Health::Up {
                self.search.tick(TICK, |ping| self.inner.ping(ping, &mut |message| self.outer.carry(message, send)));
                let stacks = self.stacks.metadata.iter().chain([&self.stacks.applications]);
                stacks.for_each(|stack| stack.set_mtu(self.search.mtu));
            }
        }
        self.outer.leg.shake_hands_if_due(send);
        if !self.outer.leg.is_in_doubt() {
            self.inner.shake_hands_if_due(&mut |message| self.outer.carry(message, send));
        }
    }

    pub(super) fn health(&self) -> Health {
        let trouble = |leg: &Leg, kind| {
            leg.is_connecting().then_some(Health::Connecting(kind)).or(leg.is_silent().then_some(Health::Silent(kind)))
        };
        trouble(&self.outer.leg, Kind::Entry).or(trouble(&self.inner, Kind::Exit)).unwrap_or(Health::Up)
    }

    pub(super) fn traffic(&self) -> [Traffic; 2] {
        [self.outer.leg.traffic, self.inner.traffic]
    }
}

impl Drop for Switch {
    fn drop(&mut self) {
        self.stacks
            .metadata
            .iter()
            .chain(self.owns_applications.then_some(&self.stacks.applications))
            .for_each(|stack| stack.close("the tunnel was closed"));
    }
}

impl Outer {
    fn carry(&mut self, message: &[u8], send: &mut impl FnMut(&[u8])) {
        if write_datagram(self.own, self.exit, message, &mut self.packet).is_some() {
            self.leg.send(&mut self.packet, Fare::Paid, send);
        }
    }
}
