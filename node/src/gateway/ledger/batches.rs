//! When a payout is due, which tickets it holds, and how it ends.

use std::cmp::Reverse;
use std::sync::Arc;

use nym_api_requests::payouts::{BatchStatus, LARGE_BATCH, MAX_BATCH, Proposed};
use nym_ecash::SerialNumber;

use super::{Ledger, Stage, Ticket};

const HOUR: i64 = 3600;
/// From a payout until all waiting tickets are due. Less than a day, so that no day is skipped.
const PAYOUT_INTERVAL: i64 = 23 * HOUR;
/// A batch that has no live proposal after this long is formed anew, because its verdicts are stale.
const PROPOSE_WITHIN: i64 = HOUR;
/// Upstream's signers vote once in 24 hours,
const UPSTREAM_INTERVAL: i64 = 24 * HOUR + 600;
/// and keep tickets for so many days.
const UPSTREAM_DAYS: u32 = 8;

/// The tickets of one payout. One batch at a time is proposed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Batch {
    /// In the order of the commitment, which is their hash.
    pub(crate) serials: Arc<[SerialNumber]>,
    /// In Unix seconds.
    pub(crate) formed_at: i64,
    /// Not stored: the chain knows it by the commitment.
    pub(super) proposal: Option<u64>,
}

/// Tickets that a threshold of the signers in service has recorded, oldest first.
pub(crate) struct Candidates {
    pub(crate) serials: Vec<SerialNumber>,
    /// So many of the first ones are due.
    due: usize,
    /// The number at which the next candidates start.
    pub(crate) next: u64,
}

/// What one signer would vote for.
pub(crate) struct Offer {
    /// For each candidate.
    pub(crate) payable: Vec<bool>,
    pub(crate) takes_small_batch: bool,
    /// For each candidate, the earliest time that a dated payout may name. Empty if the signer votes for none.
    pub(crate) served_by: Vec<Option<u64>>,
}

impl Ledger {
    pub(crate) fn batch(&self) -> Option<&Batch> {
        self.batch.as_ref()
    }

    /// Makes the waiting tickets due if it is time, and returns whether a batch should be formed.
    pub(crate) fn schedule(&mut self, now: i64) -> bool {
        if self.has_passed(PAYOUT_INTERVAL, now) {
            self.totals.due_below = self.totals.next_number;
        }
        self.waiting.len() >= self.requested() + MAX_BATCH && self.held_from() == u64::MAX
            || self.unbatched(0).next().is_some_and(|(number, _)| *number < self.totals.due_below)
    }

    /// When the tickets that wait become due, in Unix seconds.
    pub(crate) fn next_payout(&self) -> Option<i64> {
        Some(self.totals.last_payout.filter(|_| !self.is_idle())?.saturating_add(PAYOUT_INTERVAL))
    }

    /// The candidates among the next [`MAX_BATCH`] waiting tickets. `None` if those are fewer and none is due, or if only the
    /// signers' backlog is left.
    pub(crate) fn candidates(&self, from: u64) -> Option<Candidates> {
        let (committee, due_below) = (self.signers.in_service()?, self.totals.due_below);
        let mut page: Vec<_> = self.unbatched(from).take(MAX_BATCH).collect();
        let (first, last) = (*page.first()?.0, *page.last()?.0);
        if first >= self.signers.recorded_below || (first >= due_below && page.len() < MAX_BATCH) {
            return None;
        }
        page.retain(|(_, serial)| {
            self.ticket(serial).and_then(Ticket::waiting).is_some_and(|waiting| committee.has_recorded(waiting))
        });
        let due = page.partition_point(|(number, _)| **number < due_below);
        if due == 0 && page.len() < LARGE_BATCH {
            page.clear();
        }
        Some(Candidates { serials: page.into_iter().map(|(_, serial)| *serial).collect(), due, next: last + 1 })
    }

    /// The confirmed tickets that upstream's signers still have, if a day has passed since the last redemption.
    pub(crate) fn due_for_redemption(&self, now: i64) -> Vec<SerialNumber> {
        let is_kept = |ticket: &Ticket| self.totals.today.is_none_or(|today| ticket.age(today) < UPSTREAM_DAYS);
        let due = self.confirmed().filter(|serial| self.ticket(serial).is_some_and(is_kept));
        due.take(if self.has_passed(UPSTREAM_INTERVAL, now) { MAX_BATCH } else { 0 }).collect()
    }

