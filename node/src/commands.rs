//! Arguments of the program (5.5): arguments win over the environment, the environment over the file. The names are those of
//! the published node.

mod addresses;
mod arguments;
mod backup;
mod bonding;
mod doctor;
mod earnings;
mod endpoints;
mod exits;
mod files;
mod help;
mod identity;
mod ignored;
mod maintenance;
mod naming;
mod network;
mod payment;
mod run;
mod settings;
mod start_checks;
mod upstream;
mod vpn;

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::LazyLock;

use anyhow::{Context, ensure};
use clap::{Args, Parser, Subcommand};
use exits::{Alone, Kind};
use identity::{Sign, node_details};
use network::NetworkArguments;
use nym_files::folder_of;
use nym_network::Network;
use nym_node::{NodeFiles, NodeKeys};
use nym_node_requests::BuildInformation;
use nym_program::{COMMIT, Common, VERSION};
use nym_server::{OwnerGuard, SERVER_PARTS, undo_interrupted_restore};
use run::Run;
use serde_json::{Value, json};
use settings::Settings;

/// Upstream's updaters read the second line, with the version from its 21st byte.
/// It is indented so that `cut -d' ' -f2` still finds only the first line's version.
static LONG_VERSION: LazyLock<String> =
    LazyLock::new(|| format!("{VERSION}\n  Build Version:    {}", env!("CARGO_PKG_VERSION")));

/// What a command lacks; each has an exit code of its own.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Missing {
    #[error(
        "there is no node in {}: select yours with --id or --folder (the package's is /var/lib/nym-node), or create \
         one with `nym-node run`",
        .0.display()
    )]
    Node(PathBuf),
    #[error(
        "no network is configured: pass --config-env-file, --network or --nym-api-urls, or --local for a test network"
    )]
    Network,
    #[error(
        "{} does not exist, and this node gets no new identity by itself: restore the key with `nym-node restore`, or \
         create another node with `run --init-only` and an empty data folder",
        .0.display()
    )]
    Identity(PathBuf),
    #[error("an exit needs a policy: give --exit-policy FILE, --upstream-exit-policy-url URL or --open-proxy")]
    ExitPolicy,
}

/// Run a Nym mixnode, gateway or exit.
#[derive(Debug, Parser)]
#[command(name = "nym-node", version = VERSION, long_version = LONG_VERSION.as_str(), arg_required_else_help = true)]
#[command(mut_arg("output", |option| option.env("NYMNODE_OUTPUT")), mut_subcommands(help::arrange))]
pub(crate) struct Cli {
    #[command(flatten)]
    network: NetworkArguments,
    /// Kept for scripts; there is no banner
    #[arg(long, global = true, env = "NYMNODE_NO_BANNER", hide = true)]
    no_banner: bool,
    #[command(flatten)]
    pub(crate) common: Common,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run the node; the first start creates its keys and settings and prints the bonding command
    Run(Box<Run>),
    /// Run a stand-alone exit for SOCKS clients; needs no bond or open port
    NetworkRequester(Box<Alone>),
    /// Run a stand-alone exit for IP packets; needs no bond or open port
    IpPacketRouter(Box<Alone>),
    /// Print the identity key and the command that bonds this node
    BondingInformation {
        #[command(flatten)]
        instance: Instance,
        #[command(flatten)]
        terms: bonding::Terms,
    },
    /// Print the node's public keys, accounts, modes and description as JSON
    NodeDetails(Instance),
    /// Sign a text or a bonding payload with the node's identity key
    Sign(Sign),
    /// Check the process, disk, versions, clock, addresses, ports, bond, payouts, and whether the network lists this node
    Doctor(Instance),
    /// Show a gateway's ticket income; `nym-cli mixnet query node` shows staking rewards
    Earnings(Instance),
    /// Start a maintenance window, in which downtime does not lower the score (at most twice in seven days)
    Maintenance {
        #[command(flatten)]
        instance: Instance,
        /// Length of the window in minutes
        #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u8).range(1..=30))]
        minutes: u8,
    },
    /// Copy the node's settings, keys and client database to a directory
    Backup(backup::Backup),
    /// Restore a node from a backup
    Restore(backup::Restore),
    /// Erase the stopped node's Sphinx keys; packets for them are lost until the network has learnt the new ones
    UnsafeResetSphinxKeys(Instance),
    /// Print the OpenAPI document of the HTTP API
    Openapi,
    /// Print the version, commit and packet backend
    BuildInfo,
}

