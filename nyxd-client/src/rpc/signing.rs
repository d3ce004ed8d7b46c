//! Sending transactions from one account.

use std::sync::Arc;
use std::{fmt, io};

use cosmrs::proto::cosmwasm::wasm::v1::{
    MsgInstantiateContract2Response, MsgInstantiateContractResponse, MsgStoreCodeResponse,
};
use cosmrs::{AccountId, Any};
use cosmwasm_std::Coin;
use serde::Serialize;
use tokio::sync::Mutex;

use super::gate::Gate;
use super::preview::Keyless;
use super::tracker::Until;
use super::{Instantiation, PendingTransaction, QueryClient, SignedTransaction, Transaction, messages};
use crate::{AccountKey, ClientError, Terms};

type Recorder = dyn Fn(&SignedTransaction) -> io::Result<()> + Send + Sync;

/// The gas limit of a transaction.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Gas {
    /// What a dry run uses, and the policy's margin.
    #[default]
    Simulated,
    /// This much, without a dry run.
    Limit(u64),
}

/// Sends from one account. Clones share the account's sequence, so one account should have one client and its clones.
///
/// Each call takes effect at most once, also where requests are repeated, lost or delayed. Before sending again after an
/// error, check [`ClientError::unknown_transaction`].
#[derive(Clone)]
pub struct SigningClient {
    queries: QueryClient,
    signer: Arc<AccountKey>,
    /// The sequence after the last accepted transaction. Only a first guess: the dry run corrects it.
    pub(super) next_sequence: Arc<Mutex<u64>>,
    pub(super) only_sequence: Option<u64>,
    pub(super) recorder: Option<Arc<Recorder>>,
    pub(super) gate: Option<Arc<Gate>>,
    /// Set if the client only previews. `signer` is then a placeholder.
    pub(super) keyless: Option<Arc<Keyless>>,
}

impl fmt::Debug for SigningClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SigningClient")
            .field("queries", &self.queries)
            .field("address", &self.address().as_ref())
            .finish_non_exhaustive()
    }
}

impl SigningClient {
    /// A client that sends from the signer's account.
    pub fn new(queries: QueryClient, signer: impl Into<Arc<AccountKey>>) -> Self {
        Self {
            queries,
            signer: signer.into(),
            next_sequence: Arc::default(),
            only_sequence: None,
            recorder: None,
            gate: None,
            keyless: None,
        }
    }

    /// A clone that calls `record` before each signed transaction leaves, and sends nothing if that fails. After a crash
    /// or an unknown outcome, pass the record to [`QueryClient::resolve`]. A second call during one send means that the
    /// first transaction is dead. `record` runs on another thread, so it may wait for the disk.
    #[must_use]
    pub fn with_recorder(&self, record: impl Fn(&SignedTransaction) -> io::Result<()> + Send + Sync + 'static) -> Self {
        Self { recorder: Some(Arc::new(record)), ..self.clone() }
    }

    /// A clone that signs only with this sequence, and fails with [`ClientError::SequenceContended`] once it is taken.
    /// Use it for messages that were computed from the account's state, read after [`SigningClient::settled_sequence`].
    #[must_use]
    pub fn at_sequence(&self, sequence: u64) -> Self {
        Self { only_sequence: Some(sequence), ..self.clone() }
    }

    /// The reading half.
    pub fn queries(&self) -> &QueryClient {
        &self.queries
    }

    /// The account.
    pub fn address(&self) -> &AccountId {
        self.keyless.as_ref().map_or(self.signer.address(), |keyless| &keyless.address)
    }

    /// The account's key. A client from [`SigningClient::previewing`] has none, and returns a random one.
    pub fn signer(&self) -> &AccountKey {
        &self.signer
    }

    /// Sends messages in one transaction and waits for its block.
    ///
    /// # Errors
    /// [`ClientError::Chain`] at the stage that failed, and as [`SigningClient::submit`] and
    /// [`PendingTransaction::included`].
    pub async fn execute_messages(&self, messages: Vec<Any>, memo: &str) -> Result<Transaction, ClientError> {
        self.send_until(Until::Ended, messages, memo, Terms::default()).await?.included().await
    }

