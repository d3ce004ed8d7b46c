//! What a provider asks before it proposes a payout (`docs/protocol/nym-api.md` §7.10).

use std::collections::{BTreeSet, HashMap};

use ed25519_dalek::VerifyingKey;
use nym_api_requests::payouts::{
    Delay, MAX_QUERY, PAYABLE_DAYS, TicketVerdict, UnpaidQuery, UnpaidTickets, Verdicts, VerdictsQuery,
};
use nym_api_requests::{ErrorCode, SignedMessage};
use nym_ecash::SerialNumber;
use serde::Serialize;

use super::Proposals;
use super::redemption::BATCH_WINDOW;
use crate::error::{ApiError, ApiResult};
use crate::memory::EarlierVotes;
use crate::storage::{Stated, Terms};

/// Most proposals that are looked up on the chain in each step of a query.
const LOOKUPS: usize = 32;

impl Proposals {
    /// Says of each ticket whether this signer would vote for it now.
    pub(crate) async fn verdicts(&self, query: SignedMessage<VerdictsQuery>) -> ApiResult<Verdicts> {
        let provider = query.body.payee_statement.provider;
        require_signature(&query, &provider)?;
        let VerdictsQuery { payee_statement, serial_numbers: serials, .. } = query.body;
        if self.storage.stated_payee(&provider).await? == Stated::Unknown {
            let tickets = vec![TicketVerdict::Unknown; serials.len()];
            return Ok(Verdicts { tickets, takes_small_batch: true, served_by: Vec::new() });
        }
        let mut terms = self.terms_of(provider, payee_statement.account.clone()).await?;
        // A refused statement shows in the verdicts.
        if let Err(error) = self.payees.state(payee_statement).await
            && error.code != ErrorCode::PayeeStatement
        {
            return Err(error);
        }
        self.update_claims(&serials, &terms).await?;
        let mut elsewhere = HashMap::new();
        // A former signer only reports its own records.
        if let Ok(generation) = self.context.require_signer() {
            self.memory.confirm(&generation).await?;
            self.memory.memory_of(&generation).await?;
            elsewhere = self.confirm_unpaid(&serials, &mut terms).await?;
        }
        let (proposals, mut outcomes) = (BTreeSet::from_iter(elsewhere.values().copied()), HashMap::new());
        for id in proposals.into_iter().take(LOOKUPS) {
            if let Some(proposal) =
                self.chain.proposal(id).await.ok().flatten().filter(|proposal| !proposal.is_rejected())
            {
                outcomes
                    .insert(id, if proposal.executed { TicketVerdict::Paid(id) } else { TicketVerdict::Claimed(id) });
            }
        }
        let since = self.context.now().await.saturating_sub(BATCH_WINDOW);
        let takes_small_batch = self.storage.takes_small_batch(provider, since).await?;
        let records = self.storage.recorded(&serials).await?;
        let verdicts = serials.iter().map(|serial| match elsewhere.get(serial).and_then(|id| outcomes.get(id)) {
            Some(outcome) => *outcome,
            None => terms.verdict(serial, &records),
        });
        // Only its own provider learns when a ticket was spent.
        let own = |serial: &SerialNumber| records.get(serial).filter(|ticket| *ticket.pay_info.provider() == provider);
        let times = serials.iter().map(|serial| own(serial).map(|ticket| ticket.served_by)).collect();
        Ok(Verdicts { tickets: verdicts.collect(), takes_small_batch, served_by: times })
    }

    /// Lists the tickets that a provider can still be paid for, as far as this signer knows.
    pub(crate) async fn unpaid(&self, query: SignedMessage<UnpaidQuery>) -> ApiResult<UnpaidTickets> {
        require_signature(&query, &query.body.provider)?;
        let today = self.context.today().await?;
        let first = today.minus_days(PAYABLE_DAYS).unwrap_or(today);
        Ok(self.storage.unpaid(&query.body.provider, first, query.body.after).await?)
    }

    /// Asks other signers about tickets that predate this signer's voting records. Adds the unpaid ones to `terms`, and
    /// returns those that another proposal claims.
    pub(super) async fn confirm_unpaid(
        &self,
        serials: &[SerialNumber],
        terms: &mut Terms,
    ) -> ApiResult<HashMap<SerialNumber, u64>> {
        let records = self.storage.recorded(serials).await?;
        let unconfirmed: Vec<_> = records
            .iter()
            .filter(|(serial, _)| terms.verdict(serial, &records) == TicketVerdict::NotYet(Delay::Unconfirmed))
            .map(|(serial, ticket)| (*serial, ticket))
            .collect();
        let mut claimed = HashMap::new();
        for part in unconfirmed.chunks(MAX_QUERY) {
            let votes = self.memory.earlier_votes(part, terms.proposal).await?;
            for ((serial, _), votes) in part.iter().zip(&votes) {
                match votes {
                    EarlierVotes::None => terms.confirmed.extend([*serial]),
                    EarlierVotes::For(id) => claimed.extend([(*serial, *id)]),
                    EarlierVotes::Unknown => {}
                }
            }
            // Only a batch has several parts, and one such ticket decides it.
            if votes.iter().any(|votes| *votes != EarlierVotes::None) {
                break;
            }
        }
        Ok(claimed)
    }

    /// Records the outcome of proposals that claim these tickets.
    pub(super) async fn update_claims(&self, serials: &[SerialNumber], terms: &Terms) -> ApiResult<()> {
        let (records, mut proposals) = (self.storage.recorded(serials).await?, BTreeSet::new());
        for serial in serials {
            if let TicketVerdict::Claimed(id) = terms.verdict(serial, &records) {
                proposals.insert(id);
            }
        }
        for id in proposals.into_iter().take(LOOKUPS) {
            if let Err(error) = self.record_outcome(id).await {
                tracing::debug!(proposal = id, %error, "its tickets stay claimed");
            }
        }
        Ok(())
    }
}

pub(super) fn require_signature<T: Serialize>(query: &SignedMessage<T>, provider: &[u8; 32]) -> ApiResult<()> {
    if VerifyingKey::from_bytes(provider).is_ok_and(|key| query.is_signed_by(&key)) {
        return Ok(());
    }
    Err(ApiError::refused(ErrorCode::NodeSignature, "the request is not signed by the provider that it names"))
}
