//! Which nodes the network has, for nodes and clients alike (`docs/protocol/topology.md`).
//!
//! The mixnet contract keeps one digest of bonds, roles and scores. A [`Follower`] reads it with a proof, or from two endpoints
//! that agree, and takes the body from any nym-api, gateway or HTTP cache. Addresses and keys count only if the bonded identity
//! has signed them, and for clients only if the rewarders have approved them for the epoch. What was last verified is kept, on disk as well, and says its age.
//!
//! Without a trust anchor, two endpoints that lie together are believed, and a single one is; [`Status`] tells which it is.
//! Networks whose description names no endpoint of the chain are read from their nym-apis alone.
//!
//! ```no_run
//! use nym_topology::{Follower, Settings, Sources};
//!
//! # async fn example(details: &nym_network::NymNetworkDetails) -> Result<(), nym_topology::TopologyError> {
//! let sources = Sources::of(details)?;
//! let route = nym_topology::Entries::of_user(details).route(details, nym_net::RelayOptions::default());
//! let topology = Follower::new(sources, Settings::default(), &route)?.read().await?;
//! println!("{} nodes; {}", topology.nodes.len(), topology.status);
//! # Ok(())
//! # }
//! ```

mod agents;
mod approved;
mod asking;
mod body;
mod cache;
mod chain;
mod conflicts;
mod descriptions;
mod entries;
mod entry_gateway;
mod error;
mod families;
mod follower;
mod known;
mod lists;
mod mirror;
mod mirrors;
mod names;
mod ports;
mod price;
pub mod provider_trait;
mod routing;
mod service;
mod sources;
mod stakes;
mod topology;
mod unsigned;
mod versions;

pub use agents::{Agent, Agents};
pub use approved::{DescriptionList, Review};
pub use asking::{Asker, AskingError, Found, is_allowed};
pub use cache::{Cache, CachedFile};
pub use entries::Entries;
pub use entry_gateway::{EntryGateway, TlsPort};
pub use error::TopologyError;
pub use follower::{Follower, Settings};
pub use names::address_of;
pub use nym_client_core::entries::{Candidate, EntryList, ExitStanding, Relation, Site, Verdict};
pub use nym_client_core::topology::{HopKind, HopStake};
pub use nym_client_core::{Floors, Pool, Stakes};
pub use nyxd_client::mixnet::contract::types::{NodeId, Role};
pub use ports::{ExitPorts, PortStatement, Ports, StakeShare, VotedPorts};
pub use price::{GroupStake, HopReport, HopsReport, NodeWeight, OperatorStake, Price, report_hops};
pub use provider_trait::{HardcodedTopologyProvider, TopologyProvider};
pub use routing::{
    EntryDetails, EpochRewardedSet, EpochRewardedSet as CachedEpochRewardedSet, NymRouteProvider, NymTopology,
    NymTopologyError, NymTopologyMetadata, RoutingNode, SkimmedNodeV1, SupportedRoles,
};
pub use service::Service;
pub use sources::{ChainSource, Sources};
pub use stakes::{ReportedStakes, StakeTable, reported_stakes};
pub use topology::{Confirmation, Node, Status, Topology, packet_key};
pub use unsigned::UnsignedDetails;
pub use versions::version_history;
