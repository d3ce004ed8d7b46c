//! Epochs, roles, queued requests and packet keys.

use cosmwasm_std::{Addr, Env, Order, StdResult, Storage, from_json};

use super::{after, limit_of};
use crate::constants::pages;
use crate::msg::{
    CurrentIntervalResponse, EpochAssignmentResponse, KeyRotationIdResponse, PendingEpochEventsResponse,
    PendingIntervalEventsResponse, RolesMetadataResponse,
};
use crate::roles::{active_metadata, active_nodes};
use crate::state::{EPOCH_EVENTS, INTERVAL, INTERVAL_EVENTS, KEY_ROTATION};
use crate::types::{
    EpochEventId, PendingEpochEvent, PendingEpochEventData, PendingEpochEventKind, PendingIntervalEvent, Role,
};

pub(super) fn current_interval(storage: &dyn Storage, env: &Env) -> StdResult<CurrentIntervalResponse> {
    let interval = INTERVAL.load(storage)?;
    let now = env.block.time.seconds();
    Ok(CurrentIntervalResponse {
        interval,
        current_blocktime: now,
        is_current_interval_over: interval.is_interval_over(now),
        is_current_epoch_over: interval.is_epoch_over(now),
    })
}

pub(super) fn role_assignment(storage: &dyn Storage, role: Role) -> StdResult<EpochAssignmentResponse> {
    Ok(EpochAssignmentResponse { epoch_id: active_metadata(storage)?.epoch_id, nodes: active_nodes(storage, role)? })
}

pub(super) fn rewarded_set_metadata(storage: &dyn Storage) -> StdResult<RolesMetadataResponse> {
    Ok(RolesMetadataResponse { metadata: active_metadata(storage)? })
}

pub(super) fn pending_epoch_events(
    storage: &dyn Storage,
    env: &Env,
    limit: Option<u32>,
    start_after: Option<u32>,
) -> StdResult<PendingEpochEventsResponse> {
    let events = EPOCH_EVENTS
        .range(storage, after(start_after), None, Order::Ascending)
        .take(limit_of(limit, pages::PENDING_EVENTS))
        .map(|entry| entry.map(|(id, event)| PendingEpochEvent { id, event }))
        .collect::<StdResult<Vec<_>>>()?;
    let now = env.block.time.seconds();
    Ok(PendingEpochEventsResponse {
        seconds_until_executable: INTERVAL.load(storage)?.seconds_until_epoch_end(now),
        start_next_after: events.last().map(|event| event.id),
        events,
    })
}

/// An index by owner would cost every delegator and every epoch gas, and would lack what earlier code has queued. So the queue is
/// searched, and only requests that contain the address are parsed.
#[inline(never)]
pub(super) fn events_of_delegator(
    storage: &dyn Storage,
    env: &Env,
    delegator: &Addr,
    start_after: Option<EpochEventId>,
    limit: Option<u32>,
) -> StdResult<PendingEpochEventsResponse> {
    let size = limit_of(limit, pages::SEARCHED_EVENTS);
    let start = EPOCH_EVENTS.key(start_after.unwrap_or(0).saturating_add(1)).to_vec();
    let end = EPOCH_EVENTS.key(EpochEventId::MAX).to_vec();
    let address = delegator.as_bytes();
    let mut events = Vec::new();
    let mut start_next_after = None;
    for (index, (key, stored)) in storage.range(Some(&start), Some(&end), Order::Ascending).take(size).enumerate() {
        let id = key.last_chunk().copied().map_or(0, EpochEventId::from_be_bytes);
        start_next_after = (index + 1 == size).then_some(id);
        if !stored.windows(address.len()).any(|window| window == address) {
            continue;
        }
        let event: PendingEpochEventData = from_json(&stored)?;
        if let PendingEpochEventKind::Delegate { owner, .. } | PendingEpochEventKind::Undelegate { owner, .. } =
            &event.kind
            && owner == delegator
        {
            events.push(PendingEpochEvent { id, event });
        }
    }
    let seconds_until_executable = INTERVAL.load(storage)?.seconds_until_epoch_end(env.block.time.seconds());
    Ok(PendingEpochEventsResponse { seconds_until_executable, events, start_next_after })
}

pub(super) fn pending_interval_events(
    storage: &dyn Storage,
    env: &Env,
    limit: Option<u32>,
    start_after: Option<u32>,
) -> StdResult<PendingIntervalEventsResponse> {
    let events = INTERVAL_EVENTS
        .range(storage, after(start_after), None, Order::Ascending)
        .take(limit_of(limit, pages::PENDING_EVENTS))
        .map(|entry| entry.map(|(id, event)| PendingIntervalEvent { id, event }))
        .collect::<StdResult<Vec<_>>>()?;
    let now = env.block.time.seconds();
    Ok(PendingIntervalEventsResponse {
        seconds_until_executable: INTERVAL.load(storage)?.seconds_until_interval_end(now),
        start_next_after: events.last().map(|event| event.id),
        events,
    })
}

pub(super) fn key_rotation_id(storage: &dyn Storage) -> StdResult<KeyRotationIdResponse> {
    let epoch = INTERVAL.load(storage)?.current_epoch_absolute_id();
    Ok(KeyRotationIdResponse { rotation_id: KEY_ROTATION.load(storage)?.rotation_id(epoch) })
}
