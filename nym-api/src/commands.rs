//! Arguments of the program (`docs/protocol/nym-api.md` §1.2): arguments win over the environment, the environment over
//! the file.

#![allow(clippy::print_stdout, reason = "this is what the commands are for")]

mod epochs;
mod score;
mod settings;
mod upkeep;

use std::io::IsTerminal;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::bail;
use clap::{Args, Parser, Subcommand};
use nym_api::config::{Config, ConfigError, Secret, default_folder};
use nym_api::dkg::doctor::{CheckResult, Checkup, check_up};
use nym_api::dkg::{Reader, Store, status};
use nym_api::{Service, identity, instance, node, openapi_json};
use nym_api_requests::scores::MonitorId;
use nym_network::{ChainDetails, Network, NetworkChoice, NetworkError};
use nyxd_client::Signer;
use settings::Settings;
use tracing_subscriber::EnvFilter;
use upkeep::IdentityCommand;

/// The variable that the account's words come from where no file shall hold them.
const MNEMONIC: &str = "NYMAPI_MNEMONIC_ARG";

/// Where `init` puts `/metrics` unless told otherwise: not where everybody can read them.
const METRICS_ADDRESS: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 8001);

/// The quorum service of a Nym network.
#[derive(Debug, Parser)]
#[command(name = "nym-api", version, arg_required_else_help = true)]
pub(crate) struct Cli {
    /// The network's env file
    #[arg(short, long, global = true, env = "NYMAPI_CONFIG_ENV_FILE_ARG", value_name = "FILE")]
    config_env_file: Option<PathBuf>,
    /// Kept for scripts of earlier releases; there is no banner
    #[arg(long, global = true, hide = true)]
    no_banner: bool,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Write a configuration, an identity and a database
    Init(Init),
    /// Serve until a signal
    Run(Run),
    /// Show or change the configuration
    Config {
        #[command(subcommand)]
        command: ConfigCommand,
    },
    /// Check clock, balance, membership, reachability and versions before a key generation
    Doctor(Instance),
    /// Key generations
    Dkg {
        #[command(subcommand)]
        command: DkgCommand,
    },
    /// Recompute a node's score from the monitors' signed reports; needs no account
    Score(score::Score),
    /// What each node was paid for an epoch, beside what its score gives; needs no account
    Rewards(epochs::Rewards),
    /// Repeat the rewards of an epoch and the choice of roles at its end; needs no account
    Epoch(epochs::Epoch),
    /// Copy everything that this signer is to a new folder; it may be running
    Backup {
        #[command(flatten)]
        instance: Instance,
        /// Where to: empty, or not there yet
        backup: PathBuf,
    },
    /// Make a signer of a copy
    Restore {
        #[command(flatten)]
        instance: Instance,
        /// What `nym-api backup` has written
        backup: PathBuf,
    },
    /// The key that other signers know this one by
    Identity {
        #[command(subcommand)]
        command: IdentityCommand,
    },
    /// Hand this signer's place to another account, which votes in the group already
    Transfer {
        #[command(flatten)]
        instance: Instance,
        /// Who gets it
        #[arg(long, value_name = "ADDRESS")]
        to: String,
    },
    /// The OpenAPI document
    Openapi,
    /// What this program was built from
    BuildInfo {
        /// `text` or `json`
        #[arg(long, default_value = "text")]
        output: String,
    },
}

#[derive(Debug, Subcommand)]
enum ConfigCommand {
    /// Print the configuration without its secrets
    Show(Instance),
    /// Check it
    Check(Instance),
}

#[derive(Debug, Subcommand)]
enum DkgCommand {
    /// How far every signer has come
    Status {
        #[command(flatten)]
        instance: Instance,
        /// Show every change
        #[arg(long)]
        watch: bool,
        /// One JSON object per line
        #[arg(long)]
        json: bool,
    },
}

#[derive(Debug, Args)]
struct Instance {
    /// Which configuration
    #[arg(long, env = "NYMAPI_ID_ARG", default_value = "default")]
    id: String,
    /// Folder of the instance instead of ~/.nym/nym-api/<ID>
    #[arg(long, env = "NYMAPI_FOLDER", value_name = "DIR")]
    folder: Option<PathBuf>,
}

impl Instance {
    fn folder(&self) -> PathBuf {
        self.folder.clone().unwrap_or_else(|| default_folder(&self.id))
    }

    fn file(&self) -> PathBuf {
        instance::config_file(&self.folder())
    }

    /// The configuration with the account's words, wherever those come from.
    fn load(&self) -> Result<Config, ConfigError> {
        let mut config = Config::load(&self.file())?;
        config.base.mnemonic = std::env::var(MNEMONIC).ok().map(Secret::new).or(config.base.mnemonic.take());
        Ok(config)
    }
}

