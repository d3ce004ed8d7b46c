//! The daily limit of payouts (`docs/protocol/quorum-contracts.md` §3.10). The multisig keeps their order.

use cosmwasm_std::{Deps, StdError, StdResult, Storage, Timestamp, from_json};
use cw_storage_plus::Item;
use nym_contracts_common::DailyLimit;
use nym_contracts_common::admin_actions::ADMIN_ACTION_SECS;
use serde::Deserialize;

use crate::constants::TICKETBOOK_SIZE;
use crate::msg::PayoutLimitResponse;
use crate::proposals::multisig;
use crate::state::PAYOUT_PAUSE;
use crate::worth::{deposits_left, paid_per_ticketbook};

const DAY_SECS: u64 = 86_400;
/// Holds the Unix time at which the limit is unused again.
const LIMIT_KEY: &str = "payout_limit";
/// Leaves the members time to pause payouts if their servers are taken over.
const PAYOUT_LIMIT: DailyLimit =
    DailyLimit::new(LIMIT_KEY, "a day's payouts are limited to a quarter of the deposits, or to 10000 tickets");
const DAYS_TO_PAY_ALL: u128 = 4;
/// The largest batch that signers vote for, which a small network must be able to pay too.
const MAX_BATCH_TICKETS: u128 = 10_000;
/// The Unix time until which the last overdraft stopped payouts.
const EXHAUSTED_UNTIL: Item<u64> = Item::new("payout_limit_exhausted_until");

/// What the multisig stores under `payout_queue_totals`.
#[derive(Deserialize)]
struct PayoutQueue {
    first_passed_at: u64,
}

/// Counts a payment for `tickets` against the limit.
#[inline(never)]
pub(crate) fn charge(storage: &mut dyn Storage, now: Timestamp, amount: u128, tickets: u16) -> StdResult<()> {
    let batch = amount.saturating_mul(MAX_BATCH_TICKETS) / u128::from(tickets);
    let allowance = allowance(storage, batch)?;
    PAYOUT_LIMIT.take(storage, now, amount, allowance, batch)?;
    let empty_at = empty_at(storage)?;
    if empty_at > now.seconds() {
        EXHAUSTED_UNTIL.save(storage, &empty_at)?;
    }
    Ok(())
}

/// What the limit and a pause allow now.
#[inline(never)]
pub(crate) fn state(storage: &dyn Storage, now: Timestamp) -> StdResult<PayoutLimitResponse> {
    let per_ticketbook = paid_per_ticketbook(storage, now)?.u128().max(1);
    let batch = per_ticketbook.saturating_mul(MAX_BATCH_TICKETS) / u128::from(TICKETBOOK_SIZE);
    let refilled_secs = now.seconds().saturating_sub(empty_at(storage)?).min(DAY_SECS);
    let available = allowance(storage, batch)?.saturating_mul(refilled_secs.into()) / u128::from(DAY_SECS);
    let paused_until = PAYOUT_PAUSE.may_load(storage)?.map_or(0, |pause| pause.until);
    Ok(PayoutLimitResponse {
        payable_from: empty_at(storage)?.max(paused_until),
        exhausted_until: EXHAUSTED_UNTIL.may_load(storage)?.unwrap_or(0),
        tickets: u64::try_from(available.saturating_mul(TICKETBOOK_SIZE.into()) / per_ticketbook).unwrap_or(u64::MAX),
    })
}

/// Refuses while a payout that would have lapsed by `deadline` lives on behind the limit.
#[inline(never)]
pub(crate) fn ensure_none_held(deps: Deps, now: Timestamp, deadline: Timestamp) -> StdResult<()> {
    let exhausted_until = EXHAUSTED_UNTIL.may_load(deps.storage)?.unwrap_or(0);
    if now.seconds() <= exhausted_until + ADMIN_ACTION_SECS
        && let Some(queue) = deps.querier.query_wasm_raw(multisig(deps)?, b"payout_queue_totals")?
        && from_json::<PayoutQueue>(queue)?.first_passed_at + ADMIN_ACTION_SECS <= deadline.seconds()
    {
        return Err(StdError::generic_err(
            "payouts for tickets of these deposits wait behind the daily limit: try again once they are paid",
        ));
    }
    Ok(())
}

/// The Unix time at which the last overdraft is paid back. From then on, the allowance builds up for a day.
fn empty_at(storage: &dyn Storage) -> StdResult<u64> {
    Ok(Item::<u64>::new(LIMIT_KEY).may_load(storage)?.unwrap_or(0).saturating_sub(DAY_SECS))
}

fn allowance(storage: &dyn Storage, batch: u128) -> StdResult<u128> {
    Ok(batch.max(deposits_left(storage)?.amount.u128() / DAYS_TO_PAY_ALL))
}
