//! One signer: a service in this process, or a `nym-api` process of its own.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::Duration;

use ed25519_dalek::{SigningKey, VerifyingKey};
use nym_api::config::HistorySettings;
use nym_api::{Config, Handle, Secret, Service, identity, instance};
use nym_api_requests::NymApiClient;
use nym_epochs::scores::{MonitorId, Report, ReportBody};
use nym_net::Route;
use tokio::time::Instant;
use url::Url;

use crate::accounts::Account;
use crate::error::LocalnetError;
use crate::process::{Process, beside};
use crate::setup::Setup;

/// Its configuration in its home.
const CONFIG: &str = "config/config.toml";
/// How often signers look at the chain: a localnet should not make anybody wait.
const SIGNERS_LOOK: Duration = Duration::from_millis(300);
/// How long a program may take until it answers.
const START_PATIENCE: Duration = Duration::from_secs(60);
/// The pause between two questions whether it answers.
const LOOK: Duration = Duration::from_millis(50);

/// A signer with a home of its own. It can be stopped and started again.
pub struct LocalSigner {
    /// Its account, the member of the group; the role is its name, for instance `signer-1`.
    pub account: Account,
    /// Folder of its configuration, keys, database and log.
    pub home: PathBuf,
    url: Url,
    api: NymApiClient,
    identity: SigningKey,
    /// What the program is told about the network.
    env_file: PathBuf,
    /// The program that runs it; without one it runs in this process.
    program: Option<PathBuf>,
    running: Option<Running>,
}

enum Running {
    Here(Box<Handle>),
    Process(Process),
}

/// Gives every account a signer with a home under `folder`: writes its configuration and, the first time, an identity.
pub fn prepare(
    accounts: &[Account],
    setup: &Setup,
    folder: &Path,
    env_file: &Path,
) -> Result<Vec<LocalSigner>, LocalnetError> {
    let program = match &setup.nym_api {
        _ if !setup.processes => None,
        Some(program) => Some(program.clone()),
        None => Some(beside("nym-api")?),
    };
    let prepare_one = |(account, port): (&Account, u16)| {
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let url: Url = format!("http://{address}/").parse().expect("an address makes a URL");
        let home = std::path::absolute(folder.join(&account.role)).map_err(|error| failed(account, &error))?;
        let mut config = config(account, address, &url, &home, setup);
        config.base.network_env_file = std::path::absolute(env_file).map_err(|error| failed(account, &error))?;
        // As on a real network, a signer trusts its own node and does not prove every read against the anchor.
        config.base.local_validator.clone_from(&setup.node);
        config.store(&home.join(CONFIG)).map_err(|error| failed(account, &error))?;
        let share_backup = folder.join("share-backups").join(&account.role);
        nym_api::config::ShareBackup::store(&config, &share_backup).map_err(|error| failed(account, &error))?;
        // Without nodes there is no mixnet contract.
        if setup.node_count() > 0 && accounts.first().is_some_and(|first| first.role == account.role) {
            let mut history = HistorySettings::load(&config).map_err(|error| failed(account, &error))?;
            history.enabled = true;
            history.store(&config).map_err(|error| failed(account, &error))?;
        }
        // Nodes have new ports after a restart, and one that a user bonded may be gone: from the cache it would still get a role.
        let nodes = config.base.storage_paths.persistent_cache_directory.join("directory.json");
        if nodes.exists() {
            std::fs::remove_file(&nodes).map_err(|source| LocalnetError::Write { file: nodes, source })?;
        }
        let identity = identity::load_or_create(&config.base.storage_paths).map_err(|error| failed(account, &error))?;
        Ok(LocalSigner {
            account: account.clone(),
            home,
            api: NymApiClient::new(url.clone(), &Route::direct())?,
            url,
            identity,
            env_file: env_file.to_owned(),
            program: program.clone(),
            running: None,
        })
    };
    accounts.iter().zip(ports(setup.signer_port, accounts.len())?).map(prepare_one).collect()
}

/// Fails if a newer release has written the files of a signer under `folder`. Writes nothing.
pub async fn check_format(folder: &Path, name: &str) -> Result<(), LocalnetError> {
    let home = folder.join(name);
    let checked = async {
        instance::check_config_format(&home.join(CONFIG))?;
        instance::check_formats(&Config::in_folder(name, &home)).await
    };
    checked.await.map_err(|error| LocalnetError::Start { name: name.to_owned(), reason: error.to_string() })
}

