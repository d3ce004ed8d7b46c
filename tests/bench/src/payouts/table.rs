//! The memory that `nym-cli account send-multiple` needs for a long table.

use std::fmt::Write;
use std::fs::{self, File};
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use localnet::Localnet;
use nyxd_client::AccountId;
use test_support::process::peak_megabytes;
use tokio::process::Command;

use crate::Options;
use crate::row::{Goal, Row};

/// Between two readings of the peak memory, which the kernel reports only while the process runs.
const POLL: Duration = Duration::from_millis(5);
/// Recipients whose balance is checked, spread over the table.
const CHECKED: u32 = 500;

/// Pays a new account per row, and writes receipts.
pub async fn measure(options: &Options, network: &Localnet) -> Result<Row> {
    let (rows, folder) = (options.rows, tempfile::tempdir()?);
    let [input, receipts, log] = ["table.csv", "receipts.csv", "log"].map(|name| folder.path().join(name));
    let mut table = String::new();
    for row in 1..=rows {
        writeln!(table, "{},{row},unym", recipient(row)?)?;
    }
    fs::write(&input, table)?;

    let mut command = Command::new(options.programs.join("nym-cli"));
    command.env_clear().env("HOME", folder.path()).env("MNEMONIC", network.accounts.users[1].mnemonic.to_string());
    command.arg("-c").arg(network.env_file()).args(["-o", "json", "account", "send-multiple", "--yes"]);
    command.arg("--input").arg(&input).arg("--output-file").arg(&receipts);
    let began = Instant::now();
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(File::create(&log)?).spawn()?;
    let pid = child.id().context("nym-cli has ended")?;
    let mut peak = peak_megabytes(pid)?;
    while let Ok(latest) = peak_megabytes(pid) {
        peak = latest;
        tokio::time::sleep(POLL).await;
    }
    ensure!(child.wait().await?.success(), "nym-cli failed: {}", fs::read_to_string(&log)?);
    let seconds = began.elapsed().as_secs_f64();

    for row in (1..=rows).rev().step_by(rows.div_ceil(CHECKED) as usize) {
        let balance = network.queries().balance(&recipient(row)?, "unym").await?;
        ensure!(balance.amount.u128() == u128::from(row), "row {row} received {balance} instead of {row}unym");
    }
    Ok(Row::new(format!("memory of nym-cli paying {rows} rows in {seconds:.0} s"), peak, "MB", Goal::Below(200.0)))
}

fn recipient(row: u32) -> Result<AccountId> {
    AccountId::new("n", &row.to_be_bytes().repeat(5)).map_err(|error| anyhow!("{error}"))
}
