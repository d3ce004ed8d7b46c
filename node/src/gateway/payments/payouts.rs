//! The payout task: it asks the signers for verdicts, proposes a batch, collects votes, and tells the ledger what the chain says.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use nym_api_requests::payouts::{BatchStatus, LARGE_BATCH, Proposed, TicketVerdict, VoteAnswer};
use nym_api_requests::{KeyGeneration, KeyGenerationError};
use nym_ecash::{EcashDay, SerialNumber};
use nyxd_client::ecash::contract::types::PastPrice;
use nyxd_client::{AccountId, Changes, ClientError, Ledger as Chain, QuorumContracts, TimeBounds};
use tokio::time::{Instant, sleep};

use super::Payments;
use super::falls::offer;
use crate::gateway::ledger::{Batch, Candidates, SignerId, Ticket, choose_of_equal_worth};

/// Steps without progress, about a minute in all, that confirmations and votes may take before the operator is told.
const USUAL_STEPS: u32 = 8;
/// Steps for which a small batch waits for the other tickets, because signers take few small batches in a day.
const HELD_STEPS: u32 = 3;
/// Proposals in a row that signers may refuse before tickets are offered at the current price, so that they do not expire.
const DATED_ATTEMPTS: u32 = 2;
const TOO_SOON: &str = "this gateway has had its payouts for the day";

