//! Parts of messages until their acks have come (4.8).

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::time::Duration;

use nym_packets::{Fragment, FragmentId, Recipient, SenderTag};

use crate::TransmissionLane;

/// After so many waits for the same ack the next are not longer any more.
const MOST_DOUBLINGS: u32 = 5;
/// A longer round trip counts as this one: whoever holds an ack back must not stop the repetitions for others.
const LONGEST_ROUND_TRIP: Duration = Duration::from_secs(10);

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
    /// How often it was sent, and when last.
    sent: u32,
    left: Duration,
    timer: Option<Duration>,
}

/// What has happened to lanes.
#[derive(Debug, Default)]
pub struct LaneNews {
    /// Packets that have not left yet, those that wait for reply blocks among them, where that may have changed.
    pub lengths: BTreeMap<TransmissionLane, usize>,
    /// The same for packets without an ack, whether they have left or not.
    pub unacknowledged: BTreeMap<TransmissionLane, usize>,
    /// A packet of these was given up. Packets that were to be sent only once do not count.
    pub broken: BTreeSet<TransmissionLane>,
}

#[derive(Default)]
struct Lane {
    parts: HashSet<FragmentId>,
    unsent: usize,
}

/// All parts without acks.
#[derive(Default)]
pub(super) struct Unacknowledged {
    parcels: HashMap<FragmentId, Parcel>,
    timers: BTreeSet<(Duration, FragmentId)>,
    lanes: HashMap<TransmissionLane, Lane>,
    /// That of the latest ack of a part that was sent once.
    round_trip: Duration,
    /// `None` as long as nobody asks for them: they would pile up.
    news: Option<LaneNews>,
}

impl Unacknowledged {
    pub(super) fn insert(&mut self, part: Fragment, terms: Terms) -> FragmentId {
        self.remove(part.id);
        self.parcels.insert(part.id, Parcel { bytes: part.bytes, terms, sent: 0, left: Duration::ZERO, timer: None });
        self.change_lane(terms.lane, |lane| {
            lane.parts.insert(part.id);
            lane.unsent += 1;
        });
        part.id
    }

    pub(super) fn get(&self, part: FragmentId) -> Option<&Parcel> {
        self.parcels.get(&part)
    }

    pub(super) fn remove(&mut self, part: FragmentId) {
        let Some(parcel) = self.parcels.remove(&part) else { return };
        if let Some(timer) = parcel.timer {
            self.timers.remove(&(timer, part));
        }
        self.change_lane(parcel.terms.lane, |lane| {
            lane.parts.remove(&part);
            lane.unsent -= usize::from(parcel.sent == 0);
        });
    }

    pub(super) fn acknowledge(&mut self, part: FragmentId, now: Duration) {
        if let Some(parcel) = self.parcels.get(&part).filter(|parcel| parcel.sent == 1) {
            self.round_trip = now.saturating_sub(parcel.left).min(LONGEST_ROUND_TRIP);
        }
        self.remove(part);
    }

    /// Removes parts that have not arrived.
    pub(super) fn give_up(&mut self, parts: impl IntoIterator<Item = FragmentId>) {
        for part in parts {
            if let (Some(parcel), Some(news)) = (self.parcels.get(&part), &mut self.news)
                && parcel.terms.retransmissions > 0
            {
                news.broken.insert(parcel.terms.lane);
            }
            self.remove(part);
        }
    }

    /// Removes the parts of a lane, and returns the anonymous senders that they were for.
    pub(super) fn drop_lane(&mut self, lane: TransmissionLane) -> BTreeSet<SenderTag> {
        let mut senders = BTreeSet::new();
        for part in self.lanes.get(&lane).map(|lane| lane.parts.clone()).unwrap_or_default() {
            if let Some(Target::Answer(tag)) = self.get(part).map(|parcel| parcel.terms.target) {
                senders.insert(tag);
            }
            self.remove(part);
        }
        senders
    }

    pub(super) fn unsent(&self, lane: TransmissionLane) -> usize {
        self.lanes.get(&lane).map_or(0, |lane| lane.unsent)
    }

    pub(super) fn take_news(&mut self) -> LaneNews {
        self.news.replace(LaneNews::default()).unwrap_or_default()
    }

    fn change_lane(&mut self, name: TransmissionLane, change: impl FnOnce(&mut Lane)) {
        let lane = self.lanes.entry(name).or_default();
        change(lane);
        if let Some(news) = &mut self.news {
            news.unacknowledged.insert(name, lane.parts.len());
            news.lengths.insert(name, lane.unsent);
        }
        if lane.parts.is_empty() {
            self.lanes.remove(&name);
        }
    }

    pub(super) fn len(&self) -> usize {
        self.parcels.len()
    }

    /// Notes that a part was sent, and waits for its ack: at first for so long, then twice, four times …
    pub(super) fn start_timer(&mut self, part: FragmentId, now: Duration, patience: Duration) {
        if let Some(parcel) = self.parcels.get_mut(&part) {
            let timer = now + patience * (1 << parcel.sent.min(MOST_DOUBLINGS));
            (parcel.sent, parcel.left) = (parcel.sent + 1, now);
            if let Some(earlier) = parcel.timer.replace(timer) {
                self.timers.remove(&(earlier, part));
            }
            self.timers.insert((timer, part));
            if parcel.sent == 1 {
                let lane = parcel.terms.lane;
                self.change_lane(lane, |lane| lane.unsent -= 1);
            }
        }
    }

    pub(super) fn next_timer(&self) -> Option<Duration> {
        self.timers.first().map(|(timer, _)| *timer)
    }

    /// A part to be sent again. Those that were sent often enough are given up.
    pub(super) fn next_lost(&mut self, now: Duration) -> Option<(FragmentId, Terms)> {
        while let Some((_, part)) = self.timers.first().copied().filter(|(timer, _)| *timer <= now) {
            self.timers.pop_first();
            let Some(parcel) = self.parcels.get_mut(&part) else { continue };
            // Where all acks are late, packets stand in a queue, and repeating them would make it longer.
            parcel.timer = Some(parcel.left + 2 * self.round_trip).filter(|later| *later > now);
            if let Some(later) = parcel.timer {
                self.timers.insert((later, part));
                continue;
            }
            if parcel.sent <= parcel.terms.retransmissions {
                return Some((part, parcel.terms));
            }
            if parcel.terms.retransmissions > 0 {
                tracing::warn!(sent = parcel.sent, "dropped a message fragment: it was never acknowledged");
            }
            self.give_up([part]);
        }
        None
    }
}
