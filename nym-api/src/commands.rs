//! Arguments of the program (`docs/protocol/nym-api.md` §1.2): arguments win over the environment, the environment over
//! the file.

mod doctor;
mod epochs;
mod failure;
mod help;
mod score;
mod settings;
mod start;
mod start_checks;
mod upkeep;
mod upstream;

use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use clap::{Args, Parser, Subcommand};
use failure::Missing;
pub(crate) use failure::exit_of;
use nym_api::config::{Config, Options, Secret, default_folder};
use nym_api::dkg::{Reader, Store, status};
use nym_api::{QuorumKind, instance, node, openapi_json};
use nym_api_requests::directory::BuildInformation;
use nym_network::ChainDetails;
use nym_program::{COMMIT, Common, Format, VERSION};
use nym_server::{OwnerGuard, SERVER_PARTS};
use nyxd_client::AccountKey;
use serde_json::json;
use start::{Init, Run};
use start_checks::network;
use upkeep::IdentityCommand;

/// The variable that the account's words come from where no file shall hold them.
const MNEMONIC: &str = "NYMAPI_MNEMONIC_ARG";

/// Serve a Nym network's node directory and, as a signer, issue and verify tickets.
#[derive(Debug, Parser)]
#[command(name = "nym-api", version = VERSION, arg_required_else_help = true, mut_subcommands(help::arrange))]
pub(crate) struct Cli {
    /// Network env file; `init` saves its path in the configuration
    #[arg(short, long, global = true, env = "NYMAPI_CONFIG_ENV_FILE_ARG", value_name = "FILE")]
    config_env_file: Option<PathBuf>,
    /// Upstream's; there is no banner
    #[arg(long, global = true, hide = true)]
    no_banner: bool,
    #[command(flatten)]
    pub(crate) common: Common,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Create a configuration and an identity key
    Init(Init),
    /// Run the service until interrupted
    #[command(after_help = "/swagger describes the routes, /health answers probes, /metrics is for Prometheus.")]
    Run(Run),
    /// Show or check the configuration
    Config {
        #[command(subcommand)]
        command: ConfigCommand,
    },
    /// Check the process, disk, keys, address, RPC node, clock, balance, membership and contract versions
    Doctor(Instance),
    /// Inspect distributed key generation (DKG)
    Dkg {
        #[command(subcommand)]
        command: DkgCommand,
    },
    /// Recompute a node's score from the monitors' signed reports; needs no account
    Score(score::Score),
    /// Compare each node's reward for an epoch with the recomputed amount; needs no account
    Rewards(epochs::Rewards),
    /// Verify an epoch's rewards and the role assignment that followed; needs no account
    Epoch(epochs::Epoch),
    /// Back up the configuration, keys, databases and records; safe while the signer is running
    Backup {
        #[command(flatten)]
        instance: Instance,
        /// Destination directory; must be empty or not exist
        backup: PathBuf,
    },
    /// Restore a signer from a backup
    Restore(upkeep::Restore),
    /// Manage the Ed25519 identity key that authenticates this signer
    Identity {
        #[command(subcommand)]
        command: IdentityCommand,
    },
    /// Transfer this signer's quorum seat to another account
    Transfer {
        #[command(flatten)]
        instance: Instance,
        /// Receiving account; must already be a voting member of the group
        #[arg(long, value_name = "ADDRESS")]
        to: String,
    },
    /// Work in a quorum with upstream's signers or contracts, or go back to upstream's program
    Upstream {
        #[command(subcommand)]
        command: upstream::Command,
    },
    /// Print the OpenAPI document
    Openapi,
    /// Print the version and commit
    BuildInfo,
}

#[derive(Debug, Subcommand)]
enum ConfigCommand {
    /// Print the configuration without its secrets
    Show(Instance),
    /// Validate the configuration
    Check(Instance),
}

#[derive(Debug, Subcommand)]
enum DkgCommand {
    /// Show the DKG phase and each signer's progress
    Status {
        #[command(flatten)]
        instance: Instance,
        /// Keep running and print every change
        #[arg(long)]
        watch: bool,
    },
}

#[derive(Debug, Args)]
struct Instance {
    /// Instance name
    #[arg(long, env = "NYMAPI_ID_ARG", default_value = "default")]
    id: String,
    /// Instance directory [default: ~/.nym/nym-api/<ID>]
    #[arg(long, env = "NYMAPI_FOLDER", value_name = "DIR")]
    folder: Option<PathBuf>,
    #[arg(skip)]
    owner: OnceLock<OwnerGuard>,
}

impl Instance {
    /// Every command finds its files through this, so none leaves files of root's there.
    fn folder(&self) -> PathBuf {
        let folder = self.folder.clone().unwrap_or_else(|| default_folder(&self.id));
        self.owner.get_or_init(|| OwnerGuard::new(&folder, &SERVER_PARTS));
        folder
    }

    fn file(&self) -> PathBuf {
        instance::config_file(&self.folder())
    }

    /// The configuration with the account's words, wherever those come from.
    async fn load(&self) -> anyhow::Result<Config> {
        start_checks::load(&self.folder()).await
    }
}

