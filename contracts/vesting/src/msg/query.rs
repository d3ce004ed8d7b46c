//! Questions to the contract.

#![cfg_attr(
    target_arch = "wasm32",
    allow(unused_imports, reason = "the answers' types are named for schemas, which wasm has not")
)]

use cosmwasm_schema::{QueryResponses, cw_serde};
use cosmwasm_std::{Coin, Timestamp};
use cw_controllers::AdminResponse;
use cw2::ContractVersion;
use nym_contracts_common::ContractBuildInformation;
use nym_mixnet_contract::types::NodeId;

use super::responses::*;
use crate::types::{Account, AccountId, Period, PledgeData, VestingDelegation};

/// Questions to the contract. Those about an account name its owner, and are refused when there is none.
#[cw_serde]
#[derive(QueryResponses)]
pub enum QueryMsg {
    /// Who administers the contract. Not in the reference, as the one below.
    #[returns(AdminResponse)]
    Admin {},
    /// Who was asked to become the admin and has not accepted yet.
    #[returns(AdminResponse)]
    GetOfferedAdmin {},
    /// Where the running code came from.
    #[returns(ContractBuildInformation)]
    GetContractVersion {},
    /// Name and version that migrations compare.
    #[returns(ContractVersion)]
    #[serde(rename = "get_cw2_contract_version")]
    GetCW2ContractVersion {},

    /// All accounts.
    #[returns(AccountsResponse)]
    GetAccountsPaged {
        /// Last owner of the page before.
        start_next_after: Option<String>,
        /// Page size.
        limit: Option<u32>,
    },
    /// All accounts with what is still vesting: the sum is not in circulation.
    #[returns(VestingCoinsResponse)]
    GetAccountsVestingCoinsPaged {
        /// Last owner of the page before.
        start_next_after: Option<String>,
        /// Page size.
        limit: Option<u32>,
    },

    /// What of the balance has to stay.
    #[returns(Coin)]
    LockedCoins {
        /// The account's owner.
        vesting_account_address: String,
        /// At which time; now when absent.
        block_time: Option<Timestamp>,
    },
    /// What could be withdrawn.
    #[returns(Coin)]
    SpendableCoins {
        /// The account's owner.
        vesting_account_address: String,
        /// At which time; now when absent.
        block_time: Option<Timestamp>,
    },
    /// What is vested, withdrawn or not.
    #[returns(Coin)]
    GetVestedCoins {
        /// The account's owner.
        vesting_account_address: String,
        /// At which time; now when absent.
        block_time: Option<Timestamp>,
    },
    /// What is not vested yet.
    #[returns(Coin)]
    GetVestingCoins {
        /// The account's owner.
        vesting_account_address: String,
        /// At which time; now when absent.
        block_time: Option<Timestamp>,
    },
    /// When vesting starts.
    #[returns(Timestamp)]
    GetStartTime {
        /// The account's owner.
        vesting_account_address: String,
    },
    /// When everything is vested.
    #[returns(Timestamp)]
    GetEndTime {
        /// The account's owner.
        vesting_account_address: String,
    },
    /// What an account was made with.
    #[returns(OriginalVestingResponse)]
    GetOriginalVesting {
        /// The account's owner.
        vesting_account_address: String,
    },
    /// Everything that was earned and paid out.
    #[returns(Coin)]
    GetHistoricalVestingStakingReward {
        /// The account's owner.
        vesting_account_address: String,
    },
    /// What could be withdrawn of the coins that the account was made with.
    #[returns(Coin)]
    GetSpendableVestedCoins {
        /// The account's owner.
        vesting_account_address: String,
    },
    /// What could be withdrawn of the rewards.
    #[returns(Coin)]
    GetSpendableRewardCoins {
        /// The account's owner.
        vesting_account_address: String,
    },
    /// What is delegated.
    #[returns(Coin)]
    GetDelegatedCoins {
        /// The account's owner.
        vesting_account_address: String,
    },
    /// What is pledged.
    #[returns(Coin)]
    GetPledgedCoins {
        /// The account's owner.
        vesting_account_address: String,
    },
    /// What is delegated and pledged.
    #[returns(Coin)]
    GetStakedCoins {
        /// The account's owner.
        vesting_account_address: String,
    },
    /// What was withdrawn.
    #[returns(Coin)]
    GetWithdrawnCoins {
        /// The account's owner.
        vesting_account_address: String,
    },
    /// An account.
    #[returns(Account)]
    GetAccount {
        /// The account's owner.
        address: String,
    },
    /// The pledge of a node.
    #[returns(Option<PledgeData>)]
    GetMixnode {
        /// The account's owner.
        address: String,
    },
    /// The pledge of a node that was bonded in the form of gateways.
    #[returns(Option<PledgeData>)]
    GetGateway {
        /// The account's owner.
        address: String,
    },
    /// Where an account stands in its schedule.
    #[returns(Period)]
    GetCurrentVestingPeriod {
        /// The account's owner.
        address: String,
    },

    /// One delegation.
    #[returns(VestingDelegation)]
    GetDelegation {
        /// The account's owner.
        address: String,
        /// The node.
        mix_id: NodeId,
        /// When it was made, in seconds since 1970.
        block_timestamp_secs: u64,
    },
    /// What an account has delegated to a node.
    #[returns(Coin)]
    GetTotalDelegationAmount {
        /// The account's owner.
        address: String,
        /// The node.
        mix_id: NodeId,
    },
    /// When an account has delegated to a node.
    #[returns(DelegationTimesResponse)]
    GetDelegationTimes {
        /// The account's owner.
        address: String,
        /// The node.
        mix_id: NodeId,
    },
    /// All delegations.
    #[returns(AllDelegationsResponse)]
    GetAllDelegations {
        /// Last delegation of the page before.
        start_after: Option<(AccountId, NodeId, u64)>,
        /// Page size.
        limit: Option<u32>,
    },
}
