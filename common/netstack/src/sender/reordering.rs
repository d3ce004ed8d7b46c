//! The reordering window of RFC 8985, 6.2, and the undoing of a reduction whose losses were none (RFC 3708).

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use super::cubic::Cubic;

/// Recoveries after which a widened window is narrow again.
const MAX_RECOVERIES: u8 = 16;

#[derive(Default)]
pub(super) struct Reordering {
    pub(super) is_seen: bool,
    /// The window is so many quarters of the least round trip wider than one quarter.
    widenings: u8,
    recoveries: u8,
    /// The last transmission of the round in which it was widened.
    round: u64,
    /// The state before the latest reduction, and the offsets of the segments that still count as lost since.
    undo: Option<(Cubic, BTreeSet<u64>)>,
}

impl Reordering {
    pub(super) fn window(&self, least: Duration, smoothed: Duration) -> Duration {
        (least / 4 * (1 + u32::from(self.widenings))).min(smoothed)
    }

    /// The congestion window is about to shrink.
    pub(super) fn begin_recovery(&mut self, before: Cubic) {
        self.recoveries = self.recoveries.saturating_add(1);
        if self.recoveries > MAX_RECOVERIES {
            self.widenings = 0;
        }
        self.undo = Some((before, BTreeSet::new()));
    }

    pub(super) fn note_loss(&mut self, offset: u64) {
        // One report cannot clear a segment that was lost twice.
        self.undo.take_if(|(_, lost)| !lost.insert(offset));
    }

    pub(super) fn forbid_undo(&mut self) {
        self.undo = None;
    }

    /// These bytes were only late. `round` has the transmissions that are not known to have arrived.
    pub(super) fn note_late(&mut self, bytes: &Range<u64>, round: Range<u64>, cubic: &mut Cubic) {
        let Some((_, lost)) = &mut self.undo else { return };
        // A probe or a keep-alive is reported too, and says nothing about reordering.
        if bytes.is_empty() || lost.extract_if(bytes.clone(), |_| true).count() == 0 {
            return;
        }
        if std::mem::replace(&mut self.is_seen, true) && round.start >= self.round {
            (self.widenings, self.recoveries, self.round) = (self.widenings.saturating_add(1), 0, round.end);
        }
        if let Some((before, _)) = self.undo.take_if(|(_, lost)| lost.is_empty()) {
            cubic.undo(before);
        }
    }
}
