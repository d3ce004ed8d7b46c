//! Queued rises of a node's profit margin or operating cost.

use std::collections::BTreeMap;

use futures::TryStreamExt;
use nym_mixnet_contract::types::{NodeCostParams, NodeId, PendingIntervalEventKind};
use nyxd_client::Ledger;
use nyxd_client::mixnet::Mixnet;
use serde::Serialize;

use super::listing::percent;
use super::moments::interval_end;
use crate::CliError;
use crate::output::{for_people, say};

/// A change at the end of the interval that raises the margin, the cost or both.
#[derive(Debug, Serialize)]
pub(crate) struct CostRise {
    pub(super) node_id: NodeId,
    current: NodeCostParams,
    queued: NodeCostParams,
}

impl CostRise {
    pub(super) fn new(node_id: NodeId, current: &NodeCostParams, queued: NodeCostParams) -> Option<Self> {
        let rises = queued.profit_margin_percent > current.profit_margin_percent
            || queued.interval_operating_cost.amount > current.interval_operating_cost.amount;
        rises.then(|| Self { node_id, current: current.clone(), queued })
    }

    /// The higher of each value. A queued fall must not hide what is charged until then.
    pub(super) fn highest(&self) -> NodeCostParams {
        let (mut costs, queued) = (self.current.clone(), &self.queued);
        if queued.profit_margin_percent > costs.profit_margin_percent {
            costs.profit_margin_percent = queued.profit_margin_percent;
        }
        let cost = &mut costs.interval_operating_cost.amount;
        *cost = queued.interval_operating_cost.amount.max(*cost);
        costs
    }

    /// "margin 20 % -> 95 %, cost 40 nym -> 50 nym", without the part that stays.
    pub(super) fn describe(&self) -> String {
        let parts = [("margin", margin(&self.current, Some(self))), ("cost", cost(&self.current, Some(self)))];
        let changed = parts.iter().filter(|(_, text)| text.contains(ARROW));
        changed.map(|(name, text)| format!("{name} {text}")).collect::<Vec<_>>().join(", ")
    }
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

/// The costs that nodes have queued for the next interval.
pub(super) async fn queued(mixnet: &Mixnet<impl Ledger>) -> Result<BTreeMap<NodeId, NodeCostParams>, CliError> {
    let (mut events, mut costs) = (mixnet.pending_interval_events(), BTreeMap::new());
    while let Some(queued) = events.try_next().await? {
        if let PendingIntervalEventKind::ChangeNymNodeCostParams { node_id, new_costs } = queued.event.kind {
            costs.insert(node_id, new_costs);
        }
    }
    Ok(costs)
}

/// The queued rises of these nodes.
pub(super) async fn rises(mixnet: &Mixnet<impl Ledger>, nodes: &[NodeId]) -> Result<Vec<CostRise>, CliError> {
    let mut rises = Vec::new();
    if nodes.is_empty() {
        return Ok(rises);
    }
    for (node_id, costs) in queued(mixnet).await? {
        if nodes.contains(&node_id)
            && let Some(node) = mixnet.node(node_id).await?
        {
            rises.extend(CostRise::new(node_id, &node.rewarding_details.cost_params, costs));
        }
    }
    Ok(rises)
}

/// Warns of the queued rises of nodes that are about to get stake. A failed query does not stop the command.
pub(crate) async fn warn_of_rises(mixnet: &Mixnet<impl Ledger>, nodes: &[NodeId]) {
    let rises = rises(mixnet, nodes).await.unwrap_or_default();
    for rise in rises {
        let when = interval_end(mixnet).await;
        say(&format!("warning: node {} raises its costs {when}: {}", rise.node_id, rise.describe()));
    }
}
