//! The last step of the draw: the only exit may have been drawn for a role that another node can take
//! (`docs/protocol/epochs.md` §4).

use nym_mixnet_contract::selection::Candidate;
use nym_mixnet_contract::types::{RewardedSetParams, Role, RoleAssignment};

/// Gives a node to each gateway role that has none, if that leaves no other role smaller.
pub(crate) fn fill_gateway_roles(
    mut set: Vec<RoleAssignment>,
    candidates: &[Candidate],
    sizes: &RewardedSetParams,
) -> Vec<RoleAssignment> {
    for (role, places) in [(Role::EntryGateway, sizes.entry_gateways), (Role::ExitGateway, sizes.exit_gateways)] {
        if let Some(list) = set.iter().position(|list| list.role == role && list.nodes.is_empty() && places > 0) {
            add_node(&mut set, candidates, list, &mut Vec::new());
        }
    }
    set.iter_mut().for_each(|list| list.nodes.sort_unstable());
    set
}

/// Adds the first able node that has no active role, or else the first whose own role can be refilled in this way.
fn add_node(set: &mut [RoleAssignment], candidates: &[Candidate], list: usize, visited: &mut Vec<usize>) -> bool {
    visited.push(list);
    let role = set[list].role;
    let list_of =
        |set: &[RoleAssignment], node: &Candidate| set.iter().position(|list| list.nodes.contains(&node.node_id));
    let mut able: Vec<_> =
        candidates.iter().filter(|node| offers(node, role)).map(|node| (list_of(set, node), node)).collect();
    let is_active = |set: &[RoleAssignment], list: &usize| set[*list].role != Role::Standby;
    able.sort_by_key(|(from, _)| from.is_some_and(|from| is_active(set, &from)));
    for (from, node) in able {
        if let Some(from) = from {
            if is_active(set, &from) && (visited.contains(&from) || !add_node(set, candidates, from, visited)) {
                continue;
            }
            set[from].nodes.retain(|node_id| *node_id != node.node_id);
        }
        set[list].nodes.push(node.node_id);
        return true;
    }
    false
}

fn offers(node: &Candidate, role: Role) -> bool {
    match role {
        Role::EntryGateway => node.entry_gateway,
        Role::ExitGateway => node.exit_gateway,
        _ => node.mixnode,
    }
}

#[cfg(test)]
mod tests {
    use cosmwasm_std::Decimal;
    use nym_mixnet_contract::selection::select_rewarded_set;
    use nym_mixnet_contract::types::Performance;
    use rand::SeedableRng as _;
    use rand_chacha::ChaCha20Rng;

    use super::*;

    #[test]
    fn the_only_exit_gets_that_role_whichever_it_was_drawn_for() {
        let node = |node_id| Candidate {
            node_id,
            saturation: Decimal::one(),
            performance: Performance::hundred(),
            entry_gateway: node_id >= 5,
            exit_gateway: node_id == 6,
            mixnode: true,
        };
        let (candidates, mut mended) = ([1, 2, 3, 4, 5, 6].map(node), 0);
        let sizes = RewardedSetParams { entry_gateways: 1, exit_gateways: 1, mixnodes: 3, standby: 2 };
        for seed in 0..100 {
            let drawn = select_rewarded_set(&candidates, &sizes, &mut ChaCha20Rng::seed_from_u64(seed));
            let set = fill_gateway_roles(drawn.clone(), &candidates, &sizes);
            assert_eq!([&set[0].nodes, &set[1].nodes], [&[6], &[5]], "seed {seed}");
            let mut all: Vec<_> = set.iter().flat_map(|list| list.nodes.clone()).collect();
            all.sort_unstable();
            assert!(all == [1, 2, 3, 4, 5, 6] && set.iter().all(|list| list.nodes.len() == 1), "{set:?}");
            assert!(drawn[0].nodes.is_empty() || drawn == set, "a complete draw stays as it is");
            mended += u32::from(drawn != set);
        }
        assert!(mended > 20, "{mended}");
    }
}
