//! Who may use the VPN, as what and at which addresses. No sockets, no clock: age is counted in hours that the gateway has run, so
//! no date that jumps takes a balance away.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};
use std::net::{Ipv4Addr, Ipv6Addr};
use std::ops::Range;
use std::time::Duration;

use nym_ecash::TicketType;
use nym_exits::tunnels::{Kind, Usage};
use nym_vpn_requests::Addresses;
use nym_wireguard::{GATEWAY_IPV4, GATEWAY_IPV6};
use rand::Rng;

/// The unit of age.
pub(super) const HOUR: Duration = Duration::from_secs(3600);
/// Hours of absence after which a peer is forgotten: with a balance, and without.
const ABSENCES: [u16; 2] = [7 * 24, 24];
/// For so long after its last packet a peer loses neither its place nor its preshared key to another: a session of WireGuard.
const IN_USE: Duration = Duration::from_secs(180);
/// The part of all places that is made free at once, since finding them takes a look at every peer.
const PART: usize = 16;
/// Not the network's address, the gateway's, or that for broadcasts.
pub(crate) const PLACES: Range<u16> = 2..u16::MAX;
/// So that a dozen draws find a free place.
pub(crate) const MOST_PEERS: u16 = 60_000;

/// A public key of WireGuard.
pub(crate) type Key = [u8; 32];

/// All peers.
pub struct Registry {
    peers: HashMap<Key, Peer>,
    taken: HashSet<Place>,
    most: usize,
    /// Those that are to be stored, or removed from the file.
    changed: HashSet<Key>,
}

/// A peer, as it is stored.
#[derive(Clone, Copy)]
pub struct Peer {
    /// Peers of the authenticator have none.
    pub psk: Option<[u8; 32]>,
    /// It has shown that it has the private key.
    pub is_proven: bool,
    /// What the gateway is to it.
    pub kind: Kind,
    /// Its addresses.
    pub place: Place,
    /// Bytes that it has paid for and not used, at the last look at its meter.
    pub balance: u64,
    /// Hours since it was last heard of.
    pub absence: u16,
}

/// The last 16 bits of both addresses of a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Place(pub u16);

/// Who wants to be served, as what.
#[derive(Clone, Copy)]
pub struct Applicant {
    /// Its key.
    pub key: Key,
    /// What the gateway shall be to it.
    pub kind: Kind,
    /// What it has shown.
    pub proof: Proof,
}

/// What speaks for an applicant.
#[derive(Clone, Copy)]
pub enum Proof {
    /// A secret of its choice: that proves nothing but to be who has named the same before.
    Psk([u8; 32]),
    /// That it has the private key.
    PrivateKey {
        /// What it has chosen in the Lewes protocol.
        psk: Option<[u8; 32]>,
        /// What the authenticator has offered it.
        offered: Option<Place>,
    },
    /// Nothing: enough to pay for a peer that is known.
    None,
}

/// Why an applicant is not served.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum Unserved {
    #[error("this WireGuard key is registered with another preshared key: use that one, or a new pair of keys")]
    KeyTaken,
    #[error(
        "this WireGuard key is registered for the other hop: use one pair of keys for the entry and another for the exit"
    )]
    OtherKind,
    #[error("this WireGuard key is not registered: register it first")]
    Unknown,
    #[error("the gateway has no room for another peer: try another")]
    Full,
    #[error("the gateway is not an exit: try another")]
    NoExit,
    #[error("the gateway knows no exit to relay to: try again in a minute, or another")]
    NoRelay,
    #[error("this hop is paid with tickets of type {}", .0.name())]
    TicketType(TicketType),
}

impl Registry {
    /// With room for so many.
    pub fn new(most_peers: u16) -> Self {
        Self {
            peers: HashMap::new(),
            taken: HashSet::new(),
            most: most_peers.min(MOST_PEERS).into(),
            changed: HashSet::new(),
        }
    }

    /// Takes a peer of before a restart.
    pub fn restore(&mut self, key: Key, peer: Peer) {
        self.taken.insert(peer.place);
        self.peers.insert(key, peer);
    }

    /// The peer with a key.
    pub fn get(&self, key: &Key) -> Option<Peer> {
        self.peers.get(key).copied()
    }

    /// Who an applicant is, if it is known. Nothing has come through the tunnel of its key for the time `idle`.
    ///
    /// # Errors
    /// Its key is somebody else's, or has to be known and is not.
    pub fn recognise(&self, applicant: &Applicant, idle: Duration) -> Result<Option<Peer>, Unserved> {
        let is_psk_of = |peer: Peer, psk: [u8; 32]| peer.psk.is_some_and(|known| crate::keys::is_same(&psk, &known));
        match (self.get(&applicant.key), applicant.proof) {
            (None, Proof::None) => Err(Unserved::Unknown),
            (Some(peer), Proof::PrivateKey { .. }) if !peer.is_proven => Ok(Some(peer)),
            // Published clients prove nothing, and come back with another secret.
            (Some(peer), Proof::Psk(psk)) if !is_psk_of(peer, psk) && (peer.is_proven || idle < IN_USE) => {
                Err(Unserved::KeyTaken)
            }
            (Some(peer), _) if peer.kind != applicant.kind => Err(Unserved::OtherKind),
            (known, _) => Ok(known),
        }
    }

