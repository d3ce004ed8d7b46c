//! Which connections there are, whose they are, and the limits on both.

use std::cmp::Reverse;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use nym_sdk::mixnet::AnonymousSenderTag;
use nym_sdk::mixnet::socks5::relay::Inbound;
use nym_service_providers_common::socks5::{Failure, Segment};
use tokio::sync::{Mutex, Semaphore};
use tokio::time::Instant;

use super::flight::Flight;
use super::{Settings, Taken};
use crate::{Client, Counters};

/// Connections whose data has overtaken their request,
const MOST_EARLY: usize = 4096;
/// and how long it is kept.
const EARLY: Duration = Duration::from_secs(60);
/// Names of one client that are resolved at a time.
const LOOKUPS: usize = 8;

/// A connection's number, which counts only under the tag that has opened it. Clients that name their address have no tag.
pub(super) type Key = (Option<AnonymousSenderTag>, u64);

pub(super) struct Table {
    settings: Settings,
    counters: Counters,
    owners: HashMap<Key, Client>,
    clients: HashMap<Client, Holdings>,
    early: HashMap<Key, Inbound>,
    /// Oldest first; some have been asked for since.
    arrivals: VecDeque<(Instant, Key)>,
    bytes: Arc<AtomicUsize>,
}

/// What a connection gets.
pub(super) struct Place {
    pub(super) inbound: Inbound,
    pub(super) turns: Arc<Turns>,
}

/// What the connections of a client queue for.
pub(super) struct Turns {
    pub(super) sending: Mutex<()>,
    pub(super) lookups: Arc<Semaphore>,
    pub(super) flight: parking_lot::Mutex<Flight>,
}

struct Holdings {
    connections: HashMap<Key, Inbound>,
    turns: Arc<Turns>,
}

impl Table {
    pub(super) fn new(settings: Settings, counters: Counters) -> Self {
        let (owners, clients, early, arrivals, bytes) = Default::default();
        Self { settings, counters, owners, clients, early, arrivals, bytes }
    }

    pub(super) fn has(&self, key: Key) -> bool {
        self.owners.contains_key(&key)
    }

    /// `None` if the client has too many.
    pub(super) fn admit(&mut self, key: Key, client: Client) -> Option<Place> {
        let inbound =
            self.early.remove(&key).unwrap_or_else(|| Inbound::new(self.bytes.clone(), self.settings.keep_alive));
        let held = self.clients.get(&client).map_or(0, |holdings| holdings.connections.len());
        if held >= self.settings.most_connections_per_client {
            return None;
        }
        if self.owners.len() >= self.settings.most_connections {
            // A newcomer always gets one, or as many identities as there are places would close the exit for good.
            let most = self
                .clients
                .values_mut()
                .max_by_key(|its| (its.connections.len(), Reverse(its.turns.flight.lock().used)));
            let most = most.map(|its| &mut its.connections).filter(|most| held == 0 || most.len() > held + 1)?;
            // It has an owner until its task has ended, so that its number is not given again before.
            let (_, displaced) = most.extract_if(|_, _| true).next()?;
            displaced.fail(Failure::Overloaded);
            self.counters.drop("displaced");
        }
        let holdings = self.clients.entry(client).or_insert_with(|| {
            let turns = Arc::new(Turns {
                sending: Mutex::default(),
                lookups: Arc::new(Semaphore::new(LOOKUPS)),
                flight: Flight::new().into(),
            });
            Holdings { connections: HashMap::new(), turns }
        });
        holdings.connections.insert(key, inbound.clone());
        let place = Place { inbound, turns: holdings.turns.clone() };
        self.owners.insert(key, client);
        self.count();
        Some(place)
    }

    pub(super) fn remove(&mut self, key: Key) {
        if let Some(client) = self.owners.remove(&key)
            && let Some(holdings) = self.clients.get_mut(&client)
        {
            holdings.connections.remove(&key);
            if holdings.connections.is_empty() {
                self.clients.remove(&client);
            }
        }
        self.count();
    }

    /// Gives a message to its connection, or keeps it for one that may yet be asked for.
    pub(super) fn take(&mut self, key: Key, segment: Segment) -> Taken {
        self.forget_early();
        if let Segment::Data { data, .. } = &segment {
            self.counters.add("bytes_from_clients", data.len());
        }
        if let Some(Holdings { connections, .. }) = self.owners.get(&key).and_then(|client| self.clients.get(client)) {
            connections.get(&key).ok_or("unknown_connection")?.take(segment);
            if connections.values().map(Inbound::bytes).sum::<usize>() > self.settings.most_bytes_per_client {
                return reset_fullest(connections.values());
            }
        } else if !matches!(segment, Segment::Window(_)) {
            let inbound = self.early.entry(key).or_insert_with(|| {
                self.arrivals.push_back((Instant::now(), key));
                Inbound::new(self.bytes.clone(), self.settings.keep_alive)
            });
            inbound.take(segment);
        }
        if self.bytes.load(Ordering::Relaxed) <= self.settings.most_bytes {
            return Ok(());
        }
        // Bytes for no connection cost nothing to send, and shall not displace those of real ones.
        if self.early.values().map(Inbound::bytes).sum::<usize>() > self.settings.most_bytes_per_client {
            return reset_fullest(self.early.values());
        }
        reset_fullest(
            self.clients.values().flat_map(|holdings| holdings.connections.values()).chain(self.early.values()),
        )
    }

    fn forget_early(&mut self) {
        while let Some(&(arrival, key)) = self.arrivals.front()
            && (self.arrivals.len() >= MOST_EARLY || arrival.elapsed() > EARLY)
        {
            self.arrivals.pop_front();
            if self.early.remove(&key).is_some() {
                self.counters.drop("unknown_connection");
            }
        }
    }

    fn count(&self) {
        self.counters.set("connections", self.owners.len());
        self.counters.set("clients", self.clients.len());
    }
}

fn reset_fullest<'a>(connections: impl Iterator<Item = &'a Inbound>) -> Taken {
    if let Some(fullest) = connections.max_by_key(|inbound| inbound.bytes()) {
        fullest.fail(Failure::Overloaded);
    }
    Err("too_many_bytes")
}
