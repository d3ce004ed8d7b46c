//! How much waits in a client's lanes, so that whoever fills one can slow down.

use std::collections::{BTreeMap, HashMap};
use std::ops::Deref;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, MutexGuard, PoisonError};

use parking_lot::Mutex;
use tokio::sync::watch;

use super::TransmissionLane;
use super::engine::LaneNews;

/// Packets that have not left yet, those that wait for reply blocks among them. A message is counted by the time that sending it
/// returns. Clones see the same.
#[derive(Clone, Debug, Default)]
pub struct LaneQueueLengths {
    unsent: Counts,
    unacknowledged: Counts,
    /// A copy of `unsent`, so that what a program does to it misleads nobody else.
    shown: Arc<std::sync::Mutex<LaneQueueLengthsInner>>,
}

/// The lanes in which something waits, all at one moment. The client stands still while a program holds their lock.
#[derive(Debug, Default)]
pub struct LaneQueueLengthsInner {
    /// Their packets.
    pub map: HashMap<TransmissionLane, usize>,
}

#[derive(Clone, Debug, Default)]
struct Counts {
    lanes: Arc<Mutex<HashMap<TransmissionLane, watch::Sender<usize>>>>,
    total: Arc<AtomicUsize>,
}

/// What an application says of one of its connections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConnectionCommand {
    /// It is over: what waits in its lane is not sent.
    Close(u64),
}

/// Takes [`ConnectionCommand`]s.
pub type ConnectionCommandSender = futures::channel::mpsc::UnboundedSender<ConnectionCommand>;

impl LaneQueueLengths {
    /// Of no client, and empty.
    pub fn new() -> Self {
        Self::default()
    }

    /// Says what [`Self::get`] gives, until a client says otherwise. `Some(0)` is `None`.
    pub fn set(&mut self, lane: &TransmissionLane, length: Option<usize>) {
        self.set_unsent(&BTreeMap::from([(*lane, length.unwrap_or(0))]));
    }

    /// Of one lane; `None` if nothing waits there.
    pub fn get(&self, lane: &TransmissionLane) -> Option<usize> {
        self.unsent.get(lane)
    }

    /// Of all lanes.
    pub fn total(&self) -> usize {
        self.unsent.total()
    }

    /// Returns when fewer than so many packets wait in a lane, or none, or the client has ended. It may be dropped at any time.
    pub async fn wait_below(&self, lane: TransmissionLane, packets: usize) {
        self.unsent.wait_below(lane, packets).await;
    }

    /// Packets of a lane without an ack, whether they have left or not.
    pub fn unacknowledged(&self, lane: &TransmissionLane) -> usize {
        self.unacknowledged.get(lane).unwrap_or(0)
    }

    /// The same of all lanes.
    pub fn total_unacknowledged(&self) -> usize {
        self.unacknowledged.total()
    }

    /// As [`Self::wait_below`] for these.
    pub async fn wait_unacknowledged_below(&self, lane: TransmissionLane, packets: usize) {
        self.unacknowledged.wait_below(lane, packets).await;
    }

    pub(super) fn update(&self, news: &LaneNews) {
        self.set_unsent(&news.lengths);
        self.unacknowledged.update(&news.unacknowledged);
    }

    pub(super) fn clear(&self) {
        self.unsent.clear();
        self.unacknowledged.clear();
        self.shown().map.clear();
    }

    fn set_unsent(&self, changes: &BTreeMap<TransmissionLane, usize>) {
        self.unsent.update(changes);
        let mut shown = self.shown();
        for (lane, length) in changes {
            match length {
                0 => shown.map.remove(lane),
                _ => shown.map.insert(*lane, *length),
            };
        }
    }

    fn shown(&self) -> MutexGuard<'_, LaneQueueLengthsInner> {
        // A program that panics while it looks does not end the client.
        self.shown.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Deref for LaneQueueLengths {
    type Target = Arc<std::sync::Mutex<LaneQueueLengthsInner>>;

    fn deref(&self) -> &Self::Target {
        &self.shown
    }
}

impl LaneQueueLengthsInner {
    /// Of one lane.
    pub fn get(&self, lane: &TransmissionLane) -> Option<usize> {
        self.map.get(lane).copied()
    }

    /// Of each.
    pub fn values(&self) -> impl Iterator<Item = &usize> {
        self.map.values()
    }

    /// Of all.
    pub fn total(&self) -> usize {
        self.values().sum()
    }

    /// Changes a lane that is there, in this copy only.
    pub fn modify(&mut self, lane: &TransmissionLane, change: impl FnOnce(&mut usize)) {
        self.map.get_mut(lane).map(change);
    }
}

impl Counts {
    fn get(&self, lane: &TransmissionLane) -> Option<usize> {
        self.lanes.lock().get(lane).map(|length| *length.borrow())
    }

    fn total(&self) -> usize {
        self.total.load(Ordering::Relaxed)
    }

    async fn wait_below(&self, lane: TransmissionLane, packets: usize) {
        let length = self.lanes.lock().get(&lane).map(watch::Sender::subscribe);
        if let Some(mut length) = length {
            // An empty lane is removed, which ends the wait as well.
            let _ = length.wait_for(|length| *length < packets).await;
        }
    }

    fn update(&self, changes: &BTreeMap<TransmissionLane, usize>) {
        let mut lanes = self.lanes.lock();
        for (lane, length) in changes {
            let before = lanes.get(lane).map_or(0, |length| *length.borrow());
            self.total.store(self.total() + length - before, Ordering::Relaxed);
            if *length == 0 {
                lanes.remove(lane);
            } else {
                lanes.entry(*lane).or_default().send_replace(*length);
            }
        }
    }

    fn clear(&self) {
        self.total.store(0, Ordering::Relaxed);
        self.lanes.lock().clear();
    }
}
