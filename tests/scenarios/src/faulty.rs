//! What can befall somebody who uses a chain.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicUsize, Ordering};

use async_trait::async_trait;
use cosmwasm_std::Coin;
use nyxd_client::{AccountId, Block, ClientError, Execution, Ledger, Terms, Transaction};

/// Faults that a test switches on, and counts of what went through.
#[derive(Debug)]
pub struct Faults {
    /// Transactions until the process dies, right before it is sent; negative: never.
    pub dies_before: AtomicI64,
    /// The same, right after it took effect.
    pub dies_after: AtomicI64,
    /// Whether the process has died by one of the above.
    pub dead: AtomicBool,
    /// Whether the chain is out of reach.
    pub unreachable: AtomicBool,
    /// Transactions that took effect.
    pub sent: AtomicUsize,
    /// Messages in them.
    pub messages: AtomicUsize,
}

impl Default for Faults {
    fn default() -> Self {
        Self {
            dies_before: AtomicI64::new(-1),
            dies_after: AtomicI64::new(-1),
            dead: AtomicBool::default(),
            unreachable: AtomicBool::default(),
            sent: AtomicUsize::default(),
            messages: AtomicUsize::default(),
        }
    }
}

impl Faults {
    fn reach(&self) -> Result<(), ClientError> {
        let is_gone = self.unreachable.load(Ordering::SeqCst) || self.dead.load(Ordering::SeqCst);
        let (url, reason) = ("http://chain.test/".into(), "the test says so".into());
        if is_gone { Err(ClientError::Rpc { what: "a request", url, reason }) } else { Ok(()) }
    }

    fn strike(&self, fault: &AtomicI64) -> Result<(), ClientError> {
        if fault.load(Ordering::SeqCst) >= 0 && fault.fetch_sub(1, Ordering::SeqCst) == 0 {
            self.dead.store(true, Ordering::SeqCst);
        }
        self.reach()
    }
}

/// An answer of a contract in JSON, or why there is none.
pub type Answer = Result<Vec<u8>, ClientError>;
/// What a node tells: of a question to a contract in JSON, and its true answer.
pub type Tale = Arc<dyn Fn(&str, Answer) -> Answer + Send + Sync>;

/// A ledger for somebody with [`Faults`].
#[derive(Clone)]
pub struct Faulty<L> {
    ledger: L,
    faults: Arc<Faults>,
    tale: Option<Tale>,
}

impl<L: fmt::Debug> fmt::Debug for Faulty<L> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Faulty").field("ledger", &self.ledger).field("faults", &self.faults).finish_non_exhaustive()
    }
}

impl<L: Ledger> Faulty<L> {
    /// Whoever holds the faults can switch them on.
    pub fn new(ledger: L, faults: Arc<Faults>) -> Self {
        Self { ledger, faults, tale: None }
    }

    /// Has its node tell a tale instead of the truth.
    #[must_use]
    pub fn telling(self, tale: Tale) -> Self {
        Self { tale: Some(tale), ..self }
    }
}

#[async_trait]
impl<L: Ledger> Ledger for Faulty<L> {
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
        self.faults.reach()?;
        self.ledger.chain_id().await
    }

    async fn latest_block(&self) -> Result<Block, ClientError> {
        self.faults.reach()?;
        self.ledger.latest_block().await
    }

    async fn balance(&self, address: &AccountId, denom: &str) -> Result<Coin, ClientError> {
        self.faults.reach()?;
        self.ledger.balance(address, denom).await
    }

    async fn query(&self, contract: &AccountId, question: Vec<u8>) -> Result<Vec<u8>, ClientError> {
        self.faults.reach()?;
        let text = String::from_utf8_lossy(&question).into_owned();
        let truth = self.ledger.query(contract, question).await;
        match &self.tale {
            Some(tale) => tale(&text, truth),
            None => truth,
        }
    }

    async fn stored(&self, contract: &AccountId, key: &[u8]) -> Result<Vec<u8>, ClientError> {
        self.faults.reach()?;
        self.ledger.stored(contract, key).await
    }

    async fn execute(&self, messages: Vec<Execution>, memo: &str, terms: Terms) -> Result<Transaction, ClientError> {
        self.faults.reach()?;
        self.faults.strike(&self.faults.dies_before)?;
        let count = messages.len();
        let sent = self.ledger.execute(messages, memo, terms).await;
        if sent.is_ok() {
            self.faults.sent.fetch_add(1, Ordering::SeqCst);
            self.faults.messages.fetch_add(count, Ordering::SeqCst);
        }
        self.faults.strike(&self.faults.dies_after)?;
        sent
    }
}
