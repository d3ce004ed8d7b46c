//! The transition from one epoch to the next (`docs/protocol/mixnet-contract.md` §8.2–§8.4):
//! rewards, queued requests, roles. One account at a time performs it.

use cosmwasm_std::{Addr, Decimal, DepsMut, Env, Event, MessageInfo, Response, StdResult, Storage};

use crate::error::ContractError;
use crate::events::{self, attributes};
use crate::queue::ensure_epoch_in_progress;
use crate::state::{
    ACTIVE_BUCKET, CUMULATIVE_EPOCH_WORK, EPOCH_FUNDING, EPOCH_STATUS, FIRST_DEFERRED_EVENT, HOLDER, INTERVAL,
    PENDING_POOL_CHANGE, REWARDING_PARAMS, ROLES_METADATA, STATE, UNPAID_EPOCHS, UPTIME, UPTIME_AT,
};
use crate::types::{EpochId, EpochState, EpochStatus, Interval, PendingPoolChange, RewardedSetMetadata, Role};
use crate::{directory, execution, intervals, key_rotation, queue, rewarders, rewards, stake_table};

/// The most that the end of an epoch adds to the uptime: the chain may have been halted for the rest.
const MAX_UPTIME_STEP_SECS: u64 = 3600;

/// Begins the transition.
#[inline(never)]
pub(crate) fn begin_epoch_transition(deps: DepsMut, env: &Env, info: &MessageInfo) -> Result<Response, ContractError> {
    ensure_sole_rewarder(deps.storage, &info.sender)?;
    let interval = INTERVAL.load(deps.storage)?;
    ensure_epoch_over(&interval, env)?;
    ensure_epoch_in_progress(deps.storage)?;

    let mut response = Response::new();
    let state = begin(deps.storage, interval.current_epoch_absolute_id(), &mut response)?;
    EPOCH_STATUS.save(deps.storage, &EpochStatus { being_advanced_by: info.sender.clone(), state })?;
    rewards::fix_funding(deps, env)?;
    Ok(response)
}

/// Prepares the transition out of `epoch`, reports that in `response`, and returns its first state.
pub(crate) fn begin(
    storage: &mut dyn Storage,
    epoch: EpochId,
    response: &mut Response,
) -> Result<EpochState, ContractError> {
    let active = ACTIVE_BUCKET.load(storage)?;
    let next_set = RewardedSetMetadata::empty(epoch.saturating_add(1));
    ROLES_METADATA.save(storage, active.other().storage_byte(), &next_set)?;
    CUMULATIVE_EPOCH_WORK.save(storage, &Decimal::zero())?;
    let event = Event::new(events::BEGINNING_EPOCH_TRANSITION);
    response.events.push(event.add_attribute(attributes::CURRENT_EPOCH, epoch.to_string()));

    Ok(match ROLES_METADATA.load(storage, active.storage_byte())?.highest_rewarded_id() {
        0 => EpochState::ReconcilingEvents,
        final_node_id => EpochState::Rewarding { last_rewarded: 0, final_node_id },
    })
}

/// Executes queued requests, at most `limit` of them.
#[inline(never)]
pub(crate) fn reconcile_epoch_events(
    deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    limit: Option<u32>,
) -> Result<Response, ContractError> {
    let mut status = ensure_advancing_epoch(deps.storage, env, &info.sender)?;
    if status.state != EpochState::ReconcilingEvents {
        return Err(ContractError::EpochNotInEventReconciliationState { state: status.state });
    }
    // Whether the epoch is over was asked when the transition began: what has begun can always be finished.
    let ends_interval = INTERVAL.load(deps.storage)?.is_last_epoch();

    let limit = limit.unwrap_or(u32::MAX);
    let mut response = Response::new().add_event(Event::new(events::RECONCILE_PENDING_EVENTS));
    let executed = execution::execute_epoch_events(deps.storage, env, limit, &mut response)?;
    if ends_interval {
        let left = limit.saturating_sub(executed);
        execution::execute_interval_events(deps.storage, left, &mut response)?;
    }

    if queue::due_epoch_events(deps.storage)? == 0
        && (!ends_interval || queue::lengths(deps.storage)?.interval_events == 0)
    {
        stake_table::prepare(deps.storage)?;
        status.state = EpochState::RoleAssignment { next: Role::first() };
        EPOCH_STATUS.save(deps.storage, &status)?;
    }
    Ok(response)
}

