//! Tickets that clients have paid with: which signers know them, and which are paid (6.2, 6.3). No sockets, no clock.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use nym_ecash::{EcashDay, SerialNumber};
use parking_lot::Mutex;
use rand::Rng;
use rand::seq::SliceRandom;
use serde::{Deserialize, Serialize};

const DAY: i64 = 24 * 3600;
/// Between two payments; signers want a day between their votes.
const BETWEEN_PAYOUTS: i64 = DAY + 600;
/// Tickets in one payment (`docs/protocol/nym-api.md` 13.2).
const MOST_IN_BATCH: usize = 10_000;
/// How long signers may take to decide; an hour is usual.
const DECISION: i64 = 7200;
/// For so many days signers vote for a ticket, at most (`docs/protocol/quorum-contracts.md` 15.1).
const REDEEMABLE_DAYS: i32 = 14;
/// For so many days after a payment its ticket can be spent again, as its ticketbook has not expired.
const SPENDABLE_DAYS: i32 = 6;

/// All tickets that may still be paid, or presented again.
#[derive(Debug, Default)]
pub(crate) struct Tickets(Mutex<BTreeMap<SerialNumber, Ticket>>);

/// A ticket.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Ticket {
    /// Who has paid with it.
    pub(crate) client: [u8; 32],
    /// The payment, as clients send it.
    pub(crate) payment: Vec<u8>,
    /// Bytes that it was worth.
    pub(crate) bandwidth: i64,
    /// Epoch of the key that it is signed with.
    pub(crate) epoch: u64,
    pub(crate) spent: EcashDay,
    /// Accounts of the signers that have it on record for this gateway,
    pub(crate) accepted: BTreeSet<String>,
    /// and of those that refuse it.
    pub(crate) refused: BTreeSet<String>,
    pub(crate) stage: Stage,
    /// `client` is the key of a peer of the VPN. The last member: older files end before it.
    pub(crate) is_of_peer: bool,
}

/// What has become of a ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Stage {
    /// Its client has the bandwidth. Signers are to confirm it.
    Taken,
    /// Enough of them have.
    Confirmed,
    /// It will never be paid: so many refuse it, or too few have it while its day counts.
    Void,
    /// Its payment is asked for, since that time in Unix seconds.
    Asked(i64),
    /// It is paid, since that time in Unix seconds.
    Paid(i64),
}

/// What a ticket that is presented turns out to be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Presented {
    /// A new one.
    New,
    /// The very payment that this client has made before: the answer was lost on its way.
    Again,
    /// One that was spent in another payment.
    Spent,
}

impl Tickets {
    /// The tickets of before a restart.
    pub(crate) fn restore(stored: Vec<(SerialNumber, Ticket)>) -> Self {
        Self(Mutex::new(stored.into_iter().collect()))
    }

    /// What is to be stored of a ticket, nothing if it is forgotten.
    pub(crate) fn record(&self, serial: &SerialNumber) -> Option<Ticket> {
        self.0.lock().get(serial).cloned()
    }

    /// Takes a ticket unless it was here before.
    pub(crate) fn take(&self, serial: SerialNumber, ticket: Ticket) -> Presented {
        match self.0.lock().entry(serial) {
            Entry::Vacant(place) => {
                place.insert(ticket);
                Presented::New
            }
            Entry::Occupied(known) if known.get().is_same_payment(&ticket) => Presented::Again,
            Entry::Occupied(_) => Presented::Spent,
        }
    }

    /// Forgets a ticket that could not be stored.
    pub(crate) fn give_back(&self, serial: &SerialNumber) {
        self.0.lock().remove(serial);
    }

