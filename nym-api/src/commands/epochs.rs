//! Checking the end of an epoch, without an account or a configuration.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;
use nym_epochs::{Audit, Published};
use nyxd_client::QueryClient;

#[derive(Debug, Args)]
pub(super) struct Rewards {
    /// The epoch, counted since the network began
    #[arg(long, value_name = "NUMBER")]
    epoch: u32,
    /// Say whether every reward follows from the signed reports; exit status 1 if not
    #[arg(long)]
    recompute: bool,
}

#[derive(Debug, Args)]
pub(super) struct Epoch {
    /// The epoch whose end is checked, counted since the network began; exit status 1 on a difference
    #[arg(long, value_name = "NUMBER")]
    verify: u32,
}

impl Rewards {
    pub(super) async fn run(self, env_file: Option<PathBuf>) -> anyhow::Result<ExitCode> {
        let audit = published(env_file).await?.audit(self.epoch).await?;
        print!("{}", audit.reward_table());
        Ok(if self.recompute { judge(&audit) } else { ExitCode::SUCCESS })
    }
}

impl Epoch {
    pub(super) async fn run(self, env_file: Option<PathBuf>) -> anyhow::Result<ExitCode> {
        Ok(judge(&published(env_file).await?.audit(self.verify).await?))
    }
}

pub(super) async fn published(env_file: Option<PathBuf>) -> anyhow::Result<Published> {
    let network = super::network(env_file)?;
    let chain = QueryClient::connect(nyxd_client::Config::from_network(&network)?)?;
    Ok(Published::find(&network, chain).await?)
}

fn judge(audit: &Audit) -> ExitCode {
    println!("{audit}");
    if audit.holds() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
