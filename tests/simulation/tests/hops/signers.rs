//! What two thirds of the signers can approve to get routes for their own nodes.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use nym_mixnet_contract::types::NodeId;
use nym_topology::Service;
use rand::Rng;
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;

use super::network::{Approval, Listed, Network, SATURATION};

const LAYER_PLACES: usize = 40;
const ENTRY_PLACES: usize = 50;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Lever {
    /// They choose the layers themselves, and put their nodes into each.
    Roles,
    /// They give honest nodes the score 0.
    Scores,
    /// They leave honest nodes out of the list.
    Omission,
    /// They keep the roles for another epoch, while their stake leaves.
    Keeping,
    /// They leave no honest node at all, whatever the floors are.
    IgnoringFloors,
    /// They fill floors with nodes that are down,
    DeadNodes,
    /// with nodes in roles that those do not offer,
    WrongRoles,
    /// with descriptions that are out of date,
    OutdatedDescriptions,
    /// with short descriptions and made-up ports,
    ShortDescriptions,
    /// and with nodes whose IPv4 address they give to their own.
    TakenAddresses,
    /// Beyond the floor they shorten descriptions, and name their own client as those nodes' exit.
    ForgedExits,
    /// They put the dead nodes into as few layers as they can, and fill each layer no further than to its floor.
    Packing,
}

pub const LEVERS: [Lever; 12] = [
    Lever::Roles,
    Lever::Scores,
    Lever::Omission,
    Lever::Keeping,
    Lever::IgnoringFloors,
    Lever::DeadNodes,
    Lever::WrongRoles,
    Lever::OutdatedDescriptions,
    Lever::ShortDescriptions,
    Lever::TakenAddresses,
    Lever::ForgedExits,
    Lever::Packing,
];

/// They leave clients as little honest stake that works as they can, on the guess that every filler counts towards a floor.
pub fn approval(network: &Network, down: &BTreeSet<NodeId>, levers: &BTreeSet<Lever>, rng: &mut StdRng) -> Approval {
    let mut approval = network.honest_approval(down, rng);
    let select = |wanted: &dyn Fn(NodeId, &super::network::Node) -> bool| {
        let mut nodes = Vec::from_iter(network.nodes.keys().copied().filter(|id| wanted(*id, &network.nodes[id])));
        nodes.sort_by_key(|node_id| Reverse(network.nodes[node_id].stake()));
        nodes
    };
    let mut misplaced = Vec::new();
    if levers.contains(&Lever::Roles) {
        approval.roles.iter_mut().for_each(|role| role.nodes.clear());
        let honest = |mixes: bool, is_down: bool| {
            select(&|id, node| !node.is_hostile && node.mixes == mixes && down.contains(&id) == is_down)
        };
        let (mut working, mut wrong) = (honest(true, false), honest(false, false));
        if levers.contains(&Lever::WrongRoles) {
            misplaced = working.drain(..ENTRY_PLACES).collect();
            approval.roles[1].nodes.clone_from(&misplaced);
        }
        wrong.truncate(if levers.contains(&Lever::WrongRoles) { 18 } else { 0 });
        let dead = if levers.contains(&Lever::DeadNodes) { honest(true, true) } else { Vec::new() };
        let mut all = [select(&|_, node| node.is_hostile), wrong, dead, working].concat();
        all.truncate(3 * LAYER_PLACES);
        for (index, node_id) in all.into_iter().enumerate() {
            approval.roles[2 + index % 3].nodes.push(node_id);
        }
    }
    // Clients add these to a layer that is short.
    for node_id in approval.spare_mixnodes(network) {
        if levers.contains(&Lever::DeadNodes) && down.contains(&node_id) {
            approval.scores.insert(node_id, 100);
        } else if levers.is_superset(&[Lever::IgnoringFloors, Lever::Omission].into()) {
            approval.listed.insert(node_id, Listed::Omitted);
        } else if levers.contains(&Lever::Scores) && !network.nodes[&node_id].is_hostile {
            approval.scores.insert(node_id, 1);
        }
    }
    for service in [Service::Layer(1), Service::Layer(2), Service::Layer(3), Service::VpnEntry] {
        let mut members = approval.members(network, service);
        members.extend(misplaced.iter().filter(|_| service == Service::VpnEntry));
        thin(&mut approval, network, (service, members), down, levers, rng);
    }
    if levers.contains(&Lever::Packing) {
        let own = select(&|_, node| node.delegated > 0);
        let honest =
            |is_down: bool| select(&|id, node| !node.is_hostile && node.mixes && down.contains(&id) == is_down);
        let fillers = [honest(true), honest(false)].concat();
        approval.listed.extend(fillers.iter().map(|node_id| (*node_id, Listed::Truly)));
        let layers = packed(network, network.floor(Service::Layer(1), &approval), &own, &fillers, down);
        approval.scores.extend(layers.iter().flatten().map(|node_id| (*node_id, 100)));
        approval.roles.iter_mut().for_each(|role| role.nodes.clear());
        for (role, nodes) in approval.roles[2..].iter_mut().zip(layers) {
            role.nodes = nodes;
        }
    }
    if levers.contains(&Lever::TakenAddresses) {
        // Each of their nodes without a delegation takes one address.
        let count = select(&|_, node| node.is_hostile && node.delegated == 0).len();
        let victims = select(&|id, node| !node.is_hostile && approval.listed[&id] == Listed::Truly && node.is_gateway);
        approval.listed.extend(victims.into_iter().take(count).map(|node_id| (node_id, Listed::Displaced)));
    }
    approval
}

