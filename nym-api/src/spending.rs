//! Verification of spent tickets (`docs/protocol/nym-api.md` §7.4, §7.10).
//!
//! A ticket is recorded for the provider that its payment names, whoever presents it: it arrives at the signers through
//! many hands, the payer's own among them.

mod aggregates;
mod batches;
mod payees;
mod shards;
mod spent_tickets;

use std::sync::Arc;

pub(crate) use batches::{Batches, Limits};
use nym_api_requests::ecash::{TicketRejection, VerifyEcashTicketBody};
use nym_api_requests::filter::fingerprint;
use nym_api_requests::{Consumed, ErrorCode, Payable};
use nym_ecash::verifier::{PaymentVerifier, Rejection, conclude};
use nym_ecash::{CredentialSpendingData, Identification, PublicKeyUser, identify};
use nyxd_client::ecash::contract::constants::SHARED_PUBLIC_KEY;
pub(crate) use payees::{Payees, Standing};
pub use spent_tickets::SpentTickets;

use crate::context::Context;
use crate::error::{ApiError, ApiResult};
use crate::memory::Memory;
use crate::metrics::Metrics;
use crate::storage::{Contest, DoubleSpendRecord, Payee, SpendOutcome, Storage, TicketRecord};

/// What a signer says of a ticket.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Verdict {
    /// The answer.
    pub(crate) verified: Result<(), TicketRejection>,
    /// Whether the ticket is used up.
    pub(crate) consumed: Consumed,
    /// For a payment on record: who is paid for it.
    pub(crate) standing: Option<Standing>,
}

/// Verifies tickets, and finds who spends one twice.
#[derive(Debug)]
pub(crate) struct Spending {
    pub(crate) context: Arc<Context>,
    pub(crate) memory: Arc<Memory>,
    pub(crate) payees: Arc<Payees>,
    pub(crate) spent_tickets: Arc<SpentTickets>,
    pub(crate) storage: Storage,
    pub(crate) batches: Batches,
    pub(crate) verifier: PaymentVerifier,
    pub(crate) metrics: Metrics,
}

impl Spending {
    /// Verifies a ticket and records it. Durable before the answer.
    ///
    /// # Errors
    /// When nothing can be said about the ticket; the error tells whether it may have been recorded.
    pub(crate) async fn verify_ticket(&self, body: VerifyEcashTicketBody) -> ApiResult<Verdict> {
        let VerifyEcashTicketBody { mut credential, gateway_cosmos_addr: asker, payee_statement } = body;
        // Boxed: it is large and rarely waits.
        credential.epoch_id = Box::pin(self.memory.verifying_epoch(credential.epoch_id, credential.spend_date)).await?;
        self.context.require_signer_of(credential.epoch_id)?;
        if asker.is_empty() || asker.len() > 128 {
            return Err(ApiError::refused(ErrorCode::Malformed, "gateway_cosmos_addr must be the provider's account")
                .with_consumed(Consumed::No));
        }
        let provider = *credential.pay_info.provider();
        let mut is_proven = !credential.payment.zk_proof.responses_r_k.is_empty();
        let serial = credential.payment.serial_numbers().first().copied();
        let (mut verdict, payee) = self.record_ticket(credential, &asker).await?;
        // The payment on record is the one that is paid for.
        if let (Err(TicketRejection::ReplayedTicket), Some(serial)) = (&verdict.verified, serial) {
            is_proven = self.storage.recorded(&[serial]).await?.get(&serial).map_or(is_proven, |known| known.is_proven);
        }
        if matches!(verdict.verified, Ok(()) | Err(TicketRejection::ReplayedTicket)) {
            let mut standing = self.payees.of_ticket(&provider, payee, payee_statement, &asker).await;
            if !is_proven {
                standing.payable = Payable::NoCoinIndexProof;
            }
            verdict.standing = Some(standing);
        }
        Ok(verdict)
    }

