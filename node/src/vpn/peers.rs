//! The registry and the tunnels, kept in step. Balances run down in the tunnels' meters; the registry has what is stored of them.

use std::collections::HashSet;
use std::time::{Duration, Instant};

use nym_exits::Counters;
use nym_exits::tunnels::{Kind, Tunnels, Usage};
use nym_io::clock;
use nym_vpn_requests::Addresses;
use parking_lot::Mutex;
use rand::rngs::OsRng;
use tokio::time::sleep;

use super::registry::{Applicant, HOUR, Key, Peer, Place, Proof, Registry, Unserved};
use crate::config;

/// Between two looks at the meters. A crash gives back what was used since the last one was stored.
const METERING: Duration = Duration::from_secs(5);
/// The balance of everybody at a gateway that demands no tickets: a petabyte.
const FREE: u64 = 1 << 50;
/// After a search for room that has found none.
const REST: Duration = Duration::from_secs(1);

/// A peer in the file: preshared key, whether it is proven, whether the gateway is its exit, place, balance, absence.
pub(crate) type Record = (Option<[u8; 32]>, bool, bool, u16, u64, u16);

/// The peers of a gateway.
pub(crate) struct Peers {
    pub(super) tunnels: Tunnels,
    pub(super) counters: Counters,
    /// Locked while the tunnels are told of a change.
    registry: Mutex<Registry>,
    found_full: Mutex<Option<Instant>>,
    /// Without a file nobody takes what has changed.
    has_file: bool,
    is_free: bool,
    ticket_bytes: Option<u64>,
}

impl Peers {
    pub(super) fn new(tunnels: Tunnels, settings: &config::Vpn, has_file: bool) -> Self {
        Self {
            tunnels,
            counters: settings.counters.clone(),
            registry: Mutex::new(Registry::new(settings.most_peers)),
            found_full: Mutex::default(),
            has_file,
            is_free: settings.is_free,
            ticket_bytes: settings.ticket_bytes,
        }
    }

    /// Serves a peer of before a restart.
    pub(crate) fn restore(&self, key: Key, (psk, is_proven, is_exit, place, balance, absence): Record) {
        let kind = if is_exit { Kind::Exit } else { Kind::Entry };
        let peer = Peer { psk, is_proven, kind, place: Place(place), balance, absence };
        if self.serve(key, peer).is_ok() {
            self.registry.lock().restore(key, peer);
        }
    }

    /// What is to be stored of a peer, nothing if it is forgotten.
    pub(crate) fn record(&self, key: &Key) -> Option<Record> {
        let Peer { psk, is_proven, kind, place, balance, absence } = self.get(key)?;
        Some((psk, is_proven, kind == Kind::Exit, place.0, balance, absence))
    }

    /// Those that the next write has to take along.
    pub(crate) fn take_changed(&self) -> HashSet<Key> {
        self.registry.lock().take_changed()
    }

    pub(super) fn get(&self, key: &Key) -> Option<Peer> {
        self.registry.lock().get(key)
    }

    pub(super) fn recognise(&self, applicant: &Applicant) -> Result<Option<Peer>, Unserved> {
        self.registry.lock().recognise(applicant, self.idle(applicant.key))
    }

    /// Bytes that a peer has left.
    pub(super) fn balance(&self, key: Key) -> Option<u64> {
        self.tunnels.usage(&key.into()).map(|usage| usage.balance)
    }

    /// A place for a newcomer.
    pub(super) fn offer(&self) -> Result<Place, Unserved> {
        let (mut registry, mut found_full) = (self.registry.lock(), self.found_full.lock());
        if registry.offer(&mut OsRng).is_none() && found_full.is_none_or(|at| clock::elapsed(at) > REST) {
            let usages = self.read_meters(&mut registry);
            let dispensable = registry.dispensable(usages);
            *found_full = dispensable.is_empty().then(clock::now);
            dispensable.into_iter().for_each(|key| self.remove(&mut registry, key));
        }
        registry.offer(&mut OsRng).ok_or(Unserved::Full)
    }

