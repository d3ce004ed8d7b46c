//! What nodes have paid, from a nym-api with the history role.

use std::collections::BTreeMap;
use std::time::Duration;

use cosmwasm_std::Decimal;
use futures::future::join_all;
use nym_history::{Coverage, NodeYield, WINDOWS, Yields};
use nym_mixnet_contract::types::NodeId;
use serde::Serialize;
use serde::de::DeserializeOwned;
use url::Url;

use super::listing::{ask, percent};
use super::statement::unknown_in_last_days;

pub(super) const COLUMNS: [&str; 3] = ["Realised", "In role", "Cost changes"];

/// A node's figures in one window. Yields and shares are fractions of 1.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct Realised {
    pub(super) window_days: u16,
    /// For a year, without compounding.
    #[serde(rename = "yield")]
    pub(super) yearly: Option<Decimal>,
    /// The whole days with delegations, of which the yield is the mean.
    days: u16,
    /// Standby included.
    role_share: Option<Decimal>,
    /// As a mixnode or gateway. Older servers do not have it.
    pub(super) active_share: Option<Decimal>,
    pub(super) cost_changes: u32,
    cost_rises: u32,
}

impl Realised {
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

    /// In the order of [`COLUMNS`].
    pub(super) fn cells(&self) -> [String; 3] {
        let mut yearly = percent(self.yearly);
        if (1..self.window_days).contains(&self.days) {
            yearly += &format!(" ({} d)", self.days);
        }
        let changes = match self.cost_rises {
            0 => self.cost_changes.to_string(),
            rises => format!("{} ({rises} up)", self.cost_changes),
        };
        [yearly, percent(self.active_share), changes]
    }
}

/// As [`from_best_history`].
pub(super) async fn download(
    apis: &[Url],
    days: u16,
    timeout: Duration,
) -> Result<BTreeMap<NodeId, Vec<Realised>>, String> {
    let yields: Yields = from_best_history(apis, days, "v1/history/nodes/yields", "list of yields", timeout).await?;
    Ok(yields.nodes.iter().map(|node| (node.node_id, Realised::in_each_window(node))).collect())
}

/// From the server that covers the most of the last `days`. Each request may take `timeout`.
pub(crate) async fn from_best_history<T: DeserializeOwned>(
    apis: &[Url],
    days: u16,
    route: &str,
    what: &str,
    timeout: Duration,
) -> Result<T, String> {
    let statuses = join_all(apis.iter().map(|api| ask::<Coverage>(api, "v1/history/status", "status", timeout))).await;
    let (mut servers, mut failure) = (Vec::new(), "the network names no nym-api".to_owned());
    for (api, status) in apis.iter().zip(statuses) {
        match status {
            Ok(coverage) => servers.push((api, coverage)),
            Err(reason) => failure = reason,
        }
    }
    let now = servers.iter().map(|(_, coverage)| coverage.time).max().unwrap_or(0);
    let [.., longest] = WINDOWS;
    servers.sort_by_key(|(_, coverage)| [days, longest].map(|days| unknown_in_last_days(coverage, days, now)));
    for (api, _) in servers {
        match ask(api, route, what, timeout).await {
            Ok(answer) => return Ok(answer),
            Err(reason) => failure = reason,
        }
    }
    Err(failure)
}
