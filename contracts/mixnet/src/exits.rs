//! Undelegations, pledge reductions and unbondings, which nobody can hold up (`docs/protocol/mixnet-contract.md` §3.7).
//!
//! They are accepted in every state, and each has a deadline after which anybody can execute it out of turn. Neither step reads
//! the group, the rewarders or the rest of the queue.

use cosmwasm_std::{DepsMut, Env, Order, Response, StdResult, Storage};
use cw_storage_plus::Bound;

use crate::error::ContractError;
use crate::execution::execute_queued;
use crate::msg::QueuedExit;
use crate::nodes::pending_changes;
use crate::queue::{is_epoch_in_progress, push_epoch_event};
use crate::state::{
    DELEGATING, DELEGATING_AGAIN, EPOCH_EVENTS, EXITS, FIRST_DEFERRED_EVENT, INTERVAL, LAST_EXECUTED_EPOCH_EVENT,
    UNBONDING,
};
use crate::types::{EpochEventId, NodeId, PendingEpochEventKind, delegation_key};
use crate::vesting::Party;

/// The longest time from a request to its deadline, however long epochs are.
const MAX_WAIT_SECS: u64 = 86_400;

/// Queues an exit. One that is requested during a transition waits for the next: the seed of the roles is known by then, and
/// operators could choose among draws by taking nodes out.
#[inline(never)]
pub(crate) fn push(storage: &mut dyn Storage, env: &Env, kind: PendingEpochEventKind) -> StdResult<EpochEventId> {
    let event_id = push_epoch_event(storage, env, kind)?;
    set_deadline(storage, env, event_id)?;
    Ok(event_id)
}

/// Makes the request that was just queued an exit.
#[inline(never)]
pub(crate) fn set_deadline(storage: &mut dyn Storage, env: &Env, event_id: EpochEventId) -> StdResult<()> {
    if !is_epoch_in_progress(storage)? && !FIRST_DEFERRED_EVENT.exists(storage) {
        FIRST_DEFERRED_EVENT.save(storage, &event_id)?;
    }
    let requested_at = env.block.time.seconds();
    let deadline = requested_at + INTERVAL.load(storage)?.epoch_length().as_secs().saturating_mul(2).min(MAX_WAIT_SECS);
    EXITS.save(storage, event_id, &QueuedExit { event_id, requested_at, deadline })
}

/// Whether the party could take back a queued delegation or pledge change now. If not, its exit may follow that request.
pub(crate) fn can_cancel(storage: &dyn Storage, party: &Party) -> StdResult<bool> {
    Ok(party.proxy.is_none() && is_epoch_in_progress(storage)?)
}

/// Whether a node's unbonding was requested during the current transition. Its operator can still cancel that.
pub(crate) fn is_unbonding_deferred(storage: &dyn Storage, node_id: NodeId) -> StdResult<bool> {
    let Some(first) = FIRST_DEFERRED_EVENT.may_load(storage)? else { return Ok(false) };
    Ok(UNBONDING.may_load(storage, node_id)?.is_some_and(|request| request >= first))
}

/// Executes an exit whose deadline has passed, after the request of the same staker that precedes it.
#[inline(never)]
pub(crate) fn complete(deps: DepsMut, env: &Env, event_id: EpochEventId) -> Result<Response, ContractError> {
    let storage = deps.storage;
    let before = match EPOCH_EVENTS.may_load(storage, event_id)?.map(|event| event.kind) {
        Some(PendingEpochEventKind::Undelegate { owner, node_id, proxy }) => {
            let key = delegation_key(node_id, &owner, proxy.as_ref());
            // There it only holds a place in the queue.
            if DELEGATING_AGAIN.may_load(storage, key.clone())? == Some(event_id) {
                return Err(ContractError::NoQueuedExit);
            }
            DELEGATING.may_load(storage, key)?
        }
        Some(PendingEpochEventKind::UnbondNymNode { node_id }) => pending_changes(storage, node_id)?.pledge_change,
        Some(PendingEpochEventKind::NymNodeDecreasePledge { .. }) => None,
        // A partial undelegation.
        None if EXITS.has(storage, event_id) => None,
        _ => return Err(ContractError::NoQueuedExit),
    };
    let left = deadline(storage, event_id)?.saturating_sub(env.block.time.seconds());
    if left > 0 {
        return Err(ContractError::ExitNotDue { seconds: left });
    }
    let mut response = Response::new();
    for id in before.filter(|before| *before < event_id).into_iter().chain([event_id]) {
        execute_queued(storage, env, id, &mut response)?;
    }
    Ok(response)
}

fn deadline(storage: &dyn Storage, event_id: EpochEventId) -> StdResult<u64> {
    if let Some(exit) = EXITS.may_load(storage, event_id)? {
        return Ok(exit.deadline);
    }
    // It was queued by earlier code, in the current epoch.
    let interval = INTERVAL.load(storage)?;
    Ok(u64::try_from(interval.epoch_end_unix()).unwrap_or(0) + interval.epoch_length().as_secs().min(MAX_WAIT_SECS))
}

/// Answers `get_oldest_exit`. Governance waits for that exit, so an entry that other code has left behind must not count.
#[inline(never)]
pub(crate) fn oldest(storage: &dyn Storage) -> StdResult<Option<QueuedExit>> {
    let executed = Bound::exclusive(LAST_EXECUTED_EPOCH_EVENT.load(storage)?);
    EXITS.range_raw(storage, Some(executed), None, Order::Ascending).next().map(|exit| Ok(exit?.1)).transpose()
}
