//! The index of pending governance proposals, and the queries that read it (`docs/protocol/governance.md` §6).
//!
//! A proposal expires without a transaction, so the index is ordered by the last second in which each is pending, and a query starts
//! at the present.

use cosmwasm_std::{Addr, BlockInfo, Deps, Order, StdError, StdResult, Storage, Timestamp};
use cw_storage_plus::Bound;
use cw3::{Proposal, Status};
use cw4::Member;
use nym_contracts_common::admin_actions::ADMIN_ACTION_SECS;
use nym_contracts_common::quorum::is_alive;

use crate::constants::MAX_LEADING_PER_PROPOSER;
use crate::details::{PendingProposalsResponse, ProposalDetails, VoteCount, end_of_vote, is_old};
use crate::state::{
    BALLOTS, CANCELLED, CONFIG, Config, INDEXED_FROM, PENDING, PLACES, PROPOSALS, Place, SCHEDULES, Schedule,
};

/// The sections of the index, in their order. One member can fill only the last.
const PASSED_WITH_DELAY: u8 = 0;
const PASSED: u8 = 1;
const OPEN: u8 = 2;
const SURPLUS: u8 = 3;

/// The proposals of a page, and its queries for past members. Together they fit into the 3 million gas that nodes allow by default.
const MAX_PAGE: u32 = 20;
const MAX_MEMBER_QUERIES: usize = 20;
/// The most that cw4 lists at once.
const MEMBERS_PAGE: u32 = 30;
/// The proposals of earlier code that one message indexes.
const MAX_INDEXED: usize = 300;

/// Gives a governance proposal the place that it now has, if any.
#[inline(never)]
pub(crate) fn update(storage: &mut dyn Storage, block: &BlockInfo, id: u64) -> StdResult<()> {
    let Some(schedule) = SCHEDULES.may_load(storage, id)? else { return Ok(()) };
    let proposal = PROPOSALS.load(storage, id)?;
    place(storage, block, id, &proposal, schedule)
}

/// Indexes proposals of earlier code, the latest first, and goes on where the last call has stopped.
#[inline(never)]
pub(crate) fn index_earlier(storage: &mut dyn Storage, block: &BlockInfo) -> StdResult<()> {
    for _ in 0..MAX_INDEXED {
        let Some((id, proposal, schedule)) = next_unindexed(storage, block)? else {
            return INDEXED_FROM.save(storage, &0);
        };
        place(storage, block, id, &proposal, schedule)?;
        INDEXED_FROM.save(storage, &id)?;
    }
    Ok(())
}

#[inline(never)]
pub(crate) fn page(
    deps: Deps,
    block: &BlockInfo,
    start_after: Option<Place>,
    limit: Option<u32>,
    with_votes: bool,
) -> StdResult<PendingProposalsResponse> {
    if next_unindexed(deps.storage, block)?.is_some() {
        return Err(StdError::generic_err(
            "proposals from before the migration may be pending, and are not indexed yet: anybody can send 'index_proposals'",
        ));
    }
    let limit = limit.unwrap_or(MAX_PAGE).clamp(1, MAX_PAGE) as usize;
    let places = (PASSED_WITH_DELAY..=SURPLUS).flat_map(|section| entries(deps.storage, block, section, start_after));
    let places = places.take(limit + 1).collect::<StdResult<Vec<_>>>()?;
    let group = (with_votes && !places.is_empty()).then(|| Group::load(deps)).transpose()?;

    let mut page = PendingProposalsResponse { proposals: Vec::new(), start_next_after: None, height: block.height };
    let mut member_queries = 0;
    for (index, &(place @ (_, _, id), _)) in places.iter().enumerate() {
        if index == limit {
            return Ok(page);
        }
        let stored = PROPOSALS.load(deps.storage, id)?;
        let mut details = ProposalDetails::new(id, &stored, SCHEDULES.may_load(deps.storage, id)?, None, block);
        if let Some(group) = &group {
            let count = group.count(deps, block, id, &stored)?;
            member_queries += count.can_vote.len();
            if index > 0 && member_queries > MAX_MEMBER_QUERIES {
                return Ok(page);
            }
            details.votes = Some(group.without_newcomers(deps, count, &stored)?);
        }
        // The index knows the end of a vote only to the second, and not at all if it is a height.
        page.proposals.extend(details.state.is_pending().then_some(details));
        page.start_next_after = Some(place);
    }
    Ok(PendingProposalsResponse { start_next_after: None, ..page })
}

#[inline(never)]
pub(crate) fn details(deps: Deps, block: &BlockInfo, id: u64, with_votes: bool) -> StdResult<ProposalDetails> {
    let stored = PROPOSALS.load(deps.storage, id)?;
    let schedule = SCHEDULES.may_load(deps.storage, id)?;
    let mut details = ProposalDetails::new(id, &stored, schedule, CANCELLED.may_load(deps.storage, id)?, block);
    if with_votes {
        let group = Group::load(deps)?;
        details.votes = Some(group.without_newcomers(deps, group.count(deps, block, id, &stored)?, &stored)?);
    }
    Ok(details)
}

