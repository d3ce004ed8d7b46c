//! What could be withdrawn, and what this epoch would add.

use cosmwasm_std::{Addr, Coin, Decimal, Deps, Env, Storage};

use super::delegations::{self, find};
use super::limit_of;
use crate::constants::pages;
use crate::error::ContractError;
use crate::msg::{
    DelegationReward, DelegatorRewardsResponse, EstimatedCurrentEpochRewardResponse, EstimatedNodeRewardResponse,
    PendingRewardResponse,
};
use crate::nodes::{find_bond_of_owner, is_bonded};
use crate::rewards::{RewardDistribution, decimal, funded_params, work_factors};
use crate::roles::role_of;
use crate::state::{INTERVAL, REWARDING, STATE, bonds};
use crate::types::{Delegation, DelegationKey, NodeId, NodeRewarding, NymNodeBond, Performance, WorkFactor};

pub(super) fn of_operator(storage: &dyn Storage, owner: &Addr) -> Result<PendingRewardResponse, ContractError> {
    of_bond(storage, find_bond_of_owner(storage, owner)?)
}

pub(super) fn of_node_operator(storage: &dyn Storage, node_id: NodeId) -> Result<PendingRewardResponse, ContractError> {
    of_bond(storage, bonds().may_load(storage, node_id)?)
}

fn of_bond(storage: &dyn Storage, bond: Option<NymNodeBond>) -> Result<PendingRewardResponse, ContractError> {
    let Some(bond) = bond else {
        return Ok(PendingRewardResponse::default());
    };
    let node = REWARDING.load(storage, bond.node_id)?;
    let earned = node.operator_reward(&bond.original_pledge)?;
    Ok(pending(bond.original_pledge, earned, !bond.is_unbonding))
}

pub(super) fn of_delegator(
    storage: &dyn Storage,
    node_id: NodeId,
    delegator: &Addr,
    proxy: Option<&Addr>,
) -> Result<PendingRewardResponse, ContractError> {
    match find(storage, node_id, delegator, proxy)? {
        Some(delegation) => of_delegation(storage, &delegation),
        None => Ok(PendingRewardResponse::default()),
    }
}

#[inline(never)]
pub(super) fn page_of_delegator(
    storage: &dyn Storage,
    delegator: Addr,
    start_after: Option<DelegationKey>,
    limit: Option<u32>,
) -> Result<DelegatorRewardsResponse, ContractError> {
    let size = limit_of(limit, pages::REWARDS);
    let page = delegations::page_of_delegator(storage, delegator, start_after, u32::try_from(size).ok())?;
    let mut rewards = Vec::new();
    for delegation in page.delegations {
        let PendingRewardResponse { amount_earned, node_still_fully_bonded, .. } = of_delegation(storage, &delegation)?;
        rewards.push(DelegationReward { delegation, amount_earned, node_still_fully_bonded });
    }
    let start_next_after = page.start_next_after.filter(|_| rewards.len() == size);
    Ok(DelegatorRewardsResponse { rewards, start_next_after })
}

fn of_delegation(storage: &dyn Storage, delegation: &Delegation) -> Result<PendingRewardResponse, ContractError> {
    let Some(node) = REWARDING.may_load(storage, delegation.node_id)? else {
        return Ok(PendingRewardResponse::default());
    };
    Ok(pending(delegation.amount.clone(), node.accrued(delegation)?, is_bonded(storage, delegation.node_id)?))
}

fn pending(staked: Coin, earned: Decimal, still_bonded: bool) -> PendingRewardResponse {
    PendingRewardResponse {
        amount_earned: Some(floored(earned, &staked)),
        amount_earned_detailed: Some(earned),
        amount_staked: Some(staked),
        mixnode_still_fully_bonded: still_bonded,
        node_still_fully_bonded: still_bonded,
    }
}

