//! What nodes have paid, window by window.

use std::collections::BTreeMap;

use cosmwasm_std::Decimal;
use nym_mixnet_contract::types::NodeId;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{NodeYield, WINDOWS, Yields};

/// A node's figures in one window. Yields and shares are fractions of 1.
#[derive(Clone, Copy, Debug, Serialize, JsonSchema)]
pub struct Realised {
    /// The window's length.
    pub window_days: u16,
    /// For a year, without compounding.
    #[serde(rename = "yield")]
    pub yearly: Option<Decimal>,
    /// The whole days with delegations, of which the yield is the mean.
    pub days: u16,
    /// Standby included.
    pub role_share: Option<Decimal>,
    /// As a mixnode or gateway. Older servers do not have it.
    pub active_share: Option<Decimal>,
    /// How often its profit margin or operating cost has changed.
    pub cost_changes: u32,
    /// How many of those changes are known to have raised either.
    pub cost_rises: u32,
}

impl Realised {
    /// Each node's windows.
    pub fn by_node(yields: &Yields) -> BTreeMap<NodeId, Vec<Self>> {
        yields.nodes.iter().map(|node| (node.node_id, Self::in_each_window(node))).collect()
    }

    fn in_each_window(node: &NodeYield) -> Vec<Self> {
        let decimal = |share: Option<f64>| format!("{:.4}", share?).parse::<Decimal>().ok();
        let in_window = |(at, window_days): (usize, u16)| Self {
            window_days,
            yearly: decimal(node.yearly[at]),
            days: node.days[at],
            role_share: decimal(node.role_share[at]),
            active_share: decimal(node.active_share[at]),
            cost_changes: node.cost_changes[at],
            cost_rises: node.cost_rises[at],
        };
        WINDOWS.into_iter().enumerate().map(in_window).collect()
    }
}
