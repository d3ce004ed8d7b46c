//! A rate limit for what the quorum can do without a delay.

use cosmwasm_std::{StdError, StdResult, Storage, Timestamp};
use cw_storage_plus::Item;

const DAY_SECS: u64 = 86_400;

/// A token bucket that holds one day's allowance and refills in a day. It stores the Unix time at which it is full again.
#[derive(Debug)]
#[non_exhaustive]
pub struct DailyLimit {
    key: &'static str,
    refusal: &'static str,
}

impl DailyLimit {
    /// A limit with its storage key, and the start of its error message.
    #[must_use]
    pub const fn new(key: &'static str, refusal: &'static str) -> Self {
        Self { key, refusal }
    }

    /// Takes `amount` from a day's `allowance`, which it may exceed by `overdraft`. Amounts up to that size therefore become
    /// possible at the same time, and small ones cannot keep a large one waiting.
    ///
    /// # Errors
    /// When too little is left. The message says from when there is enough.
    #[inline(never)]
    pub fn take(
        &self,
        storage: &mut dyn Storage,
        now: Timestamp,
        amount: u128,
        allowance: u128,
        overdraft: u128,
    ) -> StdResult<()> {
        let (full_at, now): (Item<u64>, u64) = (Item::new(self.key), now.seconds());
        let seconds = |amount: u128| {
            let seconds = amount.saturating_mul(DAY_SECS.into()).div_ceil(allowance.max(1));
            u64::try_from(seconds).ok().filter(|seconds| *seconds <= DAY_SECS)
        };
        let Some((cost, needed)) = seconds(amount).zip(seconds(amount.saturating_sub(overdraft))) else {
            return Err(StdError::generic_err(format!("{}, and this alone is more", self.refusal)));
        };
        let start = full_at.may_load(storage)?.unwrap_or(0).max(now);
        if start + needed > now + DAY_SECS {
            let from = start + needed - DAY_SECS;
            return Err(StdError::generic_err(format!("{}: try again from {from} (Unix time) on", self.refusal)));
        }
        full_at.save(storage, &(start + cost))
    }
}

#[cfg(test)]
mod tests {
    use cosmwasm_std::testing::MockStorage;

    use super::*;

    #[test]
    fn the_allowance_refills_evenly_and_is_not_saved_up() {
        let (limit, mut storage) = (DailyLimit::new("limit", "24 a day"), MockStorage::new());
        let mut take = |hour: u64, amount| {
            limit
                .take(&mut storage, Timestamp::from_seconds(hour * 3600), amount, 24, 0)
                .map_err(|error| error.to_string())
        };
        assert_eq!([take(0, 20), take(0, 4)], [Ok(()), Ok(())]);
        assert!(take(1, 2).is_err_and(|error| error.ends_with("24 a day: try again from 7200 (Unix time) on")));
        assert_eq!(take(2, 2), Ok(()));
        assert!(take(1000, 25).is_err_and(|error| error.ends_with("this alone is more")));
        assert_eq!(take(1000, 24), Ok(()));
        assert!(take(1000, 1).is_err());
    }
}
