//! A gateway's end: its peers with their addresses, sessions and balances. No sockets; times count from any fixed moment.

mod door;
mod meter;

use std::collections::HashMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::time::Duration;

use boringtun::noise::handshake::parse_handshake_anon;
use boringtun::noise::{self};
use door::Door;
use meter::Meter;
pub use meter::{Fare, Usage};
use nym_netstack::packet::Packet;
use nym_netstack::parse_routed;

use crate::port::Route;
use crate::tunnel::{Header, Opened, Scratch, Tunnel};
use crate::{GATEWAY_IPV4, GATEWAY_IPV6, INNER_MTU, Kind, OUTER_MTU, PublicKey, Refused, StaticSecret};

/// Seconds for which an exit keeps the flows of a peer that has no tunnel.
const MAX_ABSENCE: u32 = 600;

/// What a registration has settled.
#[derive(Clone, PartialEq, Eq)]
pub struct Peer {
    /// The client's key.
    pub key: PublicKey,
    /// The key that both share.
    pub psk: Option<[u8; 32]>,
    /// What the gateway is for it.
    pub kind: Kind,
    /// The only source that its packets may have,
    pub ipv4: Ipv4Addr,
    /// and that in IPv6.
    pub ipv6: Ipv6Addr,
}

/// Why a peer is not added.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0} belongs to the gateway or to another peer: assign another address")]
pub struct AddressTaken(pub IpAddr);

/// All peers. One has a tunnel from its first handshake until that expires, and for so long the caller can keep an `L` with it.
pub struct Peers<L> {
    secret: StaticSecret,
    public: PublicKey,
    door: Door,
    by_key: HashMap<PublicKey, Known<L>>,
    by_index: HashMap<u32, PublicKey>,
    by_address: HashMap<IpAddr, PublicKey>,
    sealed: Scratch,
    /// The links of an exit's peers between two tunnels, with the seconds for which they have waited.
    detached: HashMap<PublicKey, (L, u32)>,
    /// Whether it keeps those, and passes fragments on.
    is_router: bool,
}

struct Known<L> {
    peer: Peer,
    meter: Meter,
    awake: Option<Box<Awake<L>>>,
}

struct Awake<L> {
    tunnel: Tunnel,
    index: u32,
    /// That of its last data. A handshake does not change it: after a restart nobody can tell an old one from a new one.
    route: Option<Route>,
    link: Option<L>,
}

/// The way to a peer.
pub struct Line<'p> {
    meter: &'p mut Meter,
    tunnel: &'p mut Tunnel,
    route: Route,
    sealed: &'p mut Scratch,
}

/// A packet that is authentic, paid for, and from its sender's own address.
pub struct Arrival<'a, L> {
    /// The packet.
    pub packet: Packet<'a>,
    /// Its sender.
    pub peer: &'a Peer,
    /// What the caller keeps with that.
    pub link: &'a mut Option<L>,
}

impl<L> Peers<L> {
    /// Those of the gateway with this key.
    pub fn new(secret: StaticSecret) -> Self {
        let (public, (by_key, by_index, by_address, sealed)) = (PublicKey::from(&secret), Default::default());
        Self {
            secret,
            public,
            door: Door::new(&public),
            by_key,
            by_index,
            by_address,
            sealed,
            detached: HashMap::new(),
            is_router: false,
        }
    }

    /// The link of an exit's peer outlasts its tunnel by ten minutes, and fragments arrive as opaque packets.
    #[must_use]
    pub fn for_router(self) -> Self {
        Self { is_router: true, ..self }
    }

