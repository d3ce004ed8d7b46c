//! Which packet keys a node holds (`docs/protocol/topology.md` §5). Erasing a key cannot be undone, so no single answer does it.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use nym_api_requests::directory::KeyRotationInfo;

/// How long a key stays that a jump of the rotation has left behind, or that lies ahead: either may come from a wrong answer.
const AFTER_A_JUMP: Duration = Duration::from_secs(24 * 3600);
/// Keys that are no longer wanted and still held. Every packet may be tried with each.
const MOST_SPARE: usize = 4;

/// Decides which keys stay.
#[derive(Debug)]
pub(crate) struct KeySchedule {
    /// How long the key of the previous rotation stays after its last epoch.
    grace: Duration,
    keys: BTreeMap<u32, Key>,
    /// When it decided last, and in which rotation.
    last: Option<(Instant, u32)>,
}

#[derive(Debug)]
struct Key {
    /// How long it has been wanted. True keys have been for longer than those of wrong answers.
    served: Duration,
    /// When it is erased, if it is no longer wanted.
    expiry: Option<Instant>,
}

impl KeySchedule {
    pub(crate) fn new(grace: Duration) -> Self {
        Self { grace, keys: BTreeMap::new(), last: None }
    }

    /// The rotations to have keys for, given those that are `held`. `unix_now` is the machine's clock.
    pub(crate) fn keep(
        &mut self,
        rotation: &KeyRotationInfo,
        held: &[u32],
        unix_now: i64,
        now: Instant,
    ) -> BTreeSet<u32> {
        let (current, wanted) = (rotation.progress.current_key_rotation_id, wanted(rotation, unix_now));
        let last = self.last.replace((now, current));
        self.keys.retain(|number, _| held.contains(number));
        for &number in held {
            // Keys from the disk rank before those of a passing wrong answer, and after those in use.
            let served = if last.is_none() { self.grace } else { Duration::ZERO };
            let key = self.keys.entry(number).or_insert(Key { served, expiry: None });
            if let (None, Some((then, _))) = (key.expiry, last) {
                key.served += now.saturating_duration_since(then);
            }
            // A key ends soon only if two different epochs of the next rotation were seen.
            let is_over = number.checked_add(1) == Some(current) && last.is_some_and(|(_, before)| before == current);
            let expiry = now + if is_over { self.grace } else { AFTER_A_JUMP };
            key.expiry = (!wanted.contains(&number)).then(|| key.expiry.unwrap_or(expiry));
        }
        let mut spare: Vec<_> = self.keys.iter().filter(|(_, key)| key.expiry.is_some_and(|end| now < end)).collect();
        spare.sort_by_key(|(number, key)| Reverse((key.served, **number)));
        spare.into_iter().take(MOST_SPARE).map(|(number, _)| *number).chain(wanted).collect()
    }
}

/// The current rotation, the next one from the last epoch before it, so that everybody learns its key in time, and the previous
/// one in the first epoch after it, for packets on their way. The clock says when the last epoch has come if the chain does not.
fn wanted(rotation: &KeyRotationInfo, unix_now: i64) -> BTreeSet<u32> {
    let KeyRotationInfo { current_absolute_epoch_id: epoch, progress, .. } = *rotation;
    let elapsed = u64::try_from(unix_now - rotation.current_epoch_start.unix_timestamp()).unwrap_or(0);
    let by_clock = u64::from(epoch) + elapsed / rotation.epoch_duration.as_secs().max(1);
    let is_first = epoch == progress.current_rotation_starting_epoch;
    let is_last = by_clock >= progress.current_rotation_ending_epoch.into();
    let current = progress.current_key_rotation_id;
    (current.saturating_sub(is_first.into())..=current.saturating_add(is_last.into())).collect()
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use nym_mixnet_contract::types::{Interval, KeyRotationState};

    use super::*;

    const GRACE: Duration = Duration::from_secs(300);
    const HOUR: i64 = 3600;

    fn epoch(number: i64) -> KeyRotationInfo {
        let first = Interval::beginning(720, Duration::from_secs(3600), 0).unwrap();
        let interval = (0..number).fold(first, |interval, _| interval.advanced());
        KeyRotationInfo::new(&interval, KeyRotationState { validity_epochs: 3, initial_epoch_id: 0 })
    }

    #[test]
    fn keys_overlap_by_an_epoch_on_both_sides() {
        let kept: Vec<_> = (0..7).map(|number| Vec::from_iter(wanted(&epoch(number), number * HOUR))).collect();
        assert_eq!(kept, [&[0][..], &[0], &[0, 1], &[0, 1], &[1], &[1, 2], &[1, 2]]);
    }

    #[test]
    fn the_next_key_is_made_by_the_clock_while_the_chain_is_silent() {
        assert!(wanted(&epoch(4), 5 * HOUR - 1).into_iter().eq([1]));
        assert!(wanted(&epoch(4), 5 * HOUR).into_iter().eq([1, 2]));
    }

    #[test]
    fn no_answer_from_the_past_or_the_future_erases_a_key() {
        for wrong in [[1; 4], [13; 4], [16; 4], [300, 600, 11, 900]] {
            let (mut schedule, mut held, start) = (KeySchedule::new(GRACE), vec![3, 4], Instant::now());
            for (step, number) in (0..).zip(wrong.into_iter().chain([11])) {
                let now = start + Duration::from_secs(600 * step);
                held = Vec::from_iter(schedule.keep(&epoch(number), &held, 11 * HOUR, now));
                assert!(held.contains(&3) && held.contains(&4), "epoch {number}: {held:?}");
            }
            let held = schedule.keep(&epoch(11), &held, 11 * HOUR, start + 2 * AFTER_A_JUMP);
            assert!(held.into_iter().eq([3, 4]));
        }
    }

    #[test]
    fn old_keys_from_the_disk_do_not_displace_the_one_in_use() {
        let (mut schedule, start) = (KeySchedule::new(GRACE), Instant::now());
        let held = Vec::from_iter(schedule.keep(&epoch(19), &[0, 1, 2, 3, 4], 19 * HOUR, start));
        assert_eq!(held, [1, 2, 3, 4, 6]);
        schedule.keep(&epoch(19), &held, 19 * HOUR, start + 2 * GRACE);
        assert!(schedule.keep(&epoch(901), &held, 19 * HOUR, start + 3 * GRACE).contains(&6));
    }

    #[test]
    fn the_previous_key_is_erased_soon_after_its_last_epoch() {
        let (mut schedule, start) = (KeySchedule::new(GRACE), Instant::now());
        assert!(schedule.keep(&epoch(3), &[0, 1], 3 * HOUR, start).into_iter().eq([0, 1]));
        assert!(schedule.keep(&epoch(4), &[0, 1], 4 * HOUR, start).into_iter().eq([0, 1]));
        assert!(schedule.keep(&epoch(4), &[0, 1], 4 * HOUR, start + GRACE).into_iter().eq([1]));
    }
}
