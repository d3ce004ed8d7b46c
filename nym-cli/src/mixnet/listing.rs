//! The node list with what a delegator compares: names, countries, saturation, scores and yields.

pub(crate) mod market;

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use clap::{Args, ValueEnum};
use cosmwasm_std::Decimal;
use futures::future::select_ok;
use nym_api_requests::client::http_client;
use nym_history::WINDOWS;
use nym_history::nodes::{Listed, Node, Profile, Realised, Sources, Terms, queued_costs};
use nym_mixnet_contract::types::{NodeId, NymNodeDetails};
use nym_net::Route;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{Ledger, innermost};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use url::Url;

use super::query::NodeKind;
use super::realised::Histories;
use super::{costs, realised};
use crate::CliError;
use crate::output::{fit, for_people, number_for_people, say, table};

/// The list is the chain's: it waits no longer for a nym-api.
const PATIENCE: Duration = Duration::from_secs(5);
const MOST_APIS: usize = 3;
const LONGEST_ANSWER: usize = 8 << 20;
/// In a terminal, so that one name cannot push the other columns out.
const SHORT_NAME: usize = 16;
/// Every nym-api is asked for its history, so one that is down must not hold up a list that can do without.
const OPTIONAL_HISTORY_TIMEOUT: Duration = Duration::from_secs(2);
const REQUIRED_HISTORY_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct View {
    /// The column to sort by, with the best node first
    #[arg(long, value_enum, default_value_t, value_name = "COLUMN", conflicts_with = "identity_key")]
    sort: Order,
    /// The days that the columns "Realised", "In role" and "Cost changes" cover: 7, 30 or 365
    #[arg(long, default_value = "30", value_parser = window, conflicts_with = "identity_key")]
    days: u16,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
enum Order {
    #[default]
    Id,
    Realised,
    InRole,
    CostChanges,
    Yield,
    IfActive,
    Score,
}

fn window(text: &str) -> Result<u16, &'static str> {
    text.parse::<u16>().ok().filter(|days| WINDOWS.contains(days)).ok_or("write 7, 30 or 365")
}

fn realised_in(row: &Listed, days: u16) -> Option<&Realised> {
    row.realised.iter().find(|realised| realised.window_days == days)
}

/// Higher is better, and an unknown value is the lowest.
fn rank(row: &Listed, view: View) -> Option<Decimal> {
    let realised = realised_in(row, view.days);
    match view.sort {
        Order::Id => None,
        Order::Realised => realised?.yearly,
        Order::InRole => realised?.active_share,
        Order::CostChanges => Some(Decimal::MAX - Decimal::raw(realised?.cost_changes.into())),
        Order::Yield => row.figures.expected_yield,
        Order::IfActive => row.figures.yield_if_active,
        Order::Score => row.figures.score,
    }
}

/// Bonded nodes of a kind. If no nym-api answers, it warns, and the yields assume a score of 1.
pub(crate) async fn list(
    mixnet: &Mixnet<impl Ledger>,
    kind: NodeKind,
    apis: Vec<Url>,
    exponent: u32,
    view: View,
) -> Result<Vec<Listed>, CliError> {
    let needs_history = matches!(view.sort, Order::Realised | Order::InRole | Order::CostChanges);
    let timeout = if needs_history { REQUIRED_HISTORY_TIMEOUT } else { OPTIONAL_HISTORY_TIMEOUT };
    let chain =
        async { tokio::try_join!(mixnet.all_nodes_detailed(), Terms::read(mixnet, exponent), queued_costs(mixnet)) };
    let history = async { Histories::find(&apis, view.days, timeout).await.realised().await };
    let (chain, profiles, history) = tokio::join!(Box::pin(chain), profiles(&apis), history);
    let (all, terms, queued_costs) = chain?;
    let roles = terms.set.roles();
    let node = |details: NymNodeDetails| Node { role: roles.get(&details.bond_information.node_id).copied(), details };
    let nodes: Vec<Node> = all.into_iter().map(node).filter(|node| kind.includes(node.role)).collect();
    let realised = match history {
        Err(reason) if needs_history => {
            say(&reason);
            let hint = "name a nym-api that keeps a history with --nym-api-url, or sort by another column";
            return Err(CliError::NotFound { what: "a history of the nodes' rewards".into(), hint });
        }
        history => history.unwrap_or_default(),
    };
    let profiles = profiles.unwrap_or_else(|reason| {
        say(&format!("warning: no names, countries or scores, and the yields assume a score of 1: {reason}"));
        BTreeMap::new()
    });
    let mut rows = Sources { nodes, terms, queued_costs, profiles, realised }.rows();
    rows.sort_by_key(|row| Reverse(rank(row, view)));
    if let Some(reason) = rows.first().and_then(|best| why_unsorted(view.sort, rank(best, view))) {
        say(&format!("warning: the list is sorted by node ID, because {reason}"));
    }
    Ok(rows)
}

/// `best` is the highest value in the column, if any node has one.
fn why_unsorted(order: Order, best: Option<Decimal>) -> Option<&'static str> {
    match (order, best) {
        (Order::Id, _) | (_, Some(_)) => None,
        (Order::Realised, None) => {
            Some("no node has a realised yield yet: that takes a whole UTC day with delegations")
        }
        (Order::InRole, None) => {
            Some("the history has no whole UTC day of these nodes yet, or its server is too old to count active epochs")
        }
        (Order::CostChanges, None) => Some("the history has no whole UTC day of these nodes yet"),
        (Order::Yield | Order::IfActive | Order::Score, None) => Some("no node has a value in that column"),
    }
}

