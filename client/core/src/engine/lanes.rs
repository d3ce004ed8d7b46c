//! Queues of parts that are ready to leave.

use super::held::HeldBlock;
use crate::TransmissionLane;
use nym_packets::{FragmentId, Recipient};
use std::collections::{BTreeMap, VecDeque};
use std::ops::Bound;

/// How a part gets to where it should.
#[derive(Debug)]
pub(super) enum Way {
    /// By a route that is still to be chosen.
    Route(Recipient),
    /// By somebody's reply block.
    ReplyBlock(Box<HeldBlock>),
}

/// The queues, of which none is empty.
#[derive(Debug, Default)]
pub(super) struct Lanes {
    queues: BTreeMap<TransmissionLane, VecDeque<(FragmentId, Way)>>,
    /// The one that had its turn.
    latest: Option<TransmissionLane>,
}

impl Lanes {
    pub(super) fn push(&mut self, lane: TransmissionLane, part: FragmentId, way: Way) {
        self.queues.entry(lane).or_default().push_back((part, way));
    }

    /// The first of the next queue.
    pub(super) fn pop(&mut self) -> Option<(FragmentId, Way)> {
        let behind = self.latest.map_or(Bound::Unbounded, Bound::Excluded);
        let (&lane, _) = self.queues.range((behind, Bound::Unbounded)).chain(&self.queues).next()?;
        self.latest = Some(lane);
        let queue = self.queues.get_mut(&lane)?;
        let first = queue.pop_front();
        if queue.is_empty() {
            self.queues.remove(&lane);
        }
        first
    }

    pub(super) fn is_empty(&self) -> bool {
        self.queues.is_empty()
    }

    pub(super) fn len(&self, lane: TransmissionLane) -> usize {
        self.queues.get(&lane).map_or(0, VecDeque::len)
    }
}
