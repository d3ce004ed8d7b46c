//! What clients of the simulation know of its nodes.

use std::time::Duration;

use nym_api_requests::directory::{EntryDetails, KeyRotationInfo, KeyRotationProgress, NodeRole, SupportedRoles};
use nym_contracts_common::Percent;
use nym_mixnet_contract::types::KeyRotationState;
use nym_sdk::config;
use nym_sdk::mixnet::NodeIdentity;
use nym_sdk::mixnet::topology::{Topology, routes};
use nym_topology::{Confirmation, Node, Status};

use crate::plain::address;

/// The network of an epoch: the mixnodes of the three layers in turn, then the gateways, whose keys are of this rotation.
pub(crate) fn topology(mixnodes: &[usize], gateways: &[NodeIdentity], rotation_id: u32) -> Topology {
    let id = |node: usize| u32::try_from(node + 1).expect("few nodes");
    let node = |number: usize, identity: [u8; 32], role: NodeRole| {
        let mut key = [0; 32];
        key[..4].copy_from_slice(&rotation_id.to_be_bytes());
        Node {
            node_id: id(number),
            identity,
            role,
            supported_roles: SupportedRoles::default(),
            ip_addresses: vec![address(number).socket_addr().ip()],
            mix_port: address(number).socket_addr().port(),
            packet_key: Some(key),
            next_packet_key: None,
            exits: Default::default(),
            vpn: None,
            noise_key: None,
            entry: (role == NodeRole::EntryGateway).then_some(EntryDetails {
                hostname: None,
                ws_port: 9000,
                wss_port: None,
            }),
            performance: Percent::hundred(),
        }
    };
    let layers = (1..=3).cycle().map(|layer| NodeRole::Mixnode { layer });
    let mixes = mixnodes.iter().zip(layers).map(|(number, role)| node(*number, [0; 32], role));
    let entries = gateways.iter().zip(mixnodes.len()..);
    let entries = entries.map(|(identity, number)| node(number, identity.to_bytes(), NodeRole::EntryGateway));
    let progress = KeyRotationProgress {
        current_key_rotation_id: rotation_id,
        current_rotation_starting_epoch: 0,
        current_rotation_ending_epoch: 0,
    };
    let rotation = KeyRotationInfo {
        key_rotation_state: KeyRotationState { validity_epochs: 1, initial_epoch_id: 0 },
        current_absolute_epoch_id: 0,
        current_epoch_start: time::OffsetDateTime::UNIX_EPOCH,
        epoch_duration: Duration::from_secs(3600),
        progress,
    };
    let status = Status { epoch: 0, confirmation: Confirmation::NymApi, read_at: 0 };
    let network = nym_topology::Topology::new(rotation, mixes.chain(entries).collect(), status);
    routes(&network, &config::Topology::default()).expect("every layer has nodes")
}
