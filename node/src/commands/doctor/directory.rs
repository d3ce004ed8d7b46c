//! What a nym-api says about the node: its bond, whether it is reached there, its stake, its score and its listing.

use std::net::IpAddr;

use anyhow::{Context, bail};
use cosmwasm_std::coin;
use futures::StreamExt as _;
use futures::stream::FuturesOrdered;
use nym_api_requests::NymApiClient;
use nym_epochs::scores::{GOOD_SCORE, ScoresApi as _};
use nym_mixnet_contract::constants::NYM;
use nym_mixnet_contract::types::NymNodeBond;
use nym_net::Route;
use nym_node::standing::{Standing, be_asked};
use nym_node::{health, unix_time};
use nym_program::{Check, Verdict};
use nym_server::health::Cause;
use nyxd_client::redacted;

use super::reach::judge_reachable;
use super::{Checks, Node};
use crate::commands::earnings::in_nym;
use crate::commands::run::NO_TERMS;
use crate::commands::settings::USUAL_HTTP_PORT;

/// Nodes' requests are refused when clocks differ by more.
const CLOCK_TOLERANCE: i64 = 30;

/// The first nym-api that answers. The others say the same, sooner or later.
pub(super) struct Api {
    client: NymApiClient,
    /// Seconds by which its clock differs from this machine's, if it tells its time.
    skew: Option<i64>,
}

/// The node's bond, and what answers at its address.
pub(super) struct Bond {
    node_id: u32,
    /// `None` while the node is stopped.
    visits: Option<Visits>,
}

/// The connections to the bonded address.
struct Visits {
    from_here: Check,
    from_api: Check,
}

/// How the bonded address compares with the node's own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Place {
    Own,
    /// The port differs, or the host is a name that the node does not announce. A reverse proxy may explain it.
    Other,
    /// It is an IP address that the node does not announce.
    OtherIp,
}

impl Node {
    fn api(&self) -> &Api {
        self.api.get().expect("the row depends on `nym-api`")
    }

    fn bond(&self) -> &Bond {
        self.bond.get().expect("the row depends on `bond`")
    }

    fn visits(&self) -> &Visits {
        self.bond().visits.as_ref().expect("the row depends on `process`")
    }
}

pub(super) async fn check_api(node: &Node, checks: &mut Checks) -> anyhow::Result<()> {
    let ask = async |url: &url::Url| {
        let client = NymApiClient::new(url.clone(), &Route::direct())?;
        let skew = client.time().await?.map(|time| (unix_time().cast_signed() - time.unix_timestamp()).abs());
        anyhow::Ok(Api { client, skew })
    };
    let mut answers: FuturesOrdered<_> = node.settings.mixnet.nym_api_urls.iter().map(ask).collect();
    while let Some(answer) = answers.next().await {
        match answer {
            Ok(api) => {
                checks.good("nym-api", format!("{} answers", redacted(api.client.base())));
                node.api.get_or_init(|| api);
                return Ok(());
            }
            Err(error) => checks.doubtful("nym-api", error),
        }
    }
    bail!("no nym-api answers, so this node's listing is unknown: check mixnet.nym_api_urls")
}

pub(super) async fn check_clock(node: &Node, checks: &mut Checks) {
    let url = redacted(node.api().client.base());
    match node.api().skew {
        Some(skew) if skew > CLOCK_TOLERANCE => {
            let skew = humantime::format_duration(std::time::Duration::from_secs(skew.unsigned_abs()));
            checks.bad("clock", format!("differs from {url} by {skew}: set up time synchronisation"));
        }
        Some(skew) => checks.good("clock", format!("within {skew} s of {url}")),
        None => checks.unknown("clock", format!("{url} does not report its time")),
    }
}

pub(super) async fn check_bond(node: &Node, checks: &mut Checks) -> anyhow::Result<()> {
    let identity = node.identity();
    let mut bonds = node.api().client.bonded_nodes().await?.into_iter().map(|node| node.bond_information);
    let Some(bond) = bonds.find(|bond| bond.node.identity_key == identity) else {
        checks.bad("bond", Standing::NotBonded { identity });
        return Ok(());
    };
    let visits = if node.process.is_stopped() { None } else { Some(visit(node, &bond).await) };
    let host = &bond.node.host;
    let port = bond.node.custom_http_port.unwrap_or(USUAL_HTTP_PORT);
    let own_port = node.settings.http.bind_address.port();
    let place = match host.parse::<IpAddr>() {
        Ok(ip) if !node.settings.host.public_ips.contains(&ip) => Place::OtherIp,
        Err(_) if node.settings.host.hostname.as_ref() != Some(host) => Place::Other,
        _ if port != own_port => Place::Other,
        _ => Place::Own,
    };
    let result = judge_bond(place, visits.as_ref());
    let found = format!("node {} is bonded at {host}:{port}", bond.node_id);
    let own =
        format!("port {own_port} of {}", node.settings.bonded_host().unwrap_or_else(|| "this machine".to_owned()));
    let remedy = "correct the bond with `nym-cli mixnet operators nymnode settings update-config`";
    let detail = match result {
        Verdict::Good => {
            let pledge = in_nym(&bond.original_pledge);
            format!("node {} at {host}:{port}, with {pledge} pledged by {}", bond.node_id, bond.owner)
        }
        Verdict::Bad => format!(
            "{found}, where it does not answer, but its HTTP API is on {own}: {remedy}, or else the forwarding \
             of that address"
        ),
        _ => format!("{found}, but its HTTP API is on {own}: if the bonded address does not reach it, {remedy}"),
    };
    checks.add(Check::new("bond", result, detail));
    node.bond.get_or_init(|| Bond { node_id: bond.node_id, visits });
    Ok(())
}