/// Which node.
#[derive(Clone, Debug, Args)]
struct Instance {
    /// Local name of the node; its files are in ~/.nym/nym-nodes/NAME
    #[arg(long, env = "NYMNODE_ID", default_value = "default-nym-node", value_name = "NAME")]
    id: String,
    /// Node folder; overrides --id
    #[arg(long, env = "NYMNODE_FOLDER", value_name = "DIR", conflicts_with = "config_file")]
    folder: Option<PathBuf>,
    /// Path of `config/config.toml` in the node's folder, or of an upstream node's configuration
    #[arg(long, env = "NYMNODE_CONFIG", value_name = "FILE")]
    config_file: Option<PathBuf>,
    #[arg(skip)]
    owner: std::sync::Arc<std::sync::OnceLock<OwnerGuard>>,
}

impl Cli {
    pub(crate) async fn run(self) -> anyhow::Result<ExitCode> {
        match &self.command {
            Command::Run(run) if !run.init_only => self.common.start_service_log("info"),
            Command::NetworkRequester(_) | Command::IpPacketRouter(_) => self.common.start_service_log("info"),
            _ => self.common.start_log("warn"),
        }
        let (network, output) = (&self.network, self.common.output);
        if matches!(
            self.command,
            Command::NodeDetails(_)
                | Command::Sign(_)
                | Command::Backup(_)
                | Command::Restore(_)
                | Command::UnsafeResetSphinxKeys(_)
                | Command::Openapi
                | Command::BuildInfo
        ) {
            network.warn_unused();
        }
        let print_document = |document: Value| output.print(format!("{document:#}"), &document);
        match self.command {
            Command::Run(run) => run.run(network, output).await?,
            Command::NetworkRequester(exit) => exit.run(Kind::NetworkRequester, network.named()?, output).await?,
            Command::IpPacketRouter(exit) => exit.run(Kind::IpPacketRouter, network.named()?, output).await?,
            Command::BondingInformation { instance, terms } => {
                bonding::show(&instance, &terms, network, output).await?
            }
            Command::NodeDetails(instance) => {
                let settings = instance.settings()?;
                print_document(payment::Accounts::of(&settings, None)?.added_to(node_details(settings)?));
            }
            Command::Earnings(instance) => earnings::show(&instance.settings_on(network)?.0, output).await?,
            Command::Sign(sign) => sign.run(output)?,
            Command::Doctor(instance) => return doctor::check_up(&instance, network, output).await,
            Command::Maintenance { instance, minutes } => {
                maintenance::announce(&instance, network, minutes, output).await?
            }
            Command::Backup(backup) => backup.run(output)?,
            Command::Restore(restore) => restore.run(output).await?,
            Command::UnsafeResetSphinxKeys(instance) => {
                let files = instance.settings()?.files;
                let _lock = run::lock(files.folder())?;
                NodeKeys::erase_packet_keys(&files)?;
                output
                    .print("the Sphinx keys are erased; the next start generates new ones", &json!({ "erased": true }));
            }
            Command::Openapi => print_document(serde_json::from_str(&nym_node::openapi_json())?),
            Command::BuildInfo => {
                let build = BuildInformation::new(env!("CARGO_PKG_NAME"), env!("CARGO_PKG_VERSION"));
                let mut build = json!(BuildInformation { commit_sha: COMMIT.to_owned(), ..build });
                build["packet_backend"] = nym_packets::BACKEND.into();
                output.print(format!("{}\npacket backend: {}", own_version(), nym_packets::BACKEND), &build);
            }
        }
        Ok(ExitCode::SUCCESS)
    }
}

fn own_version() -> String {
    format!("nym-node {VERSION}, compatible with release {}", nym_node::COMPATIBLE_RELEASE)
}

