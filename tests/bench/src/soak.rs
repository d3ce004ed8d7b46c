//! A localnet of processes with short epochs and key rotations, one SOCKS client that stays, and clients of the mixnet and the VPN
//! that come and go. The last third of the run is compared with the middle third: in the first, caches fill.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use localnet::{Localnet, Process, Setup, free_port};
use test_support::process::{descriptors, heap_megabytes};
use tokio::process::Command;
use tokio::time::{Instant, sleep_until, timeout};

use crate::Options;
use crate::row::{Goal, Row, median};
use crate::vpn::connecting::{connect, new_account};

const EPOCH: Duration = Duration::from_secs(20);
const KEY_VALIDITY: u32 = 6;
/// Between two samples, each of which follows a visit of every kind of client.
const STEP: Duration = Duration::from_secs(20);
const PATIENCE: Duration = Duration::from_secs(60);
const PAGE: usize = 200_000;
/// Parts of the run whose median memory is shown.
const PARTS: usize = 6;
/// A client keeps reply keys for a day by default. This still outlasts the node keys of their reply blocks.
const CLIENT_RETENTION: &str = "\n[core.debug.reply_surbs]\nmaximum_reply_key_age = '5m'\n";

/// The processes of one program, together.
struct Watched {
    name: &'static str,
    pids: Vec<u32>,
    folders: Vec<PathBuf>,
    samples: Vec<Sample>,
}

struct Sample {
    megabytes: f64,
    descriptors: f64,
    /// Kilobytes by the names of files, without their numbers.
    files: BTreeMap<String, f64>,
}

pub async fn measure(options: &Options) -> Result<Vec<Row>> {
    let (contracts, epoch, key_validity) = (options.contracts.clone(), Some(EPOCH), Some(KEY_VALIDITY));
    let setup = Setup { nodes: Some(5), signers: 2, processes: true, no_monitors: false, ..Setup::default() };
    let network = localnet::walked(Setup { contracts, epoch, key_validity, ..setup }, false).await?;
    localnet::appoint_rewarders(&network, true).await?;
    let web = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    let page = format!("http://{}/", web.local_addr()?);
    tokio::spawn(axum::serve(web, axum::Router::new().fallback(async || vec![7_u8; PAGE])).into_future());
    let (client, proxy) = staying_client(options, &network).await?;

    let nodes = network.nodes.iter().filter_map(|node| node.process().map(Process::pid)).collect();
    let signers = network.signers.iter().filter_map(localnet::LocalSigner::pid).collect();
    let homes = network.signers.iter().map(|signer| signer.home.clone()).collect();
    let mut watched = [
        ("nodes", nodes, vec![network.path("nodes")]),
        ("signers", signers, homes),
        ("client", vec![client.pid()], vec![network.path("client")]),
    ]
    .map(|(name, pids, folders)| Watched { name, pids, folders, samples: Vec::new() });
    let (began, steps, mut failures) = (Instant::now(), options.minutes * 3, 0);
    for step in 1..=steps {
        let visits =
            [fetch(&proxy, &page).await, message(options, &network).await, tunnel(&network, &page, step).await];
        for error in visits.into_iter().filter_map(Result::err) {
            tracing::warn!("{error:#}");
            failures += 1;
        }
        sleep_until(began + STEP * step).await;
        watched.iter_mut().try_for_each(|watched| watched.sample(step))?;
    }
    let epochs = network.mixnet.current_interval().await?.interval.current_epoch_absolute_id();
    let mut rows = vec![Row::new(
        format!("failed visits, of {} in {epochs} epochs", 3 * steps),
        failures.into(),
        "",
        Goal::AtMost(0.0),
    )];
    rows.extend(watched.iter().flat_map(|watched| watched.rows(f64::from(options.minutes) / 3.0)));
    client.stop().await;
    network.discard().await?;
    Ok(rows)
}

