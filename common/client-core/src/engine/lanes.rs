//! Queues that take turns.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Bound;

use crate::TransmissionLane;

/// The queues, of which none is empty.
#[derive(Debug)]
pub(super) struct Lanes<T> {
    queues: BTreeMap<TransmissionLane, VecDeque<T>>,
    /// The one that had its turn.
    latest: Option<TransmissionLane>,
    total: usize,
}

impl<T> Default for Lanes<T> {
    fn default() -> Self {
        Self { queues: BTreeMap::new(), latest: None, total: 0 }
    }
}

impl<T> Lanes<T> {
    pub(super) fn push(&mut self, lane: TransmissionLane, item: T) {
        self.queues.entry(lane).or_default().push_back(item);
        self.total += 1;
    }

    pub(super) fn push_first(&mut self, lane: TransmissionLane, item: T) {
        self.queues.entry(lane).or_default().push_front(item);
        self.total += 1;
    }

    /// The first of the next queue. Requests for reply blocks do not wait for their turn: all other lanes may depend on them.
    pub(super) fn pop(&mut self) -> Option<T> {
        let mut lane = TransmissionLane::ReplySurbRequest;
        if !self.queues.contains_key(&lane) {
            let behind = self.latest.map_or(Bound::Unbounded, Bound::Excluded);
            lane = *self.queues.range((behind, Bound::Unbounded)).chain(&self.queues).next()?.0;
            self.latest = Some(lane);
        }
        let queue = self.queues.get_mut(&lane)?;
        let first = queue.pop_front()?;
        if queue.is_empty() {
            self.queues.remove(&lane);
        }
        self.total -= 1;
        Some(first)
    }

    /// Empties a queue, and returns how long it was.
    pub(super) fn clear(&mut self, lane: TransmissionLane) -> usize {
        let len = self.queues.remove(&lane).map_or(0, |queue| queue.len());
        self.total -= len;
        len
    }

    pub(super) fn take_all(&mut self) -> impl Iterator<Item = T> + use<T> {
        std::mem::take(self).queues.into_values().flatten()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.total == 0
    }

    pub(super) fn total(&self) -> usize {
        self.total
    }

    pub(super) fn len(&self, lane: TransmissionLane) -> usize {
        self.queues.get(&lane).map_or(0, VecDeque::len)
    }
}
