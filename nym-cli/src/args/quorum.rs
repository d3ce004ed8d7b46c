//! What the members of the quorum decide by hand. Their programs vote only on what they can verify.

mod changes;
mod exit_policy;
mod governance;
mod listing;
mod migration;
pub(super) mod refusals;

use clap::{Subcommand, ValueEnum};
use cw3::Vote;
use nym_governance::{Explanation, Governance, ProposalDetails, ProposalState, count, standing};
use nyxd_client::ecash::contract::msg::Pardon;
use nyxd_client::multisig::{Multisig, Proposal};
use nyxd_client::{ClientError, Ledger, QuorumContracts, SigningClient};
use serde::Serialize;

use super::{NodeArgs, Ran};
use crate::output::{Output, fit, once_sent, progress};
use crate::{CliError, Done, Receipt, Session};

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// List what the quorum and the validators have pending, and then the latest proposals
    Proposals {
        /// Maximum number of proposals
        #[arg(long, value_name = "N", default_value_t = 20)]
        limit: usize,
        /// Only governance proposals, each with what it does and when. Pending ones do not count towards the limit
        #[arg(long)]
        governance: bool,
        /// Only what is pending, the validators' proposals too: first what can reach stakes and has passed
        #[arg(long, conflicts_with_all = ["governance", "limit"])]
        pending: bool,
    },
    /// Show what a proposal does, its votes, and when it can be executed
    Show {
        /// Proposal ID
        proposal: u64,
    },
    /// Create a proposal (multisig members only)
    Propose {
        /// Explanation of a governance proposal for the other members
        #[arg(long, global = true, value_name = "TEXT")]
        description: Option<String>,
        #[command(subcommand)]
        matter: Matter,
    },
    /// Vote on a proposal
    Vote {
        /// Proposal ID
        proposal: u64,
        /// Your vote
        #[arg(value_enum)]
        ballot: Ballot,
    },
    /// Execute a proposal that has passed
    Execute {
        /// Proposal ID
        proposal: u64,
    },
    /// Name the account that casts your manual votes from now on. The key on your server then casts only automatic ones
    ///
    /// Send it from your signer's account, or later from the current governance key. The new key needs NYM for its fees.
    GovernanceKey {
        /// An address, which may be a Ledger's or a multisig account's, or a stored key's name
        account: String,
        /// Do not ask for confirmation of an address
        #[arg(short, long)]
        yes: bool,
    },
    /// Show the ports that exits connect to, unless they have a policy of their own
    ExitPolicy,
    /// Show the pending sweep of unredeemed ticketbook deposits, and its amount
    Sweep,
    /// Pay out a sweep whose waiting period has ended. Any account may run this
    FinishSweep,
}

