//! The chain's rows.

mod events;

use std::fs;
use std::path::Path;
use std::time::Instant;

use anyhow::{Context, Result};
use localnet::{Parameters, Setup, Step};
use nyxlet::store::{Db, StoreKey, WriteBatch};
use serde_json::{Value, json};

use crate::Options;
use crate::load::{Sender, throughput};
use crate::node::Node;
use crate::peer::Peer;
use crate::row::{Goal, Row, median};

/// Mnemonic of the chain under measurement: a known test mnemonic, its money is worth nothing.
pub const MNEMONIC: &str = "abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon \
     abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon abandon art";

/// Rounds of each figure; the median counts.
const ROUNDS: usize = 3;
/// Transactions a round.
const TRANSACTIONS: usize = 5000;
/// Accounts that send at the same time.
const SENDERS: u32 = 4;

/// Measures all rows of the chain.
pub async fn measure(options: &Options) -> Result<Vec<Row>> {
    let nyxlet = options.programs.join("nyxlet");
    let cw20 = fs::read(options.contracts.join("foreign/cw20_base.wasm"))
        .context("cw20_base.wasm is missing: run scripts/contracts first")?;
    let peer = options.peer.as_deref();
    Ok(vec![
        start(&nyxlet).await?,
        executions(&nyxlet, &cw20, peer).await?,
        sends(&nyxlet, peer).await?,
        events::subscribers(&nyxlet).await?,
        events::search(&nyxlet).await?,
        many_keys(&nyxlet).await?,
        snapshot_and_revert(&nyxlet).await?,
        idle_memory(&nyxlet, &options.contracts).await?,
        walk(options).await?,
        epoch_turn(options).await?,
    ])
}

async fn start(nyxlet: &Path) -> Result<Row> {
    let mut figures = Vec::new();
    for _ in 0..ROUNDS + 2 {
        figures.push(Node::nyxlet(nyxlet, &["--mnemonic", MNEMONIC]).await?.start.as_secs_f64() * 1000.0);
    }
    Ok(Row::figure("nyxlet: start to first answer, in memory", median(figures), "ms"))
}

/// A chain under load: how many transactions it gets, and how many go in one request.
struct Target<'a> {
    node: &'a Node,
    transactions: usize,
    batch: usize,
}

impl<'a> Target<'a> {
    fn ours(node: &'a Node, transactions: usize) -> Self {
        Self { node, transactions, batch: 250 }
    }

    /// A wasmd node takes ten requests in a batch.
    fn peer(peer: &'a Peer) -> Self {
        Self { node: &peer.node, transactions: TRANSACTIONS / 5, batch: 10 }
    }

    async fn senders(&self) -> Result<Vec<Sender>> {
        let mut senders = Vec::new();
        for index in 0..SENDERS {
            senders.push(Sender::load(self.node, MNEMONIC, index).await?);
        }
        Ok(senders)
    }

    /// The median of some rounds; signing is done before the clock starts.
    async fn rate(&self, mut senders: Vec<Sender>, sign: impl Fn(&mut Sender) -> Result<String>) -> Result<f64> {
        let each = self.transactions / senders.len();
        let mut figures = Vec::new();
        for _ in 0..ROUNDS {
            let signed = senders
                .iter_mut()
                .map(|sender| (0..each).map(|_| sign(sender)).collect::<Result<Vec<_>>>())
                .collect::<Result<Vec<_>>>()?;
            figures.push(throughput(self.node, &senders, &signed, self.batch).await?);
        }
        Ok(median(figures))
    }
}

async fn executions(nyxlet: &Path, cw20: &[u8], peer: Option<&Path>) -> Result<Row> {
    let node = Node::nyxlet(nyxlet, &["--mnemonic", MNEMONIC, "--block-time", "0.2"]).await?;
    let ours = execution_rate(&Target::ours(&node, TRANSACTIONS), cw20).await?;
    drop(node);
    let theirs = match peer {
        Some(script) => Some(execution_rate(&Target::peer(&Peer::start(script)?), cw20).await?),
        None => None,
    };
    let row = Row::figure("cw20 transfers over RPC, blocks of 0.2 s", ours, "tx/s");
    Ok(row.against_rate(theirs).at_least_times(5.0))
}

async fn execution_rate(target: &Target<'_>, cw20: &[u8]) -> Result<f64> {
    let mut senders = target.senders().await?;
    let holders: Vec<Value> = senders
        .iter()
        .map(|sender| json!({"address": sender.address.to_string(), "amount": "1000000000000"}))
        .collect();
    let token = json!({"name": "bench", "symbol": "BENCH", "decimals": 6, "initial_balances": holders});
    let code_id = senders[0].upload(target.node, cw20.to_vec()).await?;
    let contract = senders[0].instantiate(target.node, code_id, &token).await?;
    let transfer = json!({"transfer": {"recipient": contract.to_string(), "amount": "1"}});
    target.rate(senders, |sender| sender.execute(&contract, &transfer)).await
}