/// Today's members and threshold.
struct Group {
    config: Config,
    members: Vec<Member>,
}

impl Group {
    fn load(deps: Deps) -> StdResult<Self> {
        let config = CONFIG.load(deps.storage)?;
        let mut members: Vec<Member> = Vec::new();
        loop {
            let last = members.last().map(|member| member.addr.clone());
            let page = config.group_addr.list_members(&deps.querier, last, Some(MEMBERS_PAGE))?;
            let is_last = page.len() < MEMBERS_PAGE as usize;
            members.extend(page);
            if is_last {
                return Ok(Self { config, members });
            }
        }
    }

    fn count(&self, deps: Deps, block: &BlockInfo, id: u64, stored: &Proposal) -> StdResult<VoteCount> {
        let mut ballots = Vec::new();
        for ballot in BALLOTS.prefix(id).range(deps.storage, None, None, Order::Ascending) {
            let (voter, ballot): (Addr, _) = ballot?;
            ballots.push((voter.into_string(), ballot));
        }
        Ok(VoteCount::new(stored, &ballots, &self.members, &self.config.threshold, block))
    }

    fn without_newcomers(&self, deps: Deps, mut count: VoteCount, stored: &Proposal) -> StdResult<VoteCount> {
        for member in std::mem::take(&mut count.can_vote) {
            let weight = self.config.group_addr.member_at_height(&deps.querier, &member, Some(stored.start_height))?;
            count.can_vote.extend((weight.unwrap_or(0) > 0).then_some(member));
        }
        Ok(count)
    }
}

fn place(
    storage: &mut dyn Storage,
    block: &BlockInfo,
    id: u64,
    proposal: &Proposal,
    schedule: Schedule,
) -> StdResult<()> {
    let before = PLACES.may_load(storage, id)?;
    if let Some(before) = before {
        PENDING.remove(storage, before);
        PLACES.remove(storage, id);
    }
    let now = block.time.seconds();
    // Only an admin's action can have a vote that ends at a height, and its contract refuses it after this time.
    let voting_ends = end_of_vote(proposal).unwrap_or(now + ADMIN_ACTION_SECS);
    let after_vote = BlockInfo { height: u64::MAX, time: Timestamp::from_nanos(u64::MAX), chain_id: String::new() };
    let passed_at =
        schedule.passed_at.or((proposal.current_status(&after_vote) == Status::Passed).then_some(voting_ends));
    let window = Schedule { passed_at, ..schedule }.window();
    let until = window.map_or(voting_ends, |(_, until)| until);
    if !is_alive(proposal.status) || until < now {
        return Ok(());
    }
    let section = match (window, before) {
        (Some(_), _) if schedule.delay_secs > 0 => PASSED_WITH_DELAY,
        (Some(_), _) => PASSED,
        (None, Some((OPEN, ..))) => OPEN,
        (None, _) => {
            let is_own =
                |entry: &StdResult<(Place, Addr)>| entry.as_ref().is_ok_and(|(_, by)| *by == proposal.proposer);
            if entries(storage, block, OPEN, None).filter(is_own).count() < MAX_LEADING_PER_PROPOSER {
                OPEN
            } else {
                SURPLUS
            }
        }
    };
    PENDING.save(storage, (section, until, id), &proposal.proposer)?;
    PLACES.save(storage, id, &(section, until, id))
}

/// The entries of a section whose time is not over, after a place.
fn entries<'a>(
    storage: &'a dyn Storage,
    block: &BlockInfo,
    section: u8,
    after: Option<Place>,
) -> impl Iterator<Item = StdResult<(Place, Addr)>> + use<'a> {
    // No proposal has the number 0.
    let start = (section, block.time.seconds(), 0).max(after.unwrap_or_default());
    let end = (section + 1, 0, 0);
    let range = || PENDING.range(storage, Some(Bound::exclusive(start)), Some(Bound::exclusive(end)), Order::Ascending);
    (start < end).then(range).into_iter().flatten()
}

/// The latest governance proposal that is not indexed, unless it and all before it are too old to be pending. Payouts have no schedule.
fn next_unindexed(storage: &dyn Storage, block: &BlockInfo) -> StdResult<Option<(u64, Proposal, Schedule)>> {
    let end = INDEXED_FROM.may_load(storage)?.map(Bound::exclusive);
    let Some(entry) = SCHEDULES.range(storage, None, end, Order::Descending).next() else { return Ok(None) };
    let (id, schedule) = entry?;
    let proposal = PROPOSALS.load(storage, id)?;
    Ok((!is_old(&proposal, block.time.seconds())).then_some((id, proposal, schedule)))
}
