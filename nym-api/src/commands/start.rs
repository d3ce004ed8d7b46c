//! `init` and `run`. Each makes its [`Plan`] before it writes anything.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::bail;
use clap::Args;
use nym_api::config::{Config, ConfigError, MonitorPurchases, Options, Secret, ShareBackup};
use nym_api::{Service, health, identity, instance, node};
use nym_files::Kind;
use nym_network::Network;
use nym_program::{Format, end_of_stdin, stop_signal};
use nym_server::keep_spare_space;
use serde_json::json;

use super::settings::{self, Settings};
use super::{Instance, check_words, start_checks, upkeep};

/// Where `init` puts `/metrics` unless told otherwise. There it needs no token.
const METRICS_ADDRESS: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 8001);

#[derive(Debug, Args)]
pub(super) struct Init {
    #[command(flatten)]
    instance: Instance,
    /// Sign ticketbooks and take part in distributed key generation
    #[arg(long, alias = "enable-coconut", alias = "enable_coconut", env = "NYMAPI_ENABLE_ZK_NYM_ARG")]
    enable_zk_nym: bool,
    /// File with the account's mnemonic, or - for standard input; the mnemonic is stored in config.toml
    #[arg(long, value_name = "FILE", conflicts_with = "mnemonic")]
    mnemonic_file: Option<PathBuf>,
    /// Most that the monitor may spend on ticketbooks in a day; a bare number is in unym, and 0 buys none [default: 150000000]
    #[arg(long, value_name = "AMOUNT")]
    monitor_daily_limit: Option<settings::Amount>,
    #[command(flatten)]
    settings: Settings,
}

#[derive(Debug, Args)]
pub(super) struct Run {
    #[command(flatten)]
    instance: Instance,
    /// Sign ticketbooks and take part in distributed key generation
    #[arg(long, alias = "enable-coconut", alias = "enable_coconut", env = "NYMAPI_ENABLE_ZK_NYM_ARG")]
    enable_zk_nym: Option<bool>,
    /// Exit when standard input closes, so that the service stops with a parent process that holds a pipe to it, even if
    /// the parent is killed
    #[arg(long)]
    until_stdin_ends: bool,
    #[command(flatten)]
    settings: Settings,
}

/// What the folder has.
enum Stored {
    /// The defaults of a new instance, and the options that may have been prepared for it.
    Nothing(Config, Options),
    Instance(Config, Options),
}

/// What is written.
#[derive(Debug, PartialEq, Eq)]
enum Action {
    /// The identity, the configuration and the options.
    Create,
    /// The share backup's folder, which is the one argument of `run` that is saved.
    Update,
    /// Nothing: the arguments count for this start only.
    Run,
}

/// The checked settings of a start.
#[derive(Debug)]
struct Plan {
    action: Action,
    config: Config,
    options: Options,
}

impl Plan {
    /// Applies the arguments to what is stored, or refuses them. It does no I/O.
    fn new(stored: Stored, arguments: Settings, signs: Option<bool>) -> anyhow::Result<Self> {
        let (action, mut config, mut options) = match stored {
            Stored::Nothing(config, options) => (Action::Create, config, options),
            Stored::Instance(config, options) if arguments.share_backup.is_some() => (Action::Update, config, options),
            Stored::Instance(config, options) => (Action::Run, config, options),
        };
        arguments.apply_options(&mut options)?;
        arguments.apply(&mut config);
        config.ecash_signer.enabled = signs.unwrap_or(config.ecash_signer.enabled);
        // A new signer may get its mnemonic only when it runs.
        if action == Action::Create { config.check_settings() } else { config.check() }?;
        check_words(&config)?;
        Ok(Self { action, config, options })
    }

    fn store_share_backup(&self) -> Result<(), ConfigError> {
        match &self.options.share_backup.folder {
            Some(folder) if self.action != Action::Run => ShareBackup::store(&self.config, folder),
            _ => Ok(()),
        }
    }
}

impl Init {
    pub(super) async fn run(self, env_file: Option<PathBuf>, output: Format) -> anyhow::Result<ExitCode> {
        let path = self.instance.file();
        start_checks::undo_restore(&self.instance.folder())?;
        instance::check_config_format(&path)?;
        if path.exists() {
            return Err(ConfigError::Exists { path }.into());
        }
        // With relative paths it would be another signer in every working directory.
        let mut config = Config::in_folder(&self.instance.id, &std::path::absolute(self.instance.folder())?);
        config.base.metrics_address = Some(METRICS_ADDRESS);
        if let Some(file) = &self.mnemonic_file {
            let words = Kind::Mnemonic.read_text_or_stdin(file).map_err(nym_files::failed("read", file));
            config.base.mnemonic = Some(Secret::new(words.map_err(ConfigError::File)?.trim()));
        }
        let options = Options::load(&config)?;
        let mut plan = Plan::new(Stored::Nothing(config, options), self.settings, Some(self.enable_zk_nym))?;
        let network = env_file.as_deref().map(Network::read_env_file).transpose()?;
        if let Some(file) = env_file {
            plan.config.base.network_env_file = std::path::absolute(file)?;
        }
        let config = &plan.config;
        instance::check_formats(config).await?;

        let identity = identity::load_or_create(&config.base.storage_paths)?;
        let limit = self.monitor_daily_limit.map_or(MonitorPurchases::USUAL_DAILY_LIMIT, settings::Amount::units);
        MonitorPurchases::with_daily_limit(limit).store(config)?;
        plan.options.history.store(config)?;
        plan.store_share_backup()?;
        config.store(&path)?;
        start_checks::record(&self.instance.folder(), config, network.as_ref());
        let path = path.to_string_lossy();
        let identity = upkeep::words(&identity);
        output.print(format!("wrote {path}\nidentity {identity}"), &json!({ "config": path, "identity": identity }));
        Ok(ExitCode::SUCCESS)
    }
}

impl Run {
    pub(super) async fn run(self, env_file: Option<PathBuf>) -> anyhow::Result<ExitCode> {
        let folder = self.instance.folder();
        start_checks::before_start(&folder).await?;
        let config = self.instance.load().await?;
        let options = Options::load(&config)?;
        let plan = Plan::new(Stored::Instance(config, options), self.settings, self.enable_zk_nym)?;
        let network = start_checks::network(env_file, &plan.config)?;

        plan.store_share_backup()?;
        nym_server::open_files::raise(health::OPEN_FILES);
        let config = node::settle(plan.config, &network, node::START_PATIENCE).await;
        node::require_trusted(&config, &network)?;
        let handle = Service::start_with(config.clone(), plan.options, &network).await?;
        let stop = stop_signal()?;
        config.record_relative_paths(&self.instance.file());
        start_checks::record(&folder, &config, Some(&network));
        keep_spare_space(&folder.join("data"));
        tracing::info!(address = %handle.address(), identity = handle.identity(), "started");
        let failure = tokio::select! {
            () = stop => None,
            () = end_of_stdin(), if self.until_stdin_ends => None,
            failure = handle.failed() => Some(failure),
        };
        tracing::info!("stopping");
        handle.stop().await;
        match failure {
            Some(failure) => bail!("{failure}, so this nym-api has stopped: its log says why"),
            None => Ok(ExitCode::SUCCESS),
        }
    }
}
