//! Questions to a nym-api.

use async_trait::async_trait;
use nym_api_requests::directory::{KeyRotationInfo, NodeList, RewardedSet, SkimmedNode};
use nym_http_api_client::Client;
use nyxd_client::mixnet::contract::types::NymNodeDetails;

use crate::models::{NymNodeDescriptionV1, NymNodeDescriptionV2};
use crate::nym_nodes::SkimmedNodesWithMetadata;

#[allow(missing_docs, reason = "only a path")]
pub mod error {
    pub use nym_api_requests::ClientError as NymAPIError;
}

type Result<T> = std::result::Result<T, error::NymAPIError>;

/// They fail if it does not answer, or with something else. A node whose identity is no key is left out.
#[async_trait]
pub trait NymApiClientExt {
    /// Who is asked.
    #[doc(hidden)]
    fn http(&self) -> &Client;

    /// Which packet keys are in use.
    async fn get_key_rotation_info(&self) -> Result<KeyRotationInfo> {
        self.http().ask(|api| async move { api.key_rotation_info().await }).await
    }

    /// Who has which role.
    async fn get_current_rewarded_set(&self) -> Result<RewardedSet> {
        self.http().ask(|api| async move { api.rewarded_set().await }).await
    }

    /// The same.
    async fn get_rewarded_set(&self) -> Result<RewardedSet> {
        self.get_current_rewarded_set().await
    }

    /// All nodes.
    async fn get_all_basic_nodes_with_metadata(&self) -> Result<SkimmedNodesWithMetadata> {
        self.http().ask(|api| async move { api.skimmed_nodes().await }).await.map(whole)
    }

    /// Those that mix in this epoch.
    async fn get_all_basic_active_mixing_assigned_nodes_with_metadata(&self) -> Result<SkimmedNodesWithMetadata> {
        self.http().ask(|api| async move { api.active_mixnodes().await }).await.map(whole)
    }

    /// Those that take clients.
    async fn get_all_basic_entry_assigned_nodes_with_metadata(&self) -> Result<SkimmedNodesWithMetadata> {
        self.http().ask(|api| async move { api.entry_gateways().await }).await.map(whole)
    }

    /// What nodes say of themselves, the addresses of their exits among it.
    async fn get_all_described_nodes_v2(&self) -> Result<Vec<NymNodeDescriptionV2>> {
        let nodes = self.http().ask(|api| async move { api.described_nodes().await }).await?;
        Ok(nodes.into_iter().filter_map(NymNodeDescriptionV2::of).collect())
    }

    /// The same.
    async fn get_all_described_nodes(&self) -> Result<Vec<NymNodeDescriptionV1>> {
        self.get_all_described_nodes_v2().await
    }

    /// Every bonded node with its stake.
    async fn get_all_bonded_nym_nodes(&self) -> Result<Vec<NymNodeDetails>> {
        self.http().ask(|api| async move { api.bonded_nodes().await }).await
    }
}

impl NymApiClientExt for Client {
    fn http(&self) -> &Client {
        self
    }
}

fn whole(list: NodeList<SkimmedNode>) -> SkimmedNodesWithMetadata {
    let nodes = list.nodes.data.into_iter().filter_map(|node| node.try_into().ok()).collect();
    SkimmedNodesWithMetadata { nodes, metadata: list.metadata }
}