    /// Tickets of an epoch that a signer has said nothing about and can still take, with their payments.
    pub(crate) fn unseen_by(&self, signer: &str, epoch: u64, today: EcashDay) -> Vec<(SerialNumber, Vec<u8>)> {
        let is_unseen = |ticket: &Ticket| {
            ticket.epoch == epoch
                && ticket.age(today) <= 1
                && !matches!(ticket.stage, Stage::Void | Stage::Paid(_))
                && !ticket.accepted.contains(signer)
                && !ticket.refused.contains(signer)
        };
        let tickets = self.0.lock();
        let unseen = tickets.iter().filter(|(_, ticket)| is_unseen(ticket));
        unseen.map(|(serial, ticket)| (*serial, ticket.payment.clone())).collect()
    }

    /// Takes note of a signer's word. Returns the ticket if that has decided against it: `needed` of so many `signers` will
    /// never accept it.
    pub(crate) fn note(
        &self,
        serial: &SerialNumber,
        signer: &str,
        is_accepted: bool,
        needed: usize,
        signers: usize,
    ) -> Option<Ticket> {
        let mut tickets = self.0.lock();
        let ticket = tickets.get_mut(serial)?;
        let answers = if is_accepted { &mut ticket.accepted } else { &mut ticket.refused };
        answers.insert(signer.to_owned());
        if ticket.stage != Stage::Taken {
            return None;
        }
        if ticket.accepted.len() >= needed {
            ticket.stage = Stage::Confirmed;
        } else if ticket.refused.len() + needed > signers {
            ticket.stage = Stage::Void;
            return Some(ticket.clone());
        }
        None
    }

    /// The tickets whose payment is to be asked for: the same until they are paid, then others a day later.
    ///
    /// A signer votes only if it knows every one of them. So there are only tickets among them that the same `needed` signers
    /// know; others have to wait for the next time. If nothing is decided in time, one of them may never vote, and others are
    /// chosen.
    pub(crate) fn batch(&self, needed: usize, now: i64, rng: &mut impl Rng) -> Vec<SerialNumber> {
        let mut tickets = self.0.lock();
        let is_late = |ticket: &Ticket| matches!(ticket.stage, Stage::Asked(since) if now - since > DECISION);
        let is_repeated = tickets.values().any(is_late);
        if is_repeated {
            tickets.values_mut().filter(|ticket| ticket.is_asked()).for_each(|ticket| ticket.stage = Stage::Confirmed);
        }
        let (mut asked, mut last_paid, mut known_by) = (Vec::new(), i64::MIN, BTreeMap::<String, usize>::new());
        for (serial, ticket) in tickets.iter() {
            match ticket.stage {
                Stage::Asked(_) => asked.push(*serial),
                Stage::Paid(at) => last_paid = last_paid.max(at),
                Stage::Confirmed => {
                    ticket.accepted.iter().for_each(|signer| *known_by.entry(signer.clone()).or_default() += 1);
                }
                Stage::Taken | Stage::Void => {}
            }
        }
        if !asked.is_empty() || now < last_paid.saturating_add(BETWEEN_PAYOUTS) {
            return asked;
        }
        let mut voters: Vec<_> = known_by.into_iter().collect();
        if is_repeated {
            voters.shuffle(rng);
        } else {
            voters.sort_by_key(|(_, known)| std::cmp::Reverse(*known));
        }
        voters.truncate(needed);
        if voters.len() < needed {
            return asked;
        }
        let is_known = |ticket: &Ticket| voters.iter().all(|(voter, _)| ticket.accepted.contains(voter));
        let ready = tickets.iter_mut().filter(|(_, ticket)| ticket.stage == Stage::Confirmed && is_known(ticket));
        for (serial, ticket) in ready.take(MOST_IN_BATCH) {
            ticket.stage = Stage::Asked(now);
            asked.push(*serial);
        }
        asked
    }

