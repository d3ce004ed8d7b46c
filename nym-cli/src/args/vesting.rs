//! Vesting accounts, and what is delegated of them.

use clap::{Args, Subcommand};
use cosmwasm_std::{Coin, Decimal, coin};
use nym_files::format_time;
use nym_vesting_contract::types::{PledgeCap, VestingSpecification};
use nyxd_client::mixnet::Bonding;
use nyxd_client::{ChainFailure, ClientError, Ledger, Stage, Transaction, chain_time};
use serde::Serialize;

use super::vested_nodes::Signed;
use super::{NodeArgs, Ran};
use crate::journal::once;
use crate::mixnet::moments::{epoch_end, exit_time, send};
use crate::output::{Output, for_people};
use crate::{Amount, CliError, Done, Session, identity_key, vesting};

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// Create a vesting account and send its owner one token for fees (contract admin only)
    Create(Create),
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
        /// A share like 25% or 0.25, or an amount like 500nym
        #[arg(long)]
        cap: String,
    },
}

impl Command {
    pub(super) async fn run(self, session: &Session) -> Ran {
        let address = |text: &str| session.address_or_own(Some(text));
        let sent = match self {
            Self::Create(create) => return create.run(session).await,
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
                let what = format!("withdraw {amount} of vested tokens");
                let sent = once(session, vesting.ledger(), what, vesting.withdraw(amount)).await?;
                return Output::of(&Done::new(outcome, &sent));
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
        Output::of(&Done::new("the vesting account is changed".to_owned(), &sent))
    }
}

#[derive(Debug, Args)]
pub(super) struct Create {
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
    /// Start of the first period, as a date like 2030-01-31, in RFC 3339 or in Unix seconds [default: now]
    #[arg(long, value_name = "TIME", value_parser = nym_files::unix_seconds)]
    start_time: Option<u64>,
    /// Account that may delegate on the owner's behalf
    #[arg(long, value_name = "ADDRESS")]
    staking_address: Option<String>,
    /// Staking limit: a share like 25% or 0.25, or an amount like 500nym [default: 0.1]
    #[arg(long, value_name = "CAP")]
    pledge_cap: Option<String>,
    /// Create the account even if its schedule is already over, or its owner is a contract
    #[arg(long)]
    force: bool,
}

/// A new account with its terms. Times are Unix seconds.
#[derive(Serialize)]
struct Granted {
    #[serde(flatten)]
    created: vesting::Created,
    start_time: i64,
    end_time: i64,
    pledge_cap: Coin,
}

impl Create {
    async fn run(self, session: &Session) -> Ran {
        let address = |text: &str| session.address_or_own(Some(text));
        let (owner, staker) = (address(&self.address)?, self.staking_address.as_deref().map(address).transpose()?);
        let cap = self.pledge_cap.map(|cap| read_cap(session, &cap)).transpose()?;
        let (amount, vesting) = (session.stake(&self.amount)?, session.vesting_transactions()?);
        let schedule = VestingSpecification {
            start_time: self.start_time,
            period_seconds: self.periods_seconds,
            num_periods: self.number_of_periods,
        };
        let queries = vesting.ledger().queries();
        let (now, length) =
            (chain_time(queries).await?, schedule.period_seconds().saturating_mul(schedule.num_periods()));
        let given = self.start_time.map(|start| i64::try_from(start).unwrap_or(i64::MAX));
        if let Some(start) = given.filter(|start| !self.force && start.saturating_add_unsigned(length) <= now) {
            let end = format_time(start.saturating_add_unsigned(length));
            let reason =
                format!("the schedule ended at {end}, so nothing would be locked; pass --force if you mean that");
            return Err(CliError::value("the start time", format_time(start), reason));
        }
        let pledge_cap = Coin::new(cap.clone().unwrap_or_default().of(amount.into()), queries.mix_denom());
        let created = vesting::create(&vesting, &owner, staker.as_ref(), schedule, cap, amount).await?;
        let start_time = match given {
            Some(start) => start,
            None => queries.block_time(Some(created.receipt.height)).await.map_or(now, |time| time.unix_timestamp()),
        };
        let end_time = start_time.saturating_add_unsigned(length);
        let (start, end, cap) = (format_time(start_time), format_time(end_time), for_people(&pledge_cap));
        let text = format!("{created}\nvesting runs from {start} to {end}; up to {cap} may be staked");
        Ok(Output::json(&Granted { created, start_time, end_time, pledge_cap })?.with_text(text))
    }
}

/// A bare number is a fraction up to 1 and base units above 100. In between it may have been meant as a percentage.
fn read_cap(session: &Session, text: &str) -> Result<PledgeCap, CliError> {
    let wrong = || CliError::value("the cap", text, "write a share like 25% or 0.25, or an amount like 500nym");
    let share = |fraction: &str| fraction.parse().map(PledgeCap::Percent).map_err(|_| wrong());
    if let Some(percent) = text.trim().strip_suffix('%') {
        let percent: Decimal = percent.trim().parse().map_err(|_| wrong())?;
        return share(&(percent * Decimal::percent(1)).to_string());
    }
    match text.parse::<Amount>() {
        Ok(amount) if amount.has_unit() || text.parse::<u128>().is_ok_and(|units| units > 100) => {
            Ok(PledgeCap::Absolute(session.stake(&amount)?.into()))
        }
        _ => share(text),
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
                let source =
                    format!("from the vesting account of {}", owner.as_ref().unwrap_or(vesting.ledger().address()));
                let what = format!("delegate {amount} to node {node_id} {source}");
                let delegation = send(|| vesting.delegate(node_id, amount.clone(), owner.as_ref()));
                let sent = match once(session, vesting.ledger(), what, delegation).await {
                    Err(CliError::Client(ClientError::Chain(failure)))
                        if owner.is_none() && lacks_account(&failure) =>
                    {
                        let advice =
                            "this address has no vesting account: to stake for another, give --on-behalf-of OWNER";
                        return Err(CliError::Refused(advice.to_owned()));
                    }
                    sent => sent?,
                };
                let (amount, when) = (for_people(&amount), epoch_end(&mixnet).await);
                Output::of(&Done::new(format!("{amount} are delegated to node {node_id} {when}; paid {source}"), &sent))
            }
            Self::UndelegateVesting { node, on_behalf_of } => {
                let (node_id, owner) = (node.name()?.resolve(&mixnet).await?, owner(on_behalf_of)?);
                let vesting = session.vesting_transactions()?;
                let sent = send(|| vesting.undelegate(node_id, owner.as_ref())).await?;
                queued(session, Queued::Exit, &format!("the delegation to node {node_id} is returned"), &sent).await
            }
            Self::MigrateVestedDelegation { node } => {
                let (node_id, transactions) = (node.name()?.resolve(&mixnet).await?, session.mixnet_transactions()?);
                let sent = send(|| transactions.migrate_vested_delegation(node_id)).await?;
                Output::of(&Done::new("the delegation is no longer of vesting tokens".to_owned(), &sent))
            }
        }
    }
}

