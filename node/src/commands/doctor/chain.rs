//! Whether the node can read the chain, and whether it and the mixnet contract have the versions that the network expects.

use std::cmp::Ordering;
use std::time::Duration;

use anyhow::{Context, anyhow, ensure};
use futures::TryStreamExt as _;
use nym_epochs::scores::Configuration;
use nym_governance::Governance;
use nym_mixnet_contract::constants::CONTRACT_VERSION;
use nym_net::Route;
use nym_node::release_to_announce;
use nym_node_requests::BuildInformation;
use nym_program::Verdict;
use nym_server::doctor::{self, RPC_TIMEOUT};
use nym_topology::{ChainSource, Follower, Sources};
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{Config, QueryClient, redacted};
use semver::Version;
use tokio::time::timeout;

use super::{Checks, Node, ask_process};
use crate::commands::settings::Settings;

const UPSTREAM_CONTRACTS: &str =
    "upstream's: node keys are the nym-api's word, and tickets are redeemed without payment";
const TRUST_FILE: &str = "topology.trust.json";
/// For the list of nodes. It ends before the command's deadline, so that the scratch folder is removed.
const LIST_TIMEOUT: Duration = Duration::from_secs(15);

impl Node {
    pub(super) fn mixnet(&self) -> anyhow::Result<&Mixnet> {
        self.mixnet.as_ref().map_err(|reason| anyhow!("{reason}"))
    }

    /// `None` if the chain does not say.
    pub(super) async fn is_on_upstream(&self) -> Option<bool> {
        let ask = async || timeout(RPC_TIMEOUT, self.mixnet().ok()?.is_upstream()).await.ok()?.ok();
        *self.is_on_upstream.get_or_init(ask).await
    }
}

/// The mixnet contract, at the first endpoint of the chain that answers.
pub(super) fn connect(settings: &Settings) -> anyhow::Result<Mixnet> {
    let urls = &settings.mixnet.nyxd_urls;
    let named = urls.first().zip(settings.mixnet.mixnet_contract_address.as_ref());
    let (url, address) = named.context("set mixnet.nyxd_urls and mixnet.mixnet_contract_address")?;
    let address = ChainSource::new(Vec::new(), address, None)?.contract;
    Ok(Mixnet::new(QueryClient::connect_with_fallbacks(Config::new(url.clone()), urls.clone())?, address))
}

/// A fault is returned as an error, so that the table decides how bad it is.
pub(super) async fn check_rpc(node: &Node, checks: &mut Checks) -> anyhow::Result<()> {
    let chain = node.mixnet()?.ledger();
    let check = doctor::check_rpc(&redacted(&chain.config().rpc_url), chain.latest_block()).await;
    ensure!(check.result == Verdict::Good, check.detail);
    checks.add(check);
    Ok(())
}

/// Whether the node's view of the network is proved, compared or trusted.
pub(super) async fn check_trust(node: &Node, checks: &mut Checks) -> anyhow::Result<()> {
    let Settings { mixnet, debug, .. } = &node.settings;
    let Some(address) = &mixnet.mixnet_contract_address else { return Ok(()) };
    let chain = Some(ChainSource::new(mixnet.nyxd_urls.clone(), address, None)?);
    // The node's own file must not be written from here, but the last block that it verified may be newer than the anchor.
    // Without a copy, as on a full disk, the anchor has to do.
    let copy = || {
        let trusted = std::fs::read(node.data().join(TRUST_FILE))?;
        let folder = tempfile::tempdir_in(node.data())?;
        std::fs::write(folder.path().join(TRUST_FILE), trusted).map(|()| folder)
    };
    let scratch = copy().ok();
    let file = scratch.as_ref().map(|folder| folder.path().join("topology.json"));
    let sources = Sources { nym_apis: mixnet.nym_api_urls.clone(), chain };
    let following =
        nym_topology::Settings { file, local: debug.testnet, ..nym_topology::Settings::for_client(&sources) };
    let mut follower = Follower::new(sources, following, &Route::direct())?;
    let list = timeout(LIST_TIMEOUT, follower.read()).await.ok();
    let epoch = list.with_context(|| format!("no list of nodes within {} s", LIST_TIMEOUT.as_secs()))??.status.epoch;
    checks.good("chain", format!("epoch {epoch}, {}", follower.verification()));
    Ok(())
}

/// Asks the node's own endpoints, which the row `rpc` has tested.
pub(super) async fn check_proposals(node: &Node, checks: &mut Checks) -> anyhow::Result<()> {
    let network =
        node.network.as_ref().context("not checked, because the network is not known: pass its file with -c")?;
    let config = Config { chain: network.details.chain_details.clone(), ..node.mixnet()?.ledger().config().clone() };
    let chain = QueryClient::connect_with_fallbacks(config, node.settings.mixnet.nyxd_urls.clone())?;
    checks.extend(Governance::new(chain, network)?.checks().await);
    Ok(())
}

pub(super) async fn check_version(node: &Node, checks: &mut Checks) -> anyhow::Result<()> {
    let version = announced_version(node, checks).await;
    let own = crate::commands::own_version();
    version.map(drop).map_err(|error| anyhow!("{own}; cannot read the version that the network expects: {error}"))
}

/// Also adds the check of that version.
pub(super) async fn announced_version(node: &Node, checks: &mut Checks) -> anyhow::Result<String> {
    let Node { settings, process, .. } = node;
    let contract = node.mixnet()?;
    let releases: Vec<_> =
        contract.node_version_history().map_ok(|entry| entry.version_information).try_collect().await?;
    let current = &releases.last().context("the mixnet contract has no node version")?.semver;
    let followed = release_to_announce(
        releases.iter().map(|release| release.semver.as_str()),
        settings.host.follow_network_version,
    );
    let running = ask_process::<BuildInformation>(settings, process, "build-information").await;
    let running = running.map(|build| build.build_version);
    let announced = running.as_ref().or(settings.host.announced_version.as_ref()).unwrap_or(&followed);
    let params = contract.state_params().await?.config_score_params;
    let score = Configuration::new("nym-node", announced, true, &params, &releases).score.to_f64();
    let found = format!("nym-node {} announces {announced}; the network asks for {current}", nym_program::VERSION);
    if score < 1.0 {
        let advice = if *announced == followed {
            "upgrade, or set --follow-network-version if this node works with that release's clients".to_owned()
        } else {
            format!("unless --announced-version is set, it announces {followed} within ten minutes")
        };
        checks.doubtful("version", format!("{found}, which multiplies the score by {score:.2}: {advice}"));
    } else {
        checks.good("version", found);
    }
    Ok(announced.clone())
}

pub(super) async fn check_contract(node: &Node, checks: &mut Checks) -> anyhow::Result<()> {
    let deployed = node.mixnet()?.contract_version().await.context("cannot read the mixnet contract's version")?;
    match node.is_on_upstream().await {
        Some(true) => checks.good("contract", UPSTREAM_CONTRACTS),
        _ => report_contract(&deployed.version, checks),
    }
    Ok(())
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_released_contract_needs_migrating() {
        for (deployed, result, advice) in [
            ("1.5.1", Verdict::Doubtful, "needs to migrate"),
            (CONTRACT_VERSION, Verdict::Good, "is current"),
            ("99.0.0", Verdict::Doubtful, "upgrade nym-node"),
            ("latest", Verdict::Doubtful, "invalid version"),
        ] {
            let mut checks = Checks::default();
            report_contract(deployed, &mut checks);
            let check = &checks.found[0];
            assert!(check.result == result && check.detail.contains(advice), "{check:?}");
        }
    }
}
