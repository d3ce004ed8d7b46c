//! The two queues of requests: one is executed at the end of every epoch, the other at the end of
//! every interval (`docs/protocol/mixnet-contract.md` §8.4, §8.5).

use cosmwasm_std::{Env, StdResult, Storage};

use crate::error::ContractError;
use crate::msg::NumberOfPendingEventsResponse;
use crate::state::{
    EPOCH_EVENTS, EPOCH_STATUS, EXITS, FIRST_DEFERRED_EVENT, INTERVAL_EVENTS, LAST_EPOCH_EVENT,
    LAST_EXECUTED_EPOCH_EVENT, LAST_EXECUTED_INTERVAL_EVENT, LAST_INTERVAL_EVENT,
};
use crate::types::{
    EpochEventId, EpochState, IntervalEventId, PendingEpochEventData, PendingEpochEventKind, PendingIntervalEventData,
    PendingIntervalEventKind,
};

/// Queues a request for the end of the epoch.
pub(crate) fn push_epoch_event(
    storage: &mut dyn Storage,
    env: &Env,
    kind: PendingEpochEventKind,
) -> StdResult<EpochEventId> {
    let id = next_epoch_event_id(storage)?;
    let created_at = env.block.height;
    EPOCH_EVENTS.save(storage, id, &PendingEpochEventData { created_at, kind })?;
    Ok(id)
}

/// Reserves the next place in the epoch queue.
pub(crate) fn next_epoch_event_id(storage: &mut dyn Storage) -> StdResult<EpochEventId> {
    let id = LAST_EPOCH_EVENT.load(storage)?.saturating_add(1);
    LAST_EPOCH_EVENT.save(storage, &id)?;
    Ok(id)
}

/// Takes a request out of the epoch queue, which leaves a hole.
#[inline(never)]
pub(crate) fn take_epoch_event(
    storage: &mut dyn Storage,
    id: EpochEventId,
) -> StdResult<Option<PendingEpochEventData>> {
    let Some(event) = EPOCH_EVENTS.may_load(storage, id)? else { return Ok(None) };
    EPOCH_EVENTS.remove(storage, id);
    if let PendingEpochEventKind::Undelegate { .. }
    | PendingEpochEventKind::UnbondNymNode { .. }
    | PendingEpochEventKind::NymNodeDecreasePledge { .. } = event.kind
    {
        EXITS.remove(storage, id);
    }
    Ok(Some(event))
}

/// Queues a request for the end of the epoch in the place of an older one, if that still waits.
pub(crate) fn replace_epoch_event(
    storage: &mut dyn Storage,
    env: &Env,
    older: Option<EpochEventId>,
    kind: PendingEpochEventKind,
) -> StdResult<EpochEventId> {
    let Some(id) = older.filter(|id| EPOCH_EVENTS.has(storage, *id)) else {
        return push_epoch_event(storage, env, kind);
    };
    let created_at = env.block.height;
    EPOCH_EVENTS.save(storage, id, &PendingEpochEventData { created_at, kind })?;
    Ok(id)
}

/// Queues a request for the end of the interval.
pub(crate) fn push_interval_event(
    storage: &mut dyn Storage,
    env: &Env,
    kind: PendingIntervalEventKind,
) -> StdResult<IntervalEventId> {
    let id = LAST_INTERVAL_EVENT.load(storage)?.saturating_add(1);
    LAST_INTERVAL_EVENT.save(storage, &id)?;
    let created_at = env.block.height;
    INTERVAL_EVENTS.save(storage, id, &PendingIntervalEventData { created_at, kind })?;
    Ok(id)
}

/// Queues a request for the end of the interval in the place of an older one, if that still waits.
pub(crate) fn replace_interval_event(
    storage: &mut dyn Storage,
    env: &Env,
    older: Option<IntervalEventId>,
    kind: PendingIntervalEventKind,
) -> StdResult<IntervalEventId> {
    let Some(id) = older.filter(|id| INTERVAL_EVENTS.has(storage, *id)) else {
        return push_interval_event(storage, env, kind);
    };
    let created_at = env.block.height;
    INTERVAL_EVENTS.save(storage, id, &PendingIntervalEventData { created_at, kind })?;
    Ok(id)
}

/// How many requests wait in both queues.
pub(crate) fn lengths(storage: &dyn Storage) -> StdResult<NumberOfPendingEventsResponse> {
    let epoch = (LAST_EPOCH_EVENT.load(storage)?, LAST_EXECUTED_EPOCH_EVENT.load(storage)?);
    let interval = (LAST_INTERVAL_EVENT.load(storage)?, LAST_EXECUTED_INTERVAL_EVENT.load(storage)?);
    Ok(NumberOfPendingEventsResponse {
        epoch_events: epoch.0.saturating_sub(epoch.1),
        interval_events: interval.0.saturating_sub(interval.1),
    })
}

/// How many requests of the epoch queue the current transition still has to execute.
pub(crate) fn due_epoch_events(storage: &dyn Storage) -> StdResult<u32> {
    let last = match FIRST_DEFERRED_EVENT.may_load(storage)? {
        Some(deferred) => deferred.saturating_sub(1),
        None => LAST_EPOCH_EVENT.load(storage)?,
    };
    Ok(last.saturating_sub(LAST_EXECUTED_EPOCH_EVENT.load(storage)?))
}

pub(crate) fn is_epoch_in_progress(storage: &dyn Storage) -> StdResult<bool> {
    Ok(EPOCH_STATUS.load(storage)?.state == EpochState::InProgress)
}

/// No transition is under way. Requests of users other than exits wait for that, and so does whatever a transition computes with: a change
/// in its middle could make its end impossible.
pub(crate) fn ensure_epoch_in_progress(storage: &dyn Storage) -> Result<(), ContractError> {
    let state = EPOCH_STATUS.load(storage)?.state;
    if state != EpochState::InProgress {
        return Err(ContractError::EpochAdvancementInProgress { state });
    }
    Ok(())
}
