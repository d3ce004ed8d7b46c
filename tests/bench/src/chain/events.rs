//! The rows of subscriptions and of searches.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use cosmrs::AccountId;
use futures::future::try_join_all;
use futures::{SinkExt, StreamExt};
use serde_json::json;
use tokio_tungstenite::connect_async_with_config;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;

use super::{MNEMONIC, ROUNDS, Target};
use crate::load::{Sender, Signed, throughput};
use crate::node::Node;
use crate::row::{Goal, Row, median};

/// The accounts that are paid in turn.
const RECEIVERS: usize = 1_000;

/// Every send goes to one of the subscribers, and the time runs until each has read all of its own.
pub(super) async fn subscribers(nyxlet: &Path) -> Result<Row> {
    const EACH: usize = 20;
    let node =
        Node::nyxlet(nyxlet, &["--mnemonic", MNEMONIC, "--block-time", "0.2", "--max-connections", "1100"]).await?;
    let target = Target::ours(&node, EACH * RECEIVERS);
    let (mut senders, receivers) = (target.senders().await?, receivers()?);
    let mut seconds = async |listening: &[AccountId]| -> Result<f64> {
        let signed = payments(&mut senders, &receivers, target.transactions)?;
        let mut readers = Vec::new();
        for account in listening {
            readers.push(tokio::spawn(subscribe(&node, account, EACH).await?));
        }
        let started = Instant::now();
        throughput(&node, &senders, &signed, target.batch).await?;
        let read = tokio::time::timeout(Duration::from_secs(60), try_join_all(readers)).await;
        read.context("a subscriber misses transactions")??.into_iter().collect::<Result<()>>()?;
        Ok(started.elapsed().as_secs_f64())
    };
    // The first payment makes the account.
    seconds(&[]).await?;
    let mut figures = Vec::new();
    for _ in 0..ROUNDS {
        figures.push(100.0 * (1.0 - seconds(&[]).await? / seconds(&receivers).await?));
    }
    Ok(Row::new("sends lost to 1,000 subscribers, each of its own account", median(figures), "%", Goal::Below(20.0)))
}

/// Subscribes; what comes back reads `count` transactions.
async fn subscribe(node: &Node, account: &AccountId, count: usize) -> Result<impl Future<Output = Result<()>> + use<>> {
    let url = format!("{}/websocket", node.rpc.replacen("http", "ws", 1));
    let config = WebSocketConfig::default().read_buffer_size(16 << 10);
    let (mut socket, _) = connect_async_with_config(url, Some(config), true).await?;
    let query = format!("tm.event='Tx' AND transfer.recipient='{account}'");
    socket.send(json!({"id": 1, "method": "subscribe", "params": [query]}).to_string().into()).await?;
    socket.next().await.context("the subscription is not answered")??;
    Ok(async move {
        let mut missing = count;
        while missing > 0 {
            let message = socket.next().await.context("a subscriber was cut off")??;
            missing -= usize::from(message.to_text()?.contains(&query));
        }
        Ok(())
    })
}

/// On a chain that has really made them, on disk: this takes minutes and some gigabytes.
pub(super) async fn search(nyxlet: &Path) -> Result<Row> {
    const ALL: usize = 1_000_000;
    let home = tempfile::tempdir()?;
    let node = super::node_above(nyxlet, home.path(), 0).await?;
    let target = Target::ours(&node, 20_000);
    let (mut senders, receivers) = (target.senders().await?, receivers()?);
    for _ in 0..ALL / target.transactions {
        let signed = payments(&mut senders, &receivers, target.transactions)?;
        throughput(&node, &senders, &signed, target.batch).await?;
    }
    let (sender, receiver) = (&senders[0].address, &receivers[0]);
    let mut slowest = 0.0_f64;
    for (query, total) in [
        (format!("transfer.recipient='{receiver}'"), ALL / RECEIVERS),
        (format!("transfer.sender='{sender}' AND transfer.recipient='{receiver}'"), ALL / RECEIVERS / senders.len()),
        (format!("message.sender='{sender}'"), ALL / senders.len()),
        ("message.action='/cosmos.bank.v1beta1.MsgSend'".into(), ALL),
        ("tx.height>0".into(), ALL),
    ] {
        let mut figures = Vec::new();
        for _ in 0..ROUNDS + 2 {
            let started = Instant::now();
            let found = node.call("tx_search", json!({"query": query, "order_by": "desc"})).await?;
            figures.push(started.elapsed().as_secs_f64() * 1000.0);
            let counted = found["total_count"].as_str().and_then(|count| count.parse().ok());
            ensure!(counted == Some(total), "{query} finds {counted:?} transactions, not {total}");
        }
        slowest = slowest.max(median(figures));
    }
    Ok(Row::figure("tx_search over 1e6 sends on disk, slowest of five queries", slowest, "ms"))
}

fn receivers() -> Result<Vec<AccountId>> {
    let account = |index| AccountId::new("n", format!("{index:020}").as_bytes()).ok().context("no address");
    (0..RECEIVERS).map(account).collect()
}

/// So many sends in all, as many of each sender to each receiver.
fn payments(senders: &mut [Sender], receivers: &[AccountId], count: usize) -> Result<Vec<Signed>> {
    let turns = receivers.iter().cycle().take(count / senders.len());
    senders.iter_mut().map(|sender| turns.clone().map(|to| sender.bank_send(to)).collect()).collect()
}