    /// A known key keeps its usage instead of this balance, and loses its tunnel. With that goes the time of its last
    /// handshake, which would lock it out after its clock has jumped back.
    ///
    /// # Errors
    /// Nothing has changed then.
    pub fn add(&mut self, peer: Peer, balance: u64, now: Duration) -> Result<(), AddressTaken> {
        let is_taken = |ip: &IpAddr| {
            *ip == GATEWAY_IPV4 || *ip == GATEWAY_IPV6 || self.by_address.get(ip).is_some_and(|key| *key != peer.key)
        };
        if let Some(taken) = peer.addresses().into_iter().find(is_taken) {
            return Err(AddressTaken(taken));
        }
        let link = self.by_key.get_mut(&peer.key).and_then(|known| {
            let is_same = (known.peer.kind, known.peer.addresses()) == (peer.kind, peer.addresses());
            let link = known.awake.as_mut().and_then(|awake| Some((awake.link.take()?, 0)));
            link.or(self.detached.remove(&peer.key)).filter(|_| self.is_router && is_same && peer.kind == Kind::Exit)
        });
        // A known key is not heard by registering: a stranger could keep it in use, and its owner out.
        let meter = self.take_out(&peer.key).unwrap_or_else(|| {
            let mut meter = Meter::new(balance);
            meter.hear(now);
            meter
        });
        self.detached.extend(link.map(|link| (peer.key, link)));
        self.by_address.extend(peer.addresses().map(|address| (address, peer.key)));
        self.by_key.insert(peer.key, Known { peer, meter, awake: None });
        Ok(())
    }

    /// Forgets a peer, and tells its last usage.
    pub fn remove(&mut self, key: &PublicKey, now: Duration) -> Option<Usage> {
        Some(self.take_out(key)?.usage(now))
    }

    /// Changes a balance, and tells the new one.
    pub fn adjust(&mut self, key: &PublicKey, change: impl FnOnce(u64) -> u64) -> Option<u64> {
        let meter = &mut self.by_key.get_mut(key)?.meter;
        meter.balance = change(meter.balance);
        Some(meter.balance)
    }

    /// That of one peer.
    pub fn usage(&self, key: &PublicKey, now: Duration) -> Option<Usage> {
        Some(self.by_key.get(key)?.meter.usage(now))
    }

    /// That of all.
    pub fn usages(&self, now: Duration) -> Vec<(PublicKey, Usage)> {
        self.by_key.iter().map(|(key, known)| (*key, known.meter.usage(now))).collect()
    }

    /// How many have a tunnel.
    pub fn tunnels(&self) -> usize {
        self.by_index.len()
    }

    /// Ends all tunnels.
    pub fn hang_up(&mut self) {
        self.by_index.clear();
        self.detached.clear();
        self.by_key.values_mut().for_each(|known| known.awake = None);
    }

