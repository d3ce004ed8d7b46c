//! Parameters of rewarding and sizes of the rewarded set, as the admin changes them
//! (`docs/protocol/mixnet-contract.md` §3.4, §9.8).

use cosmwasm_std::{Decimal, DepsMut, Env, Event, MessageInfo, Response, Storage, to_json_string};

use crate::error::ContractError;
use crate::events::{self, attributes};
use crate::funds::ensure_existing;
use crate::queue::{ensure_epoch_in_progress, push_epoch_event, push_interval_event};
use crate::rewards::work_factors;
use crate::state::{ADMIN, INTERVAL, REWARDING_PARAMS};
use crate::types::{
    ActiveSetUpdate, BlockHeight, IntervalRewardingParamsUpdate, PendingEpochEventKind, PendingIntervalEventKind,
    RewardedSetParams, RewardingParams,
};

/// Divides the rewarded set anew between active and standby nodes.
#[inline(never)]
pub(crate) fn update_active_set_distribution(
    deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    update: ActiveSetUpdate,
    force_immediately: bool,
) -> Result<Response, ContractError> {
    ADMIN.assert_admin(deps.as_ref(), &info.sender)?;
    divided(&REWARDING_PARAMS.load(deps.storage)?.rewarded_set, &update)?;
    ensure_epoch_in_progress(deps.storage)?;
    let interval = INTERVAL.load(deps.storage)?;
    let now = env.block.time.seconds();
    if force_immediately || interval.is_epoch_over(now) {
        apply_active_set_update(deps.storage, &update)?;
        let event = active_set_update_event(env.block.height, &update);
        return Ok(Response::new().add_event(event));
    }
    push_epoch_event(deps.storage, env, PendingEpochEventKind::UpdateActiveSet { update })?;
    let event = with_sizes(Event::new(events::PENDING_ACTIVE_SET_UPDATE), &update)
        .add_attribute(attributes::APPROXIMATE_TIME_LEFT_SECS, interval.seconds_until_interval_end(now).to_string());
    Ok(Response::new().add_event(event))
}

/// Divides the rewarded set now. Nothing else follows: its size stays.
pub(crate) fn apply_active_set_update(
    storage: &mut dyn Storage,
    update: &ActiveSetUpdate,
) -> Result<(), ContractError> {
    let mut params = REWARDING_PARAMS.load(storage)?;
    params.rewarded_set = divided(&params.rewarded_set, update)?;
    REWARDING_PARAMS.save(storage, &params)?;
    Ok(())
}

/// What is reported when the rewarded set has been divided.
pub(crate) fn active_set_update_event(created_at: BlockHeight, update: &ActiveSetUpdate) -> Event {
    let event = Event::new(events::ACTIVE_SET_UPDATE).add_attribute(attributes::CREATED_AT, created_at.to_string());
    with_sizes(event, update)
}

fn with_sizes(event: Event, update: &ActiveSetUpdate) -> Event {
    event
        .add_attribute(attributes::NUM_MIXNODES, update.mixnodes.to_string())
        .add_attribute(attributes::NUM_ENTRY_GATEWAYS, update.entry_gateways.to_string())
        .add_attribute(attributes::NUM_EXIT_GATEWAYS, update.exit_gateways.to_string())
}

/// The sizes after a division; what is not active stands by.
fn divided(current: &RewardedSetParams, update: &ActiveSetUpdate) -> Result<RewardedSetParams, ContractError> {
    let &ActiveSetUpdate { entry_gateways, exit_gateways, mixnodes } = update;
    let new = RewardedSetParams { entry_gateways, exit_gateways, mixnodes, standby: 0 };
    ensure_no_role_empty(&new)?;
    let rewarded_set_size = current.rewarded_set_size().ok_or(ContractError::InvalidRewardedSetSize)?;
    let standby = new
        .active_set_size()
        .and_then(|active| rewarded_set_size.checked_sub(active))
        .ok_or(ContractError::InvalidActiveSetSize { rewarded_set_size })?;
    Ok(RewardedSetParams { standby, ..new })
}