    /// A signer does not know some tickets of the batch after all. If too few others do, the rest is asked for without them.
    pub(crate) fn leave_out(&self, signer: &str, is_left_out: impl Fn(&SerialNumber) -> bool, needed: usize) {
        let mut tickets = self.0.lock();
        let asked = || |(_, ticket): &(&SerialNumber, &mut Ticket)| ticket.is_asked();
        // One that knows none is of no help, and says nothing against single tickets.
        if tickets.iter_mut().filter(asked()).all(|(serial, _)| is_left_out(serial)) {
            return;
        }
        let mut is_spoiled = false;
        for (_, ticket) in tickets.iter_mut().filter(asked()).filter(|(serial, _)| is_left_out(serial)) {
            ticket.accepted.remove(signer);
            is_spoiled |= ticket.accepted.len() < needed;
        }
        if is_spoiled {
            tickets.iter_mut().filter(asked()).for_each(|(_, ticket)| ticket.stage = Stage::Confirmed);
        }
    }

    /// The batch is paid.
    pub(crate) fn paid(&self, batch: &[SerialNumber], now: i64) {
        let mut tickets = self.0.lock();
        for serial in batch {
            if let Some(ticket) = tickets.get_mut(serial) {
                ticket.stage = Stage::Paid(now);
            }
        }
    }

    /// Gives up tickets that nobody will pay, and forgets those that cannot be spent again either. Returns how many were given up,
    /// and all that have changed.
    pub(crate) fn grow_old(&self, now: i64, today: EcashDay) -> (usize, Vec<SerialNumber>) {
        let (mut lost, mut changed) = (0, Vec::new());
        self.0.lock().retain(|serial, ticket| {
            let age = ticket.age(today);
            let is_lost = match ticket.stage {
                // Payments of the day before are taken in the first hour.
                Stage::Taken => age > 1,
                Stage::Confirmed | Stage::Asked(_) => age > REDEEMABLE_DAYS,
                Stage::Void | Stage::Paid(_) => false,
            };
            if is_lost {
                (ticket.stage, lost) = (Stage::Void, lost + 1);
            }
            // The next batch has to know when the last one was paid.
            let is_over = ticket.stage == Stage::Void
                || matches!(ticket.stage, Stage::Paid(at) if now.saturating_sub(at) > 2 * DAY);
            let is_old = is_over && age > SPENDABLE_DAYS;
            if is_lost || is_old {
                changed.push(*serial);
            }
            !is_old
        });
        (lost, changed)
    }
}

impl Ticket {
    /// Days since it was spent.
    fn age(&self, today: EcashDay) -> i32 {
        today.julian_day().saturating_sub(self.spent.julian_day())
    }

    fn is_asked(&self) -> bool {
        matches!(self.stage, Stage::Asked(_))
    }

