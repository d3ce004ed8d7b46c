//! Queued rises of a node's profit margin or operating cost.

use std::collections::BTreeSet;

use nym_history::nodes::CostRise;
use nym_mixnet_contract::msg::NodeWithQueuedCosts;
use nym_mixnet_contract::types::{NodeCostParams, NodeId};
use nyxd_client::Ledger;
use nyxd_client::mixnet::Mixnet;

use super::listing::percent;
use super::moments::interval_end;
use crate::CliError;
use crate::output::{for_people, say};

/// "margin 20 % -> 95 %, cost 40 nym -> 50 nym", without the part that stays.
pub(super) fn describe(rise: &CostRise) -> String {
    let parts = [("margin", margin(&rise.current, Some(rise))), ("cost", cost(&rise.current, Some(rise)))];
    let changed = parts.iter().filter(|(_, text)| text.contains(ARROW));
    changed.map(|(name, text)| format!("{name} {text}")).collect::<Vec<_>>().join(", ")
}

const ARROW: &str = " -> ";

/// The margin, followed by the queued one if that differs.
pub(super) fn margin(current: &NodeCostParams, rise: Option<&CostRise>) -> String {
    change(current, rise, |costs| percent(Some(costs.profit_margin_percent.value())))
}

/// The same for the operating cost.
pub(super) fn cost(current: &NodeCostParams, rise: Option<&CostRise>) -> String {
    change(current, rise, |costs| for_people(&costs.interval_operating_cost))
}

fn change(current: &NodeCostParams, rise: Option<&CostRise>, show: fn(&NodeCostParams) -> String) -> String {
    let current = show(current);
    match rise.map(|rise| show(&rise.queued)) {
        Some(queued) if queued != current => format!("{current}{ARROW}{queued}"),
        _ => current,
    }
}

/// The queued rises of these nodes.
pub(super) async fn rises(mixnet: &Mixnet<impl Ledger>, nodes: &[NodeId]) -> Result<Vec<CostRise>, CliError> {
    let distinct: BTreeSet<NodeId> = nodes.iter().copied().collect();
    Ok(mixnet.nodes_by_id(&Vec::from_iter(distinct)).await?.iter().filter_map(rise_of).collect())
}

pub(super) fn rise_of(NodeWithQueuedCosts { details, queued_costs }: &NodeWithQueuedCosts) -> Option<CostRise> {
    CostRise::new(details.bond_information.node_id, &details.rewarding_details.cost_params, queued_costs.clone()?)
}

/// Warns of the queued rises of nodes that are about to get stake. A failed query does not stop the command.
pub(crate) async fn warn_of_rises(mixnet: &Mixnet<impl Ledger>, nodes: &[NodeId]) {
    let rises = rises(mixnet, nodes).await.unwrap_or_default();
    if rises.is_empty() {
        return;
    }
    let when = interval_end(mixnet).await;
    for rise in rises {
        say(&format!("warning: node {} raises its costs {when}: {}", rise.node_id, describe(&rise)));
    }
}