#[derive(Debug, Args)]
struct Init {
    #[command(flatten)]
    instance: Instance,
    /// Sign ticketbooks and take part in key generations
    #[arg(long, alias = "enable-coconut", alias = "enable_coconut", env = "NYMAPI_ENABLE_ZK_NYM_ARG")]
    enable_zk_nym: bool,
    #[command(flatten)]
    settings: Settings,
}

#[derive(Debug, Args)]
struct Run {
    #[command(flatten)]
    instance: Instance,
    /// Sign ticketbooks and take part in key generations
    #[arg(long, alias = "enable-coconut", alias = "enable_coconut", env = "NYMAPI_ENABLE_ZK_NYM_ARG")]
    enable_zk_nym: Option<bool>,
    /// End when standard input does too: a program that starts this one and keeps a pipe to it takes it along, even when
    /// it is killed
    #[arg(long)]
    until_stdin_ends: bool,
    #[command(flatten)]
    settings: Settings,
}

impl Cli {
    pub(crate) async fn run(self) -> anyhow::Result<ExitCode> {
        let env_file = self.config_env_file;
        match self.command {
            Command::Init(init) => init.run(),
            Command::Run(run) => run.run(env_file).await,
            Command::Config { command: ConfigCommand::Show(instance) } => show(&instance),
            Command::Config { command: ConfigCommand::Check(instance) } => {
                let config = instance.load()?;
                config.check()?;
                if let Some(words) = &config.base.mnemonic {
                    Signer::from_mnemonic(words.expose(), 0, &ChainDetails::nyx().bech32_account_prefix)?;
                }
                println!("the configuration is complete");
                Ok(ExitCode::SUCCESS)
            }
            Command::Doctor(instance) => doctor(&instance, env_file).await,
            Command::Dkg { command: DkgCommand::Status { instance, watch, json } } => {
                dkg_status(&instance, env_file, watch, json).await
            }
            Command::Score(score) => score.run(&epochs::published(env_file).await?).await,
            Command::Rewards(rewards) => rewards.run(env_file).await,
            Command::Epoch(epoch) => epoch.run(env_file).await,
            Command::Backup { instance, backup } => upkeep::backup(&instance, &backup).await,
            Command::Restore { instance, backup } => upkeep::restore(&instance, &backup).await,
            Command::Identity { command } => command.run(env_file).await,
            Command::Transfer { instance, to } => upkeep::transfer(&instance, env_file, &to).await,
            Command::Openapi => {
                println!("{}", openapi_json());
                Ok(ExitCode::SUCCESS)
            }
            Command::BuildInfo { output } => build_info(&output),
        }
    }
}

impl Init {
    fn run(self) -> anyhow::Result<ExitCode> {
        let path = self.instance.file();
        if path.exists() {
            return Err(ConfigError::Exists { path }.into());
        }
        // With relative paths it would be another signer in every working directory.
        let mut config = Config::in_folder(&self.instance.id, &std::path::absolute(self.instance.folder())?);
        config.base.metrics_address = Some(METRICS_ADDRESS);
        self.settings.apply(&mut config);
        config.ecash_signer.enabled = self.enable_zk_nym;
        config.check_settings()?;
        let identity = identity::load_or_create(&config.base.storage_paths)?;
        config.store(&path)?;
        println!("wrote {}", path.display());
        println!("identity {}", bs58::encode(identity.verifying_key().as_bytes()).into_string());
        Ok(ExitCode::SUCCESS)
    }
}

impl Run {
    async fn run(self, env_file: Option<PathBuf>) -> anyhow::Result<ExitCode> {
        let path = self.instance.file();
        if !path.exists() {
            bail!("there is no {}: run `nym-api init` first, or name --id or --folder", path.display());
        }
        let mut config = Config::load(&path)?;
        self.settings.apply(&mut config);
        if let Some(enabled) = self.enable_zk_nym {
            config.ecash_signer.enabled = enabled;
        }
        let network = network(env_file)?;
        let config = node::settle(config, &network, node::START_PATIENCE).await;
        let handle = Service::start(config, &network).await?;
        tracing::info!(address = %handle.address(), identity = handle.identity(), "started");
        if self.until_stdin_ends {
            tokio::select! {
                signalled = wait_for_a_signal() => signalled?,
                () = end_of_stdin() => {}
            }
        } else {
            wait_for_a_signal().await?;
        }
        tracing::info!("stopping");
        handle.stop().await;
        Ok(ExitCode::SUCCESS)
    }
}

fn show(instance: &Instance) -> anyhow::Result<ExitCode> {
    let mut config = Config::load(&instance.file())?;
    config.base.mnemonic = config.base.mnemonic.map(|_| Secret::new("…"));
    config.base.utility_routes_bearer = config.base.utility_routes_bearer.map(|_| Secret::new("…"));
    print!("{}", toml::to_string(&config)?);
    Ok(ExitCode::SUCCESS)
}

