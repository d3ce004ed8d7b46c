use std::path::PathBuf;

use clap::Subcommand;

use super::{NodeArgs, Ran, changes, vesting};
use crate::mixnet::delegators;
use crate::output::{Output, once_sent};
use crate::{Amount, Session, csv_rows};

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// One's delegations and what waits for the end of the epoch
    List {
        /// Another account
        address: Option<String>,
    },
    /// Rewards of delegations
    #[command(subcommand)]
    Rewards(Rewards),
    /// Delegate to a node, from the end of the epoch on
    Delegate {
        #[command(flatten)]
        node: NodeArgs,
        /// How much, for instance 500nym
        #[arg(long)]
        amount: Amount,
    },
    /// Bring delegations to the amounts of a table
    DelegateMulti {
        /// Lines like `7,500nym` (a bare number is nym here); nodes that are not named stay as they are
        #[arg(long, value_name = "CSV")]
        input: PathBuf,
        /// Table to which node id, amount before, amount wanted and transactions are added; also --output CSV
        #[arg(long, value_name = "CSV")]
        output_file: Option<PathBuf>,
        /// What the transactions say for themselves
        #[arg(long, default_value = "delegating to many nodes")]
        memo: String,
    },
    /// Take back a request that waits for the end of the epoch
    Cancel(changes::Delegating),
    #[command(flatten)]
    Vesting(vesting::Delegating),
    /// Give all delegators of a node that has left their stake back; anybody can, and pays the fees
    ReturnAll {
        /// The node's number
        #[arg(long, alias = "node-id", value_name = "ID")]
        mix_id: u32,
    },
    /// Take back all of a delegation at the end of the epoch
    Undelegate {
        #[command(flatten)]
        node: NodeArgs,
    },
}

#[derive(Debug, Subcommand)]
pub(super) enum Rewards {
    /// Pay the rewards of a delegation to the vesting account that made it
    VestingClaim {
        #[command(flatten)]
        node: NodeArgs,
    },
    /// Pay out the rewards of a delegation
    Claim {
        #[command(flatten)]
        node: NodeArgs,
    },
}

impl Command {
    pub(super) async fn run(self, session: &Session) -> Ran {
        match self {
            Self::List { address } => {
                let delegator = session.address_or_own(address.as_deref())?;
                Output::of(&delegators::list(&session.mixnet()?, &delegator).await?)
            }
            Self::Rewards(Rewards::Claim { node }) => {
                let transactions = session.mixnet_transactions()?;
                let node_id = node.name()?.resolve(&transactions).await?;
                Output::of(&delegators::claim_rewards(&transactions, node_id).await?)
            }
            Self::Delegate { node, amount } => {
                let transactions = session.mixnet_transactions()?;
                let (node_id, amount) = (node.name()?.resolve(&transactions).await?, session.stake(&amount)?);
                Output::of(&delegators::delegate(&transactions, node_id, amount).await?)
            }
            Self::DelegateMulti { input, output_file, memo } => {
                let transactions = session.mixnet_transactions()?;
                let wanted = delegators::read_wanted(&input, &transactions.ledger().queries().config().chain)?;
                csv_rows::prepare(output_file.as_deref())?;
                let done = delegators::delegate_multi(&transactions, &wanted, &memo).await?;
                if let Some(path) = output_file {
                    once_sent("it is not in the table", delegators::append_changes(&done, &path));
                }
                Output::of(&done)
            }
            Self::Cancel(command) => command.run(session).await,
            Self::Vesting(command) => command.run(session).await,
            Self::Rewards(Rewards::VestingClaim { node }) => vesting::claim_delegator_reward(session, node).await,
            Self::ReturnAll { mix_id } => changes::return_delegations(session, mix_id).await,
            Self::Undelegate { node } => {
                let transactions = session.mixnet_transactions()?;
                let node_id = node.name()?.resolve(&transactions).await?;
                Output::of(&delegators::undelegate(&transactions, node_id).await?)
            }
        }
    }
}
