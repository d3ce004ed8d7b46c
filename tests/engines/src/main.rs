//! `engines`: runs the scenario suite on nyxd and replays it on nyxlet. `scripts/conformance` starts it.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Instant;

use anyhow::{Context as _, Result};
use clap::{Parser, Subcommand};
use engines::engine::OnChain;
use engines::nyxd::Nyxd;
use engines::recording::{Recorded, Recording, Step, hash};
use engines::rpc::Rpc;
use engines::{replay, report, state, suite};
use nyxlet::mnemonic::derive_accounts;

/// One scenario suite on both engines.
#[derive(Parser)]
struct Options {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Runs the scenarios on a fresh nyxd without consensus, replays its blocks on nyxlet, compares.
    Suite {
        /// The ABCI socket of its application.
        #[arg(long)]
        application: PathBuf,
        /// The node's genesis.json.
        #[arg(long)]
        genesis: PathBuf,
        /// The words whose first account is rich.
        #[arg(long, env = "NYXD_MNEMONIC", hide_env_values = true)]
        mnemonic: String,
        /// Where the contracts lie.
        #[arg(long, default_value = "target/contracts")]
        contracts: PathBuf,
        /// Write the rows there as JSON.
        #[arg(long)]
        json: Option<PathBuf>,
        /// Write there what `state` would print of nyxd in the end.
        #[arg(long)]
        state: Option<PathBuf>,
        /// Run only this scenario; may be given more than once.
        #[arg(long)]
        only: Vec<String>,
    },
    /// Prints everything that a chain answers about codes, contracts and accounts.
    State {
        /// The chain's RPC.
        #[arg(long)]
        node: String,
    },
    /// Replays all blocks of a node on nyxlet, whatever made them, and compares what its transactions did.
    Replay {
        /// The node's RPC.
        #[arg(long)]
        node: String,
        /// The node's genesis.json.
        #[arg(long)]
        genesis: PathBuf,
        /// What to call it in the table.
        #[arg(long)]
        name: String,
        /// Write the row there as JSON.
        #[arg(long)]
        json: Option<PathBuf>,
    },
}

fn main() -> ExitCode {
    match run(Options::parse().command) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            #[allow(clippy::print_stderr, reason = "the one place where an error reaches a person")]
            {
                eprintln!("error: {error:#}");
            }
            ExitCode::FAILURE
        }
    }
}

fn run(command: Command) -> Result<bool> {
    let (genesis, json, recording) = match command {
        Command::Suite { application, genesis, mnemonic, contracts, json, state, only } => {
            let nyxd = Nyxd::begin(&application, &genesis)?;
            let rich = derive_accounts(&mnemonic, 1)?.pop().context("the mnemonic has a first account")?;
            let engine = OnChain::new(nyxd, &contracts, &rich.secret);
            (genesis, json, record(engine, &only, state.as_deref())?)
        }
        Command::State { node } => {
            state::write(&Rpc::new(&node)?, &mut io::BufWriter::new(io::stdout().lock()))?;
            return Ok(true);
        }
        Command::Replay { node, genesis, name, json } => (genesis, json, crawl(&node, name)?),
    };
    let started = Instant::now();
    let rows = replay::compare(&genesis, &recording)?;
    tell(&format!("{} blocks replayed on nyxlet in {:.1?}", recording.blocks.len(), started.elapsed()));
    report::print(&rows, &mut io::stdout().lock())?;
    if let Some(json) = json {
        report::write_json(&rows, &json)?;
    }
    Ok(rows.iter().all(|row| row.why.is_none()))
}

fn record(mut engine: OnChain<Nyxd>, only: &[String], state: Option<&Path>) -> Result<Recording> {
    let started = Instant::now();
    let scenarios = suite::run(&mut engine, only)?;
    if let Some(file) = state {
        let file = File::create(file).with_context(|| format!("{} cannot be written", file.display()))?;
        state::write(engine.chain(), &mut io::BufWriter::new(file))?;
    }
    let blocks = engine.into_chain().into_blocks();
    tell(&format!("{} scenarios on nyxd in {:.1?}, {} blocks", scenarios.len(), started.elapsed(), blocks.len()));
    Ok(Recording { blocks, scenarios })
}

fn crawl(url: &str, name: String) -> Result<Recording> {
    let rpc = Rpc::new(url)?;
    let last = rpc.height()?;
    let blocks = (1..=last).map(|height| rpc.block(height)).collect::<Result<Vec<_>>>()?;
    let txs = blocks.iter().flat_map(|block| &block.txs);
    let steps = txs.map(|delivered| Step::Tx(hash(&delivered.tx))).collect();
    Ok(Recording { blocks, scenarios: vec![Recorded { scenario: name, steps, failure: None }] })
}

#[allow(clippy::print_stderr, reason = "how far a program of minutes has come")]
fn tell(text: &str) {
    eprintln!("{text}");
}
