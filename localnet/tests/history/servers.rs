//! A `nym-api` process with only the history role, PostgreSQL, and followers in this process.

use std::path::{Path, PathBuf};
use std::time::Duration;

use localnet::{Process, beside, free_port};
use nym_api::Config;
use nym_api::config::HistorySettings;
use nym_history::{Contracts, Coverage, Follower, GapPolicy, Movement, Period, Statement, Store};
use nyxd_client::{AccountId, QueryClient};
use serde::de::DeserializeOwned;
use sqlx::Connection as _;
use test_support::eventually;
use url::Url;

use super::contracts::Deployed;

/// It stops when its input ends. PostgreSQL refuses to run as root.
const POSTGRES: &str = r#"
    for bin in /usr/lib/postgresql/*/bin; do PATH=$bin:$PATH; done
    mkdir "$0"
    if [ "$(id -u)" != 0 ]; then as=
    elif chown 65534 "$0"; then chmod o+x "$0/.."; as="setpriv --reuid 65534"
    else as="unshare --map-user 65534"; fi
    $as initdb --no-sync --no-locale --encoding UTF8 --auth trust --username nym "$0"
    exec 3<&0
    { cat <&3; kill -QUIT $$; } &
    exec $as postgres -D "$0" -F -h 127.0.0.1 -p "$1" -k ''
"#;

/// The same for PgBouncer.
const PGBOUNCER: &str = r#"
    PATH=$PATH:/usr/sbin
    if [ "$(id -u)" != 0 ]; then as=
    elif chown 65534 "$0"; then chmod o+x "${0%/*}"; as="setpriv --reuid 65534"
    else as="unshare --map-user 65534"; fi
    exec 3<&0
    { cat <&3; kill -KILL $$; } &
    exec $as pgbouncer "$0"
"#;

pub struct Server {
    folder: PathBuf,
    pub url: String,
    database: String,
    process: Option<Process>,
}

pub async fn postgres(folder: &Path) -> (Process, String) {
    let (port, data) = (free_port().unwrap().to_string(), folder.join("postgres"));
    let process =
        Process::start("sh".as_ref(), &["-ec", POSTGRES, data.to_str().unwrap(), &port], &folder.join("postgres.log"))
            .unwrap();
    let url = format!("postgres://nym@127.0.0.1:{port}/postgres");
    eventually("PostgreSQL", async || {
        assert!(process.ended().is_none(), "is PostgreSQL installed? {:?}", process.last_lines(5));
        sqlx::PgConnection::connect(&url).await.is_ok()
    })
    .await;
    (process, url)
}

/// PgBouncer in transaction mode before that database, with one more line of settings. Its clients share two connections.
pub async fn pgbouncer(folder: &Path, database: &str, setting: &str) -> (Process, String) {
    let (port, database) = (free_port().unwrap(), Url::parse(database).unwrap().port().unwrap());
    let settings = format!(
        "[databases]\npostgres = host=127.0.0.1 port={database} user=nym\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\n\
         unix_socket_dir =\nauth_type = any\npool_mode = transaction\ndefault_pool_size = 2\nserver_round_robin = 1\n{setting}\n"
    );
    let file = folder.join("pgbouncer.ini");
    std::fs::write(&file, settings).unwrap();
    let arguments = ["-ec", PGBOUNCER, file.to_str().unwrap()];
    let process = Process::start("sh".as_ref(), &arguments, &folder.join("pgbouncer.log")).unwrap();
    eventually("PgBouncer", async || {
        assert!(process.ended().is_none(), "is PgBouncer installed? {:?}", process.last_lines(5));
        tokio::net::TcpStream::connect(("127.0.0.1", port)).await.is_ok()
    })
    .await;
    (process, format!("postgres://nym@127.0.0.1:{port}/postgres"))
}

impl Server {
    /// An empty `database` stands for SQLite.
    pub async fn start(deployed: &Deployed, folder: PathBuf, database: &str) -> Self {
        let mut server = Self::new(deployed, folder, database);
        server.kill_and_start().await;
        server
    }

    /// One that does not run yet.
    pub fn new(deployed: &Deployed, folder: PathBuf, database: &str) -> Self {
        let mut config = Config::in_folder("history", &folder);
        config.base.bind_address = ([127, 0, 0, 1], free_port().unwrap()).into();
        config.base.network_env_file = folder.join("network.env");
        config.ecash_signer.debug.quorum_polling_rate = Duration::from_millis(200);
        config.store(&folder.join("config/config.toml")).unwrap();
        deployed.network.write_env_file(&config.base.network_env_file).unwrap();
        Self {
            folder,
            url: format!("http://{}", config.base.bind_address),
            database: database.to_owned(),
            process: None,
        }
    }

    /// Its history begins there, or gets a gap.
    pub async fn start_at_latest_block(&mut self, chain: &QueryClient) {
        let config = Config::in_folder("history", &self.folder);
        let mut settings = HistorySettings::load(&config).unwrap();
        settings.start_height = chain.height().await.unwrap().try_into().unwrap();
        settings.store(&config).unwrap();
        self.kill_and_start().await;
        self.catch_up(chain).await;
    }

    pub async fn kill(&mut self) {
        if let Some(process) = self.process.take() {
            process.kill().await;
        }
    }

    pub async fn kill_and_start(&mut self) {
        self.kill().await;
        let folder = self.folder.to_str().unwrap();
        let arguments = [
            "run",
            "--folder",
            folder,
            "--until-stdin-ends",
            "--enable-history",
            "--history-database-url",
            &self.database,
        ];
        self.process = Some(Process::start(&beside("nym-api").unwrap(), &arguments, &self.folder.join("log")).unwrap());
    }

    pub async fn get<T: DeserializeOwned>(&self, route: &str) -> T {
        let text = reqwest::get(format!("{}{route}", self.url)).await.unwrap().text().await.unwrap();
        serde_json::from_str(&text).expect(&text)
    }

    /// The rows of each page of a statement.
    pub async fn pages(&self, account: &AccountId, query: &str) -> Vec<Vec<Movement>> {
        let route = format!("/v1/history/accounts/{account}/statement?{query}");
        let mut page: Statement = self.get(&route).await;
        let mut pages = vec![page.rows];
        while let Some(cursor) = page.next {
            assert!(pages.len() < 100, "{route} does not end");
            page = self.get(&format!("{route}&cursor={cursor}")).await;
            pages.push(page.rows);
        }
        pages
    }

    /// Waits until it has read the chain's latest block without finding a difference.
    pub async fn catch_up(&self, chain: &QueryClient) {
        let height = chain.height().await.unwrap().cast_signed();
        let status =
            async || reqwest::get(format!("{}/v1/history/status", self.url)).await.ok()?.json::<Coverage>().await.ok();
        eventually("the history to catch up", async || {
            let log = std::fs::read_to_string(self.folder.join("log")).unwrap();
            assert!(
                !log.contains("differs from the chain") && !log.contains("database failed") && !log.contains("error:"),
                "{log}"
            );
            status().await.is_some_and(|status| status.height >= height && status.checked_height.is_some())
        })
        .await;
    }

    /// The output of `nym-cli mixnet statement`, or its error.
    pub async fn cli(&self, arguments: &str) -> Result<String, String> {
        self.cli_with(&[], arguments).await
    }

    pub async fn cli_with(&self, environment: &[(&str, &str)], arguments: &str) -> Result<String, String> {
        let mut cli = tokio::process::Command::from(localnet::command("nym-cli").unwrap());
        cli.current_dir(&self.folder).args(["-c", "network.env", "--nym-api-url", &self.url, "mixnet", "statement"]);
        let output = cli.envs(environment.iter().copied()).args(arguments.split(' ')).output().await.unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap();
        if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) }
    }
}

/// Brings the history in `file` up to date from this endpoint. It gives up pruned blocks at once.
pub async fn backfill(deployed: &Deployed, rpc: &Url, file: &Path, start_height: u32) -> Store {
    let store = Store::new(None, file, Contracts::of(&deployed.network.details).unwrap()).unwrap();
    let (chain, mut policy) =
        (QueryClient::connect(nyxd_client::Config::new(rpc.clone())).unwrap(), GapPolicy::default());
    policy.attempts = 1;
    let mut follower = Follower::new(chain, store.clone(), start_height).with_policy(policy);
    loop {
        follower.step().await.unwrap();
        if follower.health().behind == 0 && !follower.health().is_filling {
            return store;
        }
    }
}

pub async fn whole_statement(store: &Store, account: &AccountId) -> Statement {
    reconciled(store.statement(account.as_ref(), &Period::default()).await.unwrap())
}

pub fn reconciled(statement: Statement) -> Statement {
    assert_eq!(
        statement.rows.iter().fold(statement.opening, |sum, row| sum + row.change),
        statement.closing,
        "{statement:#?}"
    );
    statement
}

#[tokio::test(start_paused = true)]
async fn a_postgres_that_accepts_no_connection_is_named_without_its_password() {
    // It holds the port, and does not listen.
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let (address, mut network) = (socket.local_addr().unwrap(), nym_network::NymNetworkDetails::new("localnet"));
    network.contracts.mixnet_contract_address = Some("n1mixnet".to_owned());
    let url = format!("postgres://nym:secret@{address}/history");
    let store = Store::new(Some(&url), Path::new("unused"), Contracts::of(&network).unwrap()).unwrap();
    for error in [store.load().await.unwrap_err().to_string(), store.coverage().await.unwrap_err().to_string()] {
        assert!(error.contains(&format!("postgres://{address}/… accepts no connection")), "{error}");
        assert!(!error.contains("secret"), "{error}");
    }
}

#[tokio::test]
async fn a_table_that_another_program_has_locked_fails_the_history_until_it_is_free() {
    let folder = tempfile::tempdir().unwrap();
    let (_database, url) = postgres(folder.path()).await;
    let mut network = nym_network::NymNetworkDetails::new("localnet");
    network.contracts.mixnet_contract_address = Some("n1mixnet".to_owned());
    let store = Store::new(Some(&url), Path::new("unused"), Contracts::of(&network).unwrap()).unwrap();
    store.load().await.unwrap();

    let mut other = sqlx::PgConnection::connect(&url).await.unwrap();
    sqlx::raw_sql("BEGIN; LOCK TABLE progress").execute(&mut other).await.unwrap();
    let error = store.load().await.unwrap_err().to_string();
    assert!(error.contains("lock timeout"), "{error}");
    other.close().await.unwrap();
    store.load().await.unwrap();
}
