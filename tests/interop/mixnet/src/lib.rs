//! Clients of both kinds as processes: one program, built with the published SDK and with ours (`client/examples/talk.rs`).

mod web;

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use tokio::io::{AsyncBufReadExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};
use tokio::time::timeout;
pub use web::{Download, WebServer};

/// How long a client may take to connect, or for a megabyte to its destination and back.
const PATIENCE: Duration = Duration::from_secs(300);

/// Whose SDK a client is made with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sdk {
    /// `nym-sdk` of the published release.
    Published,
    /// `nym-sdk` 1.21.1.
    Older,
    /// The one of this repository.
    Ours,
}

impl Sdk {
    /// An example, built with it.
    pub fn program(self, name: &str) -> Result<PathBuf> {
        Ok(match self {
            // Tests and benches are in the folder of the programs or one below.
            Self::Published => {
                let this = std::env::current_exe()?;
                let folders = this.ancestors().skip(1);
                folders
                    .map(|folder| folder.join(name))
                    .find(|file| file.is_file())
                    .with_context(|| format!("no {name}"))?
            }
            Self::Older => Self::Published.program(&format!("older-{name}"))?,
            Self::Ours => Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../target/release").join(name),
        })
    }
}

/// A running client; stopped when dropped.
pub struct Client {
    /// Where others reach it: its address in the mixnet, or the URL of its proxy.
    pub address: String,
    program: Child,
    output: Lines<BufReader<ChildStdout>>,
}

impl Client {
    /// Starts a client with these arguments and waits until it is connected.
    pub async fn start(sdk: Sdk, arguments: &[&str]) -> Result<Self> {
        let program = sdk.program("talk")?;
        let mut program = Command::new(&program)
            .args(arguments)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .with_context(|| format!("cannot start {}: run scripts/interop, which builds it", program.display()))?;
        let mut output = BufReader::new(program.stdout.take().context("no output")?).lines();
        let address = line(&mut output).await.with_context(|| format!("the client of {sdk:?} does not connect"))?;
        Ok(Self { address, program, output })
    }

    /// Waits until everything that it was told to send has arrived.
    pub async fn arrived(&mut self) -> Result<()> {
        line(&mut self.output).await.map(|_| ())
    }

    /// Waits until it has ended by itself.
    pub async fn ended(mut self) -> Result<()> {
        let status = timeout(PATIENCE, self.program.wait()).await??;
        if !status.success() {
            bail!("a client ended with {status}");
        }
        Ok(())
    }
}

async fn line(output: &mut Lines<BufReader<ChildStdout>>) -> Result<String> {
    timeout(PATIENCE, output.next_line()).await.context("the client takes too long")??.context("the client has ended")
}
