//! Several rewarders, which take turns (`docs/protocol/epochs.md` §1).
//!
//! The contract enforces the order: if whoever came first could begin, one hostile rewarder would turn every epoch. And
//! progress does not lengthen a term: otherwise one reward a minute would hold an epoch for hours.

use cosmwasm_std::{Addr, Deps, DepsMut, Env, Event, MessageInfo, Response, StdResult, Storage, to_json_string};
use serde::{Deserialize, Serialize};

use crate::error::ContractError;
use crate::events::{self, attributes};
use crate::rewards::{fix_funding, funded_params, note_work_due};
use crate::state::{
    ADMIN, EPOCH_STATUS, HOLDER, INTERVAL, LAST_TURNED_AT, REWARDERS, REWARDING_PARAMS, STATE, WORK_DUE,
};
use crate::types::{EpochId, EpochRecord, EpochState, EpochStatus, EpochTransition, Holder, Rewarders, Role, Turn};
use crate::{approvals, epochs};

/// Seconds of the longest stagger and of the longest term.
const LONGEST_WAIT: u64 = 3600;
/// Members in the longest page of a cw4 group.
const PAGE: usize = 30;
/// Pages of a group that are read; members beyond them are no rewarders.
const MOST_PAGES: usize = 10;

/// Says who the rewarders are.
#[inline(never)]
pub(crate) fn update_rewarders(
    deps: DepsMut,
    info: &MessageInfo,
    rewarders: &Rewarders,
) -> Result<Response, ContractError> {
    ADMIN.assert_admin(deps.as_ref(), &info.sender)?;
    if ![rewarders.stagger_secs, rewarders.term_secs].iter().all(|wait| (1..=LONGEST_WAIT).contains(wait)) {
        return Err(ContractError::WaitOutOfRange);
    }
    // An address that is no group would end all epochs.
    accounts(deps.as_ref(), rewarders)?;
    REWARDERS.save(deps.storage, rewarders)?;
    let event = Event::new(events::REWARDERS_UPDATE).add_attribute(attributes::REWARDERS, to_json_string(rewarders)?);
    Ok(Response::new().add_event(event))
}

/// Begins the transition, or takes it over.
#[inline(never)]
pub(crate) fn take_epoch_transition(
    deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    epoch: EpochId,
    sheet: String,
) -> Result<Response, ContractError> {
    let standing = transition(deps.as_ref(), env)?;
    ensure_turn(&standing, &info.sender, epoch, &sheet)?;
    if approvals::are_required(deps.storage, env)? {
        return Err(ContractError::ApprovalsRequired);
    }
    let holder = Holder { rewarder: info.sender.clone(), since: standing.now, height: standing.height, sheet };
    hold(deps, env, &standing, holder, info.sender.clone())
}

/// The sender's turn, if it is a rewarder.
pub(crate) fn turn_of<'a>(standing: &'a EpochTransition, sender: &Addr) -> Result<&'a Turn, ContractError> {
    standing.turns.iter().find(|turn| turn.rewarder == *sender).ok_or(ContractError::NoRewarder)
}

/// The sender may name its reward inputs now.
#[inline(never)]
pub(crate) fn ensure_turn(
    standing: &EpochTransition,
    sender: &Addr,
    epoch: EpochId,
    sheet: &str,
) -> Result<(), ContractError> {
    let turn = turn_of(standing, sender)?;
    if epoch != standing.epoch {
        return Err(ContractError::OtherEpoch { current: standing.epoch });
    }
    if standing.now < turn.from {
        return Err(ContractError::OutOfTurn { from: turn.from });
    }
    if sheet.len() != 64 || !sheet.bytes().all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f')) {
        return Err(ContractError::MalformedSheetHash);
    }
    Ok(())
}

/// Begins or continues the transition by the holder's reward inputs. Only `being_advanced_by` may send its steps.
#[inline(never)]
pub(crate) fn hold(
    mut deps: DepsMut,
    env: &Env,
    standing: &EpochTransition,
    holder: Holder,
    being_advanced_by: Addr,
) -> Result<Response, ContractError> {
    let mut response = Response::new();
    let state = match standing.state {
        EpochState::InProgress => epochs::begin(deps.storage, standing.epoch, &mut response)?,
        // All roles come from one rewarder: lists that another has left behind could keep its own from fitting.
        EpochState::RoleAssignment { .. } => EpochState::RoleAssignment { next: Role::first() },
        state => state,
    };
    if let EpochState::Rewarding { last_rewarded, .. } = state
        && being_advanced_by != env.contract.address
        && !WORK_DUE.has(deps.storage, last_rewarded)
    {
        let params = REWARDING_PARAMS.load(deps.storage)?;
        note_work_due(deps.storage, &params, last_rewarded)?;
    }
    EPOCH_STATUS.save(deps.storage, &EpochStatus { being_advanced_by, state })?;
    HOLDER.save(deps.storage, &holder)?;
    // A transition that went on without approvals has paid nothing, and its epoch stays unpaid.
    if matches!(standing.state, EpochState::InProgress | EpochState::Rewarding { .. }) {
        fix_funding(deps.branch(), env)?;
    }
    Ok(response.add_event(record_term(deps.as_ref(), env, holder)?))
}

