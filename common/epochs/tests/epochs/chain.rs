//! What a node of a chain has and the contracts in this process lack: a past, and a limit on gas.

use std::collections::BTreeMap;
use std::sync::Arc;

use async_trait::async_trait;
use cosmwasm_std::Coin;
use nym_contract_scenarios::LocalLedger;
use nym_epochs::{EpochError, History, Stakes};
use nym_mixnet_contract::msg::ExecuteMsg;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{AccountId, Block, ChainFailure, ClientError, Execution, Ledger, Stage, Terms, Transaction};
use parking_lot::Mutex;

#[derive(Debug, Default)]
pub struct Past {
    /// With their memos.
    pub sent: Vec<(Transaction, String)>,
    /// Those that were asked for while their block was the latest; all others count as pruned.
    pub stakes: BTreeMap<u64, Stakes>,
    /// Rewards or requests for which the gas of a transaction suffices.
    pub gas_for: Option<u32>,
}

#[derive(Clone, Debug)]
pub struct Node {
    pub ledger: LocalLedger,
    pub past: Arc<Mutex<Past>>,
    /// What a hostile sender makes of its driver's messages.
    pub tamper: fn(&mut ExecuteMsg),
}

fn failure(stage: Stage, code: u32) -> ClientError {
    let (what, codespace, log) = (String::new(), "sdk".into(), String::new());
    ClientError::Chain(ChainFailure { stage, what, code, codespace, log, hash: None, height: None, gas: None })
}

#[async_trait]
impl History for Node {
    async fn block_hash(&self, height: u64) -> Result<Vec<u8>, ClientError> {
        Ok(height.to_be_bytes().to_vec())
    }

    async fn transactions(&self, _: &AccountId, kind: &str) -> Result<Vec<Transaction>, ClientError> {
        let past = self.past.lock();
        Ok(past
            .sent
            .iter()
            .map(|(sent, _)| sent)
            .filter(|sent| sent.events_of(kind).next().is_some())
            .cloned()
            .collect())
    }

    async fn stakes(&self, contract: &AccountId, height: u64) -> Result<Stakes, EpochError> {
        if self.latest_block().await?.height == height {
            let stakes = Stakes::read(&Mixnet::new(self.ledger.clone(), contract.clone())).await?;
            self.past.lock().stakes.entry(height).or_insert(stakes);
        }
        Ok(self.past.lock().stakes.get(&height).cloned().ok_or_else(|| failure(Stage::Query, 18))?)
    }
}

#[async_trait]
impl Ledger for Node {
    fn sender(&self) -> Option<&AccountId> {
        self.ledger.sender()
    }

    fn prefix(&self) -> &str {
        self.ledger.prefix()
    }

    fn mix_denom(&self) -> &str {
        self.ledger.mix_denom()
    }

    async fn chain_id(&self) -> Result<String, ClientError> {
        self.ledger.chain_id().await
    }

    async fn latest_block(&self) -> Result<Block, ClientError> {
        self.ledger.latest_block().await
    }

    async fn balance(&self, address: &AccountId, denom: &str) -> Result<Coin, ClientError> {
        self.ledger.balance(address, denom).await
    }

    async fn query(&self, contract: &AccountId, question: Vec<u8>) -> Result<Vec<u8>, ClientError> {
        self.ledger.query(contract, question).await
    }

    async fn stored(&self, contract: &AccountId, key: &[u8]) -> Result<Vec<u8>, ClientError> {
        self.ledger.stored(contract, key).await
    }

    async fn execute(
        &self,
        mut messages: Vec<Execution>,
        memo: &str,
        terms: Terms,
    ) -> Result<Transaction, ClientError> {
        let mut work = 0;
        for execution in &mut messages {
            let mut message = serde_json::from_slice(&execution.message).unwrap();
            (self.tamper)(&mut message);
            execution.message = serde_json::to_vec(&message).unwrap();
            work += match message {
                ExecuteMsg::RewardNode { .. } => 1,
                ExecuteMsg::AdvanceEpoch { limit, .. } => limit,
                ExecuteMsg::ReconcileEpochEvents { limit } => limit.unwrap(),
                _ => 0,
            };
        }
        if self.past.lock().gas_for.is_some_and(|most| work > most) {
            return Err(failure(Stage::Delivery, 11));
        }
        let sent = self.ledger.execute(messages, memo, terms).await?;
        self.past.lock().sent.push((sent.clone(), memo.to_owned()));
        Ok(sent)
    }
}
