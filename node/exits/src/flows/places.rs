//! Places for flows. When all are taken, the client with most loses its newest: a few identities that merely held on to theirs
//! would lock everybody out.

use std::collections::{BTreeMap, HashMap};
use std::net::Ipv4Addr;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::watch;

use crate::Counters;

/// Flows that get full buffers. Small ones for the rest keep an exit within its memory.
const MAX_LARGE: usize = 2048;
pub(super) const MAX_LARGE_PER_CLIENT: usize = 256;
/// Datagram flows linger after their last use, so a client has more of them. This leaves 256 before shares shrink.
pub(super) const MAX_LARGE_DATAGRAMS_PER_CLIENT: usize = 768;
/// A client's share once half of them are taken.
const MIN_LARGE_PER_CLIENT: usize = 8;

#[derive(Clone)]
pub(super) struct Places(Arc<Mutex<Table>>);

/// Held until it is dropped, or lost.
pub(super) struct Place {
    places: Places,
    client: Ipv4Addr,
    number: u64,
    held: watch::Sender<()>,
    /// Whether its flow gets full buffers.
    pub(super) is_large: bool,
}

struct Table {
    most: usize,
    taken: usize,
    numbers: u64,
    large: usize,
    max_large_per_client: usize,
    large_by_client: HashMap<Ipv4Addr, usize>,
    by_client: HashMap<Ipv4Addr, BTreeMap<u64, watch::Receiver<()>>>,
    level: &'static str,
    counters: Counters,
}

impl Places {
    /// How many are taken is the counters' level of this name.
    pub(super) fn new(most: usize, max_large_per_client: usize, level: &'static str, counters: Counters) -> Self {
        Self(Arc::new(Mutex::new(Table {
            most,
            taken: 0,
            numbers: 0,
            large: 0,
            max_large_per_client,
            large_by_client: HashMap::new(),
            by_client: HashMap::new(),
            level,
            counters,
        })))
    }

    pub(super) fn held_by(&self, client: Ipv4Addr) -> usize {
        self.0.lock().by_client.get(&client).map_or(0, BTreeMap::len)
    }

    pub(super) fn take(&self, client: Ipv4Addr) -> Option<Place> {
        let table = &mut *self.0.lock();
        if table.taken >= table.most {
            let own = table.by_client.get(&client).map_or(0, BTreeMap::len);
            let (&richest, places) = table.by_client.iter().max_by_key(|(_, places)| places.len())?;
            let (&newest, _) = places.last_key_value().filter(|_| places.len() > own + 1)?;
            table.free(richest, newest);
            table.counters.drop("displaced");
        }
        let (held, holder) = watch::channel(());
        table.numbers += 1;
        table.taken += 1;
        table.by_client.entry(client).or_default().insert(table.numbers, holder);
        table.counters.set(table.level, table.taken);
        Some(Place { places: self.clone(), client, number: table.numbers, held, is_large: table.take_large(client) })
    }
}

impl Place {
    pub(super) async fn lost(&self) {
        self.held.closed().await;
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut table = self.places.0.lock();
        table.free(self.client, self.number);
        if self.is_large {
            table.free_large(self.client);
        }
    }
}

impl Table {
    fn take_large(&mut self, client: Ipv4Addr) -> bool {
        let share = if self.large < MAX_LARGE / 2 { self.max_large_per_client } else { MIN_LARGE_PER_CLIENT };
        let is_granted = self.large < MAX_LARGE && self.large_by_client.get(&client).is_none_or(|own| *own < share);
        if is_granted {
            self.large += 1;
            *self.large_by_client.entry(client).or_default() += 1;
        }
        is_granted
    }

    fn free_large(&mut self, client: Ipv4Addr) {
        self.large -= 1;
        if let Some(own @ 2..) = self.large_by_client.remove(&client) {
            self.large_by_client.insert(client, own - 1);
        }
    }

    fn free(&mut self, client: Ipv4Addr, number: u64) {
        let Some(places) = self.by_client.get_mut(&client) else { return };
        self.taken -= usize::from(places.remove(&number).is_some());
        if places.is_empty() {
            self.by_client.remove(&client);
        }
        self.counters.set(self.level, self.taken);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::flows::{Limits, Outside};

    #[test]
    fn an_idle_exit_gives_full_buffers_to_more_datagram_flows() {
        let places = Outside::new(Limits::default(), Counters::default()).datagrams;
        let clients = [0_u32, 1, 2].map(|client| Vec::from_iter((0..800).filter_map(|_| places.take(client.into()))));
        assert_eq!(clients.map(|flows| flows.iter().filter(|place| place.is_large).count()), [768, 256, 8]);
    }

    #[test]
    fn busy_clients_leave_full_buffers_for_others() {
        let places = Places::new(100_000, MAX_LARGE_PER_CLIENT, "connections", Counters::default());
        let open = |client: u32| Vec::from_iter((0..300).filter_map(|_| places.take(client.into())));
        let large = |flows: &[Place]| flows.iter().filter(|place| place.is_large).count();
        let clients: Vec<_> = (0..133).map(open).collect();
        assert_eq!([3, 4, 131, 132].map(|index| large(&clients[index])), [256, 8, 8, 0]);
        drop(clients);
        assert_eq!(large(&open(0)), 256);
        assert!(places.0.lock().large_by_client.is_empty());
    }
}
