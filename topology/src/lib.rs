//! Which nodes the network has, for nodes and clients alike (`docs/protocol/data-plane.md` 7.1).
//!
//! Who is bonded, with which identity and role, is what the mixnet contract says; two endpoints of the chain have to agree at one
//! height. Where a node is and which keys it has comes from any nym-api, or from the node itself, and counts only if the
//! identity on the chain has signed it. What was last verified is kept, on disk as well, and says its age.
//!
//! What it is not: a proof. Two endpoints that lie together are believed, and a single one is; [`Status`] tells which it is.
//! Networks whose description names no endpoint of the chain are read from their nym-apis alone.
//!
//! ```no_run
//! use nym_topology::{Follower, Settings, Sources};
//!
//! # async fn example(details: &nym_network::NymNetworkDetails) -> Result<(), nym_topology::TopologyError> {
//! let sources = Sources::of(details)?;
//! let topology = Follower::new(sources, Settings::default())?.read().await?;
//! println!("{} nodes; {}", topology.nodes.len(), topology.status);
//! # Ok(())
//! # }
//! ```

mod agents;
mod asking;
mod chain;
mod descriptions;
mod error;
mod follower;
mod known;
mod names;
pub mod provider_trait;
mod routing;
mod sources;
mod topology;

pub use agents::Agents;
pub use asking::{Asker, AskingError, Found, is_allowed, is_private};
pub use error::TopologyError;
pub use follower::{Follower, Settings};
pub use names::address_of;
pub use nyxd_client::mixnet::contract::types::{NodeId, Role};
pub use provider_trait::{HardcodedTopologyProvider, TopologyProvider};
pub use routing::{
    EntryDetails, EpochRewardedSet, EpochRewardedSet as CachedEpochRewardedSet, NymRouteProvider, NymTopology,
    NymTopologyError, NymTopologyMetadata, RoutingNode, SkimmedNodeV1, SupportedRoles,
};
pub use sources::{ChainSource, Sources};
pub use topology::{Confirmation, Node, Status, Topology, packet_key};
