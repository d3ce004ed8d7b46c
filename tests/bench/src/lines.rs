//! Messages, SOCKS and the VPN for a user behind a line with delay, loss and limited rates. Nodes and the web server are in this
//! network namespace, the user's programs in one of their own.

pub mod daemon;
mod line;
mod network;
mod stream;
mod web;

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use line::{Addressing, Line, User};
use network::{KERNEL_EXIT, Network, USER_SPACE_EXIT};
use stream::Route;
use tokio::time::sleep;
use web::WebServer;

use crate::Options;
use crate::row::{Goal, Row};

const HOME: Line = Line {
    name: "home",
    round_trip_ms: 30,
    jitter_ms: 0,
    loss: 0.001,
    mtu: 1500,
    megabits: [50.0, 10.0],
    addressing: Addressing::Direct,
};
const FAR: Line = Line { name: "far", round_trip_ms: 250, loss: 0.0, ..HOME };
/// The far one is first: later the gateways store messages for clients that have left.
const LINES: [Line; 6] = [
    FAR,
    HOME,
    Line { name: "mobile", round_trip_ms: 80, loss: 0.01, mtu: 1380, megabits: [20.0, 0.7], ..HOME },
    Line { name: "reordering", round_trip_ms: 40, jitter_ms: 3, loss: 0.0, megabits: [12.0, 12.0], ..HOME },
    Line { name: "ipv6", loss: 0.0, addressing: Addressing::Ipv6Only, ..HOME },
    Line { name: "nat", loss: 0.0, addressing: Addressing::Nat, ..HOME },
];
/// Downloads of each side. Their total time counts.
const ROUNDS: u32 = 3;
const MESSAGE: &str = "50000";
const VPN_PROXY: &str = "127.0.0.1:1080";
/// How long the disk is watched for an idle client.
const IDLE: Duration = Duration::from_secs(30);

struct Bench<'b> {
    options: &'b Options,
    network: &'b Network,
    web: &'b WebServer,
    line: &'b Line,
    user: User,
}

pub async fn measure(options: &Options) -> Result<Vec<Row>> {
    let lines: Vec<_> =
        LINES.iter().filter(|line| options.line.as_ref().is_none_or(|name| name == line.name)).collect();
    ensure!(!lines.is_empty(), "the lines are {}", LINES.map(|line| line.name).join(", "));
    let network = Network::start(&options.programs).await?;
    let (web, mut rows) = (WebServer::start().await?, Vec::new());
    for line in lines {
        tracing::info!("measuring the line {}", line.name);
        let bench = Bench { options, network: &network, web: &web, line, user: line.connect().await? };
        let measured = async {
            if line.name == FAR.name {
                rows.push(bench.idle_writes().await?);
            }
            rows.extend(bench.vpn().await?);
            rows.extend([bench.socks().await?, bench.message().await?]);
            anyhow::Ok(())
        };
        let outcome = measured.await.with_context(|| format!("on the line {}", line.name));
        if let Err(error) = outcome {
            tracing::error!("{error:#}");
            rows.push(Row::new(format!("{}: measurements that broke off", line.name), 1.0, "", Goal::AtMost(0.0)));
        }
    }
    Ok(rows)
}

