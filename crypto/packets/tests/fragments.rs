//! Messages of every length through any order of fragments, and what stands in their way.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use std::time::Duration;

use nym_packets::{Fragment, Fragments, PacketError, PacketSize, Reassembler, ReassemblyLimits};
use proptest::prelude::*;
use rand::seq::SliceRandom;
use rand::{RngCore, SeedableRng};
use rand_chacha::ChaCha20Rng;

const MINUTE: Duration = Duration::from_secs(60);

fn rng(seed: u64) -> ChaCha20Rng {
    ChaCha20Rng::seed_from_u64(seed)
}

fn message(len: usize, seed: u64) -> Vec<u8> {
    let mut message = vec![0; len];
    rng(seed).fill_bytes(&mut message);
    message
}

fn cut(message: &[u8], seed: u64) -> Vec<Fragment> {
    let fragments = Fragments::new(message, PacketSize::Regular, &mut rng(seed)).unwrap();
    let announced = fragments.len();
    let fragments: Vec<_> = fragments.collect();
    assert_eq!(fragments.len(), announced);
    assert!(fragments.iter().all(|fragment| fragment.bytes.len() == 1611));
    fragments
}

/// Inserts all fragments and returns the messages that came out.
fn insert(reassembler: &mut Reassembler, fragments: &[Fragment], now: Duration) -> Vec<Vec<u8>> {
    fragments.iter().filter_map(|fragment| reassembler.insert(&fragment.bytes, now).unwrap()).collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(40))]

    /// Lengths around the limits of sets, and any others; two messages at once, fragments in any order and repeated.
    #[test]
    fn messages_arrive_whole(sets in 0usize..4, beyond in -30isize..30, other in 0usize..20_000, seed: u64) {
        let len = (sets * 409_017).saturating_add_signed(beyond);
        let messages = [message(len, seed), message(other, seed ^ 1)];
        let mut fragments = [cut(&messages[0], seed), cut(&messages[1], seed ^ 1)].concat();
        let again: Vec<_> = fragments.choose_multiple(&mut rng(seed), 10).cloned().collect();
        fragments.extend(again);
        fragments.shuffle(&mut rng(seed));

        let mut reassembler = Reassembler::default();
        let mut arrived = insert(&mut reassembler, &fragments, MINUTE);
        arrived.sort();
        let mut expected = messages.to_vec();
        expected.sort();
        prop_assert_eq!(arrived, expected);
        prop_assert_eq!(reassembler.bytes(), 0);
    }
}

#[test]
fn finished_messages_are_not_delivered_twice() {
    let fragments = cut(&message(5000, 1), 1);
    let mut reassembler = Reassembler::default();
    assert_eq!(insert(&mut reassembler, &fragments, MINUTE).len(), 1);
    assert_eq!(insert(&mut reassembler, &fragments, 20 * MINUTE).len(), 0);
    assert_eq!(reassembler.bytes(), 0);
}

#[test]
fn another_message_with_the_id_of_a_finished_one_is_delivered() {
    let mut reassembler = Reassembler::default();
    for message in [message(5000, 1), message(5000, 2), message(10, 3)] {
        let fragments = cut(&message, 1);
        assert_eq!(insert(&mut reassembler, &[&fragments[..], &fragments].concat(), MINUTE), [message]);
    }
}

#[test]
fn a_reused_id_is_remembered_from_its_last_use() {
    let (first, second) = (cut(&message(10, 1), 1), cut(&message(10, 2), 1));
    let mut reassembler = Reassembler::default();
    assert_eq!(insert(&mut reassembler, &first, MINUTE).len(), 1);
    assert_eq!(insert(&mut reassembler, &second, 20 * MINUTE).len(), 1);
    assert_eq!(insert(&mut reassembler, &second, 40 * MINUTE).len(), 0);
    assert_eq!(insert(&mut reassembler, &second, 60 * MINUTE).len(), 1);
}

#[test]
fn unfinished_messages_are_dropped_half_an_hour_after_their_last_fragment() {
    let fragments = cut(&message(5000, 1), 1);
    let mut reassembler = Reassembler::default();
    assert_eq!(insert(&mut reassembler, &fragments[..1], MINUTE).len(), 0);
    assert_eq!(insert(&mut reassembler, &fragments[1..2], 30 * MINUTE).len(), 0);
    assert_eq!(insert(&mut reassembler, &fragments[2..3], 59 * MINUTE).len(), 0);
    assert_eq!(insert(&mut reassembler, &fragments[3..], 90 * MINUTE).len(), 0);
    assert_eq!(insert(&mut reassembler, &fragments[..3], 90 * MINUTE).len(), 1);
}

#[test]
fn a_flood_of_beginnings_takes_bounded_memory_and_spares_what_moves_on() {
    let limits = ReassemblyLimits { bytes: 100_000, ..ReassemblyLimits::default() };
    let mut reassembler = Reassembler::new(limits);
    let wanted = message(50_000, 1);
    let mut arrived = Vec::new();
    for (seed, fragment) in (100..).zip(cut(&wanted, 1)) {
        let now = Duration::from_secs(seed);
        for flood in 0..20 {
            let beginning = &cut(&message(5000, 2), 1000 * seed + flood)[..1];
            insert(&mut reassembler, beginning, now);
            assert!(reassembler.bytes() <= limits.bytes);
        }
        arrived.extend(insert(&mut reassembler, &[fragment], now + Duration::from_millis(500)));
    }
    assert_eq!(arrived, [wanted]);
}

#[test]
fn fragments_that_contradict_their_set_are_refused() {
    let mut fragments = cut(&message(5000, 1), 1);
    let mut reassembler = Reassembler::default();
    insert(&mut reassembler, &fragments[..1], MINUTE);
    fragments[1].bytes[4] = 200;
    let refused = reassembler.insert(&fragments[1].bytes, MINUTE);
    assert_eq!(refused, Err(PacketError::OtherSet { expected: 4, got: 200 }));
    fragments[1].bytes[4] = 4;
    assert_eq!(insert(&mut reassembler, &fragments[1..], MINUTE).len(), 1);
}

/// Two full sets, each of which claims to come before and after the other.
#[test]
fn sets_in_a_circle_are_no_message() {
    let mut reassembler = Reassembler::default();
    for (set, other) in [(1, 2), (2, 1)] {
        for index in 1..=255 {
            let mut fragment = vec![0x80, 0, 0, set, 255, index];
            fragment.extend(if matches!(index, 1 | 255) { vec![0x80, 0, 0, other, 1] } else { vec![0, 1] });
            assert_eq!(reassembler.insert(&fragment, MINUTE), Ok(None));
        }
    }
    assert!(reassembler.bytes() > 0);
    assert_eq!(reassembler.insert(&[0x80, 0, 0, 9, 1, 1, 0, 7, 1, 0], 32 * MINUTE), Ok(Some(vec![7])));
    assert_eq!(reassembler.bytes(), 0);
}
