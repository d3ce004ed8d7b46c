//! The network in the form in which programs read and write it (`docs/protocol/clients-and-exit.md` 2.5).

mod queries;
mod routes;
mod skimmed;

use std::borrow::Borrow;
use std::collections::{BTreeMap, HashSet};
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::sync::Arc;

use nym_api_requests::directory::{self, NodeRole, RewardedSet};
use nym_client_core::{Stakes, ed25519, x25519};
use serde::{Deserialize, Serialize};
pub use skimmed::SkimmedNodeV1;
use time::OffsetDateTime;

use crate::{Node, Topology};

/// Nodes and their roles. A node mixes if it is both described and in a layer.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct NymTopology {
    #[serde(default)]
    metadata: NymTopologyMetadata,
    rewarded_set: EpochRewardedSet,
    node_details: BTreeMap<u32, RoutingNode>,
    /// `None` once the application has added a node, which has no stake.
    #[serde(skip)]
    stakes: Option<Arc<Stakes>>,
}

/// For which time a topology holds.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct NymTopologyMetadata {
    /// The rotation of the nodes' keys. With `u32::MAX` nodes try all that they have.
    pub key_rotation_id: u32,
    /// The epoch.
    pub absolute_epoch_id: u32,
    /// When it was read.
    #[serde(with = "time::serde::rfc3339")]
    pub refreshed_at: OffsetDateTime,
}

/// The ids of the nodes that have a role in an epoch.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the names say which nodes")]
pub struct EpochRewardedSet {
    pub epoch_id: u32,
    pub entry_gateways: HashSet<u32>,
    pub exit_gateways: HashSet<u32>,
    pub layer1: HashSet<u32>,
    pub layer2: HashSet<u32>,
    pub layer3: HashSet<u32>,
    pub standby: HashSet<u32>,
}

/// What a client needs to know of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoutingNode {
    /// Its number on the chain.
    pub node_id: u32,
    /// Where it takes packets.
    pub mix_host: SocketAddr,
    /// Where it takes clients.
    pub entry: Option<EntryDetails>,
    /// Who it is.
    pub identity_key: ed25519::PublicKey,
    /// Its key for packets.
    pub sphinx_key: x25519::PublicKey,
    /// What it can be.
    pub supported_roles: SupportedRoles,
}

/// The websockets of a gateway.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntryDetails {
    /// For `ws://`,
    pub ip_addresses: Vec<IpAddr>,
    /// with this port.
    pub clients_ws_port: u16,
    /// For `wss://`,
    pub hostname: Option<String>,
    /// with this port.
    pub clients_wss_port: Option<u16>,
}

/// What a node can be.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[allow(missing_docs, reason = "the names say which role")]
pub struct SupportedRoles {
    pub mixnode: bool,
    pub mixnet_entry: bool,
    pub mixnet_exit: bool,
}

/// What a client chooses its routes from.
#[derive(Clone, Debug, Default)]
pub struct NymRouteProvider {
    /// The nodes.
    pub topology: NymTopology,
    /// Whether routes may end at a node that mixes in this epoch.
    pub ignore_egress_epoch_roles: bool,
}

/// Why there are no routes.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NymTopologyError {
    /// There are no nodes, or no roles.
    #[error("the topology is empty: give it nodes and their roles")]
    EmptyNetworkTopology,
    /// A layer is empty.
    #[error("the topology needs a described node in each of its three layers")]
    InsufficientMixingNodes,
    /// A route finds a layer empty.
    #[error("a layer has no described node for the route: add one")]
    NoMixnodesAvailable,
    /// The end of a route is not described.
    #[error("the topology has no node {node_identity}: add it, or choose another")]
    NonExistentNode {
        /// Which.
        node_identity: Box<ed25519::PublicKey>,
    },
    /// The end of a route mixes.
    #[error("{node_identity} is a mixnode in this epoch: end the route at another node, or ignore the roles")]
    InvalidEgressRole {
        /// Which.
        node_identity: Box<ed25519::PublicKey>,
    },
    /// A listed node cannot be a hop.
    #[error("node {0} lacks an address or a key: leave it out")]
    UnusableNode(u32),
    /// No topology has come.
    #[error("timed out waiting for a usable topology")]
    TimedOutWaitingForTopology,
}

