//! Requests of delegators. What they ask for happens at the end of the epoch.

use cosmwasm_std::{Coin, DepsMut, Env, Event, Response, StdError, StdResult, Storage};

use crate::error::ContractError;
use crate::events::{self, attributes};
use crate::nodes::ensure_bonded;
use crate::queue::{ensure_epoch_in_progress, replace_epoch_event};
use crate::state::{DELEGATING, DELEGATING_AGAIN, EPOCH_EVENTS, STATE, UNDELEGATING, delegations};
use crate::types::{Delegation, EpochEventId, Matter, NodeId, PendingEpochEventKind};
use crate::vesting::Party;
use crate::{exits, funds, payments};

/// Queues a delegation of the coin that was sent, together with what waits already: an account has at most three places in
/// the queue for each node, as everybody waits until all requests are executed.
#[inline(never)]
pub(crate) fn delegate(deps: DepsMut, env: &Env, party: &Party, node_id: NodeId) -> Result<Response, ContractError> {
    ensure_epoch_in_progress(deps.storage)?;
    let state = STATE.load(deps.storage)?;
    let minimum = state.params.delegations_params.minimum_delegation;
    let amount = funds::delegation(&party.funds, &state.rewarding_denom, minimum.as_ref())?;
    ensure_bonded(deps.storage, node_id)?;
    let event = Event::new(events::PENDING_DELEGATION)
        .add_attribute(attributes::DELEGATOR, &party.owner)
        .add_attribute(attributes::AMOUNT, amount.to_string())
        .add_attribute(attributes::DELEGATION_TARGET, node_id.to_string());
    payments::receive(deps.storage, amount.amount)?;
    let key = party.delegation_key(node_id);
    // A return that waits does not concern what comes after it.
    let place = match UNDELEGATING.may_load(deps.storage, key.clone())? {
        // The vesting contract could not tell what comes back from what stays.
        Some(pending_event_id) if party.proxy.is_some() => {
            let address = party.owner.clone();
            return Err(ContractError::PendingUndelegation { node_id, address, pending_event_id });
        }
        Some(_) => DELEGATING_AGAIN,
        None => DELEGATING,
    };
    let older = place.may_load(deps.storage, key.clone())?;
    let amount = match waiting_coin(deps.storage, older)? {
        Some(waiting) => {
            let sum = waiting.amount.checked_add(amount.amount).map_err(StdError::from)?;
            Coin { amount: sum, ..amount }
        }
        None => amount,
    };
    let (owner, proxy) = (party.owner.clone(), party.proxy.clone());
    let kind = PendingEpochEventKind::Delegate { owner, node_id, amount, proxy };
    let id = replace_epoch_event(deps.storage, env, older, kind)?;
    place.save(deps.storage, key, &id)?;
    Ok(Response::new().add_event(event))
}

/// What a queued request would delegate.
pub(crate) fn waiting_coin(storage: &dyn Storage, id: Option<EpochEventId>) -> StdResult<Option<Coin>> {
    let Some(id) = id else { return Ok(None) };
    match EPOCH_EVENTS.may_load(storage, id)?.map(|event| event.kind) {
        Some(PendingEpochEventKind::Delegate { amount, .. }) => Ok(Some(amount)),
        _ => Ok(None),
    }
}

/// Queues the return of the sender's whole delegation, once: each request costs its sender little, and everybody waits
/// until all are executed.
#[inline(never)]
pub(crate) fn undelegate(deps: DepsMut, env: &Env, party: &Party, node_id: NodeId) -> Result<Response, ContractError> {
    let (owner, key) = (party.owner.clone(), party.delegation_key(node_id));
    if let Err(error) = existing(deps.storage, node_id, party)
        && (!DELEGATING.has(deps.storage, key.clone()) || exits::can_cancel(deps.storage, party)?)
    {
        return Err(error);
    }
    let event = Event::new(events::PENDING_UNDELEGATION)
        .add_attribute(attributes::DELEGATOR, &party.owner)
        .add_attribute(attributes::MIX_ID, node_id.to_string());
    let kind = PendingEpochEventKind::Undelegate { owner: owner.clone(), node_id, proxy: party.proxy.clone() };
    if let Some(pending_event_id) = UNDELEGATING.may_load(deps.storage, key.clone())? {
        let added = DELEGATING_AGAIN.may_load(deps.storage, key)?;
        let Some(amount) = waiting_coin(deps.storage, added)? else {
            return Err(ContractError::PendingUndelegation { node_id, address: owner, pending_event_id });
        };
        // What was added since is no delegation yet and goes back at once. Its place in the queue stays, with a request that
        // finds nothing to return, for what may be added next.
        replace_epoch_event(deps.storage, env, added, kind)?;
        let mut refund = payments::refund(deps.storage, party, node_id, amount, Matter::Delegation { node_id })?;
        refund.events.insert(0, event);
        return Ok(refund);
    }
    let id = exits::push(deps.storage, env, kind)?;
    UNDELEGATING.save(deps.storage, key, &id)?;
    Ok(Response::new().add_event(event))
}

/// The delegation of an account to a node.
pub(crate) fn existing(storage: &dyn Storage, node_id: NodeId, party: &Party) -> Result<Delegation, ContractError> {
    delegations()
        .may_load(storage, party.delegation_key(node_id))?
        .ok_or_else(|| ContractError::NodeDelegationNotFound { node_id, address: party.owner.clone() })
}
