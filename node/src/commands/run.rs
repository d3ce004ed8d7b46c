//! `nym-node run`.

use std::fs::create_dir_all;
use std::net::IpAddr;
use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use clap::Args;
use nym_exits::policy::source_addresses;
use nym_keyfiles::FileLock;
use nym_network::Network;
use nym_node::{Config, Node, NodeKeys};
use nym_program::{Format, end_of_stdin, stop_signal};
use serde_json::json;

use super::Instance;
use super::arguments::Arguments;
use super::endpoints::Endpoints;
use super::identity::{bonding_command, bonding_json};
use super::ignored::Ignored;
use super::payment::{Accounts, tickets};
use super::settings::{Settings, description};

/// What an operator is told who has not accepted the terms.
pub(super) const NO_TERMS: &str = "this node's score is 0 and it earns nothing until it runs with --accept-operator-terms-and-conditions; add \
     --write-changes to save the setting";

#[derive(Debug, Args)]
pub(super) struct Run {
    #[command(flatten)]
    instance: Instance,
    #[command(flatten)]
    arguments: Arguments,
    /// Create the keys and configuration, print the bonding command and exit
    #[arg(long)]
    pub(super) init_only: bool,
    /// Fail if the node has not been initialised
    #[arg(long, conflicts_with = "init_only")]
    deny_init: bool,
    /// Save these options to config.toml
    #[arg(short, long)]
    write_changes: bool,
    /// Write the bonding information to this file as JSON
    #[arg(long, value_name = "FILE")]
    bonding_information_output: Option<PathBuf>,
    /// Exit when standard input is closed
    #[arg(long)]
    until_stdin_ends: bool,
    #[command(flatten)]
    ignored: Ignored,
}

impl Run {
    pub(super) async fn run(self, env_file: Option<PathBuf>, output: Format) -> anyhow::Result<()> {
        for name in self.ignored.0 {
            tracing::warn!("--{name} has no effect: this node does not implement that feature");
        }
        let (folder, file) = (self.instance.folder()?, self.instance.config_file()?);
        let is_new = !file.exists();
        ensure!(
            !(is_new && self.deny_init),
            "there is no node in {}, and --deny-init prevents creating one",
            folder.display()
        );
        // An existing service only gets a warning: its options must not keep it from restarting.
        if is_new || self.init_only {
            self.arguments.check_host().unwrap_or_else(|error| error.exit());
        }
        let data = folder.join("data");
        create_dir_all(&data).with_context(|| format!("cannot create {}", data.display()))?;
        let _lock = lock(&data)?;
        nym_node::FOLDER_FORMAT.record(&data)?;

        let mut settings = if is_new { Settings::default() } else { Settings::load(&file)? };
        let mnemonic = self.arguments.mnemonic.clone();
        let stored = settings.clone();
        self.arguments.apply(&mut settings)?;
        let has_changes = settings != stored;
        for mistake in settings.host.mistakes() {
            tracing::warn!("{mistake}");
        }
        let network = env_file.as_deref().map(Network::read_env_file).transpose()?;
        let (endpoints, given) = (Endpoints::read(&data, network.as_ref(), &settings.mixnet), settings.mixnet.clone());
        endpoints.apply(&mut settings.mixnet);
        complete(&mut settings, network)?;
        let (exits, vpn) = (settings.exits()?, settings.vpn()?);
        let tickets = match env_file.as_deref() {
            None if self.init_only => None,
            env_file => tickets(&settings, env_file, mnemonic.as_ref(), &data)?,
        };
        let accounts = Accounts::of(&settings, &data, tickets.as_ref())?;
        if is_new || self.write_changes {
            let mut stored = settings.clone();
            (stored.mixnet.nym_api_urls, stored.mixnet.nyxd_urls) = (given.nym_api_urls, given.nyxd_urls);
            stored.store(&file)?;
        } else if self.init_only && has_changes {
            tracing::warn!("the node already exists, so these options were not saved: add --write-changes");
        }
        if env_file.is_some() {
            endpoints.store(&data)?;
        }
        let keys = NodeKeys::load_or_create(&data, &mut rand::rngs::OsRng)?;
        if let Some(file) = &self.bonding_information_output {
            let information = bonding_json(&settings, &data)?;
            std::fs::write(file, format!("{information:#}\n"))
                .with_context(|| format!("cannot write {}", file.display()))?;
        }
        // A program gets one object: of a node that serves, its addresses.
        if output == Format::Text || self.init_only {
            let mut text = format!("the node's folder is {}", folder.display());
            if is_new {
                text = format!("{text}\n{}", bonding_command(&settings, &data, env_file.as_deref())?);
            }
            output.print(format!("{text}{}", accounts.advice()), &accounts.added_to(bonding_json(&settings, &data)?));
        }
        if !settings.host.accepted_operator_terms_and_conditions {
            tracing::warn!("{NO_TERMS}");
        }
        if self.init_only {
            // Report its mistakes now, not at the first start.
            description(&data)?;
            return Ok(());
        }

        let config = Config { tickets, exits, vpn, ..settings.config(&data)? };
        let mut node = Node::start_with_payee(config, keys, accounts.payee).await?;
        // From here on a signal is a stop in good order.
        let stop = stop_signal()?;
        if let Err(error) = notify_systemd() {
            tracing::warn!(%error, "cannot notify systemd that the node is ready");
        }
        let identity = bs58::encode(node.identity()).into_string();
        // For whoever started it: ports may have been chosen by the system.
        output.print(
            format!("node {identity} serves its HTTP API at http://{}/", node.http_address()),
            &json!({ "identity": identity, "http": node.http_address(), "mixnet": node.mixnet_address() }),
        );
        tokio::select! {
            () = stop => {}
            () = end_of_stdin(), if self.until_stdin_ends => {}
            () = node.ended() => bail!("a node task stopped unexpectedly: see the log"),
        }
        tracing::info!("stopping");
        node.stop().await;
        Ok(())
    }
}

