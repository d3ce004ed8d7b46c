//! What a network costs while nobody uses it, and how it fares on a machine that has little time for it.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Result, ensure};
use localnet::Setup;
use test_support::process::{KilledOnDrop, Signal, processor_seconds, signal};
use test_support::{RpcRelay, Subscriptions, eventually};
use tokio::time::{Instant, sleep};

use crate::Options;
use crate::row::{Goal, Row};

const SETTLING: Duration = Duration::from_secs(15);
/// Two rounds of the monitors, and six epochs.
const CPU_WINDOW: Duration = Duration::from_secs(60);
/// Two safety polls.
const REQUEST_WINDOW: Duration = Duration::from_secs(240);
const BLOCK_SECONDS: u32 = 5;
/// A throttled localnet runs for this long, and is then stopped for three times as long.
const SLICE: Duration = Duration::from_millis(25);
const MAX_WALK: Duration = Duration::from_secs(900);

pub async fn measure(options: &Options) -> Result<Vec<Row>> {
    let quiet = ["--no-monitors", "--epoch", "5m"];
    let mut rows = vec![
        Row::new("idle localnet", idle_percent(options, &[]).await?, "% of core", Goal::AtMost(25.0)),
        Row::new(quiet.join(" "), idle_percent(options, &quiet).await?, "% of core", Goal::AtMost(5.0)),
        Row::new("chain requests of an idle signer", signer_requests(options).await?, "a block", Goal::AtMost(2.0)),
    ];
    let (alone, throttled) = (walk_seconds(options, false).await?, walk_seconds(options, true).await?);
    rows.push(Row::figure("localnet --once", alone, "s"));
    rows.push(Row::new("the same on a quarter of a core", throttled / alone, "times", Goal::AtMost(5.0)));
    Ok(rows)
}

/// Starts `localnet` through `command`. It writes `report.json` into `folder` when it is up.
fn start(mut command: Command, options: &Options, folder: &Path, arguments: &[&str]) -> Result<KilledOnDrop> {
    command
        .args(["--rpc", "127.0.0.1:0", "--signer-port", "0"])
        .args(arguments)
        .arg("--contracts")
        .arg(&options.contracts);
    command.arg("--env-file").arg(folder.join("env")).arg("--json").arg(folder.join("report.json"));
    Ok(KilledOnDrop(command.env("TMPDIR", folder).stdout(Stdio::null()).spawn()?))
}

async fn idle_percent(options: &Options, arguments: &[&str]) -> Result<f64> {
    let folder = tempfile::tempdir()?;
    let localnet = start(Command::new(options.programs.join("localnet")), options, folder.path(), arguments)?;
    eventually("the localnet", async || folder.path().join("report.json").exists()).await;
    sleep(SETTLING).await;
    let before = processor_seconds(localnet.0.id())?;
    sleep(CPU_WINDOW).await;
    Ok(100.0 * (processor_seconds(localnet.0.id())? - before) / CPU_WINDOW.as_secs_f64())
}

async fn walk_seconds(options: &Options, is_throttled: bool) -> Result<f64> {
    let (folder, mut command, began) = (tempfile::tempdir()?, Command::new("env"), Instant::now());
    command.args(is_throttled.then_some(["taskset", "--cpu-list", "0"]).into_iter().flatten());
    command.arg(options.programs.join("localnet"));
    let mut localnet = start(command, options, folder.path(), &["--once"])?;
    loop {
        sleep(SLICE).await;
        if let Some(status) = localnet.0.try_wait()? {
            ensure!(status.success(), "localnet --once failed after {} s", began.elapsed().as_secs());
            return Ok(began.elapsed().as_secs_f64());
        }
        ensure!(began.elapsed() < MAX_WALK, "localnet --once has not ended in {} s", MAX_WALK.as_secs());
        if is_throttled {
            signal(localnet.0.id(), Signal::SIGSTOP)?;
            sleep(3 * SLICE).await;
            signal(localnet.0.id(), Signal::SIGCONT)?;
        }
    }
}

/// One signer and rewarder with the default intervals, in an epoch of an hour.
async fn signer_requests(options: &Options) -> Result<f64> {
    let (contracts, epoch) = (options.contracts.clone(), Some(Duration::from_secs(3600)));
    let nym_api = Some(options.programs.join("nym-api"));
    let setup = Setup { contracts, epoch, nym_api, processes: true, nodes_in_process: true, ..Setup::default() };
    let mut network = localnet::walked(Setup { signers: 2, nodes: Some(5), ..setup }, false).await?;
    let rpc = network.queries().config().rpc_url.clone();
    let relay = RpcRelay::start(rpc.as_str(), Subscriptions::Pass).await?;
    let env = std::fs::read_to_string(network.env_file())?;
    std::fs::write(network.env_file(), env.replace(rpc.authority(), relay.url().parse::<url::Url>()?.authority()))?;
    reqwest::get(rpc.join(&format!("nyxlet_setInterval?seconds={BLOCK_SECONDS}"))?).await?.error_for_status()?;
    // The first one keeps a history, which reads every block.
    network.signer(1).stop().await;
    let (signer, defaults) = (network.signer(2), nym_api::Config::default());
    signer.stop().await;
    signer.configure(|config| {
        config.base.chain_time = false;
        (config.ecash_signer.debug, config.rewarding.debug) = (defaults.ecash_signer.debug, defaults.rewarding.debug);
    })?;
    signer.start().await?;
    sleep(SETTLING).await;
    let before = (relay.requests(), network.queries().height().await?);
    ensure!(before.0 > 0, "the signer does not use the relay");
    sleep(REQUEST_WINDOW).await;
    let blocks = u32::try_from(network.queries().height().await? - before.1)?;
    let requests = relay.requests() - before.0;
    network.discard().await?;
    Ok(f64::from(requests) / f64::from(blocks))
}