    /// Counts all confirmed tickets as paid, without income.
    pub(crate) fn settle_confirmed(&mut self, now: i64) {
        self.confirmed().collect::<Vec<_>>().into_iter().for_each(|serial| self.finish(serial, Stage::Paid));
        self.note_payout_time(now);
    }

    fn confirmed(&self) -> impl Iterator<Item = SerialNumber> {
        let is_confirmed =
            |serial: &SerialNumber| self.ticket(serial).and_then(Ticket::waiting).is_some_and(|it| it.is_confirmed);
        self.waiting.values().copied().filter(is_confirmed)
    }

    /// Forms the batch from those of the tickets that still wait, unless there is one.
    pub(crate) fn begin_batch(&mut self, mut serials: Vec<SerialNumber>, now: i64) {
        serials.retain(|serial| self.is_unbatched(serial));
        if self.batch.is_none() && !serials.is_empty() {
            serials.iter().for_each(|serial| self.set_in_batch(*serial, true));
            self.set_batch(Some(Batch { serials: serials.into(), formed_at: now, proposal: None }));
        }
    }

    /// The proposal that the gateway has approved for the batch with these tickets.
    pub(crate) fn approved(&self, serials: &[SerialNumber]) -> Option<Proposed> {
        self.totals.approved.get(&name(serials)).cloned()
    }

    pub(crate) fn approve(&mut self, serials: &[SerialNumber], proposed: Proposed) {
        self.totals.approved.insert(name(serials), proposed);
    }

    /// Applies what the chain says about the batch at its time `now`. Nothing else ends a batch. Returns whether it has ended.
    pub(crate) fn note_status(&mut self, status: &BatchStatus, now: i64) -> bool {
        let Some(batch) = &mut self.batch else { return true };
        if !batch.ends_with(status, now) {
            return false;
        }
        let batch = batch.clone();
        self.end(&batch, status);
        if matches!(status, BatchStatus::Paid(_)) {
            self.note_payout_time(batch.formed_at);
        }
        self.set_batch(None);
        true
    }

    /// The batch has passed, but the chain does not pay it yet. It makes way for the next, and keeps its tickets.
    pub(crate) fn defer_batch(&mut self) {
        let Some(batch) = self.batch.clone() else { return };
        self.note_payout_time(batch.formed_at);
        self.deferred.push(batch);
        self.set_batch(None);
    }

    pub(crate) fn deferred(&self) -> &[Batch] {
        &self.deferred
    }

    /// As [`Self::note_status`], for the deferred batch with these tickets.
    pub(crate) fn note_deferred_status(&mut self, serials: &[SerialNumber], status: &BatchStatus, now: i64) {
        let index = self.deferred.iter().position(|batch| batch.serials.first() == serials.first());
        if let Some(index) = index.filter(|index| self.deferred[*index].ends_with(status, now)) {
            let batch = self.deferred.remove(index);
            self.end(&batch, status);
            self.touch_batches();
        }
    }

    fn end(&mut self, batch: &Batch, status: &BatchStatus) {
        self.totals.approved.remove(&name(&batch.serials));
        if let BatchStatus::Paid(payment) = status {
            batch.serials.iter().for_each(|serial| self.finish(*serial, Stage::Paid));
            self.totals.income = self.totals.income.saturating_add(payment.amount.amount.u128());
        } else {
            for serial in batch.serials.iter() {
                self.set_in_batch(*serial, false);
                self.review(*serial);
            }
        }
    }

    /// The waiting tickets that are in no batch, from a number on. Those that wait for a handover are left out.
    pub(super) fn unbatched(&self, from: u64) -> impl Iterator<Item = (&u64, &SerialNumber)> {
        self.waiting.range(from..self.held_from().max(from)).filter(|(_, serial)| self.is_unbatched(serial))
    }

    pub(super) fn is_unbatched(&self, serial: &SerialNumber) -> bool {
        self.ticket(serial).and_then(Ticket::waiting).is_some_and(|waiting| !waiting.is_in_batch)
    }

    /// The tickets of all batches.
    pub(super) fn requested(&self) -> usize {
        self.batch.iter().chain(&self.deferred).map(|batch| batch.serials.len()).sum()
    }

    pub(crate) fn note_payout_time(&mut self, time: i64) {
        self.totals.last_payout = Some(time);
    }

    /// Since the last payout. A time far in the future came from a wrong clock and must not stop payouts.
    fn has_passed(&self, interval: i64, now: i64) -> bool {
        self.totals.last_payout.is_none_or(|last| (now - last).abs() >= interval)
    }

