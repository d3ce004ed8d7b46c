//! Which segments are on their way, which are lost, and which is next.
//!
//! A segment is lost when a later one has arrived and its own time is up (RFC 8985). Until the path has reordered any, it is also lost
//! when one has arrived that left three places later. In silence the last segment is repeated as a probe. If that is not answered,
//! all count as lost.

use std::collections::VecDeque;
use std::ops::Range;
use std::time::Duration;

use super::cubic::Cubic;
use super::reordering::Reordering;

const REORDERING: u64 = 3;
/// An acknowledgement may look at all of them, and the peer chooses their size.
const MOST_SEGMENTS: usize = 4096;
const LONGEST_SEGMENT: u64 = 1460;
const FIRST_TIMEOUT: Duration = Duration::from_secs(1);
const LONGEST_TIMEOUT: Duration = Duration::from_secs(10);
const MOST_DOUBLINGS: u32 = 8;
/// For a peer that delays its acknowledgements.
const ACK_DELAY: Duration = Duration::from_millis(100);

#[derive(Default)]
pub(super) struct Flight {
    acknowledged: u64,
    /// They follow each other from `acknowledged` on.
    segments: VecDeque<Segment>,
    /// How many are in these states.
    flying: u32,
    lost: u32,
    /// Transmissions are numbered from 1: the latest, the latest known to have arrived, and the latest before the window shrank.
    transmissions: u64,
    delivered: u64,
    reduced: u64,
    cubic: Cubic,
    reordering: Reordering,
    /// Whether the congestion window has held the sender back, and not the writer or the peer.
    is_limited: bool,
    /// One segment may leave whatever the congestion window says.
    is_urgent: bool,
    round_trip: Option<RoundTrip>,
    /// When the next segment that was overtaken counts as lost.
    overtaken: Option<Duration>,
    /// When something was last sent or delivered, and the timeouts since the latter.
    active: Duration,
    timeouts: u32,
    /// Timeouts since a round trip was last measured. Each doubles the next, or a round trip that has grown would never be.
    backoff: u32,
}

#[derive(Clone)]
struct Segment {
    range: Range<u64>,
    state: State,
    transmission: u64,
    left: Duration,
    is_repeated: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Flying,
    Lost,
    Delivered,
}

/// RFC 6298.
struct RoundTrip {
    latest: Duration,
    smoothed: Duration,
    variation: Duration,
    least: Duration,
    /// The least of this round, which lasts until a transmission after the given one arrives.
    of_round: (Duration, u64),
}

impl Flight {
    pub(super) fn acknowledged(&self) -> u64 {
        self.acknowledged
    }

    pub(super) fn sent(&self) -> u64 {
        self.segments.back().map_or(self.acknowledged, |last| last.range.end)
    }

    pub(super) fn measure(&mut self, latest: Duration) {
        self.backoff = 0;
        let of_round = (latest, self.transmissions);
        let first = RoundTrip { latest, smoothed: latest, variation: latest / 2, least: latest, of_round };
        let known = self.round_trip.get_or_insert(first);
        known.variation = (3 * known.variation + known.smoothed.abs_diff(latest)) / 4;
        known.smoothed = (7 * known.smoothed + latest) / 8;
        (known.latest, known.least) = (latest, known.least.min(latest));
        let (least, end) = known.of_round;
        known.of_round = if self.delivered > end { of_round } else { (least.min(latest), end) };
    }

