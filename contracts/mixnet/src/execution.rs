//! What queued requests do when their time has come (`docs/protocol/mixnet-contract.md` §8.5).
//!
//! A request that cannot be carried out is dropped and named in its event; it never holds up the ones behind it or the
//! epoch. Each request therefore computes everything that can fail before it writes anything.

use cosmwasm_std::{Coin, Env, Event, Response, StdResult, Storage, SubMsg, Uint128, to_json_string};

use crate::addition::Addition;
use crate::delegations::waiting_coin;
use crate::error::ContractError;
use crate::events::{self, attributes};
use crate::nodes::pending_changes;
use crate::payments::pay_or_keep;
use crate::state::{
    BOND_PROXIES, DELEGATING, DELEGATING_AGAIN, EPOCH_EVENTS, INTERVAL_EVENTS, LAST_EXECUTED_EPOCH_EVENT,
    LAST_EXECUTED_INTERVAL_EVENT, NEXT_INTERVAL_CONFIG, PENDING_CHANGES, REWARDING, UNBONDING, UNDELEGATING, bonds,
    delegations, unbonded,
};
use crate::types::{
    BlockHeight, Delegation, DelegationKey, EpochEventId, Matter, NextIntervalConfig, NodeCostParams, NodeId,
    NodeRewarding, NymNodeBond, Payment, PendingEpochEventData, PendingEpochEventKind, PendingIntervalEventData,
    PendingIntervalEventKind, UnbondedNymNode,
};
use crate::vesting::Party;
use crate::{directory, handover, moves, params, queue, stakes};

/// Executes at most `limit` requests of the epoch queue, adds what they report and pay to
/// `response`, and returns how many there were.
pub(crate) fn execute_epoch_events(
    storage: &mut dyn Storage,
    env: &Env,
    limit: u32,
    response: &mut Response,
) -> Result<u32, ContractError> {
    let first = LAST_EXECUTED_EPOCH_EVENT.load(storage)?.saturating_add(1);
    let count = queue::due_epoch_events(storage)?.min(limit);
    for id in first..first.saturating_add(count) {
        execute_queued(storage, env, id, response)?;
    }
    if count > 0 {
        LAST_EXECUTED_EPOCH_EVENT.save(storage, &first.saturating_add(count - 1))?;
    }
    response.events.push(executed(events::EXECUTE_PENDING_EPOCH_EVENTS, count));
    Ok(count)
}

/// Takes a request out of the epoch queue and executes it. A request that was cancelled or completed has left a hole.
#[inline(never)]
pub(crate) fn execute_queued(
    storage: &mut dyn Storage,
    env: &Env,
    id: EpochEventId,
    response: &mut Response,
) -> Result<(), ContractError> {
    let Some(event) = queue::take_epoch_event(storage, id)? else {
        return Ok(moves::execute(storage, env, id, response)?);
    };
    let leaving = if let PendingEpochEventKind::UnbondNymNode { node_id } = event.kind { Some(node_id) } else { None };
    let EpochExecution { payment, event } = execute_epoch_event(storage, env, event)?;
    response.messages.extend(payment);
    if let Some(node_id) = leaving {
        crate::listeners::tell_of_unbonding(storage, node_id, &mut response.messages)?;
    }
    response.events.extend(event);
    Ok(())
}

/// Executes at most `limit` requests of the interval queue and adds what they report to
/// `response`.
pub(crate) fn execute_interval_events(
    storage: &mut dyn Storage,
    limit: u32,
    response: &mut Response,
) -> Result<(), ContractError> {
    let first = LAST_EXECUTED_INTERVAL_EVENT.load(storage)?.saturating_add(1);
    let count = queue::lengths(storage)?.interval_events.min(limit);
    for id in first..first.saturating_add(count) {
        if let Some(event) = INTERVAL_EVENTS.may_load(storage, id)? {
            INTERVAL_EVENTS.remove(storage, id);
            response.events.extend(execute_interval_event(storage, event)?);
        }
        LAST_EXECUTED_INTERVAL_EVENT.save(storage, &id)?;
    }
    response.events.push(executed(events::EXECUTE_PENDING_INTERVAL_EVENTS, count));
    Ok(())
}

fn executed(name: &str, count: u32) -> Event {
    Event::new(name).add_attribute(attributes::NUMBER_OF_EVENTS_EXECUTED, count.to_string())
}

/// What a request of the epoch queue pays and reports.
#[derive(Default)]
pub(crate) struct EpochExecution {
    pub(crate) payment: Option<SubMsg>,
    pub(crate) event: Option<Event>,
}

