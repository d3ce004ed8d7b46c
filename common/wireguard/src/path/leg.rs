//! The tunnel to one gateway, and whether that answers. WireGuard alone takes 15 seconds to doubt a session, and only while
//! there is something to send; so the gateway is pinged.

use std::net::Ipv4Addr;
use std::time::Duration;

use nym_netstack::packet::{Echo, Packet};
use nym_netstack::parse_routed;

use super::{Hop, Traffic};
use crate::GATEWAY_IPV4;
use crate::peers::Fare;
use crate::tunnel::{Header, Opened, Scratch, Tunnel};

/// Silence is counted in these, so that time in which this process did not run is not held against a gateway.
pub(super) const TICK: Duration = Duration::from_millis(250);
const SECOND: Duration = Duration::from_secs(1);
/// A longer message carries data.
const BARE: usize = 256;

pub(super) struct Leg {
    tunnel: Tunnel,
    address: Ipv4Addr,
    scratch: Scratch,
    patience: Duration,
    silence: Duration,
    since_ping: Duration,
    until_handshake: Duration,
    has_answered: bool,
    /// Whether the last message had data. A gateway goes on sending it to an earlier address until it hears from the new one.
    was_busy: bool,
    pub(super) traffic: Traffic,
}

impl Leg {
    pub(super) fn new(hop: &Hop, mtu: u16, patience: Duration) -> Self {
        Self {
            tunnel: Tunnel::new(&hop.secret, hop.gateway, hop.psk, rand::random(), mtu),
            address: hop.ipv4,
            scratch: Scratch::default(),
            patience: patience.max(2 * SECOND),
            silence: Duration::ZERO,
            since_ping: Duration::ZERO,
            until_handshake: Duration::ZERO,
            has_answered: false,
            was_busy: false,
            traffic: Traffic::default(),
        }
    }

    pub(super) fn send(&mut self, packet: &mut Vec<u8>, fare: Fare, send: &mut impl FnMut(&[u8])) {
        let Ok(message) = self.tunnel.seal(packet, &mut self.scratch) else { return };
        if fare == Fare::Paid {
            self.traffic.sent += message.len() as u64;
        }
        send(message);
    }

    pub(super) fn receive<'s>(
        &mut self,
        message: &[u8],
        scratch: &'s mut Scratch,
        send: &mut impl FnMut(&[u8]),
    ) -> Option<Packet<'s>> {
        let packet = match self.tunnel.open(message, scratch).ok()? {
            Opened::Data(packet) => parse_routed(packet).ok(),
            Opened::Answer(answer) => {
                send(answer);
                // An initiation may be an old one.
                Header::parse(message)?.receiver()?;
                None
            }
            Opened::Cookie => {
                self.until_handshake = Duration::ZERO;
                return None;
            }
        };
        (self.has_answered, self.silence, self.until_handshake) = (true, Duration::ZERO, Duration::ZERO);
        self.was_busy = message.len() > BARE;
        if packet.is_some_and(|packet| Fare::of(packet.source, packet.content) == Fare::Paid) {
            self.traffic.received += message.len() as u64;
        }
        packet
    }

    /// While the way to the gateway is in doubt itself, silence leads to no verdict.
    pub(super) fn tick(&mut self, is_reachable: bool, send: &mut impl FnMut(&[u8])) {
        self.tunnel.tick(&mut self.scratch).into_iter().for_each(&mut *send);
        if is_reachable || !self.is_in_doubt() {
            self.silence += TICK;
        }
        self.since_ping += TICK;
        self.until_handshake = self.until_handshake.saturating_sub(TICK);
        let is_late = self.silence > if self.was_busy { TICK } else { self.pause() };
        if self.since_ping >= if is_late && !self.is_silent() { 2 * TICK } else { self.pause() } {
            self.since_ping = Duration::ZERO;
            self.ping(Echo { reply: false, identifier: 0, number: 0, data: &[] }, send);
        }
    }

    pub(super) fn ping(&mut self, ping: Echo<'_>, send: &mut impl FnMut(&[u8])) {
        self.send(&mut ping.to_packet(self.address.into(), GATEWAY_IPV4.into()).unwrap_or_default(), Fare::Free, send);
    }

    pub(super) fn shake_hands_if_due(&mut self, send: &mut impl FnMut(&[u8])) {
        if self.until_handshake.is_zero() && self.is_in_doubt() {
            // Only the last two can be answered, so a slow way needs longer pauses.
            self.until_handshake = (self.silence / 6).clamp(SECOND, 5 * SECOND);
            self.tunnel.initiate(true, &mut self.scratch).into_iter().for_each(send);
        }
    }

    pub(super) fn is_connecting(&self) -> bool {
        !self.has_answered && !self.is_silent()
    }

    pub(super) fn is_in_doubt(&self) -> bool {
        !self.tunnel.has_session() || self.silence > self.pause() * 3 / 2
    }

    pub(super) fn is_silent(&self) -> bool {
        self.silence >= self.patience
    }

    /// Between two pings.
    fn pause(&self) -> Duration {
        (self.patience / 4).min(2 * SECOND)
    }
}
