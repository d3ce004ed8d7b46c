//! Sending transactions from one account.

use std::fmt;
use std::sync::Arc;

use cosmrs::proto::cosmos::tx::v1beta1::{AuthInfo, SimulateRequest, SimulateResponse, TxRaw};
use cosmrs::proto::cosmwasm::wasm::v1::{
    MsgInstantiateContract2Response, MsgInstantiateContractResponse, MsgStoreCodeResponse,
};
use cosmrs::proto::traits::Message;
use cosmrs::tx::{Body, Fee, SignDoc, SignerInfo};
use cosmrs::{AccountId, Any};
use cosmwasm_std::Coin;
use futures::future::BoxFuture;
use serde::Serialize;
use sha2::{Digest, Sha256};
use tendermint::Hash;

use super::blocks::read_height;
use super::broadcast::is_known;
use super::gas::kind_of;
use super::sequence::{Lease, Sequences};
use super::{Instantiation, PendingTransaction, QueryClient, Transaction, messages};
use crate::{AccountKey, ChainFailure, ClientError, Stage, Terms};

const SIMULATE: &str = "/cosmos.tx.v1beta1.Service/Simulate";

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
#[derive(Clone)]
pub struct SigningClient {
    queries: QueryClient,
    signer: Arc<AccountKey>,
    sequences: Arc<Sequences>,
}

impl fmt::Debug for SigningClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SigningClient")
            .field("queries", &self.queries)
            .field("signer", &self.signer)
            .finish_non_exhaustive()
    }
}

impl SigningClient {
    /// A client that sends from the signer's account.
    pub fn new(queries: QueryClient, signer: impl Into<Arc<AccountKey>>) -> Self {
        Self { queries, signer: signer.into(), sequences: Arc::default() }
    }

    /// The reading half.
    pub fn queries(&self) -> &QueryClient {
        &self.queries
    }

    /// The account.
    pub fn address(&self) -> &AccountId {
        self.signer.address()
    }

    /// The account's key.
    pub fn signer(&self) -> &AccountKey {
        &self.signer
    }

    pub(super) fn sequences(&self) -> &Sequences {
        &self.sequences
    }

    /// Sends messages in one transaction and waits for its block.
    ///
    /// # Errors
    /// [`ClientError::Chain`] at the stage that failed, and as [`SigningClient::submit`] and
    /// [`PendingTransaction::included`].
    pub async fn execute_messages(&self, messages: Vec<Any>, memo: &str) -> Result<Transaction, ClientError> {
        self.submit(messages, memo, Gas::Simulated).await?.included().await
    }

    /// Sends messages in one transaction and returns once the node has taken it. Many may be sent at once: they are
    /// numbered in turn and do not wait for each other's blocks.
    ///
    /// # Errors
    /// [`ClientError::NoAccount`] for an account that does not exist, [`ClientError::Chain`] when the dry run or the
    /// node's check fails (nothing is paid then), [`ClientError::Uncertain`] when the node did not answer,
    /// [`ClientError::SequenceContended`] when another program keeps using the account, [`ClientError::OtherChain`] for
    /// a node of another chain than the configured one.
    pub async fn submit(
        &self,
        messages: Vec<Any>,
        memo: &str,
        terms: impl Into<Terms>,
    ) -> Result<PendingTransaction, ClientError> {
        self.submit_boxed(messages, memo, terms.into()).await
    }