/// Carries out one request of the epoch queue. An error means that storage itself fails; what is
/// wrong with the request is in its event.
#[inline(never)]
fn execute_epoch_event(
    storage: &mut dyn Storage,
    env: &Env,
    PendingEpochEventData { created_at, kind }: PendingEpochEventData,
) -> Result<EpochExecution, ContractError> {
    match kind {
        PendingEpochEventKind::Delegate { owner, node_id, amount, proxy } => {
            delegate(storage, env, created_at, &Party { owner, proxy, funds: vec![] }, node_id, amount)
        }
        PendingEpochEventKind::Undelegate { owner, node_id, proxy } => {
            let (party, name) = (Party { owner, proxy, funds: vec![] }, events::UNDELEGATION);
            or_dropped(undelegate(storage, created_at, &party, node_id), name, created_at, node_id)
        }
        PendingEpochEventKind::NymNodePledgeMore { node_id, amount } => {
            let change = PledgeChange::Increase(amount);
            change_pledge(storage, created_at, node_id, &change)
        }
        PendingEpochEventKind::NymNodeDecreasePledge { node_id, decrease_by } => {
            let change = PledgeChange::Decrease(decrease_by);
            change_pledge(storage, created_at, node_id, &change)
        }
        PendingEpochEventKind::UnbondNymNode { node_id } => {
            let name = events::NYM_NODE_UNBONDING;
            or_dropped(unbond(storage, env, created_at, node_id), name, created_at, node_id)
        }
        PendingEpochEventKind::UpdateActiveSet { update } => {
            let event = match params::apply_active_set_update(storage, &update) {
                Ok(()) => params::active_set_update_event(created_at, &update),
                Err(error) => {
                    Event::new(events::ACTIVE_SET_UPDATE).add_attribute(attributes::ERROR_MESSAGE, error.to_string())
                }
            };
            Ok(EpochExecution { payment: None, event: Some(event) })
        }
    }
}

/// Carries out one request of the interval queue, on the same terms.
#[inline(never)]
pub(crate) fn execute_interval_event(
    storage: &mut dyn Storage,
    PendingIntervalEventData { created_at, kind }: PendingIntervalEventData,
) -> Result<Option<Event>, ContractError> {
    let (name, result) = match kind {
        PendingIntervalEventKind::ChangeNymNodeCostParams { node_id, new_costs } => {
            return Ok(change_cost_params(storage, created_at, node_id, new_costs)?);
        }
        PendingIntervalEventKind::UpdateRewardingParams { update } => {
            (events::REWARDING_PARAMS_UPDATE, params::apply_rewarding_params_update(storage, created_at, &update))
        }
        PendingIntervalEventKind::UpdateIntervalConfig { epochs_in_interval, epoch_duration_secs } => {
            // The interval that ends keeps its length to the end: were its last epoch made longer now, it would not be
            // over any more.
            let next = NextIntervalConfig { created_at, epochs_in_interval, epoch_duration_secs };
            NEXT_INTERVAL_CONFIG.save(storage, &next)?;
            return Ok(None);
        }
    };
    Ok(Some(result.unwrap_or_else(|error| dropped(name, created_at, &error))))
}

/// Adds stake. If the node has gone, or the addition is impossible, the coin goes back.
fn delegate(
    storage: &mut dyn Storage,
    env: &Env,
    created_at: BlockHeight,
    party: &Party,
    node_id: NodeId,
    amount: Coin,
) -> Result<EpochExecution, ContractError> {
    DELEGATING.remove(storage, party.delegation_key(node_id));
    let Ok(addition) = Addition::to_bonded(storage, env, party, node_id, &amount) else {
        let event = Event::new(events::DELEGATION)
            .add_attribute(attributes::DELEGATOR, &party.owner)
            .add_attribute(attributes::DELEGATION_TARGET, node_id.to_string());
        let event = party.report(event, node_id, &amount, Uint128::zero());
        let payment = Payment::to(party, amount, Matter::Delegation { node_id });
        return Ok(EpochExecution { payment: pay_or_keep(storage, &payment)?, event: Some(event) });
    };
    Ok(EpochExecution { payment: None, event: Some(addition.save(storage, created_at, party, &amount)?) })
}

/// After a return, what was delegated behind it is the account's first request. An empty place behind it is given up.
fn end_undelegating(storage: &mut dyn Storage, key: &DelegationKey) -> StdResult<()> {
    UNDELEGATING.remove(storage, key.clone());
    let Some(id) = DELEGATING_AGAIN.may_load(storage, key.clone())? else { return Ok(()) };
    DELEGATING_AGAIN.remove(storage, key.clone());
    if waiting_coin(storage, Some(id))?.is_some() {
        return DELEGATING.save(storage, key.clone(), &id);
    }
    EPOCH_EVENTS.remove(storage, id);
    Ok(())
}

