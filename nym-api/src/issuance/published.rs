//! What a signer publishes about itself and the ticketbooks it issued (`docs/protocol/nym-api.md` §7.3).
//!
//! A caller without the token learns only of ticketbooks that have expired. A live list would name the deposit of a request that a
//! relay has just passed on.

use std::sync::Arc;

use nym_api_requests::issued::{
    CommitedDeposit, ExpirationCount, IssuanceCount, IssuedTicketbooksChallengeCommitmentResponseBody,
    IssuedTicketbooksCount, IssuedTicketbooksCountResponse, IssuedTicketbooksDataResponseBody,
    IssuedTicketbooksForCountResponse, IssuedTicketbooksForResponseBody, IssuedTicketbooksOnCountResponse,
    IssuedTicketbooksRequestBody, SignerStatusBody,
};
use nym_api_requests::{ErrorCode, SignedMessage};
use nym_ecash::EcashDay;
use nym_files::format_time;

use super::Issuance;
use crate::error::{ApiError, ApiResult};
use crate::workers::Caller;

/// Deposits in one page of a date's list, 3 MiB of JSON.
const DEPOSITS_PER_PAGE: usize = 1 << 16;

impl Issuance {
    pub(crate) async fn issued_count(
        &self,
        page: u32,
        per_page: u32,
        caller: &Caller,
    ) -> ApiResult<IssuedTicketbooksCountResponse> {
        self.context.require_signer()?;
        let offset = u64::from(page) * u64::from(per_page);
        let issued = self
            .storage
            .issued_counts(offset, per_page, self.first_hidden(caller).await?)
            .await?
            .into_iter()
            .map(|row| IssuedTicketbooksCount {
                issuance_date: row.issuance,
                expiration_date: row.expiration,
                count: row.count,
            })
            .collect();
        Ok(IssuedTicketbooksCountResponse { issued })
    }

    pub(crate) async fn issued_count_for(
        &self,
        expiration: EcashDay,
        caller: &Caller,
    ) -> ApiResult<IssuedTicketbooksForCountResponse> {
        self.context.require_signer()?;
        self.check_visible(expiration, caller).await?;
        let rows = self.storage.issued_counts_for(expiration).await?;
        Ok(IssuedTicketbooksForCountResponse {
            expiration_date: expiration,
            total: rows.iter().map(|row| row.count).sum(),
            issued: rows.iter().map(|row| IssuanceCount { issuance_date: row.issuance, count: row.count }).collect(),
        })
    }

    pub(crate) async fn issued_count_on(
        &self,
        issuance: EcashDay,
        caller: &Caller,
    ) -> ApiResult<IssuedTicketbooksOnCountResponse> {
        self.context.require_signer()?;
        let hidden = self.first_hidden(caller).await?;
        let mut rows = self.storage.issued_counts_on(issuance).await?;
        rows.retain(|row| hidden.is_none_or(|first| row.expiration < first));
        Ok(IssuedTicketbooksOnCountResponse {
            issuance_date: issuance,
            total: rows.iter().map(|row| row.count).sum(),
            issued: rows
                .iter()
                .map(|row| ExpirationCount { expiration_date: row.expiration, count: row.count })
                .collect(),
        })
    }

    /// The commitment to the ticketbooks of a date, with a page of deposits from a leaf on, or else with all of them.
    /// Upstream's rewarder reads no pages, and bans a signer whose list is shorter than its tree.
    pub(crate) async fn issued_for(
        self: &Arc<Self>,
        expiration: EcashDay,
        from: Option<u64>,
        caller: &Caller,
    ) -> ApiResult<SignedMessage<IssuedTicketbooksForResponseBody>> {
        self.context.require_signer()?;
        self.check_published(expiration, caller).await?;
        let limit = from.map_or(usize::MAX, |_| DEPOSITS_PER_PAGE);
        let (issuance, from) = (self.clone(), usize::try_from(from.unwrap_or(0)).unwrap_or(usize::MAX));
        let sign = move || {
            let commitment = issuance.commitments.of(expiration, from, limit);
            let deposits = commitment.deposits.into_iter().zip(from..);
            let body = IssuedTicketbooksForResponseBody {
                expiration_date: expiration,
                deposits: deposits
                    .map(|(deposit_id, merkle_index)| CommitedDeposit { deposit_id, merkle_index })
                    .collect(),
                merkle_root: commitment.root.map(hex::encode),
            };
            SignedMessage::sign(body, &issuance.context.identity)
        };
        Ok(caller.workers.run(sign).await?)
    }

