//! The seed and the stakes decide the draw, so a signer's second node must confirm them.

use async_trait::async_trait;
use futures::future::BoxFuture;
use nym_epochs::{EpochError, History, Stakes};
use nyxd_client::{AccountId, ClientError, Policy, QueryClient, Round, Transaction};

/// The chain's past, as the signer's node and its `second_validator` both have it.
#[derive(Clone, Debug)]
pub(crate) struct ConfirmedHistory {
    pub(crate) first: QueryClient,
    pub(crate) second: Option<QueryClient>,
}

#[async_trait]
impl History for ConfirmedHistory {
    async fn block_hash(&self, height: u64) -> Result<Vec<u8>, ClientError> {
        let second = self.second.as_ref().map(|second| second.block_hash(height));
        confirmed(self.first.block_hash(height), second, format!("the hash of block {height}")).await
    }

    /// Only audits read them.
    async fn transactions(&self, contract: &AccountId, kind: &str) -> Result<Vec<Transaction>, ClientError> {
        self.first.transactions(contract, kind).await
    }

    async fn stakes(&self, contract: &AccountId, height: u64) -> Result<Stakes, EpochError> {
        let second = self.second.as_ref().map(|second| second.stakes(contract, height));
        confirmed(self.first.stakes(contract, height), second, format!("the stakes after block {height}")).await
    }
}

type Request<'a, T, E> = BoxFuture<'a, Result<T, E>>;

/// The past does not change, so nodes that differ are not asked again.
async fn confirmed<'a, T: PartialEq, E: From<ClientError>>(
    first: Request<'a, T, E>,
    second: Option<Request<'a, T, E>>,
    about: String,
) -> Result<T, E> {
    let requests: Vec<_> = [first].into_iter().chain(second).collect();
    let Round { verdict, failures, .. } = Policy::SECOND_NODE.gather_values(requests).await;
    let failure = failures.into_iter().min_by_key(|(node, _)| *node).map(|(_, error)| error);
    verdict.map(|(answer, _)| answer.value).map_err(|_| failure.unwrap_or(ClientError::Disagreement { about }.into()))
}
