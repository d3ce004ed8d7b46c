//! Which handshakes get the arithmetic that they cost. Under load a sender first has to show by a cookie that it is at its
//! address (WireGuard's paper, 5.3), and then has a share.

use std::collections::HashMap;
use std::net::SocketAddr;

use boringtun::noise::rate_limiter::RateLimiter;
use boringtun::noise::{Packet, TunnResult};
use nym_admission::{Peer, Places, Taken};

use crate::{PublicKey, Refused};

/// Handshakes in a second from anybody,
const WITHOUT_COOKIE: u64 = 100;
/// further ones from those with a cookie, of which one address gets half at most,
const WITH_COOKIE: usize = 500;
/// and from one port of these. An entry's clients come from its address, each from a port of its own.
const PER_PORT: u8 = 4;

pub(super) struct Door {
    calm: RateLimiter,
    loaded: RateLimiter,
    unproven: u64,
    places: Places,
    taken: Vec<Taken>,
    by_port: HashMap<SocketAddr, u8>,
}

impl Door {
    pub(super) fn new(key: &PublicKey) -> Self {
        let (calm, loaded) = (RateLimiter::new(key, u64::MAX), RateLimiter::new(key, 0));
        Self { calm, loaded, unproven: 0, places: Places::new(WITH_COOKIE), taken: Vec::new(), by_port: HashMap::new() }
    }

    pub(super) fn admit<'d>(
        &mut self,
        datagram: &'d [u8],
        from: SocketAddr,
        answer: impl FnOnce(&[u8]),
    ) -> Result<Packet<'d>, Refused> {
        let (is_calm, mut cookie) = (self.unproven < WITHOUT_COOKIE, [0; 64]);
        let judge = if is_calm { &self.calm } else { &self.loaded };
        let packet = match judge.verify_packet(Some(from.ip()), datagram, &mut cookie) {
            Ok(packet) => packet,
            Err(TunnResult::WriteToNetwork(cookie)) => {
                answer(cookie);
                return Err(Refused::Busy);
            }
            Err(_) => return Err(Refused::Forged),
        };
        if is_calm {
            self.unproven += 1;
        } else if self.by_port.get(&from).is_none_or(|count| *count < PER_PORT) {
            self.taken.push(self.places.take(Peer::at(from.ip()), 1).ok_or(Refused::Busy)?);
            *self.by_port.entry(from).or_default() += 1;
        } else {
            return Err(Refused::Busy);
        }
        Ok(packet)
    }

    pub(super) fn begin_second(&mut self) {
        self.unproven = 0;
        self.taken.clear();
        self.by_port.clear();
    }
}
