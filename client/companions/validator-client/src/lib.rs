//! What programs written for the published SDK call of `nym-validator-client` (`docs/protocol/clients-and-exit.md` 2.8).

pub use nym_sdk::UserAgent;
/// Programs name it as the type parameter of a `GatewayClient`. Its methods are ours.
pub use nyxd_client::QueryClient as QueryHttpRpcNyxdClient;

/// The lists that a topology is made of. Nothing in them is verified.
pub mod nym_api {
    use async_trait::async_trait;
    use nym_api_requests::ClientError;
    use nym_api_requests::directory::{ListMetadata, NodeList, RewardedSet, SkimmedNode};

    /// A whole list.
    #[derive(Clone, Debug)]
    pub struct SkimmedNodesWithMetadata {
        /// The nodes.
        pub nodes: Vec<SkimmedNode>,
        /// For which epoch and keys it holds.
        pub metadata: ListMetadata,
    }

    /// Questions to a nym-api. They fail if it does not answer, or with something else.
    #[async_trait]
    pub trait NymApiClientExt {
        /// Who has which role.
        async fn get_current_rewarded_set(&self) -> Result<RewardedSet, ClientError>;

        /// The nodes that mix in this epoch.
        async fn get_all_basic_active_mixing_assigned_nodes_with_metadata(
            &self,
        ) -> Result<SkimmedNodesWithMetadata, ClientError>;

        /// The nodes that take clients.
        async fn get_all_basic_entry_assigned_nodes_with_metadata(
            &self,
        ) -> Result<SkimmedNodesWithMetadata, ClientError>;
    }

    #[async_trait]
    impl NymApiClientExt for nym_http_api_client::Client {
        async fn get_current_rewarded_set(&self) -> Result<RewardedSet, ClientError> {
            self.rewarded_set().await
        }

        async fn get_all_basic_active_mixing_assigned_nodes_with_metadata(
            &self,
        ) -> Result<SkimmedNodesWithMetadata, ClientError> {
            self.active_mixnodes().await.map(whole)
        }

        async fn get_all_basic_entry_assigned_nodes_with_metadata(
            &self,
        ) -> Result<SkimmedNodesWithMetadata, ClientError> {
            self.entry_gateways().await.map(whole)
        }
    }

    fn whole(list: NodeList<SkimmedNode>) -> SkimmedNodesWithMetadata {
        SkimmedNodesWithMetadata { nodes: list.nodes.data, metadata: list.metadata }
    }
}
