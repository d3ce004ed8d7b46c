//! The messages that reward a node and pay rewards out.

use cosmwasm_std::{Coin, Decimal, DepsMut, Env, Event, MessageInfo, Response, StdResult, Storage};

use super::due;
use super::formula::{ArithmeticError, RewardDistribution};
use super::funding::fix_funding;
use crate::approvals::unpaid_epochs;
use crate::epochs::ensure_advancing_epoch;
use crate::error::ContractError;
use crate::events::{self, attributes, no_reward};
use crate::nodes::{bond_of, ensure_bonded};
use crate::payments::{owe, pay};
use crate::rewarders::{record, record_term};
use crate::state::{
    CUMULATIVE_EPOCH_WORK, EPOCH_FUNDING, EPOCH_STATUS, HOLDER, INTERVAL, PENDING_POOL_CHANGE, REWARDING,
    REWARDING_PARAMS, STATE, delegations,
};
use crate::types::{
    Earned, EpochRecord, EpochState, Interval, Matter, NodeId, NodeRewarding, NodeRewardingParameters, Payment,
    WorkFactor,
};
use crate::vesting::Party;
use crate::{delegations, stakes};

/// Rewards one node of the rewarded set (`docs/protocol/mixnet-contract.md` §9.5).
#[inline(never)]
pub(crate) fn reward_node(
    mut deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    node_id: NodeId,
    params: NodeRewardingParameters,
) -> Result<Response, ContractError> {
    ensure_advancing_epoch(deps.storage, env, &info.sender)?;
    let interval = INTERVAL.load(deps.storage)?;
    let previous = note_progress(deps.storage, &interval, node_id)?;
    // The contract itself pays only what is due, and keeps no list for that.
    let is_due =
        due::settle(deps.storage, previous, (node_id, params.work_factor))? || info.sender == env.contract.address;
    let mut response = Response::new();
    // Only a transition that began before a migration has no funding yet. Verifiers must learn the new budget.
    if fix_funding(deps.branch(), env)?
        && let Some(holder) = HOLDER.may_load(deps.storage)?
    {
        response.events.push(record_term(deps.as_ref(), env, holder)?);
    }
    let earned = reward(deps.storage, &interval, node_id, params, is_due)?;

    let epoch = interval.current_epoch_absolute_id();
    let event = Event::new(events::NODE_REWARDING).add_attribute(attributes::INTERVAL_DETAILS, epoch.to_string());
    response.events.push(match &earned {
        Ok(earned) => event
            .add_attribute(attributes::PRIOR_DELEGATES, earned.before.delegates.to_string())
            .add_attribute(attributes::PRIOR_UNIT_REWARD, earned.before.total_unit_reward.to_string())
            .add_attribute(attributes::NODE_ID, node_id.to_string())
            .add_attribute(attributes::OPERATOR_REWARD, earned.operator.to_string())
            .add_attribute(attributes::DELEGATES_REWARD, earned.delegates.to_string()),
        Err(reason) => event
            .add_attribute(attributes::NODE_ID, node_id.to_string())
            .add_attribute(attributes::NO_REWARD_REASON, *reason),
    });
    if !is_due {
        return Ok(response);
    }
    Ok(response.add_event(record(epoch, &EpochRecord::Rewarded { node_id, given: params, earned: earned.ok() })?))
}

/// What a node earns, or why it earns nothing. Work that `is_due` sums to at most the whole, and need not be counted.
#[inline(never)]
fn reward(
    storage: &mut dyn Storage,
    interval: &Interval,
    node_id: NodeId,
    params: NodeRewardingParameters,
    is_due: bool,
) -> Result<Result<Earned, &'static str>, ContractError> {
    let epoch = interval.current_epoch_absolute_id();
    let Some(mut node) = REWARDING.may_load(storage, node_id)?.filter(|node| !node.operator.is_zero()) else {
        return Ok(Err(no_reward::BOND_NOT_FOUND));
    };
    if node.last_rewarded_epoch == epoch {
        // Numbers ascend, so this node was bonded in this epoch after its number had got a role.
        // It earns from the next epoch on; were this an error, no epoch would come any more.
        return Ok(Err(no_reward::BONDED_THIS_EPOCH));
    }
    let earned = if params.performance.is_zero() || params.work_factor.is_zero() {
        Err(no_reward::ZERO_PERFORMANCE_OR_WORK)
    } else {
        if !is_due {
            note_work(storage, params.work_factor)?;
        }
        // With numbers as they occur this cannot happen. Were it an error, no epoch would come any more.
        earn(storage, interval, &mut node, params)?.map_err(|_| no_reward::OUT_OF_RANGE)
    };
    node.last_rewarded_epoch = epoch;
    stakes::save(storage, node_id, &node)?;
    Ok(earned)
}

/// Moves the state of the epoch on to this node, or past the last one. Returns the node that was rewarded before.
fn note_progress(storage: &mut dyn Storage, interval: &Interval, node_id: NodeId) -> Result<NodeId, ContractError> {
    let mut status = EPOCH_STATUS.load(storage)?;
    let EpochState::Rewarding { last_rewarded, final_node_id } = status.state else {
        return Err(ContractError::UnexpectedNonRewardingEpochState { state: status.state });
    };
    if last_rewarded >= node_id {
        let epoch = interval.current_epoch_absolute_id();
        return Err(ContractError::NodeAlreadyRewarded { node_id, epoch });
    }
    if node_id > final_node_id {
        // Beyond it the state could never end.
        return Err(ContractError::NodeBeyondRewardedSet { node_id, final_node_id });
    }
    status.state = if node_id == final_node_id {
        EpochState::ReconcilingEvents
    } else {
        EpochState::Rewarding { last_rewarded: node_id, final_node_id }
    };
    EPOCH_STATUS.save(storage, &status)?;
    Ok(last_rewarded)
}