    /// Takes a datagram. An answer goes back the way that it came.
    ///
    /// # Errors
    /// Why it is dropped.
    pub fn receive<'a>(
        &'a mut self,
        (route, datagram): (Route, &[u8]),
        now: Duration,
        scratch: &'a mut Scratch,
        mut answer: impl FnMut(&[u8]),
    ) -> Result<Option<Arrival<'a, L>>, Refused> {
        let header = Header::parse(datagram).ok_or(Refused::Garbage)?;
        let Some(index) = header.receiver() else { return self.greet(route, datagram, answer).map(|()| None) };
        let known = self.by_index.get(&(index >> 8)).and_then(|key| self.by_key.get_mut(key));
        let Some(Known { peer, meter, awake: Some(awake) }) = known else { return Err(Refused::Stranger) };
        if let Header::Response { .. } = header {
            self.door.admit(datagram, route.remote, &mut answer)?;
        }
        let bytes = match awake.tunnel.open(datagram, scratch)? {
            Opened::Data(bytes) => bytes,
            Opened::Answer(keepalive) => {
                answer(keepalive);
                return Ok(None);
            }
            Opened::Cookie => return Ok(None),
        };
        awake.route = Some(route);
        meter.hear(now);
        if bytes.is_empty() {
            return Ok(None);
        }
        let packet = if self.is_router { parse_routed(bytes) } else { Packet::parse_authentic(bytes) };
        let packet = packet.map_err(|_| Refused::Unreadable);
        meter.receive(
            datagram.len(),
            packet.map_or(Fare::Paid, |packet| Fare::of(packet.destination, packet.content)),
            now,
        )?;
        let packet = packet?;
        if !peer.addresses().contains(&packet.source.ip()) {
            return Err(Refused::Spoofed);
        }
        Ok(Some(Arrival { packet, peer, link: &mut awake.link }))
    }

    /// The way to a peer, and what the caller keeps with it.
    pub fn line(&mut self, key: &PublicKey) -> Option<(Line<'_>, &mut L)> {
        let Known { meter, awake, .. } = self.by_key.get_mut(key)?;
        let Awake { tunnel, route, link, .. } = awake.as_deref_mut()?;
        Some((Line { meter, tunnel, route: (*route)?, sealed: &mut self.sealed }, link.as_mut()?))
    }

    /// To be called once a second.
    pub fn tick(&mut self, mut send: impl FnMut(Route, &[u8])) {
        self.door.begin_second();
        self.detached.retain(|_, (_, seconds)| {
            *seconds += 1;
            *seconds < MAX_ABSENCE
        });
        self.by_index.retain(|_, key| {
            let Some(Known { awake: place, peer, .. }) = self.by_key.get_mut(key) else { return false };
            if let Some(awake) = place
                && let (Some(message), Some(route)) = (awake.tunnel.tick(&mut self.sealed), awake.route)
            {
                send(route, message);
            }
            let Some(expired) = place.take_if(|awake| awake.tunnel.is_expired()) else { return true };
            let link = expired.link.filter(|_| self.is_router && peer.kind == Kind::Exit);
            self.detached.extend(link.map(|link| (*key, (link, 0))));
            false
        });
    }

    fn greet(&mut self, route: Route, datagram: &[u8], mut answer: impl FnMut(&[u8])) -> Result<(), Refused> {
        let noise::Packet::HandshakeInit(initiation) = self.door.admit(datagram, route.remote, &mut answer)? else {
            return Err(Refused::Garbage);
        };
        let claimed = parse_handshake_anon(&self.secret, &self.public, &initiation).map_err(|_| Refused::Forged)?;
        let Known { peer, awake, .. } =
            self.by_key.get_mut(&claimed.peer_static_public.into()).ok_or(Refused::Stranger)?;
        let opened = if let Some(awake) = awake {
            awake.tunnel.open(datagram, &mut self.sealed)?
        } else {
            let free = (0..16).map(|_| rand::random::<u32>() >> 8).find(|index| !self.by_index.contains_key(index));
            let (index, mtu) =
                (free.ok_or(Refused::Busy)?, if peer.kind == Kind::Entry { OUTER_MTU } else { INNER_MTU });
            let mut tunnel = Tunnel::new(&self.secret, peer.key, peer.psk, index, mtu);
            // Anybody can claim a key, so the tunnel is kept only after this.
            let opened = tunnel.open(datagram, &mut self.sealed)?;
            self.by_index.insert(index, peer.key);
            let link = self.detached.remove(&peer.key).map(|(link, _)| link);
            *awake = Some(Box::new(Awake { tunnel, index, route: None, link }));
            opened
        };
        if let Opened::Answer(response) = opened {
            answer(response);
        }
        Ok(())
    }

    fn take_out(&mut self, key: &PublicKey) -> Option<Meter> {
        let Known { peer, meter, awake } = self.by_key.remove(key)?;
        self.detached.remove(key);
        for address in peer.addresses() {
            self.by_address.remove(&address);
        }
        if let Some(awake) = awake {
            self.by_index.remove(&awake.index);
        }
        Some(meter)
    }
}

impl Line<'_> {
    /// Seals a packet, charges for it and sends it.
    ///
    /// # Errors
    /// Why it is dropped. For want of a session a handshake is sent instead.
    pub fn send(
        &mut self,
        packet: &mut Vec<u8>,
        fare: Fare,
        now: Duration,
        send: impl FnOnce(Route, &[u8]),
    ) -> Result<(), Refused> {
        if !self.tunnel.has_session() {
            send(self.route, self.tunnel.initiate(false, self.sealed).ok_or(Refused::NoSession)?);
            return Err(Refused::NoSession);
        }
        let message = self.tunnel.seal(packet, self.sealed)?;
        self.meter.send(message.len(), fare, now)?;
        send(self.route, message);
        Ok(())
    }
}

impl Peer {
    fn addresses(&self) -> [IpAddr; 2] {
        [self.ipv4.into(), self.ipv6.into()]
    }
}
