//! The chain as somebody sees it whose program is killed, or whose deposits get lost on their way.

use async_trait::async_trait;
use cosmwasm_std::Coin;
use nym_contract_scenarios::LocalLedger;
use nyxd_client::{
    AccountId, Block, ChainFailure, ClientError, Execution, HeldPayment, Ledger, Sequenced, Stage, Terms, Transaction,
};
use url::Url;

use super::quorum::{Issuers, Stop};

/// What comes of a deposit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DepositEnd {
    /// Made, and the answer is lost.
    MadeAndLost,
    /// Not made, and the answer is lost.
    NotMadeAndLost,
    /// Refused before anything was signed.
    Refused,
    /// Refused by the node that was given it.
    RefusedByNode,
}

/// When signers broadcast a transaction that they are given.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Holding {
    #[default]
    Waits,
    Hurries,
    /// Until [`Issuers::broadcast_held`].
    Keeps,
    Refuses,
}

/// The payer's account, which the contracts' engine lacks. A transaction's one byte is its place in `signed`.
#[derive(Default)]
pub struct Transactions {
    pub sequence: u64,
    pub signed: Vec<(u64, Vec<Execution>)>,
    pub held: Vec<(Url, u8)>,
    pub holding: Holding,
    pub own_broadcasts: u32,
    pub lacks_account: bool,
}

impl Issuers {
    /// It takes effect if its sequence is due.
    pub async fn deliver(&self, transaction: u8) {
        let _block = self.block.lock().await;
        let (sequence, messages) = self.state.lock().chain.signed[usize::from(transaction)].clone();
        if sequence == self.state.lock().chain.sequence {
            let _may_fail = self.ecash_of("payer").ledger().execute(messages, "", Terms::default()).await;
            self.state.lock().chain.sequence += 1;
        }
    }

    /// Every copy that signers were ever given.
    pub async fn broadcast_held(&self) {
        let held = self.state.lock().chain.held.clone();
        for (_, transaction) in held {
            self.deliver(transaction).await;
        }
    }
}

#[async_trait]
impl Sequenced for Payer {
    async fn sequence(&self) -> Result<(u64, u64), ClientError> {
        let sequence = self.quorum.state.lock().chain.sequence;
        Ok((sequence, self.latest_block().await?.height))
    }

    async fn sign(&self, payment: &HeldPayment, _: &str, sequence: u64, _: u64) -> Result<Vec<u8>, ClientError> {
        let HeldPayment::Executions(messages) = payment else { panic!("this chain takes no transfers") };
        let signed = &mut self.quorum.state.lock().chain.signed;
        signed.push((sequence, messages.clone()));
        Ok(vec![u8::try_from(signed.len() - 1).unwrap()])
    }

    async fn broadcast(&self, transaction: &[u8]) -> Result<(), ClientError> {
        self.quorum.state.lock().chain.own_broadcasts += 1;
        self.quorum.deliver(transaction[0]).await;
        Ok(())
    }

    async fn has_succeeded(&self, _: &str) -> Result<bool, ClientError> {
        Err(lost())
    }
}

#[derive(Clone, Debug)]
pub struct Payer {
    pub ledger: LocalLedger,
    pub quorum: Issuers,
}

fn lost() -> ClientError {
    ClientError::Rpc { what: "broadcast", url: "http://chain.test".into(), reason: "connection reset".into() }
}

fn refused(stage: Stage, log: &str) -> ClientError {
    let (what, codespace, log) = ("MsgExecuteContract".into(), "sdk".into(), log.into());
    ClientError::Chain(ChainFailure { stage, what, code: 13, codespace, log, hash: None, height: None, gas: None })
}

#[async_trait]
impl Ledger for Payer {
    fn sender(&self) -> Option<&AccountId> {
        self.ledger.sender()
    }

    fn prefix(&self) -> &str {
        self.ledger.prefix()
    }

    fn mix_denom(&self) -> &str {
        self.ledger.mix_denom()
    }

    fn sequenced(&self) -> Option<&dyn Sequenced> {
        if self.quorum.state.lock().chain.lacks_account { None } else { Some(self) }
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
        self.quorum.state.lock().queries.push(String::from_utf8_lossy(&question).into_owned());
        if self.quorum.state.lock().is_chain_unreachable {
            return Err(lost());
        }
        if question.starts_with(br#"{"get_reduced_deposit_amount""#) {
            self.quorum.pass(Stop::BeforePrice).await;
        }
        if self.quorum.state.lock().has_old_contracts && question.starts_with(br#"{"get_key_generations""#) {
            return Err(refused(Stage::Query, "unknown variant `get_key_generations`"));
        }
        if self.quorum.state.lock().feigns_upstream && question.starts_with(br#"{"get_pool""#) {
            return Err(refused(Stage::Query, "unknown variant `get_pool`"));
        }
        self.ledger.query(contract, question).await
    }

    async fn stored(&self, contract: &AccountId, key: &[u8]) -> Result<Vec<u8>, ClientError> {
        if self.quorum.state.lock().is_storage_unreachable {
            return Err(lost());
        }
        let is_hidden = self.quorum.state.lock().feigns_upstream && key != b"deposit_ids";
        if is_hidden || self.quorum.state.lock().has_old_contracts {
            return Ok(Vec::new());
        }
        self.ledger.stored(contract, key).await
    }

    async fn execute(&self, messages: Vec<Execution>, memo: &str, terms: Terms) -> Result<Transaction, ClientError> {
        assert!(terms.last_block > Some(self.latest_block().await?.height), "it must be certain some time");
        self.quorum.pass(Stop::BeforeDeposit).await;
        let end = self.quorum.state.lock().next_deposit.take();
        match end {
            Some(DepositEnd::Refused) => return Err(refused(Stage::Simulation, "the account is empty")),
            Some(DepositEnd::RefusedByNode) => return Err(refused(Stage::Check, "insufficient fees")),
            Some(DepositEnd::NotMadeAndLost) => return Err(lost()),
            Some(DepositEnd::MadeAndLost) | None => {}
        }
        let sent = self.ledger.execute(messages, memo, terms).await?;
        self.quorum.pass(Stop::AfterDeposit).await;
        if end == Some(DepositEnd::MadeAndLost) { Err(lost()) } else { Ok(sent) }
    }
}