async fn staying_client(options: &Options, network: &Localnet) -> Result<(Process, String)> {
    let (program, folder, port) =
        (options.programs.join("nym-client"), network.path("client"), free_port()?.to_string());
    std::fs::create_dir_all(&folder)?;
    let (home, env_file) = (format!("HOME={}", folder.display()), network.env_file());
    let command = [&home, &*program.to_string_lossy(), "-c", &env_file.to_string_lossy(), "socks5"].map(str::to_owned);
    let made = Command::new("env").args(&command).args(["init", "--id", "soak"]).output().await?;
    ensure!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
    let config = folder.join(".nym/socks5-clients/soak/config/config.toml");
    std::fs::write(&config, std::fs::read_to_string(&config)? + CLIENT_RETENTION)?;
    let arguments: Vec<_> =
        command.iter().map(String::as_str).chain(["run", "--id", "soak", "--port", &port]).collect();
    let (client, address) =
        (Process::start("/usr/bin/env".as_ref(), &arguments, &folder.join("log"))?, format!("127.0.0.1:{port}"));
    while tokio::net::TcpStream::connect(&address).await.is_err() {
        ensure!(client.ended().is_none(), "the client has ended: {:?}", client.last_lines(5));
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    Ok((client, format!("socks5://{address}")))
}

async fn fetch(proxy: &str, page: &str) -> Result<()> {
    let mut curl = Command::new("curl");
    curl.args(["-sS", "--max-time", "60", "--noproxy", "", "--proxy", proxy, page]);
    let output = curl.output().await?;
    ensure!(output.stdout == [7; PAGE], "through {proxy}: {}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}

async fn message(options: &Options, network: &Localnet) -> Result<()> {
    let mut talk = Command::new(options.programs.join("examples/talk"));
    talk.args([&serde_json::to_string(&network.details()?)?, "20000"]).kill_on_drop(true);
    let output = timeout(PATIENCE, talk.output()).await.context("a message does not arrive")??;
    ensure!(output.status.success(), "a message: {}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}

/// A new user buys tickets, and pays two gateways.
async fn tunnel(network: &Localnet, page: &str, number: u32) -> Result<()> {
    let (account, port) = (new_account(network, number).await?, free_port()?);
    let (vpn, _) = connect(account, port).await?;
    let fetched = fetch(&format!("socks5://127.0.0.1:{port}"), page).await;
    vpn.disconnect().await;
    fetched
}

impl Watched {
    fn sample(&mut self, step: u32) -> Result<()> {
        let total = |of: fn(u32) -> std::io::Result<f64>| self.pids.iter().map(|pid| of(*pid)).sum::<Result<f64, _>>();
        let mut sample =
            Sample { megabytes: total(heap_megabytes)?, descriptors: total(descriptors)?, files: BTreeMap::new() };
        self.folders.iter().try_for_each(|folder| add_files(folder, &mut sample.files))?;
        let (Sample { megabytes, descriptors, .. }, disk) = (&sample, sample.files.values().sum::<f64>());
        tracing::info!(
            "step {step}, {}: {megabytes:.1} MB, {descriptors} descriptors, {disk:.0} kB on disk",
            self.name
        );
        self.samples.push(sample);
        Ok(())
    }

    /// `minutes` is the length of a third.
    fn rows(&self, minutes: f64) -> Vec<Row> {
        let (name, third) = (self.name, self.samples.len() / 3);
        let thirds = |of: &dyn Fn(&Sample) -> f64| {
            [1, 2].map(|part| median(self.samples[part * third..][..third].iter().map(of).collect()))
        };
        let flat = |what: &str, [middle, last]: [f64; 2]| {
            Row::new(format!("{name}: {what}, {last:.0} after {middle:.0}"), last / middle, "times", Goal::Below(1.1))
        };
        let mut rows = vec![
            flat("MB of memory", thirds(&|sample| sample.megabytes)),
            flat("descriptors", thirds(&|sample| sample.descriptors)),
        ];
        for part in 1..=PARTS {
            let [from, to] = [part - 1, part].map(|edge| edge * self.samples.len() / PARTS);
            let megabytes = median(self.samples[from..to].iter().map(|sample| sample.megabytes).collect());
            rows.push(Row::figure(format!("{name}: median memory in part {part} of {PARTS}"), megabytes, "MB"));
        }
        for file in self.samples.last().into_iter().flat_map(|last| last.files.keys()) {
            let [middle, last] = thirds(&|sample| sample.files.get(file).copied().unwrap_or(0.0));
            if last - middle >= minutes {
                rows.push(Row::figure(format!("{name}: growth of {file}"), (last - middle) / minutes, "kB/min"));
            }
        }
        rows
    }
}

/// A file may be gone before it is looked at.
#[allow(clippy::cast_precision_loss, reason = "far below 2^52")]
fn add_files(folder: &Path, files: &mut BTreeMap<String, f64>) -> Result<()> {
    for entry in std::fs::read_dir(folder).with_context(|| folder.display().to_string())?.flatten() {
        let Ok(metadata) = entry.metadata() else { continue };
        if metadata.is_dir() {
            add_files(&entry.path(), files)?;
        } else {
            let name = entry.file_name().to_string_lossy().into_owned();
            let kind = name.split(|letter: char| letter.is_ascii_digit()).next().unwrap_or_default();
            let place = folder.file_name().unwrap_or_default().to_string_lossy().replace(char::is_numeric, "");
            *files.entry(format!("{place}/{kind}")).or_default() += metadata.len() as f64 / 1e3;
        }
    }
    Ok(())
}