impl NymTopology {
    /// These nodes with these roles.
    pub fn new(
        metadata: NymTopologyMetadata,
        rewarded_set: impl Into<EpochRewardedSet>,
        nodes: Vec<RoutingNode>,
    ) -> Self {
        let node_details = nodes.into_iter().map(|node| (node.node_id, node)).collect();
        Self { metadata, rewarded_set: rewarded_set.into(), node_details, stakes: None }
    }

    /// Reads JSON.
    ///
    /// # Errors
    /// The file cannot be read, or holds something else.
    pub fn new_from_file(path: impl AsRef<Path>) -> std::io::Result<Self> {
        Ok(serde_json::from_str(&nym_files::Kind::Topology.read_text(path.as_ref())?)?)
    }

    /// Adds nodes, in the place of those with the same ids.
    pub fn add_routing_nodes<B: Borrow<RoutingNode>>(&mut self, nodes: impl IntoIterator<Item = B>) {
        nodes.into_iter().for_each(|node| self.insert_node_details(node.borrow().clone()));
    }

    /// The same for nodes as a nym-api lists them. Those without an address are left out.
    pub fn add_skimmed_nodes(&mut self, nodes: &[SkimmedNodeV1]) {
        self.add_additional_nodes(nodes.iter());
    }

    /// The same by value.
    #[must_use]
    pub fn with_skimmed_nodes(mut self, nodes: &[SkimmedNodeV1]) -> Self {
        self.add_skimmed_nodes(nodes);
        self
    }

    /// Adds what can be made a node, and leaves out the rest.
    pub fn add_additional_nodes<N: TryInto<RoutingNode>>(&mut self, nodes: impl Iterator<Item = N>) {
        self.add_routing_nodes(nodes.filter_map(|node| node.try_into().ok()));
    }

    /// The same by value.
    #[must_use]
    pub fn with_additional_nodes<N: TryInto<RoutingNode>>(mut self, nodes: impl Iterator<Item = N>) -> Self {
        self.add_additional_nodes(nodes);
        self
    }

    /// For which time it holds.
    pub fn metadata(&self) -> NymTopologyMetadata {
        self.metadata
    }

    /// Who has which role.
    pub fn rewarded_set(&self) -> &EpochRewardedSet {
        &self.rewarded_set
    }

    /// All nodes that are described.
    pub fn nodes(&self) -> impl Iterator<Item = &RoutingNode> {
        self.node_details.values()
    }

    /// Those that take clients.
    pub fn entry_capable_nodes(&self) -> impl Iterator<Item = &RoutingNode> {
        self.nodes().filter(|node| node.supported_roles.mixnet_entry)
    }

    /// Those in a layer.
    pub fn mixnodes(&self) -> impl Iterator<Item = &RoutingNode> {
        self.nodes().filter(|node| self.rewarded_set.layer(node.node_id).is_some())
    }

    /// The one with this id.
    pub fn find_node(&self, node_id: u32) -> Option<&RoutingNode> {
        self.node_details.get(&node_id)
    }

    /// The one with this identity.
    pub fn find_node_by_identity(&self, identity: ed25519::PublicKey) -> Option<&RoutingNode> {
        self.nodes().find(|node| node.identity_key == identity)
    }

    /// Whether packets can pass.
    ///
    /// # Errors
    /// [`NymTopologyError::InsufficientMixingNodes`].
    pub fn ensure_minimally_routable(&self) -> Result<(), NymTopologyError> {
        let is_filled = |layer| self.nodes().any(|node| self.rewarded_set.layer(node.node_id) == Some(layer));
        ((1..=3).all(is_filled) && !self.rewarded_set.gateways().is_empty())
            .then_some(())
            .ok_or(NymTopologyError::InsufficientMixingNodes)
    }

