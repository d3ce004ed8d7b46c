//! Why the contract refuses (`docs/protocol/quorum-contracts.md` §7.7).

use cosmwasm_std::{Addr, Coin, StdError, Uint128};
use cw_controllers::AdminError;
use cw_utils::PaymentError;
use nym_contracts_common::MigrationError;
use nym_contracts_common::handover::HandoverError;
use nym_mixnet_contract::types::NodeId;
use thiserror::Error;

use crate::types::AccountId;

/// Why the contract refuses a message or a question.
#[derive(Debug, Error, PartialEq)]
#[allow(missing_docs, reason = "the texts say it all")]
pub enum ContractError {
    #[error(transparent)]
    Std(#[from] StdError),
    #[error(transparent)]
    Admin(#[from] AdminError),
    #[error(transparent)]
    Handover(#[from] HandoverError),
    #[error(transparent)]
    Payment(#[from] PaymentError),
    #[error("cannot migrate: {0}")]
    FailedMigration(#[from] MigrationError),

    #[error("Account does not exist - {address}: nothing vests for it")]
    NoAccountForAddress { address: Addr },
    #[error("{address} has a vesting account already")]
    AccountAlreadyExists { address: Addr },
    #[error("{address} has a vesting account: another address has to stake")]
    StakingAccountExists { address: Addr },
    #[error("{given} periods: a schedule has 1 to {most}")]
    InvalidPeriods { given: u64, most: u64 },
    #[error(
        "a period of {seconds} seconds from {start_time} on: it has to be longer than zero, and to end by the year 2554"
    )]
    InvalidPeriodLength { start_time: u64, seconds: u64 },
    #[error("{sent} cannot be divided into {periods} periods: send at least as many base units")]
    MinVestingFunds { sent: Coin, periods: u64 },

    #[error("only the mixnet contract may send this, not {sender}")]
    NotMixnetContract { sender: Addr },
    #[error("{address} does not stake for {owner}: its owner has to name it with 'update_staking_address'")]
    InvalidStakingAccount { address: Addr, owner: Addr },
    #[error("{amount} is staked: take it back before the account goes to somebody else")]
    StakedTokens { amount: Coin },

    #[error("expected coins of '{expected}', not of '{received}'")]
    WrongDenom { received: String, expected: String },
    #[error("an amount of zero does nothing")]
    EmptyAmount,
    #[error("the account has {balance} in the contract, not {amount}")]
    InsufficientBalance { balance: Uint128, amount: Coin },
    #[error("{spendable} of the account can be spent now, not {amount}: the rest is vesting")]
    InsufficientSpendable { spendable: Uint128, amount: Coin },
    #[error("{current} would be staked: the account's cap is {cap}")]
    LockedPledgeCapReached { current: Uint128, cap: Uint128 },
    #[error("{owner} has bonded a node already")]
    AlreadyBonded { owner: Addr },
    #[error("{owner} has bonded no node with vesting tokens")]
    NoBondFound { owner: Addr },
    #[error("a pledge of {current} cannot shrink by {decrease_by}")]
    InvalidBondPledgeReduction { current: Coin, decrease_by: Coin },
    #[error("{owner} has delegated nothing of its vesting tokens to node {mix_id}")]
    NoSuchDelegation { owner: Addr, mix_id: NodeId },
    #[error(
        "{owner} (account {account_id}) has delegated to node {mix_id} {cap} times: take that back, then delegate all at once"
    )]
    TooManyDelegations { owner: Addr, account_id: AccountId, mix_id: NodeId, cap: usize },
    #[error("{amount} of the stake are still vesting: take it back, or wait")]
    StakeIsVesting { amount: Uint128 },
    #[error("the account has less than it was made with")]
    Underflow,
}