fn lacks_account(failure: &ChainFailure) -> bool {
    failure.stage == Stage::Simulation && failure.log.contains("Account does not exist")
}

/// Kinds of requests for the end of the epoch. Only an exit is accepted during a transition.
pub(super) enum Queued {
    Exit,
    PledgeChange,
}

/// Says what happens at the end of the epoch, and when that is.
pub(super) async fn queued(session: &Session, kind: Queued, what: &str, sent: &Transaction) -> Ran {
    let when = match session.mixnet() {
        Ok(mixnet) => match kind {
            Queued::Exit => exit_time(&mixnet).await,
            Queued::PledgeChange => epoch_end(&mixnet).await,
        },
        // It is sent, which needs no more than the vesting contract.
        Err(_) => "at the end of the epoch".to_owned(),
    };
    Output::of(&Done::new(format!("{what} {when}"), sent))
}

/// Has the rewards of a delegation paid to the account.
pub(super) async fn claim_delegator_reward(session: &Session, node: NodeArgs) -> Ran {
    let node_id = node.name()?.resolve(&session.mixnet()?).await?;
    let vesting = session.vesting_transactions()?;
    let sent = send(|| vesting.claim_delegator_reward(node_id)).await?;
    Output::of(&Done::new("the rewards are claimed".to_owned(), &sent))
}

/// Bonds a node whose key is at hand, or has signed elsewhere.
pub(super) async fn bond(session: &Session, bonding: &Bonding, identity: Option<String>, signed: &Signed) -> Ran {
    let identity = match (&signed.private_key, identity) {
        (Some(path), named) => {
            let own = identity_key::public_text(&identity_key::read_private_key(path)?);
            if let Some(other) = named.filter(|named| *named != own) {
                let reason = format!("the key in {} has identity {own}", path.display());
                return Err(CliError::value("the identity key", other, reason));
            }
            own
        }
        (None, Some(identity)) => identity,
        (None, None) => return Err(CliError::Usage("give --private-key, or --identity-key and --signature")),
    };
    let vesting = session.vesting_transactions()?;
    let unsigned = session.mixnet()?.prepare_bonding(vesting.ledger().address(), bonding, &identity).await?;
    let signature = signed.over(unsigned.document())?;
    let sent = vesting.bond(unsigned, signature).await?;
    Output::of(&Done::new("the node is bonded".to_owned(), &sent))
}