pub(super) async fn check_address(node: &Node, checks: &mut Checks) {
    match &node.visits().from_here {
        // A NAT router can hide the address from this machine, so the nym-api's attempt decides.
        check if check.cause == Some(Cause::Unreachable.label()) => {
            checks.unknown("address", "this machine cannot reach the bonded one");
        }
        check => checks.add(check.clone()),
    }
}

pub(super) async fn check_reachable(node: &Node, checks: &mut Checks) {
    checks.add(node.visits().from_api.clone());
}

pub(super) async fn check_stake(node: &Node, checks: &mut Checks) -> anyhow::Result<()> {
    let contract = node.mixnet()?;
    let saturation = contract.stake_saturation(node.bond().node_id).await?.uncapped_saturation;
    let saturation = saturation.context("the node is no longer bonded")?;
    let percent = 100.0 * saturation.to_string().parse::<f64>()?;
    let found = format!("{percent:.2} % of the saturation point");
    if percent < 1.0 {
        let point = contract.rewarding_params().await?.interval.stake_saturation_point.to_uint_floor();
        let missing = (point.u128() / 100).saturating_sub(point.mul_floor(saturation).u128());
        let missing = in_nym(&coin(missing.next_multiple_of(NYM), "unym"));
        let advice = "role selection is weighted by stake, so pledge more or find delegators";
        checks.doubtful("stake", format!("{found}: {advice}; another {missing} make it 1 %"));
    } else if percent > 100.0 {
        checks.doubtful("stake", format!("{found}: stake above that point earns nothing"));
    } else {
        checks.good("stake", found);
    }
    Ok(())
}

/// On upstream's contracts, the row `directory` gives the score.
pub(super) async fn check_score(node: &Node, checks: &mut Checks) -> anyhow::Result<()> {
    if node.is_on_upstream().await == Some(true) {
        return Ok(());
    }
    let node_id = node.bond().node_id;
    let said = node.api().client.score(node_id).await?;
    match (said.score, said.configuration) {
        (None, _) if !node.settings.host.accepted_operator_terms_and_conditions => checks.bad("score", NO_TERMS),
        (None, _) => checks.unknown("score", "not measured yet: that takes an epoch"),
        (_, Some(configuration)) if configuration.no_terms => checks.bad("score", NO_TERMS),
        (Some(score), _) if score >= GOOD_SCORE => checks.good("score", score),
        (Some(score), _) => {
            checks.doubtful("score", format!("{score}: `nym-cli mixnet query score {node_id}` says why"))
        }
    }
    Ok(())
}

pub(super) async fn check_listing(node: &Node, checks: &mut Checks) -> anyhow::Result<()> {
    let standing = Standing::ask(&node.api().client, node.identity()).await?;
    checks.add(Check::new("listed", if standing.is_listed() { Verdict::Good } else { Verdict::Bad }, standing));
    Ok(())
}

async fn visit(node: &Node, bond: &NymNodeBond) -> Visits {
    let api = &node.api().client;
    let (answer, asked) = tokio::join!(
        health::bonded_address(&bond.node, node.settings.debug.testnet, node.process.id()),
        be_asked(api, &node.key)
    );
    let from_api = judge_reachable(&redacted(api.base()), asked, node.process.report.as_ref());
    Visits { from_here: answer.judge(), from_api }
}

/// A bond at another IP address fails if nobody reaches the node there. At another port, a closed firewall is as likely a cause.
fn judge_bond(place: Place, visits: Option<&Visits>) -> Verdict {
    let from_api = visits.map(|visits| visits.from_api.result);
    let is_silent = visits.is_some_and(|visits| visits.from_here.cause == Some(Cause::Unreachable.label()));
    match (place, from_api) {
        (Place::Own, _) => Verdict::Good,
        _ if visits.is_some_and(|visits| visits.from_here.result == Verdict::Good) => Verdict::Good,
        (Place::OtherIp, Some(Verdict::Bad | Verdict::Unknown)) if is_silent => Verdict::Bad,
        _ => Verdict::Doubtful,
    }
}

#[cfg(test)]
mod tests {
    use Verdict::{Bad, Doubtful, Good, Unknown};

    use super::*;

    #[test]
    fn pledges_are_shown_in_nym() {
        let shown =
            [coin(500_000_000_000, "unym"), coin(1_500_001, "unym"), coin(7, "stake")].map(|coin| in_nym(&coin));
        assert_eq!(shown, ["500000 nym", "1.500001 nym", "7 stake"]);
    }

    #[test]
    fn a_bond_at_another_address_fails_only_if_the_node_is_not_reached_there() {
        let here = Check::new("address", Good, "");
        let silent = Cause::Unreachable.check("");
        let copy = Cause::SecondCopy.check("");
        for (place, from_here, from_api, result) in [
            (Place::OtherIp, &silent, Bad, Bad),
            (Place::OtherIp, &silent, Unknown, Bad),
            // A closed port, a reverse proxy, a NAT router, and a second copy have lines of their own.
            (Place::Other, &silent, Bad, Doubtful),
            (Place::Own, &silent, Bad, Good),
            (Place::OtherIp, &here, Bad, Good),
            (Place::OtherIp, &silent, Good, Doubtful),
            (Place::Other, &silent, Unknown, Doubtful),
            (Place::OtherIp, &copy, Unknown, Doubtful),
        ] {
            let visits = Visits { from_here: from_here.clone(), from_api: Check::new("reachable", from_api, "") };
            assert_eq!(judge_bond(place, Some(&visits)), result, "{place:?}, {from_here:?}, {from_api:?}");
        }
        assert_eq!(judge_bond(Place::OtherIp, None), Doubtful);
    }
}
