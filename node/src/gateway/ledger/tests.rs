#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use std::ops::Range;
use std::time::{Duration, Instant};

use nym_api_requests::payouts::{BatchStatus, Delay, LARGE_BATCH, MAX_BATCH, TicketVerdict, Unpayable};
use nyxd_client::ecash::contract::types::Payment;

use super::batches::choose;
use super::*;

const DAY: i64 = 86_400;
const SALE: Sale = Sale { client: [1; 32], is_peer: false, bytes: 200, epoch: 1 };
const RECEIPT: Receipt = Receipt([1; 16]);

fn day(number: i32) -> EcashDay {
    EcashDay::from_julian_day(2_461_000 + number).unwrap()
}

/// Descending, so that the order of serial numbers is not that of age.
fn serial(number: usize) -> SerialNumber {
    std::array::from_fn(|index| (!number).to_be_bytes().get(index).copied().unwrap_or(0))
}

fn id(name: char) -> SignerId {
    SignerId::of(&name.to_string())
}

fn committee(epoch: u64, threshold: usize, members: &str, is_in_service: bool) -> Committee {
    Committee { epoch, threshold, members: members.chars().map(id).collect(), is_in_service }
}

/// With tickets of day 0 that these of the signers `abcd` have accepted.
fn ledger(tickets: usize, signers: &str) -> Ledger {
    let mut ledger = Ledger::restore(Document::default(), None);
    ledger.set_committees(vec![committee(1, 3, "abcd", true)]);
    ledger.advance_to(day(0));
    take(&mut ledger, 0..tickets, signers);
    ledger
}

fn take(ledger: &mut Ledger, numbers: Range<usize>, signers: &str) {
    for number in numbers {
        assert!(ledger.take(serial(number), ledger.today().unwrap(), RECEIPT, SALE, vec![7]));
        ledger.enqueue(&serial(number));
    }
    present(ledger, signers);
}

/// The signers accept all that is queued for them. Returns the number of requests.
fn present(ledger: &mut Ledger, signers: &str) -> usize {
    let (mut requests, now) = (0, Instant::now());
    for signer in signers.chars().map(id) {
        while let Some((serial, _)) = ledger.next_job(signer, now) {
            assert_eq!(ledger.note(serial, signer, Opinion::Accepted), None);
            requests += 1;
        }
    }
    requests
}

fn paid() -> BatchStatus {
    BatchStatus::Paid(Payment { amount: Coin::new(15_u128, "unym"), height: 1 })
}

/// Has the first candidates paid, and returns them.
fn pay(ledger: &mut Ledger, now: i64) -> Vec<SerialNumber> {
    assert!(ledger.schedule(now));
    let serials = ledger.candidates(0).unwrap().serials;
    ledger.begin_batch(serials.clone(), now);
    assert!(ledger.note_status(&paid(), now));
    serials
}

fn counts(ledger: &Ledger) -> [u64; 4] {
    let Earnings { waiting, unconfirmed, paid, lost, .. } = ledger.earnings();
    [waiting, unconfirmed, paid, lost]
}

#[test]
fn a_slow_signer_and_a_failing_ticket_delay_nothing_else() {
    let (mut ledger, now) = (ledger(2, "abc"), Instant::now());
    assert_eq!(counts(&ledger), [2, 0, 0, 0]);
    let (later, (first, job)) = (now + Duration::from_secs(1), ledger.next_job(id('d'), now).unwrap());
    ledger.retry(id('d'), job, later);
    let next = [now, now, later].map(|time| ledger.next_job(id('d'), time).map(|(serial, _)| serial));
    assert_eq!((first, next), (serial(0), [Some(serial(1)), None, Some(serial(0))]));
}

#[test]
fn a_double_spend_takes_more_than_one_signer_and_is_punished_once() {
    let mut ledger = ledger(1, "a");
    let sales = ['b', 'b', 'c', 'd'].map(|signer| ledger.note(serial(0), id(signer), Opinion::Refused));
    assert_eq!(sales, [None, None, Some(SALE), None]);
    assert_eq!((counts(&ledger), ledger.earnings().lost_by_reason["double_spent"]), ([0, 0, 0, 1], 1));
}

