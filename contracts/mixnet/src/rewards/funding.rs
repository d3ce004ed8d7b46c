//! Limits rewards to the part of the balance that belongs to nobody (`docs/protocol/mixnet-contract.md` §9.10).
//!
//! The limit lowers the epoch's budget once, before the first reward. Every node then loses the same share, and the
//! reward formula still explains every amount.

use cosmwasm_std::{Decimal, Deps, DepsMut, Env, StdResult};

use super::due::sizes_of;
use crate::approvals::unpaid_epochs;
use crate::payments::whole;
use crate::roles::active_metadata;
use crate::state::{EPOCH_FUNDING, OWED, PENDING_POOL_CHANGE, REWARDING_PARAMS, STATE};
use crate::types::RewardingParams;

/// Fixes the funding for the rest of the transition, unless it is fixed already. Returns whether this call fixed it.
#[inline(never)]
pub(crate) fn fix_funding(deps: DepsMut, env: &Env) -> StdResult<bool> {
    if EPOCH_FUNDING.exists(deps.storage) {
        return Ok(false);
    }
    let funding = current_funding(deps.as_ref(), env)?;
    EPOCH_FUNDING.save(deps.storage, &funding)?;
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
    let available = whole(balance.amount).saturating_sub(OWED.load(deps.storage)?);
    let params = REWARDING_PARAMS.load(deps.storage)?;
    let places = params.rewarded_set.rewarded_set_size().unwrap_or(u32::MAX);
    let nodes = sizes_of(&active_metadata(deps.storage)?).rewarded_set_size().unwrap_or(u32::MAX);
    // A set that was assigned before the admin reduced its size can earn up to nodes / places budgets.
    let affordable = if nodes > places { available * Decimal::from_ratio(places, nodes) } else { available };
    let limit = PENDING_POOL_CHANGE.load(deps.storage)?.removed.saturating_add(available);
    let epochs = Decimal::from_ratio(unpaid_epochs(deps.storage)? + 1, 1_u32);
    Ok((params.interval.epoch_reward_budget.saturating_mul(epochs).min(affordable), limit))
}
