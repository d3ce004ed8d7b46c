//! How fast a signer hands out the list of a large network.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use localnet::{Localnet, Setup};
use nym_api_requests::NymApiClient;
use nym_net::Route;

use crate::Options;
use crate::quorum::load;
use crate::row::Row;

/// As many as the live network has places for.
const NODES: usize = 240;
const REQUESTS: usize = 20_000;
/// To ask all nodes who they are.
const PATIENCE: Duration = Duration::from_secs(120);

/// The list of all nodes, as nodes and clients read it.
pub async fn measure(options: &Options) -> Result<[Row; 2]> {
    let (contracts, nym_api) = (options.contracts.clone(), Some(options.programs.join("nym-api")));
    let nodes = Some(u32::try_from(NODES)?);
    let setup =
        Setup { nodes, signers: 1, processes: true, nodes_in_process: true, nym_api, contracts, ..Setup::default() };
    let network = Localnet::start(setup).await?;
    let signer = &network.signers[0];
    let api = NymApiClient::new(signer.url().clone(), &Route::direct())?;
    let started = Instant::now();
    while api.skimmed_nodes().await.map_or(0, |list| list.nodes.data.len()) < NODES {
        ensure!(started.elapsed() < PATIENCE, "the signer does not know all nodes after {PATIENCE:?}");
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    let pid = signer.pid().context("the signer has ended")?;
    let mut load =
        load::LoadTarget::new(signer.url().as_str(), pid).read("v2/unstable/nym-nodes/skimmed", REQUESTS, 16).await?;
    network.discard().await?;
    load.answers.sort_by(f64::total_cmp);
    Ok([
        Row::figure("lists of 240 nodes, HTTP, compressed", load.per_core(), "/s/core"),
        Row::figure("one of them, 16 at a time, p99", load.answers[REQUESTS * 99 / 100], "ms"),
    ])
}