    /// What is given for a ticket that is worth so much.
    pub(crate) fn bytes_for(&self, worth: u64) -> u64 {
        self.ticket_bytes.unwrap_or(worth)
    }

    /// Serves an applicant, with so many bytes more. Returns whether it is new.
    pub(crate) fn admit(&self, applicant: &Applicant, bytes: u64) -> Result<bool, Unserved> {
        let (key, mut registry) = (applicant.key, self.registry.lock());
        let before = registry.get(&key);
        let peer = registry.admit(applicant, self.idle(key), &mut OsRng)?;
        // This ends its sessions, which cures a peer whose clock has jumped back. A top-up, or a message that the mixnet delivers twice,
        // must not do that.
        let is_by_lp = matches!(applicant.proof, Proof::Psk(_) | Proof::PrivateKey { psk: Some(_), .. });
        if is_by_lp || before.is_none_or(|before| before.psk != peer.psk) {
            self.serve(key, peer).inspect_err(|_| self.remove(&mut registry, key))?;
        }
        self.note(&mut registry, key, self.tunnels.credit(&key.into(), bytes));
        Ok(before.is_none())
    }

    /// Takes bytes back, as far as they are not used.
    pub(crate) fn take_back(&self, key: Key, bytes: u64) {
        let mut registry = self.registry.lock();
        self.note(&mut registry, key, self.tunnels.debit(&key.into(), bytes));
    }

    /// Undoes the admission of a newcomer, unless another payment has come for it.
    pub(crate) fn dismiss(&self, key: Key) {
        let mut registry = self.registry.lock();
        if registry.get(&key).is_some_and(|peer| peer.balance == 0) {
            self.remove(&mut registry, key);
        }
    }

    /// Reads the meters and forgets the absent, for ever.
    pub(super) async fn keep(&self) {
        loop {
            let began = clock::now();
            while clock::elapsed(began) < HOUR {
                self.read_meters(&mut self.registry.lock());
                sleep(METERING).await;
            }
            let mut registry = self.registry.lock();
            let usages = self.read_meters(&mut registry);
            registry.grow_old(usages).into_iter().for_each(|key| self.remove(&mut registry, key));
        }
    }

    /// Closes the port, and reads the meters a last time.
    pub(crate) async fn stop(&self) {
        self.tunnels.stop().await;
        self.read_meters(&mut self.registry.lock());
    }

    fn idle(&self, key: Key) -> Duration {
        self.tunnels.usage(&key.into()).map_or(Duration::MAX, |usage| usage.idle)
    }

    fn read_meters(&self, registry: &mut Registry) -> Vec<(Key, Usage)> {
        let usages: Vec<_> = self.tunnels.usages().into_iter().map(|(key, usage)| (key.to_bytes(), usage)).collect();
        usages.iter().for_each(|(key, usage)| self.note(registry, *key, Some(usage.balance)));
        if !self.has_file {
            registry.take_changed();
        }
        self.counters.set("registered_peers", registry.count());
        usages
    }

    /// What is given for nothing is not stored: it would still be there on the day when the operator demands tickets.
    fn note(&self, registry: &mut Registry, key: Key, balance: Option<u64>) {
        if let Some(balance) = balance.filter(|_| !self.is_free) {
            registry.note(key, balance);
        }
    }

    fn serve(&self, key: Key, Peer { psk, kind, place, balance, .. }: Peer) -> Result<(), Unserved> {
        let Addresses { ipv4, ipv6 } = place.addresses();
        let peer = nym_exits::tunnels::Peer { key: key.into(), psk, kind, ipv4, ipv6 };
        self.tunnels.add(peer, if self.is_free { FREE } else { balance }).map_err(|_| Unserved::Full)
    }

    fn remove(&self, registry: &mut Registry, key: Key) {
        registry.remove(key);
        self.tunnels.remove(&key.into());
    }
}