impl Bench<'_> {
    async fn vpn(&self) -> Result<Vec<Row>> {
        let (folder, mut rows) = (tempfile::tempdir()?, Vec::new());
        let direct = stream::rates(&self.user, self.line, Route::Direct).await?;
        self.network.prepare(&folder.path().join("daemon"), self.line, KERNEL_EXIT, VPN_PROXY.parse()?)?;
        let daemon = daemon::Bench { options: self.options, web: self.web, user: &self.user, folder: folder.path() };
        let _running = daemon.start().await?;
        let proxy_goal = if self.line.jitter_ms > 0 { 0.6 } else { 0.7 };
        for (work, exit, route, goal) in [
            ("daemon, kernel exit", KERNEL_EXIT, Route::Device, 0.8),
            ("proxy, kernel exit", KERNEL_EXIT, Route::Proxy(VPN_PROXY), proxy_goal),
            ("proxy, user-space exit", USER_SPACE_EXIT, Route::Proxy(VPN_PROXY), proxy_goal),
        ] {
            daemon.run(&format!("nym-vpnc gateway set --exit-country {exit}")).await?;
            daemon.connect("off").await?;
            let ours = stream::rates(&self.user, self.line, route).await?;
            for ((direction, ours), direct) in ["download", "upload"].into_iter().zip(ours).zip(direct) {
                let work = format!("{direction}, {work}; peer: direct");
                rows.push(self.row(&work, ours, "Mbit/s", Some(direct)).at_least_times(goal));
            }
        }
        daemon.run("nym-vpnc disconnect").await?;
        Ok(rows)
    }

    /// Without pacing, which would hold both to the same rate.
    async fn socks(&self) -> Result<Row> {
        let (network, exit) = (self.network.details(self.line)?, self.network.requester.clone());
        let arguments = ["--at-once".to_owned(), network, "anonymous-socks5".to_owned(), exit];
        let bytes = if self.line.loss < 0.01 { 5_000_000 } else { 500_000 };
        let (ours, peer) = self
            .both(async |talk| {
                let mut client = self.user.start(talk, &arguments)?;
                let proxy = client.line().await?;
                let mut seconds = 0.0;
                for _ in 0..ROUNDS {
                    seconds += self.web.fetch(&self.user, &proxy, bytes).await?;
                }
                Ok(megabits(ROUNDS * bytes, seconds))
            })
            .await?;
        // Under loss, the TCP connection to the gateway limits both.
        let goal = if self.line.loss > 0.0 { 0.9 } else { 1.0 };
        Ok(self.row("SOCKS download; peer: upstream's SDK", ours, "Mbit/s", peer).at_least_times(goal))
    }

    /// With the usual pacing and cover traffic.
    async fn message(&self) -> Result<Row> {
        let arguments = [self.network.details(self.line)?, MESSAGE.to_owned()];
        let (ours, peer) = self
            .both(async |talk| {
                let mut client = self.user.start(talk, &arguments)?;
                client.line().await?;
                let sent = Instant::now();
                client.line().await?;
                Ok(megabits(MESSAGE.parse()?, sent.elapsed().as_secs_f64()))
            })
            .await?;
        Ok(self.row("50 kB message to oneself; peer: the same", ours, "Mbit/s", peer))
    }

    async fn idle_writes(&self) -> Result<Row> {
        let mut client =
            self.user.start(&self.options.programs.join("examples/talk"), &[self.network.details(self.line)?])?;
        client.line().await?;
        // Its registration is written.
        sleep(Duration::from_secs(5)).await;
        let before = self.network.written_by_gateways()?;
        sleep(IDLE).await;
        // The client has chosen one of them.
        let written = self.network.written_by_gateways()?.into_iter().zip(before).map(|(after, before)| after - before);
        let rate = written.fold(0.0, f64::max) / IDLE.as_secs_f64() / 1e3;
        Ok(Row::new(
            format!("{}: a gateway's disk writes for an idle client", self.line.name),
            rate,
            "kB/s",
            Goal::Below(5.0),
        ))
    }

    /// With our SDK, and with upstream's. A failure of that one is no failure of the run.
    async fn both(&self, measure: impl AsyncFn(&Path) -> Result<f64>) -> Result<(f64, Option<f64>)> {
        let ours = measure(&self.options.programs.join("examples/talk")).await?;
        let Some(peer) = &self.options.peer else { return Ok((ours, None)) };
        Ok((ours, measure(peer).await.inspect_err(|error| tracing::warn!("upstream's client failed: {error:#}")).ok()))
    }

    fn row(&self, work: &str, ours: f64, unit: &'static str, peer: Option<f64>) -> Row {
        Row::figure(format!("{}: {work}", self.line.name), ours, unit).against_rate(peer)
    }
}

fn megabits(bytes: u32, seconds: f64) -> f64 {
    f64::from(bytes) * 8e-6 / seconds
}
