//! `nym-node run`.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Stdio;

use nym_node::Mode;
use serde_json::Value;
use test_support::process::{self, Signal};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};
use tokio::sync::watch;

/// A node that is killed when this is dropped.
pub struct Process {
    pub http_address: SocketAddr,
    pub mixnet_address: SocketAddr,
    folder: PathBuf,
    mode: &'static str,
    child: Child,
    log: watch::Receiver<String>,
}

impl Process {
    /// Starts a node and waits until it serves.
    pub async fn start(folder: &Path, mode: Mode) -> Self {
        Self::start_as(folder, if mode == Mode::Mixnode { "mixnode" } else { "entry-gateway" }).await
    }

    /// The same with the value of `--mode`.
    pub async fn start_as(folder: &Path, mode: &'static str) -> Self {
        // At a loopback address of its own nobody takes its ports while it restarts.
        let ip = Ipv4Addr::new(127, rand::random::<u8>().clamp(1, 254), rand::random(), rand::random());
        Self::start_at(&ip.to_string(), folder, mode, 0).await
    }

    async fn start_at(ip: &str, folder: &Path, mode: &'static str, clock_ahead: i64) -> Self {
        let wrong_clock = [
            ("LD_PRELOAD", "/usr/$LIB/faketime/libfaketimeMT.so.1"),
            ("FAKETIME", &format!("{clock_ahead:+}")),
            ("FAKETIME_DONT_FAKE_MONOTONIC", "1"),
        ];
        let ports = [("mixnet", 21789), ("http", 28080), ("entry", 29000), ("wireguard", 21822), ("lp-control", 21264)];
        let mut child = Command::new("sh")
            // A write beyond the limit of `set_disk_full` shall fail, and not end the process.
            .args(["-c", r#"trap '' XFSZ; exec "$0" "$@""#, env!("CARGO_BIN_EXE_nym-node")])
            .args(["run", "--local", "--public-ips", ip, "--until-stdin-ends", "--mode", mode, "-o", "json"])
            .args(ports.map(|(name, port)| format!("--{name}-bind-address={ip}:{port}")))
            .args(["--http-access-token", "test", "--folder"])
            .arg(folder)
            .env("NOTIFY_SOCKET", folder.join("systemd"))
            .env("RUST_LOG", "info")
            .envs(wrong_clock.into_iter().filter(|_| clock_ahead != 0))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        let (written, log) = watch::channel(String::new());
        let mut errors = BufReader::new(child.stderr.take().unwrap()).lines();
        let logging = tokio::spawn(async move {
            while let Ok(Some(line)) = errors.next_line().await {
                written.send_modify(|log| log.extend([&line, "\n"]));
            }
        });
        let Some(line) = BufReader::new(child.stdout.take().unwrap()).lines().next_line().await.unwrap() else {
            logging.await.unwrap();
            panic!("the node has not started: {}", *log.borrow());
        };
        let addresses: Value = serde_json::from_str(&line).unwrap();
        let [http_address, mixnet_address] =
            ["http", "mixnet"].map(|name| addresses[name].as_str().unwrap().parse().unwrap());
        Self { http_address, mixnet_address, folder: folder.to_owned(), mode, child, log }
    }

    /// Kills it at once.
    pub async fn kill(mut self) {
        self.child.kill().await.unwrap();
    }

    /// Ends it with a signal and starts it again where it was.
    pub async fn restart(&mut self, signal: Signal) {
        self.restart_with_clock(signal, 0).await;
    }

    /// The same, with a clock that is so many seconds ahead. Needs the package `faketime`.
    pub async fn restart_with_clock(&mut self, signal: Signal, ahead: i64) {
        // Waiting would close it, which also ends the node.
        let _stdin = self.child.stdin.take();
        process::signal(self.id(), signal).unwrap();
        assert_eq!(self.child.wait().await.unwrap().success(), signal == Signal::SIGTERM);
        *self = Self::start_at(&self.http_address.ip().to_string(), &self.folder, self.mode, ahead).await;
    }

    /// Has the system refuse all its writes to files, or take them again. Unlike a small file system this needs no privileges.
    pub async fn set_disk_full(&self, is_full: bool) {
        let limit = if is_full { "--fsize=0:" } else { "--fsize=unlimited:" };
        let status = Command::new("prlimit").args([limit, "--pid", &self.id().to_string()]).status().await;
        assert!(status.expect("prlimit of util-linux is installed").success());
    }

    /// Returns once its log has these words.
    pub async fn logs(&mut self, words: &str) {
        self.log.wait_for(|log| log.contains(words)).await.unwrap();
    }

    /// What Prometheus would read.
    pub async fn metrics(&self) -> String {
        let request = reqwest::Client::new().get(format!("http://{}/api/v1/metrics/prometheus", self.http_address));
        request.bearer_auth("test").send().await.unwrap().text().await.unwrap()
    }

    /// The value of a metric, named with its labels.
    pub async fn metric(&self, name: &str) -> u64 {
        self.metrics().await.lines().find_map(|line| line.strip_prefix(name)).unwrap().trim().parse().unwrap()
    }

    /// The most memory that it has had, in millions of bytes.
    pub fn peak_megabytes(&self) -> f64 {
        process::peak_megabytes(self.id()).unwrap()
    }

    fn id(&self) -> u32 {
        self.child.id().unwrap()
    }
}
