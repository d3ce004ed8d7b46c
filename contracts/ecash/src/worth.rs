//! What a ticket is worth (`docs/protocol/quorum-contracts.md` §15.1).
//!
//! Tickets cannot be told apart, so all are worth the same: a fiftieth of the lowest default price at which a ticketbook
//! that can still be redeemed could have been bought. Then no ticket is paid with more than its own ticketbook has
//! brought in, in whatever order prices change, ticketbooks are bought and providers are paid, and what others have
//! deposited for their tickets is still there.
//!
//! For that to hold, a deposit from before a rise of the price buys a ticketbook for a limited time only. Afterwards
//! something is missing from it.
//!
//! A ticket that was served before a fall of the price cannot have been bought at the new one, so it keeps its worth. Only
//! the signers know when a ticket was served; they vouch for the time that a request names.
//!
//! Of deposits that older code took nobody knows who paid what: all have the same worth, which is what the pool has for
//! them. As long as the price does not rise nothing is missing from them, and tickets are worth no more than that.

use cosmwasm_std::{Coin, StdError, StdResult, Storage, Timestamp, Uint128};

use crate::constants::{
    EXCHANGE_SECS, MAX_RECENT_FALLS, PAST_PRICES_KEPT, PRICE_NOTICE_SECS, TICKET_LIFE_SECS, TICKETBOOK_SIZE,
};
use crate::error::ContractError;
use crate::prices::ensure_possible;
use crate::state::{
    CONFIG, DEPOSIT_TERMS, LAST_SWEEP, NEXT_DEPOSIT, OLDER_RATE, OlderRate, PAST_PRICES, POOL_COUNTERS, PRICE_FALLS,
    REVIVED, SUPPLEMENTS, SWEEP, TICKETS_PAID, TOTAL_SWEPT, UNRECORDED_WORTH,
};
use crate::types::{DepositId, PastPrice};

/// Remembers a default price that is no longer in force.
pub(crate) fn replace_price(past: &mut Vec<PastPrice>, old: Uint128, new: Uint128, now: Timestamp) {
    past.push(PastPrice { amount: old, until: now });
    // One that is followed by a lower one, or by itself, is never needed as the lowest of a time. What stays ascends.
    past.retain(|price| price.amount < new);
    if past.len() > PAST_PRICES_KEPT {
        // The lower of the two oldest then counts for the other as well: on the safe side.
        let second = past.remove(1);
        past[0].until = second.until;
    }
}

/// The least with which a ticketbook could be had from then on until now: the lowest default price, or what deposits of
/// older code have brought in.
pub(crate) fn lowest_price_since(storage: &dyn Storage, then: Timestamp) -> StdResult<Uint128> {
    let past = PAST_PRICES.may_load(storage)?.unwrap_or_default();
    let lowest = match past.into_iter().find(|price| price.until >= then) {
        Some(price) => price.amount,
        None => CONFIG.load(storage)?.deposit_amount.amount,
    };
    match OLDER_RATE.may_load(storage)? {
        Some(older) if older.until.is_none_or(|until| until >= then) => Ok(lowest.min(older.amount)),
        _ => Ok(lowest),
    }
}

/// The price rises: from now on deposits of older code are exchanged for a limited time, like all others.
pub(crate) fn end_older_rate(storage: &mut dyn Storage, now: Timestamp) -> StdResult<()> {
    match OLDER_RATE.may_load(storage)? {
        Some(OlderRate { amount, until: None }) => OLDER_RATE.save(storage, &OlderRate { amount, until: Some(now) }),
        _ => Ok(()),
    }
}

/// Gives the deposits of code that has not recorded their worth one and the same: what the pool has for each of them, but no
/// more than the price. All of their tickets together are then covered, and one that was cheap costs the others next to
/// nothing. Most of these tickets have expired in truth; who knows that, names a higher worth.
pub(crate) fn value_older_deposits(storage: &mut dyn Storage, named: Option<Coin>) -> Result<(), ContractError> {
    let price = CONFIG.load(storage)?.deposit_amount;
    let worth = match named {
        Some(named) => {
            ensure_possible(storage, &price.denom, &named)?;
            named.amount.min(price.amount)
        }
        None => match unpaid_tickets(storage)? {
            0 => price.amount,
            tickets => {
                let left = deposits_left(storage)?.amount;
                let average = left.checked_multiply_ratio(TICKETBOOK_SIZE, tickets).map_err(overflow)?;
                average.clamp(TICKETBOOK_SIZE.into(), price.amount.max(TICKETBOOK_SIZE.into()))
            }
        },
    };
    if worth < price.amount {
        OLDER_RATE.save(storage, &OlderRate { amount: worth, until: None })?;
    }
    Ok(UNRECORDED_WORTH.save(storage, &worth)?)
}