    /// The peer has all before `acknowledged`, and the blocks.
    pub(super) fn acknowledge(&mut self, acknowledged: u64, blocks: impl Iterator<Item = Range<u64>>, now: Duration) {
        let least = self.round_trip.as_ref().map_or(Duration::ZERO, |known| known.least);
        let (mut arrived, mut sample, before) = (0, None, self.delivered);
        for block in blocks.chain(std::iter::once(0..acknowledged)) {
            let first = self.segments.partition_point(|segment| segment.range.start < block.start);
            for segment in self.segments.range_mut(first..).take_while(|segment| segment.range.end <= block.end) {
                let state = std::mem::replace(&mut segment.state, State::Delivered);
                match state {
                    State::Flying => self.flying -= 1,
                    State::Lost => self.lost -= 1,
                    State::Delivered => continue,
                }
                (self.active, self.timeouts) = (now, 0);
                arrived += u32::from(segment.transmission > self.reduced);
                // An answer that is too early for the copy is to the original.
                let took = now.saturating_sub(segment.left);
                self.reordering.is_seen |= !segment.is_repeated && segment.transmission < before;
                let was_late = if segment.is_repeated { took < least * 3 / 4 } else { state == State::Lost };
                if was_late {
                    self.reordering.note_late(&segment.range, before..self.transmissions, &mut self.cubic);
                }
                if segment.transmission > self.delivered && !(segment.is_repeated && took < least) {
                    (self.delivered, sample) = (segment.transmission, (!segment.is_repeated).then_some(took));
                }
            }
        }
        self.segments.drain(..self.segments.partition_point(|segment| segment.range.end <= acknowledged));
        if let Some(first) = self.segments.front_mut() {
            first.range.start = first.range.start.max(acknowledged);
        }
        self.acknowledged = acknowledged;
        sample.into_iter().for_each(|sample| self.measure(sample));
        if let Some(known) = self.round_trip.as_ref().filter(|_| self.is_limited && arrived > 0) {
            let margin = (known.least / 8).clamp(Duration::from_millis(4), Duration::from_millis(16));
            self.cubic.grow(arrived, known.smoothed, known.of_round.0 > known.least + margin);
        }
        if self.delivered > before {
            self.find_losses(now);
        }
    }

    /// The peer has received these bytes twice.
    pub(super) fn note_duplicate(&mut self, bytes: &Range<u64>) {
        self.reordering.note_late(bytes, self.delivered..self.transmissions, &mut self.cubic);
    }

    /// The bytes to send now, of those before `written` and the `edge` of the peer's window. An empty range asks for that edge.
    pub(super) fn next(&mut self, written: u64, edge: u64, mss: u64, now: Duration) -> Option<Range<u64>> {
        if self.overtaken.is_some_and(|due| due <= now) {
            self.find_losses(now);
        }
        let is_late = now >= self.timeout();
        if is_late && self.is_waiting(written, edge) {
            (self.active, self.timeouts) = (now, self.timeouts.saturating_add(1));
            self.backoff = (self.backoff + 1).min(MOST_DOUBLINGS);
            if self.segments.is_empty() {
                return Some(0..0);
            }
            self.time_out();
        } else if is_late && self.segments.is_empty() {
            self.cubic.restart();
        }
        let has_data = self.lost > 0 || self.has_new(written, edge);
        self.is_limited = has_data && !self.may_send();
        if !has_data || self.is_limited {
            return None;
        }
        if self.segments.is_empty() {
            self.timeouts = 0;
        }
        let (index, is_repeated) = match self.lost {
            0 => (self.append(self.sent()..written.min(edge).min(self.sent() + mss)), false),
            _ => (self.take_lost(mss)?, true),
        };
        self.transmissions += 1;
        (self.flying, self.is_urgent, self.active) = (self.flying + 1, false, now);
        let range = self.segments[index].range.clone();
        let (state, transmission) = (State::Flying, self.transmissions);
        self.segments[index] = Segment { range: range.clone(), state, transmission, left: now, is_repeated };
        Some(range)
    }

    pub(super) fn next_deadline(&self, written: u64, edge: u64, now: Duration) -> Option<Duration> {
        if (self.lost > 0 || self.has_new(written, edge)) && self.may_send() {
            return Some(now);
        }
        self.is_waiting(written, edge).then(|| self.timeout()).into_iter().chain(self.overtaken).min()
    }