impl Instance {
    /// The data folder. Every command finds its files through this, so none sees half a restore, touches a newer format or leaves
    /// files of root's.
    fn data(&self) -> anyhow::Result<PathBuf> {
        let file = self.config_file()?;
        if file.ends_with(files::CONFIG_PATH) {
            undo_interrupted_restore(folder_of(folder_of(&file)), &SERVER_PARTS)?;
        }
        let data = data_folder(&file)?;
        self.owner.get_or_init(|| OwnerGuard::new(folder_of(&data), &SERVER_PARTS));
        Ok(data)
    }

    fn config_file(&self) -> anyhow::Result<PathBuf> {
        let folder = match (&self.folder, &self.config_file) {
            (Some(folder), _) => std::path::absolute(folder)?,
            (None, Some(file)) => return Ok(std::path::absolute(file)?),
            (None, None) => {
                let home = std::env::home_dir().context("cannot find the home directory: pass --folder")?;
                home.join(".nym").join("nym-nodes").join(&self.id)
            }
        };
        Ok(folder.join("config").join("config.toml"))
    }

    /// What is stored, and the defaults for a node that there is not.
    fn stored_settings(&self) -> anyhow::Result<Settings> {
        let (file, data) = (self.config_file()?, self.data()?);
        match file.exists() {
            true => Settings::load(&file, &data),
            false => Ok(Settings { files: NodeFiles::new(data), ..Settings::default() }),
        }
    }

    /// The settings of a node that there is.
    fn settings(&self) -> anyhow::Result<Settings> {
        let mut settings = self.stored_settings()?;
        ensure!(self.config_file()?.exists(), Missing::Node(folder_of(settings.files.folder()).to_owned()));
        settings.adapt_modes();
        addresses::fill_in(&mut settings);
        Ok(settings)
    }

    /// The same with the node's network, and with the endpoints that it uses: that network's, or those of its last run.
    fn settings_on(&self, network: &NetworkArguments) -> anyhow::Result<(Settings, Option<Network>)> {
        let mut settings = self.settings()?;
        let network = network.of(&settings)?;
        endpoints::Endpoints::read(&settings, network.as_ref()).apply(&mut settings.mixnet);
        network.iter().for_each(|network| settings.follow(network));
        Ok((settings, network))
    }
}

/// The data folder of the node with this configuration, unless it is in a newer format.
fn data_folder(file: &Path) -> anyhow::Result<PathBuf> {
    let data = match file.ancestors().nth(2) {
        Some(folder) if file.ends_with("config/config.toml") => folder.join("data"),
        _ => data_named_in(file).context(
            "the configuration must be config/config.toml in the node's folder: pass that folder with --folder",
        )?,
    };
    nym_node::FOLDER_FORMAT.check(&data)?;
    Ok(data)
}

/// The folder of the Sphinx keys that an upstream node's configuration names, which its program writes to as well.
fn data_named_in(file: &Path) -> Option<PathBuf> {
    let written = nym_files::settings::read(file).ok()?;
    let key = upstream::lookup(&written, "storage_paths.keys.primary_x25519_sphinx_key_file")?.as_str()?;
    std::path::absolute(folder_of(key.as_ref())).ok()
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::Cli;

    #[test]
    fn the_arguments_do_not_contradict_each_other() {
        Cli::command().debug_assert();
    }

    #[test]
    fn every_flag_and_variable_of_upstream_is_known() {
        let mut command = Cli::command();
        command.build();
        let run =
            || command.get_subcommands().filter(|run| run.get_name() == "run").flat_map(clap::Command::get_arguments);
        let lists =
            [include_str!("../tests/upstream/1.31.0/flags.txt"), include_str!("../tests/upstream/later-flags.txt")];
        for line in lists.into_iter().flat_map(str::lines) {
            let has_flag =
                run().any(|option| option.get_long().is_some_and(|long| line.starts_with(&format!("--{long} "))));
            let has_variable = run()
                .any(|option| option.get_env().is_some_and(|name| line.ends_with(&format!(" {}", name.display()))));
            assert!(has_flag && has_variable, "{line}");
        }
    }
}
