//! `nym-node doctor`: why a node is not listed, has no role, or is not paid.

mod forwarding;
mod payouts;
mod switch;

use std::cmp::Ordering;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::Context;
use ed25519_dalek::SigningKey;
use futures::TryStreamExt as _;
use nym_api_requests::NymApiClient;
use nym_api_requests::directory::{CheckedPort, PortCheckRequest, PortPurpose};
use nym_api_requests::scores::Configuration;
use nym_io::health::Verdict;
use nym_mixnet_contract::constants::CONTRACT_VERSION;
use nym_network::TrustAnchor;
use nym_node::standing::{Standing, be_asked};
use nym_node::{release_for_network, unix_time};
use nym_program::{COMMIT, Exit, Format};
use nym_topology::{ChainSource, Follower, Sources};
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{Config, QueryClient};
use semver::Version;
use serde_json::{Value, json};
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;

use super::earnings::{self, in_nym};
use super::identity::identity;
use super::network::NetworkArguments;
use super::run::{NO_TERMS, is_public};
use super::settings::{Settings, USUAL_HTTP_PORT};
use super::{Instance, own_version};

/// Nodes' requests are refused when clocks differ by more.
const CLOCK_TOLERANCE: i64 = 30;
/// In hundredths. Below it a node has less than half the chance of a role.
const GOOD_SCORE: u8 = 97;
/// For a connection to this machine.
const PATIENCE: Duration = Duration::from_secs(3);

const UPSTREAM_CONTRACTS: &str =
    "upstream's: node keys are the nym-api's word, and tickets are redeemed without payment";

/// What was found out.
#[derive(Default)]
struct Checks {
    output: Format,
    found: Vec<Value>,
    failed: bool,
}

impl Checks {
    fn good(&mut self, name: &str, detail: impl std::fmt::Display) {
        self.note(Verdict::Good, name, &detail.to_string());
    }

    fn doubtful(&mut self, name: &str, detail: impl std::fmt::Display) {
        self.note(Verdict::Doubtful, name, &detail.to_string());
    }

    fn bad(&mut self, name: &str, detail: impl std::fmt::Display) {
        self.failed = true;
        self.note(Verdict::Bad, name, &detail.to_string());
    }

    /// People see each at once, programs get all at the end, in the form of `nym-api doctor`.
    fn note(&mut self, result: Verdict, name: &str, detail: &str) {
        let check = json!({ "name": name, "result": result, "detail": detail });
        match self.output {
            Format::Text => self.output.print(result.line(name, 10, &nym_input::escape(detail)), &check),
            Format::Json => self.found.push(check),
        }
    }
}

