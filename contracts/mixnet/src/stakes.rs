//! The stakes of nodes are written here and nowhere else, so that their sums stay true: no question could add up all nodes
//! within the gas that it has.

use cosmwasm_std::{Order, StdResult, Storage};

use crate::state::{REWARDING, TOTALS, bonds};
use crate::types::{NodeId, NodeRewarding, Totals};

/// Stores stake and rewards of a node.
pub(crate) fn save(storage: &mut dyn Storage, node_id: NodeId, node: &NodeRewarding) -> StdResult<()> {
    let totals = with(without(storage, node_id)?, node);
    TOTALS.save(storage, &totals)?;
    REWARDING.save(storage, node_id, node)
}

/// Forgets a node on which nothing is staked any more.
pub(crate) fn remove(storage: &mut dyn Storage, node_id: NodeId) -> StdResult<()> {
    let totals = without(storage, node_id)?;
    REWARDING.remove(storage, node_id);
    TOTALS.save(storage, &totals)
}

/// Counts nodes that were bonded, or have left.
pub(crate) fn count_nodes(storage: &mut dyn Storage, change: i32) -> StdResult<()> {
    let totals = TOTALS.load(storage)?;
    TOTALS.save(storage, &Totals { nodes: totals.nodes.saturating_add_signed(change), ..totals })
}

/// Adds up all that is stored.
#[inline(never)]
pub(crate) fn add_up(storage: &mut dyn Storage) -> StdResult<()> {
    let nodes = bonds().keys_raw(storage, None, None, Order::Ascending).map(|_| 1).sum();
    let mut totals = Totals { nodes, ..Totals::default() };
    for node in REWARDING.range(storage, None, None, Order::Ascending) {
        totals = with(totals, &node?.1);
    }
    TOTALS.save(storage, &totals)
}

/// Saturating, as [`without`]: a statistic stops no epoch.
fn with(totals: Totals, node: &NodeRewarding) -> Totals {
    Totals {
        delegations: totals.delegations.saturating_add(node.unique_delegations),
        operators: totals.operators.saturating_add(node.operator),
        delegates: totals.delegates.saturating_add(node.delegates),
        ..totals
    }
}

fn without(storage: &dyn Storage, node_id: NodeId) -> StdResult<Totals> {
    let totals = TOTALS.load(storage)?;
    Ok(REWARDING.may_load(storage, node_id)?.map_or(totals, |node| Totals {
        delegations: totals.delegations.saturating_sub(node.unique_delegations),
        operators: totals.operators.saturating_sub(node.operator),
        delegates: totals.delegates.saturating_sub(node.delegates),
        ..totals
    }))
}
