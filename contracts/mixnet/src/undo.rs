//! Requests that are taken back while they wait (`docs/protocol/mixnet-contract.md` §3.6). Coins come back at once.
//!
//! Their places in the queue stay empty: that costs whoever executes it far less than asking for something and taking it
//! back has cost.

use cosmwasm_std::{Coin, DepsMut, Response, StdResult, Storage};

use crate::error::ContractError;
use crate::nodes::{bond_of, pending_changes};
use crate::payments::refund;
use crate::queue::{ensure_epoch_in_progress, take_epoch_event};
use crate::state::{DELEGATING, DELEGATING_AGAIN, INTERVAL_EVENTS, PENDING_CHANGES, UNBONDING, UNDELEGATING, bonds};
use crate::types::{EpochEventId, Matter, NodeId, NymNodeBond, PendingEpochEventKind, QueuedRequest};
use crate::vesting::Party;

/// Takes a request of the sender back.
#[inline(never)]
pub(crate) fn cancel_request(deps: DepsMut, party: &Party, request: QueuedRequest) -> Result<Response, ContractError> {
    ensure_epoch_in_progress(deps.storage)?;
    let storage = deps.storage;
    let returned = match request {
        QueuedRequest::PledgeChange => cancel_pledge_change(storage, party)?,
        QueuedRequest::CostParamsChange => cancel_cost_params_change(storage, party)?,
        QueuedRequest::Unbonding => cancel_unbonding(storage, party)?,
        QueuedRequest::Delegation { node_id } => cancel_delegation(storage, party, node_id)?,
        QueuedRequest::Undelegation { node_id } => cancel_undelegation(storage, party, node_id)?,
    };
    let Some(amount) = returned else { return Ok(Response::new()) };
    let (node_id, matter) = match request {
        QueuedRequest::Delegation { node_id } => (node_id, Matter::Delegation { node_id }),
        _ => (bond_of(storage, party)?.node_id, Matter::PartOfPledge),
    };
    Ok(refund(storage, party, node_id, amount, matter)?)
}

/// Takes a request out of the epoch queue.
fn take(storage: &mut dyn Storage, id: Option<EpochEventId>) -> Result<PendingEpochEventKind, ContractError> {
    let id = id.ok_or(ContractError::NothingQueued)?;
    Ok(take_epoch_event(storage, id)?.ok_or(ContractError::NothingQueued)?.kind)
}

fn cancel_pledge_change(storage: &mut dyn Storage, party: &Party) -> Result<Option<Coin>, ContractError> {
    let node_id = bond_of(storage, party)?.node_id;
    let mut changes = pending_changes(storage, node_id)?;
    let change = take(storage, changes.pledge_change.take())?;
    PENDING_CHANGES.save(storage, node_id, &changes)?;
    Ok(match change {
        PendingEpochEventKind::NymNodePledgeMore { amount, .. } => Some(amount),
        _ => None,
    })
}

fn cancel_cost_params_change(storage: &mut dyn Storage, party: &Party) -> Result<Option<Coin>, ContractError> {
    let node_id = bond_of(storage, party)?.node_id;
    let mut changes = pending_changes(storage, node_id)?;
    let id = changes.cost_params_change.take().ok_or(ContractError::NothingQueued)?;
    INTERVAL_EVENTS.remove(storage, id);
    PENDING_CHANGES.save(storage, node_id, &changes)?;
    Ok(None)
}

/// Only what the operator has asked for: a node that the admin removes, leaves.
fn cancel_unbonding(storage: &mut dyn Storage, party: &Party) -> Result<Option<Coin>, ContractError> {
    let bond = bond_of(storage, party)?;
    let id = UNBONDING.may_load(storage, bond.node_id)?;
    take(storage, id)?;
    UNBONDING.remove(storage, bond.node_id);
    let staying = NymNodeBond { is_unbonding: false, ..bond.clone() };
    bonds().replace(storage, bond.node_id, Some(&staying), Some(&bond))?;
    Ok(None)
}

fn cancel_delegation(storage: &mut dyn Storage, party: &Party, node_id: NodeId) -> Result<Option<Coin>, ContractError> {
    let key = party.delegation_key(node_id);
    let place = if DELEGATING_AGAIN.has(storage, key.clone()) { DELEGATING_AGAIN } else { DELEGATING };
    let id = place.may_load(storage, key.clone())?;
    let request = take(storage, id)?;
    place.remove(storage, key);
    Ok(match request {
        PendingEpochEventKind::Delegate { amount, .. } => Some(amount),
        _ => None,
    })
}

/// What was sent after the request would otherwise stand before one that comes later.
fn cancel_undelegation(
    storage: &mut dyn Storage,
    party: &Party,
    node_id: NodeId,
) -> Result<Option<Coin>, ContractError> {
    let key = party.delegation_key(node_id);
    if let Some(pending_event_id) = DELEGATING_AGAIN.may_load(storage, key.clone())? {
        return Err(ContractError::PendingDelegationChange { node_id, pending_event_id });
    }
    let id: StdResult<_> = UNDELEGATING.may_load(storage, key.clone());
    take(storage, id?)?;
    UNDELEGATING.remove(storage, key);
    Ok(None)
}
