//! What a user waits for at a distance from the servers: nym-cli's commands, and nym-api's large routes.

mod cases;
mod network;
mod proxy;

use std::path::Path;
use std::process::Stdio;

use anyhow::{Context as _, Result, ensure};
use test_support::process::processor_seconds;
use tokio::io::AsyncReadExt as _;
use tokio::process::Command;

use self::cases::{CASES, Case, EXCUSED, ROUTES};
use self::network::{Network, indices};
use self::proxy::{Proxy, Traffic};
use crate::Options;
use crate::row::{Goal, Row};

/// The requests over which a server's CPU time is averaged.
const REPEATS: u32 = 50;

pub async fn measure(options: &Options) -> Result<Vec<Row>> {
    let program = options.programs.join("nym-cli");
    if options.only.is_empty() {
        let forgotten = forgotten(&program).await?;
        ensure!(forgotten.is_empty(), "these commands only read, and have no case: {}", forgotten.join(", "));
    }
    let is_wanted = |name: &str| options.only.is_empty() || options.only.iter().any(|words| name.contains(words));
    let cases: Vec<&Case> = CASES.iter().filter(|case| is_wanted(case.words)).collect();
    let routes: Vec<&str> = ROUTES.iter().copied().filter(|route| is_wanted(route)).collect();
    ensure!(cases.len() + routes.len() > 0, "no command or route has the words of --only");

    let mut network = Network::start(options).await?;
    let mut rows = Vec::new();
    for &nodes in &options.nodes {
        network.grow(nodes).await?;
        let home = tempfile::tempdir()?;
        for route in &routes {
            rows.push(download(&network, route).await?);
        }
        for case in &cases {
            if let Some(peer) = options.peer.as_ref().filter(|_| case.only_reads()) {
                let row = run(peer, home.path(), &network, case).await?;
                rows.push(Row { work: format!("{} (peer)", row.work), holds: true, ..row });
            }
            rows.push(run(&program, home.path(), &network, case).await?);
        }
    }
    network.localnet.discard().await?;
    Ok(rows)
}

async fn run(program: &Path, home: &Path, network: &Network, case: &Case) -> Result<Row> {
    let proxy = Proxy::start().await?;
    let mnemonic = network.account(case.who).mnemonic.to_string();
    let mut command = Command::new(program);
    command.env_clear().env("HOME", home).env("HTTP_PROXY", &proxy.url).env("MNEMONIC", mnemonic);
    command.arg("-c").arg(network.localnet.env_file());
    if let Some(indices) = indices(case.who) {
        command.arg("--account-index").arg(indices);
    }
    command.args(network.fill(case.words).split(' '));
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn()?;
    let mut errors = String::new();
    child.stderr.take().context("it has a pipe")?.read_to_string(&mut errors).await?;
    // An ended process has its figures until it is waited for.
    let seconds = processor_seconds(child.id().context("it was not waited for")?)?;
    let code = child.wait().await?.code();

    let traffic = proxy.traffic();
    let work = describe(network, &format!("{:?}: {}", case.who, case.words), &traffic, seconds);
    let mut row = match case.most_in_a_row(network.nodes) {
        Some(most) => Row::new(work, traffic.in_a_row.into(), "in a row", Goal::AtMost(most.into())),
        None => Row::figure(work, traffic.in_a_row.into(), "in a row"),
    };
    if code != Some(case.exit) || traffic.requests == 0 {
        tracing::warn!("it has ended with {code:?} after {} requests: {errors}", traffic.requests);
        row.holds = false;
        row.goal = format!("exit {}", case.exit);
    }
    Ok(row)
}

/// As a browser asks for it. The CPU time is the server's.
async fn download(network: &Network, route: &str) -> Result<Row> {
    let server = &network.localnet.signers[0];
    let url = server.url().join(&network.fill(route))?;
    let get = async |client: &reqwest::Client| {
        client.get(url.clone()).header("accept-encoding", "gzip").send().await?.error_for_status()?.bytes().await
    };
    let proxy = Proxy::start().await?;
    let distant = reqwest::Client::builder().proxy(reqwest::Proxy::http(&proxy.url)?).build()?;
    if let Err(error) = get(&distant).await {
        return Ok(Row { holds: false, ..Row::figure(format!("{route}: {error}"), 0.0, "in a row") });
    }
    let pid = server.pid().context("the signer has ended")?;
    let near = reqwest::Client::builder().no_proxy().build()?;
    let before = processor_seconds(pid)?;
    for _ in 0..REPEATS {
        get(&near).await?;
    }
    let seconds = (processor_seconds(pid)? - before) / f64::from(REPEATS);
    let traffic = proxy.traffic();
    Ok(Row::figure(describe(network, route, &traffic, seconds), traffic.in_a_row.into(), "in a row"))
}

fn describe(network: &Network, name: &str, traffic: &Traffic, seconds: f64) -> String {
    format!(
        "{:>4} nodes: {name:<72.72} {:>4} requests {:>7.1} kB {:>6.1} ms of CPU",
        network.nodes,
        traffic.requests,
        f64::from(traffic.bytes) / 1e3,
        seconds * 1e3
    )
}

/// The commands that have neither a case nor an excuse, although their short help offers a network and no `--dry-run`.
async fn forgotten(program: &Path) -> Result<Vec<String>> {
    let mut paths = vec![String::new()];
    let mut reading = Vec::new();
    while let Some(path) = paths.pop() {
        let help = Command::new(program).args(path.split_whitespace()).arg("-h").output().await?;
        let help = String::from_utf8(help.stdout)?;
        let below = subcommands(&help);
        if below.is_empty() && help.contains("--config-env-file") && !help.contains("--dry-run") {
            reading.push(path.clone());
        }
        let below = below.into_iter().map(|name| format!("{path} {name}").trim_start().to_owned());
        paths.extend(below.filter(|path| !EXCUSED.contains(&path.as_str())));
    }
    ensure!(reading.iter().any(|path| path == "network check"), "the help of {} is not understood", program.display());
    reading.retain(|path| !CASES.iter().any(|case| format!("{} ", case.words).starts_with(&format!("{path} "))));
    Ok(reading)
}

fn subcommands(help: &str) -> Vec<&str> {
    let listed = help.lines().skip_while(|line| *line != "Commands:").skip(1).take_while(|line| !line.is_empty());
    let names = listed.filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    names.filter(|name| !["", "help"].contains(name)).collect()
}
