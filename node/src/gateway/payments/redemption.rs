//! Redemption on upstream's ecash contract, which counts tickets and pays nothing (`docs/protocol/payouts.md` §3.3).

use nym_api_requests::KeyGeneration;
use nym_api_requests::ecash::BatchRedeemTicketsBody;
use nym_ecash::SerialNumber;
use nyxd_client::ClientError;
use tokio::time::sleep;

use super::Payments;

/// Looks at a proposal before it is left to expire, about four minutes in all.
const LOOKS: u32 = 10;

impl Payments {
    /// Whether the network has upstream's contract. A gateway that has ever had a payee knows that it has not, whatever an
    /// endpoint says, since no contract is migrated back.
    pub(super) async fn is_on_upstream(&self) -> Result<bool, ClientError> {
        let has_had_payee = self.ledger.lock().account.payee.is_some();
        Ok(!has_had_payee && self.provider.quorum().ecash.is_upstream().await?)
    }

    /// Settles the confirmed tickets once a day. There is one attempt for each, because a second would only cost fees.
    pub(super) async fn redeem(&self, now: i64, has_funds: bool) {
        let serials = self.ledger.lock().due_for_redemption(now);
        let Some(generation) = self.keys.in_service().filter(|_| !serials.is_empty()) else { return };
        if has_funds {
            match self.request_redemption(&serials, &generation).await {
                Ok(true) => {
                    tracing::info!(tickets = serials.len(), "tickets redeemed; this network pays nothing for them")
                }
                Ok(false) => tracing::warn!("too few signers voted for a redemption; it would have paid nothing"),
                Err(error) => tracing::warn!(%error, "a redemption failed; it would have paid nothing"),
            }
        }
        // Upstream's signers refuse a batch with any ticket from before their last vote, so later ones are settled too.
        self.ledger.lock().settle_confirmed(now);
    }

    /// Returns whether the proposal was executed.
    async fn request_redemption(
        &self,
        serials: &[SerialNumber],
        generation: &KeyGeneration,
    ) -> Result<bool, ClientError> {
        let quorum = self.provider.quorum();
        let (tickets, account) = (u16::try_from(serials.len()).unwrap_or(u16::MAX), quorum.ecash.ledger().address());
        let serials = serials.iter().map(|serial| serial.to_vec()).collect();
        let mut batch = BatchRedeemTicketsBody::new(serials, 0, account.to_string());
        batch.proposal_id = quorum.ecash.request_redemption(&batch.commitment(), tickets).await?.0;
        let mut silent = generation.signers.clone();
        for look in 0..LOOKS {
            sleep(self.pace.backoff(look)).await;
            match quorum.multisig.proposal(batch.proposal_id).await?.status {
                cw3::Status::Executed => return Ok(true),
                cw3::Status::Passed => return quorum.multisig.execute_proposal(batch.proposal_id).await.map(|_| true),
                cw3::Status::Rejected => break,
                cw3::Status::Pending | cw3::Status::Open => {}
            }
            let mut answers = self.provider.ask_for_votes(batch.clone(), &silent).await?.into_iter();
            silent.retain(|_| answers.next().is_some_and(|answer| answer.is_err()));
        }
        Ok(false)
    }
}
