//! Many clients read a new epoch from a real chain node and a real nym-api, each behind nginx with its shipped file.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use futures::future::try_join_all;
use localnet::{Localnet, Setup};
use nym_net::Route;
use nym_network::TrustAnchor;
use nym_topology::{ChainSource, Follower, Settings, Sources};
use reqwest::Url;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use crate::Options;
use crate::nginx::Nginx;
use crate::peer::Peer;
use crate::row::{Goal, Row};

const CLIENTS: u32 = 500;
/// Between two clients' looks.
const SPACING: Duration = Duration::from_millis(20);

/// Proofs are measured only on a wasmd node: nyxlet has none.
pub async fn measure(options: &Options) -> Result<Vec<Row>> {
    let peer = options.peer.as_deref().map(Peer::start).transpose()?;
    let node = peer.as_ref().map(|peer| peer.node.rpc.parse()).transpose()?;
    let mnemonic = Some(format!("{}art", "abandon ".repeat(23)));
    let setup = Setup { signers: 1, node, mnemonic, contracts: options.contracts.clone(), ..Setup::default() };
    let mut network = Localnet::deploy(setup).await?;
    network.start_signers().await?;
    let chain = network.queries().config().rpc_url.clone();
    let rpc = Nginx::start(include_str!("../../../../deploy/nginx/rpc.conf"), &chain).await?;
    let api = Nginx::start(include_str!("../../../../deploy/nginx/nym-api.conf"), network.signers[0].url()).await?;

    let mut rows = new_epoch("without proofs", &network, rpc.url.clone(), (&rpc, &api)).await?;
    if let Some(peer) = &peer {
        let commit = &peer.node.call("commit", json!({})).await?["signed_header"]["commit"];
        let (height, hash) = commit["height"].as_str().zip(commit["block_id"]["hash"].as_str()).context("no commit")?;
        let mut endpoint = rpc.url.clone();
        format!("{height}:{hash}").parse::<TrustAnchor>()?.attach(&mut endpoint);
        rows.extend(new_epoch("with proofs", &network, endpoint, (&rpc, &api)).await?);
    }
    network.discard().await?;
    Ok(rows)
}

async fn new_epoch(how: &str, network: &Localnet, endpoint: Url, (rpc, api): (&Nginx, &Nginx)) -> Result<Vec<Row>> {
    let chain = ChainSource { endpoints: vec![endpoint], contract: network.mixnet.address().clone(), monitors: None };
    let sources = Sources { nym_apis: vec![api.url.clone()], chain: Some(chain) };
    served(api, localnet::next_epoch(network).await?.epoch + 1).await?;
    let start = async |number| {
        sleep(SPACING * number).await;
        let mut client = Follower::new(sources.clone(), Settings::default(), &Route::direct())?.with_stakes();
        client.read().await?;
        anyhow::Ok(client)
    };
    let mut clients = try_join_all((0..CLIENTS).map(start)).await?;
    let epoch = localnet::next_epoch(network).await?.epoch + 1;
    served(api, epoch).await?;

    tokio::try_join!(rpc.take_traffic(), api.take_traffic())?;
    let look = async |(number, client): (u32, &mut Follower)| {
        sleep(SPACING * number).await;
        let seen = client.look().await?.map(|topology| topology.status.epoch);
        ensure!(seen == Some(epoch), "{how}: a client has found epoch {seen:?}, not {epoch}");
        Ok(())
    };
    let started = Instant::now();
    try_join_all((0..).zip(&mut clients).map(look)).await?;
    let (seconds, count) = (started.elapsed().as_secs_f64(), f64::from(CLIENTS));
    let (rpc, api) = tokio::try_join!(rpc.take_traffic(), api.take_traffic())?;
    let work = format!("{CLIENTS} clients behind nginx, {how}: chain requests");
    Ok(vec![
        Row::new(work, rpc.requests / count, "/client", Goal::AtMost(5.0)),
        Row::figure("  their traffic with that one endpoint", rpc.bytes / count / 1e3, "kB/client"),
        Row::figure("  share that reaches the chain node", 100.0 * rpc.passed_on / rpc.requests, "%"),
        Row::new("  the same as a rate", rpc.passed_on / seconds, "/s", Goal::AtMost(5.0)),
        Row::figure(
            "  share of their topology requests that reaches the nym-api",
            100.0 * api.passed_on / api.requests,
            "%",
        ),
    ])
}

/// Waits until the nym-api serves this epoch through its cache, and until the chain's cache has lost the one before.
async fn served(api: &Nginx, epoch: u32) -> Result<()> {
    let (http, latest) = (reqwest::Client::builder().no_proxy().build()?, api.url.join("v1/topology/latest")?);
    let waiting = async {
        while !http.get(latest.clone()).send().await?.json::<Value>().await.is_ok_and(|said| said["epoch"] == epoch) {
            sleep(Duration::from_millis(200)).await;
        }
        anyhow::Ok(())
    };
    timeout(Duration::from_secs(120), waiting).await.context("the nym-api does not serve the new epoch")??;
    sleep(Duration::from_secs(2)).await;
    Ok(())
}