/// Gives back a delegation with its reward. One that has gone already leaves nothing to do.
#[inline(never)]
pub(crate) fn undelegate(
    storage: &mut dyn Storage,
    created_at: BlockHeight,
    party: &Party,
    node_id: NodeId,
) -> Result<EpochExecution, ContractError> {
    let key = party.delegation_key(node_id);
    end_undelegating(storage, &key)?;
    let Some(delegation) = delegations().may_load(storage, key)? else {
        return Ok(EpochExecution::default());
    };
    let mut node = REWARDING.load(storage, node_id)?;
    let amount = node.undelegate(&delegation)?;
    remove_delegation(storage, &delegation, &node)?;
    let event = Event::new(events::UNDELEGATION)
        .add_attribute(attributes::CREATED_AT, created_at.to_string())
        .add_attribute(attributes::DELEGATOR, &party.owner)
        .add_attribute(attributes::MIX_ID, node_id.to_string());
    let event = party.report(event, node_id, &delegation.amount, amount - delegation.amount.amount);
    let whole = Coin { amount, denom: delegation.amount.denom };
    let payment = Payment::to(party, whole, Matter::Delegation { node_id });
    Ok(EpochExecution { payment: pay_or_keep(storage, &payment)?, event: Some(event) })
}

/// Removes a delegation that `node` no longer counts.
#[inline(never)]
pub(crate) fn remove_delegation(
    storage: &mut dyn Storage,
    delegation: &Delegation,
    node: &NodeRewarding,
) -> StdResult<()> {
    delegations().replace(storage, delegation.key(), None, Some(delegation))?;
    if node.unique_delegations == 0 && !bonds().has(storage, delegation.node_id) {
        // The last one of a node that has left: nobody asks for its account any more.
        return stakes::remove(storage, delegation.node_id);
    }
    stakes::save(storage, delegation.node_id, node)
}

enum PledgeChange {
    Increase(Coin),
    Decrease(Coin),
}

impl PledgeChange {
    const fn amount(&self) -> &Coin {
        match self {
            PledgeChange::Increase(amount) | PledgeChange::Decrease(amount) => amount,
        }
    }

    const fn event_name(&self) -> &'static str {
        match self {
            PledgeChange::Increase(_) => events::PLEDGE_INCREASE,
            PledgeChange::Decrease(_) => events::PLEDGE_DECREASE,
        }
    }
}

/// Changes a pledge. Whatever comes of it, the next change may be asked for.
fn change_pledge(
    storage: &mut dyn Storage,
    created_at: BlockHeight,
    node_id: NodeId,
    change: &PledgeChange,
) -> Result<EpochExecution, ContractError> {
    let mut changes = pending_changes(storage, node_id)?;
    changes.pledge_change = None;
    PENDING_CHANGES.save(storage, node_id, &changes)?;
    let result = try_change_pledge(storage, created_at, node_id, change);
    or_dropped(result, change.event_name(), created_at, node_id)
}

fn try_change_pledge(
    storage: &mut dyn Storage,
    created_at: BlockHeight,
    node_id: NodeId,
    change: &PledgeChange,
) -> Result<EpochExecution, ContractError> {
    let old = bonds().may_load(storage, node_id)?.ok_or(ContractError::NymNodeBondNotFound { node_id })?;
    let mut node = REWARDING.load(storage, node_id)?;
    let (mut new, party) = (old.clone(), Party::operator(storage, &old)?);
    let payment = match change {
        PledgeChange::Increase(Coin { amount, .. }) => {
            node.increase_pledge(*amount)?;
            new.original_pledge.amount = checked(new.original_pledge.amount.checked_add(*amount))?;
            None
        }
        PledgeChange::Decrease(coin) => {
            node.decrease_pledge(coin.amount)?;
            new.original_pledge.amount = checked(new.original_pledge.amount.checked_sub(coin.amount))?;
            pay_or_keep(storage, &Payment::to(&party, coin.clone(), Matter::PartOfPledge))?
        }
    };
    bonds().replace(storage, node_id, Some(&new), Some(&old))?;
    stakes::save(storage, node_id, &node)?;
    let event = Event::new(change.event_name())
        .add_attribute(attributes::CREATED_AT, created_at.to_string())
        .add_attribute(attributes::NODE_ID, node_id.to_string())
        .add_attribute(attributes::AMOUNT, change.amount().to_string());
    Ok(EpochExecution { payment, event: Some(party.report(event, node_id, change.amount(), Uint128::zero())) })
}

