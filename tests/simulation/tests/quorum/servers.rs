//! Signers, gateways and the credential proxy, started by the functions that their programs call.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use ed25519_dalek::{Signer as _, SigningKey};
use nym_api::config::ShareBackup;
use nym_api::keys::Generations;
use nym_api::metrics::Metrics;
use nym_api::{Config, Secret, Service, identity, instance};
use nym_node::{Mode, Node, NodeKeys};
use nyxd_client::mixnet::Bonding;
use parking_lot::Mutex;
use sqlx::sqlite::SqliteRow;
use sqlx::{AssertSqlSafe, Connection as _, FromRow, SqliteConnection};

use super::chain::{Account, FIRST_RPC_PORT, FUNDS};
use super::host::{Host, Internet, Program};
use super::schedule::Place;

pub const PROXY_URL: &str = "http://127.0.0.1:7000";
/// The stake of each node.
pub const PLEDGE: u128 = 100_000_000;

pub struct Signer {
    pub host: Host,
    pub account: Account,
    pub folder: PathBuf,
    /// Each with its time, the latest first.
    pub backups: Vec<(PathBuf, Duration)>,
    /// Those of its latest start.
    pub metrics: Arc<Mutex<Option<Metrics>>>,
    pub is_member: bool,
    /// It has left for good.
    pub is_dead: bool,
    port: u16,
}

pub struct Gateway {
    pub host: Host,
    /// Its owner and payee. The account on its server is empty.
    pub account: Account,
    pub endpoint: mixnet_rig::gateway::Endpoint,
    pub database: PathBuf,
}

pub struct Proxy {
    pub host: Host,
    pub account: Account,
    pub voucher: Arc<Mutex<Option<String>>>,
}

fn local(port: u16) -> SocketAddr {
    ([127, 0, 0, 1], port).into()
}

/// Each host has its own RPC node, named after its own port.
fn rpc_port(port: u16) -> u16 {
    FIRST_RPC_PORT + port
}

pub async fn funded_account(internet: &Internet) -> Account {
    let account = Account::new();
    internet.chain.set_balance(&account, FUNDS).await;
    account
}

/// Bonds the node with this identity and HTTP address.
pub async fn bond(internet: &Internet, account: &Account, key: &SigningKey, http: SocketAddr) {
    let mixnet = internet.chain.mixnet(internet.chain.contracts(account, FIRST_RPC_PORT).ecash.ledger().clone());
    let bonding = Bonding {
        host: http.ip().to_string(),
        custom_http_port: Some(http.port()),
        profit_margin_percent: 20,
        interval_operating_cost: nym_mixnet_contract::constants::DEFAULT_OPERATING_COST,
        pledge: PLEDGE,
    };
    let unsigned = mixnet
        .prepare_bonding(account.key.address(), &bonding, &bs58::encode(key.verifying_key()).into_string())
        .await
        .unwrap();
    let signature = key.sign(&unsigned.to_bytes().unwrap()).to_vec().into();
    mixnet.bond(unsigned, signature).await.unwrap();
}

impl Signer {
    /// It does not run yet.
    pub async fn new(number: usize, root: &Path, internet: &Arc<Internet>) -> Self {
        let (name, port, account) =
            (format!("signer-{number}"), 8000 + u16::try_from(number).unwrap(), funded_account(internet).await);
        internet.senders.lock().accounts.insert(account.address(), account.clone());
        let folder = root.join(&name);
        let mut config = Config::in_folder(&name, &folder);
        config.base.mnemonic = Some(Secret::new(&account.mnemonic));
        config.describe_cache.debug.allow_illegal_ips = true;
        (config.ecash_signer.enabled, config.rewarding.enabled) = (true, true);
        config.ecash_signer.announce_address = Some(format!("http://{}/", local(port)).parse().unwrap());
        config.store(&instance::config_file(&folder)).unwrap();
        ShareBackup::store(&config, &folder.with_extension("shares")).unwrap();
        identity::load_or_create(&config.base.storage_paths).unwrap();
        Self::at(name, account, folder, (port, port), internet)
    }

    /// A second process of this signer, from a backup of this moment.
    pub async fn copy(&self, place: Place, number: usize, internet: &Arc<Internet>) -> Self {
        let (port, mut folder) = (8100 + u16::try_from(number).unwrap(), self.folder.clone());
        if place != Place::SameFolder {
            folder.set_extension(format!("copy-{number}"));
            instance::copy(&self.config(), &folder).await.unwrap();
        }
        let announced = if place == Place::OtherAddress { port } else { self.port };
        let mut copy =
            Self::at(format!("{}-copy", self.host.name), self.account.clone(), folder, (port, announced), internet);
        copy.host.start();
        copy
    }

    fn at(
        name: String,
        account: Account,
        folder: PathBuf,
        (port, announced): (u16, u16),
        internet: &Arc<Internet>,
    ) -> Self {
        let metrics = Arc::<Mutex<_>>::default();
        let (file, network, shared) =
            (instance::config_file(&folder), internet.chain.network(rpc_port(port)), metrics.clone());
        let program: Program = Arc::new(move || {
            let (file, network, shared) = (file.clone(), network.clone(), shared.clone());
            Box::pin(async move {
                *shared.lock() = None;
                let mut config = Config::load(&file)?;
                config.base.bind_address = local(port);
                config.base.local_validator = network.nyxd_url().map(|url| url.to_owned());
                config.ecash_signer.announce_address = Some(format!("http://{}/", local(announced)).parse()?);
                let handle = Service::start(config, &network).await?;
                *shared.lock() = Some(handle.metrics().clone());
                let stalled = async {
                    while !handle.metrics().render().contains("nym_api_impaired{cause=\"task_stalled\"} 1") {
                        tokio::time::sleep(Duration::from_secs(300)).await;
                    }
                };
                tokio::select! {
                    biased;
                    failure = handle.failed() => panic!("a signer keeps its tasks: {failure}"),
                    () = stalled => panic!("no task of a signer stalls"),
                }
            })
        });
        Self {
            host: Host::new(name, internet, program),
            account,
            folder,
            backups: Vec::new(),
            metrics,
            is_member: true,
            is_dead: false,
            port,
        }
    }

