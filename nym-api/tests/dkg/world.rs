//! The chain: the real contracts of a quorum, and the clock of its signers.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use cosmwasm_std::Addr;
use cw4::Member;
use nym_contract_scenarios::quorum::{QuorumDeployment, Setup};
use nym_contract_scenarios::{Engine, LocalChain, LocalLedger, MultiTest};
use nym_dkg_contract::msg::{ExecuteMsg, KeyGenerationsResponse, PagedVKSharesResponse, QueryMsg};
use nym_dkg_contract::types::{CeremonyRules, Epoch, EpochState, TimeConfiguration};
use nym_ecash::VerificationKeyAuth;
use nyxd_client::{AccountId, ClientError, Execution, Ledger, Terms, Transaction};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The chain's name.
pub const CHAIN_ID: &str = "test-1";
/// How long the phases last, in seconds of the chain.
pub const PHASE: u64 = 600;
/// How long until a failed resharing is tried again.
pub const RETRY: u64 = 900;

#[derive(Clone)]
pub struct World {
    chain: LocalChain,
    clock: Arc<AtomicU64>,
    pub admin: Addr,
    pub group: Addr,
    pub dkg: Addr,
}

impl World {
    /// Contracts with these members of the group. The multisig decides with two thirds.
    pub async fn new(members: &[String]) -> Self {
        let setup = Setup {
            members: members.iter().map(|member| (Addr::unchecked(member), 1)).collect(),
            key_size: 5,
            times: TimeConfiguration {
                public_key_submission_time_secs: PHASE,
                dealing_exchange_time_secs: PHASE,
                verification_key_submission_time_secs: PHASE,
                verification_key_validation_time_secs: PHASE,
                verification_key_finalization_time_secs: PHASE,
                in_progress_time_secs: 1_000_000,
            },
            rules: CeremonyRules { minimum_dealers: 1, retry_delay_secs: RETRY },
            voting_secs: 86_400,
        };
        let chain = LocalChain::default();
        let deployed = chain.with(move |engine| {
            let quorum = QuorumDeployment::deploy_as(engine, setup);
            [quorum.admin, quorum.group, quorum.dkg]
        });
        let [admin, group, dkg] = deployed.await;
        Self { chain, clock: Arc::default(), admin, group, dkg }
    }

    /// The address that a name stands for.
    pub fn address(name: &str) -> String {
        MultiTest::address(name).into_string()
    }

    /// The chain as an account sees it.
    pub fn seen_by(&self, account: &str) -> LocalLedger {
        self.chain.seen_by(Some(&Addr::unchecked(account)))
    }

    pub async fn ask<T: DeserializeOwned>(&self, contract: &Addr, question: &impl Serialize) -> T {
        let question = serde_json::to_vec(question).unwrap();
        let answer = self.chain.seen_by(None).query(&id(contract), question).await.unwrap();
        serde_json::from_slice(&answer).unwrap()
    }

    pub async fn execute(
        &self,
        sender: &str,
        contract: &Addr,
        message: &impl Serialize,
    ) -> Result<Transaction, ClientError> {
        let message = Execution::new(&id(contract), message, vec![])?;
        self.seen_by(sender).execute(vec![message], "", Terms::default()).await
    }

    pub async fn as_admin(&self, message: &ExecuteMsg) {
        self.execute(self.admin.as_str(), &self.dkg, message).await.unwrap();
    }

    pub async fn update_members(&self, add: &[&str], remove: &[&str]) {
        let add = add.iter().map(|addr| Member { addr: (*addr).into(), weight: 1 }).collect();
        let remove = remove.iter().map(|addr| (*addr).into()).collect();
        let message = nym_group_contract::msg::ExecuteMsg::UpdateMembers { remove, add };
        self.execute(self.admin.as_str(), &self.group, &message).await.unwrap();
    }

    /// What signers' clocks show.
    pub fn clock(&self) -> Duration {
        Duration::from_millis(self.clock.load(Ordering::SeqCst))
    }

    /// Lets time pass, for signers and in a new block.
    pub async fn pass_time(&self, time: Duration) {
        let passed = u64::try_from(time.as_millis()).unwrap();
        let before = self.clock.fetch_add(passed, Ordering::SeqCst);
        // Blocks count whole seconds.
        let seconds = (before + passed) / 1000 - before / 1000;
        self.chain.with(move |engine| engine.advance_time(seconds)).await;
    }

    /// Time of the latest block.
    pub async fn block_time(&self) -> u64 {
        self.chain.with(|engine| engine.block_time()).await
    }

    pub async fn epoch(&self) -> Epoch {
        self.ask(&self.dkg, &QueryMsg::GetCurrentEpochState {}).await
    }

    pub async fn state(&self) -> EpochState {
        self.epoch().await.state
    }

    pub async fn keys(&self) -> KeyGenerationsResponse {
        self.ask(&self.dkg, &QueryMsg::GetKeyGenerations {}).await
    }

    /// What unmodified clients see of a generation.
    pub async fn shares(&self, epoch_id: u64) -> Vec<nym_dkg_contract::types::ContractVKShare> {
        let question = QueryMsg::GetVerificationKeys { epoch_id, limit: Some(30), start_after: None };
        self.ask::<PagedVKSharesResponse>(&self.dkg, &question).await.shares
    }

    /// The common key of a generation, put together from its first and from its last t shares, which must agree.
    pub async fn master(&self, epoch_id: u64) -> VerificationKeyAuth {
        let threshold: Option<u64> = self.ask(&self.dkg, &QueryMsg::GetEpochThreshold { epoch_id }).await;
        let threshold = usize::try_from(threshold.unwrap()).unwrap();
        let shares = self.shares(epoch_id).await;
        let verified: Vec<(u64, VerificationKeyAuth)> = shares
            .iter()
            .filter(|share| share.verified)
            .map(|share| (share.node_index, VerificationKeyAuth::from_base58(&share.share).unwrap()))
            .collect();
        assert!(verified.len() >= threshold, "{} shares of {threshold}", verified.len());
        let some = |range: &[(u64, VerificationKeyAuth)]| {
            let shares: Vec<_> = range.iter().map(|(node, key)| (*node, key)).collect();
            VerificationKeyAuth::aggregate(&shares).unwrap()
        };
        let first = some(&verified[..threshold]);
        assert_eq!(first, some(&verified[verified.len() - threshold..]), "any t shares make the same key");
        first
    }
}

/// The address as typed clients take it.
pub fn id(address: &Addr) -> AccountId {
    address.as_str().parse().unwrap()
}
