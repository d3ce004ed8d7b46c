//! The network of an epoch as clients see it (4.10).

use std::time::Duration;

use nym_api_requests::directory::NodeRole;
use nym_client_core::topology::Node;
pub use nym_client_core::topology::{HopKind, HopStake, Topology, TopologyError};
use nym_contracts_common::Percent;
use nym_packets::NodeAddress;
use nym_topology::NymTopology;

use crate::config;

/// A program's topology does not say how long its epoch is.
const USUAL_EPOCH: Duration = Duration::from_secs(3600);

/// The routes through a network. Nodes without an address or a key for this rotation are left out. The others are chosen by
/// stake, or evenly if the stakes are unknown.
///
/// # Errors
/// Layers without nodes.
pub fn routes(network: &nym_topology::Topology, settings: &config::Topology) -> Result<Topology, TopologyError> {
    let nodes: Vec<_> = network.nodes.iter().filter_map(usable).map(|node| in_its_role(node, settings)).collect();
    let (rotation, minimum) = (&network.rotation, percent(settings.minimum_mixnode_performance));
    Topology::by_stake(
        &nodes,
        &network.stakes,
        rotation.progress.current_key_rotation_id,
        rotation.epoch_duration,
        minimum,
    )
}

/// The routes through the nodes that a program has chosen.
pub(super) fn chosen_routes(chosen: &NymTopology, settings: &config::Topology) -> Result<Topology, TopologyError> {
    let nodes = chosen.nodes().map(|node| Node {
        identity: node.identity_key.to_bytes(),
        layer: chosen.rewarded_set().layer(node.node_id),
        takes_clients: node.entry.is_some() || node.supported_roles.mixnet_entry || node.supported_roles.mixnet_exit,
        address: node.mix_host.into(),
        packet_key: node.sphinx_key.to_bytes(),
        performance: (),
    });
    let nodes: Vec<_> = nodes.map(|node| in_its_role(node, settings)).collect();
    Topology::by_stake(&nodes, &chosen.stakes(), chosen.metadata().key_rotation_id, USUAL_EPOCH, ())
}

fn in_its_role<P>(node: Node<P>, settings: &config::Topology) -> Node<P> {
    Node { takes_clients: node.takes_clients && (settings.ignore_egress_epoch_role || node.layer.is_none()), ..node }
}

pub(crate) fn percent(value: u8) -> Percent {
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
