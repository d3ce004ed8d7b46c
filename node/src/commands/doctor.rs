//! `nym-node doctor`: why a node does not run, is not listed, has no role, or is not paid.

mod addresses;
mod chain;
mod directory;
mod forwarding;
mod payouts;
mod reach;
mod switch;
mod upstream;

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::OnceLock;

use ed25519_dalek::SigningKey;
use nym_network::{Network, TrustAnchor};
use nym_node::health;
use nym_node_requests::{Announcement, Signed};
use nym_program::Verdict::{Bad, Doubtful, Unknown};
use nym_program::{Check, Exit, Format};
use nym_server::doctor::{self, Checks, Layout, Server};
use nym_server::health::Report;
use nym_server::health::observe::{self, Process};
use nyxd_client::mixnet::Mixnet;
use serde::de::DeserializeOwned;
use tokio::sync::OnceCell;

use super::identity::identity;
use super::network::NetworkArguments;
use super::settings::Settings;
use super::start_checks::{self, CLIENTS_FILE, LOCK_FILE};
use super::{Instance, files, folder_of};

type Row = doctor::Row<Node>;

/// The node of a folder, and what several rows need to know about it.
struct Node {
    /// With the addresses that the running node announces.
    settings: Settings,
    config_file: PathBuf,
    network: Option<Network>,
    key: SigningKey,
    process: Process,
    runs_gateway: bool,
    /// The error says why there is no client of the contract.
    mixnet: Result<Mixnet, String>,
    is_on_upstream: OnceCell<Option<bool>>,
    resolved: OnceCell<Result<Vec<IpAddr>, String>>,
    /// Set by the row `nym-api`.
    api: OnceLock<directory::Api>,
    /// Set by the row `bond`.
    bond: OnceLock<directory::Bond>,
}

pub(super) async fn check_up(
    instance: &Instance,
    network: &NetworkArguments,
    output: Format,
) -> anyhow::Result<ExitCode> {
    let instance = instance.clone();
    let network = network.clone();
    let has_passed = doctor::run(output, async move || Node::open(&instance, &network, output).await).await?;
    Ok(if has_passed { ExitCode::SUCCESS } else { Exit::Other.into() })
}

impl Server for Node {
    const LAYOUT: Layout = Layout::Width(10);

    fn report(&self) -> Option<&Report> {
        self.process.report.as_ref()
    }

    fn table(&self) -> Vec<Row> {
        let Settings { mixnet, modes, gateway_tasks, wireguard, host, review, .. } = &self.settings;
        // Only a node with a trust anchor cannot do without the chain.
        let has_anchor = mixnet.nyxd_urls.iter().any(|url| matches!(TrustAnchor::of(url), Ok(Some(_))));
        let without_chain = if has_anchor { Bad } else { Doubtful };
        let has_wss = modes.entry && gateway_tasks.announce_wss_port != 0;
        vec![
            Row::known(self.process.check.clone()),
            Row::new("files", &[], Self::check_files),
            Row::new("disk", &[], Self::check_disk),
            Row::new("settings", &[], switch::check_settings),
            Row::new("upstream", &[], upstream::check_rules).on_error(Unknown),
            Row::new("switch", &[], switch::check).only_if(review.is_upstream).on_error(Doubtful),
            Row::new("rpc", &[], chain::check_rpc).only_if(self.mixnet.is_ok()).on_error(without_chain),
            Row::new("version", &["rpc"], chain::check_version).on_error(Unknown),
            Row::new("contract", &["rpc"], chain::check_contract).only_if(self.mixnet.is_ok()).on_error(Unknown),
            Row::new("chain", &["rpc", "nym-api"], chain::check_trust).on_error(without_chain),
            Row::new("addresses", &[], addresses::check),
            Row::new("hostname", &[], addresses::check_hostname).only_if(host.hostname.is_some()),
            Row::new("clock", &["nym-api"], directory::check_clock),
            Row::new("bond", &["nym-api"], directory::check_bond).on_error(Unknown),
            Row::new("address", &["process", "bond"], directory::check_address),
            Row::new("reachable", &["address", "addresses", "hostname"], directory::check_reachable),
            Row::new("stake", &["rpc", "bond"], directory::check_stake).on_error(Unknown),
            Row::new("score", &["bond"], directory::check_score).on_error(Unknown),
            Row::new("listed", &["reachable"], directory::check_listing).on_error(Unknown),
            Row::new("directory", &[], upstream::check_entries).on_error(Unknown),
            Row::new("ports", &["reachable"], reach::check_ports).on_error(Unknown),
            Row::new("wss", &["process", "hostname"], addresses::check_wss).only_if(has_wss),
            Row::new("vpn", &[], reach::check_vpn).only_if(wireguard.enabled),
            Row::new("forwarding", &[], async |node, checks| forwarding::report(&node.settings, checks).await),
            Row::new("tickets", &[], payouts::check),
            Row::new("signers", &["rpc"], payouts::check_signers).only_if(modes.entry).on_error(Unknown),
            Row::new("proposals", &["rpc"], chain::check_proposals).leading().on_error(Unknown),
            Row::new("nym-api", &[], directory::check_api),
        ]
    }
}

