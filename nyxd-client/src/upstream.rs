//! Tells upstream's contracts from ours. All programs decide that here.
//!
//! Each check is one query that only our contract has. Its answer changes only when the contract is migrated. A refusal is not
//! proved, so `true` must never lead to anything that gives away money.

use nym_dkg_contract::types::KeyGeneration;

use crate::dkg::Dkg;
use crate::ecash::Ecash;
use crate::mixnet::Mixnet;
use crate::{ClientError, Ledger};

/// Epochs before the current one whose keys are accepted on upstream's DKG contract, which does not say when keys end.
const EARLIER_EPOCHS: u64 = 2;

#[allow(clippy::missing_errors_doc, reason = "they all fail alike; the type's documentation says how")]
impl<L: Ledger> Mixnet<L> {
    /// Whether this is upstream's contract, which keeps no digest and takes no approvals.
    pub async fn is_upstream(&self) -> Result<bool, ClientError> {
        is_unknown(self.totals().await)
    }
}

#[allow(clippy::missing_errors_doc, reason = "they all fail alike; the type's documentation says how")]
impl<L: Ledger> Ecash<L> {
    /// Whether this is upstream's contract, which counts redeemed tickets and pays nothing for them.
    pub async fn is_upstream(&self) -> Result<bool, ClientError> {
        is_unknown(self.pool().await)
    }
}

#[allow(clippy::missing_errors_doc, reason = "they all fail alike; the type's documentation says how")]
impl<L: Ledger> Dkg<L> {
    /// Whether this is upstream's contract, which has no keys in service while a ceremony runs.
    pub async fn is_upstream(&self) -> Result<bool, ClientError> {
        is_unknown(self.key_generations().await)
    }

    /// The keys in service and the earlier ones that are still accepted, on either kind of contract. Signers must use
    /// [`Dkg::key_generations`] instead: an endpoint that feigns upstream's contract would bring revoked keys back.
    pub async fn accepted_keys(&self) -> Result<(Option<KeyGeneration>, Vec<KeyGeneration>), ClientError> {
        match self.key_generations().await {
            Err(error) if error.is_unknown_message() => {}
            listed => return listed.map(|listed| (listed.in_service, listed.outgoing)),
        }
        let current = self.current_epoch().await?;
        let generation = async |epoch_id: u64| {
            Ok::<_, ClientError>(self.threshold(epoch_id).await?.map(|threshold| KeyGeneration {
                epoch_id,
                threshold,
                verified_keys: current.state_progress.verified_keys,
                resharing: false,
                in_service_since: cosmwasm_std::Timestamp::default(),
                retired_at: None,
                usable_until: (epoch_id < current.epoch_id).then_some(cosmwasm_std::Timestamp::from_nanos(u64::MAX)),
            }))
        };
        let mut earlier = Vec::new();
        for epoch_id in (current.epoch_id.saturating_sub(EARLIER_EPOCHS)..current.epoch_id).rev() {
            earlier.extend(generation(epoch_id).await?);
        }
        Ok((if current.state.is_in_progress() { generation(current.epoch_id).await? } else { None }, earlier))
    }
}

fn is_unknown<T>(answer: Result<T, ClientError>) -> Result<bool, ClientError> {
    match answer {
        Err(error) if error.is_unknown_message() => Ok(true),
        answer => answer.map(|_| false),
    }
}