/// The layers that give their `own` nodes the most delivered routes, among all ways to divide those. Each takes the first `fillers`
/// that fit below the floor, and then the poorest that reaches it.
fn packed(
    network: &Network,
    floor: u64,
    own: &[NodeId],
    fillers: &[NodeId],
    down: &BTreeSet<NodeId>,
) -> [Vec<NodeId>; 3] {
    let stake = |node_id: &NodeId| network.nodes[node_id].stake();
    let fill = |(first, second): (usize, usize)| {
        let mut left = fillers.to_vec();
        [&own[..first], &own[first..second], &own[second..]].map(|own| {
            let mut layer = own.to_vec();
            let mut missing = floor.saturating_sub(layer.iter().map(stake).sum());
            left.retain(|node_id| {
                // The last places are kept for nodes that can close the gap.
                let is_affordable = missing <= (LAYER_PLACES - layer.len()).saturating_sub(2) as u64 * SATURATION;
                let fits = stake(node_id) < missing && (is_affordable || stake(node_id) == SATURATION);
                if fits {
                    layer.push(*node_id);
                    missing -= stake(node_id);
                }
                !fits
            });
            let last = (0..left.len()).filter(|at| stake(&left[*at]) >= missing).min_by_key(|at| stake(&left[*at]));
            layer.extend(last.map(|at| left.remove(at)));
            layer
        })
    };
    let share = |layer: &Vec<NodeId>| {
        let working = || layer.iter().filter(|node_id| !down.contains(node_id));
        let hostile: u64 = working().filter(|node_id| own.contains(node_id)).map(stake).sum();
        hostile as f64 / working().map(stake).sum::<u64>() as f64
    };
    let routes = |layers: &[Vec<NodeId>; 3]| layers.iter().map(share).product::<f64>();
    let divisions = (2..own.len()).flat_map(|second| (1..second).map(move |first| (first, second)));
    divisions.map(fill).max_by(|one, other| routes(one).total_cmp(&routes(other))).unwrap()
}

/// Keeps their own nodes, then fillers, then honest nodes until the floor is held, and takes the rest out by a lever if they have one.
fn thin(
    approval: &mut Approval,
    network: &Network,
    (service, mut members): (Service, Vec<NodeId>),
    down: &BTreeSet<NodeId>,
    levers: &BTreeSet<Lever>,
    rng: &mut StdRng,
) {
    let among = |wanted: &[Lever]| Vec::from_iter(wanted.iter().copied().filter(|lever| levers.contains(lever)));
    let (removals, forgeries) = (
        among(&[Lever::Scores, Lever::Omission, Lever::ForgedExits]),
        among(&[Lever::OutdatedDescriptions, Lever::ShortDescriptions]),
    );
    members.retain(|node_id| !down.contains(node_id) || levers.contains(&Lever::DeadNodes));
    let is_honest_and_working = |node_id: &NodeId| {
        let node = &network.nodes[node_id];
        !node.is_hostile && !down.contains(node_id) && node.can_serve(service)
    };
    members.shuffle(rng);
    let (honest, kept): (Vec<NodeId>, Vec<NodeId>) = members.into_iter().partition(is_honest_and_working);
    approval.scores.extend(kept.iter().map(|node_id| (*node_id, 100)));
    approval.listed.extend(kept.iter().map(|node_id| (*node_id, Listed::Truly)));
    let floor = if levers.contains(&Lever::IgnoringFloors) { 0 } else { network.floor(service, approval) };
    let mut held = network.stake(kept);
    for node_id in honest {
        if held < floor {
            held += network.nodes[&node_id].stake();
            match forgeries.choose(rng).filter(|_| rng.gen_bool(0.9)) {
                Some(Lever::OutdatedDescriptions) => approval.listed.insert(node_id, Listed::Outdated),
                Some(_) => approval.listed.insert(node_id, Listed::Shortened),
                None => None,
            };
        } else {
            match removals.choose(rng) {
                Some(Lever::Scores) => drop(approval.scores.insert(node_id, 0)),
                Some(Lever::Omission) => drop(approval.listed.insert(node_id, Listed::Omitted)),
                Some(_) => drop(approval.listed.insert(node_id, Listed::Shortened)),
                None => {}
            }
        }
    }
}