    /// The verdict on a ticket, and who is paid for the payment on record.
    async fn record_ticket(
        &self,
        credential: CredentialSpendingData,
        asker: &str,
    ) -> ApiResult<(Verdict, Option<Payee>)> {
        let now = self.context.now().await;
        if credential.payment.spend_value != 1 {
            return Ok((refused(TicketRejection::MultipleTickets, Consumed::No), None));
        }
        // A payment without any is refused by its shape.
        let serial = credential.payment.serial_numbers().first().copied().unwrap_or([0; 48]);
        // Most tickets are new, and the database need not be asked. It has the last word when the ticket is stored.
        let (shards, fingerprint) = (&self.spent_tickets.shards, fingerprint(&serial));
        let known = if shards.is_on_record(fingerprint) { self.storage.spending(&serial).await? } else { None };
        let admitted = self.verifier.admit(credential, now, known.as_ref().map(|known| &known.data));
        let admitted = match admitted {
            Ok(admitted) => admitted,
            Err(rejection) => {
                let payee = known.and_then(|known| known.payee);
                return Ok((self.verdict(rejection, None, now).await?, payee));
            }
        };
        let presented = admitted.data().clone();
        let (admitted, verified) =
            self.batches.verify(admitted).await.map_err(|busy| ApiError::from(busy).with_consumed(Consumed::No))?;
        let is_new = verified.is_ok() && known.is_none();
        let elsewhere = if is_new { Box::pin(self.memory.accepted_elsewhere(&presented)).await? } else { Ok(None) };
        // Held until the ticket is on record.
        let _inquiry = match elsewhere {
            Ok(inquiry) => inquiry,
            Err(rejection) => {
                self.metrics.tickets.with_label_values(&["elsewhere"]).inc();
                return Ok((refused(rejection, Consumed::Yes), None));
            }
        };
        let (mut earlier, mut payee) = (None, None);
        if verified.is_ok() {
            let presenter = self.memory.kind.counts_tickets().then(|| asker.to_owned());
            let stored =
                self.storage.store_presented(TicketRecord { serial, data: presented.clone(), now }, presenter).await;
            match stored.map_err(|error| ApiError::from(error).with_consumed(Consumed::Unknown))? {
                SpendOutcome::Stored { position, payee: stated } => {
                    shards.append(presented.spend_date, position, fingerprint);
                    payee = stated;
                }
                SpendOutcome::Earlier(known) => (earlier, payee) = (Some(known.data), known.payee),
            }
        }
        let verdict = match conclude(admitted, verified, earlier) {
            Ok(accepted) => {
                self.metrics.tickets.with_label_values(&["accepted"]).inc();
                tracing::debug!(ticket_type = %accepted.ticket_type, "accepted a ticket");
                Verdict { verified: Ok(()), consumed: Consumed::Yes, standing: None }
            }
            Err(rejection) => self.verdict(rejection, Some(presented), now).await?,
        };
        Ok((verdict, payee))
    }

    /// What a rejection means on the wire; a double spend is kept as evidence first.
    async fn verdict(
        &self,
        rejection: Rejection,
        presented: Option<CredentialSpendingData>,
        now: i64,
    ) -> ApiResult<Verdict> {
        self.metrics.tickets.with_label_values(&[label(&rejection)]).inc();
        let verdict = match rejection {
            Rejection::MultipleTickets(_) => refused(TicketRejection::MultipleTickets, Consumed::No),
            Rejection::InvalidSpentDate { today, yesterday, received } => {
                refused(TicketRejection::InvalidSpentDate { today, yesterday, received }, Consumed::No)
            }
            Rejection::ReplayedTicket => refused(TicketRejection::ReplayedTicket, Consumed::Yes),
            Rejection::DoubleSpend { public_key, earlier } => {
                if let Some(presented) = presented {
                    // Boxed: it holds several payments, and every ticket that waits would keep room for them.
                    Box::pin(self.find_double_spender(public_key, *earlier, presented, now)).await?;
                }
                refused(TicketRejection::DoubleSpend, Consumed::Yes)
            }
            Rejection::UnknownEpoch(epoch_id) => {
                return Err(ApiError::refused(
                    ErrorCode::UnknownEpoch,
                    format!("this signer has no key of epoch {epoch_id} to verify with: ask the others"),
                )
                .with_consumed(Consumed::No));
            }
            Rejection::InvalidTicket(error) => {
                tracing::debug!(%error, "an invalid ticket");
                refused(TicketRejection::InvalidTicket, Consumed::No)
            }
            // Signers demand neither a provider nor a time.
            Rejection::WrongProvider | Rejection::OutsideWindow(_) => {
                refused(TicketRejection::InvalidTicket, Consumed::No)
            }
        };
        Ok(verdict)
    }

