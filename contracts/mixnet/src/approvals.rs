//! Rewards and roles that a threshold of the rewarders has approved (`docs/protocol/epochs.md` §2).
//!
//! The contract names itself as the account that advances such a transition and calls the usual handlers, so nobody else can.
//! The seed of the draw is the block that approved the rewards, and nothing that a member does afterwards changes it.

use cosmwasm_std::{
    Addr, Binary, Deps, DepsMut, Env, Event, HexBinary, MessageInfo, Response, StdResult, Storage, from_json,
    to_json_vec,
};

use crate::directory::{DESCRIPTION_PROPOSALS_KEY, DescriptionProposal};
use crate::error::ContractError;
use crate::events::{self, attributes};
use crate::msg::{EpochApprovals, EpochProposal};
use crate::queue::ensure_epoch_in_progress;
use crate::state::{
    ADMIN, APPROVALS_REQUIRED, EPOCH_STATUS, INTERVAL, PROPOSALS, REWARDING_PARAMS, ROLE_APPROVALS, ROLES_DUE_SINCE,
    UNPAID_EPOCHS,
};
use crate::types::{
    EpochId, EpochState, EpochStatus, EpochTransition, Holder, NodeId, NodeRewardingParameters, Performance, Role,
    RoleAssignment,
};
use crate::{directory, epochs, rewarders, rewards, roles};

/// Unpaid epochs that are made up for. Stake that arrives meanwhile shares in all of them, so the number has a limit.
const MOST_UNPAID_EPOCHS: u32 = 168;
/// Bytes of a score table: two for each of 30,000 nodes.
const LONGEST_SCORES: usize = 60_000;
/// Lists of descriptions that one rewarder may propose in an epoch. The second is for nodes that appear after the first.
const MAX_DESCRIPTION_PROPOSALS: usize = 2;

/// Carries out `require_epoch_approvals`.
#[inline(never)]
pub(crate) fn update_requirement(deps: DepsMut, info: &MessageInfo, required: bool) -> Result<Response, ContractError> {
    ADMIN.assert_admin(deps.as_ref(), &info.sender)?;
    ensure_epoch_in_progress(deps.storage)?;
    require(deps.storage, required)?;
    Ok(Response::new())
}

/// Switches approvals on or off.
pub(crate) fn require(storage: &mut dyn Storage, required: bool) -> StdResult<()> {
    if required {
        return APPROVALS_REQUIRED.save(storage, &1);
    }
    APPROVALS_REQUIRED.remove(storage);
    Ok(())
}

/// Whether the end of this epoch needs approvals. A transition that began without them also ends without.
pub(crate) fn are_required(storage: &dyn Storage, env: &Env) -> StdResult<bool> {
    let status = EPOCH_STATUS.load(storage)?;
    let applies = status.state == EpochState::InProgress || status.being_advanced_by == env.contract.address;
    Ok(applies && APPROVALS_REQUIRED.exists(storage) && rewarders::settings(storage)?.group.is_some())
}

/// Answers `get_epoch_approvals`.
#[inline(never)]
pub(crate) fn query(deps: Deps, env: &Env) -> StdResult<EpochApprovals> {
    let transition = rewarders::transition(deps, env)?;
    let mut proposals = Vec::new();
    for turn in &transition.turns {
        proposals.extend(proposal_of(deps.storage, &turn.rewarder, transition.epoch)?);
    }
    Ok(EpochApprovals {
        required: are_required(deps.storage, env)?,
        threshold: threshold(&transition),
        deadline: deadline(deps.storage, &transition)?,
        unpaid_epochs: unpaid_epochs(deps.storage)?,
        proposals,
    })
}

/// Epochs whose rewards are paid together with those of the current one.
pub(crate) fn unpaid_epochs(storage: &dyn Storage) -> StdResult<u32> {
    Ok(UNPAID_EPOCHS.may_load(storage)?.unwrap_or(0))
}

#[inline(never)]
pub(crate) fn propose(deps: DepsMut, env: &Env, proposal: EpochProposal) -> Result<Response, ContractError> {
    let (transition, proposer) = (current(deps.as_ref(), env, proposal.epoch)?, proposal.proposer.clone());
    rewarders::ensure_turn(&transition, &proposer, proposal.epoch, &proposal.sheet)?;
    if proposal_of(deps.storage, &proposer, proposal.epoch)?.is_some() {
        return Err(ContractError::SecondEpochProposal);
    }
    let due = rewards::work_due(deps.storage, &REWARDING_PARAMS.load(deps.storage)?, 0)?;
    if proposal.performances.len() != due.len() || proposal.performances.iter().any(|percent| *percent > 100) {
        return Err(ContractError::MalformedPerformances);
    }
    approve(deps, env, &transition, proposal, &proposer)
}

