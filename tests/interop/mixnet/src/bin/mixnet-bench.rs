//! Prints how fast a client of ours is beside one with the published SDK: both take turns on one network of ours, nodes and
//! all on this machine.
//!
//! `mixnet-bench client|applications [--json FILE]`. It fails if a row misses its goal.

use std::path::Path;
use std::time::Instant;

use anyhow::{Result, bail};
use interop_crypto::report::{Report, this_machine};
use interop_crypto::rows::{Row, Unit};
use interop_mixnet::{Client, Sdk, WebServer};
use interop_quorum::LocalnetProgram;

const BYTES: usize = 10_000_000;
/// Bytes a second that can be sent to an anonymous client: it sends 50 packets a second with 1604 bytes each, and every 460 of
/// these are a reply block, which carries one such packet back (`docs/protocol/data-plane.md` 4).
const CARRIED_BY_REPLY_BLOCKS: f64 = 50.0 * 1604.0 / 460.0 * 1604.0;
/// Downloads whose mean is taken. One draws 1,800 pauses, so its schedule alone is off the nominal rate by 2.4 % (1 / √1800).
const SCHEDULES: u32 = 3;
/// Pages whose median is taken. Their times scatter by a quarter, so that of 201 is off by about 2 %.
const PAGES: usize = 201;

#[tokio::main]
async fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let (group, json) = match &arguments[..] {
        [group] => (group, None),
        [group, option, file] if option == "--json" => (group, Some(Path::new(file))),
        _ => bail!("mixnet-bench takes a group and, if wanted, --json FILE"),
    };
    let network = LocalnetProgram::start()?;
    let mut report = Report::new("Whole network", this_machine());
    match group.as_str() {
        "client" => client(&network, &mut report).await?,
        "applications" => applications(&network, &mut report).await?,
        _ => bail!("the groups are client and applications"),
    }
    report.finish(json)
}

/// Packets leave as soon as they are made: with the usual pauses between packets, both would wait most of the time.
async fn client(network: &LocalnetProgram, report: &mut Report) -> Result<()> {
    let description = network.description().await?;
    let start = async |sdk| {
        let started = Instant::now();
        Client::start(sdk, &["--at-once", &description]).await?;
        Ok(milliseconds(started))
    };
    report.add(compare("a client from its start until it is connected", 1.1, 30, start).await?);
    let send = async |sdk| {
        let mut client = Client::start(sdk, &["--at-once", &description, &BYTES.to_string()]).await?;
        let sent = Instant::now();
        client.arrived().await?;
        Ok(milliseconds(sent))
    };
    report.add(compare("10 MB from a client to itself", 1.5, 3, send).await?);
    Ok(())
}

/// Pages through SOCKS5, anonymously.
async fn applications(network: &LocalnetProgram, report: &mut Report) -> Result<()> {
    let description = network.description().await?;
    let at_once = ["--at-once", &description, "anonymous-socks5", &network.exit()?.network_requester];
    let as_usual = &at_once[1..];
    let (small, large) = (WebServer::start(1000).await?, WebServer::start(BYTES).await?);

    let first_byte = async |sdk| {
        let (proxy, mut times) = (Client::start(sdk, as_usual).await?, Vec::new());
        for _ in 0..PAGES {
            times.push(small.fetch(&proxy.address).await?.first_byte);
        }
        times.sort();
        Ok(times[times.len() / 2].as_secs_f64() * 1000.0)
    };
    report.add(compare("the first byte of a page, median", 1.12, 1, first_byte).await?);

    let download = async |sdk, arguments| {
        let proxy = Client::start(sdk, arguments).await?;
        Ok(large.fetch(&proxy.address).await?.whole.as_secs_f64() * 1000.0)
    };
    let goal = 1000.0 * BYTES as f64 / (0.9 * CARRIED_BY_REPLY_BLOCKS);
    let usual = async |sdk| {
        let mut sum = 0.0;
        for number in 1..=SCHEDULES {
            eprintln!("paced download {number} of {SCHEDULES}, about 40 s");
            sum += download(sdk, as_usual).await?;
        }
        Ok(sum / f64::from(SCHEDULES))
    };
    let row = compare("10 MB, at 90 % of what reply blocks carry", goal, 1, usual);
    report.add(Row { unit: Unit::Latency, ..row.await? });
    report.add(compare("10 MB without pauses", 2.0, 3, async |sdk| download(sdk, &at_once).await).await?);
    Ok(())
}

/// The best of some rounds, in which both take turns.
async fn compare(work: &'static str, goal: f64, rounds: usize, time: impl AsyncFn(Sdk) -> Result<f64>) -> Result<Row> {
    let (mut ours, mut peer) = (f64::INFINITY, f64::INFINITY);
    for round in 1..=rounds {
        eprintln!("{work}: round {round} of {rounds}");
        peer = peer.min(time(Sdk::Published).await?);
        ours = ours.min(time(Sdk::Ours).await?);
    }
    Ok(Row { work, ours, peer, unit: Unit::Milliseconds, goal })
}

fn milliseconds(since: Instant) -> f64 {
    since.elapsed().as_secs_f64() * 1000.0
}
