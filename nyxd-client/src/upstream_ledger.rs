//! The queries that a signer needs of our contracts, answered from upstream's (`docs/protocol/signer-memory.md` §9).

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use cosmwasm_std::{Addr, Coin, CosmosMsg, WasmMsg};
use futures::{StreamExt as _, TryStreamExt as _};
use nym_dkg_contract::msg::{
    DealerProgress, DealingResponse, KeyGenerationsResponse, PagedCeremonyProgressResponse,
    PagedKeyGenerationsResponse, PagedKeySharesResponse, QueryMsg as DkgQuery,
};
use nym_dkg_contract::types::{ContractVKShare, DealerDetails, KeyShare};
use nym_ecash_contract::msg::{IssuanceStandingResponse, QueryMsg as EcashQuery};
use serde::Serialize;
use serde_json::Value;
use tokio::time::Instant;

use crate::dkg::Dkg;
use crate::ecash::Ecash;
use crate::multisig::Multisig;
use crate::{AccountId, Block, ClientError, Execution, Ledger, QuorumContracts, Terms, Transaction, parse_address};

/// After this long a contract is recognised again, because it may have been migrated.
const RECOGNITION_VALIDITY: Duration = Duration::from_secs(5);
/// Latest proposals that are searched for those about key shares. Gateways make proposals in between.
const SEARCHED_PROPOSALS: usize = 5000;

/// A chain whose ecash and DKG contracts may be upstream's. Queries to one of ours pass unchanged.
///
/// An endpoint that feigns upstream's contracts would hide revoked keys and withheld deposits, so a signer uses this only if its
/// operator says so.
#[derive(Debug)]
pub struct UpstreamLedger {
    ecash: Ecash<Arc<dyn Ledger>>,
    dkg: Dkg<Arc<dyn Ledger>>,
    multisig: Multisig<Arc<dyn Ledger>>,
    /// By contract, whether it is upstream's, and when that was read.
    recognised: Mutex<BTreeMap<String, (bool, Instant)>>,
    /// The generations as they were last read outside a ceremony. They change only with the epoch.
    settled: Mutex<Option<KeyGenerationsResponse>>,
}

impl UpstreamLedger {
    /// Over the ledger of these contracts.
    pub fn new(contracts: QuorumContracts<Arc<dyn Ledger>>) -> Self {
        let QuorumContracts { ecash, dkg, multisig, .. } = contracts;
        Self { ecash, dkg, multisig, recognised: Mutex::default(), settled: Mutex::default() }
    }

    async fn is_upstream(&self, contract: &AccountId) -> Result<bool, ClientError> {
        let recognised = || self.recognised.lock().unwrap_or_else(PoisonError::into_inner);
        let known = recognised().get(contract.as_ref()).copied();
        if let Some((is_upstream, _)) = known.filter(|(was, at)| !was || at.elapsed() < RECOGNITION_VALIDITY) {
            return Ok(is_upstream);
        }
        let is_upstream = if contract == self.dkg.address() {
            self.dkg.is_upstream().await?
        } else {
            self.ecash.is_upstream().await?
        };
        recognised().insert(contract.to_string(), (is_upstream, Instant::now()));
        Ok(is_upstream)
    }

    /// `None` for a query that upstream's contract has too. Each list comes as one page.
    async fn answer_as_dkg(&self, query: DkgQuery) -> Result<Option<Vec<u8>>, ClientError> {
        match query {
            DkgQuery::GetKeyGenerations {} => encode(&self.generations().await?),
            DkgQuery::GetKeyGenerationsHistory { .. } => {
                let listed = self.generations().await?;
                let generations = listed.outgoing.into_iter().rev().chain(listed.in_service).collect();
                encode(&PagedKeyGenerationsResponse { generations, start_next_after: None })
            }
            DkgQuery::GetKeyShares { epoch_id, .. } => {
                encode(&PagedKeySharesResponse { shares: self.key_shares(epoch_id).await?, start_next_after: None })
            }
            DkgQuery::GetCeremonyProgress { epoch_id, .. } => {
                let dealers = self.progress(epoch_id).await?;
                encode(&PagedCeremonyProgressResponse { dealers, start_next_after: None })
            }
            DkgQuery::GetDealing { epoch_id, dealer, dealing_index } => {
                let dealing = self.dealing(epoch_id, &dealer, dealing_index).await?.map(Into::into);
                encode(&DealingResponse { epoch_id, dealer: Addr::unchecked(dealer), dealing_index, dealing })
            }
            _ => Ok(None),
        }
    }

    /// A signer needs these for most ticketbooks, and reading them anew takes two queries for each generation.
    async fn generations(&self) -> Result<KeyGenerationsResponse, ClientError> {
        let settled = || self.settled.lock().unwrap_or_else(PoisonError::into_inner);
        let current = self.dkg.current_epoch().await?;
        let is_settled = |listed: &KeyGenerationsResponse| {
            let is_current = listed.in_service.as_ref().is_some_and(|keys| keys.epoch_id == current.epoch_id);
            is_current && current.state.is_in_progress() && listed.ceremony.is_none()
        };
        if let Some(listed) = settled().clone().filter(is_settled) {
            return Ok(listed);
        }
        let listed = self.dkg.upstream_generations(&current).await?;
        *settled() = Some(listed.clone()).filter(is_settled);
        Ok(listed)
    }