/// Checks one thing after another; each answers for itself, whatever becomes of the others.
pub(super) async fn check_up(
    instance: &Instance,
    network: &NetworkArguments,
    output: Format,
) -> anyhow::Result<ExitCode> {
    let (settings, network) = instance.settings_on(network)?;
    let key = identity(&settings.files)?;
    let name = bs58::encode(key.verifying_key()).into_string();
    let mut checks = Checks { output, ..Checks::default() };
    switch::report(&settings, network.as_ref(), &mut checks).await;
    if let Err(error) = check_version(&settings, &mut checks).await {
        checks.doubtful(
            "version",
            format!("{}; cannot read the version that the network expects: {error}", own_version()),
        );
    }
    if let Ok(contract) = contract(&settings) {
        match contract.contract_version().await {
            Ok(_) if contract.is_upstream().await.unwrap_or(false) => checks.good("contract", UPSTREAM_CONTRACTS),
            Ok(deployed) => report_contract(&deployed.version, &mut checks),
            Err(error) => checks.doubtful("contract", format!("cannot read the mixnet contract's version: {error}")),
        }
    }
    if let Err(error) = check_chain(&settings, settings.files.folder(), &mut checks).await {
        let has_anchor = settings.mixnet.nyxd_urls.iter().any(|url| matches!(TrustAnchor::of(url), Ok(Some(_))));
        if has_anchor { checks.bad("chain", error) } else { checks.doubtful("chain", error) }
    }
    for mistake in settings.host.mistakes() {
        checks.doubtful("settings", mistake);
    }
    check_addresses(&settings, &mut checks).await;
    let mut is_answered = false;
    for url in &settings.mixnet.nym_api_urls {
        let (api, url) = (NymApiClient::new(url.clone())?, nyxd_client::redacted(url));
        match api.time().await {
            Ok(time) => check_clock(&url, time.map(|time| time.unix_timestamp()), &mut checks),
            Err(error) => {
                checks.doubtful("nym-api", error);
                continue;
            }
        }
        is_answered = true;
        match be_asked(&api, &key).await {
            Some(Ok(())) => checks.good("reachable", format!("{url} fetched this node's description")),
            Some(Err(reason)) => {
                checks.bad("reachable", format!("{url} cannot fetch this node's description: {reason}"))
            }
            None => checks.good("reachable", format!("{url} queried this node less than a minute ago")),
        }
        if let Some(node_id) = check_bond(&api, &settings, &name, &mut checks).await {
            if let Err(error) = check_stake(&settings, node_id, &mut checks).await {
                checks.doubtful("stake", format!("not known: {error}"));
            }
            check_score(&api, &settings, node_id, &mut checks).await;
        }
        match Standing::ask(&api, name.clone()).await {
            Ok(standing) if standing.is_listed() => checks.good("listed", standing),
            Ok(standing) => checks.bad("listed", standing),
            Err(error) => checks.doubtful("listed", error),
        }
        // The others say the same, sooner or later.
        break;
    }
    if let Err(error) = check_ports_from_outside(&settings, &key, &mut checks).await {
        checks.doubtful("ports", format!("not tested from outside: {error}"));
        check_ports_from_here(&settings, &mut checks).await;
    }
    if settings.wireguard.enabled {
        check_vpn(&settings, &mut checks).await;
    }
    forwarding::report(&settings, &mut checks).await;
    match earnings::read(&settings).await {
        Ok(earnings) => payouts::report(&earnings, &mut checks),
        Err(error) => checks.bad("tickets", format!("{error:#}")),
    }
    if !is_answered {
        checks.bad("nym-api", "no nym-api answers, so this node's listing is unknown: check mixnet.nym_api_urls");
    }
    if output == Format::Json {
        let version = env!("CARGO_PKG_VERSION");
        output
            .print("", &json!({ "ok": !checks.failed, "checks": checks.found, "version": version, "commit": COMMIT }));
    }
    Ok(if checks.failed { Exit::Other.into() } else { ExitCode::SUCCESS })
}

async fn check_score(api: &NymApiClient, settings: &Settings, node_id: u32, checks: &mut Checks) {
    match api.score(node_id).await.map(|said| (said.score, said.configuration)) {
        Err(error) => checks.doubtful("score", format!("not known: {error}")),
        Ok((None, _)) if !settings.host.accepted_operator_terms_and_conditions => checks.bad("score", NO_TERMS),
        Ok((None, _)) => checks.good("score", "not measured yet: that takes an epoch"),
        Ok((_, Some(configuration))) if configuration.no_terms => checks.bad("score", NO_TERMS),
        Ok((Some(score), _)) if score.get() >= GOOD_SCORE => checks.good("score", score),
        Ok((Some(score), _)) => {
            checks.doubtful("score", format!("{score}: `nym-cli mixnet query score {node_id}` says why"))
        }
    }
}

/// The mixnet contract, at the first endpoint of the chain that answers.
fn contract(settings: &Settings) -> anyhow::Result<Mixnet> {
    let named = settings.mixnet.nyxd_urls.first().zip(settings.mixnet.mixnet_contract_address.as_ref());
    let (url, address) = named.context("set mixnet.nyxd_urls and mixnet.mixnet_contract_address")?;
    let address = ChainSource::new(Vec::new(), address, None)?.contract;
    Ok(Mixnet::new(
        QueryClient::connect_with_fallbacks(Config::new(url.clone()), settings.mixnet.nyxd_urls.clone())?,
        address,
    ))
}

