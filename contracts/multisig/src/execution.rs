//! When a proposal that has passed can be executed, and when it has lapsed (`docs/protocol/governance.md` §2).

use cosmwasm_schema::cw_serde;
use cosmwasm_std::{Addr, Deps, DepsMut, Env, Order, Response, StdResult, WasmMsg};
use cw_utils::Expiration;
use cw3::{Proposal, Status, Vote, Votes};
use cw3_flex_multisig::ContractError as StockError;
use nym_contracts_common::admin_actions::ADMIN_ACTION_SECS;
use nym_contracts_common::quorum::to_itself;

use crate::details::passes;
use crate::error::{GovernanceError, MultisigError};
use crate::msg::AnyExecuteMsg;
use crate::payouts;
use crate::state::{BALLOTS, CONFIG, Config, EXPIRY_SINCE, MIXNET, PASSED_AT, PROPOSALS, SCHEDULES, Schedule};

/// Turns a voting period that is given in blocks into time.
const USUAL_BLOCK_SECS: u64 = 5;
/// How long a proposal waits for exits after its delay. Anybody can complete them within a day, unless the mixnet contract has a
/// fault, and the proposal may be its repair.
const MAX_EXIT_WAIT_SECS: u64 = 3 * 86_400;
/// A proposal needs one block for each of these periods in its delay: half of what a chain with blocks of five seconds makes.
const SECS_PER_BLOCK: u64 = 10;
/// Of a longer delay, only so much counts for that. The proposal must still be executable in the week after it.
const MAX_COUNTED_DELAY_SECS: u64 = 3 * 86_400;
/// What the first epoch after a halt adds to the mixnet contract's uptime.
const UPTIME_ERROR_SECS: u64 = 3600;

#[cw_serde]
enum MixnetQuery {
    GetOldestExit {},
    GetUptime {},
}

#[cw_serde]
struct QueuedExit {
    requested_at: u64,
}

/// Refuses a proposal that cannot be executed now. Returns the message that has to follow its own.
#[inline(never)]
pub(crate) fn before_execution(deps: Deps, env: &Env, id: u64) -> Result<Option<WasmMsg>, GovernanceError> {
    let proposal = PROPOSALS.load(deps.storage, id)?;
    if proposal.current_status(&env.block) != Status::Passed {
        return Err(MultisigError::Stock(StockError::WrongExecuteStatus {}).into());
    }
    let (schedule, now) = (SCHEDULES.may_load(deps.storage, id)?, env.block.time.seconds());
    let (from, until) = window(deps, env, id, &proposal)?;
    if now < from {
        return Err(GovernanceError::TooEarly { from });
    }
    if now > until {
        return Err(GovernanceError::TooLate { until });
    }
    if !passes_today(deps, env, id, &proposal)? {
        return Err(GovernanceError::VotesOutdated);
    }
    let Some(Schedule { delay_secs, .. }) = schedule else { return Ok(None) };
    let waits_for_exits = delay_secs > 0 && now < from.saturating_add(MAX_EXIT_WAIT_SECS);
    if waits_for_exits && oldest_exit(deps)?.is_some_and(|exit| exit.requested_at <= from) {
        return Err(GovernanceError::ExitsWaiting);
    }
    ensure_chain_ran(deps, env, id, &proposal, delay_secs)?;
    Ok(Some(to_itself(env, &AnyExecuteMsg::EnsureGovernable {})?))
}

/// Rejects a passed proposal that is too old or has lost its votes, once no further votes can come. Members can return, so only
/// this stored status tells signers that they may release a payout's tickets. `None` for any other proposal.
#[inline(never)]
pub(crate) fn close_if_lapsed(deps: DepsMut, env: &Env, sender: &Addr, id: u64) -> StdResult<Option<Response>> {
    let proposal = PROPOSALS.load(deps.storage, id)?;
    if proposal.current_status(&env.block) != Status::Passed || !proposal.expires.is_expired(&env.block) {
        return Ok(None);
    }
    if !has_lapsed(deps.as_ref(), env, id, &proposal)? {
        return Ok(None);
    }
    PROPOSALS.save(deps.storage, id, &Proposal { status: Status::Rejected, ..proposal })?;
    payouts::dequeue(deps.storage, id)?;
    let response = Response::new().add_attribute("action", "close").add_attribute("sender", sender);
    Ok(Some(response.add_attribute("proposal_id", id.to_string())))
}

