//! Parts of messages until their acks have come (4.8).

use crate::TransmissionLane;
use nym_packets::{Fragment, FragmentId, Recipient, SenderTag};
use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

/// After so many waits for the same ack the next are not longer any more.
const MOST_DOUBLINGS: u32 = 5;

/// Where a part has to go.
#[derive(Clone, Copy, Debug)]
pub(super) enum Target {
    Address(Recipient),
    /// To an anonymous sender, with a message of the application.
    Answer(SenderTag),
    /// To an anonymous sender, with a request for reply blocks.
    Request(SenderTag),
}

/// What is the same for all parts of a message.
#[derive(Clone, Copy, Debug)]
pub(super) struct Terms {
    pub(super) target: Target,
    pub(super) lane: TransmissionLane,
    pub(super) retransmissions: u32,
}

/// A part and what is known of its way.
pub(super) struct Parcel {
    pub(super) bytes: Vec<u8>,
    pub(super) terms: Terms,
    /// How often it was sent.
    sent: u32,
    timer: Option<Duration>,
}

/// All parts without acks.
#[derive(Default)]
pub(super) struct Unacknowledged {
    parcels: HashMap<FragmentId, Parcel>,
    timers: BTreeSet<(Duration, FragmentId)>,
}

impl Unacknowledged {
    pub(super) fn insert(&mut self, part: Fragment, terms: Terms) -> FragmentId {
        self.remove(part.id);
        self.parcels.insert(part.id, Parcel { bytes: part.bytes, terms, sent: 0, timer: None });
        part.id
    }

    pub(super) fn get(&self, part: FragmentId) -> Option<&Parcel> {
        self.parcels.get(&part)
    }

    pub(super) fn remove(&mut self, part: FragmentId) {
        if let Some(timer) = self.parcels.remove(&part).and_then(|parcel| parcel.timer) {
            self.timers.remove(&(timer, part));
        }
    }

    pub(super) fn len(&self) -> usize {
        self.parcels.len()
    }

    /// Notes that a part was sent, and waits for its ack: at first for so long, then twice, four times …
    pub(super) fn start_timer(&mut self, part: FragmentId, now: Duration, patience: Duration) {
        if let Some(parcel) = self.parcels.get_mut(&part) {
            let timer = now + patience * (1 << parcel.sent.min(MOST_DOUBLINGS));
            parcel.sent += 1;
            if let Some(earlier) = parcel.timer.replace(timer) {
                self.timers.remove(&(earlier, part));
            }
            self.timers.insert((timer, part));
        }
    }

    pub(super) fn next_timer(&self) -> Option<Duration> {
        self.timers.first().map(|(timer, _)| *timer)
    }

    /// A part to be sent again. Those that were sent often enough are given up.
    pub(super) fn next_lost(&mut self, now: Duration) -> Option<(FragmentId, Target)> {
        while let Some((_, part)) = self.timers.first().copied().filter(|(timer, _)| *timer <= now) {
            self.timers.pop_first();
            let Some(parcel) = self.parcels.get_mut(&part) else { continue };
            parcel.timer = None;
            if parcel.sent <= parcel.terms.retransmissions {
                return Some((part, parcel.terms.target));
            }
            tracing::warn!(sent = parcel.sent, "a part of a message is given up: no ack has come for it");
            self.parcels.remove(&part);
        }
        None
    }
}