/// Two nodes with the same keys would take each other's packets.
fn lock(data: &Path) -> anyhow::Result<FileLock> {
    FileLock::try_new(&data.join("lock"))?.with_context(|| {
        format!("another nym-node is using {}: stop it, or choose another --id or --folder", data.display())
    })
}

/// Adds what follows from the network and the machine.
fn complete(settings: &mut Settings, network: Option<Network>) -> anyhow::Result<()> {
    let is_local = settings.debug.testnet;
    if let Some(network) = network {
        settings.service_providers.complete(&network);
        let (mixnet, network) = (&mut settings.mixnet, network.details);
        mixnet.mixnet_contract_address = network.contracts.mixnet_contract_address;
        mixnet.network_monitors_contract_address = network.contracts.network_monitors_contract_address;
    }
    ensure!(is_local || !settings.mixnet.nym_api_urls.is_empty(), super::Missing::Network);
    if settings.host.public_ips.is_empty() {
        settings.host.public_ips.extend(source_addresses().filter(|ip| ip.is_ipv4() && is_public(*ip)));
    }
    let ips = &settings.host.public_ips;
    ensure!(!ips.is_empty(), "cannot detect a public IP address: pass --public-ips");
    if let Some(ip) = ips.iter().find(|ip| !is_local && !is_public(**ip)) {
        bail!("{ip} is not a public IP address: pass one with --public-ips, or --local on a test network");
    }
    Ok(())
}

pub(super) fn is_public(ip: IpAddr) -> bool {
    nym_topology::is_allowed(ip, false)
}

/// Says that the node serves, if systemd has started it (`sd_notify(3)`).
fn notify_systemd() -> std::io::Result<()> {
    let Some(socket) = std::env::var_os("NOTIFY_SOCKET") else { return Ok(()) };
    UnixDatagram::unbound()?.send_to(b"READY=1", socket).map(drop)
}
