//! Runs the manual's commands as printed, on one localnet. Each page gets a new shell and folder, so it cannot rely on another.
//!
//! A section is run if it has the [`MARK`]. Every command must succeed and print the lines shown below it, in which `…` matches
//! anything. Only ports and the home folder are changed, because other tests share the machine.

use std::fs;
use std::net::SocketAddr;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use localnet::{Process, beside, free_port};
use serde_json::Value;

const MARK: &str = "<!-- tested: scripts/test runs the commands of this section -->";
/// The pages of `docs` with a [`MARK`]. The last one moves the chain's clock.
const PAGES: [&str; 10] = [
    "scores.md",
    "history.md",
    "chain.md",
    "clients.md",
    "vpn.md",
    "staking.md",
    "node.md",
    "nym-api.md",
    "fleet.md",
    "localnet.md",
];
/// How every page starts its localnet.
const START: &str = "scripts/localnet --env-file localnet.env --json localnet.json";
/// Stands before each command's output.
const SEPARATOR: &str = "-- next command --";
/// For the localnet, and for each page: what waits for something that never comes ends all the same.
const PATIENCE: Duration = Duration::from_secs(600);

/// A command, and the lines below it.
struct Step {
    command: String,
    says: Vec<String>,
}

#[tokio::test(flavor = "multi_thread")]
async fn the_commands_of_the_manual_run_as_printed() {
    let shared = tempfile::tempdir().unwrap();
    let (localnet, report) = start_localnet(shared.path()).await;
    assert_eq!(report["ok"], true, "{:#}", report["steps"]);
    assert_eq!(report["steps"].as_array().unwrap().last().unwrap()["name"], "ceremony", "a start demonstrates nothing");
    for page in PAGES {
        let folder = tempfile::tempdir().unwrap();
        for file in ["localnet.env", "localnet.env.sh", "localnet.json"] {
            symlink(shared.path().join(file), folder.path().join(file)).unwrap();
        }
        run_page(page, report["endpoints"]["rpc"].as_str().unwrap(), folder.path()).await;
    }
    assert!(localnet.stop().await);
    assert!(!shared.path().join("localnet.json").exists(), "it says that the network is up");
}

#[test]
fn every_marked_page_is_run_and_says_how_to_start_its_localnet() {
    let names = fs::read_dir(repository().join("docs")).unwrap().map(|entry| entry.unwrap().file_name());
    for page in names.map(|name| name.into_string().unwrap()).filter(|name| name.ends_with(".md")) {
        let text = read_page(&page);
        let is_marked = text.lines().any(|line| line == MARK);
        assert_eq!(is_marked, PAGES.contains(&page.as_str()), "{page}");
        assert!(!is_marked || (text.contains(START) && !steps(&page).is_empty()), "{page}");
    }
}

async fn run_page(page: &str, rpc: &str, folder: &Path) {
    let steps = steps(page);
    let mut shell = shell(&steps, rpc, folder);
    let ended = tokio::task::spawn_blocking(move || shell.status().unwrap()).await.unwrap();
    let screen = fs::read_to_string(folder.join("screen")).unwrap();
    let outputs: Vec<_> = screen.split(SEPARATOR).skip(1).collect();
    let last = &steps[outputs.len() - 1].command;
    assert!(ended.success() && outputs.len() == steps.len(), "{screen}\n{page}: {ended}: {last}");
    for (Step { command, says }, output) in steps.iter().zip(outputs) {
        let mut lines = output.lines();
        for printed in says {
            assert!(lines.any(|line| is_like(line, printed)), "$ {command}{output}but {page} has: {printed}");
        }
    }
}

fn read_page(page: &str) -> String {
    fs::read_to_string(repository().join("docs").join(page)).unwrap()
}