/// Whether the node's view of the network is proved, compared or trusted.
async fn check_chain(settings: &Settings, data: &Path, checks: &mut Checks) -> anyhow::Result<()> {
    let Some(address) = &settings.mixnet.mixnet_contract_address else { return Ok(()) };
    let chain = Some(ChainSource::new(settings.mixnet.nyxd_urls.clone(), address, None)?);
    // The node's own file must not be written from here, but the last block that it verified may be newer than the anchor.
    let folder = tempfile::tempdir()?;
    let _none_yet = std::fs::copy(data.join("topology.trust.json"), folder.path().join("topology.trust.json"));
    let sources = Sources { nym_apis: settings.mixnet.nym_api_urls.clone(), chain };
    let (file, local) = (Some(folder.path().join("topology.json")), settings.debug.testnet);
    let following = nym_topology::Settings { file, local, ..nym_topology::Settings::for_client(&sources) };
    let mut follower = Follower::new(sources, following)?;
    let epoch = follower.read().await?.status.epoch;
    checks.good("chain", format!("epoch {epoch}, {}", follower.verification()));
    Ok(())
}

async fn check_version(settings: &Settings, checks: &mut Checks) -> anyhow::Result<()> {
    let contract = contract(settings)?;
    let releases: Vec<_> =
        contract.node_version_history().map_ok(|entry| entry.version_information).try_collect().await?;
    let current = &releases.last().context("the mixnet contract has no node version")?.semver;
    let followed = release_for_network(releases.iter().map(|release| release.semver.as_str()));
    let running = running_version(settings.http.bind_address).await;
    let announced = running.as_ref().or(settings.host.announced_version.as_ref()).unwrap_or(&followed);
    let params = contract.state_params().await?.config_score_params;
    let score = Configuration::new("nym-node", announced, true, &params, &releases).score.to_f64();
    let found = format!("nym-node {} announces {announced}; the network asks for {current}", nym_program::VERSION);
    if score < 1.0 {
        let advice = if *announced == followed {
            "upgrade, or set --announced-version if this node works with that release's clients".to_owned()
        } else {
            format!("unless --announced-version is set, it announces {followed} within ten minutes")
        };
        checks.doubtful("version", format!("{found}, which multiplies the score by {score:.2}: {advice}"));
    } else {
        checks.good("version", found);
    }
    Ok(())
}

/// What this program announces at that address, if it runs there. Its options may differ from the stored settings.
async fn running_version(mut address: SocketAddr) -> Option<String> {
    if address.ip().is_unspecified() {
        address.set_ip([127, 0, 0, 1].into());
    }
    let client = nym_api_requests::client::http_client(Duration::from_secs(3)).ok()?;
    let response = client.get(format!("http://{address}/api/v1/build-information")).send().await.ok()?;
    let build: nym_node_requests::BuildInformation = response.json().await.ok()?;
    (build.commit_sha == COMMIT).then_some(build.build_version)
}

/// Never a failure: a node's operator cannot migrate the contract.
fn report_contract(deployed: &str, checks: &mut Checks) {
    let current = Version::parse(CONTRACT_VERSION).expect("cargo accepts only semantic versions");
    let problem = match Version::parse(deployed).map(|deployed| deployed.cmp(&current)) {
        Ok(Ordering::Equal) => return checks.good("contract", format!("mixnet contract {deployed} is current")),
        Ok(Ordering::Less) => {
            format!("is older than this release's {current}: its admin needs to migrate it (docs/upgrade.md)")
        }
        Ok(Ordering::Greater) => format!("is newer than this release's {current}: upgrade nym-node"),
        Err(error) => format!("has an invalid version: {error}"),
    };
    checks.doubtful("contract", format!("mixnet contract {deployed} {problem}"));
}

async fn check_stake(settings: &Settings, node_id: u32, checks: &mut Checks) -> anyhow::Result<()> {
    let saturation = contract(settings)?.stake_saturation(node_id).await?.uncapped_saturation;
    let percent = 100.0 * saturation.context("the node is no longer bonded")?.to_string().parse::<f64>()?;
    let found = format!("{percent:.2} % of the saturation point");
    if percent < 1.0 {
        checks.doubtful(
            "stake",
            format!("{found}: role selection is weighted by stake, so pledge more or find delegators"),
        );
    } else if percent > 100.0 {
        checks.doubtful("stake", format!("{found}: stake above that point earns nothing"));
    } else {
        checks.good("stake", found);
    }
    Ok(())
}

