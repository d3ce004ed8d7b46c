//! Vesting accounts, and what is delegated of them.

use clap::Subcommand;
use cosmwasm_std::coin;
use nym_vesting_contract::types::{PledgeCap, VestingSpecification};
use nyxd_client::mixnet::Bonding;
use nyxd_client::{ChainFailure, ClientError, Ledger, Stage, Transaction};

use super::vested_nodes::Signed;
use super::{NodeArgs, Ran};
use crate::mixnet::moments::{epoch_end, send};
use crate::output::{Output, for_people};
use crate::{Amount, CliError, Done, Receipt, Session, identity_key, vesting};

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// Create a vesting account and send its owner one token for fees (contract admin only)
    Create {
        /// Owner address
        #[arg(long)]
        address: String,
        /// Amount, for example 500nym; a bare number is in base units (unym)
        #[arg(long)]
        amount: Amount,
        /// Length of a vesting period in seconds [default: 90 days]
        #[arg(long, value_name = "SECONDS")]
        periods_seconds: Option<u64>,
        /// Number of vesting periods [default: 8]
        #[arg(long, value_name = "N")]
        number_of_periods: Option<u64>,
        /// Start of the first period, in Unix seconds [default: now]
        #[arg(long, value_name = "SECONDS")]
        start_time: Option<u64>,
        /// Account that may delegate on the owner's behalf
        #[arg(long, value_name = "ADDRESS")]
        staking_address: Option<String>,
        /// Staking limit: a fraction like 0.25, or an amount like 500nym [default: 0.1]
        #[arg(long, value_name = "CAP")]
        pledge_cap: Option<String>,
    },
    /// Show a vesting account and its schedule
    Query {
        /// Owner address [default: your account]
        address: Option<String>,
    },
    /// Show the amount that can be withdrawn now
    VestedBalance {
        /// Address of the vesting account's owner
        address: Option<String>,
    },
    /// Withdraw tokens that are not locked
    WithdrawVested {
        /// Amount, for example 500nym; a bare number is in base units (unym)
        amount: Amount,
    },
    /// Transfer the vesting account. It must have no stake, and the new owner must not have a vesting account
    TransferOwnership {
        /// Address of the new owner
        #[arg(long, value_name = "ADDRESS")]
        to: String,
    },
    /// Set the account that may delegate on the owner's behalf
    UpdateStakingAddress {
        /// New staking address; omit to remove it
        #[arg(long, value_name = "ADDRESS")]
        to: Option<String>,
    },
    /// Set a vesting account's staking limit (contract admin only)
    UpdatePledgeCap {
        /// Address of the vesting account's owner
        #[arg(long)]
        address: String,
        /// A fraction like 0.25, or an amount like 500nym
        #[arg(long)]
        cap: String,
    },
}

impl Command {
    pub(super) async fn run(self, session: &Session) -> Ran {
        let address = |text: &str| session.address_or_own(Some(text));
        let sent = match self {
            Self::Create {
                address: owner,
                amount,
                periods_seconds,
                number_of_periods,
                start_time,
                staking_address,
                pledge_cap,
            } => {
                let schedule = VestingSpecification {
                    start_time,
                    period_seconds: periods_seconds,
                    num_periods: number_of_periods,
                };
                let (owner, staker) = (address(&owner)?, staking_address.as_deref().map(address).transpose()?);
                let vesting = session.vesting_transactions()?;
                let pledge_cap = pledge_cap.map(|cap| read_cap(session, &cap)).transpose()?;
                let created =
                    vesting::create(&vesting, &owner, staker.as_ref(), schedule, pledge_cap, session.stake(&amount)?)
                        .await?;
                return Output::of(&created);
            }
            Self::Query { address } => {
                let owner = session.address_or_own(address.as_deref())?;
                return Output::of(&vesting::standing(&session.vesting()?, &owner).await?);
            }
            Self::VestedBalance { address } => {
                let owner = session.address_or_own(address.as_deref())?;
                let standing = vesting::standing(&session.vesting()?, &owner).await?;
                let spendable = &standing.schedule.spendable;
                return Ok(Output::value(spendable).with_text(for_people(spendable)));
            }
            Self::WithdrawVested { amount } => {
                let vesting = session.vesting_transactions()?;
                let amount = coin(session.stake(&amount)?, vesting.ledger().mix_denom());
                let outcome = format!("withdrew {}", for_people(&amount));
                return Output::of(&Done::new(outcome, &vesting.withdraw(amount).await?));
            }
            Self::TransferOwnership { to } => {
                session.vesting_transactions()?.transfer_ownership(&address(&to)?).await?
            }
            Self::UpdateStakingAddress { to } => {
                let to = to.as_deref().map(address).transpose()?;
                session.vesting_transactions()?.update_staking_address(to.as_ref()).await?
            }
            Self::UpdatePledgeCap { address: owner, cap } => {
                session.vesting_transactions()?.update_pledge_cap(&address(&owner)?, read_cap(session, &cap)?).await?
            }
        };
        Output::of(&Receipt::from(&sent))
    }
}