/// Changes the parameters of rewarding.
#[inline(never)]
pub(crate) fn update_rewarding_params(
    deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    update: IntervalRewardingParamsUpdate,
    force_immediately: bool,
) -> Result<Response, ContractError> {
    ADMIN.assert_admin(deps.as_ref(), &info.sender)?;
    if update == IntervalRewardingParamsUpdate::default() {
        return Err(ContractError::EmptyParamsChangeMsg);
    }
    // Checked when it is asked for: an update that turned out impossible at the end of the
    // interval would have nobody to tell.
    updated(deps.storage, &update)?;
    ensure_epoch_in_progress(deps.storage)?;
    let interval = INTERVAL.load(deps.storage)?;
    let now = env.block.time.seconds();
    if force_immediately || interval.is_interval_over(now) {
        let event = apply_rewarding_params_update(deps.storage, env.block.height, &update)?;
        return Ok(Response::new().add_event(event));
    }
    push_interval_event(deps.storage, env, PendingIntervalEventKind::UpdateRewardingParams { update })?;
    Ok(Response::new().add_event(
        Event::new(events::PENDING_REWARDING_PARAMS_UPDATE)
            .add_attribute(attributes::REWARDING_PARAMS_UPDATE, to_json_string(&update)?)
            .add_attribute(
                attributes::APPROXIMATE_TIME_LEFT_SECS,
                interval.seconds_until_interval_end(now).to_string(),
            ),
    ))
}

/// Changes the parameters of rewarding now.
pub(crate) fn apply_rewarding_params_update(
    storage: &mut dyn Storage,
    created_at: BlockHeight,
    update: &IntervalRewardingParamsUpdate,
) -> Result<Event, ContractError> {
    let params = updated(storage, update)?;
    REWARDING_PARAMS.save(storage, &params)?;
    Ok(Event::new(events::REWARDING_PARAMS_UPDATE)
        .add_attribute(attributes::CREATED_AT, created_at.to_string())
        .add_attribute(attributes::REWARDING_PARAMS_UPDATE, to_json_string(update)?)
        .add_attribute(attributes::UPDATED_REWARDING_PARAMS, to_json_string(&params.interval)?))
}

fn updated(storage: &dyn Storage, update: &IntervalRewardingParamsUpdate) -> Result<RewardingParams, ContractError> {
    // Only what is given: the supply grows by itself, and may have outgrown the limit.
    for amount in [update.reward_pool, update.staking_supply].into_iter().flatten() {
        ensure_existing(amount.to_uint_ceil())?;
    }
    if let Some(sizes) = &update.rewarded_set_params {
        ensure_valid_rewarded_set(sizes)?;
    }
    let epochs_in_interval = INTERVAL.load(storage)?.epochs_in_interval();
    let params = REWARDING_PARAMS.load(storage)?.updated(update, epochs_in_interval)?;
    ensure_computable(&params)?;
    Ok(params)
}

/// A new contract can reward its nodes with these parameters.
pub(crate) fn ensure_valid(params: &RewardingParams) -> Result<(), ContractError> {
    for amount in [params.interval.reward_pool, params.interval.staking_supply] {
        ensure_existing(amount.to_uint_ceil())?;
    }
    ensure_valid_rewarded_set(&params.rewarded_set)?;
    ensure_computable(params)
}

/// Nodes have a share of the saturation point and of the work. Whoever rewards computes both before an epoch can end, the
/// latter also for a set that is larger than the parameters say ([`RewardedSetParams::at_least`]).
fn ensure_computable(params: &RewardingParams) -> Result<(), ContractError> {
    if params.interval.stake_saturation_point == Decimal::zero() {
        return Err(ContractError::NoSaturationPoint);
    }
    let largest = RewardedSetParams { entry_gateways: u32::MAX, exit_gateways: 0, mixnodes: 0, standby: 0 };
    work_factors(params.interval.active_set_work_factor, &largest)?;
    Ok(())
}

/// Each kind of node is there, layers are equal, and the sizes can be summed.
fn ensure_valid_rewarded_set(sizes: &RewardedSetParams) -> Result<(), ContractError> {
    ensure_no_role_empty(sizes)?;
    if !sizes.mixnodes.is_multiple_of(3) {
        return Err(ContractError::UnevenLayerAssignment { mixnodes: sizes.mixnodes });
    }
    sizes.rewarded_set_size().map(|_| ()).ok_or(ContractError::InvalidRewardedSetSize)
}

fn ensure_no_role_empty(sizes: &RewardedSetParams) -> Result<(), ContractError> {
    if [sizes.entry_gateways, sizes.exit_gateways, sizes.mixnodes / 3].contains(&0) {
        return Err(ContractError::EmptyRoleAssignment);
    }
    Ok(())
}
