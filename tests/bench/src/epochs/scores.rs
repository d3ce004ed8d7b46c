//! What it costs to measure a thousand running nodes, and to recompute their scores from a day of seven such monitors.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use localnet::{Localnet, Parameters, Setup};
use nym_epochs::scores::{Monitors, Report, ReportBody, Scores, ScoresApi as _, WINDOW};
use test_support::process::processor_seconds;
use tokio::time::timeout;

use crate::Options;
use crate::row::{Goal, Row};

const NODES: u32 = 1000;
const MEMBERS: u16 = 7;

pub async fn measure(options: &Options) -> Result<Vec<Row>> {
    let setup = Setup { warp: true, contracts: options.contracts.clone(), ..Setup::default() };
    let (seconds, report) = round(setup.clone(), options).await?;
    let month = f64::from(u32::try_from(report.to_bytes().len())?) * f64::from(MEMBERS) * 720.0;
    let mut rows = vec![
        Row::figure("monitor: one round of 1,000 nodes, as a share of an hour", seconds / 36.0, "% core"),
        Row::new("its report times 7 members and 30 days", month / 1e9, "GB", Goal::Below(1.0)),
    ];
    rows.extend(recomputing(setup, &report, options).await?);
    Ok(rows)
}

/// The work of an hour, done in half a minute: the processor time of a whole nym-api from its start to its report.
async fn round(setup: Setup, options: &Options) -> Result<(f64, Arc<Report>)> {
    let setup =
        Setup { processes: true, nodes_in_process: true, nym_api: Some(options.programs.join("nym-api")), ..setup };
    let mut network =
        localnet::mixing(Setup { nodes: Some(NODES), params: Parameters::Mainnet, signers: 1, ..setup }).await?;
    network.make_keys().await?;
    let signer = network.signer(1);
    signer.stop().await;
    signer.configure(|config| {
        let monitor = &mut config.network_monitor;
        monitor.enabled = true;
        (monitor.debug.longest_round, monitor.debug.retry_pause) = (Duration::from_secs(30), Duration::from_secs(5));
    })?;
    signer.start().await?;
    network.measured().await?;
    let seconds = processor_seconds(network.signers[0].pid().context("the signer has ended")?)?;
    let (api, monitors) =
        (network.signers[0].api(), Monitors::read(&network.quorum.dkg, network.mixnet.address().as_ref()).await?);
    let report = api.reports(&api.scores().await?.reports, &monitors).await?.pop().context("no report")?;
    let (tested, loops) = (report.nodes.iter().filter(|node| node.direct.is_some()).count(), report.confidence.loops);
    ensure!(u32::try_from(tested)? == NODES && loops.0 >= 1000, "{tested} nodes were tested, {loops} loops came back");
    network.discard().await?;
    Ok((seconds, report))
}

/// Seven members have signed this report for every epoch of a window.
async fn recomputing(setup: Setup, report: &ReportBody, options: &Options) -> Result<[Row; 2]> {
    let mut network = Localnet::deploy(Setup { nodes: Some(5), signers: MEMBERS, ..setup }).await?;
    let mut reports = Vec::new();
    for epoch in 1..=WINDOW {
        localnet::next_epoch(&network).await?;
        for signer in &network.signers {
            let file = signer.invent_report(ReportBody { epoch, ..report.clone() })?;
            reports.push(Arc::new(Report::read(&std::fs::read(file)?)?));
        }
    }
    let started = Instant::now();
    let scores = Scores::compute(WINDOW, &reports);
    let computing = started.elapsed().as_secs_f64();

    network.start_signers().await?;
    network.make_keys().await?;
    let exchanged = async {
        for signer in &network.signers {
            let agrees = async || signer.api().scores().await.is_ok_and(|said| said == scores.list());
            test_support::eventually("agreement on the scores", agrees).await;
        }
    };
    timeout(Duration::from_secs(180), exchanged).await.context("members do not agree on the scores")?;
    let mut explain = tokio::process::Command::new(options.programs.join("nym-api"));
    let started = Instant::now();
    let said = explain.arg("-c").arg(network.env_file()).args(["score", "--explain", "1"]).output().await?;
    let explaining = started.elapsed().as_secs_f64();
    ensure!(String::from_utf8_lossy(&said.stdout).contains(&format!("from {} reports", reports.len())), "{said:?}");
    network.discard().await?;
    Ok([
        Row::figure("scores of 1,000 nodes from 24 epochs of 7 monitors", computing * 1e3, "ms"),
        Row::figure("nym-api score --explain on those reports", explaining, "s"),
    ])
}