/// Why a step has made no progress.
#[derive(Debug, thiserror::Error)]
pub(super) enum Obstacle {
    #[error("cannot query the chain: {0}")]
    Chain(#[from] ClientError),
    #[error("cannot read the quorum's keys: {0}")]
    Keys(#[from] KeyGenerationError),
    #[error("cannot check the payee: {0}")]
    Payee(ClientError),
    #[error("the network has no signers in service")]
    NoQuorum,
    #[error("no signer has sent the payout request{}", listed(.0))]
    NotSent(Vec<String>),
    #[error("the client database cannot be written: is the disk full?")]
    Storage,
    #[error("too few signers have confirmed the tickets that are due")]
    Unconfirmed,
    #[error("too few signers can vote for the tickets that are due{}", listed(.0))]
    NoVoters(Vec<String>),
    #[error("proposal {proposal} is waiting for votes{}", listed(.reasons))]
    Voting { proposal: u64, reasons: Vec<String> },
    #[error("proposal {0} has passed and is not executed yet")]
    NotExecuted(u64),
    #[error("proposal {0} has passed, and the signers execute it as soon as the daily limit and any pause allow")]
    Deferred(u64),
    #[error("the last payout request was not approved in time and will be made again")]
    Rejected,
}

fn listed(reasons: &[String]) -> String {
    reasons.iter().flat_map(|reason| ["; ", reason]).collect()
}

enum Step {
    Progress,
    NothingDue,
}

struct Task {
    payments: Arc<Payments>,
    changes: Changes,
    /// The contract that holds the bonds, if the network pays only bonded nodes.
    mixnet: Option<AccountId>,
    /// Steps since the last progress.
    stalled: u32,
    /// Of [`HELD_STEPS`].
    held: u32,
    is_payee_checked: bool,
    was_rejected: bool,
    /// Of [`DATED_ATTEMPTS`].
    refusals: u32,
    /// The signers that gave verdicts for the last batch.
    responsive: BTreeSet<SignerId>,
    /// The votes that signers have promised, by proposal.
    promised: BTreeSet<(u64, SignerId)>,
    reported_losses: u64,
    follow_deferred_at: Instant,
    /// Why the oldest deferred batch is not paid.
    delay: Option<Obstacle>,
}

pub(super) async fn run(payments: Arc<Payments>) {
    let (pace, mut news) = (payments.pace, payments.news.subscribe());
    let reported_losses = payments.ledger.lock().earnings().lost;
    let promised = BTreeSet::new();
    let changes = watch(&payments, None);
    let mut task = Task {
        payments,
        changes,
        mixnet: None,
        stalled: 0,
        held: 0,
        is_payee_checked: false,
        was_rejected: false,
        refusals: 0,
        responsive: BTreeSet::new(),
        promised,
        reported_losses,
        follow_deferred_at: Instant::now(),
        delay: None,
    };
    loop {
        news.mark_unchanged();
        let step = task.step().await;
        task.report(step.as_ref().err());
        task.stalled = if step.is_ok() { 0 } else { task.stalled.saturating_add(1) };
        let is_idle = task.payments.ledger.lock().is_idle();
        match step {
            Ok(Step::Progress) => {}
            Ok(Step::NothingDue) => {
                // A first ticket may be due at once. Further ones wait, so that they share a step.
                if !is_idle {
                    sleep(pace.schedule).await;
                }
                tokio::select! {
                    () = task.changes.wait(if is_idle { pace.idle } else { Duration::ZERO }) => {}
                    _ = news.changed() => {}
                }
            }
            Err(_) => sleep(pace.backoff(task.stalled - 1)).await,
        }
    }
}

impl Task {
    async fn step(&mut self) -> Result<Step, Obstacle> {
        let payments = self.payments.clone();
        let Payments { provider, ledger, clock, keys, .. } = &*payments;
        let chain = provider.quorum().ecash.ledger();
        let now = TimeBounds::read(chain, clock.now().await).await?.earliest();
        if let Ok(today) = EcashDay::containing(now) {
            ledger.lock().advance_to(today);
            self.changes.wake_at(u64::from(today.timestamp()) + 86_400);
        }
        let balance = Chain::balance(chain, chain.address(), Chain::mix_denom(chain)).await?;
        ledger.lock().account.balance = Some(balance.clone());
        if payments.is_on_upstream().await? {
            payments.redeem(now, !balance.amount.is_zero()).await;
            // Tickets become due there when signers confirm them, which the chain does not show.
            if !ledger.lock().is_idle() {
                self.changes.retry();
            }
            return Ok(Step::NothingDue);
        }
        self.follow_bond(now).await?;
        if !self.is_payee_checked {
            keys.refresh().await?;
            if let Some(generation) = keys.in_service() {
                self.refresh_payee(&generation).await?;
            }
        }
        if !ledger.lock().deferred().is_empty() {
            // The watcher does not report what the multisig closes, nor when the limit has refilled.
            self.changes.retry();
            if Instant::now() >= self.follow_deferred_at {
                self.delay = follow_deferred(&payments, now).await;
                self.follow_deferred_at = Instant::now() + payments.pace.schedule;
            }
        }
        let batch = ledger.lock().batch().cloned();
        if let Some(batch) = batch {
            return self.follow_batch(&batch.serials, now).await;
        }
        if !ledger.lock().schedule(now) {
            ledger.lock().next_payout().inspect(|time| self.changes.wake_at(time.unsigned_abs()));
            return Ok(Step::NothingDue);
        }
        self.form_batch(now).await
    }

    async fn follow_bond(&mut self, now: i64) -> Result<(), ClientError> {
        let Payments { provider, ledger, .. } = &*self.payments;
        let mixnet = provider.quorum().ecash.payout_restriction().await?;
        if mixnet != self.mixnet {
            self.changes = watch(&self.payments, mixnet.as_ref());
            self.mixnet = mixnet;
        }
        let bond = match &self.mixnet {
            Some(mixnet) => provider.bond(mixnet).await?,
            None => None,
        };
        let mut ledger = ledger.lock();
        let owner = ledger.owner();
        ledger.note_bond(bond, now);
        self.is_payee_checked &= ledger.owner() == owner;
        Ok(())
    }

    async fn form_batch(&mut self, now: i64) -> Result<Step, Obstacle> {
        let payments = self.payments.clone();
        let Payments { ledger, keys, .. } = &*payments;
        keys.refresh().await?;
        let generation = keys.in_service().ok_or(Obstacle::NoQuorum)?;
        self.refresh_payee(&generation).await?;
        let (mut from, mut obstacle) = (0, Obstacle::Unconfirmed);
        // Tickets that cannot be paid now are passed over, however many they are.
        loop {
            let Some(candidates) = ledger.lock().candidates(from) else { return Err(obstacle) };
            from = candidates.next;
            if candidates.serials.is_empty() {
                continue;
            }
            match self.select(&candidates, &generation).await {
                Ok(serials) => {
                    let waiting = ledger.lock().earnings().waiting;
                    let is_partial = (1..LARGE_BATCH).contains(&serials.len()) && (serials.len() as u64) < waiting;
                    if is_partial && self.held < HELD_STEPS {
                        self.held += 1;
                        return Err(Obstacle::Unconfirmed);
                    }
                    ledger.lock().begin_batch(serials, now);
                    self.held = 0;
                    return Ok(Step::Progress);
                }
                Err(found) => obstacle = found,
            }
        }
    }

    /// Asks the signers for verdicts, until the answers cover all candidates or everyone has answered.
    async fn select(
        &mut self,
        candidates: &Candidates,
        generation: &KeyGeneration,
    ) -> Result<Vec<SerialNumber>, Obstacle> {
        let payments = self.payments.clone();
        let provider = payments.claimant();
        let serials = &candidates.serials;
        self.responsive.clear();
        let falls: Vec<_> = self.falls(serials).await?.iter().map(|fall| fall.until.seconds()).collect();
        let mut answers = FuturesUnordered::new();
        for signer in &generation.signers {
            answers.push(provider.verdicts(serials, signer).map(move |answer| (&signer.owner, answer)));
        }
        let (mut offers, mut reasons, mut chosen) = (Vec::new(), Vec::new(), Vec::new());
        while let Some((owner, answer)) = answers.next().await {
            let (id, mut ledger) = (SignerId::of(owner), payments.ledger.lock());
            match answer {
                Ok(verdicts) => {
                    self.responsive.insert(id);
                    for (serial, verdict) in serials.iter().zip(&verdicts.tickets) {
                        ledger.note_verdict(*serial, id, *verdict);
                    }
                    let objection = verdicts.tickets.iter().copied().find_map(objection);
                    let objection = objection.or_else(|| (!verdicts.takes_small_batch).then(|| TOO_SOON.to_owned()));
                    reasons.extend(objection.map(|objection| format!("{owner}: {objection}")));
                    offers.push(offer(verdicts));
                }
                Err(error) => reasons.push(format!("{owner}: {error}")),
            }
            let is_waiting = |serial: &SerialNumber| ledger.ticket(serial).and_then(Ticket::waiting).is_some();
            chosen = choose_of_equal_worth(candidates, &offers, &falls, generation.threshold, self.was_rejected);
            chosen.retain(is_waiting);
            // After a fall, a slower signer may be the one that had a ticket in time.
            if !self.was_rejected
                && falls.is_empty()
                && chosen.len() == serials.iter().filter(|serial| is_waiting(serial)).count()
            {
                return Ok(chosen);
            }
        }
        reasons.sort();
        if chosen.is_empty() { Err(Obstacle::NoVoters(reasons)) } else { Ok(chosen) }
    }

    async fn follow_batch(&mut self, serials: &[SerialNumber], now: i64) -> Result<Step, Obstacle> {
        let payments = self.payments.clone();
        let Payments { provider, ledger, .. } = &*payments;
        let approved = ledger.lock().approved(serials);
        let status = provider.batch_status(serials, approved.as_ref()).await?;
        let has_ended = ledger.lock().note_status(&status, now);
        let promises = self.promised.len();
        if has_ended || self.stalled >= USUAL_STEPS {
            // A signer that was restored has forgotten its promise.
            self.promised.clear();
        }
        match status {
            BatchStatus::Paid(payment) => {
                tracing::info!(tickets = serials.len(), amount = %payment.amount, "tickets redeemed");
                (self.was_rejected, self.refusals) = (false, 0);
                Ok(Step::Progress)
            }
            BatchStatus::NotRequested if has_ended => Ok(Step::Progress),
            BatchStatus::Rejected(_) if has_ended => {
                self.was_rejected = true;
                // Votes that were promised and not cast say nothing against the date.
                let is_refused = payments.keys.in_service().is_some_and(|generation| promises < generation.threshold);
                self.refusals = self.refusals.saturating_add(is_refused.into());
                Err(Obstacle::Rejected)
            }
            BatchStatus::NotRequested | BatchStatus::Rejected(_) => {
                // A second approval would split the votes, and an endpoint may only lag.
                let proposed = match approved.filter(|_| status == BatchStatus::NotRequested) {
                    Some(approved) => approved,
                    None => self.propose(serials, now).await?,
                };
                Err(self.collect_votes(serials, &proposed).await)
            }
            BatchStatus::Open(proposal_id) => {
                let proposed = approved.unwrap_or_else(|| Proposed { requester: provider.account(), proposal_id });
                Err(self.collect_votes(serials, &proposed).await)
            }
            BatchStatus::Passed(proposal) if self.stalled < USUAL_STEPS => Err(Obstacle::NotExecuted(proposal)),
            BatchStatus::Passed(_) => {
                ledger.lock().defer_batch();
                (self.was_rejected, self.refusals) = (false, 0);
                Ok(Step::Progress)
            }
        }
    }

    /// The falls of the price that a request for these tickets may name.
    async fn falls(&self, serials: &[SerialNumber]) -> Result<Vec<PastPrice>, ClientError> {
        if self.refusals < DATED_ATTEMPTS { self.payments.falls_since(serials).await } else { Ok(Vec::new()) }
    }

    /// Gets a proposal for the batch, and stores it as the approved one.
    async fn propose(&mut self, serials: &[SerialNumber], now: i64) -> Result<Proposed, Obstacle> {
        let payments = self.payments.clone();
        // A proposal that names a replaced payee gets no votes, and bars the next one for an hour.
        let generation = payments.keys.in_service().ok_or(Obstacle::NoQuorum)?;
        self.refresh_payee(&generation).await?;
        let served_by = payments.date(serials, &self.falls(serials).await?, &generation, now).await?;
        if !payments.store.write(Vec::new()).await {
            return Err(Obstacle::Storage);
        }
        let own = if self.was_rejected { payments.propose_itself(serials, served_by).await } else { None };
        let proposed = match own {
            Some(own) => own,
            None => match payments.propose_through_signer(serials, served_by, &generation, &self.responsive).await {
                Ok(proposed) => proposed,
                Err(obstacle) => payments.propose_itself(serials, served_by).await.ok_or(obstacle)?,
            },
        };
        payments.ledger.lock().approve(serials, proposed.clone());
        payments.ledger.lock().note_status(&BatchStatus::Open(proposed.proposal_id), now);
        self.stalled = 0;
        if payments.store.write(Vec::new()).await { Ok(proposed) } else { Err(Obstacle::Storage) }
    }

    /// Asks the signers that have not promised their vote. Waits for a slow one only while the proposal is open.
    async fn collect_votes(&mut self, serials: &[SerialNumber], proposed: &Proposed) -> Obstacle {
        let Payments { ledger, keys, pace, .. } = &*self.payments;
        let provider = self.payments.claimant();
        let proposal = proposed.proposal_id;
        let Some(generation) = keys.in_service() else { return Obstacle::NoQuorum };
        let (mut answers, mut reasons) = (FuturesUnordered::new(), Vec::new());
        for signer in &generation.signers {
            if !self.promised.contains(&(proposal, SignerId::of(&signer.owner))) {
                answers
                    .push(provider.ask_for_vote(serials, proposed, signer).map(move |answer| (&signer.owner, answer)));
            }
        }
        let decided = async {
            loop {
                sleep(pace.backoff(2)).await;
                if let Ok(BatchStatus::Passed(_) | BatchStatus::Paid(_)) =
                    provider.batch_status(serials, Some(proposed)).await
                {
                    break;
                }
            }
        };
        let mut answers = std::pin::pin!(answers.by_ref().take_until(decided));
        while let Some((owner, answer)) = answers.next().await {
            let id = SignerId::of(owner);
            let reason = match answer {
                Ok(VoteAnswer::Promised) => {
                    self.promised.insert((proposal, id));
                    continue;
                }
                Ok(VoteAnswer::Refused(tickets)) => {
                    tickets.iter().for_each(|(serial, verdict)| ledger.lock().note_verdict(*serial, id, *verdict));
                    tickets.iter().find_map(|(_, verdict)| objection(*verdict)).unwrap_or_else(|| "refused".to_owned())
                }
                Ok(VoteAnswer::TooSoon) => TOO_SOON.to_owned(),
                Err(error) => error.to_string(),
            };
            reasons.push(format!("{owner}: {reason}"));
        }
        reasons.sort();
        Obstacle::Voting { proposal, reasons }
    }

    async fn refresh_payee(&mut self, generation: &KeyGeneration) -> Result<(), Obstacle> {
        let Payments { ledger, payee, .. } = &*self.payments;
        let owner = ledger.lock().owner();
        let record = self.payments.claimant().refresh_payee(payee.as_ref(), owner.as_deref(), generation).await;
        ledger.lock().account.payee = Some(record.map_err(Obstacle::Payee)?);
        self.is_payee_checked = true;
        Ok(())
    }

    /// Tells the operator about new losses, and about an obstacle that is more than the usual wait.
    fn report(&mut self, obstacle: Option<&Obstacle>) {
        let is_problem = |obstacle: &&Obstacle| {
            self.stalled >= USUAL_STEPS
                || matches!(obstacle, Obstacle::NotSent(_) | Obstacle::Storage | Obstacle::Rejected)
        };
        let problem = obstacle.filter(is_problem).or(self.delay.as_ref()).map(ToString::to_string);
        let mut ledger = self.payments.ledger.lock();
        if let Some(problem) = problem.as_ref().filter(|_| problem != ledger.account.problem) {
            tracing::warn!("ticket payouts are delayed: {problem}");
        }
        ledger.account.problem = problem;
        let lost = ledger.earnings().lost;
        if lost > self.reported_losses {
            tracing::warn!(tickets = lost - self.reported_losses, "tickets will not be paid: see `nym-node earnings`");
            self.reported_losses = lost;
        }
    }
}

fn watch(payments: &Payments, mixnet: Option<&AccountId>) -> Changes {
    let QuorumContracts { ecash, dkg, .. } = payments.provider.quorum();
    payments.watcher.changes([ecash.address(), dkg.address(), ecash.ledger().address()].into_iter().chain(mixnet))
}

/// Follows each deferred batch until the chain has ended it. Returns why the oldest one is not paid.
async fn follow_deferred(payments: &Payments, now: i64) -> Option<Obstacle> {
    let Payments { provider, ledger, .. } = payments;
    let batches = ledger.lock().deferred().to_vec();
    let mut delay = None;
    for Batch { serials, .. } in batches {
        let approved = ledger.lock().approved(&serials);
        let status = match provider.batch_status(&serials, approved.as_ref()).await {
            Ok(status) => status,
            Err(error) => {
                delay = delay.or(Some(Obstacle::Chain(error)));
                continue;
            }
        };
        if let BatchStatus::Passed(proposal) = status {
            delay = delay.or(Some(Obstacle::Deferred(proposal)));
        }
        if let BatchStatus::Paid(payment) = &status {
            tracing::info!(tickets = serials.len(), amount = %payment.amount, "tickets redeemed");
        }
        ledger.lock().note_deferred_status(&serials, &status, now);
    }
    delay
}

fn objection(verdict: TicketVerdict) -> Option<String> {
    match verdict {
        TicketVerdict::Payable => None,
        TicketVerdict::Unknown => Some("a ticket is not on record".to_owned()),
        TicketVerdict::Claimed(proposal) => Some(format!("a ticket is claimed by proposal {proposal}")),
        TicketVerdict::Paid(proposal) => Some(format!("a ticket was paid by proposal {proposal}")),
        TicketVerdict::NotYet(delay) => Some(delay.to_string()),
        TicketVerdict::Never(reason) => Some(reason.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_objection_names_the_proposal_that_claims_a_ticket() {
        let verdicts = [TicketVerdict::Payable, TicketVerdict::Claimed(17), TicketVerdict::Unknown];
        assert_eq!(
            Obstacle::NoVoters(verdicts.into_iter().find_map(objection).into_iter().collect()).to_string(),
            "too few signers can vote for the tickets that are due; a ticket is claimed by proposal 17"
        );
    }
}