fn check_clock(url: &str, theirs: Option<i64>, checks: &mut Checks) {
    let ours = unix_time().cast_signed();
    match theirs.map(|theirs| ours - theirs) {
        Some(ahead) if ahead.abs() > CLOCK_TOLERANCE => {
            checks.bad("clock", format!("differs from {url} by {} s: set up time synchronisation", ahead.abs()));
        }
        Some(ahead) => checks.good("clock", format!("within {} s of {url}", ahead.abs())),
        None => checks.doubtful("clock", format!("{url} does not report its time")),
    }
}

async fn check_addresses(settings: &Settings, checks: &mut Checks) {
    let ips = &settings.host.public_ips;
    let list = ips.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    match ips.iter().find(|ip| !is_public(**ip)) {
        None if ips.is_empty() => checks.bad("addresses", "no public IP address: set host.public_ips"),
        None => checks.good("addresses", &list),
        Some(_) if settings.debug.testnet => checks.good("addresses", format!("{list}, for a test network")),
        Some(ip) => checks.bad("addresses", format!("{ip} is not a public IP address: correct host.public_ips")),
    }
    let Some(name) = &settings.host.hostname else { return };
    let found: Vec<IpAddr> = match lookup_host((name.as_str(), 0)).await {
        Ok(found) => found.map(|address| address.ip().to_canonical()).collect(),
        Err(error) => return checks.bad("hostname", format!("{name} has no address: {error}")),
    };
    if found.iter().any(|ip| ips.contains(ip)) {
        checks.good("hostname", format!("{name} resolves to this node"));
    } else {
        checks.bad(
            "hostname",
            format!("{name} resolves to {found:?}, but this node is at {list}: correct the DNS record"),
        );
    }
}

/// Through the first nym-api that does it; published ones do not.
async fn check_ports_from_outside(settings: &Settings, key: &SigningKey, checks: &mut Checks) -> anyhow::Result<()> {
    let mut refusal = anyhow::anyhow!("no nym-api is configured");
    for url in &settings.mixnet.nym_api_urls {
        let request = PortCheckRequest::sign(key, unix_time().cast_signed());
        match NymApiClient::new(url.clone())?.check_ports(&request).await {
            Ok(ports) => {
                ports.into_iter().for_each(|port| report_port(&nyxd_client::redacted(url), port, checks));
                return Ok(());
            }
            Err(error) => refusal = error.into(),
        }
    }
    Err(refusal)
}

fn report_port(url: &str, CheckedPort { purpose, address, failure }: CheckedPort, checks: &mut Checks) {
    let name = match purpose {
        PortPurpose::Packets => "packets",
        PortPurpose::Clients => "clients",
    };
    let Some(failure) = failure else { return checks.good(name, format!("{url} reaches {address}")) };
    let found = format!(
        "{url} does not reach {address}: {failure}; open the port in the firewall and router, and retry in 30 s"
    );
    if address.is_ipv6() {
        checks.doubtful(name, format!("{found} (or the nym-api has no IPv6)"));
    } else {
        checks.bad(name, found);
    }
}

async fn check_vpn(settings: &Settings, checks: &mut Checks) {
    let Settings { wireguard, lp, host, modes, .. } = settings;
    let role = if modes.exit { "entry and exit" } else { "entry" };
    let price = if wireguard.free { "free" } else { "paid with tickets" };
    let port = announced(wireguard.announced_tunnel_port, wireguard.bind_address);
    // WireGuard answers no stranger.
    let found = format!("{role}, {price}; UDP port {port} cannot be tested, so check that the firewall allows it");
    match (settings.vpn(), &host.location) {
        (Err(error), _) => checks.bad("vpn", error),
        (Ok(_), None) => checks.doubtful("vpn", format!("{found}. Clients choose by country: set host.location")),
        (Ok(_), Some(_)) => checks.good("vpn", found),
    }
    try_from_here(settings, vec![("lp", announced(lp.announce_control_port, lp.control_bind_address))], checks).await;
}

