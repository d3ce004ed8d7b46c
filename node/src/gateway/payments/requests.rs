//! Getting a batch's request onto the chain (`docs/protocol/payouts.md` §3).

use std::collections::BTreeSet;

use cosmwasm_std::Timestamp;
use nym_api_requests::KeyGeneration;
use nym_api_requests::payouts::Proposed;
use nym_ecash::SerialNumber;
use sha2::{Digest, Sha256};
use tokio::time::sleep;

use super::Payments;
use super::payouts::Obstacle;
use crate::gateway::ledger::SignerId;

/// Looks for a request that a signer says it has sent, because the gateway's endpoint may be a block behind. The pauses total 8 s.
const LOOKS: u32 = 6;

impl Payments {
    /// Has a signer send the request, and returns a proposal that the chain shows with the right terms. Signers that are
    /// `responsive` are asked first. Safe to repeat: a proposal has no effect until it is approved.
    pub(super) async fn propose_through_signer(
        &self,
        serials: &[SerialNumber],
        served_by: Option<Timestamp>,
        generation: &KeyGeneration,
        responsive: &BTreeSet<SignerId>,
    ) -> Result<Proposed, Obstacle> {
        let provider = self.claimant();
        let mut signers: Vec<_> = generation.signers.iter().collect();
        // Another order for each batch spreads the fees.
        let salted = Sha256::new().chain_update(serials.as_flattened());
        signers.sort_by_cached_key(|signer| {
            (!responsive.contains(&SignerId::of(&signer.owner)), salted.clone().chain_update(&signer.owner).finalize())
        });
        // An answer may have been lost, or the database restored.
        for signer in &signers {
            if let Ok(Some(proposed)) = provider.find_proposal(serials, served_by, signer).await {
                return Ok(proposed);
            }
        }
        let mut reasons = Vec::new();
        for signer in signers {
            let sent = provider.propose_through(serials, served_by, signer).await;
            for look in 0..if sent.is_ok() { LOOKS } else { 1 } {
                if look > 0 {
                    sleep(self.pace.backoff(look - 1)).await;
                }
                if let Ok(Some(proposed)) = provider.find_proposal(serials, served_by, signer).await {
                    return Ok(proposed);
                }
            }
            let reason = sent.map_or_else(|error| error.to_string(), |()| "the chain shows no such request".to_owned());
            reasons.push(format!("{}: {reason}", signer.owner));
        }
        reasons.sort();
        Err(Obstacle::NotSent(reasons))
    }

    /// Sends the request from the gateway's own account, if that has money.
    pub(super) async fn propose_itself(
        &self,
        serials: &[SerialNumber],
        served_by: Option<Timestamp>,
    ) -> Option<Proposed> {
        self.ledger.lock().account.balance.as_ref().filter(|balance| !balance.amount.is_zero())?;
        let proposed = self.claimant().propose_batch(serials, served_by).await;
        proposed.inspect_err(|error| tracing::debug!(%error, "the own account cannot request the payout")).ok()
    }
}
