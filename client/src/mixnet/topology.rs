//! The network of an epoch as clients see it (4.10).

use crate::config;
use nym_api_requests::directory::NodeRole;
use nym_client_core::topology::Node;
use nym_contracts_common::Percent;
use nym_packets::NodeAddress;

pub use nym_client_core::topology::{Topology, TopologyError};

/// The routes through a network. Nodes without an address or a key for this rotation are left out.
///
/// # Errors
/// Layers without nodes.
pub fn routes(network: &nym_topology::Topology, settings: &config::Topology) -> Result<Topology, TopologyError> {
    let nodes: Vec<_> = network.nodes.iter().filter_map(usable).collect();
    let (rotation, minimum) = (&network.rotation, percent(settings.minimum_mixnode_performance));
    Topology::new(&nodes, rotation.progress.current_key_rotation_id, rotation.epoch_duration, minimum)
}

pub(super) fn percent(value: u8) -> Percent {
    Percent::from_percentage_value(value.into()).unwrap_or(Percent::hundred())
}

fn usable(node: &nym_topology::Node) -> Option<Node<Percent>> {
    Some(Node {
        identity: node.identity,
        layer: if let NodeRole::Mixnode { layer } = node.role { Some(layer) } else { None },
        takes_clients: node.entry.is_some(),
        address: NodeAddress::new(*node.ip_addresses.first()?, node.mix_port),
        packet_key: node.packet_key?,
        performance: node.performance,
    })
}