#[test]
fn tickets_of_older_keys_go_to_their_own_signers_and_to_those_in_service() {
    let mut ledger = ledger(1, "abcd");
    ledger.set_committees(vec![committee(2, 5, "bcdefgh", true), committee(1, 3, "abcd", false)]);
    take(&mut ledger, 1..2, "abc");
    assert_eq!(counts(&ledger), [2, 0, 0, 0]);
    assert!(ledger.schedule(0) && ledger.candidates(0).is_none());
    assert_eq!(present(&mut ledger, "def"), 5);
    assert_eq!(pay(&mut ledger, 0).len(), 2);
}

#[test]
fn verdicts_end_a_ticket_only_when_enough_signers_agree() {
    let mut ledger = ledger(6, "abcd");
    let verdicts = [
        TicketVerdict::Paid(16),
        TicketVerdict::Never(Unpayable::RevokedKey),
        TicketVerdict::Unknown,
        TicketVerdict::Claimed(17),
        TicketVerdict::NotYet(Delay::Unconfirmed),
        TicketVerdict::Never(Unpayable::Expired),
    ];
    for (signer, expected) in [('a', [6, 0, 0, 0]), ('a', [6, 0, 0, 0]), ('b', [4, 0, 1, 1])] {
        for (number, verdict) in verdicts.into_iter().enumerate() {
            ledger.note_verdict(serial(number), id(signer), verdict);
        }
        assert_eq!(counts(&ledger), expected);
    }
    assert_eq!(present(&mut ledger, "abcd"), 2, "the unknown ticket is shown again");
}

#[test]
fn only_the_chain_ends_a_batch() {
    for (end, expected) in [(paid(), [0, 0, 2, 0]), (BatchStatus::Rejected(5), [0, 0, 0, 2])] {
        let mut ledger = ledger(2, "abcd");
        ledger.begin_batch(vec![serial(0), serial(1)], 0);
        for status in [BatchStatus::Rejected(4), BatchStatus::Open(5), BatchStatus::NotRequested] {
            assert!(!ledger.note_status(&status, 60));
        }
        for signer in ['a', 'b'] {
            ledger.note_verdict(serial(0), id(signer), TicketVerdict::Never(Unpayable::RevokedKey));
        }
        ledger.advance_to(day(20));
        assert!(!ledger.note_status(&BatchStatus::Passed(5), 20 * DAY));
        assert_eq!(counts(&ledger), [2, 0, 0, 0]);
        assert!(ledger.note_status(&end, 20 * DAY));
        assert_eq!(counts(&ledger), expected);
    }
}

#[test]
fn a_payout_that_waits_makes_way_for_others_and_is_followed_to_its_end() {
    for (end, expected, income) in [(paid(), [0, 0, 2, 0], 30), (BatchStatus::Rejected(5), [0, 0, 1, 1], 15)] {
        let mut ledger = ledger(1, "abc");
        assert!(ledger.schedule(0));
        ledger.begin_batch(vec![serial(0)], 0);
        ledger.defer_batch();
        take(&mut ledger, 1..2, "abc");
        assert!(!ledger.schedule(3600), "the next tickets wait for their day");
        assert_eq!(pay(&mut ledger, DAY), [serial(1)]);
        assert!(!ledger.schedule(3 * DAY), "its tickets are offered only once");
        ledger.advance_to(day(30));
        ledger.note_deferred_status(&[serial(0)], &BatchStatus::Passed(5), 30 * DAY);
        assert_eq!((counts(&ledger), ledger.earnings().requested), ([1, 0, 1, 0], 1));
        ledger.note_deferred_status(&[serial(0)], &end, 30 * DAY);
        assert_eq!((counts(&ledger), ledger.earnings().income, ledger.earnings().requested), (expected, income, 0));
    }
}

