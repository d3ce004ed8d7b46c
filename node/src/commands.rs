//! Arguments of the program (5.5): arguments win over the environment, the environment over the file. The names are those of
//! the published node.

mod arguments;
mod bonding;
mod doctor;
mod earnings;
mod endpoints;
mod exits;
mod identity;
mod ignored;
mod maintenance;
mod payment;
mod run;
mod settings;
mod vpn;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, bail};
use clap::{Args, Parser, Subcommand};
use exits::{Alone, Kind};
use identity::{Sign, node_details};
use nym_program::{COMMIT, Common, VERSION};
use run::Run;
use serde_json::{Value, json};
use settings::Settings;

/// What a command lacks; each has an exit code of its own.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Missing {
    #[error("there is no node in {}: create one with `nym-node run`, or select another with --id or --folder", .0.display())]
    Node(PathBuf),
    #[error("no network is configured: pass --config-env-file or --nym-api-urls, or --local for a test network")]
    Network,
    #[error("an exit needs a policy: give --exit-policy FILE, --upstream-exit-policy-url URL or --open-proxy")]
    ExitPolicy,
}

/// Run a Nym mixnode, gateway or exit.
#[derive(Debug, Parser)]
#[command(name = "nym-node", version = VERSION, arg_required_else_help = true)]
pub(crate) struct Cli {
    /// Env file with the network's endpoints and contract addresses
    #[arg(short, long, global = true, env = "NYMNODE_CONFIG_ENV_FILE_ARG", value_name = "FILE")]
    config_env_file: Option<PathBuf>,
    /// Kept for scripts; there is no banner
    #[arg(long, global = true, hide = true)]
    no_banner: bool,
    #[command(flatten)]
    pub(crate) common: Common,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run the node; the first start creates its keys and configuration and prints the bonding command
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
    /// Check versions, clock, addresses, ports, bond, payouts, and whether the network lists this node
    Doctor(Instance),
    /// Show the tickets taken, waiting, paid and lost, and the balance for fees; the node may be running or stopped
    Earnings(Instance),
    /// Start a maintenance window, in which downtime does not lower the score (at most twice in seven days)
    Maintenance {
        #[command(flatten)]
        instance: Instance,
        /// Length of the window in minutes
        #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u8).range(1..=30))]
        minutes: u8,
    },
    /// Print the OpenAPI document of the HTTP API
    Openapi,
    /// Print the version, commit and packet backend
    BuildInfo,
}

/// Which node.
#[derive(Clone, Debug, Args)]
struct Instance {
    /// Node name; its files are in ~/.nym/nym-nodes/NAME
    #[arg(long, env = "NYMNODE_ID", default_value = "default-nym-node", value_name = "NAME")]
    id: String,
    /// Node folder; overrides --id
    #[arg(long, env = "NYMNODE_FOLDER", value_name = "DIR", conflicts_with = "config_file")]
    folder: Option<PathBuf>,
    /// Path of `config/config.toml` in the node's folder
    #[arg(long, env = "NYMNODE_CONFIG", value_name = "FILE")]
    config_file: Option<PathBuf>,
}

impl Cli {
    pub(crate) async fn run(self) -> anyhow::Result<ExitCode> {
        match &self.command {
            Command::Run(run) if !run.init_only => self.common.start_service_log("info"),
            Command::NetworkRequester(_) | Command::IpPacketRouter(_) => self.common.start_service_log("info"),
            _ => self.common.start_log("warn"),
        }
        let (env_file, output) = (self.config_env_file, self.common.output);
        let print_document = |document: Value| output.print(format!("{document:#}"), &document);
        match self.command {
            Command::Run(run) => run.run(env_file, output).await?,
            Command::NetworkRequester(exit) => exit.run(Kind::NetworkRequester, env_file.as_deref(), output).await?,
            Command::IpPacketRouter(exit) => exit.run(Kind::IpPacketRouter, env_file.as_deref(), output).await?,
            Command::BondingInformation { instance, terms } => {
                bonding::show(&instance, &terms, env_file.as_deref(), output).await?;
            }
            Command::NodeDetails(instance) => {
                let accounts = payment::Accounts::of(&instance.settings()?, &identity::data(&instance)?, None)?;
                print_document(accounts.added_to(node_details(&instance)?));
            }
            Command::Earnings(instance) => earnings::show(&instance, env_file.as_deref(), output).await?,
            Command::Sign(sign) => print_document(sign.run()?),
            Command::Doctor(instance) => return doctor::check_up(&instance, env_file.as_deref(), output).await,
            Command::Maintenance { instance, minutes } => {
                maintenance::announce(&instance, env_file.as_deref(), minutes, output).await?;
            }
            Command::Openapi => print_document(serde_json::from_str(&nym_node::openapi_json())?),
            Command::BuildInfo => {
                let build = json!({
                    "binary_name": env!("CARGO_PKG_NAME"),
                    "build_version": env!("CARGO_PKG_VERSION"),
                    "commit_sha": COMMIT,
                    "packet_backend": nym_packets::BACKEND,
                });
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
    /// Every command finds its files through this, so none touches a folder in a newer format.
    fn folder(&self) -> anyhow::Result<PathBuf> {
        let folder = self.named_folder()?;
        nym_node::FOLDER_FORMAT.check(&folder.join("data"))?;
        Ok(folder)
    }

    fn named_folder(&self) -> anyhow::Result<PathBuf> {
        if let Some(folder) = &self.folder {
            return Ok(std::path::absolute(folder)?);
        }
        if let Some(file) = &self.config_file {
            let file = std::path::absolute(file)?;
            return match file.parent().and_then(|config| config.parent()) {
                Some(folder) if file.ends_with("config/config.toml") => Ok(folder.to_owned()),
                _ => {
                    bail!(
                        "the configuration must be config/config.toml in the node's folder: pass that folder with \
                         --folder"
                    )
                }
            };
        }
        let home = std::env::home_dir().context("cannot find the home directory: pass --folder")?;
        Ok(home.join(".nym").join("nym-nodes").join(&self.id))
    }

    fn config_file(&self) -> anyhow::Result<PathBuf> {
        Ok(self.folder()?.join("config").join("config.toml"))
    }

    /// The settings of a node that there is.
    fn settings(&self) -> anyhow::Result<Settings> {
        let file = self.config_file()?;
        if !file.exists() {
            bail!(Missing::Node(self.folder()?));
        }
        Settings::load(&file)
    }

    /// The same with the endpoints that the node uses: those of this env file, or of the last one that it ran with.
    fn settings_on(&self, env_file: Option<&Path>) -> anyhow::Result<Settings> {
        let (mut settings, network) =
            (self.settings()?, env_file.map(nym_network::Network::read_env_file).transpose()?);
        endpoints::Endpoints::read(&self.folder()?.join("data"), network.as_ref(), &settings.mixnet)
            .apply(&mut settings.mixnet);
        Ok(settings)
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::Cli;

    #[test]
    fn the_arguments_do_not_contradict_each_other() {
        Cli::command().debug_assert();
    }
}