    /// Looks for whoever spent a ticket again; `first` is its payment on record, `named` the key that both give.
    ///
    /// That key need not be anybody's. Ticketbooks of two keys that share their wallet secret have the same tickets, and
    /// two payments of different keys give a third one, another for every payment info. So only keys that have bought a
    /// ticketbook are accused, one for each ticket, and every further payment is compared with the first two: as soon as a
    /// key pays twice with a ticket, it is named.
    ///
    /// Once the first payment is erased, no key is named, and it takes two further payments to find one.
    ///
    /// The shared key is never accused, whether the network has adopted it or not: anybody can spend under it. Its second
    /// payment is not kept.
    async fn find_double_spender(
        &self,
        named: Option<PublicKeyUser>,
        first: CredentialSpendingData,
        presented: CredentialSpendingData,
        now: i64,
    ) -> ApiResult<()> {
        let is_shared = |key: &PublicKeyUser| key.to_base58() == SHARED_PUBLIC_KEY;
        if named.as_ref().is_some_and(is_shared) {
            return Ok(());
        }
        let Some(serial) = presented.payment.serial_numbers().first().copied() else { return Ok(()) };
        let Contest::Second(second) = self.storage.contest(serial, &presented).await? else { return Ok(()) };
        let again = match identify(&second.payment, &second.pay_info, &presented.payment, &presented.pay_info) {
            Ok(Identification::DoubleSpender(key)) => Some(key),
            // What was presented is the second payment itself.
            Ok(Identification::DuplicatePayInfo(_)) | Err(_) => None,
        };
        for (key, earlier) in [(named, first), (again, *second)] {
            let Some(key) = key.filter(|key| !is_shared(key)) else { continue };
            if !self.storage.has_bought(&key.to_bytes()).await? {
                tracing::info!(
                    public_key = key.to_base58(),
                    "a double spend identifies a key with no recorded purchase"
                );
                continue;
            }
            let record = DoubleSpendRecord {
                serial: Some(serial),
                public_key: key.to_base58(),
                evidence: [earlier.to_bytes(), presented.to_bytes()],
                detected_at: now,
            };
            if self.storage.record_double_spend(record).await? {
                self.metrics.double_spenders.inc();
                tracing::warn!(public_key = key.to_base58(), "a user spent a ticket twice");
            }
        }
        Ok(())
    }
}

fn refused(rejection: TicketRejection, consumed: Consumed) -> Verdict {
    Verdict { verified: Err(rejection), consumed, standing: None }
}

fn label(rejection: &Rejection) -> &'static str {
    match rejection {
        Rejection::MultipleTickets(_) => "multiple",
        Rejection::InvalidSpentDate { .. } => "date",
        Rejection::ReplayedTicket => "replayed",
        Rejection::DoubleSpend { .. } => "double-spend",
        Rejection::InvalidTicket(_) | Rejection::WrongProvider | Rejection::OutsideWindow(_) => "invalid",
        Rejection::UnknownEpoch(_) => "unknown-epoch",
    }
}