#[test]
fn a_backlog_is_paid_at_once_oldest_first_and_later_tickets_wait_a_day() {
    let mut ledger = ledger(MAX_BATCH + 5, "abc");
    assert!(ledger.schedule(0));
    assert_eq!(ledger.candidates(ledger.candidates(0).unwrap().next).unwrap().serials.len(), 5);
    assert!(pay(&mut ledger, 0).into_iter().eq((0..MAX_BATCH).map(serial)));
    assert_eq!(pay(&mut ledger, 1).len(), 5);
    take(&mut ledger, 2 * MAX_BATCH..3 * MAX_BATCH + 1, "abc");
    assert_eq!(pay(&mut ledger, 2).len(), MAX_BATCH);
    assert!(!ledger.schedule(DAY / 2));
    assert_eq!(pay(&mut ledger, DAY), [serial(3 * MAX_BATCH)]);
    assert_eq!(ledger.earnings().income, 60);
}

#[test]
fn the_search_for_a_batch_ends_where_the_backlog_of_the_signers_begins() {
    let pages = |ledger: &Ledger| {
        let pages = std::iter::successors(ledger.candidates(0), |page| ledger.candidates(page.next));
        pages.map(|page| page.serials.len()).collect::<Vec<_>>()
    };
    let mut ledger = ledger(5, "abc");
    take(&mut ledger, 5..3 * MAX_BATCH, "ab");
    ledger.schedule(0);
    assert_eq!(pages(&ledger), [5]);
    ledger.note(serial(MAX_BATCH), id('d'), Opinion::Accepted);
    assert_eq!(pages(&ledger), [5, 1]);
    ledger.set_committees(vec![committee(2, 2, "ab", true)]);
    assert_eq!(pages(&ledger), [MAX_BATCH; 3]);
}

#[test]
fn tickets_wait_two_weeks_and_their_loss_delays_no_new_one() {
    let mut ledger = ledger(1, "abc");
    pay(&mut ledger, 0);
    take(&mut ledger, 1..3, "");
    for (today, remembered, expected) in [(7, 3, [2, 2, 1, 0]), (14, 2, [2, 2, 1, 0]), (15, 0, [0, 0, 1, 2])] {
        ledger.advance_to(day(today));
        assert_eq!((ledger.tickets.len(), counts(&ledger)), (remembered, expected));
    }
    take(&mut ledger, 3..4, "abc");
    assert_eq!(pay(&mut ledger, 15 * DAY), [serial(3)]);
}

#[test]
fn a_forgotten_ticket_is_recovered_once_a_threshold_lists_it() {
    let mut ledger = ledger(1, "abc");
    pay(&mut ledger, 0);
    for (signer, taken) in [('a', 1), ('a', 1), ('b', 1), ('c', 2), ('d', 2)] {
        for number in [0, 1] {
            ledger.note_unpaid(serial(number), day(0), id(signer));
        }
        assert_eq!(ledger.earnings().taken, taken);
    }
    assert!(!ledger.take(serial(1), day(0), RECEIPT, SALE, vec![7]), "its client comes back");
    assert_eq!(pay(&mut ledger, 1), [serial(1)]);
    assert_eq!((counts(&ledger), ledger.earnings().recovered), ([0, 0, 2, 0], 1));
}

#[test]
fn a_ticket_that_was_redeemed_for_nothing_is_still_paid_where_signers_list_it() {
    let mut ledger = ledger(1, "abc");
    ledger.settle_confirmed(0);
    ledger.advance_to(day(8));
    for signer in "abc".chars() {
        ledger.note_unpaid(serial(0), day(0), id(signer));
    }
    assert_eq!(pay(&mut ledger, 8 * DAY), [serial(0)]);
}

