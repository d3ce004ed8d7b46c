//! Queued rises of a node's profit margin or operating cost.

use std::collections::BTreeMap;

use futures::TryStreamExt;
use nym_mixnet_contract::types::{NodeCostParams, NodeId, PendingIntervalEventKind};
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{ClientError, Ledger};
use schemars::JsonSchema;
use serde::Serialize;

/// A change at the end of the interval that raises the margin, the cost or both.
#[derive(Debug, Serialize, JsonSchema)]
pub struct CostRise {
    /// The node.
    pub node_id: NodeId,
    /// What it charges now.
    pub current: NodeCostParams,
    /// What it charges from the next interval on.
    pub queued: NodeCostParams,
}

impl CostRise {
    /// `None` if neither value rises.
    pub fn new(node_id: NodeId, current: &NodeCostParams, queued: NodeCostParams) -> Option<Self> {
        let rises = queued.profit_margin_percent > current.profit_margin_percent
            || queued.interval_operating_cost.amount > current.interval_operating_cost.amount;
        rises.then(|| Self { node_id, current: current.clone(), queued })
    }

    /// The higher of each value. A queued fall must not hide what is charged until then.
    pub fn highest(&self) -> NodeCostParams {
        let (mut costs, queued) = (self.current.clone(), &self.queued);
        if queued.profit_margin_percent > costs.profit_margin_percent {
            costs.profit_margin_percent = queued.profit_margin_percent;
        }
        let cost = &mut costs.interval_operating_cost.amount;
        *cost = queued.interval_operating_cost.amount.max(*cost);
        costs
    }
}

/// The costs that nodes have queued for the next interval.
pub async fn queued_costs(mixnet: &Mixnet<impl Ledger>) -> Result<BTreeMap<NodeId, NodeCostParams>, ClientError> {
    let (mut events, mut costs) = (mixnet.pending_interval_events(), BTreeMap::new());
    while let Some(queued) = events.try_next().await? {
        if let PendingIntervalEventKind::ChangeNymNodeCostParams { node_id, new_costs } = queued.event.kind {
            costs.insert(node_id, new_costs);
        }
    }
    Ok(costs)
}
