//! A wasmd node under the same load, by `scripts/nyxd`.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};
use localnet::free_port;
use tempfile::TempDir;

use crate::node::Node;

/// A running node that is stopped when dropped.
pub struct Peer {
    script: PathBuf,
    home: TempDir,
    /// Its RPC.
    pub node: Node,
}

impl Peer {
    /// Starts a fresh one, with blocks of 0.2 s. The accounts of the script's own mnemonic hold coins there.
    pub fn start(script: &Path) -> Result<Self> {
        Self::start_with(script, &["--block-pause", "200"])
    }

    /// With these options of the script.
    pub fn start_with(script: &Path, options: &[&str]) -> Result<Self> {
        let home = tempfile::tempdir()?;
        let output = Command::new(script)
            .args(["start", "--rpc-port", &free_port()?.to_string(), "--home"])
            .arg(home.path().join("network"))
            .args(options)
            .env_remove("NYXD_MNEMONIC")
            .output()
            .with_context(|| format!("cannot run {}", script.display()))?;
        let node = Node::at(String::from_utf8_lossy(&output.stdout).trim().to_owned());
        let peer = Self { script: script.to_owned(), home, node };
        if !output.status.success() {
            bail!("no wasmd node: {}", String::from_utf8_lossy(&output.stderr).trim());
        }
        Ok(peer)
    }
}

impl Drop for Peer {
    fn drop(&mut self) {
        // One that has not started cannot be stopped, which the script says.
        let _ = Command::new(&self.script).args(["stop", "--home"]).arg(self.home.path().join("network")).output();
    }
}
