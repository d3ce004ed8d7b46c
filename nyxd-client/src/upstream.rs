//! Tells upstream's contracts from ours. All programs decide that here.
//!
//! Upstream's have the names and version numbers of our first releases, so a storage key that only ours write decides. Our first
//! contracts lack some of these keys, and are recognised by a query that they answer. A refusal is not proved, so `true` must never
//! lead to anything that gives away money.

use cosmwasm_std::Timestamp;
use futures::TryStreamExt as _;
use nym_dkg_contract::msg::{KeyGenerationsResponse, QueryMsg, RunningCeremony};
use nym_dkg_contract::types::{ContractVKShare, Epoch, KeyGeneration};
use serde::Deserialize;

use crate::dkg::Dkg;
use crate::ecash::Ecash;
use crate::mixnet::Mixnet;
use crate::{ClientError, Contract, Ledger};

/// Generations whose keys are accepted on upstream's DKG contract, which does not say when keys end.
const ACCEPTED_GENERATIONS: usize = 3;
/// Epochs that are searched for them. Each failed ceremony leaves one without keys.
const SEARCHED_EPOCHS: usize = 32;

/// What upstream's DKG contract adds to its current epoch, once a ceremony has ended under its code of September 2026 or later.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Deserialize)]
pub struct UpstreamKeys {
    /// The epoch whose keys sign, also while a ceremony runs.
    pub keys_in_service: Option<u64>,
    /// The one whose keys they have replaced.
    pub outgoing_keys: Option<u64>,
    /// When that was; `None` while a ceremony runs.
    pub ceremony_concluded_at: Option<Timestamp>,
}

#[allow(clippy::missing_errors_doc, reason = "they all fail alike; the type's documentation says how")]
impl<L: Ledger> Mixnet<L> {
    /// Whether this is upstream's contract, which keeps no digest and takes no approvals.
    pub async fn is_upstream(&self) -> Result<bool, ClientError> {
        lacks(self, nym_mixnet_contract::state::TOTALS.as_slice(), self.totals()).await
    }
}

#[allow(clippy::missing_errors_doc, reason = "they all fail alike; the type's documentation says how")]
impl<L: Ledger> Ecash<L> {
    /// Whether this is upstream's contract, which counts redeemed tickets and pays nothing for them.
    pub async fn is_upstream(&self) -> Result<bool, ClientError> {
        lacks(self, nym_ecash_contract::state::UNRECORDED_WORTH.as_slice(), self.pool()).await
    }
}

#[allow(clippy::missing_errors_doc, reason = "they all fail alike; the type's documentation says how")]
impl<L: Ledger> Dkg<L> {
    /// Whether this is upstream's contract, whose signers issue nothing while a ceremony runs.
    pub async fn is_upstream(&self) -> Result<bool, ClientError> {
        lacks(self, nym_dkg_contract::state::RULES.as_slice(), self.key_generations()).await
    }

    /// The keys in service and the earlier ones that are still accepted, on either kind of contract. Signers must use
    /// [`Dkg::key_generations`] instead: an endpoint that feigns upstream's contract would bring revoked keys back.
    pub async fn accepted_keys(&self) -> Result<(Option<KeyGeneration>, Vec<KeyGeneration>), ClientError> {
        let mut listed = match self.key_generations().await {
            Err(ClientError::Chain(_)) if self.is_upstream().await? => {
                self.upstream_generations(&self.current_epoch().await?).await?
            }
            listed => return listed.map(|listed| (listed.in_service, listed.outgoing)),
        };
        // Signers of the releases whose contract does not name the keys sign nothing during a ceremony.
        if listed.ceremony.is_some() && self.upstream_keys().await?.keys_in_service.is_none() {
            listed.outgoing.splice(..0, listed.in_service.take().map(outgoing));
        }
        Ok((listed.in_service, listed.outgoing))
    }

    /// What only upstream's newer contract says of its keys. Others say nothing.
    #[doc(hidden)]
    pub async fn upstream_keys(&self) -> Result<UpstreamKeys, ClientError> {
        self.ask(&QueryMsg::GetCurrentEpochState {}).await
    }

    /// What our contract would say, from upstream's. Unless that names it, the latest epoch with enough verified shares is in service.
    pub(crate) async fn upstream_generations(&self, current: &Epoch) -> Result<KeyGenerationsResponse, ClientError> {
        let mut generations = Vec::new();
        let (epoch_id, state, deadline) = (current.epoch_id, current.state, current.deadline);
        // A forced reset can leave an epoch whose shares were verified, and never in service.
        let named = if state.is_in_progress() { Some(epoch_id) } else { self.upstream_keys().await?.keys_in_service };
        for epoch_id in (0..named.map_or(epoch_id, |named| named.saturating_add(1))).rev().take(SEARCHED_EPOCHS) {
            let Some(threshold) = self.threshold(epoch_id).await? else { continue };
            let shares: Vec<ContractVKShare> = self.verification_keys(epoch_id).try_collect().await?;
            let verified_keys = u32::try_from(shares.iter().filter(|share| share.verified).count()).unwrap_or(0);
            if u64::from(verified_keys) >= threshold.max(1) {
                generations.push(KeyGeneration {
                    epoch_id,
                    threshold,
                    verified_keys,
                    resharing: false,
                    in_service_since: Timestamp::default(),
                    retired_at: None,
                    usable_until: None,
                });
            }
            if generations.len() == ACCEPTED_GENERATIONS {
                break;
            }
        }
        let mut generations = generations.into_iter();
        Ok(KeyGenerationsResponse {
            in_service: generations.next(),
            outgoing: generations.map(outgoing).collect(),
            ceremony: state.resharing().map(|_| RunningCeremony { epoch_id, state, deadline }),
            retry: None,
        })
    }
}

fn outgoing(generation: KeyGeneration) -> KeyGeneration {
    KeyGeneration { usable_until: Some(Timestamp::from_nanos(u64::MAX)), ..generation }
}

/// Whether the contract has no such key and refuses the query, in whatever words.
async fn lacks<M, T>(
    contract: &Contract<M, impl Ledger>,
    key: &[u8],
    query: impl Future<Output = Result<T, ClientError>>,
) -> Result<bool, ClientError> {
    if !contract.ledger().stored(contract.address(), key).await?.is_empty() {
        return Ok(false);
    }
    match query.await {
        Err(ClientError::Chain(failure)) if !failure.concerns_node() && !failure.is_out_of_gas() => Ok(true),
        answer => answer.map(|_| false),
    }
}