async fn doctor(instance: &Instance, env_file: Option<PathBuf>) -> anyhow::Result<ExitCode> {
    let config = instance.load()?;
    config.check()?;
    let network = network(env_file)?;
    let config = node::settle(config, &network, Duration::ZERO).await;
    let (queries, second) = (node::connect(&config, &network)?, node::connect_second(&config, &network)?);
    let Some(mnemonic) = &config.base.mnemonic else { bail!("a signer needs an account: set base.mnemonic") };
    let account = Signer::from_mnemonic(mnemonic.expose(), 0, queries.prefix())?.address().clone();
    let database = &config.node_status_api.storage_paths.database_path;
    let key = identity::open(&config.base.storage_paths, database)?.verifying_key();
    let checkup = Checkup {
        dkg_contract: node::dkg_contract(&network)?,
        account: account.clone(),
        identity: key,
        announce_address: config.ecash_signer.announce_address.clone(),
        minimum_balance: config.ecash_signer.debug.minimum_balance.into(),
        chain_time: config.base.chain_time,
    };
    let http = nym_api_requests::client::http_client(Duration::from_secs(10))?;
    let mut checks = vec![node::check(&queries, second.as_ref()).await];
    // Who only pays shall not be advised to join the quorum.
    if config.ecash_signer.enabled || !config.validator_rewarder.enabled {
        checks.push(identity::check(&queries, &checkup.dkg_contract, &account, &key).await);
        checks.extend(check_up(&queries, &http, &checkup).await);
    }
    if config.network_monitor.enabled {
        checks.push(score::check(&config, &queries, &network, MonitorId(key.to_bytes())).await);
    }
    checks.extend(nym_api::epochs::check(&queries, &network, &account, config.rewarding.enabled).await);
    if config.validator_rewarder.enabled {
        checks.push(nym_api::validator_rewarder::check(&config, &queries, &account).await);
    }
    checks.iter().for_each(|check| println!("{check}"));
    let bad = checks.iter().any(|check| check.result == CheckResult::Bad);
    Ok(if bad { ExitCode::FAILURE } else { ExitCode::SUCCESS })
}

async fn dkg_status(
    instance: &Instance,
    env_file: Option<PathBuf>,
    watch: bool,
    json: bool,
) -> anyhow::Result<ExitCode> {
    let network = network(env_file)?;
    let config = Config::load(&instance.file()).unwrap_or_default();
    let config = node::settle(config, &network, Duration::ZERO).await;
    let ledger = Arc::new(node::connect(&config, &network)?);
    let records = config.dkg_folder();
    let records = records.exists().then(|| Store::at(&records));
    let every = watch.then_some(Duration::from_secs(1));
    let reader = Reader::new(ledger, node::dkg_contract(&network)?, config.ecash_signer.debug.dkg_format_1);
    status::show(reader, records.as_ref(), every, json, &mut std::io::stdout()).await?;
    Ok(ExitCode::SUCCESS)
}

fn build_info(output: &str) -> anyhow::Result<ExitCode> {
    let (name, version) = (env!("CARGO_PKG_NAME"), env!("CARGO_PKG_VERSION"));
    match output {
        "json" => println!("{}", serde_json::json!({ "binary_name": name, "build_version": version })),
        "text" => println!("{name} {version}"),
        other => bail!("unknown output {other:?}: choose text or json"),
    }
    Ok(ExitCode::SUCCESS)
}

fn network(env_file: Option<PathBuf>) -> anyhow::Result<Network> {
    let choice = NetworkChoice { env_file, ..NetworkChoice::default() };
    match choice.resolve(&std::env::vars().collect()) {
        Err(NetworkError::NotChosen) => {
            bail!("no network was named: pass its env file with --config-env-file, or set NYMAPI_CONFIG_ENV_FILE_ARG")
        }
        network => Ok(network?),
    }
}

async fn wait_for_a_signal() -> anyhow::Result<()> {
    #[cfg(unix)]
    {
        use tokio::signal::unix::{SignalKind, signal};
        let mut terminate = signal(SignalKind::terminate())?;
        tokio::select! {
            interrupted = tokio::signal::ctrl_c() => interrupted?,
            _ = terminate.recv() => {}
        }
    }
    #[cfg(not(unix))]
    tokio::signal::ctrl_c().await?;
    Ok(())
}

/// Returns when nothing more can come from standard input. What comes is not looked at.
async fn end_of_stdin() {
    let (sender, ended) = tokio::sync::oneshot::channel();
    // A thread that nobody waits for: a task that reads would hold up the end of the runtime.
    std::thread::spawn(move || {
        let _ = std::io::copy(&mut std::io::stdin().lock(), &mut std::io::sink());
        let _ = sender.send(());
    });
    let _ = ended.await;
}

/// To standard error: text for people, JSON for collectors. `RUST_LOG` chooses what.
pub(crate) fn start_logging() {
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new("info,sqlx=warn"));
    let builder = tracing_subscriber::fmt().with_env_filter(filter).with_writer(std::io::stderr);
    if std::io::stderr().is_terminal() {
        builder.init();
    } else {
        builder.json().init();
    }
}
