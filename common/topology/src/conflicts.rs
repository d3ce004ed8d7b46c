//! Nodes that have signed two sets of keys, with which they could tell clients apart (`docs/protocol/topology.md` §6).

use std::collections::{BTreeMap, BTreeSet};

use nym_node_requests::{Announcement, Signed, SignedDescription};
use nyxd_client::mixnet::contract::types::{NodeId, NymNode};

use crate::asking::identity;
use crate::body::List;
use crate::packet_key;

/// The nodes of which these lists have validly signed descriptions that conflict.
pub(crate) fn among(lists: &[&List], bonds: &BTreeMap<NodeId, NymNode>, rotation: u32) -> BTreeSet<NodeId> {
    let mut offered = BTreeMap::<NodeId, Vec<&SignedDescription>>::new();
    for list in lists {
        let unique: BTreeMap<_, _> = list.announced.iter().map(|node| (node.node_id, &node.said)).collect();
        unique.into_iter().for_each(|(node_id, said)| offered.entry(node_id).or_default().push(said));
    }
    offered.retain(|node_id, offered| {
        offered.dedup();
        let bond = bonds.get(node_id).filter(|_| offered.len() > 1);
        let Some(identity) = bond.and_then(|bond| identity(&bond.identity_key)) else { return false };
        let signed: Vec<_> = offered.iter().filter_map(|said| said.verified(&identity)).collect();
        signed.iter().any(|one| signed.iter().any(|other| conflict(one, other, rotation)))
    });
    offered.into_keys().collect()
}

/// Those of the `known` descriptions with whose addresses, keys and services fewer than two lists agree. A node could otherwise
/// tell the honest server nothing.
pub(crate) fn unconfirmed(
    known: &BTreeMap<NodeId, SignedDescription>,
    lists: &[List],
    rotation: u32,
) -> BTreeSet<NodeId> {
    let content = |said: &SignedDescription| {
        let (host, services) = match said {
            SignedDescription::Whole(Signed { data, .. }) => {
                (&data.host, Some((data.mix_port, data.exits.clone(), data.vpn.clone())))
            }
            SignedDescription::Host(signed) => (&signed.data, None),
        };
        (host.ip_address.clone(), packet_key(&host.keys, rotation), services)
    };
    let lists: Vec<BTreeMap<_, _>> =
        lists.iter().map(|list| list.announced.iter().map(|node| (node.node_id, &node.said)).collect()).collect();
    let is_unconfirmed = |(node_id, said): &(&NodeId, &SignedDescription)| {
        lists.iter().filter_map(|list| list.get(*node_id)).filter(|other| content(other) == content(said)).count() < 2
    };
    known.iter().filter(is_unconfirmed).map(|(node_id, _)| *node_id).collect()
}

/// Tells the user of them.
pub(crate) fn report(nodes: &BTreeSet<NodeId>, consequence: &str) {
    if !nodes.is_empty() {
        tracing::warn!(?nodes, "these nodes have signed two different sets of keys: {consequence}");
    }
}

/// A description without this rotation's packet key is outdated, and conflicts with nothing.
fn conflict(one: &Announcement, other: &Announcement, rotation: u32) -> bool {
    let Some((key, other_key)) = packet_key(&one.host.keys, rotation).zip(packet_key(&other.host.keys, rotation))
    else {
        return false;
    };
    key != other_key || services_differ((&one.exits, one.vpn.as_ref()), (&other.exits, other.vpn.as_ref()))
}

type Services<'a> = (&'a nym_node_requests::Exits, Option<&'a nym_node_requests::Vpn>);

/// Whether a service that both name has two addresses, ports or keys.
pub(crate) fn services_differ((exits, vpn): Services<'_>, (other_exits, other_vpn): Services<'_>) -> bool {
    let differ = |one: &Option<String>, other: &Option<String>| one.is_some() && other.is_some() && one != other;
    let keys = |vpn: &nym_node_requests::Vpn| {
        (vpn.wireguard_key, vpn.lp_key, vpn.kem_digest, vpn.tunnel_port, vpn.control_port)
    };
    differ(&exits.network_requester, &other_exits.network_requester)
        || differ(&exits.ip_packet_router, &other_exits.ip_packet_router)
        || vpn.zip(other_vpn).is_some_and(|(one, other)| keys(one) != keys(other))
}
