//! What epochs ask of the chain's past. A [`Ledger`] has neither hashes of blocks nor searches for transactions.

use std::collections::BTreeMap;

use async_trait::async_trait;
use cosmwasm_std::Decimal;
use futures::TryStreamExt as _;
use nym_mixnet_contract::types::{EpochId, NodeId};
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{AccountId, ClientError, Ledger, QueryClient, Transaction, redacted};

use crate::EpochError;

/// Blocks, transactions and states that have passed.
#[async_trait]
pub trait History: Send + Sync {
    /// The hash of a block.
    async fn block_hash(&self, height: u64) -> Result<Vec<u8>, ClientError>;

    /// The transactions in which a contract has emitted an event of this kind, in the order of the chain.
    async fn transactions(&self, contract: &AccountId, kind: &str) -> Result<Vec<Transaction>, ClientError>;

    /// The stakes in a mixnet contract after a block. A node refuses where it has pruned that state.
    async fn stakes(&self, contract: &AccountId, height: u64) -> Result<Stakes, EpochError>;
}

/// The stake of all bonded nodes at one height.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stakes {
    /// The epoch that was current.
    pub epoch: EpochId,
    /// Each node's share of the saturation point, at most 1.
    pub saturation: BTreeMap<NodeId, Decimal>,
}

impl Stakes {
    /// Reads them with several questions, so the ledger should stand at one height.
    ///
    /// # Errors
    /// When the chain does not answer.
    pub async fn read(mixnet: &Mixnet<impl Ledger>) -> Result<Self, EpochError> {
        let (current, params, nodes) =
            futures::try_join!(mixnet.current_interval(), mixnet.rewarding_params(), mixnet.all_nodes_detailed())?;
        let epoch = current.interval.current_epoch_absolute_id();
        let mut saturation = BTreeMap::new();
        for node in nodes {
            saturation.insert(node.bond_information.node_id, node.rewarding_details.bond_saturation(&params)?);
        }
        Ok(Self { epoch, saturation })
    }
}

#[async_trait]
impl History for QueryClient {
    async fn block_hash(&self, height: u64) -> Result<Vec<u8>, ClientError> {
        let answer = self.block(Some(height)).await?;
        if answer.block.header.hash() != answer.block_id.hash || answer.block.header.height.value() != height {
            let reason =
                format!("its block {height} does not have the hash that it reports: it is faulty or dishonest");
            return Err(ClientError::Endpoint { url: redacted(&self.config().rpc_url), reason });
        }
        Ok(answer.block_id.hash.as_bytes().to_vec())
    }

    async fn transactions(&self, contract: &AccountId, kind: &str) -> Result<Vec<Transaction>, ClientError> {
        self.search_transactions(&format!("{kind}._contract_address='{contract}'")).try_collect().await
    }

    async fn stakes(&self, contract: &AccountId, height: u64) -> Result<Stakes, EpochError> {
        Stakes::read(&Mixnet::new(self.at(height)?, contract.clone())).await
    }
}
