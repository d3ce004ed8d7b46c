//! One contract of a chain, in its own words.

use std::marker::PhantomData;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use cosmwasm_std::Coin;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::paging::paged;
use crate::{AccountId, ChainFailure, ClientError, Execution, Ledger, QueryClient, Terms, Transaction, ledger};

/// The questions to a kind of contract that has an admin.
pub trait Administered {
    /// Who that is.
    const ADMIN: Self;
}

/// One contract, on any ledger; `M` are its questions and its other messages. Each kind has its own methods beside these: see [`crate::mixnet::Mixnet`],
/// [`crate::vesting::Vesting`], [`crate::ecash::Ecash`], [`crate::dkg::Dkg`], [`crate::group::Group`] and [`crate::multisig::Multisig`].
///
/// Every question fails when the node does not answer, when the contract refuses ([`ClientError::Chain`]), or when its
/// answer has another form ([`ClientError::Answer`]). Every other message is a transaction in the name of the ledger's
/// account, and its block is waited for. It fails with [`ClientError::ReadOnly`] where the ledger has none, and with
/// [`ClientError::Chain`] where the contract refuses; its own words are in the failure's log.
#[derive(Clone, Debug)]
pub struct Contract<M, L = QueryClient> {
    ledger: L,
    address: AccountId,
    messages: PhantomData<M>,
}

/// What a message to a contract gives.
pub(crate) type Sent = Result<Transaction, ClientError>;

#[derive(Deserialize)]
pub(crate) struct AdminAnswer {
    pub(crate) admin: Option<String>,
}

impl<M, L> Contract<M, L> {
    /// The contract at this address.
    pub fn new(ledger: L, address: AccountId) -> Self {
        Self { ledger, address, messages: PhantomData }
    }

    /// Its address.
    pub fn address(&self) -> &AccountId {
        &self.address
    }

    /// The chain that it is on.
    pub fn ledger(&self) -> &L {
        &self.ledger
    }
}

#[allow(clippy::missing_errors_doc, reason = "they all fail alike; the type's documentation says how")]
impl<Query, Execute, L> Contract<(Query, Execute), L>
where
    Query: Serialize + Send + Sync,
    Execute: Serialize + Send + Sync,
    L: Ledger,
{
    /// Asks the contract in its own words, for what has no method here.
    pub async fn ask<Answer: DeserializeOwned>(&self, question: &Query) -> Result<Answer, ClientError> {
        ledger::query(&self.ledger, &self.address, serde_json::to_vec(question)).await?.decode()
    }

    /// Reads a value from its storage. Unlike a query, this also works with a version of the contract that does not know the value.
    pub(crate) async fn stored_value<T: DeserializeOwned>(
        &self,
        key: &[u8],
        what: &str,
    ) -> Result<Option<T>, ClientError> {
        let stored = self.ledger.stored(&self.address, key).await?;
        if stored.is_empty() {
            return Ok(None);
        }
        serde_json::from_slice(&stored).map_err(|reason| ClientError::answer(what, reason))
    }

    /// Sends any message.
    pub async fn execute(&self, message: &Execute, funds: Vec<Coin>, memo: &str) -> Sent {
        self.execute_on(message, funds, memo, Terms::default()).await
    }

    /// Sends any message on terms of its own.
    pub async fn execute_on(&self, message: &Execute, funds: Vec<Coin>, memo: &str, terms: Terms) -> Sent {
        let message = Execution::new(&self.address, message, funds)?;
        self.ledger.execute(vec![message], memo, terms).await
    }

    /// Sends many messages in one transaction: all take effect or none.
    pub async fn execute_many(&self, messages: &[(Execute, Vec<Coin>)], memo: &str) -> Sent {
        let messages = messages.iter().map(|(message, funds)| Execution::new(&self.address, message, funds.clone()));
        self.ledger.execute(messages.collect::<Result<_, _>>()?, memo, Terms::default()).await
    }

    /// A list whose pages have the contract's usual size. A node limits what a question may cost, so where entries are
    /// long, half as many are asked for, and again, from there on.
    pub(crate) fn list<'a, Item, Key, Page>(
        &'a self,
        (usual, _): (u32, u32),
        question: impl Fn(Option<u32>, Option<Key>) -> Query + Send + Sync + 'a,
        parts: fn(Page) -> (Vec<Item>, Option<Key>),
    ) -> BoxStream<'a, Result<Item, ClientError>>
    where
        Item: Send + 'a,
        Key: Clone + Send + Sync + 'a,
        Page: DeserializeOwned + Send + 'a,
    {
        let asked = Arc::new((question, AtomicU32::new(usual)));
        paged(move |start_after: Option<Key>| {
            let asked = Arc::clone(&asked);
            async move {
                let (question, size) = &*asked;
                let query = |limit: u32| serde_json::to_vec(&question(Some(limit), start_after.clone()));
                let response = query_page(&self.ledger, &self.address, size, &query).await?;
                response.decode().map(parts)
            }
        })
    }
}

#[allow(clippy::missing_errors_doc, reason = "they all fail alike; the type's documentation says how")]
impl<Query, Execute, L> Contract<(Query, Execute), L>
where
    Query: Administered + Serialize + Send + Sync,
    Execute: Serialize + Send + Sync,
    L: Ledger,
{
    /// Who administers the contract.
    pub async fn admin(&self) -> Result<Option<String>, ClientError> {
        Ok(self.ask::<AdminAnswer>(&Query::ADMIN).await?.admin)
    }

    /// Who was offered to administer a contract of the quorum and has not accepted yet: it has no question for that.
    pub(crate) async fn stored_offered_admin(&self) -> Result<Option<String>, ClientError> {
        let stored = self.ledger.stored(&self.address, b"offered_admin").await?;
        if stored.is_empty() {
            return Ok(None);
        }
        let read = serde_json::from_slice(&stored);
        read.map_err(|reason| ClientError::answer(format!("the offered admin of {}", self.address), reason))
    }
}

/// Queries a page of `size` entries, halving `size` while the query runs out of gas. Boxed like [`ledger::query`].
fn query_page<'a>(
    ledger: &'a dyn Ledger,
    contract: &'a AccountId,
    size: &'a AtomicU32,
    query: &'a (dyn Fn(u32) -> serde_json::Result<Vec<u8>> + Sync),
) -> BoxFuture<'a, Result<ledger::Response<'a>, ClientError>> {
    Box::pin(async move {
        loop {
            let limit = size.load(Ordering::Relaxed);
            match ledger::query(ledger, contract, query(limit)).await {
                Err(error) if limit > 1 && error.chain_failure().is_some_and(ChainFailure::is_out_of_gas) => {
                    size.store(limit / 2, Ordering::Relaxed);
                }
                response => return response,
            }
        }
    })
}

/// A number among the attributes of the first `wasm` event.
pub(crate) fn number(sent: &Transaction, key: &str) -> Result<u64, ClientError> {
    let value = sent.attribute("wasm", key)?;
    value.parse().map_err(|reason| ClientError::answer(format!("{key} in transaction {}", sent.hash), reason))
}