#[inline(never)]
pub(crate) fn approve_epoch(
    deps: DepsMut,
    env: &Env,
    sender: &Addr,
    epoch: EpochId,
    proposer: &Addr,
) -> Result<Response, ContractError> {
    let transition = current(deps.as_ref(), env, epoch)?;
    let proposal = proposal_of(deps.storage, proposer, epoch)?.ok_or(ContractError::NoEpochProposal)?;
    approve(deps, env, &transition, proposal, sender)
}

#[inline(never)]
fn approve(
    deps: DepsMut,
    env: &Env,
    transition: &EpochTransition,
    mut proposal: EpochProposal,
    sender: &Addr,
) -> Result<Response, ContractError> {
    rewarders::turn_of(transition, sender)?;
    ensure_epoch_in_progress(deps.storage)?;
    if !proposal.approvals.contains(sender) {
        proposal.approvals.push(sender.clone());
    }
    PROPOSALS.save(deps.storage, proposal.proposer.clone(), &proposal)?;
    if !has_threshold(transition, &|rewarder| proposal.approvals.contains(rewarder)) {
        return Ok(Response::new());
    }
    let EpochProposal { proposer: rewarder, sheet, .. } = proposal;
    let holder = Holder { rewarder, since: transition.now, height: transition.height, sheet };
    rewarders::hold(deps, env, transition, holder, env.contract.address.clone())
}

#[inline(never)]
pub(crate) fn approve_roles(
    mut deps: DepsMut,
    env: &Env,
    info: &MessageInfo,
    epoch: EpochId,
    roles: Vec<RoleAssignment>,
    scores: &Binary,
) -> Result<Response, ContractError> {
    let transition = current(deps.as_ref(), env, epoch)?;
    rewarders::turn_of(&transition, &info.sender)?;
    if !matches!(transition.state, EpochState::RoleAssignment { .. }) || transition.holder.is_none() {
        return Err(ContractError::EpochNotInRoleAssignmentState { state: transition.state });
    }
    if !roles.iter().map(|assignment| assignment.role).eq(Role::IN_ORDER_OF_ASSIGNMENT) || scores.len() > LONGEST_SCORES
    {
        return Err(ContractError::MalformedRoleApproval);
    }
    let approval = [epoch.to_be_bytes().as_slice(), &directory::roles_digest(&roles, scores)].concat();
    deps.storage.set(&ROLE_APPROVALS.key(info.sender.clone()), &approval);
    let agrees = |rewarder: &Addr| deps.storage.get(&ROLE_APPROVALS.key(rewarder.clone())).as_ref() == Some(&approval);
    let mut response = Response::new();
    if has_threshold(&transition, &agrees) {
        directory::save_scores(deps.storage, scores);
        for assignment in roles {
            response.events.extend(roles::assign_roles(deps.branch(), env, &itself(env), assignment)?.events);
        }
    }
    Ok(response)
}

#[inline(never)]
pub(crate) fn approve_descriptions(
    deps: DepsMut,
    env: &Env,
    sender: &Addr,
    epoch: EpochId,
    hash: HexBinary,
) -> Result<Response, ContractError> {
    let transition = current(deps.as_ref(), env, epoch)?;
    rewarders::turn_of(&transition, sender)?;
    let stored = deps.storage.get(DESCRIPTION_PROPOSALS_KEY);
    let mut proposals: Vec<DescriptionProposal> = stored.map(from_json).transpose()?.unwrap_or_default();
    let index = proposals.iter().position(|proposal| proposal.hash == hash).unwrap_or(proposals.len());
    if index == proposals.len() {
        let own = proposals.iter().filter(|proposal| proposal.approvals.first() == Some(sender)).count();
        if hash.len() != size_of::<directory::Hash>() || own >= MAX_DESCRIPTION_PROPOSALS {
            return Err(ContractError::InvalidDescriptionProposal);
        }
        proposals.push(DescriptionProposal { hash, approvals: Vec::new() });
    }
    let DescriptionProposal { hash, approvals } = &mut proposals[index];
    // Only the deciding approval counts, so one member cannot bring back a list that was replaced.
    let was_approved = has_threshold(&transition, &|rewarder| approvals.contains(rewarder));
    if !approvals.contains(sender) {
        approvals.push(sender.clone());
    }
    if !was_approved && has_threshold(&transition, &|rewarder| approvals.contains(rewarder)) {
        deps.storage.set(directory::NEXT_DESCRIPTIONS_KEY, hash);
    }
    deps.storage.set(DESCRIPTION_PROPOSALS_KEY, &to_json_vec(&proposals)?);
    Ok(Response::new())
}