impl Cli {
    pub(crate) async fn run(self) -> anyhow::Result<ExitCode> {
        match self.command {
            Command::Run(_) => self.common.start_service_log("info,sqlx=warn"),
            _ => self.common.start_log("warn"),
        }
        let (env_file, output) = (self.config_env_file, self.common.output);
        // The variable is meant for all commands.
        let is_typed = env_file.is_some() && std::env::var_os("NYMAPI_CONFIG_ENV_FILE_ARG").is_none();
        if is_typed && !self.command.uses_env_file() {
            tracing::warn!("this command does not use --config-env-file");
        }
        match self.command {
            Command::Init(init) => init.run(env_file, output).await,
            Command::Run(run) => run.run(env_file).await,
            Command::Config { command: ConfigCommand::Show(instance) } => show(&instance, output).await,
            Command::Config { command: ConfigCommand::Check(instance) } => check(&instance, env_file, output).await,
            Command::Doctor(instance) => doctor::run(&instance, env_file, output).await,
            Command::Dkg { command: DkgCommand::Status { instance, watch } } => {
                dkg_status(&instance, env_file, watch, output == Format::Json).await
            }
            Command::Score(score) => score.run(&epochs::published(env_file).await?, output).await,
            Command::Rewards(rewards) => rewards.run(env_file, output).await,
            Command::Epoch(epoch) => epoch.run(env_file, output).await,
            Command::Backup { instance, backup } => upkeep::backup(&instance, &backup, output).await,
            Command::Restore(restore) => restore.run(output).await,
            Command::Identity { command } => command.run(env_file, output).await,
            Command::Transfer { instance, to } => upkeep::transfer(&instance, env_file, &to, output).await,
            Command::Upstream { command } => command.run(output).await,
            Command::Openapi => {
                let document = openapi_json();
                output.print(&document, &serde_json::from_str(&document)?);
                Ok(ExitCode::SUCCESS)
            }
            Command::BuildInfo => {
                let (name, version) = (env!("CARGO_PKG_NAME"), env!("CARGO_PKG_VERSION"));
                let json =
                    json!(BuildInformation { commit_sha: COMMIT.to_owned(), ..BuildInformation::new(name, version) });
                output.print(format!("{name} {VERSION}"), &json);
                Ok(ExitCode::SUCCESS)
            }
        }
    }
}

impl Command {
    fn uses_env_file(&self) -> bool {
        !matches!(
            self,
            Self::Config { command: ConfigCommand::Show(_) }
                | Self::Backup { .. }
                | Self::Restore(_)
                | Self::Upstream { .. }
                | Self::Openapi
                | Self::BuildInfo
        )
    }
}

async fn show(instance: &Instance, output: Format) -> anyhow::Result<ExitCode> {
    let mut config = instance.load().await?;
    config.base.mnemonic = config.base.mnemonic.map(|_| Secret::new("…"));
    config.base.utility_routes_bearer = config.base.utility_routes_bearer.map(|_| Secret::new("…"));
    output.print(toml::to_string(&config)?.trim_end(), &serde_json::to_value(&config)?);
    Ok(ExitCode::SUCCESS)
}

async fn check(instance: &Instance, env_file: Option<PathBuf>, output: Format) -> anyhow::Result<ExitCode> {
    let config = instance.load().await?;
    config.check()?;
    check_words(&config)?;
    Options::load(&config)?.history.check()?;
    let mut text = "the configuration is complete".to_owned();
    match config.ecash_signer.enabled.then(|| network(env_file, &config)) {
        None => {}
        // Before the first start, only the arguments of `run` may name it.
        Some(Err(error)) if error.is::<Missing>() => text += "; to check its RPC node too, pass --config-env-file",
        Some(network) => {
            let network = network?;
            node::require_trusted(&node::settle(config, &network, Duration::ZERO).await, &network)?;
        }
    }
    output.print(text, &json!({ "ok": true }));
    Ok(ExitCode::SUCCESS)
}

fn check_words(config: &Config) -> anyhow::Result<()> {
    if let Some(words) = &config.base.mnemonic {
        AccountKey::from_mnemonic(words.expose(), 0, &ChainDetails::nyx().bech32_account_prefix)?;
    }
    Ok(())
}

async fn dkg_status(
    instance: &Instance,
    env_file: Option<PathBuf>,
    watch: bool,
    json: bool,
) -> anyhow::Result<ExitCode> {
    // Anybody may look, also who is no signer.
    let config =
        if instance.folder.is_some() || instance.file().exists() { instance.load().await? } else { Config::default() };
    let network = network(env_file, &config)?;
    let config = node::settle(config, &network, Duration::ZERO).await;
    let ledger = QuorumKind::ledger(&config, &network, Arc::new(node::connect(&config, &network)?))?;
    let records = config.dkg_folder();
    let records = records.exists().then(|| Store::at(&records));
    let every = watch.then_some(Duration::from_secs(1));
    let reader = Reader::new(ledger, node::dkg_contract(&network)?, config.ecash_signer.debug.dkg_format_1);
    let prefix = &network.details.chain_details.bech32_account_prefix;
    let key = config.base.mnemonic.as_ref().and_then(|words| AccountKey::from_mnemonic(words.expose(), 0, prefix).ok());
    let own = key.map(|key| key.address().to_string());
    status::show(own.as_deref(), reader, records.as_ref(), every, json, &mut std::io::stdout()).await?;
    Ok(ExitCode::SUCCESS)
}