async fn check_ports_from_here(settings: &Settings, checks: &mut Checks) {
    let (mixnet, gateway) = (&settings.mixnet, &settings.gateway_tasks);
    let mut ports = vec![("packets", announced(mixnet.announce_port, mixnet.bind_address))];
    if settings.modes.entry {
        ports.push(("clients", announced(gateway.announce_ws_port, gateway.ws_bind_address)));
    }
    try_from_here(settings, ports, checks).await;
}

fn announced(announced: u16, bound: SocketAddr) -> u16 {
    if announced == 0 { bound.port() } else { announced }
}

async fn try_from_here(settings: &Settings, ports: Vec<(&'static str, u16)>, checks: &mut Checks) {
    let Some(ip) = settings.host.public_ips.first() else { return };
    for (what, port) in ports {
        let address = SocketAddr::new(*ip, port);
        match timeout(PATIENCE, TcpStream::connect(address)).await {
            Ok(Ok(_)) => checks.good(
                what,
                format!(
                    "{address} is reachable from this machine; not tested from outside, so check that the \
                     firewall allows it"
                ),
            ),
            Ok(Err(error)) => {
                checks.bad(what, format!("{address} is not reachable from this machine: {error}; is the node running?"))
            }
            Err(_) => checks.doubtful(
                what,
                format!("connecting to {address} from this machine timed out, which is normal behind some NAT routers"),
            ),
        }
    }
}

/// Returns the node's number, if it is bonded.
async fn check_bond(api: &NymApiClient, settings: &Settings, identity: &str, checks: &mut Checks) -> Option<u32> {
    let nodes = api.bonded_nodes().await.ok()?;
    let Some(bond) =
        nodes.into_iter().map(|node| node.bond_information).find(|bond| bond.node.identity_key == identity)
    else {
        checks.bad("bond", format!("no node has identity {identity}"));
        return None;
    };
    let port = bond.node.custom_http_port.unwrap_or(USUAL_HTTP_PORT);
    let own = settings.http.bind_address.port();
    let host = &bond.node.host;
    let is_own = settings.host.hostname.as_ref() == Some(host)
        || host.parse().is_ok_and(|ip: IpAddr| settings.host.public_ips.contains(&ip));
    let node_id = bond.node_id;
    if is_own && port == own {
        checks.good(
            "bond",
            format!(
                "node {node_id} at {host}:{port}, with {} pledged by {}",
                in_nym(&bond.original_pledge),
                bond.owner
            ),
        );
    } else {
        checks.doubtful(
            "bond",
            format!(
                "node {node_id} is bonded at {host}:{port}, but its HTTP API is on port {own} of {}: if the \
                 bonded address does not reach it, correct the bond with `nym-cli mixnet operators nymnode \
                 settings update-config`",
                settings.bonded_host().unwrap_or_default()
            ),
        );
    }
    Some(node_id)
}

#[cfg(test)]
mod tests {
    use cosmwasm_std::coin;

    use super::*;

    #[test]
    fn pledges_are_shown_in_nym() {
        let shown =
            [coin(500_000_000_000, "unym"), coin(1_500_001, "unym"), coin(7, "stake")].map(|coin| in_nym(&coin));
        assert_eq!(shown, ["500000 nym", "1.500001 nym", "7stake"]);
    }

    #[test]
    fn the_released_contract_needs_migrating() {
        for (deployed, result, advice) in [
            ("1.5.1", "doubtful", "needs to migrate"),
            (CONTRACT_VERSION, "good", "is current"),
            ("99.0.0", "doubtful", "upgrade nym-node"),
            ("latest", "doubtful", "invalid version"),
        ] {
            let mut checks = Checks { output: Format::Json, ..Checks::default() };
            report_contract(deployed, &mut checks);
            let check = &checks.found[0];
            assert!(check["result"] == result && check["detail"].to_string().contains(advice), "{check}");
        }
    }
}