fn checked(result: Result<Uint128, cosmwasm_std::OverflowError>) -> Result<Uint128, ContractError> {
    Ok(result.map_err(crate::rewards::ArithmeticError::from)?)
}

/// Lets a node leave.
fn unbond(
    storage: &mut dyn Storage,
    env: &Env,
    created_at: BlockHeight,
    node_id: NodeId,
) -> Result<EpochExecution, ContractError> {
    let bond = bonds().may_load(storage, node_id)?.ok_or(ContractError::NymNodeBondNotFound { node_id })?;
    let settled = settle_with_operator(storage, env, created_at, &bond)?;
    bonds().replace(storage, node_id, None, Some(&bond))?;
    handover::end_offer(storage, node_id);
    directory::commit_bonds(storage, &[node_id])?;
    stakes::count_nodes(storage, -1)?;
    Ok(settled)
}

/// Pays the operator of a node that leaves, and keeps what delegators have until they take it.
#[inline(never)]
pub(crate) fn settle_with_operator(
    storage: &mut dyn Storage,
    env: &Env,
    created_at: BlockHeight,
    bond: &NymNodeBond,
) -> StdResult<EpochExecution> {
    let node_id = bond.node_id;
    let node = REWARDING.load(storage, node_id)?;
    let NymNodeBond { owner, original_pledge, node: description, .. } = bond.clone();
    let (party, stake) = (Party::operator(storage, bond)?, node.operator.to_uint_floor());
    let principal = Coin { amount: original_pledge.amount.min(stake), ..original_pledge };
    let payment = pay_or_keep(storage, &Payment::to(&party, Coin::new(stake, &principal.denom), Matter::Pledge))?;
    BOND_PROXIES.remove(storage, node_id);
    UNBONDING.remove(storage, node_id);
    if node.unique_delegations == 0 {
        stakes::remove(storage, node_id)?;
    } else {
        let operator = cosmwasm_std::Decimal::zero();
        stakes::save(storage, node_id, &NodeRewarding { operator, ..node })?;
    }
    let left =
        UnbondedNymNode { identity_key: description.identity_key, node_id, owner, unbonding_height: env.block.height };
    unbonded().save(storage, node_id, &left)?;
    let event = Event::new(events::NYM_NODE_UNBONDING)
        .add_attribute(attributes::CREATED_AT, created_at.to_string())
        .add_attribute(attributes::NODE_ID, node_id.to_string());
    Ok(EpochExecution { payment, event: Some(party.report(event, node_id, &principal, stake - principal.amount)) })
}

/// Changes what an operator keeps, if the operator is still there.
fn change_cost_params(
    storage: &mut dyn Storage,
    created_at: BlockHeight,
    node_id: NodeId,
    cost_params: NodeCostParams,
) -> StdResult<Option<Event>> {
    let Some(node) = REWARDING.may_load(storage, node_id)?.filter(|node| !node.operator.is_zero()) else {
        return Ok(None);
    };
    let event = Event::new(events::COST_PARAMS_UPDATE)
        .add_attribute(attributes::CREATED_AT, created_at.to_string())
        .add_attribute(attributes::MIX_ID, node_id.to_string())
        .add_attribute(attributes::UPDATED_COST_PARAMS, to_json_string(&cost_params)?);
    stakes::save(storage, node_id, &NodeRewarding { cost_params, ..node })?;
    let mut changes = pending_changes(storage, node_id)?;
    changes.cost_params_change = None;
    PENDING_CHANGES.save(storage, node_id, &changes)?;
    Ok(Some(event))
}

/// What a request of a node did, or why it was dropped.
fn or_dropped(
    result: Result<EpochExecution, ContractError>,
    name: &str,
    created_at: BlockHeight,
    node_id: NodeId,
) -> Result<EpochExecution, ContractError> {
    Ok(result.unwrap_or_else(|error| EpochExecution {
        payment: None,
        event: Some(dropped(name, created_at, &error).add_attribute(attributes::NODE_ID, node_id.to_string())),
    }))
}

pub(crate) fn dropped(name: &str, created_at: BlockHeight, error: &ContractError) -> Event {
    Event::new(name)
        .add_attribute(attributes::CREATED_AT, created_at.to_string())
        .add_attribute(attributes::ERROR_MESSAGE, error.to_string())
}