    pub fn config(&self) -> Config {
        Config::load(&instance::config_file(&self.folder)).unwrap()
    }

    pub async fn back_up(&mut self) {
        let folder = self.folder.with_extension(format!("backup-{}", self.backups.len()));
        instance::copy(&self.config(), &folder).await.unwrap();
        self.backups.insert(0, (folder, crate::system::now()));
    }

    /// Replaces the folder of a signer that does not run.
    pub async fn restore(&self, backup: &Path, loses_share_backup: bool) {
        std::fs::remove_dir_all(&self.folder).unwrap();
        if loses_share_backup {
            let _may_be_missing = std::fs::remove_dir_all(self.folder.with_extension("shares"));
        }
        Box::pin(instance::restore(backup, &self.folder, nym_server::Mode::New)).await.unwrap();
    }

    /// Whether its folder and its share backup have the share of an epoch.
    pub fn has_share(&self, epoch_id: u64) -> [bool; 2] {
        [self.folder.join("data"), self.folder.with_extension("shares")].map(|folder| {
            Generations::open(&folder.join("coconut.pem"), &folder.join("none")).unwrap().secret(epoch_id).is_some()
        })
    }

    pub fn generations(&self) -> Generations {
        Generations::open(&self.folder.join("data/coconut.pem"), &self.folder.join("none")).unwrap()
    }

    pub fn url(&self) -> String {
        format!("http://{}/", local(self.port))
    }

    pub fn rpc_port(&self) -> u16 {
        rpc_port(self.port)
    }

    pub fn identity(&self) -> String {
        bs58::encode(identity::load(&self.config().base.storage_paths).unwrap().verifying_key()).into_string()
    }

    pub fn ceremony_folder(&self, epoch_id: u64) -> PathBuf {
        self.config().dkg_folder().join(format!("epoch-{epoch_id}"))
    }
}

/// Runs a statement on the database in a signer's folder, and returns its rows. `None` if it is locked.
pub async fn sql<T: for<'r> FromRow<'r, SqliteRow> + Send + Unpin>(folder: &Path, statement: &str) -> Option<Vec<T>> {
    let options = sqlx::sqlite::SqliteConnectOptions::new().filename(folder.join("data/db.sqlite"));
    let mut connection = SqliteConnection::connect_with(&options).await.ok()?;
    let rows = sqlx::query_as(AssertSqlSafe(statement)).fetch_all(&mut connection).await;
    connection.close().await.ok()?;
    rows.ok()
}

impl Gateway {
    pub async fn start(number: u16, root: &Path, internet: &Arc<Internet>) -> Self {
        let (name, port, account) = (format!("gateway-{number}"), 9000 + number, funded_account(internet).await);
        let key = SigningKey::from_bytes(&rand::random());
        let (file, chain, own_account, own_key) =
            (root.join(&name).with_extension("redb"), internet.chain.clone(), Account::new(), key.clone());
        let payee = account.key.address().clone();
        let database = file.clone();
        let program: Program = Arc::new(move || {
            let tickets = nym_node::Tickets {
                quorum: chain.contracts(&own_account, rpc_port(port)),
                enforce_zk_nyms: true,
                chain_time: false,
                accept_payments_without_coin_index_proof: false,
                known_keys: Vec::new(),
            };
            let config = nym_node::Config {
                clients_address: local(port),
                http_address: local(port + 100),
                mixnet_address: local(port + 200),
                clients_file: Some(file.clone()),
                tickets: Some(tickets),
                payee: Some(payee.clone()),
                loops_per_minute: 0,
                ..nym_node::Config::local(Mode::EntryGateway)
            };
            let starting = Node::start(config, NodeKeys::of(own_key.clone()));
            Box::pin(async move {
                let mut node = starting.await?;
                node.ended().await;
                panic!("a gateway keeps its tasks: {}", node.failure().unwrap())
            })
        });
        bond(internet, &account, &key, local(port + 100)).await;
        let mut host = Host::new(name, internet, program);
        host.start();
        Self {
            host,
            account,
            endpoint: mixnet_rig::gateway::Endpoint { address: local(port), identity: key.verifying_key() },
            database,
        }
    }
}

impl Proxy {
    pub async fn start(root: &Path, internet: &Arc<Internet>) -> Self {
        let (account, voucher) = (funded_account(internet).await, Arc::<Mutex<Option<String>>>::default());
        let mut config = nym_credential_proxy::Config::new(Secret::new(&account.mnemonic));
        (config.bind_address, config.deposits_buffer_size) = (local(7000), 2);
        config.book_price = Some(100);
        let (folder, network, shared) = (root.join("proxy"), internet.chain.network(rpc_port(7000)), voucher.clone());
        let program: Program = Arc::new(move || {
            let (folder, network, config, shared) = (folder.clone(), network.clone(), config.clone(), shared.clone());
            Box::pin(async move {
                let service = nym_credential_proxy::Service::start(&folder, &network, config).await?;
                if shared.lock().is_none() {
                    let code = service.create_voucher(100).await?;
                    *shared.lock() = Some(code);
                }
                panic!("the proxy keeps its tasks: {}", service.failed().await)
            })
        });
        let mut host = Host::new("proxy".into(), internet, program);
        host.start();
        Self { host, account, voucher }
    }
}
