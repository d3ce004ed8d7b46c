//! What nodes have paid, from a nym-api with the history role.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use nym_history::nodes::Realised;
use nym_history::{Coverage, WINDOWS, Yields};
use nym_mixnet_contract::types::NodeId;
use serde::de::DeserializeOwned;
use url::Url;

use super::listing::{ask, percent};
use super::statement::unknown_in_last_days;

pub(super) const COLUMNS: [&str; 3] = ["Realised", "In role", "Cost changes"];

/// In the order of [`COLUMNS`].
pub(super) fn cells(realised: &Realised) -> [String; 3] {
    let mut yearly = percent(realised.yearly);
    if (1..realised.window_days).contains(&realised.days) {
        yearly += &format!(" ({} d)", realised.days);
    }
    let changes = match realised.cost_rises {
        0 => realised.cost_changes.to_string(),
        rises => format!("{} ({rises} up)", realised.cost_changes),
    };
    [yearly, percent(realised.active_share), changes]
}

/// The nym-apis that keep a history.
pub(crate) struct Histories {
    /// The one that covers the most comes first.
    servers: Vec<Url>,
    /// Why another was left out.
    failure: String,
    timeout: Duration,
}

impl Histories {
    /// Ranks them by the last `days`. Each request, also a later one, may take `timeout`.
    pub(crate) async fn find(apis: &[Url], days: u16, timeout: Duration) -> Self {
        let statuses =
            join_all(apis.iter().map(|api| ask::<Coverage>(api, "v1/history/status", "status", timeout))).await;
        let mut servers: Vec<(&Url, Coverage)> = Vec::new();
        let mut failure = "the network names no nym-api".to_owned();
        for (api, status) in apis.iter().zip(statuses) {
            match status {
                Ok(coverage) => servers.push((api, coverage)),
                Err(reason) => failure = reason,
            }
        }
        let now = servers.iter().map(|(_, coverage)| coverage.time).max().unwrap_or(0);
        let [.., longest] = WINDOWS;
        servers.sort_by_key(|(_, coverage)| [days, longest].map(|days| unknown_in_last_days(coverage, days, now)));
        Self { servers: servers.into_iter().map(|(api, _)| api.clone()).collect(), failure, timeout }
    }

    /// From the best one that answers.
    pub(crate) async fn ask<T: DeserializeOwned>(&self, route: &str, what: &str) -> Result<T, String> {
        let mut failure = self.failure.clone();
        for api in &self.servers {
            match ask(api, route, what, self.timeout).await {
                Ok(answer) => return Ok(answer),
                Err(reason) => failure = reason,
            }
        }
        Err(failure)
    }

    pub(super) async fn realised(&self) -> Result<BTreeMap<NodeId, Vec<Realised>>, String> {
        let yields: Yields = self.ask("v1/history/nodes/yields", "list of yields").await?;
        Ok(Realised::by_node(&yields))
    }
}

/// One question to the [`Histories`].
pub(crate) async fn from_best_history<T: DeserializeOwned>(
    apis: &[Url],
    days: u16,
    route: &str,
    what: &str,
    timeout: Duration,
) -> Result<T, String> {
    Histories::find(apis, days, timeout).await.ask(route, what).await
}