    /// A place that is free now. It is not kept: who has not paid holds nothing. By chance, so that it tells nothing of others.
    pub fn offer(&self, rng: &mut impl Rng) -> Option<Place> {
        let mut drawn = std::iter::repeat_with(|| Place(rng.gen_range(PLACES)));
        if self.peers.len() < self.most { drawn.find(|place| self.is_free(*place)) } else { None }
    }

    /// Makes an applicant a peer, or notes that a peer is back. Who has the private key takes it over from who has only named it.
    ///
    /// # Errors
    /// [`Unserved::Full`], and as [`Self::recognise`].
    pub fn admit(&mut self, applicant: &Applicant, idle: Duration, rng: &mut impl Rng) -> Result<Peer, Unserved> {
        let known = self.recognise(applicant, idle)?;
        let (psk, offered) = match applicant.proof {
            Proof::Psk(psk) => (Some(psk), None),
            Proof::PrivateKey { psk, offered } => (psk, offered.filter(|place| self.is_free(*place))),
            Proof::None => (known.and_then(|peer| peer.psk), None),
        };
        let place = known.map(|peer| peer.place).or(offered).or_else(|| self.offer(rng)).ok_or(Unserved::Full)?;
        let is_proven = matches!(applicant.proof, Proof::PrivateKey { .. }) || known.is_some_and(|peer| peer.is_proven);
        let peer = Peer {
            psk,
            is_proven,
            kind: applicant.kind,
            place,
            balance: known.map_or(0, |peer| peer.balance),
            absence: 0,
        };
        self.restore(applicant.key, peer);
        Ok(peer)
    }

    /// Takes note of what a meter says.
    pub fn note(&mut self, key: Key, balance: u64) {
        if let Some(peer) = self.peers.get_mut(&key).filter(|peer| peer.balance != balance) {
            peer.balance = balance;
            self.changed.insert(key);
        }
    }

    /// Who has to go for newcomers: peers that have nothing to lose, first those that have never sent anything, as floods leave them.
    pub fn dispensable(&self, mut usages: Vec<(Key, Usage)>) -> Vec<Key> {
        usages.retain(|(key, usage)| {
            self.get(key).is_some_and(|peer| peer.balance == 0) && (usage.received == 0 || usage.idle > IN_USE)
        });
        usages.sort_unstable_by_key(|(_, usage)| (usage.received > 0, Reverse(usage.idle)));
        usages.into_iter().take(self.peers.len().div_ceil(PART)).map(|(key, _)| key).collect()
    }

    /// An hour has passed. Returns those that have been away for too long.
    pub fn grow_old(&mut self, usages: Vec<(Key, Usage)>) -> Vec<Key> {
        let mut absent = Vec::new();
        for (key, usage) in usages {
            let Some(peer) = self.peers.get_mut(&key) else { continue };
            peer.absence = if usage.idle < HOUR { 0 } else { peer.absence.saturating_add(1) };
            self.changed.insert(key);
            if peer.absence >= ABSENCES[usize::from(peer.balance == 0)] {
                absent.push(key);
            }
        }
        absent
    }

    /// Forgets a peer.
    pub fn remove(&mut self, key: Key) {
        if let Some(peer) = self.peers.remove(&key) {
            self.taken.remove(&peer.place);
            self.changed.insert(key);
        }
    }

    fn is_free(&self, place: Place) -> bool {
        self.peers.len() < self.most && PLACES.contains(&place.0) && !self.taken.contains(&place)
    }

    pub(super) fn count(&self) -> usize {
        self.peers.len()
    }

    /// Those that have changed since the last call, other than by being admitted.
    pub(super) fn take_changed(&mut self) -> HashSet<Key> {
        std::mem::take(&mut self.changed)
    }
}

impl Place {
    pub(crate) fn of(address: Ipv4Addr) -> Self {
        let [.., high, low] = address.octets();
        Self(u16::from_be_bytes([high, low]))
    }

    pub(super) fn addresses(self) -> Addresses {
        Addresses {
            ipv4: Ipv4Addr::from_bits((GATEWAY_IPV4.to_bits() & !0xffff) | u32::from(self.0)),
            ipv6: Ipv6Addr::from_bits((GATEWAY_IPV6.to_bits() & !0xffff) | u128::from(self.0)),
        }
    }
}

impl Applicant {
    /// An exit's tickets pay for either hop, as the gateway declares.
    pub(crate) fn may_pay_with(&self, ticket_type: TicketType) -> bool {
        [self.ticket_type(), TicketType::V1WireguardExit].contains(&ticket_type)
    }

    /// Its hop's own type.
    pub(crate) fn ticket_type(&self) -> TicketType {
        match self.kind {
            Kind::Entry => TicketType::V1WireguardEntry,
            Kind::Exit => TicketType::V1WireguardExit,
        }
    }
}