/// Whether this was the default price a moment ago. Somebody who was told it is then on the way to pay it.
pub(crate) fn was_price_just_now(storage: &dyn Storage, amount: Uint128, now: Timestamp) -> StdResult<bool> {
    let past = PAST_PRICES.may_load(storage)?.unwrap_or_default();
    Ok(past.iter().any(|price| price.amount == amount && price.until.plus_seconds(PRICE_NOTICE_SECS) >= now))
}

/// Whether a sweep has taken, or will take, what a deposit has brought in.
pub(crate) fn has_lapsed(storage: &dyn Storage, deposit_id: DepositId, now: Timestamp) -> StdResult<bool> {
    let running = SWEEP.may_load(storage)?.filter(|sweep| sweep.lapse_at <= now);
    let Some(sweep) = running.or(LAST_SWEEP.may_load(storage)?) else { return Ok(false) };
    Ok(deposit_id < sweep.deposits && REVIVED.may_load(storage, deposit_id)?.is_none_or(|at| at <= sweep.begun_at))
}

/// What a deposit has brought in, together with subsidies and top-ups; nothing once it has lapsed.
pub(crate) fn worth_of(storage: &dyn Storage, deposit_id: DepositId, now: Timestamp) -> StdResult<Uint128> {
    if has_lapsed(storage, deposit_id, now)? {
        return Ok(Uint128::zero());
    }
    match DEPOSIT_TERMS.may_load(storage, deposit_id)? {
        Some(terms) => Ok(terms.worth),
        None => UNRECORDED_WORTH.load(storage),
    }
}

/// What has to be paid before a ticketbook may be signed for a deposit; `None` when nothing has to.
pub(crate) fn missing_from(storage: &dyn Storage, deposit_id: DepositId, now: Timestamp) -> StdResult<Option<Coin>> {
    let worth = worth_of(storage, deposit_id, now)?;
    if worth >= lowest_price_since(storage, before(now, EXCHANGE_SECS))? {
        return Ok(None);
    }
    let price = CONFIG.load(storage)?.deposit_amount;
    Ok(Some(Coin { denom: price.denom, amount: price.amount.saturating_sub(worth) }))
}

/// What fifty tickets are paid with when the request for it was made at that time. Tickets that were presented then are
/// of ticketbooks that were signed at most [`TICKET_LIFE_SECS`] earlier, for deposits from before a rise at most
/// [`EXCHANGE_SECS`] before that. Prices since the request count as well: its tickets may have been bought after it.
pub(crate) fn paid_per_ticketbook(storage: &dyn Storage, requested_at: Timestamp) -> StdResult<Uint128> {
    lowest_price_since(storage, before(requested_at, EXCHANGE_SECS + TICKET_LIFE_SECS))
}

/// Remembers what tickets were worth until now.
#[inline(never)]
pub(crate) fn remember_fall(storage: &mut dyn Storage, worth: Uint128, now: Timestamp) -> StdResult<()> {
    let mut falls = PRICE_FALLS.may_load(storage)?.unwrap_or_default();
    falls.retain(|fall| fall.until >= before(now, TICKET_LIFE_SECS));
    // Forgetting one instead would devalue the tickets that it protects.
    if falls.len() >= MAX_RECENT_FALLS {
        let next = falls[0].until.plus_seconds(TICKET_LIFE_SECS + 1).seconds();
        return Err(StdError::generic_err(format!(
            "the price has fallen {MAX_RECENT_FALLS} times recently: it can fall again from {next} (Unix time) on"
        )));
    }
    falls.push(PastPrice { amount: worth, until: now });
    PRICE_FALLS.save(storage, &falls)
}

/// What tickets were worth before the first fall from `served_by` on; zero without one. A fall after the request does not
/// count: its five weeks begin too late to include every price at which these tickets may have been bought.
fn worth_when_served(storage: &dyn Storage, served_by: Timestamp, requested_at: Timestamp) -> StdResult<Uint128> {
    let falls = PRICE_FALLS.may_load(storage)?.unwrap_or_default();
    let fall = falls.iter().find(|fall| (served_by..=requested_at).contains(&fall.until));
    Ok(fall.map(|fall| fall.amount).unwrap_or_default())
}

fn before(time: Timestamp, seconds: u64) -> Timestamp {
    Timestamp::from_nanos(time.nanos().saturating_sub(Timestamp::from_seconds(seconds).nanos()))
}

