//! The checks of what protects users: the hops' stake and their floors. They warn, and never fail.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cosmwasm_std::coin;
use nym_files::format_date;
use nym_governance::founding::addresses_of;
use nym_history::{LOWEST_STAKE_DAYS, LowestStakes};
use nym_mixnet_contract::constants::NYM;
use nym_mixnet_contract::directory::STAKES_KEY;
use nym_network::Network;
use nym_program::Check;
use nym_topology::{
    Floors, Follower, GroupStake, HopKind, HopReport, HopsReport, Node, NodeId, Service, Settings, Sources, StakeTable,
    Topology, report_hops,
};
use nyxd_client::Ledger;
use serde_json::json;
use url::Url;

use crate::Session;
use crate::mixnet::realised::from_best_history;
use crate::output::{for_people, table};

const READ_TIMEOUT: Duration = Duration::from_secs(60);
const HISTORY_TIMEOUT: Duration = Duration::from_secs(15);

/// The findings, and the text that follows all findings.
pub(super) async fn check(session: &Session, network: &Network) -> (Vec<Check>, String) {
    let apis = Vec::<Url>::from_iter(network.details.nym_apis().cloned());
    let history = async {
        let route = "v1/history/nodes/lowest-stakes";
        Ok(from_best_history::<LowestStakes>(&apis, LOWEST_STAKE_DAYS, route, "list of stakes", HISTORY_TIMEOUT)
            .await
            .ok())
    };
    let ((floors, staked), history) = match tokio::try_join!(read(session, network), history) {
        Ok(read) => read,
        Err(reason) => return (vec![Check::doubtful("stakes", reason)], String::new()),
    };
    let report = report_hops(&staked);
    let rows = vec![
        Check { figures: Some(("report", json!(report))), ..stakes(&staked, &report) },
        check_floors(network, &staked, &report, floors, history),
    ];
    (rows, overview(&report))
}

/// Reads the network as a client does, or says why there are no figures.
async fn read(session: &Session, network: &Network) -> Result<(Floors, Arc<Topology>), String> {
    let reading = async || -> Result<Option<Arc<Topology>>, Box<dyn std::error::Error>> {
        let address = addresses_of(network)?.remove("mixnet").ok_or("the network has no mixnet contract")?;
        if StakeTable::new(session.connect(network)?.stored(&address, STAKES_KEY).await?).is_none() {
            return Ok(None);
        }
        let sources = Sources::of(&network.details)?;
        let settings = Settings { with_vpn: true, ..Settings::for_client(&sources) };
        let mut follower = Follower::new(sources, settings, &session.route)?.with_stakes();
        let reading = Box::pin(follower.read());
        Ok(Some(tokio::time::timeout(READ_TIMEOUT, reading).await.map_err(|_| "the servers are too slow")??))
    };
    let unread = |error: Box<dyn std::error::Error>| {
        format!("the hops and their floors are not checked, because the nodes cannot be read as by a client: {error}")
    };
    let staked = reading().await.map_err(unread)?.ok_or(
        "the mixnet contract has no table of stakes and no floors, so clients choose nodes evenly: \
         `nym-cli quorum propose migrate mixnet`",
    )?;
    let [layer, entry, exit] = [Service::Layer(1), Service::MixnetEntry, Service::VpnExit]
        .map(|service| staked.default_pool(service).report().floor);
    Ok((Floors { layer, entry, exit }, staked))
}

fn stakes(staked: &Topology, report: &HopsReport) -> Check {
    let unstaked = report.hops.iter().filter(|hop| hop.is_in_use() && hop.stake.unwrap_or(0) == 0);
    let (unstaked, status) = (Vec::from_iter(unstaked.map(|hop| hop.service.name())), staked.status);
    if unstaked.is_empty() {
        Check::good("stakes", format!("clients choose every hop by stake ({status})"))
    } else {
        Check::doubtful("stakes", format!("clients find no stake in {} ({status})", unstaked.join(", ")))
    }
}

fn check_floors(
    network: &Network,
    staked: &Topology,
    report: &HopsReport,
    floors: Floors,
    history: Option<LowestStakes>,
) -> Check {
    let in_use = || report.hops.iter().filter(|hop| hop.is_in_use());
    let unset = Vec::from_iter(in_use().filter(|hop| hop.floor == 0).map(|hop| hop.service.name()));
    let mut problems = Vec::from_iter((!unset.is_empty()).then(|| {
        format!(
            "too little of the stake offers {} to give it a floor, so two thirds of the signers could choose those nodes without a \
             warning",
            unset.join(", ")
        )
    }));
    problems.extend(in_use().filter(|hop| hop.is_below_floor()).map(|hop| {
        format!("{} has {} NYM, below its floor of {} NYM", hop.service.name(), hop.stake.unwrap_or(0), hop.floor)
    }));

    let (advised, basis) = advise(staked, report, history);
    let figures = json!({"layer": advised.layer, "entry": advised.entry, "exit": advised.exit, "basis": basis});
    let denom = &network.details.chain_details.mix_denom.base;
    let [layer, entry, exit] = [advised.layer, advised.entry, advised.exit]
        .map(|floor| for_people(&coin(u128::from(floor) * NYM, denom)).replace(' ', ""));
    let options = format!("--layer {layer} --entry {entry} --exit {exit}");
    let row = if problems.is_empty() {
        Check::good("floors", format!("every hop holds its floor; advised by {basis}: {options}"))
    } else if advised == floors || advised == Floors::default() {
        Check::doubtful("floors", format!("{}; check again when those hops have lasting stake", problems.join("; ")))
    } else {
        let first = if in_use().any(HopReport::is_below_floor) { "unless missing nodes come back, " } else { "" };
        let command = format!("`nym-cli quorum propose floors {options}`");
        Check::doubtful("floors", format!("{}; {first}run {command}, which follows {basis}", problems.join("; ")))
    };
    Check { figures: Some(("advised", figures)), ..row }
}

