//! What each signer has yet to see, what it has said, and what follows once enough of them agree.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use nym_api_requests::KeyGeneration;
use nym_api_requests::payouts::{Delay, TicketVerdict, Unpayable, is_payable};
use nym_ecash::{EcashDay, SerialNumber};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::{Ledger, Loss, Sale, Stage, Ticket, Waiting};

/// A short hash of a signer's account, which is the same in all key generations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct SignerId([u8; 8]);

/// The signers of a key generation.
#[derive(Clone, Debug)]
pub(crate) struct Committee {
    pub(super) epoch: u64,
    pub(super) threshold: usize,
    pub(super) members: Vec<SignerId>,
    pub(super) is_in_service: bool,
}

/// What a signer last said about a ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Opinion {
    /// It has recorded this payment.
    Accepted,
    /// It has another payment with the ticket, or finds this one invalid.
    Refused,
    /// It has the payment, but cannot vote for it now.
    Withheld,
    Paid,
    Unpayable,
}

/// A ticket to show to a signer. The order is the priority: first attempts by age, then retries by time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Job {
    retry_at: Option<Instant>,
    number: u64,
    pub(crate) failures: u32,
}

#[derive(Debug, Default)]
pub(super) struct Signers {
    committees: Vec<Committee>,
    /// Jobs whose ticket no longer waits are dropped when their turn comes.
    queues: BTreeMap<SignerId, BTreeSet<Job>>,
    /// No ticket from this number on has been recorded by a threshold of the signers in service. They get the oldest first, so
    /// their backlog starts here.
    pub(super) recorded_below: u64,
    /// Tickets that the ledger lacks, with the signers that have listed them as unpaid today.
    pub(super) listed: BTreeMap<(SerialNumber, EcashDay), Vec<SignerId>>,
}

impl Ledger {
    /// Queues every waiting ticket anew, including those that were handed out as jobs.
    pub(crate) fn set_committees(&mut self, committees: Vec<Committee>) {
        self.signers = Signers { committees, ..Signers::default() };
        for serial in self.waiting.values().copied().collect::<Vec<_>>() {
            self.enqueue(&serial);
            self.track_recorded(&serial);
        }
    }

    /// Queues a ticket for its own signers, who make it final, and for those in service, who vote for its payout.
    pub(crate) fn enqueue(&mut self, serial: &SerialNumber) {
        let Some(waiting) = self.tickets.get(serial).and_then(Ticket::waiting) else { return };
        let (Some(sale), Signers { committees, queues, .. }) = (waiting.sale, &mut self.signers) else { return };
        for committee in committees.iter().filter(|committee| committee.is_in_service || committee.epoch == sale.epoch)
        {
            for signer in committee.members.iter().filter(|signer| waiting.opinion(**signer).is_none()) {
                queues.entry(*signer).or_default().insert(Job::first(waiting.number));
            }
        }
    }

    /// The next ticket to show to a signer. It comes again only after [`Self::retry`].
    pub(crate) fn next_job(&mut self, signer: SignerId, now: Instant) -> Option<(SerialNumber, Job)> {
        let queue = self.signers.queues.get_mut(&signer)?;
        while queue.first()?.retry_at <= Some(now) {
            let job = queue.pop_first()?;
            if let Some(serial) = self.waiting.get(&job.number) {
                return Some((*serial, job));
            }
        }
        None
    }

    pub(crate) fn retry(&mut self, signer: SignerId, job: Job, at: Instant) {
        let job = Job { retry_at: Some(at), failures: job.failures.saturating_add(1), ..job };
        self.signers.queues.entry(signer).or_default().insert(job);
    }

    /// Notes a signer's answer. Returns the sale if that shows the ticket to be double-spent.
    pub(crate) fn note(&mut self, serial: SerialNumber, signer: SignerId, opinion: Opinion) -> Option<Sale> {
        let waiting = self.waiting_mut(&serial)?;
        if waiting.opinion(signer) != Some(opinion) {
            waiting.opinions.retain(|(other, _)| *other != signer);
            waiting.opinions.push((signer, opinion));
            self.track_recorded(&serial);
            self.touch(serial);
        }
        self.review(serial)
    }

    /// Notes whether a signer would vote for a ticket.
    pub(crate) fn note_verdict(&mut self, serial: SerialNumber, signer: SignerId, verdict: TicketVerdict) {
        let opinion = match verdict {
            TicketVerdict::Unknown => return self.show_again(serial, signer),
            TicketVerdict::Payable | TicketVerdict::Claimed(_) => Opinion::Accepted,
            TicketVerdict::NotYet(Delay::NoPayee | Delay::OtherPayee | Delay::NotBonded) => Opinion::Accepted,
            // Only the chain's time expires a ticket.
            TicketVerdict::NotYet(_) | TicketVerdict::Never(Unpayable::Expired) => Opinion::Withheld,
            TicketVerdict::Paid(_) => Opinion::Paid,
            TicketVerdict::Never(Unpayable::OtherProvider) => Opinion::Refused,
            TicketVerdict::Never(_) => Opinion::Unpayable,
        };
        self.note(serial, signer, opinion);
    }

