//! Partial undelegations and redelegations (`docs/protocol/mixnet-contract.md` §3.8).
//!
//! They take their turn in the epoch queue, but are stored beside it: programs that read the queue refuse kinds of requests that
//! they do not know.

use cosmwasm_std::{Addr, Coin, Deps, DepsMut, Env, Event, Order, Response, StdResult, Storage, Uint128};
use cw_storage_plus::Bound;
use nym_contracts_common::page_limit;

use crate::addition::Addition;
use crate::constants::pages;
use crate::delegations::existing;
use crate::error::ContractError;
use crate::events::{self, attributes};
use crate::execution::{dropped, remove_delegation};
use crate::msg::{PendingMove, PendingMovesResponse};
use crate::nodes::ensure_bonded;
use crate::payments::pay_or_keep;
use crate::queue::{ensure_epoch_in_progress, next_epoch_event_id};
use crate::state::{EXITS, MOVES, MOVES_BY_OWNER, REWARDING, STATE, UNDELEGATING, delegations};
use crate::types::{EpochEventId, Matter, NodeId, Payment, delegation_key};
use crate::vesting::Party;
use crate::{exits, funds, stakes};

/// Queued moves from one delegation: enough to divide it among a whole rewarded set.
const MAX_MOVES: usize = 256;

/// Queues a move of the owner's stake to another node, or back to the owner.
#[inline(never)]
pub(crate) fn request(
    deps: DepsMut,
    env: &Env,
    owner: Addr,
    (node_id, to_node_id): (NodeId, Option<NodeId>),
    amount: Option<Coin>,
) -> Result<Response, ContractError> {
    let storage = deps.storage;
    if let Some(target) = to_node_id {
        ensure_epoch_in_progress(storage)?;
        if target == node_id {
            return Err(ContractError::RedelegationToSameNode);
        }
        ensure_bonded(storage, target)?;
    }
    let (available, state) = (available(storage, &owner, node_id)?, STATE.load(storage)?);
    let moved = match &amount {
        Some(amount) => funds::ensure_denom(amount, &state.rewarding_denom).map(|()| amount.amount)?,
        None => available,
    };
    if moved.is_zero() || moved > available {
        return Err(ContractError::InvalidMoveAmount { available });
    }
    // Neither what moves nor what stays may be below the minimum, which is the price of a place in the queue.
    let (denom, minimum) = (&state.rewarding_denom, state.params.delegations_params.minimum_delegation.as_ref());
    for part in [moved, available - moved].into_iter().filter(|part| !part.is_zero()) {
        funds::delegation(&[Coin::new(part, denom)], denom, minimum)?;
    }
    Ok(Response::new().add_event(push(storage, env, owner, (node_id, to_node_id), amount)?))
}

/// Cancels a queued move of the sender.
#[inline(never)]
pub(crate) fn cancel(deps: DepsMut, sender: &Addr, event_id: EpochEventId) -> Result<Response, ContractError> {
    ensure_epoch_in_progress(deps.storage)?;
    take(deps.storage, event_id)?.filter(|queued| queued.owner == *sender).ok_or(ContractError::NothingQueued)?;
    Ok(Response::new())
}

/// Executes the move with this ID, if there is one. If that is impossible, the stake stays and the event says why.
#[inline(never)]
pub(crate) fn execute(
    storage: &mut dyn Storage,
    env: &Env,
    id: EpochEventId,
    response: &mut Response,
) -> StdResult<()> {
    let Some(mut queued) = take(storage, id)? else { return Ok(()) };
    // The owner has since requested this stake back. It is paid now: if it stayed, the owner could cancel that request later, and
    // so choose between two nodes after the draw.
    if UNDELEGATING.has(storage, delegation_key(queued.node_id, &queued.owner, None)) {
        queued.to_node_id = None;
    }
    let name = if queued.to_node_id.is_some() { events::REDELEGATION } else { events::PARTIAL_UNDELEGATION };
    if let Err(error) = try_execute(storage, env, name, &queued, response) {
        let event = dropped(name, queued.created_at, &error).add_attribute(attributes::DELEGATOR, queued.owner);
        response.events.push(event.add_attribute(attributes::NODE_ID, queued.node_id.to_string()));
    }
    Ok(())
}

/// Answers `get_pending_moves`.
#[inline(never)]
pub(crate) fn page(
    deps: Deps,
    owner: Option<&str>,
    start_after: Option<(NodeId, EpochEventId)>,
    limit: Option<u32>,
) -> StdResult<PendingMovesResponse> {
    let (after, (default, maximum)) = (start_after.unwrap_or_default(), pages::PENDING_EVENTS);
    let keys = match owner {
        Some(owner) => keys_of(deps.storage, deps.api.addr_validate(owner)?, after),
        None => MOVES.keys_raw(deps.storage, Some(Bound::exclusive(after.1)), None, Order::Ascending),
    };
    let mut moves = Vec::new();
    for key in keys.take(page_limit(limit, default, maximum)) {
        moves.push(load(deps.storage, &key)?);
    }
    let start_next_after = moves.last().map(|queued| (queued.node_id, queued.event_id));
    Ok(PendingMovesResponse { moves, start_next_after })
}

