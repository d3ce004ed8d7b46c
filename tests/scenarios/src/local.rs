//! The real contracts in this process, behind the typed clients.

use std::fmt;
use std::sync::mpsc;

use async_trait::async_trait;
use cosmwasm_std::{Addr, Coin, CosmosMsg, WasmMsg};
use nyxd_client::{
    AccountId, Block, ChainFailure, ClientError, Execution, Ledger, Stage, Terms, Transaction, TransactionEvent,
};
use tokio::sync::oneshot;

use crate::{Engine, MultiTest};

/// The chain's name.
const CHAIN_ID: &str = "test-1";
/// The prefix of its addresses.
const PREFIX: &str = "n";

type Job = Box<dyn FnOnce(&mut MultiTest) + Send>;

/// A chain that lives as long as anybody holds it. It has a thread of its own, because it cannot move between threads.
#[derive(Clone)]
pub struct LocalChain {
    jobs: mpsc::Sender<Job>,
}

impl fmt::Debug for LocalChain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("LocalChain")
    }
}

impl Default for LocalChain {
    fn default() -> Self {
        let (jobs, inbox) = mpsc::channel::<Job>();
        std::thread::spawn(move || {
            let mut engine = MultiTest::default();
            while let Ok(job) = inbox.recv() {
                job(&mut engine);
            }
        });
        Self { jobs }
    }
}

impl LocalChain {
    /// Does something with the chain while nobody else does.
    ///
    /// # Panics
    /// When the work does.
    pub async fn with<T: Send + 'static>(&self, work: impl FnOnce(&mut MultiTest) -> T + Send + 'static) -> T {
        let (sender, receiver) = oneshot::channel();
        let job: Job = Box::new(move |engine| drop(sender.send(work(engine))));
        self.jobs.send(job).expect("the chain has panicked before");
        receiver.await.expect("the chain panicked")
    }

    /// The chain as an account sees it, or as nobody.
    pub fn seen_by(&self, sender: Option<&Addr>) -> LocalLedger {
        let sender = sender.map(|sender| sender.as_str().parse().expect("the chain has made the address"));
        LocalLedger { chain: self.clone(), sender }
    }
}

/// A [`LocalChain`] in the name of an account. Every transaction has a block of its own, a second after the one before.
#[derive(Clone, Debug)]
pub struct LocalLedger {
    chain: LocalChain,
    sender: Option<AccountId>,
}

impl LocalLedger {
    /// The chain.
    pub fn chain(&self) -> &LocalChain {
        &self.chain
    }
}

#[async_trait]
impl Ledger for LocalLedger {
    fn sender(&self) -> Option<&AccountId> {
        self.sender.as_ref()
    }

    fn prefix(&self) -> &str {
        PREFIX
    }

    fn mix_denom(&self) -> &str {
        "unym"
    }

    async fn chain_id(&self) -> Result<String, ClientError> {
        Ok(CHAIN_ID.into())
    }

    async fn latest_block(&self) -> Result<Block, ClientError> {
        Ok(self.chain.with(|engine| Block { height: engine.block_height(), time: engine.block_time() }).await)
    }

    async fn balance(&self, address: &AccountId, denom: &str) -> Result<Coin, ClientError> {
        let (address, denom) = (Addr::unchecked(address.as_ref()), denom.to_owned());
        Ok(self.chain.with(move |engine| Coin::new(engine.balance(&address, &denom), denom)).await)
    }

    async fn query(&self, contract: &AccountId, question: Vec<u8>) -> Result<Vec<u8>, ClientError> {
        let contract = Addr::unchecked(contract.as_ref());
        let answer = self.chain.with(move |engine| engine.query(&contract, &question)).await;
        answer.map_err(|log| refused(Stage::Query, log))
    }

    async fn stored(&self, contract: &AccountId, key: &[u8]) -> Result<Vec<u8>, ClientError> {
        let (contract, key) = (Addr::unchecked(contract.as_ref()), key.to_vec());
        Ok(self.chain.with(move |engine| engine.query_raw(&contract, &key)).await.unwrap_or_default())
    }

    async fn execute(&self, messages: Vec<Execution>, memo: &str, terms: Terms) -> Result<Transaction, ClientError> {
        let Some(sender) = &self.sender else { return Err(ClientError::ReadOnly { what: memo.into() }) };
        let sender = Addr::unchecked(sender.as_ref());
        let messages = messages.into_iter().map(|message| {
            let contract_addr = message.contract.to_string();
            CosmosMsg::from(WasmMsg::Execute { contract_addr, msg: message.message.into(), funds: message.funds })
        });
        let messages = messages.collect();
        let executed = self.chain.with(move |engine| {
            if terms.last_block.is_some_and(|last| engine.block_height() > last) {
                return Err("tx timeout height".to_owned());
            }
            let executed = engine.execute_all(&sender, messages);
            engine.advance_time(1);
            executed
        });
        let executed = executed.await.map_err(|log| refused(Stage::Delivery, log))?;
        let height = executed.first().map_or(0, |executed| executed.height);
        let (events, answers): (Vec<_>, Vec<_>) =
            executed.into_iter().map(|executed| (executed.events, executed.data.unwrap_or_default())).unzip();
        let events = events.into_iter().flatten().map(|event| TransactionEvent {
            kind: event.ty,
            attributes: event.attributes.into_iter().map(|attribute| (attribute.key, attribute.value)).collect(),
        });
        Ok(Transaction::of_executions(height, events.collect(), answers))
    }
}

fn refused(stage: Stage, log: String) -> ClientError {
    let log = log.replace('\n', " ");
    let (what, codespace) = ("a message to a contract".into(), "wasm".into());
    ClientError::Chain(ChainFailure { stage, what, code: 5, codespace, log, hash: None, height: None, gas: None })
}