/// The advised floors, and in words what they follow.
fn advise(staked: &Topology, report: &HopsReport, history: Option<LowestStakes>) -> (Floors, String) {
    let lack = match history {
        None => "no nym-api gives a history".to_owned(),
        Some(history) if history.since == format_date(history.coverage.time) => "the history began today".to_owned(),
        Some(LowestStakes { since, nodes, .. }) => {
            let whole = |units: i128| u64::try_from(units / NYM.cast_signed()).unwrap_or(0);
            let lowest: BTreeMap<NodeId, u64> = nodes.iter().map(|node| (node.node_id, whole(node.stake))).collect();
            let advised = two_thirds(staked, report, |node_id| lowest.get(&node_id).copied().unwrap_or(0));
            if advised != Floors::default() {
                return (advised, format!("each node's lowest stake since {since}"));
            }
            format!("no hop has kept its stake since {since}")
        }
    };
    (two_thirds(staked, report, |_| u64::MAX), format!("today's stakes, which a newcomer can inflate, because {lack}"))
}

/// Of the least stake among the hops that share a floor. A node counts with at most its `limit`.
fn two_thirds(staked: &Topology, report: &HopsReport, limit: impl Fn(NodeId) -> u64) -> Floors {
    let usual = |hop: &HopReport| -> u64 {
        // A node's weight need not count towards the floor. A pool of that node alone tells.
        let counted = |node: &Node| staked.stakes.pool(hop.service.hop(), [((), node.identity, 0)], 0).report().stake;
        let pool = staked.default_pool(hop.service);
        pool.weights().map(|(node, _)| counted(node).unwrap_or(0).min(limit(node.node_id))).sum()
    };
    let floor = |shares_it: fn(HopKind) -> bool| {
        let hops = report.hops.iter().filter(|hop| hop.is_in_use() && shares_it(hop.service.hop()));
        hops.map(usual).min().unwrap_or(0) * 2 / 3
    };
    Floors {
        layer: floor(|hop| matches!(hop, HopKind::Layer(_))),
        entry: floor(|hop| hop == HopKind::Entry),
        exit: floor(|hop| hop == HopKind::Exit),
    }
}

/// Empty without any node.
fn overview(report: &HopsReport) -> String {
    if report.hops.iter().all(|hop| hop.nodes.is_empty()) {
        return String::new();
    }
    let heads = ["Hop", "Nodes", "Stake (NYM)", "Floor", "Largest operator", "Largest subnet", "Largest country"];
    let price = report.price;
    let prices =
        [("routes", price.routes, price.routes_with_signers), ("tunnels", price.tunnels, price.tunnels_with_signers)];
    let line = |(what, alone, with_signers): (&str, Option<u64>, Option<u64>)| {
        let (alone, with_signers) = alone.zip(with_signers)?;
        Some(format!(
            "\nTo see 1% of the {what} takes a new stake of {alone} NYM. With two thirds of the signers, it takes \
             {with_signers} NYM to do so without a warning."
        ))
    };
    let prices: String = prices.into_iter().filter_map(line).collect();
    format!("\n\n{}{prices}", table(&heads, report.hops.iter().map(cells)))
}

fn cells(hop: &HopReport) -> [String; 7] {
    let total: u64 = hop.nodes.iter().map(|node| node.stake).sum();
    let share = |name: &str, stake: u64| Some(format!("{}% {name}", (100 * stake + total / 2).checked_div(total)?));
    let largest = |groups: &[GroupStake]| {
        groups.first().and_then(|group| share(group.name.as_deref().unwrap_or("undeclared"), group.stake))
    };
    // A name is quoted, so that it cannot pass for a node without one.
    let operator = hop.operators.first().and_then(|group| {
        let name = group.name.as_deref().map(nym_files::quote);
        share(&name.or(group.node_id.map(|node_id| format!("node {node_id}")))?, group.stake)
    });
    [
        Some(hop.service.name().to_owned()),
        Some(hop.nodes.len().to_string()),
        hop.stake.map(|stake| stake.to_string()),
        (hop.floor > 0).then(|| hop.floor.to_string()),
        operator,
        largest(&hop.subnets),
        largest(&hop.countries),
    ]
    .map(|cell| cell.unwrap_or_else(|| "-".to_owned()))
}