pub(super) fn operator_estimate(
    deps: Deps,
    env: &Env,
    node_id: NodeId,
    performance: Performance,
    work: Option<WorkFactor>,
) -> Result<EstimatedCurrentEpochRewardResponse, ContractError> {
    let Some(node) = REWARDING.may_load(deps.storage, node_id)? else {
        return Ok(EstimatedCurrentEpochRewardResponse::default());
    };
    let bond = bonds().may_load(deps.storage, node_id)?.ok_or(ContractError::NymNodeBondNotFound { node_id })?;
    let distribution = if bond.is_unbonding {
        RewardDistribution::default()
    } else {
        expected(deps, env, node_id, &node, performance, work)?
    };
    Ok(estimate(bond.original_pledge, node.operator, distribution.operator))
}

pub(super) fn delegator_estimate(
    deps: Deps,
    env: &Env,
    delegator: &Addr,
    node_id: NodeId,
    performance: Performance,
    work: Option<WorkFactor>,
) -> Result<EstimatedCurrentEpochRewardResponse, ContractError> {
    let node = REWARDING.may_load(deps.storage, node_id)?;
    let delegation = find(deps.storage, node_id, delegator, None)?;
    let (Some(node), Some(delegation)) = (node, delegation) else {
        return Ok(EstimatedCurrentEpochRewardResponse::default());
    };
    let value = arithmetic(decimal(delegation.amount.amount)?.checked_add(node.accrued(&delegation)?))?;
    let share = if is_bonded(deps.storage, node_id)? {
        let distribution = expected(deps, env, node_id, &node, performance, work)?;
        let part = arithmetic(value.checked_div(node.delegates))?;
        arithmetic(part.checked_mul(distribution.delegates))?
    } else {
        Decimal::zero()
    };
    Ok(estimate(delegation.amount, value, share))
}

/// A node that is leaving is still rewarded for this epoch.
#[inline(never)]
pub(super) fn node_estimate(
    deps: Deps,
    env: &Env,
    node_id: NodeId,
    performance: Performance,
    work: Option<WorkFactor>,
) -> Result<EstimatedNodeRewardResponse, ContractError> {
    if !bonds().has(deps.storage, node_id) {
        return Ok(EstimatedNodeRewardResponse::default());
    }
    let node = REWARDING.load(deps.storage, node_id)?;
    let RewardDistribution { operator, delegates } = expected(deps, env, node_id, &node, performance, work)?;
    Ok(EstimatedNodeRewardResponse { operator, delegates })
}

/// What a node would earn in this epoch: nothing without performance or work.
fn expected(
    deps: Deps,
    env: &Env,
    node_id: NodeId,
    node: &NodeRewarding,
    performance: Performance,
    work: Option<WorkFactor>,
) -> Result<RewardDistribution, ContractError> {
    let params = funded_params(deps, env)?;
    let work = match work {
        Some(work) => Some(work),
        None => match role_of(deps.storage, node_id)? {
            Some(role) => {
                let factor = params.interval.active_set_work_factor;
                let factors = work_factors(factor, &params.rewarded_set)?;
                Some(if role.is_active() { factors.active } else { factors.standby })
            }
            None => None,
        },
    };
    let Some(work) = work.filter(|_| !performance.is_zero()) else {
        return Ok(RewardDistribution::default());
    };
    let reward = node.epoch_reward(&params, performance, work)?;
    let epochs_in_interval = INTERVAL.load(deps.storage)?.epochs_in_interval();
    let limits = STATE.load(deps.storage)?.params.operators_params;
    Ok(limits.applied_to(node.clone()).divide(reward, performance, epochs_in_interval)?)
}

fn estimate(original_stake: Coin, value: Decimal, estimation: Decimal) -> EstimatedCurrentEpochRewardResponse {
    EstimatedCurrentEpochRewardResponse {
        current_stake_value: Some(floored(value, &original_stake)),
        current_stake_value_detailed_amount: Some(value),
        estimation: Some(floored(estimation, &original_stake)),
        detailed_estimation_amount: Some(estimation),
        original_stake: Some(original_stake),
    }
}

/// Whole base units, in the denomination of `like`.
fn floored(amount: Decimal, like: &Coin) -> Coin {
    Coin { amount: amount.to_uint_floor(), denom: like.denom.clone() }
}

fn arithmetic<E>(result: Result<Decimal, E>) -> Result<Decimal, ContractError>
where
    crate::rewards::ArithmeticError: From<E>,
{
    Ok(result.map_err(crate::rewards::ArithmeticError::from)?)
}