    async fn dealing(&self, epoch_id: u64, dealer: &str, index: u32) -> Result<Option<Vec<u8>>, ClientError> {
        let dealer = parse_address(dealer, self.prefix())?;
        let (status, mut dealing) = (self.dkg.dealing_status(epoch_id, &dealer, index).await?, Vec::new());
        if !status.fully_submitted {
            return Ok(None);
        }
        for chunk in status.chunk_submission_status.into_keys() {
            let bytes = self.dkg.dealing_chunk(epoch_id, &dealer, index, chunk).await?;
            dealing.extend(bytes.ok_or_else(|| ClientError::answer("a complete dealing", "a chunk is missing"))?);
        }
        Ok(Some(dealing))
    }

    async fn progress(&self, epoch_id: u64) -> Result<Vec<DealerProgress>, ClientError> {
        let dealers: Vec<DealerDetails> = self.dkg.epoch_dealers(epoch_id).try_collect().await?;
        let (shares, mut progress) = (self.key_shares(epoch_id).await?, Vec::new());
        for dealer in dealers {
            let status =
                self.dkg.dealings_status(epoch_id, &parse_address(dealer.address.as_str(), self.prefix())?).await?;
            let complete = status.dealing_submission_status.values().filter(|dealing| dealing.fully_submitted).count();
            let share = shares.iter().find(|entry| entry.share.owner == dealer.address);
            progress.push(DealerProgress {
                dealer: dealer.address,
                node_index: dealer.assigned_index,
                announce_address: dealer.announce_address,
                complete_dealings: u32::try_from(complete).unwrap_or(u32::MAX),
                key_share_submitted: share.is_some(),
                proposal_id: share.and_then(|entry| entry.proposal_id),
                key_share_verified: share.is_some_and(|entry| entry.share.verified),
            });
        }
        Ok(progress)
    }

    /// Upstream's contract does not store a share's proposal. While its ceremony runs, that is the latest one for its owner.
    async fn key_shares(&self, epoch_id: u64) -> Result<Vec<KeyShare>, ClientError> {
        let share = |share: ContractVKShare| KeyShare { share, proposal_id: None };
        let mut shares: Vec<_> = self.dkg.verification_keys(epoch_id).map_ok(share).try_collect().await?;
        let current = self.dkg.current_epoch().await?;
        if current.epoch_id != epoch_id || current.state.is_in_progress() {
            return Ok(shares);
        }
        let mut proposals = self.multisig.latest_proposals().take(SEARCHED_PROPOSALS);
        while shares.iter().any(|entry| entry.proposal_id.is_none())
            && let Some(proposal) = proposals.try_next().await?
        {
            let dkg: &str = self.dkg.address().as_ref();
            let [CosmosMsg::Wasm(WasmMsg::Execute { contract_addr, msg, .. })] = &proposal.msgs[..] else { continue };
            let message = &serde_json::from_slice::<Value>(msg).unwrap_or_default()["verify_verification_key_share"];
            let is_of_epoch = message["epoch_id"].as_u64().is_none_or(|named| named == epoch_id);
            if proposal.proposer.as_str() == dkg
                && contract_addr == dkg
                && is_of_epoch
                && let Some(entry) = shares.iter_mut().find(|entry| message["owner"] == entry.share.owner.as_str())
            {
                entry.proposal_id.get_or_insert(proposal.id);
            }
        }
        Ok(shares)
    }
}

fn encode(answer: &impl Serialize) -> Result<Option<Vec<u8>>, ClientError> {
    serde_json::to_vec(answer).map(Some).map_err(|reason| ClientError::answer("upstream's contract", reason))
}

#[async_trait]
impl Ledger for UpstreamLedger {
    fn sender(&self) -> Option<&AccountId> {
        self.dkg.ledger().sender()
    }

    fn prefix(&self) -> &str {
        self.dkg.ledger().prefix()
    }

    fn mix_denom(&self) -> &str {
        self.dkg.ledger().mix_denom()
    }

    fn pinned(&self, height: u64) -> Option<Arc<dyn Ledger>> {
        self.dkg.ledger().pinned(height)
    }

    async fn chain_id(&self) -> Result<String, ClientError> {
        self.dkg.ledger().chain_id().await
    }

    async fn latest_block(&self) -> Result<Block, ClientError> {
        self.dkg.ledger().latest_block().await
    }

    async fn balance(&self, address: &AccountId, denom: &str) -> Result<Coin, ClientError> {
        self.dkg.ledger().balance(address, denom).await
    }

    async fn query(&self, contract: &AccountId, question: Vec<u8>) -> Result<Vec<u8>, ClientError> {
        if contract == self.dkg.address()
            && let Ok(query) = serde_json::from_slice(&question)
            && self.is_upstream(contract).await?
            && let Some(answer) = self.answer_as_dkg(query).await?
        {
            return Ok(answer);
        }
        if contract == self.ecash.address()
            && let Ok(EcashQuery::GetIssuanceStanding { deposit_id, .. }) = serde_json::from_slice(&question)
            && self.is_upstream(contract).await?
        {
            let standing = IssuanceStandingResponse {
                deposit: self.ecash.deposit_of(deposit_id).await?,
                forfeited: None,
                // Upstream's contract refuses every message that would add to its blacklist.
                blacklisting: None,
                missing: None,
                never_withheld: true,
            };
            return Ok(encode(&standing)?.unwrap_or_default());
        }
        self.dkg.ledger().query(contract, question).await
    }

    async fn stored(&self, contract: &AccountId, key: &[u8]) -> Result<Vec<u8>, ClientError> {
        self.dkg.ledger().stored(contract, key).await
    }

    async fn execute(&self, messages: Vec<Execution>, memo: &str, terms: Terms) -> Result<Transaction, ClientError> {
        self.dkg.ledger().execute(messages, memo, terms).await
    }
}
