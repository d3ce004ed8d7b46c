//! The history role: a generated year of a large network, and a backfill from a real node.

#[path = "../../../localnet/tests/history/contracts.rs"]
#[allow(dead_code, clippy::unwrap_used, reason = "shared with tests")]
mod contracts;
mod year;
pub mod yields;

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use contracts::{Deployed, NYM};
use futures::future::join_all;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use nym_history::{Contracts, Follower, Period, Store};
use sqlx::{AssertSqlSafe, ConnectOptions as _, Connection as _, Executor as _};
use test_support::process::peak_megabytes;

use crate::Options;
use crate::peer::Peer;
use crate::row::{Goal, Row, median};

/// The chain of the backfill has so many epochs, each among so many blocks. A real one has 720, nearly all of them empty.
const EPOCHS: u64 = 10;
const BLOCKS_PER_EPOCH: u64 = 72;
/// As the follower has.
const CONCURRENT_REQUESTS: usize = 16;

/// All rows.
pub async fn measure(options: &Options) -> Result<Vec<Row>> {
    let folder = tempfile::tempdir()?;
    let mut rows = year(folder.path()).await?;
    if let Some(script) = &options.peer {
        rows.push(backfill(&Peer::start(script)?.node.rpc, &options.contracts, folder.path()).await?);
    }
    rows.push(Row::new("peak resident memory", peak_megabytes(std::process::id())?, "MB", Goal::Below(200.0)));
    // Last, because its chain runs in this process.
    rows.extend(yields::measure(options).await?);
    Ok(rows)
}

async fn year(folder: &Path) -> Result<Vec<Row>> {
    let (all, tenth) = (folder.join("all"), folder.join("tenth"));
    let open = |file: &Path| Ok::<_, anyhow::Error>(Store::new(None, file, year::contracts()?)?);
    let (store, began) = (open(&all)?, Instant::now());
    year::write(&store).await?;
    let writing = began.elapsed().as_secs_f64();
    store.close().await;
    std::fs::copy(&all, &tenth)?;
    let mut db = sqlx::sqlite::SqliteConnectOptions::new().filename(&tenth).connect().await?;
    for table in ["movement", "account_day", "position_day"] {
        db.execute(AssertSqlSafe(format!("DELETE FROM {table} WHERE account NOT LIKE '%0'"))).await?;
    }
    db.execute("VACUUM").await?;
    db.close().await?;

    let (stores, period, mut times) = ([open(&all)?, open(&tenth)?], Period::default(), [Vec::new(), Vec::new()]);
    for account in (1000..1200).step_by(10).map(year::account) {
        for (store, times) in stores.iter().zip(&mut times) {
            let (began, statement) = (Instant::now(), store.statement(&account, &period).await?);
            times.push(began.elapsed().as_secs_f64() * 1e3);
            ensure!(
                statement.next.is_none() && statement.rows.len() > 700 && statement.coverage.differences == 0,
                "it is no whole year"
            );
        }
    }
    let (node, [all_time, tenth_time]) = (stores[0].node_days(1, &period).await?, times.map(median));
    ensure!(node.next.is_none() && node.rows.len() >= 365, "a node's year needs several requests");
    let began = Instant::now();
    stores[0].load().await?;
    Ok(vec![
        Row::figure("loading the state after a year", began.elapsed().as_secs_f64(), "s"),
        Row::figure("replaying and storing a year", writing, "s"),
        Row::new("a year in SQLite", all.metadata()?.len() as f64 / 1e6, "MB", Goal::AtMost(1000.0)),
        Row::figure("a year's statement", all_time, "ms"),
        Row::new("the same, of that with a tenth of the accounts", all_time / tenth_time, "x", Goal::AtMost(2.0)),
        Row::new(
            "a node's year, uncompressed",
            serde_json::to_vec(&node)?.len() as f64 / 1e3,
            "kB",
            Goal::AtMost(100.0),
        ),
    ])
}

/// The peer's figure is for downloading the same responses without parsing them.
async fn backfill(rpc: &str, contracts: &Path, folder: &Path) -> Result<Row> {
    let deployed = Deployed::new(rpc, crate::chain::MNEMONIC, contracts, 240).await;
    for users in Vec::from_iter((0..=u8::MAX).zip(&deployed.users)).chunks(20) {
        let bonded = join_all(users.iter().map(|(key, user)| deployed.bond(user, [*key; 32], 1000 * NYM, false))).await;
        ensure!(!bonded.contains(&false), "a node was not bonded");
    }
    for epoch in 0..=EPOCHS {
        while deployed.chain().height().await? < epoch * BLOCKS_PER_EPOCH {
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
        tracing::info!("epoch {epoch} of {EPOCHS} on the chain");
        deployed.end_epoch().await;
    }
    let (http, mut ours, mut delivered) = (reqwest::Client::new(), Vec::new(), Vec::new());
    for round in 0..5 {
        let store = Store::new(
            None,
            &folder.join(round.to_string()),
            Contracts::of(&deployed.network.details).context("no contract")?,
        )?;
        let (mut follower, began) = (Follower::new(deployed.chain().clone(), store, 0), Instant::now());
        follower.step().await?;
        let health = follower.health();
        ensure!(health.behind == 0 && health.last_difference == 0, "{health:?}");
        ours.push(health.height as f64 / began.elapsed().as_secs_f64());
        let urls = (1..=health.height)
            .flat_map(|height| ["block", "block_results"].map(|route| format!("{rpc}/{route}?height={height}")));
        let (download, began) =
            (async |url| http.get(url).send().await?.error_for_status()?.bytes().await.map(drop), Instant::now());
        stream::iter(urls).map(download).buffered(CONCURRENT_REQUESTS).try_collect::<()>().await?;
        delivered.push(health.height as f64 / began.elapsed().as_secs_f64());
    }
    Ok(Row::figure("backfill from nyxd", median(ours), "blocks/s")
        .against_rate(Some(median(delivered)))
        .at_least_times(0.5))
}
