//! nym-cli's list of 1,000 bonded nodes, with a year of realised yields and without.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use futures::future::join_all;
use localnet::{Process, free_port};
use nym_api::Config;
use nym_history::Yields;
use nyxd_client::{AccountKey, SigningClient};
use nyxlet::mnemonic::PUBLIC_MNEMONIC;
use nyxlet::{Nyxlet, WasmLimit};
use sqlx::{ConnectOptions as _, Connection as _, Executor as _};

use super::contracts::{Deployed, NYM, unym};
use crate::Options;
use crate::row::{Goal, Row, median_round};

const NODES: u32 = 1000;
const ROUNDS: usize = 7;
const ROUTE: &str = "v1/history/nodes/yields";
/// For a server to read the chain or the year, also if it is unoptimised.
const TIMEOUT: Duration = Duration::from_secs(600);

/// Puts a year before the history's first day. On each of its days, every node has a row, and monthly it changes its costs.
const ADD_YEAR: &str = "
    CREATE TEMP TABLE past AS
        WITH RECURSIVE ago(days) AS (SELECT 1 UNION ALL SELECT days + 1 FROM ago WHERE days < 367)
        SELECT days, (SELECT MIN(day) FROM network_day) - 86400 * days AS day FROM ago;
    CREATE TEMP TABLE bonded AS SELECT DISTINCT node_id FROM node_day;
    CREATE TEMP TABLE hours AS SELECT days - 1 AS hour FROM past WHERE days <= 24;
    INSERT INTO node_day
        SELECT node_id, day, 1000000000, 100000000000, 20, 5000000, 50000000, (node_id + days * days) % 13, 0, 0, 0, 0,
            '1000000000', '100000000000', ((367 - days) * (300000 + 431 * node_id)) || '.123456789012345678'
        FROM bonded CROSS JOIN past;
    INSERT INTO node_cost SELECT node_id, -days, day, 'rise', '0.17', '1000000' FROM bonded CROSS JOIN past WHERE days % 30 = 3;
    INSERT INTO network_epoch SELECT day + 3600 * hour, 0, 1000, 0, 0, 0, 0, 0, 120, 40, 40, 0, 0 FROM past CROSS JOIN hours;
    UPDATE progress
        SET state = json_set(state, '$.coverage.first_time', (SELECT MIN(day) FROM past), '$.costs_since', (SELECT MIN(day) FROM past))";

/// A nym-api's folder.
struct Server {
    folder: PathBuf,
    url: String,
}

pub async fn measure(options: &Options) -> Result<Vec<Row>> {
    let (folder, limit) = (tempfile::tempdir()?, WasmLimit::new(2_000_000).context("the limit is in range")?);
    let chain = Nyxlet::start(nyxlet::Config { wasm_limit: limit, ..nyxlet::Config::default() })?;
    let deployed = Deployed::new(&chain.rpc_url(), PUBLIC_MNEMONIC, &options.contracts, 1).await;
    bond_nodes(&deployed).await?;

    tracing::info!("adding a year to the history");
    let with = Server::new(&deployed, folder.path().join("with"))?;
    let without = Server::new(&deployed, folder.path().join("without"))?;
    let first_run = with.start(options, &["--enable-history"])?;
    with.wait_for(ROUTE).await?;
    first_run.kill().await;
    add_year(&with.folder.join("data/history.sqlite")).await?;

    let running = with.start(options, &["--enable-history"])?;
    with.wait_for("v1/history/status").await?;
    let began = Instant::now();
    let body = with.wait_for(ROUTE).await?;
    let (computing, yields) = (began.elapsed().as_secs_f64(), serde_json::from_slice::<Yields>(&body)?);
    let years = yields.nodes.iter().filter(|node| node.days[2] >= 364).count();
    ensure!(years == usize::try_from(NODES)?, "only {years} nodes have a year");

    let baseline = without.start(options, &[])?;
    for server in [&with, &without] {
        server.wait_for("v1/nym-nodes/profiles").await?;
    }
    let mut rounds = Vec::new();
    for _ in 0..ROUNDS {
        rounds.push([with.list(options, true).await?, without.list(options, false).await?]);
    }
    running.kill().await;
    baseline.kill().await;
    let [longer, shorter] = median_round(rounds);
    Ok(vec![
        Row::new("realised yields of 1,000 nodes, uncompressed", body.len() as f64 / 1e3, "kB", Goal::AtMost(200.0)),
        Row::figure("computing them, once a day", computing, "s"),
        Row::figure("nym-cli's list with them", longer, "s"),
        Row::new("the same, of the list without them", longer / shorter, "x", Goal::AtMost(2.0)),
    ])
}