    fn may_send(&self) -> bool {
        self.is_urgent || self.cubic.allows(self.flying)
    }

    fn has_new(&self, written: u64, edge: u64) -> bool {
        // A short segment that only fills the window would be followed by ever shorter ones (RFC 9293, 3.8.6.2).
        let (sent, wanted) = (self.sent(), if self.segments.is_empty() { 1 } else { LONGEST_SEGMENT });
        sent < written && written.min(sent + wanted) <= edge && self.segments.len() < MOST_SEGMENTS
    }

    /// For an acknowledgement, or for the window to open.
    fn is_waiting(&self, written: u64, edge: u64) -> bool {
        !self.segments.is_empty() || (edge..written).contains(&self.acknowledged)
    }

    fn timeout(&self) -> Duration {
        let usual = |known: &RoundTrip| known.smoothed + (4 * known.variation).max(known.smoothed / 4) + ACK_DELAY;
        let usual = self.round_trip.as_ref().map_or(FIRST_TIMEOUT, usual);
        self.active + (usual * (1 << self.backoff)).min(LONGEST_TIMEOUT.max(usual))
    }

    fn append(&mut self, range: Range<u64>) -> usize {
        let (state, left) = (State::Flying, Duration::ZERO);
        self.segments.push_back(Segment { range, state, transmission: 0, left, is_repeated: false });
        self.segments.len() - 1
    }

    /// The first lost segment. If the MTU has shrunk, its rest stays lost.
    fn take_lost(&mut self, mss: u64) -> Option<usize> {
        let index = self.segments.iter().position(|segment| segment.state == State::Lost)?;
        let Range { start, end } = self.segments[index].range;
        if end - start > mss {
            self.segments.insert(index + 1, Segment { range: start + mss..end, ..self.segments[index].clone() });
            self.segments[index].range.end = start + mss;
        } else {
            self.lost -= 1;
        }
        Some(index)
    }

    fn find_losses(&mut self, now: Duration) {
        let timeout = self.round_trip.as_ref().map_or(FIRST_TIMEOUT, |known| {
            known.smoothed.max(known.latest) + self.reordering.window(known.least, known.smoothed)
        });
        self.overtaken = None;
        for segment in self.segments.iter_mut().filter(|segment| segment.state == State::Flying) {
            if segment.transmission > self.delivered {
                // All behind a first transmission have left after it.
                if segment.is_repeated {
                    continue;
                }
                break;
            }
            let due = segment.left + timeout + Duration::from_millis(1);
            if !self.reordering.is_seen && segment.transmission + REORDERING <= self.delivered || due <= now {
                segment.state = State::Lost;
                (self.flying, self.lost) = (self.flying - 1, self.lost + 1);
                if segment.transmission > self.reduced {
                    self.reordering.begin_recovery(self.cubic.clone());
                    self.cubic.lose();
                    (self.reduced, self.is_urgent) = (self.transmissions, true);
                }
                self.reordering.note_loss(segment.range.start);
            } else {
                self.overtaken = Some(self.overtaken.map_or(due, |earlier| earlier.min(due)));
            }
        }
    }

    fn time_out(&mut self) {
        self.is_urgent = true;
        if self.timeouts == 1
            && let Some(last) = self.segments.iter_mut().rfind(|segment| segment.state == State::Flying)
        {
            last.state = State::Lost;
            (self.flying, self.lost) = (self.flying - 1, self.lost + 1);
            return;
        }
        if self.timeouts <= 2 {
            self.cubic.lose();
        }
        self.cubic.collapse();
        self.reordering.forbid_undo();
        // Also those that the peer has reported: it may have dropped them since.
        self.segments.iter_mut().for_each(|segment| segment.state = State::Lost);
        (self.flying, self.lost) = (0, u32::try_from(self.segments.len()).expect("a few thousand"));
        (self.reduced, self.overtaken) = (self.transmissions, None);
    }
}