fn read_cap(session: &Session, text: &str) -> Result<PledgeCap, CliError> {
    match text.parse::<Amount>() {
        Ok(amount) if amount.has_unit() => Ok(PledgeCap::Absolute(session.stake(&amount)?.into())),
        _ => text
            .parse()
            .map_err(|_| CliError::value("the cap", text, "write a fraction like 0.25, or an amount like 500nym")),
    }
}

/// What delegators do with vesting tokens.
#[derive(Debug, Subcommand)]
pub(super) enum Delegating {
    /// Delegate vesting tokens; takes effect at the end of the epoch
    DelegateVesting {
        #[command(flatten)]
        node: NodeArgs,
        /// Amount, for example 500nym; a bare number is in base units (unym)
        #[arg(long)]
        amount: Amount,
        /// Owner of the vesting account, if you sign as its staking address
        #[arg(long, value_name = "ADDRESS")]
        on_behalf_of: Option<String>,
    },
    /// Undelegate vesting tokens at the end of the epoch
    UndelegateVesting {
        #[command(flatten)]
        node: NodeArgs,
        /// Owner of the vesting account, if you sign as its staking address
        #[arg(long, value_name = "ADDRESS")]
        on_behalf_of: Option<String>,
    },
    /// Convert a vesting delegation to a regular one, once none of it is locked
    MigrateVestedDelegation {
        #[command(flatten)]
        node: NodeArgs,
    },
}

impl Delegating {
    pub(super) async fn run(self, session: &Session) -> Ran {
        let owner = |given: Option<String>| given.map(|owner| session.address_or_own(Some(&owner))).transpose();
        let mixnet = session.mixnet()?;
        match self {
            Self::DelegateVesting { node, amount, on_behalf_of } => {
                let (node_id, owner) = (node.name()?.resolve(&mixnet).await?, owner(on_behalf_of)?);
                let vesting = session.vesting_transactions()?;
                let amount = coin(session.stake(&amount)?, vesting.ledger().mix_denom());
                let sent = send(|| vesting.delegate(node_id, amount.clone(), owner.as_ref())).await;
                let sent = match sent {
                    Err(ClientError::Chain(failure)) if owner.is_none() && lacks_account(&failure) => {
                        let advice =
                            "this address has no vesting account: to stake for another, give --on-behalf-of OWNER";
                        return Err(CliError::Refused(advice.to_owned()));
                    }
                    sent => sent?,
                };
                queued(session, &format!("{} are delegated to node {node_id}", for_people(&amount)), &sent).await
            }
            Self::UndelegateVesting { node, on_behalf_of } => {
                let (node_id, owner) = (node.name()?.resolve(&mixnet).await?, owner(on_behalf_of)?);
                let vesting = session.vesting_transactions()?;
                let sent = send(|| vesting.undelegate(node_id, owner.as_ref())).await?;
                queued(session, &format!("the delegation to node {node_id} is returned"), &sent).await
            }
            Self::MigrateVestedDelegation { node } => {
                let (node_id, transactions) = (node.name()?.resolve(&mixnet).await?, session.mixnet_transactions()?);
                Output::of(&Receipt::from(&send(|| transactions.migrate_vested_delegation(node_id)).await?))
            }
        }
    }
}

fn lacks_account(failure: &ChainFailure) -> bool {
    failure.stage == Stage::Simulation && failure.log.contains("Account does not exist")
}

/// Says what happens at the end of the epoch, and when that is.
pub(super) async fn queued(session: &Session, what: &str, sent: &Transaction) -> Ran {
    let when = match session.mixnet() {
        Ok(mixnet) => epoch_end(&mixnet).await,
        // It is sent, which needs no more than the vesting contract.
        Err(_) => "at the end of the epoch".to_owned(),
    };
    Output::of(&Done::new(format!("{what} {when}"), sent))
}

/// Has the rewards of a delegation paid to the account.
pub(super) async fn claim_delegator_reward(session: &Session, node: NodeArgs) -> Ran {
    let node_id = node.name()?.resolve(&session.mixnet()?).await?;
    let vesting = session.vesting_transactions()?;
    Output::of(&Receipt::from(&send(|| vesting.claim_delegator_reward(node_id)).await?))
}

/// Bonds a node whose key is at hand, or has signed elsewhere.
pub(super) async fn bond(session: &Session, bonding: &Bonding, identity: Option<String>, signed: &Signed) -> Ran {
    let identity = match (&signed.private_key, identity) {
        (Some(path), _) => identity_key::public_text(&identity_key::read_private_key(path)?),
        (None, Some(identity)) => identity,
        (None, None) => return Err(CliError::Usage("give --private-key, or --identity-key and --signature")),
    };
    let vesting = session.vesting_transactions()?;
    let unsigned = session.mixnet()?.prepare_bonding(vesting.ledger().address(), bonding, &identity).await?;
    let signature = signed.over(unsigned.document())?;
    Output::of(&Receipt::from(&vesting.bond(unsigned, signature).await?))
}
