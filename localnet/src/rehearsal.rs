//! `localnet rehearse`: a proposal runs on a fork of the real contracts, and is compared with a fork without it.
//!
//! Proposed code is believed in nothing. Stakers are listed before it runs, results are read from the bank and from raw storage, and
//! its gas is limited.

mod comparison;
mod epoch;
mod findings;
mod proposal;
mod stage;
mod stakers;
mod trial;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;
use nym_governance::founding::addresses_of;
use nym_network::{Network, NetworkChoice, Overrides};
use nym_program::{Common, Exit};
use nyxlet::{Fork, Sandbox};
use serde_json::json;

pub use self::findings::{Difference, Findings, Kind};
use self::proposal::Proposal;
use self::stage::{Contracts, Stage};
use self::stakers::Stakers;
use crate::error::LocalnetError;

/// Try a pending proposal on a copy of a network's contracts, and report who would lose.
///
/// It needs no key and sends no transaction. It exits with 0 if it sees no loss, with 11 if it sees one, and with 1 if the run is
/// incomplete. Code can behave otherwise later, or on the real chain.
#[derive(Clone, Debug, Args)]
pub struct RehearsalCommand {
    #[command(flatten)]
    rehearsal: Rehearsal,
    /// The network's env file.
    #[arg(short = 'c', long, value_name = "FILE")]
    config_env_file: Option<PathBuf>,
    /// Copy the contracts from this RPC node [default: the first of the network's that answers].
    #[arg(long, value_name = "URL")]
    nyxd_url: Option<String>,
}

/// What is rehearsed.
#[derive(Clone, Debug, Default, Args)]
pub struct Rehearsal {
    /// The proposal's number. It may be open or passed.
    #[arg(value_name = "ID")]
    pub proposal: u64,
    /// It is a proposal of the chain's validators, and not of the quorum.
    #[arg(long)]
    pub validators: bool,
    /// Copy the contracts as they were after this block [default: the latest].
    #[arg(long)]
    pub height: Option<u64>,
}

impl RehearsalCommand {
    /// Prints the findings, and returns what the program ends with.
    pub fn run(self, common: &Common) -> ExitCode {
        common.start_log("warn,nyxlet::fork=info,localnet::rehearsal=info");
        let overrides = Overrides { nyxd_url: self.nyxd_url, ..Overrides::default() };
        let choice = NetworkChoice { env_file: self.config_env_file, network: None, overrides };
        let network = choice.resolve(&nym_io::environment::variables()).map_err(LocalnetError::from);
        match network.and_then(|network| self.rehearsal.run(&network)) {
            Ok(findings) => {
                common.output.print(&findings, &json!(findings));
                findings.exit().map_or(ExitCode::SUCCESS, ExitCode::from)
            }
            Err(error) => common.output.fail(&error, error.exit()),
        }
    }
}

impl Rehearsal {
    /// Forks the network and rehearses. It blocks, and logs its progress.
    ///
    /// # Errors
    /// The network lacks a contract, no node gives the state, or there is no such pending proposal.
    pub fn run(&self, network: &Network) -> Result<Findings, LocalnetError> {
        let addresses = addresses_of(network).map_err(|error| refusal(Exit::Network, error))?;
        let contracts = Contracts::new(addresses)?;
        let proposal = Proposal::read(network, &contracts, self)?;
        let sandbox = self.fork(network, &contracts, &proposal)?;
        let mut findings = Findings::new(proposal.name(), sandbox.block(), network.details.chain_details.clone());
        let stage = Stage::new(sandbox, &contracts);
        proposal.ensure_pending(&stage)?;
        if let Err(reason) = rehearse(stage, &proposal, &mut findings) {
            findings.incomplete.push(reason);
        }
        findings.conclude();
        Ok(findings)
    }

    fn fork(&self, network: &Network, contracts: &Contracts, proposal: &Proposal) -> Result<Sandbox, LocalnetError> {
        let mut failure = refusal(Exit::Network, "the network names no RPC node: pass --nyxd-url");
        for endpoint in &network.details.endpoints {
            let fork = Fork {
                url: endpoint.nyxd_url.clone(),
                contracts: contracts.iter().map(|(_, contract)| contract.address.clone()).collect(),
                codes: proposal.codes.clone(),
                height: self.height,
            };
            let node = nym_net::redacted(&fork.url);
            failure = match fork.sandbox() {
                Ok(sandbox) if network.chain_id.as_ref().is_none_or(|id| *id == sandbox.block().chain_id) => {
                    return Ok(sandbox);
                }
                Ok(_) => refusal(Exit::Network, format!("{node} belongs to another chain: pass --nyxd-url")),
                Err(error) => refusal(Exit::Node, format!("{node}: {error}; check --height, or pass --nyxd-url")),
            };
        }
        Err(failure)
    }
}

/// An error says why the run is incomplete.
fn rehearse(mut stage: Stage<'_>, proposal: &Proposal, findings: &mut Findings) -> Result<(), String> {
    tracing::info!("passing {} and waiting for its turn", proposal.name());
    proposal.prepare(&mut stage).map_err(|error| format!("the proposal cannot be passed: {error}"))?;
    epoch::empty_queue(&mut stage).map_err(|error| format!("an epoch fails before the proposal: {error}"))?;
    let stakers = Stakers::list(&stage).map_err(|error| format!("the stakers cannot be listed: {error}"))?;
    findings.stakers = stakers.accounts().len();

    let (mut without, mut with) = (stage.branch(), stage.branch());
    proposal.execute(&mut with).map_err(|error| format!("the proposal cannot be executed: {error}"))?;
    findings.note_execution(comparison::storage(&without, &with, proposal), proposal.migrates);

    tracing::info!("running epochs, exits of {} stakers and tickets, with it and without it", findings.stakers);
    let cast = trial::Cast::new();
    let outcomes = trial::run_both(&mut without, &mut with, &stakers, &cast);
    findings.note_later(comparison::storage(&without, &with, proposal), proposal.migrates);
    if with.is_exhausted() {
        return Err("with the proposal the contracts use many times as much gas, so the run was stopped".to_owned());
    }
    findings.note_steps(&outcomes.0, &outcomes.1);
    findings.note_balances(comparison::balances(&without, &with, &stakers, &cast), proposal.migrates);
    Ok(())
}

fn refusal(exit: Exit, reason: impl ToString) -> LocalnetError {
    LocalnetError::Rehearsal { exit, reason: reason.to_string() }
}