async fn sends(nyxlet: &Path, peer: Option<&Path>) -> Result<Row> {
    let node = Node::nyxlet(nyxlet, &["--mnemonic", MNEMONIC, "--block-time", "0.2"]).await?;
    let ours = send_rate(&Target::ours(&node, TRANSACTIONS * 4)).await?;
    drop(node);
    let theirs = match peer {
        Some(script) => Some(send_rate(&Target::peer(&Peer::start(script)?)).await?),
        None => None,
    };
    Ok(Row::figure("bank sends over RPC, blocks of 0.2 s", ours, "tx/s").against_rate(theirs).at_least_times(5.0))
}

async fn send_rate(target: &Target<'_>) -> Result<f64> {
    let senders = target.senders().await?;
    let receiver = senders[0].address.clone();
    target.rate(senders, |sender| sender.bank_send(&receiver)).await
}

/// What a send costs above a million stored balances, against a thousand; both on disk.
async fn many_keys(nyxlet: &Path) -> Result<Row> {
    let few = rate_above(nyxlet, 1_000).await?;
    let many = rate_above(nyxlet, 1_000_000).await?;
    Ok(Row::new("cost of a send above 1e6 stored keys, in that above 1e3", few / many, "times", Goal::Below(1.25)))
}

async fn rate_above(nyxlet: &Path, keys: u64) -> Result<f64> {
    let home = tempfile::tempdir()?;
    let node = node_above(nyxlet, home.path(), keys).await?;
    send_rate(&Target::ours(&node, TRANSACTIONS * 2)).await
}

/// Both calls over RPC, around what a test might do. On disk: in memory they only move pointers.
async fn snapshot_and_revert(nyxlet: &Path) -> Result<Row> {
    let home = tempfile::tempdir()?;
    let node = node_above(nyxlet, home.path(), 1_000_000).await?;
    let mut sender = Sender::load(&node, MNEMONIC, 0).await?;
    let receiver = sender.address.clone();
    // The same ones in every round, which hold only if the revert has worked.
    let signed = [(0..100).map(|_| sender.bank_send(&receiver)).collect::<Result<Vec<_>>>()?];
    let mut figures = Vec::new();
    for _ in 0..ROUNDS + 2 {
        let started = Instant::now();
        let id = node.call("nyxlet_snapshot", json!([])).await?;
        let taking = started.elapsed();
        throughput(&node, std::slice::from_ref(&sender), &signed, 100).await?;
        let started = Instant::now();
        node.call("nyxlet_revert", json!([id])).await?;
        figures.push((taking + started.elapsed()).as_secs_f64() * 1000.0);
    }
    let work = "snapshot and revert of 100 sends, 1e6 keys on disk";
    Ok(Row::figure(work, median(figures), "ms"))
}

async fn node_above(nyxlet: &Path, home: &Path, keys: u64) -> Result<Node> {
    fill(home, keys)?;
    let folder = home.to_str().context("the temporary folder's name is no text")?;
    Node::nyxlet(nyxlet, &["--mnemonic", MNEMONIC, "--block-time", "0.2", "--home", folder]).await
}

/// Writes balances of addresses that nobody uses, before the chain has its genesis.
fn fill(home: &Path, keys: u64) -> Result<()> {
    let db = Db::open(home)?;
    let mut batch = WriteBatch::new();
    for key in 0..keys {
        let owner = [&[2, 20][..], &[7; 12], &key.to_be_bytes(), b"unyx"].concat();
        batch.put(StoreKey::Bank.table(), owner, b"1000000".to_vec());
    }
    Ok(db.commit(batch)?)
}

async fn idle_memory(nyxlet: &Path, contracts: &Path) -> Result<Row> {
    let node = Node::nyxlet(nyxlet, &["--mnemonic", MNEMONIC]).await?;
    let mut sender = Sender::load(&node, MNEMONIC, 0).await?;
    for file in fs::read_dir(contracts)? {
        let path = file?.path();
        if path.extension().is_some_and(|extension| extension == "wasm") {
            sender.upload(&node, fs::read(path)?).await?;
        }
    }
    Ok(Row::new("nyxlet: idle, all contracts uploaded", node.resident_megabytes()?, "MB", Goal::Below(150.0)))
}

async fn walk(options: &Options) -> Result<Row> {
    let mut figures = Vec::new();
    for _ in 0..ROUNDS {
        let started = Instant::now();
        walked(options, Parameters::Local).await?;
        figures.push(started.elapsed().as_secs_f64());
    }
    Ok(Row::figure("localnet --once --no-quorum, 9 nodes", median(figures), "s"))
}

async fn epoch_turn(options: &Options) -> Result<Row> {
    let steps = walked(options, Parameters::Mainnet).await?;
    // The first turn has nothing to reward yet, so the slowest is the full one.
    let turns = steps.iter().filter(|step| step.name.starts_with("epoch ")).map(|step| step.seconds);
    Ok(Row::figure("an epoch turn of 240 nodes, 140 of them with a role", turns.fold(0.0, f64::max), "s"))
}

/// What the program does with `--once --no-quorum`.
async fn walked(options: &Options, params: Parameters) -> Result<Vec<Step>> {
    let setup = Setup { params, no_quorum: true, warp: true, contracts: options.contracts.clone(), ..Setup::default() };
    let network = localnet::walked(setup, true).await?;
    let steps = network.steps();
    network.discard().await?;
    Ok(steps)
}