    fn set_in_batch(&mut self, serial: SerialNumber, is_in_batch: bool) {
        if let Some(waiting) = self.waiting_mut(&serial) {
            waiting.is_in_batch = is_in_batch;
            self.touch(serial);
        }
    }
}

/// No ticket is in two batches.
fn name(serials: &[SerialNumber]) -> String {
    serials.first().map(|serial| bs58::encode(serial).into_string()).unwrap_or_default()
}

impl Batch {
    /// Notes the proposal that the chain names, and returns whether the status ends the batch.
    fn ends_with(&mut self, status: &BatchStatus, now: i64) -> bool {
        let is_stale = now >= self.formed_at + PROPOSE_WITHIN;
        match status {
            BatchStatus::Open(proposal) | BatchStatus::Passed(proposal) => {
                self.proposal = Some(*proposal);
                false
            }
            BatchStatus::NotRequested => is_stale,
            // Another proposal is that of an earlier batch with the same tickets.
            BatchStatus::Rejected(proposal) => is_stale || self.proposal == Some(*proposal),
            BatchStatus::Paid(_) => true,
        }
    }
}

impl Offer {
    /// Whether the signer would vote for a candidate in a payout that names this time, or none.
    pub(crate) fn includes(&self, index: usize, time: Option<u64>) -> bool {
        let served_by = self.served_by.get(index).copied().flatten();
        self.payable[index] && time.is_none_or(|time| served_by.is_some_and(|served_by| served_by <= time))
    }
}

/// As [`choose`], but never mixes tickets from before and after a fall of the price, since a batch is paid at one rate.
/// `falls` are in Unix seconds, ascending.
pub(crate) fn choose_of_equal_worth(
    candidates: &Candidates,
    offers: &[Offer],
    falls: &[u64],
    threshold: usize,
    after_rejection: bool,
) -> Vec<SerialNumber> {
    let next_fall = |index: usize| {
        let voters = |fall: u64| offers.iter().filter(|offer| offer.includes(index, Some(fall))).count();
        falls.iter().copied().find(|fall| voters(*fall) >= threshold)
    };
    let dates: Vec<_> = (0..candidates.serials.len()).map(next_fall).collect();
    let batch = |time: Option<u64>| {
        let narrowed = |offer: &Offer| Offer {
            payable: dates
                .iter()
                .enumerate()
                .map(|(index, date)| *date == time && offer.includes(index, time))
                .collect(),
            takes_small_batch: offer.takes_small_batch,
            served_by: Vec::new(),
        };
        choose(candidates, &offers.iter().map(narrowed).collect::<Vec<_>>(), threshold, after_rejection)
    };
    falls.iter().copied().map(Some).chain([None]).map(batch).find(|batch| !batch.is_empty()).unwrap_or_default()
}

/// The candidates to propose; none if no batch is possible or worth its fee.
///
/// A signer votes for all of a batch or for none of it, so the same `threshold` signers must offer every ticket. They are chosen
/// from those that offer the oldest one. `after_rejection` asks for as many signers as possible, since one has not kept its offer.
pub(super) fn choose(
    candidates: &Candidates,
    offers: &[Offer],
    threshold: usize,
    after_rejection: bool,
) -> Vec<SerialNumber> {
    let common = |voters: &[&Offer]| -> Vec<usize> {
        let is_offered = |index: &usize| voters.len() >= threshold && voters.iter().all(|offer| offer.payable[*index]);
        (0..candidates.serials.len()).filter(is_offered).collect()
    };
    let mut ranked: Vec<&Offer> = offers.iter().collect();
    ranked.sort_by_cached_key(|offer| Reverse(offer.payable.iter().filter(|is_payable| **is_payable).count()));
    let wanted = if after_rejection { offers.len() } else { threshold };
    let voters = |index: usize| {
        ranked.iter().copied().filter(move |offer| offer.takes_small_batch && offer.payable[index]).take(wanted)
    };
    let oldest = (0..candidates.due).min_by_key(|index| Reverse(voters(*index).count()));
    let with_oldest = oldest.map(|index| common(&voters(index).collect::<Vec<_>>())).filter(|batch| !batch.is_empty());
    let large = || {
        let mut batches = (threshold..=wanted.min(ranked.len())).rev().map(|voters| common(&ranked[..voters]));
        batches.find(|batch| batch.len() >= LARGE_BATCH)
    };
    with_oldest.or_else(large).into_iter().flatten().map(|index| candidates.serials[index]).collect()
}
