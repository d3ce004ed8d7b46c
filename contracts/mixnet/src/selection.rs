//! Choice of the next rewarded set (`docs/protocol/mixnet-contract.md` §9.9): weighted by
//! saturation and performance, without replacement, from those who offer a role.

use cosmwasm_std::Decimal;
use rand::Rng;
use rand::seq::SliceRandom;

use crate::types::{NodeId, Performance, RewardedSetParams, Role, RoleAssignment};

/// A node that may be chosen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Candidate {
    /// Its number.
    pub node_id: NodeId,
    /// Its share of the saturation point, at most 1
    /// ([`crate::types::NodeRewarding::bond_saturation`]).
    pub saturation: Decimal,
    /// How well it did.
    pub performance: Performance,
    /// Whether it offers to be an entry gateway.
    pub entry_gateway: bool,
    /// Whether it offers to be an exit gateway.
    pub exit_gateway: bool,
    /// Whether it offers to mix.
    pub mixnode: bool,
}

impl Candidate {
    /// σ · p^20, the weight of the node in the choice.
    #[must_use]
    pub fn weight(&self) -> Decimal {
        self.saturation.saturating_mul(power(self.performance.value(), 20))
    }
}

/// Chooses the nodes of every role: entry gateways first, then exit gateways, then mixnodes, which
/// are dealt to the layers in turn, then standby nodes among all that are left. Lists come out in
/// the order in which the contract wants them, each sorted. Nodes without weight come last, so that
/// a newcomer without measurements gets a place that nobody else takes; lists are short when
/// candidates are few, and then each kind of role gets its share of them.
pub fn select_rewarded_set<R: Rng + ?Sized>(
    candidates: &[Candidate],
    sizes: &RewardedSetParams,
    random: &mut R,
) -> Vec<RoleAssignment> {
    select(candidates, sizes, true, random)
}

/// The draw of rewarders before contract 1.6.0, for audits of their epochs: gateways may take all nodes of a small network.
pub fn select_gateways_first<R: Rng + ?Sized>(
    candidates: &[Candidate],
    sizes: &RewardedSetParams,
    random: &mut R,
) -> Vec<RoleAssignment> {
    select(candidates, sizes, false, random)
}

fn select<R: Rng + ?Sized>(
    candidates: &[Candidate],
    sizes: &RewardedSetParams,
    shares_out: bool,
    random: &mut R,
) -> Vec<RoleAssignment> {
    let mut left = candidates.to_vec();
    let mut entry = draw(&mut left, sizes.entry_gateways, |node| node.entry_gateway, random);
    let mut exit = draw(&mut left, sizes.exit_gateways, |node| node.exit_gateway, random);
    let mut mixnodes = draw(&mut left, sizes.mixnodes, |node| node.mixnode, random);
    if shares_out {
        share_out(candidates, sizes, [&mut entry, &mut exit, &mut mixnodes], random);
        // Places that this has freed go to nodes that cannot mix, first to a role that has none.
        for most in [1, u32::MAX] {
            let free = |places: u32, taken: &[NodeId]| {
                places.min(most).saturating_sub(u32::try_from(taken.len()).unwrap_or(u32::MAX))
            };
            exit.extend(draw(&mut left, free(sizes.exit_gateways, &exit), |node| node.exit_gateway, random));
            entry.extend(draw(&mut left, free(sizes.entry_gateways, &entry), |node| node.entry_gateway, random));
        }
    }
    let standby = draw(&mut left, sizes.standby, |_| true, random);

    mixnodes.shuffle(random);
    let layer = |index: usize| {
        let limit = usize::try_from(sizes.mixnodes / 3).unwrap_or(usize::MAX);
        mixnodes.iter().copied().skip(index).step_by(3).take(limit).collect::<Vec<_>>()
    };
    let layers = [layer(0), layer(1), layer(2)];
    let [layer1, layer2, layer3] = layers;
    [
        (Role::ExitGateway, exit),
        (Role::EntryGateway, entry),
        (Role::Layer1, layer1),
        (Role::Layer2, layer2),
        (Role::Layer3, layer3),
        (Role::Standby, standby),
    ]
    .into_iter()
    .map(|(role, mut nodes)| {
        nodes.sort_unstable();
        RoleAssignment { role, nodes }
    })
    .collect()
}

