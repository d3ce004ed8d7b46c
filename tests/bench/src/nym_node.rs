//! A node under measurement: a process of its own.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Stdio;

use anyhow::{Context, Result};
use serde::Deserialize;
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};

/// It is killed when this is dropped.
pub struct Node {
    pub addresses: Addresses,
    child: Child,
    _folder: TempDir,
}

/// What a node says when it serves.
#[derive(Deserialize)]
pub struct Addresses {
    pub http: SocketAddr,
    pub mixnet: SocketAddr,
}

impl Node {
    /// Starts a node that reads the network's nodes at `nym_api`. The arguments say at least its mode.
    pub async fn start(programs: &Path, nym_api: &str, arguments: &[&str]) -> Result<Self> {
        let addresses =
            ["--mixnet-bind-address=127.0.0.1:0", "--http-bind-address=127.0.0.1:0", "--public-ips=127.0.0.1"];
        Self::start_at(programs, nym_api, &[arguments, &addresses].concat()).await
    }

    /// The arguments also say where it listens. Its folder is beside the programs, because the temporary one may be in memory.
    pub async fn start_at(programs: &Path, nym_api: &str, arguments: &[&str]) -> Result<Self> {
        let (program, folder) = (programs.join("nym-node"), tempfile::tempdir_in(programs)?);
        let mut child = Command::new(&program)
            .args(["run", "--local", "--nym-api-urls", nym_api])
            .args(["--output", "json"])
            .args(arguments)
            .arg("--folder")
            .arg(folder.path())
            .env("RUST_LOG", "warn")
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .with_context(|| format!("cannot start {}", program.display()))?;
        let mut lines = BufReader::new(child.stdout.take().context("no output")?).lines();
        let line = lines.next_line().await?.context("the node did not start")?;
        Ok(Self { addresses: serde_json::from_str(&line)?, child, _folder: folder })
    }

    /// User and system time so far.
    pub fn processor_seconds(&self) -> Result<f64> {
        Ok(test_support::process::processor_seconds(self.pid()?)?)
    }

    /// Its memory in millions of bytes.
    pub fn megabytes(&self) -> Result<f64> {
        Ok(test_support::process::resident_megabytes(self.pid()?)?)
    }

    pub fn pid(&self) -> Result<u32> {
        self.child.id().context("the node has ended")
    }
}