    fn is_same_payment(&self, other: &Self) -> bool {
        (self.client, self.is_of_peer, &self.payment) == (other.client, other.is_of_peer, &other.payment)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use rand::SeedableRng;
    use rand::rngs::StdRng;

    use super::*;

    const SIGNERS: [&str; 4] = ["a", "b", "c", "d"];
    const NEEDED: usize = 3;

    fn day(number: i32) -> EcashDay {
        EcashDay::from_julian_day(2_461_000 + number).unwrap()
    }

    fn ticket(client: u8) -> Ticket {
        Ticket {
            client: [client; 32],
            payment: vec![client],
            bandwidth: 200,
            epoch: 1,
            spent: day(0),
            accepted: BTreeSet::new(),
            refused: BTreeSet::new(),
            stage: Stage::Taken,
            is_of_peer: false,
        }
    }

    /// Tickets by number, each with the signers that know it.
    fn confirmed(known_by: &[&[&str]]) -> Tickets {
        let tickets = Tickets::default();
        for (number, signers) in known_by.iter().enumerate() {
            let serial = [u8::try_from(number).unwrap(); 48];
            assert_eq!(tickets.take(serial, ticket(1)), Presented::New);
            signers.iter().for_each(|signer| assert!(tickets.note(&serial, signer, true, NEEDED, 4).is_none()));
        }
        tickets
    }

    fn batch(tickets: &Tickets, now: i64) -> Vec<SerialNumber> {
        tickets.batch(NEEDED, now, &mut StdRng::seed_from_u64(1))
    }

    #[test]
    fn a_ticket_is_taken_once_and_an_answer_may_be_asked_for_again() {
        let tickets = confirmed(&[&[]]);
        assert_eq!(tickets.take([0; 48], ticket(1)), Presented::Again);
        assert_eq!(tickets.take([0; 48], ticket(2)), Presented::Spent);
        assert_eq!(tickets.take([0; 48], Ticket { payment: vec![7], ..ticket(1) }), Presented::Spent);
        tickets.give_back(&[0; 48]);
        assert_eq!(tickets.take([0; 48], ticket(2)), Presented::New);
    }

    #[test]
    fn signers_decide_once_enough_have_spoken() {
        let tickets = confirmed(&[&["a", "b"]]);
        let note = |signer, is_accepted| tickets.note(&[0; 48], signer, is_accepted, NEEDED, 4);
        assert!(batch(&tickets, 0).is_empty());
        assert_eq!(tickets.unseen_by("c", 1, day(1)), [([0; 48], vec![1])]);
        assert!(tickets.unseen_by("a", 1, day(0)).is_empty() && tickets.unseen_by("c", 2, day(0)).is_empty());
        assert!(note("c", false).is_none(), "two have it, and the fourth may");
        assert_eq!(note("d", false).unwrap().stage, Stage::Void);
        assert!(note("c", true).is_none() && batch(&tickets, 0).is_empty(), "that was final");
    }

    #[test]
    fn batches_are_paid_once_a_day_and_hold_what_the_same_signers_know() {
        let tickets = confirmed(&[&SIGNERS, &["a", "b", "c"], &["a", "b", "d"], &["a", "b", "c"]]);
        let first = batch(&tickets, 0);
        assert_eq!(first, [[0; 48], [1; 48], [3; 48]]);
        assert_eq!(batch(&tickets, 5), first, "until it is paid");
        tickets.paid(&first, 10);
        assert!(batch(&tickets, 10 + DAY).is_empty());
        assert_eq!(batch(&tickets, 10 + BETWEEN_PAYOUTS), [[2; 48]]);
    }

    #[test]
    fn a_ticket_that_signers_have_lost_does_not_stop_the_others() {
        let tickets = confirmed(&[&["a", "b", "c"], &["a", "b", "c"]]);
        assert_eq!(batch(&tickets, 0).len(), 2);
        tickets.leave_out("a", |_| true, NEEDED);
        assert_eq!(batch(&tickets, 0).len(), 2);
        tickets.leave_out("a", |serial| serial[0] == 1, NEEDED);
        assert_eq!(batch(&tickets, 0), [[0; 48]]);
        assert_eq!(tickets.unseen_by("a", 1, day(0)).len(), 1);
    }

    #[test]
    fn a_signer_that_never_votes_does_not_stop_payments_for_ever() {
        // "a" says that it has everything and does not vote; "d" has missed a ticket.
        let tickets = confirmed(&[&SIGNERS, &SIGNERS, &["a", "b", "c"]]);
        assert_eq!(batch(&tickets, 0).len(), 3);
        assert_eq!(batch(&tickets, DECISION).len(), 3);
        let is_chosen = |attempt: i64| {
            let now = attempt * (DECISION + 1);
            tickets.batch(NEEDED, now, &mut StdRng::seed_from_u64(attempt.cast_unsigned())).len() == 2
        };
        assert!((1..20).any(is_chosen));
    }

    #[test]
    fn tickets_are_kept_as_long_as_they_can_be_paid_or_spent_again() {
        let tickets = confirmed(&[&[], &SIGNERS, &SIGNERS]);
        tickets.paid(&[[2; 48]], 6 * DAY);
        let grown = [1, 2, 6, 7, 8, 9, 14, 15].map(|now: i32| {
            let (lost, changed) = tickets.grow_old(i64::from(now) * DAY, day(now));
            (lost, changed.into_iter().map(|serial| serial[0]).collect::<Vec<_>>())
        });
        let none = || (0, vec![]);
        assert_eq!(grown, [none(), (1, vec![0]), none(), (0, vec![0]), none(), (0, vec![2]), none(), (1, vec![1])]);
    }
}