/// The event that reports who sends the following steps, and the parameters that their rewards are computed with.
#[inline(never)]
pub(crate) fn record_term(deps: Deps, env: &Env, holder: Holder) -> StdResult<Event> {
    let (interval, params) = (INTERVAL.load(deps.storage)?, funded_params(deps, env)?);
    let epochs_in_interval = interval.epochs_in_interval();
    record(interval.current_epoch_absolute_id(), &EpochRecord::Taken { holder, params, epochs_in_interval })
}

/// Who turns the epoch, since when, how far it has come, and who may follow.
#[inline(never)]
pub(crate) fn transition(deps: Deps, env: &Env) -> StdResult<EpochTransition> {
    let (interval, rewarders) = (INTERVAL.load(deps.storage)?, settings(deps.storage)?);
    let (epoch, holder) = (interval.current_epoch_absolute_id(), HOLDER.may_load(deps.storage)?);
    let epoch_end = u64::try_from(interval.epoch_end_unix()).unwrap_or(0);
    let accounts = accounts(deps, &rewarders)?;
    let (first, start) = match &holder {
        // The one after the holder comes first, so that two accomplices cannot pass the transition back and forth.
        Some(holder) => {
            (accounts.iter().filter(|account| **account <= holder.rewarder).count(), holder.since + rewarders.term_secs)
        }
        // Counted from the last transition where that was late, so that late epochs keep the order.
        None => {
            (usize::try_from(epoch).unwrap_or(0), epoch_end.max(LAST_TURNED_AT.may_load(deps.storage)?.unwrap_or(0)))
        }
    };
    let order = accounts.iter().cycle().skip(first % accounts.len()).take(accounts.len());
    let turn = |(rank, rewarder): (u64, &Addr)| Turn {
        rewarder: rewarder.clone(),
        from: start + rank * rewarders.stagger_secs,
    };
    Ok(EpochTransition {
        height: env.block.height,
        now: env.block.time.seconds(),
        epoch,
        epoch_end,
        state: EPOCH_STATUS.load(deps.storage)?.state,
        holder,
        turns: (0..).zip(order).map(turn).collect(),
    })
}

/// What the admin has set.
pub(crate) fn settings(storage: &dyn Storage) -> StdResult<Rewarders> {
    Ok(REWARDERS.may_load(storage)?.unwrap_or_default())
}

/// The event that reports a step of the transition out of `epoch`.
pub(crate) fn record(epoch: EpochId, step: &EpochRecord) -> StdResult<Event> {
    Ok(Event::new(events::epoch_record(epoch)).add_attribute(attributes::RECORD, to_json_string(step)?))
}

#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
enum GroupQuery {
    ListMembers { start_after: Option<Addr>, limit: usize },
}

#[derive(Deserialize)]
struct Members {
    members: Vec<Member>,
}

#[derive(Deserialize)]
struct Member {
    addr: Addr,
    weight: u64,
}

/// The rewarders by ascending address: at least one.
#[inline(never)]
fn accounts(deps: Deps, rewarders: &Rewarders) -> StdResult<Vec<Addr>> {
    let (mut accounts, mut start_after) = (Vec::new(), None);
    for _ in 0..MOST_PAGES {
        let Some(group) = &rewarders.group else { break };
        let question = GroupQuery::ListMembers { start_after, limit: PAGE };
        let Members { members } = deps.querier.query_wasm_smart(group, &question)?;
        start_after = members.get(PAGE - 1).map(|last| last.addr.clone());
        accounts.extend(members.into_iter().filter(|member| member.weight > 0).map(|member| member.addr));
        if start_after.is_none() {
            break;
        }
    }
    if accounts.is_empty() {
        accounts.push(STATE.load(deps.storage)?.rewarding_validator_address);
    }
    Ok(accounts)
}
