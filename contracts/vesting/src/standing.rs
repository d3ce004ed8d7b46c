//! What of an account is locked (`docs/protocol/quorum-contracts.md` §7.2).
//!
//! Whatever is done, balance and stake together stay at least what is still vesting. What is staked cannot be spent, so it
//! counts as locked first.

use cosmwasm_std::{Order, StdResult, Storage, Timestamp, Uint128};

use crate::state::{BALANCES, DELEGATED, DELEGATIONS, GATEWAY_PLEDGES, PLEDGES, WITHDRAWN};
use crate::types::{Account, AccountId, PledgeData};

/// An account at one time, in base units.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Standing {
    /// What it was made with.
    pub(crate) original: Uint128,
    /// What of that is vested.
    pub(crate) vested: Uint128,
    /// What is in the contract.
    pub(crate) balance: Uint128,
    /// What was withdrawn.
    pub(crate) withdrawn: Uint128,
    /// What is delegated, without rewards.
    pub(crate) delegated: Uint128,
    /// What is pledged, without rewards.
    pub(crate) pledged: Uint128,
}

impl Standing {
    pub(crate) fn of(storage: &dyn Storage, account: &Account, time: Timestamp) -> StdResult<Self> {
        let id = account.storage_key;
        Ok(Standing {
            original: account.coin.amount,
            vested: account.vested(time),
            balance: BALANCES.may_load(storage, id)?.unwrap_or_default(),
            withdrawn: WITHDRAWN.may_load(storage, id)?.unwrap_or_default(),
            delegated: delegated(storage, id)?,
            pledged: pledge(storage, id)?.map_or(Uint128::zero(), |pledge| pledge.amount.amount),
        })
    }

    pub(crate) fn vesting(&self) -> Uint128 {
        self.original.saturating_sub(self.vested)
    }

    pub(crate) fn staked(&self) -> Uint128 {
        self.delegated.saturating_add(self.pledged)
    }

    /// What of the balance has to stay.
    pub(crate) fn locked(&self) -> Uint128 {
        self.vesting().saturating_sub(self.staked())
    }

    pub(crate) fn spendable(&self) -> Uint128 {
        self.balance.saturating_sub(self.locked())
    }

    /// What of the spendable coins was there from the beginning.
    pub(crate) fn spendable_vested(&self) -> Uint128 {
        self.spendable().min(self.vested.saturating_sub(self.withdrawn))
    }

    /// What of the spendable coins was earned.
    pub(crate) fn spendable_rewards(&self) -> Uint128 {
        self.spendable().saturating_sub(self.spendable_vested())
    }

    /// Everything that was ever earned and paid out; `None` when less is there than the account was made with.
    pub(crate) fn earned(&self) -> Option<Uint128> {
        let all = self.balance.saturating_add(self.withdrawn).saturating_add(self.staked());
        all.checked_sub(self.original).ok()
    }
}

/// The sum of an account's delegations.
pub(crate) fn delegated(storage: &dyn Storage, id: AccountId) -> StdResult<Uint128> {
    if let Some(sum) = DELEGATED.may_load(storage, id)? {
        return Ok(sum);
    }
    let delegations = DELEGATIONS.sub_prefix(id).range(storage, None, None, Order::Ascending);
    delegations.map(|entry| entry.map(|(_, amount)| amount)).sum()
}

/// The pledge of an account's node, however it was bonded.
pub(crate) fn pledge(storage: &dyn Storage, id: AccountId) -> StdResult<Option<PledgeData>> {
    match PLEDGES.may_load(storage, id)? {
        Some(pledge) => Ok(Some(pledge)),
        None => GATEWAY_PLEDGES.may_load(storage, id),
    }
}