    pub(crate) async fn challenge(
        self: &Arc<Self>,
        request: SignedMessage<IssuedTicketbooksRequestBody>,
        caller: &Caller,
    ) -> ApiResult<SignedMessage<IssuedTicketbooksChallengeCommitmentResponseBody>> {
        self.context.require_signer()?;
        let IssuedTicketbooksRequestBody { expiration_date, deposits } = &request.body;
        self.check_published(*expiration_date, caller).await?;
        if deposits.is_empty() {
            return Err(ApiError::refused(ErrorCode::Malformed, "a challenge must list at least one deposit"));
        }
        let (issuance, expiration_date) = (self.clone(), *expiration_date);
        let sign = move || -> ApiResult<_> {
            let proof = issuance.commitments.prove(expiration_date, &request.body.deposits);
            let body = IssuedTicketbooksChallengeCommitmentResponseBody {
                expiration_date,
                original_request: request,
                max_data_response_size: issuance.settings.maximum_size_of_data_request,
                merkle_proof: proof.map_err(|error| ApiError::refused(ErrorCode::Malformed, error.to_string()))?,
            };
            Ok(SignedMessage::sign(body, &issuance.context.identity))
        };
        caller.workers.run(sign).await?
    }

    pub(crate) async fn issued_data(
        &self,
        request: SignedMessage<IssuedTicketbooksRequestBody>,
        caller: &Caller,
    ) -> ApiResult<SignedMessage<IssuedTicketbooksDataResponseBody>> {
        self.context.require_signer()?;
        let limit = self.settings.maximum_size_of_data_request;
        let IssuedTicketbooksRequestBody { expiration_date, deposits } = &request.body;
        self.check_visible(*expiration_date, caller).await?;
        if deposits.len() > limit {
            return Err(ApiError::refused(
                ErrorCode::Malformed,
                format!("{} deposits requested, but the limit is {limit}", deposits.len()),
            ));
        }
        let ticketbooks = self.storage.issued_ticketbooks(*expiration_date, deposits).await?;
        let body = IssuedTicketbooksDataResponseBody {
            expiration_date: *expiration_date,
            partial_ticketbooks: ticketbooks.into_iter().map(|book| (book.deposit_id, book)).collect(),
            original_request: request,
        };
        Ok(SignedMessage::sign(body, &self.context.identity))
    }

    pub(crate) async fn signer_status(&self) -> ApiResult<SignedMessage<SignerStatusBody>> {
        let service = self.context.generations.in_service();
        let own = service.as_ref().is_some_and(|generation| generation.own.is_some());
        // This account is listed, whether or not the key to its share is here.
        let account = self.chain.ledger().sender().map(AsRef::as_ref);
        let listed = service.as_ref().is_some_and(|generation| {
            generation.public.signers.iter().any(|signer| Some(signer.owner.as_str()) == account)
        });
        let body = SignerStatusBody {
            current_time: format_time(self.context.now().await),
            dkg_ecash_epoch_id: service.map_or(0, |generation| generation.epoch_id()),
            signer_disabled: !self.context.is_enabled || self.context.health.is_impaired(),
            is_ecash_signer: own || listed,
            has_signing_keys: own,
        };
        Ok(SignedMessage::sign(body, &self.context.identity))
    }

    /// The first expiration date that is hidden from a caller.
    async fn first_hidden(&self, caller: &Caller) -> ApiResult<Option<EcashDay>> {
        if caller.has_token { Ok(None) } else { self.context.today().await.map(Some) }
    }

    /// It refuses, because an empty answer would be a false statement with this signer's signature.
    async fn check_visible(&self, expiration: EcashDay, caller: &Caller) -> ApiResult<()> {
        if self.first_hidden(caller).await?.is_some_and(|first| expiration >= first) {
            return Err(ApiError::refused(
                ErrorCode::DateOutOfRange,
                format!(
                    "ticketbooks are published after their expiration date: ask when {expiration} is over in UTC, or send the operator's token"
                ),
            ));
        }
        Ok(())
    }

    /// Commitments exist from two days before today to two days after the latest date on sale.
    async fn check_published(&self, expiration: EcashDay, caller: &Caller) -> ApiResult<()> {
        let today = self.context.today().await?;
        let earliest = today.minus_days(self.settings.issued_ticketbooks_retention_period_days);
        let latest = today.default_expiration().and_then(|date| date.plus_days(2));
        match (earliest, latest) {
            (Ok(earliest), Ok(latest)) if expiration < earliest || expiration > latest => Err(ApiError::refused(
                ErrorCode::DateOutOfRange,
                format!("the expiration date {expiration} is not between {earliest} and {latest}"),
            )),
            _ => self.check_visible(expiration, caller).await,
        }
    }
}
