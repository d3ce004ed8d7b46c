//! What programs written for the published SDK call of `nym-validator-client` (`docs/protocol/clients-and-exit.md` 2.8): a
//! nym-api's lists of nodes. Nothing in them is verified.

pub mod client;
pub mod models;
pub mod nym_api;

pub use nym_api_requests::ClientError as ValidatorClientError;
pub use nym_sdk::UserAgent;
/// Programs name it as the type parameter of a `GatewayClient`. Its methods are ours.
pub use nyxd_client::QueryClient as QueryHttpRpcNyxdClient;

/// The short lists.
pub mod nym_nodes {
    pub use nym_api_requests::directory::{
        EntryDetails as BasicEntryInformation, ListMetadata as NodesResponseMetadata, NodeRole,
    };
    pub use nym_topology::SkimmedNodeV1;

    /// A whole list.
    #[derive(Clone, Debug)]
    pub struct SkimmedNodesWithMetadata {
        /// The nodes.
        pub nodes: Vec<SkimmedNodeV1>,
        /// For which epoch and keys it holds.
        pub metadata: NodesResponseMetadata,
    }
}