async fn bond_nodes(deployed: &Deployed) -> Result<()> {
    let mut operators = Vec::new();
    for index in 1000..1000 + NODES {
        let (account, mut identity) = (AccountKey::from_mnemonic(PUBLIC_MNEMONIC, index, "n")?, [0; 32]);
        identity[..4].copy_from_slice(&index.to_be_bytes());
        operators.push((SigningClient::new(deployed.chain().clone(), account), identity));
    }
    for (done, operators) in operators.chunks(100).enumerate() {
        tracing::info!("{} of {NODES} nodes are bonded", done * 100);
        let funds =
            Vec::from_iter(operators.iter().map(|(owner, _)| (owner.address().clone(), vec![unym(1100 * NYM)])));
        deployed.admin.multi_send(&funds, "").await?;
        for operators in operators.chunks(20) {
            let bonds = operators.iter().map(|(owner, identity)| deployed.bond(owner, *identity, 1000 * NYM, false));
            ensure!(!join_all(bonds).await.contains(&false), "a node was not bonded");
        }
    }
    Ok(())
}

async fn add_year(file: &Path) -> Result<()> {
    let mut db = sqlx::sqlite::SqliteConnectOptions::new().filename(file).connect().await?;
    db.execute(ADD_YEAR).await?;
    Ok(db.close().await?)
}

impl Server {
    fn new(deployed: &Deployed, folder: PathBuf) -> Result<Self> {
        let mut config = Config::in_folder("history", &folder);
        config.base.bind_address = ([127, 0, 0, 1], free_port()?).into();
        config.base.network_env_file = folder.join("network.env");
        config.store(&folder.join("config/config.toml"))?;
        deployed.network.write_env_file(&config.base.network_env_file)?;
        Ok(Self { folder, url: format!("http://{}", config.base.bind_address) })
    }

    fn start(&self, options: &Options, flags: &[&str]) -> Result<Process> {
        let folder = self.folder.to_str().context("the folder's name is not UTF-8")?;
        let arguments = [&["run", "--folder", folder, "--until-stdin-ends"][..], flags].concat();
        Ok(Process::start(&options.programs.join("nym-api"), &arguments, &self.folder.join("log"))?)
    }

    /// The route's first successful response.
    async fn wait_for(&self, route: &str) -> Result<Vec<u8>> {
        let (began, url) = (Instant::now(), format!("{}/{route}", self.url));
        loop {
            if let Ok(response) = reqwest::get(&url).await.and_then(reqwest::Response::error_for_status) {
                return Ok(response.bytes().await?.to_vec());
            }
            ensure!(began.elapsed() < TIMEOUT, "{url} fails: {}", std::fs::read_to_string(self.folder.join("log"))?);
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }

    /// The seconds that the command takes.
    async fn list(&self, options: &Options, has_yields: bool) -> Result<f64> {
        let mut cli = tokio::process::Command::new(options.programs.join("nym-cli"));
        cli.arg("-c").arg(self.folder.join("network.env"));
        cli.args(["--nym-api-url", &self.url, "mixnet", "query", "nodes"]);
        cli.args(["--sort", if has_yields { "realised" } else { "id" }]);
        let began = Instant::now();
        let output = cli.output().await?;
        let seconds = began.elapsed().as_secs_f64();
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        ensure!(
            String::from_utf8_lossy(&output.stdout).contains("Realised") == has_yields,
            "the list has other columns"
        );
        Ok(seconds)
    }
}
