//! `nym-node run`.

use std::fs::create_dir_all;
use std::net::IpAddr;
use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use clap::Args;
use nym_exits::policy::source_addresses;
use nym_keyfiles::{FileLock, Secret};
use nym_network::Network;
use nym_node::{Config, GatewayOptions, Node, NodeError, NodeKeys};
use nym_program::{Format, end_of_stdin, stop_signal};
use nym_topology::TopologyError;
use nyxd_client::ClientError;
use serde_json::json;

use super::Instance;
use super::arguments::Arguments;
use super::bonding::{Terms, bonding_json, instructions};
use super::endpoints::Endpoints;
use super::ignored::Ignored;
use super::payment::{Accounts, needs_credential, tickets};
use super::settings::{Settings, description};

/// What an operator is told who has not accepted the terms.
pub(super) const NO_TERMS: &str = "this node's score is 0 and it earns nothing until it runs with --accept-operator-terms-and-conditions; add \
     --write-changes to save the setting";

/// Between two attempts of a first start to reach the network.
const START_PAUSE: Duration = Duration::from_secs(2);

#[derive(Debug, Args)]
pub(super) struct Run {
    #[command(flatten)]
    instance: Instance,
    #[command(flatten)]
    arguments: Arguments,
    #[command(flatten)]
    terms: Terms,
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
        let offer = self.terms.offer(env_file.as_deref())?;
        let data = folder.join("data");
        create_dir_all(&data).with_context(|| format!("cannot create {}", data.display()))?;
        let _lock = lock(&data)?;
        nym_node::FOLDER_FORMAT.record(&data)?;

        let mut settings = if is_new { Settings::default() } else { Settings::load(&file)? };
        let mnemonic = self.arguments.mnemonic.clone();
        let credential = Secret::credential("mnemonic")?.filter(|_| mnemonic.is_none());
        let access_token = Secret::credential("access-token")?.filter(|_| self.arguments.http_access_token.is_none());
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
            _ if self.init_only && mnemonic.is_none() && needs_credential(&data) => None,
            env_file => tickets(&settings, env_file, mnemonic.as_ref(), credential.as_ref(), &data)?,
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
            let mut json = bonding_json(&settings, &data)?;
            if is_new || offer.is_some() {
                let bonding = instructions(&settings, &data, offer.as_ref(), env_file.as_deref()).await?;
                (text, json) = (format!("{text}\n{}", bonding.0), bonding.1);
            }
            output.print(format!("{text}{}", accounts.advice()), &accounts.added_to(json));
        }
        if !settings.host.accepted_operator_terms_and_conditions {
            tracing::warn!("{NO_TERMS}");
        }
        if self.init_only {
            // Report its mistakes now, not at the first start.
            description(&data)?;
            return Ok(());
        }

        // Only now, so that it is not stored.
        settings.http.access_token = access_token.or(settings.http.access_token.take());
        let mut options = GatewayOptions::default();
        (options.payee, options.trusted_proxies) = (accounts.payee, settings.gateway_tasks.trusted_proxies.clone());
        let config = Config { tickets, exits, vpn, ..settings.config(&data)? };
        let (signal, until_stdin_ends) = (stop_signal()?, self.until_stdin_ends);
        let mut stop = pin!(async {
            tokio::select! {
                () = signal => {}
                () = end_of_stdin(), if until_stdin_ends => {}
            }
        });
        let mut node = tokio::select! {
            biased;
            node = start(config, keys, options, &data) => node?,
            () = &mut stop => return Ok(()),
        };
        notify_systemd();
        let identity = bs58::encode(node.identity()).into_string();
        // For whoever started it: ports may have been chosen by the system.
        output.print(
            format!("node {identity} serves its HTTP API at http://{}/", node.http_address()),
            &json!({ "identity": identity, "http": node.http_address(), "mixnet": node.mixnet_address() }),
        );
        tokio::select! {
            () = stop => {}
            () = node.ended() => bail!("a node task stopped unexpectedly: see the log"),
        }
        tracing::info!("stopping");
        node.stop().await;
        Ok(())
    }
}

/// Starts the node. One that has no Sphinx key yet has to learn the key rotation first, and waits until the network exists.
async fn start(config: Config, mut keys: NodeKeys, options: GatewayOptions, data: &Path) -> anyhow::Result<Node> {
    let mut attempts = 0_u64;
    loop {
        let error = match Node::start_with(config.clone(), keys, options.clone()).await {
            Err(NodeError::Topology(error)) if may_pass(&error) => error,
            started => return Ok(started?),
        };
        attempts += 1;
        if attempts.is_power_of_two() {
            tracing::warn!(%error, attempts, "waiting for the chain and its contracts");
            // Otherwise `systemctl start` would block, and then end the node.
            notify_systemd();
        }
        tokio::time::sleep(START_PAUSE).await;
        keys = NodeKeys::load_or_create(data, &mut rand::rngs::OsRng)?;
    }
}

/// False for mistakes in the settings.
fn may_pass(error: &TopologyError) -> bool {
    !matches!(
        error,
        TopologyError::NoSource
            | TopologyError::Chain(
                ClientError::Endpoint { .. } | ClientError::Address { .. } | ClientError::OtherChain { .. }
            )
    )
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

/// Says that the start is done, if systemd has started the node (`sd_notify(3)`).
fn notify_systemd() {
    let Some(address) = std::env::var_os("NOTIFY_SOCKET") else { return };
    if let Err(error) = UnixDatagram::unbound().and_then(|socket| socket.send_to(b"READY=1", address)) {
        tracing::warn!(%error, "cannot notify systemd that the node is ready");
    }
}