/// Begins the next epoch, and the next interval after the last epoch of one. Returns what is to be reported.
pub(crate) fn advance_epoch(
    storage: &mut dyn Storage,
    env: &Env,
    status: EpochStatus,
) -> Result<Vec<Event>, ContractError> {
    let interval = INTERVAL.load(storage)?;
    if interval.is_last_epoch() {
        close_interval(storage, interval.epochs_in_interval())?;
    }
    if EPOCH_FUNDING.exists(storage) {
        EPOCH_FUNDING.remove(storage);
        UNPAID_EPOCHS.remove(storage);
    }
    FIRST_DEFERRED_EVENT.remove(storage);
    count_uptime(storage, env.block.time.seconds())?;
    let next = interval.advanced();
    INTERVAL.save(storage, &next)?;
    key_rotation::advance(storage, next.current_epoch_absolute_id())?;
    EPOCH_STATUS.save(storage, &EpochStatus { state: EpochState::InProgress, ..status })?;
    let advanced = Event::new(events::ADVANCE_EPOCH)
        .add_attribute(attributes::NEW_CURRENT_EPOCH, next.current_epoch_absolute_id().to_string());
    // Only now: the interval that has ended was closed with the lengths that it had.
    let reconfigured = intervals::begin_with_new_config(storage)?;
    directory::commit_roles(storage)?;
    Ok([Some(advanced), reconfigured].into_iter().flatten().collect())
}

/// Answers `get_uptime`.
pub(crate) fn uptime(storage: &dyn Storage) -> StdResult<u64> {
    Ok(UPTIME.may_load(storage)?.unwrap_or(0))
}

/// Counts time and not epochs, because all epochs that a halt has delayed can end in one block.
fn count_uptime(storage: &mut dyn Storage, now: u64) -> StdResult<()> {
    let elapsed = now.saturating_sub(UPTIME_AT.may_load(storage)?.unwrap_or(now));
    let total = uptime(storage)? + elapsed.min(MAX_UPTIME_STEP_SECS);
    UPTIME.save(storage, &total)?;
    UPTIME_AT.save(storage, &now)
}

/// Takes an interval's rewards from the pool.
fn close_interval(storage: &mut dyn Storage, epochs_in_interval: u32) -> Result<(), ContractError> {
    let PendingPoolChange { removed, added } = PENDING_POOL_CHANGE.load(storage)?;
    let params = REWARDING_PARAMS.load(storage)?.next_interval(removed, added, epochs_in_interval)?;
    REWARDING_PARAMS.save(storage, &params)?;
    PENDING_POOL_CHANGE.save(storage, &PendingPoolChange::default())?;
    Ok(())
}

/// The time of the epoch has passed.
pub(crate) fn ensure_epoch_over(interval: &Interval, env: &Env) -> Result<(), ContractError> {
    let now = env.block.time.seconds();
    if !interval.is_epoch_over(now) {
        let (start, end) = (interval.epoch_start_unix(), interval.epoch_end_unix());
        return Err(ContractError::EpochInProgress { now, start, end });
    }
    Ok(())
}

/// The sender performs the transition, or takes it over: an account that has been replaced as
/// rewarding validator and does not finish would otherwise hold up every epoch to come. The new
/// one waits for a while ([`Interval::is_transition_late`]), so that the two do not get into each other's way.
pub(crate) fn ensure_advancing_epoch(
    storage: &mut dyn Storage,
    env: &Env,
    sender: &Addr,
) -> Result<EpochStatus, ContractError> {
    let mut status = EPOCH_STATUS.load(storage)?;
    if *sender == status.being_advanced_by {
        return Ok(status);
    }
    ensure_sole_rewarder(storage, sender)?;
    // What follows a holder's record is taken for its doing, so nobody steps in without a record.
    if HOLDER.exists(storage) || !INTERVAL.load(storage)?.is_transition_late(env.block.time.seconds()) {
        return Err(ContractError::RewardingValidatorMismatch { current: status.being_advanced_by });
    }
    status.being_advanced_by = sender.clone();
    EPOCH_STATUS.save(storage, &status)?;
    Ok(status)
}

/// The sender is the rewarding validator, and no group has taken its place.
fn ensure_sole_rewarder(storage: &dyn Storage, sender: &Addr) -> Result<(), ContractError> {
    if rewarders::settings(storage)?.group.is_some() {
        return Err(ContractError::GroupTurnsEpochs);
    }
    if *sender != STATE.load(storage)?.rewarding_validator_address {
        return Err(ContractError::Unauthorized);
    }
    Ok(())
}
