//! Limits rewards to the part of the balance that belongs to nobody, and to a rate that no setting raises
//! (`docs/protocol/mixnet-contract.md` §9.10).
//!
//! The limit lowers the epoch's budget once, before the first reward. Every node then loses the same share, and the
//! reward formula still explains every amount.

use cosmwasm_std::{Decimal, Deps, DepsMut, Env, StdResult, Storage};

use super::due::sizes_of;
use crate::approvals::unpaid_epochs;
use crate::payments::whole;
use crate::roles::active_metadata;
use crate::state::{
    EPOCH_FUNDING, INITIAL_EMISSION, INTERVAL, OWED, PENDING_POOL_CHANGE, REWARDED_UNTIL, REWARDING_PARAMS, STATE,
};
use crate::types::RewardingParams;

/// Rewards take at most a hundredth of the free balance a day.
const SECS_TO_PAY_ALL: u64 = 100 * 86_400;
/// A contract that began with a higher rate, as one with short epochs does, may pay this multiple of it.
const MAX_EMISSION_FACTOR: u64 = 2;

/// Records the rate of the current settings, once.
#[inline(never)]
pub(crate) fn note_initial_emission(storage: &mut dyn Storage) -> StdResult<()> {
    let (None, Some(params), Some(interval)) =
        (INITIAL_EMISSION.may_load(storage)?, REWARDING_PARAMS.may_load(storage)?, INTERVAL.may_load(storage)?)
    else {
        return Ok(());
    };
    let seconds = whole(interval.epoch_length().as_secs().max(1).into());
    INITIAL_EMISSION.save(storage, &(params.interval.epoch_reward_budget / seconds))
}

/// Fixes the funding for the rest of the transition, unless it is fixed already. Returns whether this call fixed it.
#[inline(never)]
pub(crate) fn fix_funding(deps: DepsMut, env: &Env) -> StdResult<bool> {
    if EPOCH_FUNDING.exists(deps.storage) {
        return Ok(false);
    }
    let funding = current_funding(deps.as_ref(), env)?;
    EPOCH_FUNDING.save(deps.storage, &funding)?;
    let end = INTERVAL.load(deps.storage)?.epoch_end_unix().unsigned_abs();
    REWARDED_UNTIL.save(deps.storage, &end)?;
    Ok(true)
}

/// The reward parameters, with the budget that the contract can pay for the current epoch.
#[inline(never)]
pub(crate) fn funded_params(deps: Deps, env: &Env) -> StdResult<RewardingParams> {
    let (budget, _) = match EPOCH_FUNDING.may_load(deps.storage)? {
        Some(fixed) => fixed,
        None => current_funding(deps, env)?,
    };
    let mut params = REWARDING_PARAMS.load(deps.storage)?;
    params.interval.epoch_reward_budget = budget;
    Ok(params)
}

/// The value of [`EPOCH_FUNDING`] for a transition that begins now. It stays covered: stakes that come or go change
/// the balance and the debt alike.
#[inline(never)]
fn current_funding(deps: Deps, env: &Env) -> StdResult<(Decimal, Decimal)> {
    let balance = deps.querier.query_balance(&env.contract.address, &STATE.load(deps.storage)?.rewarding_denom)?;
    let free = whole(balance.amount).saturating_sub(OWED.load(deps.storage)?);
    let epochs = unpaid_epochs(deps.storage)? + 1;
    let available = free.min(max_emission(deps.storage, free, epochs)?);
    let params = REWARDING_PARAMS.load(deps.storage)?;
    let places = params.rewarded_set.rewarded_set_size().unwrap_or(u32::MAX);
    let nodes = sizes_of(&active_metadata(deps.storage)?).rewarded_set_size().unwrap_or(u32::MAX);
    // A set that was assigned before the admin reduced its size can earn up to nodes / places budgets.
    let affordable = if nodes > places { available * Decimal::from_ratio(places, nodes) } else { available };
    let limit = PENDING_POOL_CHANGE.load(deps.storage)?.removed.saturating_add(available);
    Ok((params.interval.epoch_reward_budget.saturating_mul(whole(epochs.into())).min(affordable), limit))
}

/// The most that the time since the last paid epoch earns. It is measured, because the length of epochs is a setting too.
#[inline(never)]
fn max_emission(storage: &dyn Storage, free: Decimal, epochs: u32) -> StdResult<Decimal> {
    let interval = INTERVAL.load(storage)?;
    let seconds = match REWARDED_UNTIL.may_load(storage)? {
        Some(until) => interval.epoch_end_unix().unsigned_abs().saturating_sub(until),
        None => interval.epoch_length().as_secs().saturating_mul(epochs.into()),
    };
    let initial = INITIAL_EMISSION.load(storage)?.saturating_mul(whole(MAX_EMISSION_FACTOR.into()));
    Ok(initial.max(free / whole(SECS_TO_PAY_ALL.into())).saturating_mul(whole(seconds.into())))
}