impl LocalSigner {
    /// Its role, for instance `signer-1`.
    pub fn name(&self) -> &str {
        &self.account.role
    }

    /// Base URL of its API.
    pub fn url(&self) -> &Url {
        &self.url
    }

    /// A client of its API.
    pub fn api(&self) -> &NymApiClient {
        &self.api
    }

    /// The key that signs its lists of spent tickets.
    pub fn identity(&self) -> VerifyingKey {
        self.identity.verifying_key()
    }

    /// Signs a report that it has never measured, and offers it from its next start on. Returns the file.
    ///
    /// # Errors
    /// When nobody could read such a report, or it cannot be written.
    pub fn invent_report(&self, body: ReportBody) -> Result<PathBuf, LocalnetError> {
        let body = ReportBody { monitor: MonitorId(self.identity().to_bytes()), ..body };
        let report = Report::sign(body, &self.identity).map_err(|error| failed(&self.account, &error))?;
        let file = self.home.join("data/scores/reports").join(report.entry().file_name());
        nym_files::write_public(&file, &report.to_bytes())?;
        Ok(file)
    }

    /// Changes its configuration, by which it goes from its next start on.
    ///
    /// # Errors
    /// When the file cannot be read or written.
    pub fn configure(&self, change: impl FnOnce(&mut Config)) -> Result<(), LocalnetError> {
        let file = self.home.join(CONFIG);
        let mut config = Config::load(&file).map_err(|error| failed(&self.account, &error))?;
        change(&mut config);
        config.store(&file).map_err(|error| failed(&self.account, &error))
    }

    /// Starts it, if it does not run, and waits until it answers.
    ///
    /// # Errors
    /// When the program is missing, ends or stays silent.
    pub async fn start(&mut self) -> Result<(), LocalnetError> {
        self.launch().await?;
        let deadline = Instant::now() + START_PATIENCE;
        while self.api.signer_status().await.is_err() {
            let log = self.log();
            let reason = if let (Some(_), Some(process)) = (self.ended(), self.process()) {
                process.failure()
            } else if Instant::now() > deadline {
                format!("it does not answer after {} s; see its log {}", START_PATIENCE.as_secs(), log.display())
            } else {
                tokio::time::sleep(LOOK).await;
                continue;
            };
            return Err(failed(&self.account, &reason));
        }
        Ok(())
    }

    /// Starts it, if it does not run. A process may need a moment until it answers.
    ///
    /// # Errors
    /// As [`LocalSigner::start`].
    pub async fn launch(&mut self) -> Result<(), LocalnetError> {
        if self.running.is_some() {
            return Ok(());
        }
        self.running = Some(if let Some(command) = self.command() {
            Running::Process(Process::start_service(&command, &self.log())?)
        } else {
            let config = Config::load(&self.home.join(CONFIG)).map_err(|error| failed(&self.account, &error))?;
            let network = nym_network::Network::read_env_file(&self.env_file)?;
            Running::Here(Box::new(
                Service::start(config, &network).await.map_err(|error| failed(&self.account, &error))?,
            ))
        });
        Ok(())
    }

    /// Program and arguments, as somebody would type them to start it again; `None` in this process.
    pub fn command(&self) -> Option<Vec<String>> {
        let text = |path: &PathBuf| path.display().to_string();
        let arguments = ["--config-env-file", &text(&self.env_file), "run", "--folder", &text(&self.home)];
        let program = [text(self.program.as_ref()?)];
        Some(program.into_iter().chain(arguments.map(str::to_owned)).collect())
    }

    /// What it writes as a process.
    pub fn log(&self) -> PathBuf {
        self.home.join("nym-api.log")
    }

    /// Whether it was started and has not ended.
    pub fn is_running(&self) -> bool {
        self.running.is_some() && self.ended().is_none()
    }

    /// The process that it was started in: its own or this one.
    pub fn pid(&self) -> Option<u32> {
        self.running.as_ref().map(|_| self.process().map_or_else(std::process::id, Process::pid))
    }

    /// Its process, if it was started as one.
    pub fn process(&self) -> Option<&Process> {
        match &self.running {
            Some(Running::Process(process)) => Some(process),
            _ => None,
        }
    }

    /// How it ended, if it did so by itself. In this process, the end of one of its tasks counts.
    pub fn ended(&self) -> Option<String> {
        match self.running.as_ref()? {
            Running::Here(handle) => handle.failure().map(|failure| format!("failed: {failure}")),
            Running::Process(process) => process.ended(),
        }
    }