impl Node {
    async fn open(instance: &Instance, network: &NetworkArguments, output: Format) -> anyhow::Result<Self> {
        let files = observe::files(folder_of(&instance.data()?));
        let (mut settings, network, key) = start_verdict(instance, network).inspect_err(|error| {
            // Not every error about an unreadable file has the remedy.
            if files.result == Bad {
                Self::LAYOUT.print_line(output, &files);
            }
            // The errors of files that all programs share cannot name this one's command.
            if start_checks::is_lost_or_damaged(error) {
                let advice =
                    "a file is lost or damaged: `nym-node restore --replace BACKUP` restores the node's folder";
                Self::LAYOUT.print_line(output, &Check::new("start", Bad, advice));
            }
        })?;
        let lock = settings.files.folder().join(LOCK_FILE);
        let process = Process::find(&lock, settings.http.bind_address, health::ROUTE).await;
        let mut runs_gateway = false;
        // The running node's options, and the addresses that it has detected, may differ from the stored settings.
        if let Some(announced) = ask_process::<Signed<Announcement>>(&settings, &process, "announcement").await {
            let Announcement { host, websockets, roles, .. } = announced.data;
            runs_gateway = roles.gateway_enabled;
            settings.host.public_ips = host.ip_address;
            settings.host.hostname = host.hostname;
            settings.gateway_tasks.announce_wss_port = websockets.wss_port.unwrap_or(0);
        }
        Ok(Self {
            mixnet: chain::connect(&settings).map_err(|error| error.to_string()),
            config_file: instance.config_file()?,
            is_on_upstream: OnceCell::new(),
            resolved: OnceCell::new(),
            api: OnceLock::new(),
            bond: OnceLock::new(),
            settings,
            network,
            key,
            process,
            runs_gateway,
        })
    }

    fn data(&self) -> &Path {
        self.settings.files.folder()
    }

    /// In base58.
    fn identity(&self) -> String {
        bs58::encode(self.key.verifying_key()).into_string()
    }

    async fn check_files(&self, checks: &mut Checks) {
        let table = files::table(&self.settings.files, &self.config_file);
        checks.add(doctor::check_files(folder_of(self.data()), &table));
    }

    async fn check_disk(&self, checks: &mut Checks) {
        checks.add(health::disk(self.data()).judge());
        let file = self.data().join(CLIENTS_FILE);
        if self.runs_gateway {
            checks.extend(self.process.check_database(&file));
        } else if self.process.is_stopped() && self.settings.modes.entry && start_checks::has_lost_clients(self.data())
        {
            let advice =
                "bring it back with `nym-node restore --replace BACKUP`, or start without the clients' bandwidth";
            let detail = format!("{} is missing or empty, but this node has had it: {advice}", file.display());
            checks.doubtful("database", detail);
        }
    }
}

/// Fails where a start would, with the same error.
fn start_verdict(
    instance: &Instance,
    network: &NetworkArguments,
) -> anyhow::Result<(Settings, Option<Network>, SigningKey)> {
    start_checks::check_start(folder_of(&instance.data()?), &instance.config_file()?, network)?;
    let (settings, network) = instance.settings_on(network)?;
    let key = identity(&settings.files)?;
    Ok((settings, network, key))
}

/// A route of the running node, if it answers.
async fn ask_process<T: DeserializeOwned>(settings: &Settings, process: &Process, route: &str) -> Option<T> {
    process.report.as_ref()?;
    observe::json(&format!("{}api/v1/{route}", observe::local_url(settings.http.bind_address))).await
}