/// Gateways are drawn first and could take every node. This moves nodes until exits and layers have their share of those that
/// were drawn, and at least one each. It uses no randomness where they already have it.
fn share_out<R: Rng + ?Sized>(
    candidates: &[Candidate],
    sizes: &RewardedSetParams,
    [entry, exit, mixnodes]: [&mut Vec<NodeId>; 3],
    random: &mut R,
) {
    let drawn = (entry.len() + exit.len() + mixnodes.len()) as u64;
    let places = u64::from(sizes.entry_gateways) + u64::from(sizes.exit_gateways) + u64::from(sizes.mixnodes);
    let share = |of: u32| {
        let share = (drawn * u64::from(of)).checked_div(places).unwrap_or(0).max(1).min(of.into());
        usize::try_from(share).unwrap_or(usize::MAX)
    };
    // With fewer than three nodes that can mix, no move gives a route.
    let can_route = candidates.iter().filter(|node| node.mixnode).count() >= 3;
    let (entries, exits, layer) = (share(sizes.entry_gateways), share(sizes.exit_gateways), share(sizes.mixnodes / 3));
    let mut take =
        |from: &mut Vec<NodeId>, keep: usize, to: &mut Vec<NodeId>, wanted: usize, can: fn(&Candidate) -> bool| {
            while to.len() < wanted && from.len() > keep {
                let is_able = |node_id: &NodeId| candidates.iter().any(|node| node.node_id == *node_id && can(node));
                let able: Vec<usize> = (0..from.len()).filter(|index| is_able(&from[*index])).collect();
                let Some(&index) = able.choose(random) else { break };
                to.push(from.remove(index));
            }
        };
    // A route comes first: layers take from the surplus, then from all but the last gateway of each kind, then those too.
    let (route, layers) = if can_route { (3 * layer.min(1), 3 * layer) } else { (0, 0) };
    take(entry, entries, mixnodes, layers, |node| node.mixnode);
    take(exit, exits, mixnodes, layers, |node| node.mixnode);
    take(entry, 1, mixnodes, route, |node| node.mixnode);
    take(exit, 1, mixnodes, route, |node| node.mixnode);
    take(exit, 0, mixnodes, route, |node| node.mixnode);
    take(entry, 0, mixnodes, route, |node| node.mixnode);
    take(entry, entries, exit, exits, |node| node.exit_gateway);
    take(entry, 1, exit, exits.min(1), |node| node.exit_gateway);
    take(exit, 1, entry, entries.min(1), |node| node.entry_gateway);
}

/// Draws at most `count` of those that are eligible and takes them out of `left`.
fn draw<R: Rng + ?Sized>(
    left: &mut Vec<Candidate>,
    count: u32,
    eligible: impl Fn(&Candidate) -> bool,
    random: &mut R,
) -> Vec<NodeId> {
    let weight = |node: &Candidate| node.weight().atomics().u128();
    let mut drawn = Vec::new();
    for _ in 0..count {
        let total: u128 = left.iter().filter(|node| eligible(node)).map(weight).sum();
        let winner = if total == 0 {
            let equal: Vec<usize> = (0..left.len()).filter(|index| eligible(&left[*index])).collect();
            equal.choose(random).copied()
        } else {
            let mut ticket = random.gen_range(0..total);
            left.iter().position(|node| {
                if !eligible(node) {
                    return false;
                }
                let wins = ticket < weight(node);
                ticket = ticket.saturating_sub(weight(node));
                wins
            })
        };
        let Some(winner) = winner else { break };
        drawn.push(left.remove(winner).node_id);
    }
    drawn
}