pub(crate) fn nodes_table(rows: &[Listed], view: View) -> String {
    let is_fitted = fit::width().is_some();
    let from_history: &[&str] = if rows.iter().all(|row| row.realised.is_empty()) { &[] } else { &realised::COLUMNS };
    let rows = rows.iter().map(|row| {
        let (name, rise) = (row.figures.name.as_deref().unwrap_or_default(), row.figures.cost_rise.as_ref());
        let (bond, rewarding) = (&row.node.details.bond_information, &row.node.details.rewarding_details);
        let stake = rewarding.operator.saturating_add(rewarding.delegates).to_uint_floor();
        [
            bond.node_id.to_string(),
            bond.node.identity_key.clone(),
            match bond.node.custom_http_port {
                Some(port) => format!("{}:{port}", bond.node.host),
                None => bond.node.host.clone(),
            },
            for_people(&bond.original_pledge),
            number_for_people(&cosmwasm_std::Coin::new(stake, &bond.original_pledge.denom)),
            row.node.role.map(|role| role.to_string()).unwrap_or_default(),
            match (bond.is_unbonding, rise) {
                (true, _) => "leaving".into(),
                (false, Some(_)) => "costs rise".into(),
                (false, None) => String::new(),
            },
            percent(row.figures.saturation),
            costs::margin(&rewarding.cost_params, rise),
            costs::cost(&rewarding.cost_params, rise),
            percent(row.figures.expected_yield),
            percent(row.figures.yield_if_active),
            row.figures.score.map(|score| score.to_string()).unwrap_or_default(),
            row.figures.score_history.iter().copied().map(bar).collect(),
            row.figures.country.clone().unwrap_or_default(),
            if is_fitted { nym_files::shorten(name, SHORT_NAME).into_owned() } else { name.to_owned() },
        ]
        .into_iter()
        .chain(
            realised_in(row, view.days).map(realised::cells).unwrap_or_default().into_iter().take(from_history.len()),
        )
    });
    let bond = ["Node Id", "Identity Key", "Host", "Pledge", "Stake", "Role", ""];
    let choice = ["Saturation", "Margin", "Cost", "Yield", "If active", "Score", "History", "Country", "Name"];
    table(&[&bond[..], &choice[..], from_history].concat(), rows)
}

/// `/v1/nym-nodes/profiles`
#[derive(Deserialize)]
struct Profiles {
    nodes: Vec<Profile>,
}

/// From the first API that answers.
pub(super) async fn profiles(apis: &[Url]) -> Result<BTreeMap<NodeId, Profile>, String> {
    let Profiles { nodes } = from_any_api(apis, "v1/nym-nodes/profiles", "list of nodes").await?;
    Ok(nodes.into_iter().map(|profile| (profile.node_id, profile)).collect())
}

/// A route's answer from the first nym-api that gives one.
pub(crate) async fn from_any_api<T: DeserializeOwned>(apis: &[Url], route: &str, what: &str) -> Result<T, String> {
    if apis.is_empty() {
        return Err("the network names no nym-api".to_owned());
    }
    let requests =
        Vec::from_iter(apis.iter().take(MOST_APIS).map(|api| Box::pin(ask::<T>(api, route, what, PATIENCE))));
    Ok(select_ok(requests).await?.0)
}

/// One request without retries. `what` names the expected answer.
pub(super) async fn ask<T: DeserializeOwned>(
    api: &Url,
    route: &str,
    what: &str,
    timeout: Duration,
) -> Result<T, String> {
    let failed = |error: &dyn std::error::Error| format!("{}: {}", nyxd_client::redacted(api), innermost(error));
    let url = format!("{}/{route}", api.as_str().trim_end_matches('/'));
    let request = http_client(timeout, &Route::direct()).map_err(|error| failed(&error))?.get(url);
    let sent = nym_io::http::send(nym_io::http::accept_gzip(request)).await;
    let answer = sent.and_then(|answer| answer.error_for_status()).map_err(|error| failed(&error.without_url()))?;
    let bytes = nym_io::http::read_body(answer, LONGEST_ANSWER).await.map_err(|error| failed(&error))?;
    serde_json::from_slice(&bytes).map_err(|_| failed(&std::io::Error::other(format!("the answer is no {what}"))))
}

/// Rounded to a tenth of a percent.
pub(super) fn percent(share: Option<Decimal>) -> String {
    let tenths =
        share.map(|share| share.saturating_mul(Decimal::percent(100_000)).saturating_add(Decimal::percent(50)));
    tenths.map(|tenths| format!("{} %", Decimal::from_ratio(tenths.to_uint_floor(), 10_u8))).unwrap_or_default()
}

/// A day's score as the height of a character.
fn bar(score: Option<Decimal>) -> char {
    let Some(score) = score else { return '·' };
    let mut bars = "▁▂▃▄▅▆▇".chars().zip(1_u32..);
    bars.find(|(_, step)| score < Decimal::from_ratio(*step, 7_u32)).map_or('█', |(bar, _)| bar)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sorting_by_an_empty_column_is_explained() {
        assert!(why_unsorted(Order::Realised, None).is_some_and(|reason| reason.contains("whole UTC day")));
        for &order in Order::value_variants() {
            assert_eq!(why_unsorted(order, None).is_some(), order != Order::Id, "{order:?}");
            assert_eq!(why_unsorted(order, Some(Decimal::zero())), None, "{order:?}");
        }
    }
}