#[inline(never)]
pub(crate) fn advance(mut deps: DepsMut, env: &Env, epoch: EpochId, limit: u32) -> Result<Response, ContractError> {
    let transition = current(deps.as_ref(), env, epoch)?;
    match (transition.state, &transition.holder) {
        (EpochState::Rewarding { last_rewarded, .. }, Some(holder)) => pay(deps, env, holder, last_rewarded, limit),
        (EpochState::ReconcilingEvents, _) => {
            ROLES_DUE_SINCE.save(deps.storage, &transition.now)?;
            epochs::reconcile_epoch_events(deps.branch(), env, &itself(env), Some(limit))
        }
        _ if transition.now < deadline(deps.storage, &transition)? => Err(ContractError::ApprovalsStillOpen),
        (EpochState::InProgress, _) => {
            let unpaid = unpaid_epochs(deps.storage)?.saturating_add(1).min(MOST_UNPAID_EPOCHS);
            UNPAID_EPOCHS.save(deps.storage, &unpaid)?;
            let (being_advanced_by, mut response) = (env.contract.address.clone(), Response::new());
            epochs::begin(deps.storage, epoch, &mut response)?;
            EPOCH_STATUS
                .save(deps.storage, &EpochStatus { being_advanced_by, state: EpochState::ReconcilingEvents })?;
            Ok(response)
        }
        _ => {
            let kept = Event::new(events::epoch_record(epoch)).add_attribute(attributes::ROLES_KEPT, "true");
            let mut response = Response::new().add_event(kept);
            response.events.extend(roles::keep(deps.storage, env, epoch)?);
            Ok(response)
        }
    }
}

/// Pays at most `limit` nodes above `after` by the approved proposal.
#[inline(never)]
fn pay(mut deps: DepsMut, env: &Env, holder: &Holder, after: NodeId, limit: u32) -> Result<Response, ContractError> {
    let epoch = INTERVAL.load(deps.storage)?.current_epoch_absolute_id();
    let approved = proposal_of(deps.storage, &holder.rewarder, epoch)?.map(|proposal| proposal.performances);
    let approved = approved.ok_or(ContractError::ApprovedProposalMissing)?;
    let due = rewards::work_due(deps.storage, &REWARDING_PARAMS.load(deps.storage)?, 0)?;
    let left = due.into_iter().zip(approved.iter()).filter(|((node_id, _), _)| *node_id > after);
    let mut response = Response::new();
    for ((node_id, work_factor), percent) in left.take(usize::try_from(limit).unwrap_or(usize::MAX)) {
        let performance = Performance::from_percentage_value((*percent).into()).unwrap_or(Performance::hundred());
        let params = NodeRewardingParameters { performance, work_factor };
        response.events.extend(rewards::reward_node(deps.branch(), env, &itself(env), node_id, params)?.events);
    }
    Ok(response)
}

/// The transition out of `epoch`, if that is the current one and needs approvals.
#[inline(never)]
fn current(deps: Deps, env: &Env, epoch: EpochId) -> Result<EpochTransition, ContractError> {
    let transition = rewarders::transition(deps, env)?;
    if epoch != transition.epoch {
        return Err(ContractError::OtherEpoch { current: transition.epoch });
    }
    if !are_required(deps.storage, env)? {
        return Err(ContractError::ApprovalsNotRequired);
    }
    Ok(transition)
}

fn proposal_of(storage: &dyn Storage, proposer: &Addr, epoch: EpochId) -> StdResult<Option<EpochProposal>> {
    Ok(PROPOSALS.may_load(storage, proposer.clone())?.filter(|proposal| proposal.epoch == epoch))
}

fn threshold(transition: &EpochTransition) -> u32 {
    u32::try_from((2 * transition.turns.len()).div_ceil(3)).unwrap_or(u32::MAX)
}

/// Only those count who are still rewarders.
fn has_threshold(transition: &EpochTransition, approves: &dyn Fn(&Addr) -> bool) -> bool {
    let approvals = transition.turns.iter().filter(|turn| approves(&turn.rewarder)).count();
    u32::try_from(approvals).unwrap_or(u32::MAX) >= threshold(transition)
}

/// One turn for every rewarder and one term, from the time at which approvals became due.
fn deadline(storage: &dyn Storage, transition: &EpochTransition) -> StdResult<u64> {
    let since = match (transition.state, &transition.holder) {
        (EpochState::InProgress, _) => transition.turns.first().map_or(0, |turn| turn.from),
        (EpochState::RoleAssignment { .. }, Some(_)) => ROLES_DUE_SINCE.may_load(storage)?.unwrap_or(0),
        _ => return Ok(0),
    };
    let waits = rewarders::settings(storage)?;
    Ok(since + transition.turns.len() as u64 * waits.stagger_secs + waits.term_secs)
}

fn itself(env: &Env) -> MessageInfo {
    MessageInfo { sender: env.contract.address.clone(), funds: Vec::new() }
}
