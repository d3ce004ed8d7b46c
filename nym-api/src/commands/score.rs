//! `nym-api score`: recomputes a node's score, without an account or a configuration.

use std::process::ExitCode;

use anyhow::Context as _;
use clap::Args;
use nym_api::{Config, node};
use nym_api_requests::NymApiClient;
use nym_epochs::Published;
use nym_epochs::scores::{MonitorId, Monitors, ScoresApi as _};
use nym_net::Route;
use nym_network::Network;
use nym_program::{Exit, Format};
use nyxd_client::QueryClient;
use nyxd_client::dkg::Dkg;

#[derive(Debug, Args)]
pub(super) struct Score {
    /// ID of the node whose score to explain
    #[arg(long, value_name = "NODE")]
    explain: u32,
    /// Absolute number of a past epoch [default: the current epoch]
    #[arg(long)]
    epoch: Option<u32>,
}

impl Score {
    pub(super) async fn run(self, published: &Published, output: Format) -> anyhow::Result<ExitCode> {
        let audit = published.explain(self.explain, self.epoch).await?;
        output.print(&audit, &serde_json::to_value(&audit)?);
        Ok(if audit.differences.is_empty() { ExitCode::SUCCESS } else { Exit::Difference.into() })
    }
}

/// For `doctor`: whether the running monitor publishes reports that count. Key generations do not depend on it.
pub(super) async fn check(
    config: &Config,
    queries: &QueryClient,
    network: &Network,
    own: MonitorId,
) -> anyhow::Result<String> {
    let api = NymApiClient::new(
        config.ecash_signer.announce_address.clone().context("no announce address is set")?,
        &Route::direct(),
    )?;
    let epoch = api.scores().await?.epoch;
    let last = api.report_index(epoch).await?.into_iter().rfind(|entry| entry.monitor == own);
    let last = last.filter(|last| epoch.saturating_sub(last.epoch) <= 2);
    let last = last.context(
        "no report in the last two epochs: a monitor needs a share of the active key, and reports after each epoch",
    )?;
    let report = api.report(last.hash, &monitors(queries, network).await?).await?;
    anyhow::ensure!(!report.void, "its last report is void: allow outgoing connections to all ports");
    if let Some(found) = api.findings().await?.iter().find(|found| found.monitor == own) {
        anyhow::bail!("this monitor {}", found.misconduct);
    }
    let loops = report.confidence.loops;
    anyhow::ensure!(loops.1 > 0, "no loop packets are sent: if gateways require tickets, see the check `tickets`");
    Ok(format!("epoch {}: {} nodes, {loops} loops came back", report.epoch, report.nodes.len()))
}

async fn monitors(queries: &QueryClient, network: &Network) -> anyhow::Result<Monitors> {
    let mixnet = network.details.contracts.mixnet_contract_address.as_deref();
    let mixnet = mixnet.context("this network has no nodes: set MIXNET_CONTRACT_ADDRESS")?;
    Ok(Monitors::read(&Dkg::new(queries.clone(), node::dkg_contract(network)?), mixnet).await?)
}