/// Whether a passed proposal has lost its votes or is too old.
#[inline(never)]
pub(crate) fn has_lapsed(deps: Deps, env: &Env, id: u64, proposal: &Proposal) -> StdResult<bool> {
    Ok(!passes_today(deps, env, id, proposal)? || env.block.time.seconds() > window(deps, env, id, proposal)?.1)
}

/// The first and the last second in which a passed proposal can be executed.
#[inline(never)]
fn window(deps: Deps, env: &Env, id: u64, proposal: &Proposal) -> StdResult<(u64, u64)> {
    let now = env.block.time.seconds();
    let end_of_vote = match proposal.expires {
        Expiration::AtTime(end) => end.seconds(),
        Expiration::AtHeight(end) => now.saturating_sub(env.block.height.saturating_sub(end) * USUAL_BLOCK_SECS),
        Expiration::Never {} => now,
    };
    let (from, counted_from) = match SCHEDULES.may_load(deps.storage, id)? {
        Some(Schedule { delay_secs, passed_at, .. }) => {
            // With a quorum threshold, a proposal can pass by the end of its voting period.
            let from = passed_at.unwrap_or(end_of_vote).saturating_add(delay_secs);
            (from, from)
        }
        None => (0, end_of_vote.max(EXPIRY_SINCE.load(deps.storage)?)),
    };
    // The query costs gas, so it is made only where it can matter.
    let is_old = now > counted_from.saturating_add(ADMIN_ACTION_SECS);
    let held_until = if is_old { payouts::held_until(deps, id)? } else { None };
    Ok((from, counted_from.max(held_until.unwrap_or(0)).saturating_add(ADMIN_ACTION_SECS)))
}

/// Votes count by the weights at the proposal's start, so members who were removed since could otherwise still decide. cw3 would
/// lower the threshold by each abstention.
#[inline(never)]
fn passes_today(deps: Deps, env: &Env, id: u64, proposal: &Proposal) -> StdResult<bool> {
    let Config { group_addr: group, threshold, .. } = CONFIG.load(deps.storage)?;
    let mut votes = Votes::yes(0);
    for ballot in BALLOTS.prefix(id).range(deps.storage, None, None, Order::Ascending) {
        let (voter, ballot): (Addr, _) = ballot?;
        if ballot.vote != Vote::Abstain && ballot.weight > 0 {
            votes.add_vote(ballot.vote, group.is_voting_member(&deps.querier, &voter, None)?.unwrap_or(0));
        }
    }
    let total_weight = group.total_weight(&deps.querier)?;
    Ok(passes(proposal, votes, threshold, total_weight, &env.block))
}

/// Stakers cannot leave while the chain is halted, so it must have run for half of the delay. Either epochs or blocks show that:
/// epochs alone would let a fault in the mixnet contract block its own repair, and blocks alone would end governance on a slow chain.
#[inline(never)]
fn ensure_chain_ran(
    deps: Deps,
    env: &Env,
    id: u64,
    proposal: &Proposal,
    delay_secs: u64,
) -> Result<(), GovernanceError> {
    let (height, before) = PASSED_AT.may_load(deps.storage, id)?.unwrap_or((proposal.start_height, None));
    let delay_secs = delay_secs.min(MAX_COUNTED_DELAY_SECS);
    let blocks = (height + delay_secs / SECS_PER_BLOCK).saturating_sub(env.block.height);
    if blocks == 0
        || !MIXNET.exists(deps.storage)
        || before
            .zip(uptime(deps)?)
            .is_some_and(|(before, now)| now.saturating_sub(before) >= delay_secs / 2 + UPTIME_ERROR_SECS)
    {
        return Ok(());
    }
    Err(GovernanceError::ChainHalted { blocks })
}

pub(crate) fn uptime(deps: Deps) -> StdResult<Option<u64>> {
    let Some(mixnet) = MIXNET.may_load(deps.storage)? else { return Ok(None) };
    Ok(deps.querier.query_wasm_smart(mixnet, &MixnetQuery::GetUptime {}).ok())
}

/// A mixnet contract that does not answer has older code or a fault, and the proposal may be its migration.
#[inline(never)]
fn oldest_exit(deps: Deps) -> StdResult<Option<QueuedExit>> {
    let Some(mixnet) = MIXNET.may_load(deps.storage)? else { return Ok(None) };
    Ok(deps.querier.query_wasm_smart(mixnet, &MixnetQuery::GetOldestExit {}).unwrap_or(None))
}