/// Adds a node's work to that of the epoch, which is at most the whole.
fn note_work(storage: &mut dyn Storage, work_factor: WorkFactor) -> Result<(), ContractError> {
    let work = CUMULATIVE_EPOCH_WORK
        .load(storage)?
        .checked_add(work_factor)
        .map_err(|_| ContractError::TotalWorkAboveOne { work: work_factor })?;
    if work > Decimal::one() {
        return Err(ContractError::TotalWorkAboveOne { work });
    }
    CUMULATIVE_EPOCH_WORK.save(storage, &work)?;
    Ok(())
}

/// Adds an epoch's reward to a node and takes it from the pool; nothing of both when a number leaves its range.
fn earn(
    storage: &mut dyn Storage,
    interval: &Interval,
    node: &mut NodeRewarding,
    NodeRewardingParameters { performance, work_factor }: NodeRewardingParameters,
) -> StdResult<Result<Earned, ArithmeticError>> {
    let (mut params, limits) = (REWARDING_PARAMS.load(storage)?, STATE.load(storage)?.params.operators_params);
    let (budget, most_removed) = EPOCH_FUNDING.load(storage)?;
    params.interval.epoch_reward_budget = budget;
    let mut change = PENDING_POOL_CHANGE.load(storage)?;
    // The budget keeps the rewarded set within this, but a sole rewarder can also name nodes outside the set.
    let available = most_removed.saturating_sub(change.removed);
    let mut before = limits.applied_to(node.clone());
    // The budget is that of all epochs that are paid now, and so is the cost.
    let cost = &mut before.cost_params.interval_operating_cost.amount;
    *cost = cost.saturating_mul((unpaid_epochs(storage)? + 1).into());
    let compute = || -> Result<_, ArithmeticError> {
        let mut after = node.clone();
        let reward = node.epoch_reward(&params, performance, work_factor)?.min(available);
        let distribution = before.divide(reward, performance, interval.epochs_in_interval())?;
        after.earn(distribution, interval.current_epoch_absolute_id())?;
        Ok((after, reward, distribution))
    };
    let (after, reward, RewardDistribution { operator, delegates }) = match compute() {
        Ok(computed) => computed,
        Err(error) => return Ok(Err(error)),
    };
    *node = after;
    change.removed = change.removed.saturating_add(reward);
    PENDING_POOL_CHANGE.save(storage, &change)?;
    owe(storage, reward)?;
    Ok(Ok(Earned { before, operator, delegates }))
}

/// Pays out the operator's reward.
#[inline(never)]
pub(crate) fn withdraw_operator_reward(deps: DepsMut, party: &Party) -> Result<Response, ContractError> {
    let bond = bond_of(deps.storage, party)?;
    bond.ensure_not_unbonding()?;
    let mut node = rewarding_of(deps.storage, bond.node_id)?;
    let amount =
        Coin { amount: node.withdraw_operator_reward(&bond.original_pledge)?, denom: bond.original_pledge.denom };
    stakes::save(deps.storage, bond.node_id, &node)?;
    let event = Event::new(events::WITHDRAW_OPERATOR_REWARD)
        .add_attribute(attributes::OWNER, &party.owner)
        .add_attribute(attributes::AMOUNT, amount.to_string())
        .add_attribute(attributes::MIX_ID, bond.node_id.to_string());
    pay_reward(deps.storage, party, bond.node_id, amount, event)
}

/// Pays out a delegator's reward.
#[inline(never)]
pub(crate) fn withdraw_delegator_reward(
    deps: DepsMut,
    party: &Party,
    node_id: NodeId,
) -> Result<Response, ContractError> {
    let mut delegation = delegations::existing(deps.storage, node_id, party)?;
    ensure_bonded(deps.storage, node_id)?;
    let mut node = rewarding_of(deps.storage, node_id)?;
    let amount =
        Coin { amount: node.withdraw_delegator_reward(&mut delegation)?, denom: delegation.amount.denom.clone() };
    delegations().save(deps.storage, delegation.key(), &delegation)?;
    stakes::save(deps.storage, node_id, &node)?;
    let event = Event::new(events::WITHDRAW_DELEGATOR_REWARD)
        .add_attribute(attributes::DELEGATOR, &party.owner)
        .add_attribute(attributes::AMOUNT, amount.to_string())
        .add_attribute(attributes::DELEGATION_TARGET, node_id.to_string());
    pay_reward(deps.storage, party, node_id, amount, event)
}

#[inline(never)]
fn pay_reward(
    storage: &mut dyn Storage,
    party: &Party,
    node_id: NodeId,
    reward: Coin,
    event: Event,
) -> Result<Response, ContractError> {
    let event = party.report(event, node_id, &Coin::new(0_u8, &reward.denom), reward.amount);
    Ok(Response::new().add_messages(pay(storage, &Payment::to(party, reward, Matter::Reward))?).add_event(event))
}

/// The account of a node that has one for certain.
fn rewarding_of(storage: &dyn Storage, node_id: NodeId) -> Result<NodeRewarding, ContractError> {
    REWARDING.may_load(storage, node_id)?.ok_or_else(|| ContractError::InconsistentState {
        comment: format!("node {node_id} is bonded but has no stake"),
    })
}
