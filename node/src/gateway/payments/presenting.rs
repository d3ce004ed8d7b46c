//! The tasks of each signer, so that a slow one delays no other: showing it tickets, and reading its list of unpaid ones.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use nym_api_requests::quorum::Signer;
use nym_api_requests::{ClientError, ErrorCode, ProviderError};
use nym_ecash::SerialNumber;
use nym_io::clock;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::Payments;
use super::encoded::transcode;
use crate::gateway::ledger::{Committee, Opinion, Sale, SignerId};
use crate::gateway::store::Item;

/// Concurrent requests to a signer that answers. One that fails gets one at a time.
const IN_FLIGHT: usize = 16;
/// Between two checks for retries that are due.
const TICK: Duration = Duration::from_millis(250);
/// A double-spent ticket costs its client this many times its bandwidth.
const PENALTY: i64 = 10;
/// Pages of unpaid tickets that are read from a signer in a day.
const MOST_PAGES: usize = 1000;
/// Reading also stops at so many tickets that the ledger lacks, because the signer may have invented them.
const MOST_LACKING: usize = 200_000;

/// Why a presentation has no result.
enum Failure {
    /// Other tickets may succeed.
    Ticket,
    Signer(ProviderError),
}

/// Runs the signers' tasks, and replaces them when the keys change. Ends only if one of them panics.
pub(super) async fn run(payments: Arc<Payments>) {
    let (mut keys, mut tasks) = (payments.keys.subscribe(), JoinSet::new());
    loop {
        let generations = keys.borrow_and_update().clone();
        payments.ledger.lock().set_committees(generations.iter().map(Committee::from).collect());
        let mut started = BTreeSet::new();
        for generation in generations.iter() {
            for signer in generation.signers.iter().filter(|signer| started.insert(SignerId::of(&signer.owner))) {
                tasks.spawn(payments.clone().present_to(signer.clone()));
                if generation.usable_until.is_none() {
                    tasks.spawn(payments.clone().recover_from(signer.clone()));
                }
            }
        }
        tokio::select! {
            _ = keys.changed() => tasks.shutdown().await,
            Some(_) = tasks.join_next() => return,
        }
    }
}

impl Payments {
    async fn present_to(self: Arc<Self>, signer: Signer) {
        let (id, mut news) = (SignerId::of(&signer.owner), self.news.subscribe());
        let (mut requests, mut failures, mut resume_at) = (FuturesUnordered::new(), 0_u32, clock::now());
        loop {
            let (now, limit) = (clock::now(), if failures == 0 { IN_FLIGHT } else { 1 });
            while now >= resume_at && requests.len() < limit {
                let Some((serial, job)) = self.ledger.lock().next_job(id, now) else { break };
                requests.push(self.present(serial, &signer).map(move |result| (job, result)));
            }
            let is_idle = self.ledger.lock().is_idle();
            let (job, result) = tokio::select! {
                Some(answered) = requests.next() => answered,
                _ = news.changed() => continue,
                () = sleep(TICK), if !is_idle => continue,
            };
            let now = clock::now();
            if result.is_err() {
                self.ledger.lock().retry(id, job, now + self.pace.backoff(job.failures));
            }
            match result {
                // Requests that fail together count once.
                Err(Failure::Signer(_)) if now < resume_at => {}
                Err(Failure::Signer(error)) => {
                    if failures == 1 {
                        tracing::warn!(%error, signer = signer.owner, "a signer does not take tickets; retrying");
                    }
                    resume_at = now + self.pace.backoff(failures).min(self.pace.schedule);
                    failures = failures.saturating_add(1);
                }
                Ok(()) | Err(Failure::Ticket) => failures = 0,
            }
        }
    }

    async fn present(&self, serial: SerialNumber, signer: &Signer) -> Result<(), Failure> {
        let slot = self.encoded.slot(serial);
        let load = async || {
            let unwritten = self.ledger.lock().unwritten_payment(&serial);
            let bytes = match unwritten {
                Some(bytes) => bytes,
                None => self.store.payment(serial).await.ok_or(Failure::Ticket)?,
            };
            transcode(&bytes).ok_or(Failure::Ticket)
        };
        let opinion = match self.provider.present(slot.get_or_try_init(load).await?, signer).await {
            Ok(answer) if answer.is_on_record() => Opinion::Accepted,
            Ok(answer) if answer.is_too_late() => return Err(Failure::Ticket),
            Ok(_) => Opinion::Refused,
            Err(ProviderError::Signer(ClientError::Server(refusal))) if concerns_the_ticket(refusal.code) => {
                tracing::debug!(%refusal, signer = signer.owner, "a ticket is not confirmed yet");
                return Err(Failure::Ticket);
            }
            Err(error) => return Err(Failure::Signer(error)),
        };
        let double_spent = self.ledger.lock().note(serial, SignerId::of(&signer.owner), opinion);
        if let Some(sale) = double_spent {
            self.revoke(sale).await;
        }
        Ok(())
    }

    async fn revoke(&self, sale: Sale) {
        if sale.is_peer {
            // No more than it gave: anybody who knows a peer's key can pay for it, and a cheat takes a new key anyway.
            tracing::warn!("double-spent ticket: revoking the VPN peer's bandwidth");
            self.peers.iter().for_each(|peers| peers.take_back(sale.client, sale.bytes.unsigned_abs()));
        } else {
            tracing::warn!("double-spent ticket: revoking the client's bandwidth");
            self.clients.take_back(sale.client, sale.bytes.saturating_mul(PENALTY));
            self.store.write(vec![Item::Client(sale.client)]).await;
        }
    }

    /// Looks for tickets that are missing from the database, at the start and then daily.
    async fn recover_from(self: Arc<Self>, signer: Signer) {
        let (mut done, mut failures) = (None, 0_u32);
        loop {
            let today = self.ledger.lock().today();
            if today != done {
                match self.read_unpaid(&signer).await {
                    // Upstream's signers have no such list.
                    Err(error) if !error.is_unknown_route() => {
                        tracing::debug!(%error, signer = signer.owner, "cannot list the unpaid tickets");
                        failures = failures.saturating_add(1);
                    }
                    _ => (done, failures) = (today, 0),
                }
            }
            sleep(if failures == 0 { self.pace.idle } else { self.pace.backoff(failures).max(self.pace.schedule) })
                .await;
        }
    }

    async fn read_unpaid(&self, signer: &Signer) -> Result<(), ClientError> {
        let (id, mut after, mut lacking) = (SignerId::of(&signer.owner), 0, 0);
        for _ in 0..MOST_PAGES {
            let page = self.provider.unpaid_tickets(after, signer).await?;
            let mut ledger = self.ledger.lock();
            for ticket in page.tickets {
                lacking += usize::from(ledger.note_unpaid(ticket.serial, ticket.spent, id));
            }
            self.news.send_replace(());
            let Some(next) = page.next.filter(|_| lacking < MOST_LACKING) else { break };
            after = next;
        }
        Ok(())
    }
}

fn concerns_the_ticket(code: Option<ErrorCode>) -> bool {
    matches!(code, Some(ErrorCode::MemoryIncomplete | ErrorCode::UnknownEpoch | ErrorCode::Malformed))
}
