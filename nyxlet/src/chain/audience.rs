//! Who hears of a block. Listeners are indexed by the values that they wait for, an address or a hash, so that a block
//! costs one look-up for each attribute however many listen, and wakes only those whom it may concern.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use parking_lot::Mutex;
use tendermint_proto::v0_38::abci::Event;
use tokio::sync::mpsc;

use super::{BLOCKS_IN_FLIGHT, CommittedBlock};

/// The value that every block is taken to carry.
pub(crate) const EVERYTHING: &str = "";

/// All listeners of a chain.
#[derive(Default, Clone)]
pub(crate) struct Audience(Arc<Mutex<Index>>);

#[derive(Default)]
struct Index {
    last_id: u64,
    inboxes: HashMap<u64, mpsc::Sender<Arc<News>>>,
    waiting: HashMap<Arc<str>, HashSet<u64>>,
}

/// A block, and where in it the values stand that somebody waits for.
pub(crate) struct News {
    pub(crate) block: Arc<CommittedBlock>,
    places: HashMap<Arc<str>, Vec<usize>>,
}

impl News {
    /// The indexes of the transactions that have a value as their hash or in any attribute.
    pub(crate) fn txs_with(&self, value: &str) -> &[usize] {
        self.places.get(value).map(Vec::as_slice).unwrap_or_default()
    }
}

impl Audience {
    /// A listener that waits for nothing yet.
    pub(crate) fn join(&self) -> Listener {
        let (sender, inbox) = mpsc::channel(BLOCKS_IN_FLIGHT);
        let mut index = self.0.lock();
        index.last_id += 1;
        let id = index.last_id;
        index.inboxes.insert(id, sender);
        Listener { audience: self.clone(), id, values: Vec::new(), inbox }
    }

    /// Never waits for a listener: one whose inbox is full is cut off.
    pub(super) fn tell(&self, block: &Arc<CommittedBlock>) {
        let Index { inboxes, waiting, .. } = &mut *self.0.lock();
        if waiting.is_empty() {
            return;
        }
        let awaited = |value: &str| waiting.get_key_value(value).map(|(value, _)| value.clone());
        let of_block = values(&block.record.events).chain([EVERYTHING]).filter_map(awaited);
        let mut places: HashMap<_, Vec<usize>> = of_block.map(|value| (value, Vec::new())).collect();
        for (index, (tx, hash)) in block.txs.iter().zip(&block.hashes).enumerate() {
            let hash = hex::encode_upper(hash);
            let of_events = tx.result.iter().flat_map(|result| values(&result.events));
            for value in of_events.chain([hash.as_str(), EVERYTHING]).filter_map(awaited) {
                let txs = places.entry(value).or_default();
                if txs.last() != Some(&index) {
                    txs.push(index);
                }
            }
        }
        let concerned: HashSet<&u64> = places.keys().filter_map(|value| waiting.get(value)).flatten().collect();
        let news = Arc::new(News { block: block.clone(), places });
        for id in concerned {
            if inboxes.get(id).is_some_and(|inbox| inbox.try_send(news.clone()).is_err()) {
                inboxes.remove(id);
            }
        }
    }
}

fn values(events: &[Event]) -> impl Iterator<Item = &str> {
    events.iter().flat_map(|event| &event.attributes).map(|attribute| attribute.value.as_str())
}

/// One of the audience, until it is dropped.
pub(crate) struct Listener {
    audience: Audience,
    id: u64,
    values: Vec<Arc<str>>,
    inbox: mpsc::Receiver<Arc<News>>,
}

impl Listener {
    /// From now on it hears of the blocks that carry one of these values.
    pub(crate) fn wait_for(&mut self, values: Vec<Arc<str>>) {
        let waiting = &mut self.audience.0.lock().waiting;
        for value in std::mem::replace(&mut self.values, values) {
            if waiting.get_mut(&value).is_some_and(|ids| ids.remove(&self.id) && ids.is_empty()) {
                waiting.remove(&value);
            }
        }
        for value in &self.values {
            waiting.entry(value.clone()).or_default().insert(self.id);
        }
    }

    /// The next such block; `None` once it is cut off.
    pub(crate) async fn hear(&mut self) -> Option<Arc<News>> {
        self.inbox.recv().await.filter(|_| !self.is_cut_off())
    }

    /// Whether it has fallen too far behind.
    pub(crate) fn is_cut_off(&self) -> bool {
        self.inbox.is_closed()
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        self.wait_for(Vec::new());
        self.audience.0.lock().inboxes.remove(&self.id);
    }
}
