//! Questions to the contract.

use cosmwasm_std::{Addr, Coin, Timestamp};
use futures::TryStreamExt;
use futures::stream::BoxStream;
use nym_mixnet_contract::types::NodeId;
use nym_vesting_contract::constants::pages;
use nym_vesting_contract::msg::{
    AccountVestingCoins, AccountsResponse, AllDelegationsResponse, BaseVestingAccountInfo, QueryMsg,
    VestingCoinsResponse,
};
use nym_vesting_contract::state::ACCOUNTS;
use nym_vesting_contract::types::{Account, Period, PledgeData, VestingDelegation};
use serde::Serialize;

use super::Vesting;
use crate::{AccountId, ClientError, Ledger};

/// An account and where it stands, all in base units.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Schedule {
    /// The account.
    pub account: Account,
    /// Where it stands in its schedule.
    pub period: Period,
    /// What is vested, withdrawn or not.
    pub vested: Coin,
    /// What can be withdrawn now.
    pub spendable: Coin,
    /// What of the balance has to stay.
    pub locked: Coin,
    /// What is delegated.
    pub delegated: Coin,
    /// What is pledged.
    pub pledged: Coin,
    /// What was withdrawn.
    pub withdrawn: Coin,
}

#[allow(clippy::missing_errors_doc, reason = "they all fail alike; the type's documentation says how")]
impl<L: Ledger> Vesting<L> {
    /// The account of an owner; `None` when nothing vests for it.
    pub async fn account(&self, owner: &AccountId) -> Result<Option<Account>, ClientError> {
        // The contract refuses the question when there is none, and its reasons are for people.
        let key = ACCOUNTS.key(Addr::unchecked(owner.as_ref()));
        let stored = self.ledger().stored(self.address(), &key).await?;
        if stored.is_empty() {
            return Ok(None);
        }
        let read = serde_json::from_slice(&stored);
        read.map(Some).map_err(|reason| ClientError::answer(format!("the vesting account of {owner}"), reason))
    }

    /// The account of an owner with all amounts; `None` when nothing vests for it.
    pub async fn schedule(&self, owner: &AccountId) -> Result<Option<Schedule>, ClientError> {
        let Some(account) = self.account(owner).await? else { return Ok(None) };
        let period = QueryMsg::GetCurrentVestingPeriod { address: owner.to_string() };
        let delegated = QueryMsg::GetDelegatedCoins { vesting_account_address: owner.to_string() };
        let pledged = QueryMsg::GetPledgedCoins { vesting_account_address: owner.to_string() };
        let withdrawn = QueryMsg::GetWithdrawnCoins { vesting_account_address: owner.to_string() };
        let (period, vested, spendable, locked, delegated, pledged, withdrawn) = futures::try_join!(
            self.ask(&period),
            self.vested(owner, None),
            self.spendable(owner, None),
            self.locked(owner, None),
            self.ask(&delegated),
            self.ask(&pledged),
            self.ask(&withdrawn),
        )?;
        Ok(Some(Schedule { account, period, vested, spendable, locked, delegated, pledged, withdrawn }))
    }

    /// What is vested at a time, or now, withdrawn or not.
    pub async fn vested(&self, owner: &AccountId, block_time: Option<Timestamp>) -> Result<Coin, ClientError> {
        self.ask(&QueryMsg::GetVestedCoins { vesting_account_address: owner.to_string(), block_time }).await
    }

    /// What can be withdrawn, by the schedule at a time, or now.
    pub async fn spendable(&self, owner: &AccountId, block_time: Option<Timestamp>) -> Result<Coin, ClientError> {
        self.ask(&QueryMsg::SpendableCoins { vesting_account_address: owner.to_string(), block_time }).await
    }

    /// What of the balance has to stay, by the schedule at a time, or now.
    pub async fn locked(&self, owner: &AccountId, block_time: Option<Timestamp>) -> Result<Coin, ClientError> {
        self.ask(&QueryMsg::LockedCoins { vesting_account_address: owner.to_string(), block_time }).await
    }

    /// The pledge of an owner's node, however it was bonded.
    pub async fn pledge(&self, owner: &AccountId) -> Result<Option<PledgeData>, ClientError> {
        match self.ask(&QueryMsg::GetMixnode { address: owner.to_string() }).await? {
            Some(pledge) => Ok(Some(pledge)),
            None => self.ask(&QueryMsg::GetGateway { address: owner.to_string() }).await,
        }
    }

    /// What an owner has delegated to a node.
    pub async fn delegated_to(&self, owner: &AccountId, mix_id: NodeId) -> Result<Coin, ClientError> {
        self.ask(&QueryMsg::GetTotalDelegationAmount { address: owner.to_string(), mix_id }).await
    }

    /// All accounts, by ascending owner.
    pub fn accounts(&self) -> BoxStream<'_, Result<BaseVestingAccountInfo, ClientError>> {
        self.list(
            pages::ACCOUNTS,
            |limit, start_next_after| QueryMsg::GetAccountsPaged { start_next_after, limit },
            |page: AccountsResponse| (page.accounts, page.start_next_after.map(String::from)),
        )
    }

    /// All accounts with what is still vesting, by ascending owner.
    pub fn vesting_coins(&self) -> BoxStream<'_, Result<AccountVestingCoins, ClientError>> {
        self.list(
            pages::ACCOUNTS,
            |limit, start_next_after| QueryMsg::GetAccountsVestingCoinsPaged { start_next_after, limit },
            |page: VestingCoinsResponse| (page.accounts, page.start_next_after.map(String::from)),
        )
    }

    /// All delegations, by ascending account, node and time.
    pub fn delegations(&self) -> BoxStream<'_, Result<VestingDelegation, ClientError>> {
        self.list(
            pages::DELEGATIONS,
            |limit, start_after| QueryMsg::GetAllDelegations { start_after, limit },
            |page: AllDelegationsResponse| (page.delegations, page.start_next_after),
        )
    }

    /// What is still vesting of all accounts, in base units: the part of the supply that is not in circulation.
    pub async fn still_vesting(&self) -> Result<u128, ClientError> {
        let add = |sum: u128, one: AccountVestingCoins| async move {
            Ok(sum.saturating_add(one.still_vesting.amount.u128()))
        };
        self.vesting_coins().try_fold(0, add).await
    }
}