#[derive(Debug, Subcommand)]
pub(super) enum Matter {
    /// Propose to force a node to unbond; no stake is slashed
    RemoveNode {
        #[command(flatten)]
        node: NodeArgs,
        /// Reason shown to the other members
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Propose to remove a key from the double-spending blacklist
    Pardon {
        /// The user's ecash key, in base58
        public_key: String,
    },
    /// Propose to release a ticketbook deposit that was withheld because a blacklisted key used it
    ReleaseDeposit {
        /// Deposit ID
        deposit_id: u32,
    },
    /// Propose a sweep: all existing ticketbook deposits expire after 14 days, and their unredeemed funds are paid to
    /// an account after 43 days
    Sweep {
        /// Recipient of the unredeemed funds
        #[arg(long, value_name = "ADDRESS")]
        to: String,
    },
    /// Propose to cancel a pending or approved sweep, so that its deposits stay valid
    NoSweep,
    #[command(flatten)]
    Change(Box<changes::Change>),
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum Ballot {
    Yes,
    No,
}

impl Command {
    pub(super) async fn run(self, session: &Session) -> Ran {
        let (reading, signing) = (|| contracts(session, session.queries()?), || contracts(session, session.signing()?));
        let sent = match self {
            Self::Proposals { pending: true, .. } => return listing::pending(session).await,
            Self::Proposals { limit, governance: true, .. } => return listing::governance(session, limit).await,
            Self::Proposals { limit, .. } => return listing::latest(session, limit).await,
            Self::Show { proposal } => return show(session, &reading()?.multisig, proposal).await,
            Self::GovernanceKey { account, yes } => return governance::name_key(session, &account, yes).await,
            Self::ExitPolicy => return exit_policy::show(session).await,
            Self::Sweep => return Output::json(&reading()?.ecash.sweep().await?),
            Self::Propose { description, matter } => return matter.propose(session, description).await,
            Self::Vote { proposal, ballot } => return vote(session, &signing()?.multisig, proposal, ballot).await,
            Self::Execute { proposal } => return execute(session, &signing()?.multisig, proposal).await,
            Self::FinishSweep => signing()?.ecash.finish_sweep().await?,
        };
        Output::of(&Done::new("the sweep is finished".to_owned(), &sent))
    }
}

#[derive(Serialize)]
struct Shown {
    #[serde(flatten)]
    explanation: Explanation,
    /// The command that tries it on a copy of the chain.
    rehearsal: Option<String>,
}

async fn show(session: &Session, multisig: &Multisig, id: u64) -> Ran {
    let governance = session.governance()?;
    let (proposal, details) = tokio::join!(known(multisig, id), governance.details(id, true));
    proposal?;
    let details = details?;
    let rehearsal = (details.state.is_pending() && details.schedule.is_some()).then(|| {
        let file = session.network.env_file.as_deref().map_or_else(|| "network.env".to_owned(), nym_program::quoted);
        format!("localnet rehearse {id} -c {file}")
    });
    let explanation = governance.explain(details).await?;
    let next = rehearsal.as_ref().map(|command| format!("\ntry it on a copy of the chain: {command}"));
    let text = fit::text(&explanation.to_string()) + &next.unwrap_or_default();
    Ok(Output::json(&Shown { explanation, rehearsal })?.with_text(text))
}

async fn execute(session: &Session, multisig: &Multisig<SigningClient>, id: u64) -> Ran {
    let (governance, messages) = (session.governance()?, known(multisig, id).await?.msgs);
    let details = governance.details(id, true).await?;
    if details.schedule.is_some() {
        progress(&format!("proposal {id}: {}", standing(&details)));
        if let Some(shortfall) = shortfall(&governance, &details).await? {
            return Err(CliError::Refused(format!("proposal {id} cannot be executed: {shortfall}")));
        }
        if details.state == ProposalState::Passed {
            governance.consequences(&messages, Some(id)).await.iter().for_each(|line| progress(line));
        }
    }
    Output::of(&Done::new(format!("proposal {id} is executed"), &multisig.execute_proposal(id).await?))
}

/// What a passed proposal lacks, if today's members or threshold block it.
async fn shortfall(governance: &Governance, details: &ProposalDetails) -> Result<Option<String>, ClientError> {
    if details.votes.as_ref().is_none_or(|votes| votes.passes) {
        return Ok(None);
    }
    Ok(governance.members().await?.shortfall(details))
}

async fn vote(session: &Session, multisig: &Multisig<SigningClient>, id: u64, ballot: Ballot) -> Ran {
    let (reader, messages) = (session.governance()?, known(multisig, id).await?.msgs);
    if matches!(ballot, Ballot::Yes) {
        governance::require_code(&reader, &messages).await?;
    }
    for action in reader.actions(&messages).await? {
        progress(&format!("voting on: {action}"));
    }
    let effects = [reader.effects(&messages).await?.lines(), reader.consequences(&messages, Some(id)).await];
    effects.iter().flatten().for_each(|line| progress(line));
    let sent = match multisig.vote(id, if matches!(ballot, Ballot::Yes) { Vote::Yes } else { Vote::No }).await {
        Err(error) if refusals::is_about_sender(&error) => {
            return Err(refusals::with_advice(error, refusals::on_vote(multisig, id).await).into());
        }
        sent => sent?,
    };
    let outcome = match once_sent("the proposal cannot be read back", reader.details(id, true).await) {
        Some(details) => match (details.state, &details.votes) {
            (ProposalState::Passed, Some(votes)) if !votes.passes => {
                format!("the vote is counted, but proposal {id} has only {}", count(votes))
            }
            (ProposalState::Passed, _) if details.schedule.is_some_and(|schedule| schedule.delay_secs > 0) => {
                format!("proposal {id} has {}: nym-cli quorum execute {id}", standing(&details))
            }
            (ProposalState::Passed, _) => format!("proposal {id} has passed: nym-cli quorum execute {id}"),
            (ProposalState::Open, Some(votes)) => {
                format!("the vote is counted, and proposal {id} is open with {}", count(votes))
            }
            (state, _) => format!("the vote is counted, and proposal {id} is {state}"),
        },
        None => "the vote is counted".to_owned(),
    };
    Output::of(&Done::new(outcome, &sent))
}

/// Of an unknown proposal the contract names only the key in its storage.
pub(crate) async fn known(multisig: &Multisig<impl Ledger>, id: u64) -> Result<Proposal, CliError> {
    multisig.proposal(id).await.map_err(|error| {
        let is_unknown = error.chain_failure().is_some_and(|failure| failure.log.contains("] not found"));
        if is_unknown { CliError::NoProposal(id) } else { error.into() }
    })
}

#[derive(Serialize)]
struct Proposed {
    proposal_id: u64,
    #[serde(flatten)]
    receipt: Receipt,
}

impl Matter {
    async fn propose(self, session: &Session, description: Option<String>) -> Ran {
        let ecash = || contracts(session, session.signing()?).map(|quorum| quorum.ecash);
        let (proposal_id, sent) = match self {
            Self::Change(change) => {
                return governance::propose(session, *change, description.unwrap_or_default()).await;
            }
            _ if description.is_some() => return Err(CliError::Usage("this kind of proposal takes no --description")),
            Self::RemoveNode { node, reason } => {
                let mixnet = session.mixnet_transactions()?;
                mixnet.propose_node_removal(node.name()?.resolve(&mixnet).await?, &reason).await?
            }
            Self::Pardon { public_key } => {
                let ecash = ecash()?;
                let entry = ecash.blacklisted_account(&public_key).await?;
                let entry =
                    entry.ok_or_else(|| CliError::value("the key", &public_key, "it is not on the blacklist"))?;
                ecash.propose_pardon(Pardon::RemoveFromBlacklist { public_key, proposal_id: entry.proposal_id }).await?
            }
            Self::ReleaseDeposit { deposit_id } => {
                ecash()?.propose_pardon(Pardon::ReleaseDeposit { deposit_id }).await?
            }
            Self::Sweep { to } => ecash()?.propose_sweep(Some(&session.address_or_own(Some(&to))?)).await?,
            Self::NoSweep => ecash()?.propose_sweep(None).await?,
        };
        let receipt = Receipt::from(&sent);
        let text = format!(
            "proposal {proposal_id} waits for votes, yours too: nym-cli quorum vote {proposal_id} yes\n{receipt}"
        );
        Ok(Output::json(&Proposed { proposal_id, receipt })?.with_text(text))
    }
}

fn contracts<L: Ledger + Clone>(session: &Session, ledger: L) -> Result<QuorumContracts<L>, CliError> {
    Ok(QuorumContracts::of(&session.network()?, ledger)?)
}
