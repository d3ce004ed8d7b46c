//! Accounts, their schedules and their stakes (`docs/protocol/quorum-contracts.md` §7.2). Field order is the order in storage
//! and on the wire.

use std::str::FromStr;

use cosmwasm_schema::cw_serde;
use cosmwasm_std::{Addr, Coin, Decimal, Timestamp, Uint128};
use nym_contracts_common::{Percent, PercentError};
use nym_mixnet_contract::types::NodeId;

use crate::constants::{DEFAULT_PERIOD_SECONDS, DEFAULT_PERIODS, DEFAULT_PLEDGE_CAP, LAST_SECOND};

/// Number of an account; it stays when the owner changes.
pub type AccountId = u32;

/// An account whose tokens become its owner's period by period.
#[cw_serde]
pub struct Account {
    /// Who withdraws, stakes and is the operator or delegator on the mixnet contract.
    pub owner_address: Addr,
    /// Who may delegate for the owner, and take delegations back.
    pub staking_address: Option<Addr>,
    /// When vesting starts.
    pub start_time: Timestamp,
    /// The periods, back to back. With the end of each an equal part of the tokens is vested.
    pub periods: Vec<VestingPeriod>,
    /// What the account was made with.
    pub coin: Coin,
    /// Number of the account.
    pub storage_key: AccountId,
    /// How much may be staked before it is vested; a tenth when absent.
    pub pledge_cap: Option<PledgeCap>,
}

/// A part of a schedule.
#[cw_serde]
#[derive(Copy, Eq)]
pub struct VestingPeriod {
    /// Seconds since 1970.
    pub start_time: u64,
    /// Its length in seconds.
    pub period_seconds: u64,
}

impl VestingPeriod {
    /// When it ends.
    #[must_use]
    pub fn end(&self) -> Timestamp {
        Timestamp::from_seconds(self.start_time.saturating_add(self.period_seconds).min(LAST_SECOND))
    }
}

/// A schedule as its creator names it. What is absent is usual.
#[cw_serde]
#[derive(Copy, Eq, Default)]
pub struct VestingSpecification {
    /// Start in seconds since 1970; now when absent.
    pub start_time: Option<u64>,
    /// Seconds of a period; 90 days when absent.
    pub period_seconds: Option<u64>,
    /// Number of periods; 8 when absent.
    pub num_periods: Option<u64>,
}

impl VestingSpecification {
    /// Seconds of a period.
    #[must_use]
    pub fn period_seconds(&self) -> u64 {
        self.period_seconds.unwrap_or(DEFAULT_PERIOD_SECONDS)
    }

    /// Number of periods.
    #[must_use]
    pub fn num_periods(&self) -> u64 {
        self.num_periods.unwrap_or(DEFAULT_PERIODS)
    }
}

/// The most of an account that may be staked at once.
#[cw_serde]
pub enum PledgeCap {
    /// A share of what the account was made with.
    #[serde(alias = "Percent")]
    Percent(Percent),
    /// Base units.
    #[serde(alias = "Absolute")]
    Absolute(Uint128),
}

impl PledgeCap {
    /// In base units, for an account that was made with `original`.
    #[must_use]
    pub fn of(&self, original: Uint128) -> Uint128 {
        match self {
            // At most one, so that the product fits.
            PledgeCap::Percent(share) => original.mul_floor(Decimal::from(*share)),
            PledgeCap::Absolute(amount) => *amount,
        }
    }
}

impl Default for PledgeCap {
    fn default() -> Self {
        PledgeCap::Percent(Percent::new(DEFAULT_PLEDGE_CAP).expect("the default cap is a tenth"))
    }
}

/// `0.25` or `1` is a share, `1000000` base units.
impl FromStr for PledgeCap {
    type Err = PercentError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text.parse::<Uint128>() {
            Ok(amount) if amount > Uint128::one() => Ok(PledgeCap::Absolute(amount)),
            _ => text.parse().map(PledgeCap::Percent),
        }
    }
}

/// Where an account stands in its schedule.
#[cw_serde]
#[derive(Copy, Eq)]
pub enum Period {
    /// Vesting has not started.
    #[serde(alias = "Before")]
    Before,
    /// So many periods are over.
    #[serde(alias = "In")]
    In(u32),
    /// Everything is vested.
    #[serde(alias = "After")]
    After,
}

impl Account {
    /// Where it stands in its schedule at a time.
    #[must_use]
    pub fn period(&self, time: Timestamp) -> Period {
        match (self.periods.first(), self.periods.last()) {
            (Some(first), _) if time < Timestamp::from_seconds(first.start_time) => Period::Before,
            (_, Some(last)) if time <= last.end() => {
                let over = self.periods.iter().take_while(|period| period.end() <= time).count();
                Period::In(u32::try_from(over).unwrap_or(u32::MAX))
            }
            _ => Period::After,
        }
    }

    /// What is vested at a time, in base units, whether it was withdrawn or not.
    #[must_use]
    pub fn vested(&self, time: Timestamp) -> Uint128 {
        let (all, periods) = (self.coin.amount, self.periods.len().max(1) as u128);
        match self.period(time) {
            Period::Before => Uint128::zero(),
            Period::In(over) => Uint128::new(all.u128() / periods * u128::from(over)),
            Period::After => all,
        }
    }

    /// The most that may be staked at once, in base units.
    #[must_use]
    pub fn cap(&self) -> Uint128 {
        self.pledge_cap.clone().unwrap_or_default().of(self.coin.amount)
    }
}

/// A bonded node's pledge.
#[cw_serde]
pub struct PledgeData {
    /// How much is pledged.
    pub amount: Coin,
    /// When the node was bonded.
    pub block_time: Timestamp,
}

/// A delegation, as the account made it.
#[cw_serde]
pub struct VestingDelegation {
    /// The account.
    pub account_id: AccountId,
    /// The node.
    pub mix_id: NodeId,
    /// When it was made, in seconds since 1970.
    pub block_timestamp: u64,
    /// Base units.
    pub amount: Uint128,
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use cosmwasm_std::coin;

    use super::*;

    fn account(amount: u128, periods: u64) -> Account {
        Account {
            owner_address: Addr::unchecked("owner"),
            staking_address: None,
            start_time: Timestamp::from_seconds(1000),
            periods: (0..periods)
                .map(|number| VestingPeriod { start_time: 1000 + 100 * number, period_seconds: 100 })
                .collect(),
            coin: coin(amount, "unym"),
            storage_key: 1,
            pledge_cap: None,
        }
    }

    #[test]
    fn a_period_is_vested_when_it_ends_and_the_remainder_after_the_last() {
        let account = account(1001, 4);
        for (seconds, period, vested) in [
            (999, Period::Before, 0),
            (1000, Period::In(0), 0),
            (1099, Period::In(0), 0),
            (1100, Period::In(1), 250),
            (1250, Period::In(2), 500),
            (1400, Period::In(4), 1000),
            (1401, Period::After, 1001),
        ] {
            let time = Timestamp::from_seconds(seconds);
            assert_eq!((account.period(time), account.vested(time).u128()), (period, vested), "{seconds}");
        }
    }

    #[test]
    fn caps_are_shares_or_amounts() {
        let of_thousand = |text: &str| text.parse::<PledgeCap>().unwrap().of(Uint128::new(1005)).u128();
        assert_eq!(["0.25", "1", "0", "700"].map(of_thousand), [251, 1005, 0, 700]);
        assert!("1.5".parse::<PledgeCap>().is_err() && "x".parse::<PledgeCap>().is_err());
        assert_eq!(account(1005, 1).cap().u128(), 100);
    }
}
