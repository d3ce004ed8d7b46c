//! The narrow waist: what typed contract clients need of a chain, and all that a chain has to offer them.

use std::fmt;
use std::sync::Arc;

use async_trait::async_trait;
use cosmrs::AccountId;
use cosmwasm_std::Coin;
use futures::future::BoxFuture;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{ClientError, Gas, Sequenced, Transaction};

/// A block of the chain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Block {
    /// Its height.
    pub height: u64,
    /// Its time in Unix seconds.
    pub time: u64,
}

/// A message to a contract.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Execution {
    /// The contract.
    pub contract: AccountId,
    /// The message as JSON.
    pub message: Vec<u8>,
    /// Coins that go to the contract.
    pub funds: Vec<Coin>,
}

impl Execution {
    /// A message that serialises to the contract's JSON.
    ///
    /// # Errors
    /// [`ClientError::Message`] when it cannot be serialised.
    pub fn new(contract: &AccountId, message: &impl Serialize, funds: Vec<Coin>) -> Result<Self, ClientError> {
        let message =
            serde_json::to_vec(message).map_err(|reason| ClientError::message("an execute message", reason))?;
        Ok(Self { contract: contract.clone(), message, funds })
    }
}

/// The limits of a transaction: its gas, and until when it may be included.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Terms {
    /// How much gas it may use.
    pub gas: Gas,
    /// Its timeout height: the last block in which it can take effect. The default is 100 blocks after the latest.
    pub last_block: Option<u64>,
}

impl From<Gas> for Terms {
    fn from(gas: Gas) -> Self {
        Self { gas, last_block: None }
    }
}

/// The contracts of a chain, as one account sees them or as nobody does.
///
/// [`crate::QueryClient`] and [`crate::SigningClient`] are it over a node's RPC; tests run the contracts in their own process.
/// Typed clients ([`crate::mixnet`], [`crate::ecash`], …) stand on any.
#[async_trait]
pub trait Ledger: fmt::Debug + Send + Sync {
    /// The account that sends; `None` where the ledger is only read.
    fn sender(&self) -> Option<&AccountId>;

    /// The prefix of the chain's addresses.
    fn prefix(&self) -> &str;

    /// Base unit of fees and of stake on nodes.
    fn mix_denom(&self) -> &str;

    /// The chain as it was after a block, for reading: all its answers belong together. `None` for a ledger without a past.
    fn pinned(&self, _height: u64) -> Option<Arc<dyn Ledger>> {
        None
    }

    /// The account that sends, where it can sign a transaction without broadcasting it.
    fn sequenced(&self) -> Option<&dyn Sequenced> {
        None
    }

    /// The chain's id, which is part of what is signed for it.
    async fn chain_id(&self) -> Result<String, ClientError>;

    /// The latest block. What is asked next includes at least the block before it.
    async fn latest_block(&self) -> Result<Block, ClientError>;

    /// What an address holds of a denom.
    async fn balance(&self, address: &AccountId, denom: &str) -> Result<Coin, ClientError>;

    /// Asks a contract; question and answer are JSON. [`ClientError::Chain`] where the contract refuses.
    async fn query(&self, contract: &AccountId, question: Vec<u8>) -> Result<Vec<u8>, ClientError>;

    /// The bytes under a key of a contract's storage; empty where there are none.
    async fn stored(&self, contract: &AccountId, key: &[u8]) -> Result<Vec<u8>, ClientError>;

    /// Sends messages in one transaction, of which all take effect or none, and waits for its block.
    /// [`ClientError::Chain`] where one is refused, [`ClientError::ReadOnly`] where there is no account.
    async fn execute(&self, messages: Vec<Execution>, memo: &str, terms: Terms) -> Result<Transaction, ClientError>;
}

#[async_trait]
impl<L: Ledger + ?Sized> Ledger for Arc<L> {
    fn sender(&self) -> Option<&AccountId> {
        (**self).sender()
    }

    fn prefix(&self) -> &str {
        (**self).prefix()
    }

    fn mix_denom(&self) -> &str {
        (**self).mix_denom()
    }

    fn pinned(&self, height: u64) -> Option<Arc<dyn Ledger>> {
        (**self).pinned(height)
    }

    fn sequenced(&self) -> Option<&dyn Sequenced> {
        (**self).sequenced()
    }

    async fn chain_id(&self) -> Result<String, ClientError> {
        (**self).chain_id().await
    }

    async fn latest_block(&self) -> Result<Block, ClientError> {
        (**self).latest_block().await
    }

    async fn balance(&self, address: &AccountId, denom: &str) -> Result<Coin, ClientError> {
        (**self).balance(address, denom).await
    }

    async fn query(&self, contract: &AccountId, question: Vec<u8>) -> Result<Vec<u8>, ClientError> {
        (**self).query(contract, question).await
    }

    async fn stored(&self, contract: &AccountId, key: &[u8]) -> Result<Vec<u8>, ClientError> {
        (**self).stored(contract, key).await
    }

    async fn execute(&self, messages: Vec<Execution>, memo: &str, terms: Terms) -> Result<Transaction, ClientError> {
        (**self).execute(messages, memo, terms).await
    }
}

/// A contract's response, not yet decoded.
pub(crate) struct Response<'a> {
    contract: &'a AccountId,
    query: Vec<u8>,
    json: Vec<u8>,
}

impl Response<'_> {
    pub(crate) fn decode<Answer: DeserializeOwned>(self) -> Result<Answer, ClientError> {
        match serde_json::from_slice(&self.json) {
            Ok(answer) => Ok(answer),
            Err(reason) => Err(self.malformed(reason)),
        }
    }

    fn malformed(&self, reason: serde_json::Error) -> ClientError {
        let query = String::from_utf8_lossy(&self.query);
        ClientError::answer(format!("the query {query} of contract {}", self.contract), reason)
    }
}

/// Sends a serialised query. It is boxed and not generic so that it is compiled once, not for each type of response in
/// each dependent crate.
pub(crate) fn query<'a>(
    ledger: &'a dyn Ledger,
    contract: &'a AccountId,
    query: serde_json::Result<Vec<u8>>,
) -> BoxFuture<'a, Result<Response<'a>, ClientError>> {
    Box::pin(async move {
        let query = query.map_err(|reason| ClientError::message("a contract query", reason))?;
        let json = ledger.query(contract, query.clone()).await?;
        Ok(Response { contract, query, json })
    })
}