    /// The stakes, if an application has handed these nodes back unchanged. Any others are equally likely.
    #[doc(hidden)]
    pub fn stakes(&self) -> Arc<Stakes> {
        self.stakes.clone().unwrap_or_else(|| Arc::new(Stakes::even()))
    }
}

/// Its random routes follow the stakes, until the application adds a node.
impl From<&Topology> for NymTopology {
    fn from(Topology { rotation, nodes, status, stakes, .. }: &Topology) -> Self {
        let with = |role| nodes.iter().filter(|node| node.role == role).map(|node| node.node_id).collect();
        let roles = EpochRewardedSet {
            epoch_id: status.epoch,
            entry_gateways: with(NodeRole::EntryGateway),
            exit_gateways: with(NodeRole::ExitGateway),
            layer1: with(NodeRole::Mixnode { layer: 1 }),
            layer2: with(NodeRole::Mixnode { layer: 2 }),
            layer3: with(NodeRole::Mixnode { layer: 3 }),
            standby: with(NodeRole::Standby),
        };
        let read_at = nym_io::clock::now_utc() - status.age();
        let metadata = NymTopologyMetadata::new(rotation.progress.current_key_rotation_id, status.epoch, read_at);
        let nodes = nodes.iter().filter_map(RoutingNode::of).collect();
        Self { stakes: Some(stakes.clone()), ..Self::new(metadata, roles, nodes) }
    }
}

impl NymTopologyMetadata {
    /// See the fields.
    pub fn new(key_rotation_id: u32, absolute_epoch_id: u32, refreshed_at: impl Into<OffsetDateTime>) -> Self {
        Self { key_rotation_id, absolute_epoch_id, refreshed_at: refreshed_at.into() }
    }
}

impl Default for NymTopologyMetadata {
    fn default() -> Self {
        Self::new(u32::MAX, 0, nym_io::clock::now_utc())
    }
}

impl EpochRewardedSet {
    /// The layer of a node that mixes, from 1 to 3.
    pub fn layer(&self, node_id: u32) -> Option<u8> {
        (1..)
            .zip([&self.layer1, &self.layer2, &self.layer3])
            .find_map(|(layer, ids)| ids.contains(&node_id).then_some(layer))
    }
}

impl From<RewardedSet> for EpochRewardedSet {
    fn from(set: RewardedSet) -> Self {
        let [entry_gateways, exit_gateways, layer1, layer2, layer3, standby] =
            [set.entry_gateways, set.exit_gateways, set.layer1, set.layer2, set.layer3, set.standby]
                .map(HashSet::from_iter);
        Self { epoch_id: set.epoch_id, entry_gateways, exit_gateways, layer1, layer2, layer3, standby }
    }
}

impl From<directory::SupportedRoles> for SupportedRoles {
    fn from(roles: directory::SupportedRoles) -> Self {
        Self { mixnode: roles.mixnode, mixnet_entry: roles.entry, mixnet_exit: roles.can_operate_exit_gateway() }
    }
}

impl RoutingNode {
    /// Who it is.
    pub fn identity(&self) -> ed25519::PublicKey {
        self.identity_key
    }

    fn of(node: &Node) -> Option<Self> {
        Some(Self {
            node_id: node.node_id,
            mix_host: SocketAddr::new(*node.ip_addresses.first()?, node.mix_port),
            entry: node.entry.as_ref().map(|entry| EntryDetails {
                ip_addresses: node.ip_addresses.clone(),
                clients_ws_port: entry.ws_port,
                hostname: entry.hostname.clone(),
                clients_wss_port: entry.wss_port,
            }),
            identity_key: ed25519::PublicKey::from_bytes(&node.identity).ok()?,
            sphinx_key: x25519::PublicKey::from_bytes(&node.packet_key?).ok()?,
            supported_roles: node.supported_roles.into(),
        })
    }
}
