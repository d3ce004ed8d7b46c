use std::path::PathBuf;

use clap::Subcommand;

use super::{NodeArgs, Ran, changes, vesting};
use crate::mixnet::{delegators, moves};
use crate::output::Output;
use crate::{Amount, Session, bulk};

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// List delegations, pending requests, and queued rises of the nodes' costs
    List {
        /// Delegator address [default: your account]
        address: Option<String>,
    },
    /// Claim delegation rewards
    #[command(subcommand)]
    Rewards(Rewards),
    /// Delegate to a node; takes effect at the end of the epoch
    Delegate {
        #[command(flatten)]
        node: NodeArgs,
        /// Amount, for example 500nym
        #[arg(long)]
        amount: Amount,
    },
    /// Adjust delegations to the target amounts in a CSV file
    DelegateMulti {
        /// CSV file with lines like `7,500nym` (node ID, amount; a bare number is in nym unless the header names a
        /// unit). Other delegations are unchanged
        #[arg(long, value_name = "CSV")]
        input: PathBuf,
        /// Memo of each transaction
        #[arg(long, default_value = "delegating to many nodes")]
        memo: String,
        #[command(flatten)]
        options: bulk::Options,
    },
    /// Cancel a request that is pending until the end of the epoch
    Cancel(changes::Delegating),
    #[command(flatten)]
    Vesting(vesting::Delegating),
    /// Refund all delegators of an unbonded node. Any account may run this, and pays the fees
    ReturnAll {
        /// Node ID
        #[arg(long, alias = "node-id", value_name = "ID")]
        mix_id: u32,
    },
    /// Withdraw a delegation, or a part of it, at the end of the epoch
    Undelegate {
        #[command(flatten)]
        node: NodeArgs,
        /// Amount, for example 500nym; all rewards are paid out with it [default: the whole delegation]
        #[arg(long)]
        amount: Option<Amount>,
    },
    /// Move stake to another node at the end of the epoch
    Redelegate {
        #[command(flatten)]
        node: NodeArgs,
        /// ID of the node that gets the stake
        #[arg(long, alias = "to-node-id", value_name = "ID", required_unless_present = "to_identity_key")]
        to_mix_id: Option<u32>,
        /// Identity key of the node that gets the stake
        #[arg(long, value_name = "BASE58")]
        to_identity_key: Option<String>,
        /// Amount, for example 500nym; the rewards are then paid out [default: the whole delegation and its rewards]
        #[arg(long)]
        amount: Option<Amount>,
    },
}

#[derive(Debug, Subcommand)]
pub(super) enum Rewards {
    /// Claim the rewards of a vesting delegation into its vesting account
    VestingClaim {
        #[command(flatten)]
        node: NodeArgs,
    },
    /// Claim the rewards of a delegation, or of all
    Claim {
        #[command(flatten)]
        node: NodeArgs,
        /// Claim from all nodes in one transaction
        #[arg(long, group = "NodeArgs", conflicts_with_all = ["mix_id", "identity_key"])]
        all: bool,
    },
}

impl Command {
    pub(super) async fn run(self, session: &Session) -> Ran {
        match self {
            Self::List { address } => {
                let delegator = session.address_or_own(address.as_deref())?;
                Output::of(&delegators::Delegations::read(session, &delegator).await?)
            }
            Self::Rewards(Rewards::Claim { all: true, .. }) => {
                Output::of(&delegators::claim_all_rewards(&session.mixnet_transactions()?).await?)
            }
            Self::Rewards(Rewards::Claim { node, .. }) => {
                let transactions = session.mixnet_transactions()?;
                let node_id = node.name()?.resolve(&transactions).await?;
                Output::of(&delegators::claim_rewards(&transactions, node_id).await?)
            }
            Self::Delegate { node, amount } => {
                let transactions = session.mixnet_transactions()?;
                let (node_id, amount) = (node.name()?.resolve(&transactions).await?, session.stake(&amount)?);
                Output::of(&delegators::delegate(session, &transactions, node_id, amount).await?)
            }
            Self::DelegateMulti { input, memo, options } => {
                bulk::delegations::run(session, &input, &memo, &options).await
            }
            Self::Cancel(command) => command.run(session).await,
            Self::Vesting(command) => command.run(session).await,
            Self::Rewards(Rewards::VestingClaim { node }) => vesting::claim_delegator_reward(session, node).await,
            Self::ReturnAll { mix_id } => changes::return_delegations(session, mix_id).await,
            Self::Undelegate { node, amount } => {
                let transactions = session.mixnet_transactions()?;
                let node_id = node.name()?.resolve(&transactions).await?;
                Output::of(&match amount {
                    Some(amount) => {
                        moves::undelegate_part(session, &transactions, node_id, session.stake(&amount)?).await?
                    }
                    None => delegators::undelegate(&transactions, node_id).await?,
                })
            }
            Self::Redelegate { node, to_mix_id, to_identity_key, amount } => {
                let transactions = session.mixnet_transactions()?;
                let target = NodeArgs { mix_id: to_mix_id, identity_key: to_identity_key };
                let from = node.name()?.resolve(&transactions).await?;
                let to = target.name()?.resolve(&transactions).await?;
                let amount = amount.map(|amount| session.stake(&amount)).transpose()?;
                Output::of(&moves::redelegate(session, &transactions, from, to, amount).await?)
            }
        }
    }
}