#[test]
fn a_batch_holds_what_the_same_signers_offer() {
    let mut ledger = ledger(4, "abcd");
    ledger.schedule(0);
    let candidates = ledger.candidates(0).unwrap();
    let offers = ["-xxx", "-xxx", "x-xx", "xx-x"].map(|offer| Offer {
        payable: offer.chars().map(|mark| mark == 'x').collect(),
        takes_small_batch: true,
        served_by: Vec::new(),
    });
    assert_eq!(choose(&candidates, &offers, 3, false), [serial(1), serial(3)]);
    assert_eq!(choose(&candidates, &offers, 3, true), [serial(3)], "one that never votes is not needed again");
    assert!(choose(&candidates, &offers[..2], 3, false).is_empty());
}

#[test]
fn tickets_from_before_a_fall_of_the_price_are_batched_apart() {
    let mut ledger = ledger(4, "abc");
    ledger.schedule(0);
    let candidates = ledger.candidates(0).unwrap();
    let offer = |times: &[u64]| Offer {
        payable: vec![true; 4],
        takes_small_batch: true,
        served_by: times.iter().copied().map(Some).collect(),
    };
    // The third signer tells no times.
    let offers = [offer(&[10, 20, 20, 40]), offer(&[10, 20, 35, 40]), offer(&[])];
    for (falls, tickets) in [(&[][..], 4), (&[5], 4), (&[10, 30], 1), (&[30], 2), (&[35], 3), (&[40], 4)] {
        let expected: Vec<_> = (0..tickets).map(serial).collect();
        assert_eq!(choose_of_equal_worth(&candidates, &offers, falls, 2, false), expected, "{falls:?}");
    }
    assert_eq!(choose_of_equal_worth(&candidates, &offers, &[30], 3, false).len(), 4);
}

#[test]
fn the_limits_of_signers_are_respected_before_a_fee_is_spent() {
    for (tickets, expected) in [(LARGE_BATCH - 1, 0), (LARGE_BATCH, LARGE_BATCH)] {
        let mut ledger = ledger(tickets, "abc");
        ledger.schedule(0);
        let offers = [true, true, false].map(|takes_small_batch| Offer {
            payable: vec![true; tickets],
            takes_small_batch,
            served_by: Vec::new(),
        });
        assert_eq!(choose(&ledger.candidates(0).unwrap(), &offers, 3, false).len(), expected);
    }
}

#[test]
fn upstreams_signers_are_not_asked_to_redeem_tickets_that_they_remove_today() {
    let mut ledger = ledger(1, "abc");
    for (today, expected) in [(7, vec![serial(0)]), (8, vec![])] {
        ledger.advance_to(day(today));
        assert_eq!(ledger.due_for_redemption(i64::from(today) * DAY), expected);
    }
}

#[test]
fn a_ticket_the_totals_and_a_batch_are_each_written_when_nothing_else_changes() {
    let mut ledger = ledger(1, "abc");
    let write = |ledger: &mut Ledger| {
        let changes = ledger.begin_write()?;
        let written = (changes.tickets.len(), changes.is_batch_changed);
        ledger.end_write(changes, true);
        Some(written)
    };
    write(&mut ledger).unwrap();
    ledger.touch(serial(0));
    assert_eq!(write(&mut ledger), Some((1, false)));
    ledger.note_payout_time(5);
    assert_eq!(write(&mut ledger), Some((0, false)));
    ledger.touch_batches();
    assert_eq!([write(&mut ledger), write(&mut ledger)], [Some((0, true)), None]);
}

#[test]
fn changes_outlast_a_failed_write_and_payments_leave_memory_once_stored() {
    let mut ledger = ledger(2, "abc");
    ledger.give_back(serial(1), true);
    ledger.begin_batch(vec![serial(0), serial(1)], 0);
    for is_stored in [false, true] {
        let changes = ledger.begin_write().unwrap();
        assert_eq!((changes.tickets.len(), changes.payments.len(), changes.is_batch_changed), (2, 1, true));
        ledger.end_write(changes, is_stored);
    }
    assert!(ledger.begin_write().is_none() && ledger.payments.is_empty());
    assert_eq!((counts(&ledger), ledger.earnings().requested), ([1, 0, 0, 0], 1));
}
