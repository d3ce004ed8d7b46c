//! Checking the end of an epoch, without an account or a configuration.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;
use nym_api::Config;
use nym_epochs::{Audit, Published};
use nym_program::{Exit, Format};
use nyxd_client::QueryClient;

#[derive(Debug, Args)]
pub(super) struct Rewards {
    /// Epoch number, counted from the network's start
    #[arg(long, value_name = "NUMBER")]
    epoch: u32,
    /// Verify every reward against the signed reports; exit status 11 on a mismatch
    #[arg(long)]
    recompute: bool,
}

#[derive(Debug, Args)]
pub(super) struct Epoch {
    /// Absolute number of the epoch to verify; exit status 11 on a mismatch
    #[arg(long, value_name = "NUMBER")]
    verify: u32,
}

impl Rewards {
    pub(super) async fn run(self, env_file: Option<PathBuf>, output: Format) -> anyhow::Result<ExitCode> {
        let audit = published(env_file).await?.audit(self.epoch).await?;
        let verdict = if self.recompute { audit.to_string() } else { String::new() };
        output.print(format!("{}{verdict}", audit.reward_table()).trim_end(), &serde_json::to_value(&audit)?);
        Ok(if self.recompute { judge(&audit) } else { ExitCode::SUCCESS })
    }
}

impl Epoch {
    pub(super) async fn run(self, env_file: Option<PathBuf>, output: Format) -> anyhow::Result<ExitCode> {
        let audit = published(env_file).await?.audit(self.verify).await?;
        output.print(&audit, &serde_json::to_value(&audit)?);
        Ok(judge(&audit))
    }
}

pub(super) async fn published(env_file: Option<PathBuf>) -> anyhow::Result<Published> {
    let network = super::network(env_file, &Config::default())?;
    let chain = QueryClient::from_network(&network)?;
    Ok(Published::find(&network, chain).await?)
}

fn judge(audit: &Audit) -> ExitCode {
    if audit.holds() { ExitCode::SUCCESS } else { Exit::Difference.into() }
}