    /// Boxed so that signing and broadcasting are compiled here, not again in each dependent crate.
    fn submit_boxed<'a>(
        &'a self,
        messages: Vec<Any>,
        memo: &'a str,
        Terms { gas, last_block }: Terms,
    ) -> BoxFuture<'a, Result<PendingTransaction, ClientError>> {
        Box::pin(async move {
            let what = describe(&messages);
            let body = match last_block {
                Some(last_block) => Body::new(messages, memo, read_height(last_block)?),
                None => Body::new(messages, memo, 0u32),
            };
            // Whoever bounds it sends it once.
            self.submit_numbered(body, what, gas, last_block.is_some()).await
        })
    }

    async fn submit_numbered(
        &self,
        body: Body,
        what: String,
        gas: Gas,
        is_unique: bool,
    ) -> Result<PendingTransaction, ClientError> {
        let chain_id = self.wanted_chain().await?;
        let mut lease = self.sequences.lease(&self.queries, self.address()).await?;
        let mut known_limit = match gas {
            Gas::Limit(limit) => Some(limit),
            Gas::Simulated => None,
        };
        let attempts = self.queries.config().sequence_attempts;
        for _ in 0..attempts {
            let limit = match known_limit {
                Some(limit) => Ok(limit),
                None => self.simulate_numbered(&body, lease.sequence, &what).await,
            };
            let failure = match limit {
                Ok(limit) => {
                    // One dry run is enough: another before each attempt would give a program that sends from this
                    // account without a pause the time to take every number first.
                    known_limit = Some(limit);
                    let raw = self.sign(&body, limit, &lease, chain_id)?;
                    let key: [u8; 32] = Sha256::digest(&raw).into();
                    let (hash, waiter) = (Hash::Sha256(key), self.queries.inclusions().wait_for(key));
                    let sent = match self.broadcast(raw, hash, &what).await {
                        // Ours then, which reached the node though something on the way sent it twice.
                        Err(ClientError::Refused { reason, .. }) if is_unique && is_known(&reason) => Ok(()),
                        sent => sent,
                    };
                    match sent {
                        Ok(()) => {
                            lease.used();
                            return Ok(PendingTransaction::new(hash, what, self.clone(), waiter));
                        }
                        Err(ClientError::Chain(failure)) if failure.is_sequence_mismatch() => failure,
                        // Another program with this key has sent the very same transaction a moment ago: it is
                        // theirs, and ours takes the number after it.
                        Err(ClientError::Refused { reason, .. }) if is_known(&reason) => {
                            lease.sequence += 1;
                            continue;
                        }
                        Err(error @ ClientError::Uncertain { .. }) => {
                            lease.uncertain();
                            return Err(error);
                        }
                        Err(error) => return Err(error),
                    }
                }
                Err(ClientError::Chain(failure)) if failure.is_sequence_mismatch() => failure,
                Err(error) => return Err(error),
            };
            tracing::debug!(address = %self.address(), log = failure.log, "the account's sequence changed");
            lease.resync(&self.queries, self.address(), &failure).await?;
        }
        lease.uncertain();
        Err(ClientError::SequenceContended { address: self.address().clone(), attempts })
    }

    /// The gas that a dry run of these messages uses, without a margin.
    ///
    /// # Errors
    /// [`ClientError::Chain`] with what would fail.
    pub async fn simulate(&self, messages: Vec<Any>, memo: &str) -> Result<u64, ClientError> {
        let what = describe(&messages);
        let lease = self.sequences.lease(&self.queries, self.address()).await?;
        self.dry_run(&Body::new(messages, memo, 0u32), lease.sequence, &what).await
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
        let sent = self.submit(vec![messages::store_code(self.address(), wasm)?], memo, gas).await?.included().await?;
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

impl SigningClient {
    /// The id of the node's chain, if that is the configured one.
    async fn wanted_chain(&self) -> Result<&tendermint::chain::Id, ClientError> {
        let found = self.queries.chain_id().await?;
        let config = self.queries.config();
        match &config.chain_id {
            Some(expected) if expected != found.as_str() => Err(ClientError::OtherChain {
                url: config.rpc_url.to_string(),
                found: found.to_string(),
                expected: expected.clone(),
            }),
            _ => Ok(found),
        }
    }

    /// Gas limit from a dry run.
    async fn simulate_numbered(&self, body: &Body, sequence: u64, what: &str) -> Result<u64, ClientError> {
        let used = self.dry_run(body, sequence, what).await?;
        Ok(self.queries.config().gas.limit(&body.messages, used))
    }

    async fn dry_run(&self, body: &Body, sequence: u64, what: &str) -> Result<u64, ClientError> {
        let wrong = |reason| ClientError::message("a transaction", reason);
        let signer_info = SignerInfo::single_direct(Some(self.signer.public_key()), sequence);
        let auth_info: AuthInfo = signer_info.auth_info(no_fee()).into();
        let raw = TxRaw {
            body_bytes: body.clone().into_bytes().map_err(wrong)?,
            auth_info_bytes: auth_info.encode_to_vec(),
            // A dry run checks everything but the signature, which must be there.
            signatures: vec![Vec::new()],
        };
        let request = SimulateRequest { tx_bytes: raw.encode_to_vec(), ..SimulateRequest::default() };
        let answer: SimulateResponse =
            self.queries.service_at(Stage::Simulation, SIMULATE, &request).await.map_err(|error| match error {
                ClientError::Chain(failure) => ClientError::Chain(ChainFailure { what: what.into(), ..failure }),
                other => other,
            })?;
        let gas = answer.gas_info.ok_or_else(|| ClientError::answer(SIMULATE, "it has no gas information"))?;
        Ok(gas.gas_used)
    }

    fn sign(
        &self,
        body: &Body,
        gas: u64,
        lease: &Lease<'_>,
        chain_id: &tendermint::chain::Id,
    ) -> Result<Vec<u8>, ClientError> {
        let wrong = |reason| ClientError::message("a transaction", reason);
        let config = self.queries.config();
        let denom = config.chain.mix_denom.base.parse().map_err(wrong)?;
        let amount = cosmrs::Coin { denom, amount: config.gas.fee(gas)? };
        let fee = Fee { amount: vec![amount], gas_limit: gas, ..no_fee() };
        let auth_info = SignerInfo::single_direct(Some(self.signer.public_key()), lease.sequence).auth_info(fee);
        let document = SignDoc::new(body, &auth_info, chain_id, lease.account_number).map_err(wrong)?;
        document.sign(self.signer.key()).map_err(wrong)?.to_bytes().map_err(wrong)
    }
}

fn no_fee() -> Fee {
    Fee { amount: Vec::new(), gas_limit: 0, payer: None, granter: None }
}

/// The kinds of the messages, each once, for errors.
fn describe(messages: &[Any]) -> String {
    let mut kinds: Vec<_> = messages.iter().map(kind_of).collect();
    kinds.dedup();
    let mut text = kinds.join(", ");
    if messages.len() > 1 {
        text.push_str(&format!(" ({} messages)", messages.len()));
    }
    text
}