/// `base` to a power, by squaring, every product rounded down.
fn power(mut base: Decimal, mut exponent: u32) -> Decimal {
    let mut result = Decimal::one();
    while exponent > 0 {
        if exponent % 2 == 1 {
            result = result.saturating_mul(base);
        }
        base = base.saturating_mul(base);
        exponent /= 2;
    }
    result
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use std::collections::BTreeSet;

    use rand::SeedableRng;
    use rand::rngs::StdRng;

    use super::*;

    fn candidate(node_id: NodeId) -> Candidate {
        Candidate {
            node_id,
            saturation: Decimal::one(),
            performance: Performance::hundred(),
            entry_gateway: node_id.is_multiple_of(2),
            exit_gateway: node_id.is_multiple_of(4),
            mixnode: true,
        }
    }

    const SIZES: RewardedSetParams = RewardedSetParams { entry_gateways: 3, exit_gateways: 2, mixnodes: 6, standby: 4 };

    #[test]
    fn every_role_is_filled_with_nodes_that_offer_it() {
        let candidates: Vec<_> = (1..=40).map(candidate).collect();
        let set = select_rewarded_set(&candidates, &SIZES, &mut StdRng::seed_from_u64(1));
        let roles: Vec<_> = set.iter().map(|assignment| assignment.role).collect();
        assert_eq!(roles, Role::IN_ORDER_OF_ASSIGNMENT);
        let mut all = BTreeSet::new();
        for RoleAssignment { role, nodes } in &set {
            assert_eq!(nodes.len(), usize::try_from(SIZES.maximum_role_count(*role)).unwrap());
            assert!(nodes.is_sorted());
            for node in nodes {
                assert!(all.insert(*node), "{node} has two roles");
                match role {
                    Role::EntryGateway => assert!(candidate(*node).entry_gateway),
                    Role::ExitGateway => assert!(candidate(*node).exit_gateway),
                    _ => {}
                }
            }
        }
        let again = select_rewarded_set(&candidates, &SIZES, &mut StdRng::seed_from_u64(1));
        assert_eq!(set, again);
    }

    #[test]
    fn nodes_without_weight_come_last_and_lists_may_be_short() {
        let mut candidates: Vec<_> = (1..=4).map(candidate).collect();
        candidates[0].performance = Performance::zero();
        candidates[1].saturation = Decimal::zero();
        let two = RewardedSetParams { entry_gateways: 0, exit_gateways: 0, mixnodes: 0, standby: 2 };
        for seed in 0..20 {
            let set = select_rewarded_set(&candidates, &two, &mut StdRng::seed_from_u64(seed));
            assert_eq!(set[5].nodes, [3, 4], "seed {seed}");
        }
        let five = RewardedSetParams { standby: 5, ..two };
        let set = select_rewarded_set(&candidates, &five, &mut StdRng::seed_from_u64(1));
        assert_eq!(set[5].nodes, [1, 2, 3, 4]);
        assert!(
            select_rewarded_set(&[], &SIZES, &mut StdRng::seed_from_u64(1))
                .iter()
                .all(|assignment| assignment.nodes.is_empty())
        );
    }

    #[test]
    fn five_usable_nodes_give_a_route_under_any_sizes() {
        let any = |node_id| Candidate { entry_gateway: true, exit_gateway: true, ..candidate(node_id) };
        let gateway = |node_id| Candidate { mixnode: false, ..any(node_id) };
        let networks = [[1, 2, 3, 4, 5].map(any), [any(1), any(2), any(3), gateway(4), gateway(5)]];
        let sizes = [(50, 70, 120), (1, 1, 3), (1, 500, 3), (500, 1, 3), (1, 1, 300), (2, 2, 6), (80, 100, 60)];
        for (seed, (entry_gateways, exit_gateways, mixnodes)) in (0..700).zip(sizes.into_iter().cycle()) {
            for candidates in &networks {
                let sizes = RewardedSetParams { entry_gateways, exit_gateways, mixnodes, standby: 5 };
                let set = select_rewarded_set(candidates, &sizes, &mut StdRng::seed_from_u64(seed));
                let counts: Vec<_> = set.iter().map(|assignment| assignment.nodes.len()).collect();
                assert_eq!(counts, [1, 1, 1, 1, 1, 0], "seed {seed}, {sizes:?}");
            }
        }
    }

    #[test]
    fn a_small_network_is_shared_out_as_the_sizes_are() {
        let any = |node_id| Candidate { entry_gateway: true, exit_gateway: true, ..candidate(node_id) };
        let sizes = RewardedSetParams { entry_gateways: 50, exit_gateways: 70, mixnodes: 120, standby: 0 };
        let set = select_rewarded_set(&(1..=48).map(any).collect::<Vec<_>>(), &sizes, &mut StdRng::seed_from_u64(1));
        assert!(set.iter().map(|assignment| assignment.nodes.len()).eq([14, 10, 8, 8, 8, 0]));
    }

    /// Two places in a hundred draws fall to a node of half the weight about half as often.
    #[test]
    fn weight_is_saturation_times_the_twentieth_power_of_performance() {
        let mut half = candidate(1);
        half.saturation = Decimal::percent(50);
        half.performance = Performance::from_percentage_value(90).unwrap();
        // 0.9^20 = 0.12157665459056928801, squared step by step and rounded down each time.
        assert_eq!(half.weight().to_string(), "0.060788327295284644");

        let mut rare = candidate(1);
        rare.saturation = Decimal::percent(25);
        let sizes = RewardedSetParams { entry_gateways: 0, exit_gateways: 0, mixnodes: 0, standby: 1 };
        let mut random = StdRng::seed_from_u64(7);
        let wins = (0..4000)
            .filter(|_| {
                let set = select_rewarded_set(&[rare, candidate(2)], &sizes, &mut random);
                set[5].nodes == [1]
            })
            .count();
        // A fifth of 4000, give or take six standard deviations.
        assert!((650..950).contains(&wins), "{wins}");
    }
}
