//! `scripts/bench`: a row per promise, with the machine's name; figures only from this run.
#![allow(clippy::print_stdout, reason = "the table is what this program is for")]

mod chain;
mod commands;
mod epochs;
mod filter;
mod gas;
mod history;
mod idle;
#[cfg(target_os = "linux")]
mod lines;
mod listing;
mod load;
mod mixnet;
mod nginx;
mod node;
mod nym_node;
mod payouts;
mod peer;
mod proposal;
mod proxy;
mod quorum;
mod row;
mod soak;
mod topology;
mod upstream;
mod vpn;

use std::fs;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::{Parser, ValueEnum};

/// Where the programs and contracts under measurement are.
#[derive(Parser)]
#[command(name = "nym-bench", version, about, args_override_self = true)]
pub struct Options {
    /// What is measured.
    #[arg(value_enum, default_value_t = Group::Chain)]
    group: Group,
    /// Folder of the built programs.
    #[arg(long, default_value = "target/release")]
    programs: PathBuf,
    /// Folder of the built contracts.
    #[arg(long, default_value = "target/contracts")]
    contracts: PathBuf,
    /// A program to measure as well: `scripts/nyxd` for chain, topology, history and proposal; `wireguard-go` for the VPN, in a network namespace;
    /// for the lines, `talk` built with upstream's SDK; for the commands, another nym-cli.
    #[arg(long)]
    peer: Option<PathBuf>,
    /// For the payouts: tickets through a gateway. A tenth as many are measured for comparison.
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(100..=200_000))]
    tickets: u32,
    /// For the payouts: rows of the table that nym-cli pays.
    #[arg(long, default_value_t = 50_000, value_parser = clap::value_parser!(u32).range(1..=200_000))]
    rows: u32,
    /// For the lines: only the one of this name.
    #[arg(long)]
    line: Option<String>,
    /// For the commands: only those, and the routes, that contain one of these texts.
    #[arg(long, value_delimiter = ',')]
    only: Vec<String>,
    /// For the commands: the sizes of the network, ascending.
    #[arg(long, value_delimiter = ',', default_value = "100,1000", value_parser = clap::value_parser!(u32).range(50..=10_000))]
    nodes: Vec<u32>,
    /// For the soak: how long it runs. Memory still grows in the first hour, while caches fill.
    #[arg(long, default_value_t = 120, value_parser = clap::value_parser!(u32).range(3..=100_000))]
    minutes: u32,
    /// Write the rows as a JSON array.
    #[arg(long)]
    json: Option<PathBuf>,
}

/// Groups of rows.
#[derive(Clone, Copy, ValueEnum)]
enum Group {
    /// nyxlet and localnet.
    Chain,
    /// nym-cli and the large routes of nym-api, 100 ms from the servers.
    Commands,
    /// Ceremonies, and what a signer does.
    Quorum,
    /// The rates among these, without the minutes that large ceremonies take.
    Signer,
    /// Our signer beside upstream's, whose programs are in the folder `NYM_UPSTREAM`. Run it in a network namespace.
    Upstream,
    /// A gateway's first download of a week's spent tickets, behind nginx with its limits.
    Filter,
    /// A year of the history role, and its backfill.
    History,
    /// Of those rows, the list of nodes with realised yields.
    Yields,
    /// Idle localnets and signers, and a localnet on a quarter of a core.
    Idle,
    /// Turning an epoch.
    Epochs,
    /// Packets, nodes, and lists of nodes.
    Mixnet,
    /// Exits of the VPN, and connecting to them.
    Vpn,
    /// Ticketbooks through a credential proxy.
    Proxy,
    /// A gateway's tickets, and a long payout table.
    Payouts,
    /// Forking a large network and rehearsing a proposal on it.
    Proposal,
    /// What clients read of the topology.
    Topology,
    /// The mixnet contract's gas, against upstream's.
    Gas,
    /// Messages, SOCKS and the VPN over lines with delay and loss. Run it in a network namespace.
    #[cfg(target_os = "linux")]
    Lines,
    /// Memory, descriptors and disk of a network that is in use for a long time.
    Soak,
}

#[tokio::main]
async fn main() -> Result<ExitCode> {
    let options = Options::parse();
    // Progress: the steps of localnets, and what is measured.
    let filter = std::env::var("RUST_LOG").unwrap_or_else(|_| "nym_bench=info,localnet::steps=info".to_owned());
    tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_target(false)
        .with_ansi(false)
        .with_writer(std::io::stderr)
        .init();
    // Some rows take minutes.
    std::thread::spawn(|| {
        for minutes in 1..u32::MAX {
            std::thread::sleep(Duration::from_secs(60));
            tracing::info!("still measuring after {minutes} min");
        }
    });
    let rows = match options.group {
        Group::Chain => chain::measure(&options).await?,
        Group::Commands => commands::measure(&options).await?,
        Group::Quorum => quorum::measure(&options).await?,
        Group::Signer => quorum::measure_signer(&options).await?,
        Group::Filter => filter::measure().await?,
        Group::History => history::measure(&options).await?,
        Group::Yields => history::yields::measure(&options).await?,
        Group::Upstream => upstream::measure().await?,
        Group::Idle => idle::measure(&options).await?,
        Group::Epochs => epochs::measure(&options).await?,
        Group::Mixnet => {
            let mut rows = mixnet::measure(&options.programs).await?;
            rows.extend(listing::measure(&options).await?);
            rows
        }
        #[cfg(target_os = "linux")]
        Group::Lines => lines::measure(&options).await?,
        Group::Soak => soak::measure(&options).await?,
        Group::Payouts => payouts::measure(&options).await?,
        Group::Proposal => proposal::measure(&options).await?,
        Group::Topology => topology::measure(&options).await?,
        Group::Gas => gas::measure(&options).await?,
        Group::Proxy => proxy::measure(&options).await?,
        Group::Vpn => vpn::measure(&options).await?,
    };
    println!("{}\n{}", row::machine(), row::table(&rows));
    if let Some(file) = &options.json {
        fs::write(file, serde_json::to_string_pretty(&rows)? + "\n")
            .with_context(|| format!("cannot write {}", file.display()))?;
    }
    Ok(if rows.iter().all(|row| row.holds) { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