    /// Whether it signs with the keys of this epoch: after a start others have to confirm its database first.
    pub async fn serves_with(&self, epoch: u64) -> bool {
        let status = self.api.signer_status().await;
        status.is_ok_and(|status| status.body.has_signing_keys && status.body.dkg_ecash_epoch_id == epoch)
            && self.api.memory().await.is_ok_and(|memory| memory.is_confirmed)
    }

    /// Ends it; what it has to write is written. Returns whether it says that all went well.
    pub async fn stop(&mut self) -> bool {
        match self.running.take() {
            Some(Running::Here(handle)) => handle.stop().await,
            Some(Running::Process(process)) => return process.stop().await,
            None => {}
        }
        true
    }

    /// Ends its process at once, as a power cut does.
    pub async fn kill(&mut self) {
        if let Some(Running::Process(process)) = self.running.take() {
            process.kill().await;
        }
    }
}

fn failed(account: &Account, reason: &impl ToString) -> LocalnetError {
    LocalnetError::Start { name: account.role.clone(), reason: reason.to_string() }
}

fn config(account: &Account, address: SocketAddr, url: &Url, home: &Path, setup: &Setup) -> Config {
    let mut config = Config::in_folder(&account.role, home);
    config.base.bind_address = address;
    config.base.utility_routes_bearer = Some(Secret::new(crate::node::ACCESS_TOKEN));
    config.base.mnemonic = Some(Secret::new(account.mnemonic.to_string()));
    // The localnet moves the chain's clock.
    config.base.chain_time = true;
    config.base.explorer = true;
    config.network_monitor = crate::monitors::config(setup);
    // Nodes are on this machine.
    config.describe_cache.debug.allow_illegal_ips = true;
    config.ecash_signer.enabled = true;
    config.ecash_signer.announce_address = Some(url.clone());
    config.rewarding.enabled = setup.node_count() > 0;
    let interval = SIGNERS_LOOK * setup.polling_factor();
    config.rewarding.debug.epoch_polling_rate = interval;
    let debug = &mut config.ecash_signer.debug;
    // A ceremony waits for a look twice in each of its five phases.
    debug.dkg_contract_polling_rate = SIGNERS_LOOK / 2;
    debug.quorum_polling_rate = interval * 2;
    debug.dkg_stagger = SIGNERS_LOOK;
    // Every signer asks every other one, and checks signatures on the answers.
    debug.spent_tickets_polling_rate = interval * 3;
    debug.accept_payments_without_coin_index_proof = setup.compat_payments_without_coin_index_proof;
    config
}

/// One port a signer: in a row from `first`, or free ones for 0.
fn ports(first: u16, count: usize) -> Result<Vec<u16>, LocalnetError> {
    if first == 0 {
        return (0..count).map(|_| free_port()).collect();
    }
    let ports = (first..=u16::MAX).take(count).collect::<Vec<_>>();
    if let Some(port) = ports.iter().find(|port| TcpListener::bind((Ipv4Addr::LOCALHOST, **port)).is_err()) {
        return Err(LocalnetError::PortTaken(*port));
    }
    if ports.len() == count { Ok(ports) } else { Err(LocalnetError::Ports { first, count }) }
}

/// A port for a program that may be stopped and started again. Below those that the system gives to outgoing connections,
/// and from a range that no other localnet chooses from, so that neither takes it in between.
///
/// # Errors
/// When all that this process may choose from are taken.
pub fn free_port() -> Result<u16, LocalnetError> {
    const RANGES: u16 = 100;
    /// Ports of a range. It belongs to the process that listens at its first.
    const LENGTH: u16 = 120;
    static RANGE: OnceLock<Option<(u16, TcpListener)>> = OnceLock::new();
    static NEXT: AtomicU16 = AtomicU16::new(0);
    let listen = |port: u16| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok();
    let range = RANGE.get_or_init(|| {
        let own = u16::try_from(std::process::id() % u32::from(RANGES)).unwrap_or_default();
        let mut firsts = (own..own + RANGES).map(|range| 20_000 + range % RANGES * LENGTH);
        firsts.find_map(|first| Some((first, listen(first)?)))
    });
    let first = range.as_ref().ok_or(LocalnetError::NoPort)?.0;
    let mut ports = (0..LENGTH).map(|_| first + NEXT.fetch_add(1, Ordering::Relaxed) % LENGTH);
    ports.find(|port| listen(*port).is_some()).ok_or(LocalnetError::NoPort)
}
