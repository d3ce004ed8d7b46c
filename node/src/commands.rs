//! Arguments of the program (5.5): arguments win over the environment, the environment over the file. The names are those of
//! the published node.

mod arguments;
mod doctor;
mod exits;
mod identity;
mod ignored;
mod maintenance;
mod payment;
mod run;
mod settings;
mod vpn;

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, bail};
use clap::{Args, Parser, Subcommand};
use exits::{Alone, Kind};
use identity::{Sign, bonding_information, node_details};
use nym_program::Common;
use run::Run;
use serde_json::{Value, json};
use settings::Settings;

/// What a command lacks; each has an exit code of its own.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Missing {
    #[error("there is no node in {}: `nym-node run` makes one, --id or --folder name another", .0.display())]
    Node(PathBuf),
    #[error(
        "packets could go nowhere: name the network with --config-env-file or its nym-apis with --nym-api-urls, or say \
         --local for a test network"
    )]
    Network,
    #[error("an exit needs a policy: give --exit-policy FILE, --upstream-exit-policy-url URL or --open-proxy")]
    ExitPolicy,
}

/// A node of the mixnet.
#[derive(Debug, Parser)]
#[command(name = "nym-node", version, arg_required_else_help = true)]
pub(crate) struct Cli {
    /// The network's env file: it names the nym-apis that a new node asks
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
    /// Serve until a signal; the first start makes keys and a configuration, and says how to bond the node
    Run(Box<Run>),
    /// Be only an exit for SOCKS clients, at any gateway: no bond, no open port
    NetworkRequester(Box<Alone>),
    /// Be only an exit for IP packets, at any gateway: no bond, no open port
    IpPacketRouter(Box<Alone>),
    /// What is needed to bond this node
    BondingInformation(Instance),
    /// Keys, roles and the operator's words, as JSON
    NodeDetails(Instance),
    /// Sign with the node's identity
    Sign(Sign),
    /// Check clock, addresses, ports, bond, and whether the network lists this node
    Doctor(Instance),
    /// Tell the monitors that this node will be away from now on, so that it costs no score; twice in seven days
    Maintenance {
        #[command(flatten)]
        instance: Instance,
        /// For how long
        #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u8).range(1..=30))]
        minutes: u8,
    },
    /// The OpenAPI document of the HTTP interface
    Openapi,
    /// What this program was built from
    BuildInfo,
}

/// Which node.
#[derive(Clone, Debug, Args)]
struct Instance {
    /// The node's name: its files are in ~/.nym/nym-nodes/NAME
    #[arg(long, env = "NYMNODE_ID", default_value = "default-nym-node", value_name = "NAME")]
    id: String,
    /// The node's folder, instead of the one that its name gives
    #[arg(long, env = "NYMNODE_FOLDER", value_name = "DIR", conflicts_with = "config_file")]
    folder: Option<PathBuf>,
    /// Its configuration, `config/config.toml` in its folder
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
            Command::BondingInformation(instance) => bonding_information(&instance, env_file.as_deref(), output)?,
            Command::NodeDetails(instance) => print_document(node_details(&instance)?),
            Command::Sign(sign) => print_document(sign.run()?),
            Command::Doctor(instance) => return doctor::check_up(&instance, output).await,
            Command::Maintenance { instance, minutes } => {
                maintenance::announce(&instance, env_file.as_deref(), minutes, output).await?;
            }
            Command::Openapi => print_document(serde_json::from_str(&nym_node::openapi_json())?),
            Command::BuildInfo => {
                let (name, version) = (env!("CARGO_PKG_NAME"), env!("CARGO_PKG_VERSION"));
                let text = format!("{name} {version}, compatible with release {}", nym_node::COMPATIBLE_RELEASE);
                output.print(text, &json!({ "binary_name": name, "build_version": version }));
            }
        }
        Ok(ExitCode::SUCCESS)
    }
}

impl Instance {
    fn folder(&self) -> anyhow::Result<PathBuf> {
        if let Some(folder) = &self.folder {
            return Ok(std::path::absolute(folder)?);
        }
        if let Some(file) = &self.config_file {
            let file = std::path::absolute(file)?;
            return match file.parent().and_then(|config| config.parent()) {
                Some(folder) if file.ends_with("config/config.toml") => Ok(folder.to_owned()),
                _ => {
                    bail!("a node's configuration is config/config.toml in its folder: name that folder with --folder")
                }
            };
        }
        let home = std::env::home_dir().context("there is no home folder: name the node's with --folder")?;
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
