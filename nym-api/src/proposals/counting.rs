//! Votes on upstream's redemptions, which count tickets and pay nothing (`docs/protocol/signer-memory.md` §9). They claim no ticket,
//! so whoever presents one first cannot spoil its payout after a migration.

use cw3::Vote;
use nym_api_requests::ErrorCode;
use nym_api_requests::ecash::BatchRedeemTicketsBody;

use super::Proposals;
use super::redemption::{BATCH_WINDOW, check_proposal, distinct_serials};
use crate::chain::Proposal;
use crate::error::{ApiError, ApiResult};

impl Proposals {
    /// Votes, once a day for an account, if it has presented all the tickets here since the last such vote.
    pub(super) async fn count(&self, body: &BatchRedeemTicketsBody, proposal: &Proposal) -> ApiResult<()> {
        let refused = |reason: &str| Err(ApiError::refused(ErrorCode::Redemption, reason));
        let (account, serials) = (&body.gateway_cosmos_addr, distinct_serials(body)?);
        check_proposal(proposal, body, &BatchRedeemTicketsBody::digest(&body.included_serial_numbers))?;
        if proposal.voted || !proposal.open {
            return Ok(());
        }
        let (now, last) = (self.context.now().await, self.storage.last_count(account).await?);
        if last.is_some_and(|last| now < last.saturating_add(BATCH_WINDOW)) {
            return refused("this account has redeemed tickets in the last 24 hours");
        }
        if !self.storage.has_presented(account, &serials, last.unwrap_or(0)).await? {
            return refused("this account has not had all these tickets verified here since its last redemption");
        }
        self.chain.contracts.multisig.vote_many(&[(proposal.id, Vote::Yes)]).await?;
        self.metrics.redemptions.inc();
        Ok(self.storage.note_count(account.clone(), now).await?)
    }
}