fn steps(page: &str) -> Vec<Step> {
    let text = read_page(page).replace("\\\n", "");
    let mut steps = Vec::new();
    for section in text.split("\n## ").filter(|section| section.contains(MARK)) {
        let blocks = section.split("```console\n").skip(1).map(|rest| rest.split("```").next().unwrap());
        for line in blocks.flat_map(str::lines) {
            match line.strip_prefix("$ ") {
                Some(command) => steps.push(Step { command: command.to_owned(), says: Vec::new() }),
                None => steps.last_mut().unwrap().says.push(line.to_owned()),
            }
        }
    }
    steps
}

/// The localnet has a terminal of its own, and the reader waits for its report.
async fn start_localnet(folder: &Path) -> (Process, Value) {
    let options = START.strip_prefix("scripts/localnet ").unwrap().split(' ').map(|option| match option {
        file if file.starts_with("localnet.") => folder.join(file).display().to_string(),
        option => option.to_owned(),
    });
    let contracts = repository().join("target/contracts").display().to_string();
    let here = ["--contracts", &contracts, "--rpc", "127.0.0.1:0", "--signer-port", "0"];
    let options: Vec<String> = options.chain(here.map(str::to_owned)).collect();
    let options: Vec<&str> = options.iter().map(String::as_str).collect();
    let localnet = Process::start(&beside("localnet").unwrap(), &options, &folder.join("localnet.log")).unwrap();
    let report = folder.join("localnet.json");
    let began = Instant::now();
    while !report.exists() {
        assert!(localnet.ended().is_none() && began.elapsed() < PATIENCE, "{:?}", localnet.last_lines(20));
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    assert_eq!(report.metadata().unwrap().permissions().mode() & 0o777, 0o600, "it holds mnemonics");
    (localnet, serde_json::from_slice(&fs::read(report).unwrap()).unwrap())
}

/// A shell that types the commands, and writes what they say to the file `screen`.
fn shell(steps: &[Step], rpc: &str, folder: &Path) -> std::process::Command {
    let [http, mixnet, clients, signer, metrics, socks, proxy] =
        [(); 7].map(|()| SocketAddr::from(([127, 0, 0, 1], free_port().unwrap())));
    let mut script =
        "exec >>screen 2>&1\nshopt -s expand_aliases\nset -eu\ntrap 'kill $(jobs -p) || true' EXIT\n".to_owned();
    script.extend(steps.iter().map(|step| format!("echo; echo '{SEPARATOR}'\n{}\n", step.command)));
    let script = script
        .replace("socks5 run", &format!("socks5 run --port {}", socks.port()))
        .replace("127.0.0.1:1080", &socks.to_string())
        .replace("--port 8090", &format!("--port {}", proxy.port()))
        .replace("127.0.0.1:8090", &proxy.to_string())
        .replace("--host 127.0.0.1", &format!("--host 127.0.0.1 --http-api-port {}", http.port()))
        .replace("127.0.0.1:26657", rpc.trim_start_matches("http://").trim_end_matches('/'))
        .replace("127.0.0.1:8100", &signer.to_string())
        .replace("127.0.0.1:8101", &metrics.to_string());
    fs::write(folder.join("page.sh"), script + "echo\n").unwrap();
    let mut bash = std::process::Command::new("timeout");
    bash.arg(PATIENCE.as_secs().to_string()).args(["bash", "page.sh"]);
    bash.current_dir(folder).env_clear().env("PATH", std::env::var("PATH").unwrap()).env("HOME", folder);
    for (name, address) in [("HTTP", http), ("MIXNET", mixnet), ("ENTRY", clients)] {
        bash.env(format!("NYMNODE_{name}_BIND_ADDRESS"), address.to_string());
    }
    bash
}

fn is_like(line: &str, printed: &str) -> bool {
    let Some((start, later)) = printed.split_once('…') else { return line == printed };
    let Some(rest) = line.strip_prefix(start) else { return false };
    (0..=rest.len()).filter_map(|skipped| rest.get(skipped..)).any(|rest| is_like(rest, later))
}

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}
