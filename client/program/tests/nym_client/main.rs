//! `nym-client` as a process, on a mixnet of real nodes.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

mod diagnosis;
mod management;
mod proxies;
mod released;
mod websocket;

use std::process::{Output, Stdio};

use mixnet_rig::{TestMixnet, quiet};
use nym_exits::{Exit, Policy};
use serde_json::Value;
use test_support::in_time as soon;
use test_support::process::{Signal, signal};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};

/// A network, and a home folder with its `network.env`.
struct User {
    network: TestMixnet,
    home: tempfile::TempDir,
}

/// A program that has said where it listens.
struct Running {
    process: Child,
    said: Value,
}

impl User {
    async fn new(gateways: usize) -> Self {
        let (network, home) = (TestMixnet::start(gateways).await, tempfile::tempdir().unwrap());
        network.env_file(home.path());
        Self { network, home }
    }

    /// Starts an exit to this machine, and returns its address.
    async fn exit(&self) -> String {
        let client = self.network.connect(quiet()).await.unwrap();
        let address = client.nym_address().to_string();
        let exit = Exit::network_requester(Policy::new("ExitPolicy accept 127.0.0.0/8:*".parse().unwrap()));
        tokio::spawn(async move { exit.serve(client).await });
        address
    }

    /// The first word of the line is the name under which the program is called.
    fn command(&self, line: &str) -> Command {
        let (mut command, mut words) = (Command::new(env!("CARGO_BIN_EXE_nym-client")), line.split(' '));
        command.arg0(words.next().unwrap()).args(words).args(["-o", "json"]).kill_on_drop(true);
        command.current_dir(&self.home).env_clear().env("HOME", self.home.path());
        command
    }

    async fn output(&self, line: &str) -> Output {
        soon(self.command(line).output()).await.unwrap()
    }

    async fn succeeds(&self, line: &str) -> Value {
        let output = self.output(line).await;
        assert!(output.status.success(), "{line}: {output:?}");
        serde_json::from_slice(&output.stdout).unwrap()
    }

    async fn fails(&self, line: &str, code: i32, says: &str) {
        let output = self.output(line).await;
        let is_said = String::from_utf8_lossy(&output.stderr).contains(says);
        assert!(output.status.code() == Some(code) && is_said, "{line}: {output:?}");
    }

    async fn starts(&self, line: &str) -> Running {
        let mut process = self.command(line).stdout(Stdio::piped()).spawn().unwrap();
        let (mut lines, mut said) = (BufReader::new(process.stdout.take().unwrap()), String::new());
        loop {
            assert!(soon(lines.read_line(&mut said)).await.unwrap() > 0, "{line} has ended");
            if let Ok(said) = serde_json::from_str(&said) {
                return Running { process, said };
            }
        }
    }
}

impl Running {
    fn said(&self, member: &str) -> &str {
        self.said[member].as_str().unwrap()
    }

    async fn stop(mut self) {
        signal(self.process.id().unwrap(), Signal::SIGTERM).unwrap();
        assert!(soon(self.process.wait()).await.unwrap().success());
    }
}
