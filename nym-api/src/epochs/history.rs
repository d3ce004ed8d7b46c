//! The seed and the stakes decide the draw, so a signer's second node must confirm them.

use async_trait::async_trait;
use nym_epochs::{EpochError, History, Stakes};
use nyxd_client::{AccountId, ClientError, QueryClient, Transaction};

/// The chain's past, as the signer's node and its `second_validator` both have it.
#[derive(Clone, Debug)]
pub(crate) struct ConfirmedHistory {
    pub(crate) first: QueryClient,
    pub(crate) second: Option<QueryClient>,
}

#[async_trait]
impl History for ConfirmedHistory {
    async fn block_hash(&self, height: u64) -> Result<Vec<u8>, ClientError> {
        let hash = self.first.block_hash(height).await?;
        match &self.second {
            Some(second) if second.block_hash(height).await? != hash => {
                Err(ClientError::Disagreement { about: format!("the hash of block {height}") })
            }
            _ => Ok(hash),
        }
    }

    /// Only audits read them.
    async fn transactions(&self, contract: &AccountId, kind: &str) -> Result<Vec<Transaction>, ClientError> {
        self.first.transactions(contract, kind).await
    }

    async fn stakes(&self, contract: &AccountId, height: u64) -> Result<Stakes, EpochError> {
        let stakes = self.first.stakes(contract, height).await?;
        match &self.second {
            Some(second) if second.stakes(contract, height).await? != stakes => {
                Err(ClientError::Disagreement { about: format!("the stakes after block {height}") }.into())
            }
            _ => Ok(stakes),
        }
    }
}
