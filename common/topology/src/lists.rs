//! The unsigned lists of nym-apis: for networks without the chain, and for upstream's contracts.

use std::collections::HashMap;

use futures::future::join_all;
use nym_api_requests::directory::{KeyRotationInfo, NodeRole};
use nym_api_requests::{ClientError, NymApiClient};
use nym_node_requests::SignedDescription;
use nyxd_client::redacted;

use crate::asking::{identity, is_allowed};
use crate::chain::Registry;
use crate::conflicts::services_differ;
use crate::topology::now;
use crate::{Confirmation, Node, Status, Topology, TopologyError, UnsignedDetails};

/// The middle answer of all nym-apis, not that of one who lies or lags behind.
pub(crate) async fn rotation(apis: &[NymApiClient]) -> Result<KeyRotationInfo, TopologyError> {
    let (mut known, mut failure) = (Vec::new(), TopologyError::NoSource);
    for answer in join_all(apis.iter().map(NymApiClient::key_rotation_info)).await {
        match answer {
            Ok(rotation) => known.push(rotation),
            Err(error) => failure = error.into(),
        }
    }
    known.sort_by_key(|rotation| (rotation.progress.current_key_rotation_id, rotation.current_absolute_epoch_id));
    known.get(known.len().saturating_sub(1) / 2).copied().ok_or(failure)
}

/// The list of the first nym-api that is in the epoch of most.
pub(crate) async fn topology(apis: &[NymApiClient], with_vpn: bool) -> Result<Topology, TopologyError> {
    let mut failure = TopologyError::NoSource;
    // An epoch may end between two answers, but not twice.
    for _ in 0..2 {
        let rotation = rotation(apis).await?;
        let epoch = rotation.current_absolute_epoch_id;
        for api in apis {
            match api.nodes().await {
                Ok(list) if list.nodes.data.is_empty() => failure = TopologyError::Empty(redacted(api.base())),
                Ok(list) if list.metadata.absolute_epoch_id != epoch => {
                    failure = TopologyError::OtherEpoch(redacted(api.base()));
                }
                Ok(list) => {
                    let status = Status { epoch, confirmation: Confirmation::NymApi, read_at: now() };
                    let mut nodes: Vec<Node> = list.nodes.data.into_iter().map(Into::into).collect();
                    if with_vpn {
                        add_vpn(&mut nodes, api).await;
                    }
                    return Ok(Topology::new(rotation, nodes, status));
                }
                Err(error) => failure = error.into(),
            }
        }
        if !matches!(failure, TopologyError::OtherEpoch(_)) {
            break;
        }
    }
    Err(failure)
}

/// The first list that has the keys of this rotation. A client `compares` it with a second one.
pub(crate) async fn of_rotation(
    apis: &[NymApiClient],
    rotation: u32,
    with_vpn: bool,
    compares: bool,
) -> Option<Vec<Node>> {
    let mut first = None::<Vec<Node>>;
    for api in apis {
        match api.nodes().await {
            Ok(list) if list.metadata.rotation_id == rotation => {
                let mut nodes: Vec<_> = list.nodes.data.into_iter().map(Node::from).collect();
                if with_vpn {
                    add_vpn(&mut nodes, api).await;
                }
                match first {
                    None if compares => first = Some(nodes),
                    None => return Some(nodes),
                    Some(first) => {
                        let nodes = differing(&first, &nodes);
                        if !nodes.is_empty() {
                            tracing::warn!(
                                ?nodes,
                                "two nym-apis list different keys for these nodes: one is out of date, or singles this client out"
                            );
                        }
                        return Some(first);
                    }
                }
            }
            Ok(_) => tracing::warn!("a nym-api lists the keys of another rotation"),
            Err(error) => tracing::warn!(%error, "cannot fetch the list of nodes from a nym-api"),
        }
    }
    first
}

/// The nodes for which two lists have different keys.
fn differing(first: &[Node], second: &[Node]) -> Vec<u32> {
    let second: HashMap<_, _> = second.iter().map(|node| (node.node_id, node)).collect();
    let differs = |one: &&Node| {
        second.get(&one.node_id).is_some_and(|other| {
            one.packet_key != other.packet_key
                || services_differ((&one.exits, one.vpn.as_ref()), (&other.exits, other.vpn.as_ref()))
        })
    };
    first.iter().filter(differs).map(|node| node.node_id).collect()
}

/// Adds the nodes that have no signed description. Identities and roles are the chain's; addresses and keys are the nym-api's word.
pub(crate) fn add_listed(nodes: &mut Vec<Node>, listed: &[Node], registry: &Registry, is_local: bool) {
    nodes.extend(listed.iter().filter_map(|node| checked(node.clone(), registry, is_local)));
    // Of two entries the first stays, which is the signed one if it has a key.
    nodes.sort_by_key(|node| (node.node_id, node.packet_key.is_none()));
    nodes.dedup_by_key(|node| node.node_id);
}

fn checked(mut node: Node, registry: &Registry, is_local: bool) -> Option<Node> {
    let is_bonded = identity(&registry.bonds.get(&node.node_id)?.identity_key) == Some(node.identity);
    node.role = registry.roles.get(&node.node_id).map_or(NodeRole::Inactive, |role| NodeRole::from(*role));
    node.ip_addresses.retain(|address| is_allowed(*address, is_local));
    (is_bonded && !node.ip_addresses.is_empty()).then_some(node)
}

/// Takes what the listed identities have signed, and for those that sign nothing about a VPN what the nym-api has heard of them.
async fn add_vpn(nodes: &mut [Node], api: &NymApiClient) {
    let failed = |error: &ClientError| tracing::debug!(%error, "cannot fetch node descriptions from a nym-api");
    let announced = api.announced_nodes().await.inspect_err(failed).unwrap_or_default();
    let whole = announced.iter().filter(|node| matches!(node.said, SignedDescription::Whole(_)));
    let said: HashMap<_, _> = whole.map(|node| (node.node_id, &node.said)).collect();
    let described = match nodes.iter().all(|node| said.contains_key(&node.node_id)) {
        true => Vec::new(),
        false => api.described_nodes().await.inspect_err(failed).unwrap_or_default(),
    };
    let unsigned: HashMap<_, _> =
        described.into_iter().map(|node| (node.node_id, UnsignedDetails::from(node.description))).collect();
    for node in nodes {
        let services = match said.get(&node.node_id) {
            Some(said) => said.verified(&node.identity).map(|said| (said.vpn, said.exits)),
            None => unsigned.get(&node.node_id).map(|unsigned| (unsigned.vpn(&node.identity), unsigned.exits())),
        };
        (node.vpn, node.exits) = services.unwrap_or_default();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_lists_differ_only_in_the_keys_of_nodes_that_both_have() {
        let node = |(node_id, key): (u32, u8)| Node {
            node_id,
            identity: [0; 32],
            role: NodeRole::Inactive,
            supported_roles: nym_api_requests::directory::SupportedRoles::new(nym_node_requests::Roles::default()),
            ip_addresses: Vec::new(),
            mix_port: 1789,
            packet_key: Some([key; 32]),
            next_packet_key: None,
            noise_key: None,
            entry: None,
            exits: nym_node_requests::Exits::default(),
            vpn: None,
            performance: nym_contracts_common::Percent::hundred(),
        };
        assert_eq!(differing(&[(1, 1), (2, 2), (3, 3)].map(node), &[(2, 9), (1, 1), (4, 4)].map(node)), [2]);
    }
}
