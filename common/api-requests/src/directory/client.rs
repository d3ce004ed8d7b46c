//! The typed client's questions about nodes and epochs.

use nym_mixnet_contract::types::NymNodeDetails;
use serde::de::DeserializeOwned;

use super::{
    AnnouncedNode, CheckedPort, DescribedNode, KeyRotationInfo, NodeList, Paged, PortCheckRequest, RefreshRequest,
    RewardedSet, SemiSkimmedNode, SkimmedNode,
};
use crate::{ClientError, NymApiClient};

/// Nodes that a list may have; there are some hundreds.
const MOST_NODES: usize = 10_000;
/// Each page has a deadline of its own, so an API could else hold its caller for days.
const MOST_PAGES: u32 = 100;

impl NymApiClient {
    /// Which packet keys are in use.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn key_rotation_info(&self) -> Result<KeyRotationInfo, ClientError> {
        self.get("v1/epoch/key-rotation-info", &[]).await
    }

    /// The nodes that have a role in this epoch.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn rewarded_set(&self) -> Result<RewardedSet, ClientError> {
        self.get("v1/nym-nodes/rewarded-set", &[]).await
    }

    /// Every bonded node with its stake, as the contract has it.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn bonded_nodes(&self) -> Result<Vec<NymNodeDetails>, ClientError> {
        let nodes: Paged<NymNodeDetails> = self.get("v1/nym-nodes/bonded", &[]).await?;
        Ok(nodes.data)
    }

    /// Every node of the network, as nodes read it.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn nodes(&self) -> Result<NodeList<SemiSkimmedNode>, ClientError> {
        self.list("v2/unstable/nym-nodes/semi-skimmed").await
    }

    /// Every node of the network, as clients read it.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn skimmed_nodes(&self) -> Result<NodeList<SkimmedNode>, ClientError> {
        self.list("v2/unstable/nym-nodes/skimmed").await
    }

    /// The nodes that are able to mix and have a role in this epoch.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn active_mixnodes(&self) -> Result<NodeList<SkimmedNode>, ClientError> {
        self.list("v2/unstable/nym-nodes/skimmed/mixnodes/active").await
    }

    /// The nodes that clients can connect to.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn entry_gateways(&self) -> Result<NodeList<SkimmedNode>, ClientError> {
        self.list("v2/unstable/nym-nodes/skimmed/entry-gateways").await
    }

    /// What nodes say of themselves.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn described_nodes(&self) -> Result<Vec<DescribedNode>, ClientError> {
        let nodes: Paged<DescribedNode> = self.get("v2/nym-nodes/described", &[]).await?;
        Ok(nodes.data)
    }

    /// What nodes have signed of themselves.
    ///
    /// # Errors
    /// [`ClientError`]; published APIs do not have this list.
    pub async fn announced_nodes(&self) -> Result<Vec<AnnouncedNode>, ClientError> {
        let nodes: Paged<AnnouncedNode> = self.get("v1/nym-nodes/announced", &[]).await?;
        Ok(nodes.data)
    }

    /// The VPN gateways that have a bridge or declare something.
    ///
    /// # Errors
    /// [`ClientError`]; upstream's APIs do not have this list.
    pub async fn gateway_features(&self) -> Result<Vec<nym_node_requests::GatewayFeatures>, ClientError> {
        let gateways: Paged<_> = self.get("v1/nym-nodes/gateway-features", &[]).await?;
        Ok(gateways.data)
    }

    /// Has a node asked for its description now.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn refresh_description(&self, request: &RefreshRequest) -> Result<(), ClientError> {
        self.post("v1/nym-nodes/refresh-described", request).await
    }

    /// Has the ports tried that a node has announced.
    ///
    /// # Errors
    /// [`ClientError`]; published APIs do not do this.
    pub async fn check_ports(&self, request: &PortCheckRequest) -> Result<Vec<CheckedPort>, ClientError> {
        self.post("v1/nym-nodes/check-ports", request).await
    }

    /// All pages of a list as one. Pages of two epochs make none.
    async fn list<N: DeserializeOwned>(&self, path: &str) -> Result<NodeList<N>, ClientError> {
        let page = async |page: u32| self.get::<NodeList<N>>(path, &[("page", page.to_string())]).await;
        let unreadable = |reason: &str| ClientError::Decode {
            url: format!("{}/{path}", nyxd_client::redacted(self.base()).trim_end_matches('/')),
            reason: reason.to_owned(),
        };
        let mut list = page(0).await?;
        let total = list.nodes.pagination.total.min(MOST_NODES);
        for number in 1_u32.. {
            if list.nodes.data.len() >= total {
                break;
            }
            if number == MOST_PAGES {
                return Err(unreadable("it has too many pages: ask another nym-api"));
            }
            let next = page(number).await?;
            if next.metadata.absolute_epoch_id != list.metadata.absolute_epoch_id {
                return Err(unreadable("the epoch changed between two pages: ask again"));
            }
            if next.nodes.data.is_empty() {
                break;
            }
            list.nodes.data.extend(next.nodes.data);
        }
        list.nodes = Paged::whole(list.nodes.data);
        Ok(list)
    }
}
