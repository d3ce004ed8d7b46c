//! The contracts of a chain over its RPC.

use std::sync::Arc;

use async_trait::async_trait;
use cosmrs::AccountId;
use cosmrs::proto::cosmwasm::wasm::v1::{QuerySmartContractStateRequest, QuerySmartContractStateResponse};
use cosmwasm_std::Coin;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::messages::execution;
use super::tracker::Until;
use crate::{Block, ClientError, Execution, Ledger, QueryClient, SigningClient, Terms, Transaction, ledger};

const SMART_STATE: &str = "/cosmwasm.wasm.v1.Query/SmartContractState";

#[async_trait]
impl Ledger for QueryClient {
    fn sender(&self) -> Option<&AccountId> {
        None
    }

    fn prefix(&self) -> &str {
        self.prefix()
    }

    fn mix_denom(&self) -> &str {
        self.mix_denom()
    }

    fn pinned(&self, height: u64) -> Option<Arc<dyn Ledger>> {
        Some(Arc::new(self.at(height).ok()?))
    }

    async fn chain_id(&self) -> Result<String, ClientError> {
        Ok(self.chain_id().await?.to_string())
    }

    async fn latest_block(&self) -> Result<Block, ClientError> {
        self.latest_block().await
    }

    async fn balance(&self, address: &AccountId, denom: &str) -> Result<Coin, ClientError> {
        self.balance(address, denom).await
    }

    async fn query(&self, contract: &AccountId, question: Vec<u8>) -> Result<Vec<u8>, ClientError> {
        Ok(self.query_and_height(contract, question).await?.0)
    }

    async fn stored(&self, contract: &AccountId, key: &[u8]) -> Result<Vec<u8>, ClientError> {
        self.raw_query(contract, key).await
    }

    async fn execute(&self, _: Vec<Execution>, memo: &str, _: Terms) -> Result<Transaction, ClientError> {
        Err(ClientError::ReadOnly { what: memo.into() })
    }
}

#[async_trait]
impl Ledger for SigningClient {
    fn sender(&self) -> Option<&AccountId> {
        Some(self.address())
    }

    fn prefix(&self) -> &str {
        self.queries().prefix()
    }

    fn mix_denom(&self) -> &str {
        self.queries().mix_denom()
    }

    fn pinned(&self, height: u64) -> Option<Arc<dyn Ledger>> {
        self.queries().pinned(height)
    }

    fn sequenced(&self) -> Option<&dyn super::Sequenced> {
        if self.keyless.is_none() { Some(self) } else { None }
    }

    async fn chain_id(&self) -> Result<String, ClientError> {
        Ledger::chain_id(self.queries()).await
    }

    async fn latest_block(&self) -> Result<Block, ClientError> {
        self.queries().latest_block().await
    }

    async fn balance(&self, address: &AccountId, denom: &str) -> Result<Coin, ClientError> {
        self.queries().balance(address, denom).await
    }

    async fn query(&self, contract: &AccountId, question: Vec<u8>) -> Result<Vec<u8>, ClientError> {
        Ledger::query(self.queries(), contract, question).await
    }

    async fn stored(&self, contract: &AccountId, key: &[u8]) -> Result<Vec<u8>, ClientError> {
        self.queries().raw_query(contract, key).await
    }

    async fn execute(&self, messages: Vec<Execution>, memo: &str, terms: Terms) -> Result<Transaction, ClientError> {
        let messages = messages.into_iter().map(|message| execution(self.address(), message)).collect();
        self.send_until(Until::Ended, messages, memo, terms).await?.included().await
    }
}

impl QueryClient {
    /// A contract's answer, and the height of the state that it is from.
    pub(crate) async fn query_and_height(
        &self,
        contract: &AccountId,
        query_data: Vec<u8>,
    ) -> Result<(Vec<u8>, u64), ClientError> {
        let request = QuerySmartContractStateRequest { address: contract.to_string(), query_data };
        let (answer, height) =
            self.service_and_height::<QuerySmartContractStateResponse>(SMART_STATE, &request).await?;
        Ok((answer.data, height))
    }

    /// Asks a contract; message and answer are the contract's JSON.
    ///
    /// # Errors
    /// What the contract answers, [`ClientError::Answer`] when its answer is of another form than expected.
    pub async fn smart_query<Answer: DeserializeOwned>(
        &self,
        contract: &AccountId,
        message: &(impl Serialize + Sync),
    ) -> Result<Answer, ClientError> {
        ledger::query(self, contract, serde_json::to_vec(message)).await?.decode()
    }
}
