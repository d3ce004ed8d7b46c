//! Places for flows. When all are taken, the client with most loses its newest: a few identities that merely held on to theirs
//! would lock everybody out.

use std::collections::{BTreeMap, HashMap};
use std::net::Ipv4Addr;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::watch;

use crate::Counters;

#[derive(Clone)]
pub(super) struct Places(Arc<Mutex<Table>>);

/// Held until it is dropped, or lost.
pub(super) struct Place {
    places: Places,
    client: Ipv4Addr,
    number: u64,
    held: watch::Sender<()>,
}

struct Table {
    most: usize,
    taken: usize,
    numbers: u64,
    by_client: HashMap<Ipv4Addr, BTreeMap<u64, watch::Receiver<()>>>,
    level: &'static str,
    counters: Counters,
}

impl Places {
    /// How many are taken is the counters' level of this name.
    pub(super) fn new(most: usize, level: &'static str, counters: Counters) -> Self {
        Self(Arc::new(Mutex::new(Table { most, taken: 0, numbers: 0, by_client: HashMap::new(), level, counters })))
    }

    pub(super) fn taken(&self) -> usize {
        self.0.lock().taken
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
        Some(Place { places: self.clone(), client, number: table.numbers, held })
    }
}

impl Place {
    pub(super) async fn lost(&self) {
        self.held.closed().await;
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.places.0.lock().free(self.client, self.number);
    }
}

impl Table {
    fn free(&mut self, client: Ipv4Addr, number: u64) {
        let Some(places) = self.by_client.get_mut(&client) else { return };
        self.taken -= usize::from(places.remove(&number).is_some());
        if places.is_empty() {
            self.by_client.remove(&client);
        }
        self.counters.set(self.level, self.taken);
    }
}
