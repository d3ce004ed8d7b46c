//! `nym-vpnd` against two nested tunnels of `wireguard-go`, through the same gateways.

use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use tokio::io::AsyncReadExt;
use tokio::process::Command;

use super::line::{Line, Program, User, shell};
use super::network::{KERNEL_EXIT, Network};
use super::web::WebServer;
use super::{HOME, ROUNDS, megabits};
use crate::Options;
use crate::row::{Goal, Row, median};

/// Only the processors limit it. Client, gateways and server share them.
const WIRE: Line = Line { name: "wire", round_trip_ms: 0, loss: 0.0, megabits: [f64::INFINITY; 2], ..HOME };
/// Of a download, and what arrives of one before the client's address changes.
const DOWNLOADS: [(Line, u32); 2] = [(WIRE, 200_000_000), (HOME, 15_000_000)];
const BEFORE_CHANGE: usize = 2_000_000;

pub(super) struct Bench<'b> {
    pub options: &'b Options,
    pub web: &'b WebServer,
    pub user: &'b User,
    pub folder: &'b Path,
}

pub async fn measure(options: &Options) -> Result<Vec<Row>> {
    let network = Network::start(&options.programs).await?;
    let (web, mut rows) = (WebServer::start().await?, Vec::new());
    for (line, bytes) in DOWNLOADS {
        let folder = tempfile::tempdir()?;
        for name in ["daemon", "export"] {
            network.prepare(&folder.path().join(name), &line, KERNEL_EXIT, ([127, 0, 0, 1], 0).into())?;
        }
        let bench = Bench { options, web: &web, user: &line.connect().await?, folder: folder.path() };
        rows.extend(bench.all(&line, bytes).await.with_context(|| format!("on the line {}", line.name))?);
    }
    Ok(rows)
}

impl Bench<'_> {
    pub async fn start(&self) -> Result<Program> {
        // The daemon gets a resolver's file of its own.
        let script = self.script(
            "touch resolv.conf; mount --bind resolv.conf /etc/resolv.conf; exec nym-vpnd --log error --folder daemon",
        );
        let daemon = self.user.start("unshare".as_ref(), &["--mount", "sh", "-ec", &script].map(str::to_owned))?;
        self.run("until [ -S socket ] && nym-vpnc status 2>&1; do sleep 0.1; done").await?;
        Ok(daemon)
    }

    async fn all(&self, line: &Line, bytes: u32) -> Result<Vec<Row>> {
        let daemon = self.start().await?;
        self.run("nym-vpnc --folder export tunnel export . 2>&1; sed -i /^DNS/d nym-exit.conf").await?;

        let [mut plain, mut quic, mut peer] = [const { Vec::new() }; 3];
        for _ in 0..ROUNDS {
            for (switch, rates) in [("off", &mut plain), ("on", &mut quic)] {
                self.connect(switch).await?;
                rates.push(self.rate(bytes).await?);
            }
            self.run("nym-vpnc disconnect; wg-quick up ./nym-entry.conf 2>&1; wg-quick up ./nym-exit.conf 2>&1")
                .await?;
            peer.push(self.rate(bytes).await?);
            self.run("wg-quick down ./nym-exit.conf 2>&1; wg-quick down ./nym-entry.conf 2>&1").await?;
        }
        let [plain, quic, peer] = [plain, quic, peer].map(median);
        let name = |work: &str| format!("{}: {work}", line.name);
        let mut rows = vec![
            Row::figure(name("download by TUN; peer: wireguard-go twice"), plain, "Mbit/s")
                .against_rate(Some(peer))
                // Under loss, TCP limits both, and the timing of the losses decides.
                .at_least_times(if line.loss > 0.0 { 0.8 } else { 2.5 }),
            Row::figure(name("the same by QUIC; peer: without"), quic, "Mbit/s")
                .against_rate(Some(plain))
                .at_least_times(0.6),
        ];
        if line.round_trip_ms > 0 {
            let goal = 2.0 + (Duration::from_millis(line.round_trip_ms) * 10).as_secs_f64();
            for (switch, host, work) in [("off", 3, "pause at a change of address"), ("on", 4, "the same by QUIC")] {
                self.connect(switch).await?;
                rows.push(Row::new(name(work), self.pause(line, host).await?, "s", Goal::Below(goal)));
            }
        } else {
            self.connect("off").await?;
            let megabytes = test_support::process::resident_megabytes(daemon.pid().context("the daemon has ended")?)?;
            rows.push(Row::new("the connected daemon, idle after these downloads", megabytes, "MB", Goal::Below(50.0)));
        }
        self.run("nym-vpnc disconnect").await?;
        Ok(rows)
    }

    pub async fn connect(&self, quic: &str) -> Result<()> {
        let cubic = "ip route replace 128.0.0.0/1 dev nym0 table 333 congctl cubic";
        self.run(&format!("nym-vpnc tunnel set --ct {quic}; nym-vpnc connect --wait; {cubic}")).await.map(drop)
    }

    /// In Mbit/s, from the first byte to the last.
    async fn rate(&self, bytes: u32) -> Result<f64> {
        let format = "%{size_download} %{time_starttransfer} %{time_total}";
        let said = self.run(&format!("curl -sSf -m 120 -o /dev/null -w '{format}' {}", self.web.url(bytes))).await?;
        let numbers = said.split(' ').map(str::parse).collect::<Result<Vec<f64>, _>>()?;
        ensure!(numbers.len() == 3 && numbers[0] >= f64::from(bytes), "curl says {said}");
        Ok(megabits(bytes, numbers[2] - numbers[1]))
    }

    /// The longest time without data in a download, after the client has moved to 192.0.2.`host`.
    async fn pause(&self, line: &Line, host: u8) -> Result<f64> {
        let mut curl = self.user.command("curl".as_ref());
        let mut curl = curl.args(["-sSfN", "-m", "120", &self.web.url(8_000_000)]).stdout(Stdio::piped()).spawn()?;
        let (mut page, mut buffer) = (curl.stdout.take().context("no output")?, vec![0; BEFORE_CHANGE]);
        page.read_exact(&mut buffer).await?;
        let (old, new) = (format!("192.0.2.{}", host - 1), format!("192.0.2.{host}"));
        shell(Command::new("sh"), &format!("ip route add {new} dev {} congctl cubic", line.name)).await?;
        let (mut last, mut longest) = (Instant::now(), Duration::ZERO);
        self.run(&format!("ip address add {new} dev user; ip address delete {old}/32 dev user")).await?;
        while page.read(&mut buffer).await? > 0 {
            longest = longest.max(std::mem::replace(&mut last, Instant::now()).elapsed());
        }
        ensure!(curl.wait().await?.success(), "the download has broken off");
        Ok(longest.as_secs_f64())
    }

    pub async fn run(&self, script: &str) -> Result<String> {
        let output = self.user.command("sh".as_ref()).args(["-ec", &self.script(script)]).output().await?;
        ensure!(output.status.success(), "{script}: {output:?}");
        Ok(String::from_utf8(output.stdout)?)
    }

    fn script(&self, script: &str) -> String {
        let [folder, programs] = [self.folder, &self.options.programs].map(nym_program::quoted);
        format!("PATH=$(realpath {programs}):$PATH; cd {folder}; export NYM_VPND_SOCKET=$PWD/socket; {script}")
    }
}