/// The delegated amount, less what is queued to move.
fn available(storage: &dyn Storage, owner: &Addr, node_id: NodeId) -> Result<Uint128, ContractError> {
    let party = Party::own(owner.clone());
    let mut available = existing(storage, node_id, &party)?.amount.amount;
    if let Some(pending_event_id) = UNDELEGATING.may_load(storage, party.delegation_key(node_id))? {
        return Err(ContractError::PendingUndelegation { node_id, address: party.owner, pending_event_id });
    }
    for (count, key) in (1..).zip(keys_of(storage, party.owner, (node_id, 0))) {
        let queued = load(storage, &key)?;
        if queued.node_id != node_id {
            break;
        }
        let Some(amount) = queued.amount.filter(|_| count < MAX_MOVES) else {
            return Err(ContractError::PendingDelegationChange { node_id, pending_event_id: queued.event_id });
        };
        available = available.saturating_sub(amount.amount);
    }
    Ok(available)
}

#[inline(never)]
fn push(
    storage: &mut dyn Storage,
    env: &Env,
    owner: Addr,
    (node_id, to_node_id): (NodeId, Option<NodeId>),
    amount: Option<Coin>,
) -> StdResult<Event> {
    let event_id = next_epoch_event_id(storage)?;
    let mut event = Event::new(events::PENDING_MOVE)
        .add_attribute(attributes::EVENT_ID, event_id.to_string())
        .add_attribute(attributes::DELEGATOR, &owner)
        .add_attribute(attributes::NODE_ID, node_id.to_string());
    match to_node_id {
        Some(target) => event = event.add_attribute(attributes::DELEGATION_TARGET, target.to_string()),
        None => exits::set_deadline(storage, env, event_id)?,
    }
    if let Some(amount) = &amount {
        event = event.add_attribute(attributes::AMOUNT, amount.to_string());
    }
    storage.set(&MOVES_BY_OWNER.key((owner.clone(), position((node_id, event_id)))), &[1]);
    let queued = PendingMove { event_id, created_at: env.block.height, owner, node_id, to_node_id, amount };
    MOVES.save(storage, event_id, &queued)?;
    Ok(event)
}

#[inline(never)]
fn take(storage: &mut dyn Storage, id: EpochEventId) -> StdResult<Option<PendingMove>> {
    let Some(queued) = MOVES.may_load(storage, id)? else { return Ok(None) };
    MOVES.remove(storage, id);
    storage.remove(&MOVES_BY_OWNER.key((queued.owner.clone(), position((queued.node_id, id)))));
    if queued.to_node_id.is_none() {
        EXITS.remove(storage, id);
    }
    Ok(Some(queued))
}

/// Computes everything that can fail before it writes anything.
#[inline(never)]
fn try_execute(
    storage: &mut dyn Storage,
    env: &Env,
    name: &str,
    queued: &PendingMove,
    response: &mut Response,
) -> Result<(), ContractError> {
    let (party, node_id) = (Party::own(queued.owner.clone()), queued.node_id);
    let old = existing(storage, node_id, &party)?;
    let (mut node, mut rest) = (REWARDING.load(storage, node_id)?, old.clone());
    let principal = queued.amount.as_ref().unwrap_or(&old.amount).amount.min(old.amount.amount);
    let is_whole = principal == old.amount.amount;
    let reward =
        if is_whole { node.undelegate(&old)? - principal } else { node.undelegate_part(&mut rest, principal)? };
    let coin = |amount: Uint128| Coin::new(amount, &old.amount.denom);
    let event = Event::new(name).add_attribute(attributes::CREATED_AT, queued.created_at.to_string());
    let mut event = party.report(event, node_id, &coin(principal), reward);

    let (mut paid, mut arrival) = (principal + reward, None);
    if let Some(target) = queued.to_node_id {
        let moved = coin(if queued.amount.is_some() { principal } else { paid });
        paid -= moved.amount;
        event = event.add_attribute(attributes::AMOUNT, moved.to_string());
        event = event.add_attribute(attributes::DELEGATION_TARGET, target.to_string());
        arrival = Some((Addition::to_bonded(storage, env, &party, target, &moved)?, moved));
    }

    if is_whole {
        remove_delegation(storage, &old, &node)?;
    } else {
        delegations().save(storage, rest.key(), &rest)?;
        stakes::save(storage, node_id, &node)?;
    }
    response.events.push(event);
    if let Some((addition, moved)) = arrival {
        response.events.push(addition.save(storage, queued.created_at, &party, &moved)?);
    }
    response.messages.extend(pay_or_keep(storage, &Payment::to(&party, coin(paid), Matter::Delegation { node_id }))?);
    Ok(())
}

/// Orders an owner's moves by node, and then as in the queue.
fn position((node_id, event_id): (NodeId, EpochEventId)) -> u64 {
    u64::from(node_id) << 32 | u64::from(event_id)
}

fn keys_of(
    storage: &dyn Storage,
    owner: Addr,
    after: (NodeId, EpochEventId),
) -> Box<dyn Iterator<Item = Vec<u8>> + '_> {
    MOVES_BY_OWNER.prefix(owner).keys_raw(storage, Some(Bound::exclusive(position(after))), None, Order::Ascending)
}

/// The keys of both maps end with the ID.
fn load(storage: &dyn Storage, key: &[u8]) -> StdResult<PendingMove> {
    MOVES.load(storage, key.last_chunk().copied().map_or(0, EpochEventId::from_be_bytes))
}
