//! Answers of the contract.

use cosmwasm_schema::cw_serde;
use cosmwasm_std::{Addr, Coin};
use nym_mixnet_contract::types::NodeId;

use crate::types::{AccountId, VestingDelegation};

/// An account in a list.
#[cw_serde]
pub struct BaseVestingAccountInfo {
    /// Its number.
    pub account_id: AccountId,
    /// Its owner.
    pub owner: Addr,
}

/// A page of accounts.
#[cw_serde]
pub struct AccountsResponse {
    /// Accounts by ascending owner.
    pub accounts: Vec<BaseVestingAccountInfo>,
    /// Where the next page starts.
    pub start_next_after: Option<Addr>,
}

/// An account with what is still vesting.
#[cw_serde]
pub struct AccountVestingCoins {
    /// Its number.
    pub account_id: AccountId,
    /// Its owner.
    pub owner: Addr,
    /// What is not vested yet.
    pub still_vesting: Coin,
}

/// A page of accounts with what is still vesting.
#[cw_serde]
pub struct VestingCoinsResponse {
    /// Accounts by ascending owner.
    pub accounts: Vec<AccountVestingCoins>,
    /// Where the next page starts.
    pub start_next_after: Option<Addr>,
}

/// What an account was made with.
#[cw_serde]
pub struct OriginalVestingResponse {
    /// How much.
    pub amount: Coin,
    /// Number of periods.
    pub number_of_periods: u32,
    /// Seconds of a period.
    pub period_duration: u64,
}

/// When an account has delegated to a node.
#[cw_serde]
pub struct DelegationTimesResponse {
    /// The account's owner.
    pub owner: Addr,
    /// The account.
    pub account_id: AccountId,
    /// The node.
    pub mix_id: NodeId,
    /// Seconds since 1970.
    pub delegation_timestamps: Vec<u64>,
}

/// A page of delegations.
#[cw_serde]
pub struct AllDelegationsResponse {
    /// Delegations by ascending account, node and time.
    pub delegations: Vec<VestingDelegation>,
    /// Where the next page starts.
    pub start_next_after: Option<(AccountId, NodeId, u64)>,
}