/// Base units that all deposits have brought in.
pub(crate) fn received(storage: &dyn Storage) -> StdResult<Uint128> {
    let supplements = SUPPLEMENTS.may_load(storage)?.unwrap_or_default();
    Ok(POOL_COUNTERS.load(storage)?.total_deposited.amount.checked_add(supplements)?)
}

/// What is left of all that was deposited.
pub(crate) fn deposits_left(storage: &dyn Storage) -> StdResult<Coin> {
    let counters = POOL_COUNTERS.load(storage)?;
    let swept = TOTAL_SWEPT.may_load(storage)?.unwrap_or_default();
    let amount = received(storage)?.saturating_sub(counters.total_redeemed.amount).saturating_sub(swept);
    Ok(Coin { denom: counters.total_deposited.denom, amount })
}

/// Tickets of all deposits that were not paid for. Many of them have expired.
fn unpaid_tickets(storage: &dyn Storage) -> StdResult<u64> {
    let bought = u64::from(NEXT_DEPOSIT.load(storage)?) * TICKETBOOK_SIZE;
    Ok(bought.saturating_sub(TICKETS_PAID.may_load(storage)?.unwrap_or_default()))
}

/// Tickets for which payments can be asked now: no more than there are, and than what is left pays for.
pub(crate) fn payable_tickets(storage: &dyn Storage, now: Timestamp) -> StdResult<u64> {
    let (left, per_ticketbook) = (deposits_left(storage)?.amount, paid_per_ticketbook(storage, now)?);
    let covered = left.checked_multiply_ratio(TICKETBOOK_SIZE, per_ticketbook).map_err(overflow)?;
    Ok(unpaid_tickets(storage)?.min(u64::try_from(covered.u128()).unwrap_or(u64::MAX)))
}

/// The payment for `n` tickets that was asked for at that time, if there is enough for it.
#[inline(never)]
pub(crate) fn ensure_payable(
    storage: &dyn Storage,
    n: u16,
    requested_at: Timestamp,
    served_by: Option<Timestamp>,
) -> Result<Coin, ContractError> {
    if n == 0 {
        return Err(ContractError::NoTickets);
    }
    let (requested, payable) = (u64::from(n), unpaid_tickets(storage)?);
    if requested > payable {
        return Err(ContractError::MoreTicketsThanDeposits { requested, payable });
    }
    let mut per_ticketbook = paid_per_ticketbook(storage, requested_at)?;
    if let Some(served_by) = served_by {
        per_ticketbook = per_ticketbook.max(worth_when_served(storage, served_by, requested_at)?);
    }
    let amount = per_ticketbook.checked_multiply_ratio(n, TICKETBOOK_SIZE).map_err(overflow)?;
    let left = deposits_left(storage)?;
    let payment = Coin { denom: left.denom.clone(), amount };
    if payment.amount > left.amount {
        return Err(ContractError::MoreThanDeposits { amount: payment, left });
    }
    Ok(payment)
}

fn overflow(error: impl ToString) -> StdError {
    StdError::generic_err(error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn times(changes: &[(u128, u128)]) -> Vec<(u128, u64)> {
        let mut past = vec![];
        for (now, &(old, new)) in (1..).zip(changes) {
            replace_price(&mut past, old.into(), new.into(), Timestamp::from_seconds(now));
        }
        past.into_iter().map(|price| (price.amount.u128(), price.until.seconds())).collect()
    }

    #[test]
    fn only_prices_that_were_followed_by_higher_ones_are_remembered() {
        assert_eq!(times(&[(75, 100)]), [(75, 1)]);
        assert_eq!(times(&[(75, 50)]), []);
        assert_eq!(times(&[(75, 75)]), []);
        assert_eq!(times(&[(75, 100), (100, 200), (200, 80)]), [(75, 1)]);
        assert_eq!(times(&[(75, 100), (100, 70), (70, 90), (90, 95)]), [(70, 3), (90, 4)]);
    }

    #[test]
    fn of_many_prices_the_oldest_are_remembered_as_one() {
        let rises: Vec<(u128, u128)> = (0..100).map(|step| (50 + step, 51 + step)).collect();
        let past = times(&rises);
        assert_eq!(past.len(), PAST_PRICES_KEPT);
        // The lowest price counts until a later one ended.
        assert_eq!(past[0], (50, 101 - PAST_PRICES_KEPT as u64));
        assert_eq!(past.last(), Some(&(149, 100)));
        assert!(past.is_sorted());
    }
}