    /// Notes that a signer in service lists a ticket as unpaid. One that the ledger lacks is added once a threshold lists it.
    /// Returns whether it is still lacking.
    pub(crate) fn note_unpaid(&mut self, serial: SerialNumber, spent: EcashDay, signer: SignerId) -> bool {
        if let Some(known) = self.tickets.get(&serial) {
            if known.waiting().is_some_and(|waiting| waiting.sale.is_none() && waiting.opinion(signer).is_none()) {
                self.note(serial, signer, Opinion::Accepted);
            }
            return false;
        }
        let threshold = self.signers.in_service().map_or(usize::MAX, |committee| committee.threshold);
        let listed = self.signers.listed.entry((serial, spent)).or_default();
        if !listed.contains(&signer) {
            listed.push(signer);
        }
        if listed.len() < threshold || self.totals.today.is_some_and(|today| !is_payable(spent, today)) {
            return true;
        }
        let opinions = listed.iter().map(|signer| (*signer, Opinion::Accepted)).collect();
        self.signers.listed.remove(&(serial, spent));
        let stage = Stage::Waiting(Box::new(Waiting { opinions, is_confirmed: true, ..Waiting::default() }));
        self.add(serial, Ticket { spent, receipt: None, stage }, None);
        self.track_recorded(&serial);
        self.totals.recovered += 1;
        self.totals.due_below = self.totals.next_number;
        false
    }

    /// Confirms or ends a ticket if opinions or age decide that. Returns the sale of a double-spent one.
    pub(super) fn review(&mut self, serial: SerialNumber) -> Option<Sale> {
        let ticket = self.tickets.get(&serial)?;
        let (waiting, in_service) = (ticket.waiting()?, self.signers.in_service());
        let sale = waiting.sale;
        let own = sale.and_then(|sale| self.signers.committees.iter().find(|committee| committee.epoch == sale.epoch));
        let own = own.or(in_service);
        let says = |committee: Option<&Committee>, opinion| committee.is_some_and(|it| it.blocks(waiting, opinion));
        if waiting.is_in_batch {
            // Its proposal may still pay.
        } else if says(in_service, Opinion::Paid) {
            self.finish(serial, Stage::Paid);
        } else if says(own, Opinion::Refused) {
            self.finish(serial, Stage::Lost(Loss::DoubleSpent));
            return sale;
        } else if says(in_service, Opinion::Unpayable) {
            self.finish(serial, Stage::Lost(Loss::Unpayable));
        } else if self.totals.today.is_some_and(|today| !is_payable(ticket.spent, today)) {
            self.finish(serial, Stage::Lost(Loss::Expired));
        } else if !waiting.is_confirmed && own.is_some_and(|own| own.has_recorded(waiting)) {
            self.waiting_mut(&serial)?.is_confirmed = true;
            self.unconfirmed -= 1;
            self.touch(serial);
        }
        None
    }

    /// Call it whenever a ticket gains an opinion.
    fn track_recorded(&mut self, serial: &SerialNumber) {
        if let Some(waiting) = self.tickets.get(serial).and_then(Ticket::waiting)
            && self.signers.in_service().is_some_and(|committee| committee.has_recorded(waiting))
        {
            self.signers.recorded_below = self.signers.recorded_below.max(waiting.number + 1);
        }
    }

    /// A signer has lost a payment that it had accepted.
    fn show_again(&mut self, serial: SerialNumber, signer: SignerId) {
        let Some(waiting) = self.waiting_mut(&serial) else { return };
        // Without an opinion it is queued already.
        if waiting.opinion(signer).is_some_and(|opinion| opinion != Opinion::Refused) {
            waiting.opinions.retain(|(other, _)| *other != signer);
            let job = waiting.sale.map(|_| Job::first(waiting.number));
            self.signers.queues.entry(signer).or_default().extend(job);
            self.touch(serial);
        }
    }
}

impl Signers {
    pub(super) fn in_service(&self) -> Option<&Committee> {
        self.committees.iter().find(|committee| committee.is_in_service)
    }
}

impl SignerId {
    pub(crate) fn of(account: &str) -> Self {
        let hash = Sha256::digest(account);
        Self(std::array::from_fn(|index| hash[index]))
    }
}

impl Committee {
    pub(super) fn has_recorded(&self, ticket: &Waiting) -> bool {
        self.opinions(ticket).filter(|opinion| *opinion != Opinion::Refused).count() >= self.threshold
    }

    /// Whether so many members hold an opinion that the others are fewer than the threshold.
    fn blocks(&self, ticket: &Waiting, opinion: Opinion) -> bool {
        self.opinions(ticket).filter(|held| *held == opinion).count() + self.threshold > self.members.len()
    }

    fn opinions(&self, ticket: &Waiting) -> impl Iterator<Item = Opinion> {
        self.members.iter().filter_map(|member| ticket.opinion(*member))
    }
}

impl From<&KeyGeneration> for Committee {
    fn from(generation: &KeyGeneration) -> Self {
        Self {
            epoch: generation.epoch_id,
            threshold: generation.threshold,
            members: generation.signers.iter().map(|signer| SignerId::of(&signer.owner)).collect(),
            is_in_service: generation.usable_until.is_none(),
        }
    }
}

impl Waiting {
    pub(super) fn opinion(&self, signer: SignerId) -> Option<Opinion> {
        self.opinions.iter().find(|(other, _)| *other == signer).map(|(_, opinion)| *opinion)
    }
}

impl Job {
    fn first(number: u64) -> Self {
        Self { retry_at: None, number, failures: 0 }
    }
}
