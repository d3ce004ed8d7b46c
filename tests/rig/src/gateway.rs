//! A `nym-node` process that takes tickets, and a client that only pays.

mod client;

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Stdio;

pub use client::{Connection, Endpoint};
use ed25519_dalek::VerifyingKey;
use nym_node_requests::{Announcement, Signed};
use serde::Deserialize;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};

use crate::directory::ask;

const ACCESS_TOKEN: &str = "test";
const ENV_FILE: &str = "network.env";

/// An unbonded entry gateway that follows the chain's clock. It is killed when dropped.
pub struct GatewayProcess {
    program: PathBuf,
    folder: PathBuf,
    mnemonic: String,
    http: reqwest::Client,
    running: Option<(Child, SocketAddr)>,
}

/// The ticket metrics of a gateway.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TicketCounts {
    /// All that it has served.
    pub taken: u64,
    /// Neither paid nor lost.
    pub waiting: u64,
    /// Waiting, and accepted by too few signers.
    pub unconfirmed: u64,
    /// Paid on the chain.
    pub paid: u64,
    /// Given up, for any reason.
    pub lost: u64,
}

#[derive(Deserialize)]
struct Started {
    http: SocketAddr,
}

impl GatewayProcess {
    /// Configures a node in `folder` whose own account has this `mnemonic`. `settings` are further TOML lines.
    pub fn new(program: PathBuf, env_file: &Path, folder: PathBuf, mnemonic: String, settings: &str) -> Self {
        let config = format!(
            "modes.mixnode = false\n\
             host.public_ips = ['127.0.0.1']\n\
             mixnet.bind_address = '127.0.0.1:0'\n\
             mixnet.loops_per_minute = 0\n\
             http.bind_address = '127.0.0.1:0'\n\
             http.access_token = '{ACCESS_TOKEN}'\n\
             gateway_tasks.ws_bind_address = '127.0.0.1:0'\n\
             gateway_tasks.enforce_zk_nyms = true\n\
             debug.testnet = true\n\
             debug.chain_time = true\n\
             {settings}\n"
        );
        fs::create_dir_all(folder.join("config")).unwrap();
        fs::write(folder.join("config/config.toml"), config).unwrap();
        nym_node::NodeKeys::load_or_create(&folder.join("data"), &mut rand::rngs::OsRng).unwrap();
        // Without a nym-api it follows no mixnet, so the network needs no nodes. It finds the signers on the chain.
        let network = fs::read_to_string(env_file).unwrap();
        let lines = network.split_inclusive('\n').filter(|line| !line.starts_with("NYM_API"));
        fs::write(folder.join(ENV_FILE), lines.chain(["NYM_API=\n"]).collect::<String>()).unwrap();
        let http = reqwest::Client::builder().no_proxy().build().unwrap();
        Self { program, folder, mnemonic, http, running: None }
    }

    /// Starts it on new ports and waits until it serves.
    pub async fn start(&mut self) {
        let log = fs::OpenOptions::new().create(true).append(true).open(self.folder.join("log")).unwrap();
        let mut command = self.command("run");
        command.args(["--until-stdin-ends", "--mnemonic", &self.mnemonic]);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(log).spawn().unwrap();
        let line = BufReader::new(child.stdout.as_mut().unwrap()).lines().next_line().await.unwrap();
        let started = line.as_deref().and_then(|line| serde_json::from_str::<Started>(line).ok());
        let started = started.unwrap_or_else(|| panic!("the gateway did not start: {line:?}\n{}", self.log_tail()));
        self.running = Some((child, started.http));
    }

    /// Ends it with SIGKILL.
    pub async fn kill(&mut self) {
        self.running.take().unwrap().0.kill().await.unwrap();
    }

    /// The folder with its `config` and `data`.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// The id of the running process.
    pub fn pid(&self) -> u32 {
        self.running.as_ref().unwrap().0.id().unwrap()
    }

    /// Where clients reach it until its next start.
    pub async fn endpoint(&self) -> Endpoint {
        let said = ask::<Signed<Announcement>>(self.http_address(), "announcement").await.data;
        Endpoint {
            address: SocketAddr::new(self.http_address().ip(), said.websockets.ws_port),
            identity: VerifyingKey::from_bytes(&said.host.keys.ed25519_identity).unwrap(),
        }
    }

    /// Reads its Prometheus metrics.
    pub async fn tickets(&self) -> TicketCounts {
        let request = self.http.get(format!("http://{}/api/v1/metrics/prometheus", self.http_address()));
        let metrics = request.bearer_auth(ACCESS_TOKEN).send().await.unwrap().text().await.unwrap();
        let sum = |name: &str| -> u64 {
            let samples = metrics.lines().filter_map(|line| line.strip_prefix("nym_node_tickets_")?.rsplit_once(' '));
            let named = samples.filter(|(series, _)| series.split('{').next() == Some(name));
            named.map(|(_, value)| value.parse::<u64>().unwrap()).sum()
        };
        let [taken, waiting, unconfirmed, paid, lost] = ["taken", "waiting", "unconfirmed", "paid", "lost"].map(sum);
        TicketCounts { taken, waiting, unconfirmed, paid, lost }
    }

    /// The JSON of `nym-node earnings`, or its error message as a string.
    pub async fn earnings(&self) -> serde_json::Value {
        let output = self.command("earnings").output().await.unwrap();
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| String::from_utf8_lossy(&output.stderr).into())
    }

    /// The last lines of its log.
    pub fn log_tail(&self) -> String {
        let log = fs::read_to_string(self.folder.join("log")).unwrap_or_default();
        let lines: Vec<_> = log.lines().collect();
        lines[lines.len().saturating_sub(30)..].join("\n")
    }

    fn http_address(&self) -> SocketAddr {
        self.running.as_ref().unwrap().1
    }

    fn command(&self, name: &str) -> Command {
        let mut command = Command::new(&self.program);
        command.env_clear().envs(std::env::var_os("RUST_LOG").map(|filter| ("RUST_LOG", filter))).kill_on_drop(true);
        command.arg("-c").arg(self.folder.join(ENV_FILE)).args([name, "-o", "json", "--folder"]).arg(&self.folder);
        command
    }
}