    /// Sends messages in one transaction and returns once the node has taken it. Many may be sent at once: they are
    /// numbered in turn and do not wait for each other's blocks.
    ///
    /// # Errors
    /// [`ClientError::NoAccount`] for an account that does not exist, [`ClientError::Chain`] when the dry run or the
    /// node's check fails (nothing is paid then), [`ClientError::Uncertain`] when the outcome is unknown,
    /// [`ClientError::SequenceContended`] when another program keeps using the account, [`ClientError::OtherChain`] for
    /// a node of another chain than the configured one.
    pub async fn submit(
        &self,
        messages: Vec<Any>,
        memo: &str,
        terms: impl Into<Terms>,
    ) -> Result<PendingTransaction, ClientError> {
        self.send_until(Until::Accepted, messages, memo, terms.into()).await
    }
}

/// Transactions of one message each. They all fail as [`SigningClient::execute_messages`] does.
#[allow(clippy::missing_errors_doc, reason = "they all fail alike, as is said above")]
impl SigningClient {
    /// Sends coins.
    pub async fn send(&self, to: &AccountId, coins: Vec<Coin>, memo: &str) -> Result<Transaction, ClientError> {
        self.execute_messages(vec![messages::bank_send(self.address(), to, &coins)], memo).await
    }

    /// Sends coins to many, with one `MsgMultiSend`.
    pub async fn multi_send(&self, outputs: &[(AccountId, Vec<Coin>)], memo: &str) -> Result<Transaction, ClientError> {
        self.execute_messages(vec![messages::multi_send(self.address(), outputs)?], memo).await
    }

    /// Uploads a code and returns its id.
    pub async fn upload(&self, wasm: &[u8], memo: &str) -> Result<(u64, Transaction), ClientError> {
        self.upload_with_gas(wasm, memo, Gas::Simulated).await
    }

    /// The same. With a limit there is no dry run, for which the node compiles the code once more.
    pub async fn upload_with_gas(&self, wasm: &[u8], memo: &str, gas: Gas) -> Result<(u64, Transaction), ClientError> {
        let message = messages::store_code(self.address(), wasm)?;
        let sent = self.send_until(Until::Ended, vec![message], memo, gas.into()).await?.included().await?;
        Ok((sent.message_answer::<MsgStoreCodeResponse>(0).map_err(|error| sent.doubted(&error))?.code_id, sent))
    }

    /// Makes a contract and returns its address.
    pub async fn instantiate(
        &self,
        new: &Instantiation,
        message: &impl Serialize,
        memo: &str,
    ) -> Result<(AccountId, Transaction), ClientError> {
        let sent = self.execute_messages(vec![messages::instantiate(self.address(), new, message)?], memo).await?;
        let answer = sent.message_answer::<MsgInstantiateContractResponse>(0).map_err(|error| sent.doubted(&error))?;
        Ok((self.queries.address(&answer.address).map_err(|error| sent.doubted(&error))?, sent))
    }

    /// Makes a contract at the address that [`crate::contract_address`] foretells.
    pub async fn instantiate2(
        &self,
        new: &Instantiation,
        message: &impl Serialize,
        salt: &[u8],
        memo: &str,
    ) -> Result<(AccountId, Transaction), ClientError> {
        let message = messages::instantiate2(self.address(), new, message, salt)?;
        let sent = self.execute_messages(vec![message], memo).await?;
        let answer = sent.message_answer::<MsgInstantiateContract2Response>(0).map_err(|error| sent.doubted(&error))?;
        Ok((self.queries.address(&answer.address).map_err(|error| sent.doubted(&error))?, sent))
    }

    /// Executes a contract.
    pub async fn execute(
        &self,
        contract: &AccountId,
        message: &impl Serialize,
        funds: Vec<Coin>,
        memo: &str,
    ) -> Result<Transaction, ClientError> {
        let message = messages::execute_contract(self.address(), contract, message, &funds)?;
        self.execute_messages(vec![message], memo).await
    }

    /// Moves a contract to another code.
    pub async fn migrate(
        &self,
        contract: &AccountId,
        code_id: u64,
        message: &impl Serialize,
        memo: &str,
    ) -> Result<Transaction, ClientError> {
        self.execute_messages(vec![messages::migrate(self.address(), contract, code_id, message)?], memo).await
    }

    /// Hands the right to migrate a contract to another account.
    pub async fn update_admin(
        &self,
        contract: &AccountId,
        new_admin: &AccountId,
        memo: &str,
    ) -> Result<Transaction, ClientError> {
        self.execute_messages(vec![messages::update_admin(self.address(), contract, new_admin)], memo).await
    }

    /// Gives up the right to migrate a contract, for ever.
    pub async fn clear_admin(&self, contract: &AccountId, memo: &str) -> Result<Transaction, ClientError> {
        self.execute_messages(vec![messages::clear_admin(self.address(), contract)], memo).await
    }
}
