//! Settings, and what the admin does because members voted for it (`docs/protocol/quorum-contracts.md` §15.2).

use cosmwasm_std::{Deps, DepsMut, Env, MessageInfo, Response, SubMsg, Timestamp, to_json_string};
use nym_contracts_common::admin_actions::{ADMIN_ACTION_SECS, changed, changes_of, ensure_current};
use nym_contracts_common::handover::OFFERED_ADMIN;
use nym_contracts_common::quorum::{Proposed, propose, to_itself};

use crate::constants::{ADMIN_PROPOSAL_TITLE, MAX_RETRY_DELAY_SECS, MAX_STATE_SECS};
use crate::contract::execute;
use crate::dealers::ensure_member;
use crate::error::ContractError;
use crate::msg::{AdminAction, ExecuteMsg, matters};
use crate::state::{ADMIN, RULES, STATE, load_epoch, save_epoch};
use crate::types::{CeremonyRules, TimeConfiguration};

/// The number of the only reply that is asked for.
pub(crate) const PROPOSAL_REPLY: u64 = 1;

/// Changes how long the states last, from the next one on.
#[inline(never)]
pub(crate) fn update_times(
    deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    times: TimeConfiguration,
) -> Result<Response, ContractError> {
    ADMIN.assert_admin(deps.as_ref(), &info.sender)?;
    ensure_possible_times(&times)?;
    changed(deps.storage, matters::TIMES)?;
    let mut epoch = load_epoch(deps.storage)?;
    epoch.time_configuration = times;
    save_epoch(deps.storage, &epoch, env.block.height)?;
    Ok(Response::new().add_attribute("action", "update_time_configuration"))
}

/// Changes what a ceremony needs to go on, and when it is tried again.
#[inline(never)]
pub(crate) fn update_rules(
    deps: DepsMut,
    info: &MessageInfo,
    rules: &CeremonyRules,
) -> Result<Response, ContractError> {
    ADMIN.assert_admin(deps.as_ref(), &info.sender)?;
    ensure_possible_rules(rules)?;
    RULES.save(deps.storage, rules)?;
    changed(deps.storage, matters::RULES)?;
    Ok(Response::new().add_attribute("action", "update_ceremony_rules"))
}

/// Proposes what only the admin may do, when the admin is the multisig or is to become it.
#[inline(never)]
pub(crate) fn propose_admin_action(
    deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    action: AdminAction,
) -> Result<Response, ContractError> {
    ensure_member(deps.as_ref(), &info.sender)?;
    let multisig = STATE.load(deps.storage)?.multisig_addr;
    let acts = match action {
        AdminAction::AcceptAdmin {} => OFFERED_ADMIN.may_load(deps.storage)?,
        _ => ADMIN.get(deps.as_ref())?,
    };
    if acts.as_ref() != Some(&multisig) {
        return Err(ContractError::AdminIsNotTheMultisig);
    }
    ensure_possible_action(deps.as_ref(), &action)?;
    let description = to_json_string(&action)?;
    let changes = changes_of(deps.storage, action.matter())?;
    let until = env.block.time.plus_seconds(ADMIN_ACTION_SECS);
    let message = to_itself(env, &ExecuteMsg::CarryOutAdminAction { action, changes, until })?;
    let proposed = Proposed { title: ADMIN_PROPOSAL_TITLE, description, message, latest: None };
    Ok(Response::new().add_submessage(SubMsg::new(propose(&multisig, proposed)?)))
}

/// Refuses what nobody could carry out, and texts that everybody would have to read.
fn ensure_possible_action(deps: Deps, action: &AdminAction) -> Result<(), ContractError> {
    match action {
        AdminAction::UpdateAdmin { admin } | AdminAction::OfferAdmin { admin: Some(admin) } => {
            deps.api.addr_validate(admin)?;
            Ok(())
        }
        AdminAction::UpdateTimeConfiguration { time_configuration } => ensure_possible_times(time_configuration),
        AdminAction::UpdateCeremonyRules { ceremony_rules } => ensure_possible_rules(ceremony_rules),
        _ => Ok(()),
    }
}

/// Does what was voted for, as if the admin had sent it.
#[inline(never)]
pub(crate) fn carry_out_admin_action(
    deps: DepsMut,
    env: &Env,
    info: MessageInfo,
    action: AdminAction,
    changes: u64,
    until: Timestamp,
) -> Result<Response, ContractError> {
    ensure_current(deps.storage, env.block.time, action.matter(), changes, until)?;
    execute(deps, env.clone(), info, action.into())
}

/// A state that lasts no time would end before anybody can act; one that lasts too long would overflow the clock.
pub(crate) fn ensure_possible_times(times: &TimeConfiguration) -> Result<(), ContractError> {
    let all = [
        times.public_key_submission_time_secs,
        times.dealing_exchange_time_secs,
        times.verification_key_submission_time_secs,
        times.verification_key_validation_time_secs,
        times.verification_key_finalization_time_secs,
        times.in_progress_time_secs,
    ];
    match all.into_iter().find(|seconds| !(1..=MAX_STATE_SECS).contains(seconds)) {
        Some(seconds) => Err(ContractError::ImpossibleTime { seconds, maximum: MAX_STATE_SECS }),
        None => Ok(()),
    }
}

pub(crate) fn ensure_possible_rules(rules: &CeremonyRules) -> Result<(), ContractError> {
    if rules.minimum_dealers == 0 {
        return Err(ContractError::NoMinimumOfDealers);
    }
    if !(1..=MAX_RETRY_DELAY_SECS).contains(&rules.retry_delay_secs) {
        return Err(ContractError::ImpossibleTime { seconds: rules.retry_delay_secs, maximum: MAX_RETRY_DELAY_SECS });
    }
    Ok(())
}
