//! A proposal's state, times and votes (`docs/protocol/governance.md` §6).
//!
//! They follow from stored values alone, so a client can also derive them for a multisig that lacks these queries.

use std::fmt;

use cosmwasm_schema::cw_serde;
use cosmwasm_std::{BlockInfo, Decimal, Uint128};
use cw_utils::{Expiration, Threshold};
use cw3::{Ballot, Proposal, ProposalResponse, Status, Vote, Votes};
use cw4::Member;
use nym_contracts_common::admin_actions::ADMIN_ACTION_SECS;

use crate::state::{Place, Rules, Schedule};

/// How far a proposal is. cw3 calls the last three `rejected`, and one that was not executed in time `passed`.
#[cw_serde]
#[derive(Copy, Eq)]
pub enum ProposalState {
    /// The vote is running.
    Open,
    /// It has passed, and can still be executed.
    Passed,
    /// It has taken effect.
    Executed,
    /// Another proposal has ended it.
    Cancelled,
    /// The vote ended undecided, or the proposal passed and then lapsed.
    Expired,
    /// So many voted against it that the others could not pass it.
    Rejected,
}

/// A proposal with what cw3's answer lacks. Times are in Unix seconds.
#[cw_serde]
#[non_exhaustive]
pub struct ProposalDetails {
    /// The answer to `proposal`.
    pub proposal: ProposalResponse,
    /// How far it is.
    pub state: ProposalState,
    /// Its delay. Only governance proposals have a schedule.
    pub schedule: Option<Schedule>,
    /// The end of the vote, unless that is a height.
    pub voting_ends: Option<u64>,
    /// The first second in which a governance proposal that has passed can be executed.
    pub earliest: Option<u64>,
    /// The last such second.
    pub latest: Option<u64>,
    /// Null unless the query has `with_votes`.
    pub votes: Option<VoteCount>,
}

/// The ballots on a proposal, weighed by today's group and threshold, as `execute` weighs them.
#[cw_serde]
#[derive(Default, Eq)]
pub struct VoteCount {
    /// Who voted for it, including those who have left the group.
    pub yes: Vec<String>,
    /// Who voted `no` or `veto`.
    pub no: Vec<String>,
    /// Who abstained.
    pub abstain: Vec<String>,
    /// Voting members without a ballot who were members when it was made. They can also vote on one that has passed, until its vote ends.
    pub can_vote: Vec<String>,
    /// The weight of `yes`.
    pub yes_weight: u64,
    /// The weight that passes it whatever the others do. An open proposal must also pass in the group that it was made in.
    pub needed: u64,
    /// The weight of all members.
    pub total_weight: u64,
    /// Whether these votes suffice to execute it.
    pub passes: bool,
}

/// A page of the governance proposals that are open, or have passed and can still be executed.
#[cw_serde]
#[non_exhaustive]
pub struct PendingProposalsResponse {
    /// Those that have passed come first.
    pub proposals: Vec<ProposalDetails>,
    /// Where the next page starts. Only null ends the list.
    pub start_next_after: Option<Place>,
    /// Read the later pages at this height, because a vote can move a proposal to an earlier page.
    pub height: u64,
}

impl ProposalState {
    /// Whether the proposal can still take effect.
    #[must_use]
    pub const fn is_pending(self) -> bool {
        matches!(self, Self::Open | Self::Passed)
    }
}

impl fmt::Display for ProposalState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{self:?}").to_lowercase())
    }
}

impl ProposalDetails {
    /// The details at `block`, without votes. `cancelled` is the proposal's entry in [`CANCELLED`](crate::state::CANCELLED).
    #[must_use]
    pub fn new(
        id: u64,
        stored: &Proposal,
        schedule: Option<Schedule>,
        cancelled: Option<bool>,
        block: &BlockInfo,
    ) -> Self {
        let status = stored.current_status(block);
        let voting_ends = end_of_vote(stored);
        // With a quorum threshold, a proposal can pass by the end of its vote.
        let by_expiry = voting_ends.filter(|_| matches!(status, Status::Passed | Status::Executed));
        let window = schedule.and_then(|found| Schedule { passed_at: found.passed_at.or(by_expiry), ..found }.window());
        let (earliest, latest) = window.unzip();
        // Earlier code kept no record of cancellations. Only a vote's end allows closing, and signers close only contracts' proposals.
        let looks_cancelled =
            stored.status == Status::Rejected && (schedule.is_some() || !stored.expires.is_expired(block));
        let state = match status {
            Status::Pending | Status::Open => ProposalState::Open,
            Status::Passed if latest.is_some_and(|latest| latest < block.time.seconds()) => ProposalState::Expired,
            Status::Passed => ProposalState::Passed,
            Status::Executed => ProposalState::Executed,
            Status::Rejected if cancelled != Some(true) && is_voted_down(stored, block) => ProposalState::Rejected,
            Status::Rejected if cancelled.unwrap_or(looks_cancelled) => ProposalState::Cancelled,
            Status::Rejected => ProposalState::Expired,
        };
        let Proposal { title, description, msgs, expires, proposer, deposit, threshold, .. } = stored.clone();
        let threshold = threshold.to_response(stored.total_weight);
        let proposal = ProposalResponse { id, title, description, msgs, status, expires, threshold, proposer, deposit };
        Self { proposal, state, schedule, voting_ends, earliest, latest, votes: None }
    }
}

impl VoteCount {
    /// Counts by today's `members` and `threshold`. The caller must still remove from `can_vote` those who had no vote at the
    /// proposal's `start_height`, which takes a query for each.
    #[must_use]
    pub fn new(
        stored: &Proposal,
        ballots: &[(String, Ballot)],
        members: &[Member],
        threshold: &Threshold,
        block: &BlockInfo,
    ) -> Self {
        let total_weight = members.iter().map(|member| member.weight).sum();
        let mut count = Self { needed: votes_needed(threshold, total_weight), total_weight, ..Self::default() };
        let mut votes = Votes::yes(0);
        for (voter, ballot) in ballots.iter().filter(|(_, ballot)| ballot.weight > 0) {
            match ballot.vote {
                Vote::Yes => count.yes.push(voter.clone()),
                Vote::No | Vote::Veto => count.no.push(voter.clone()),
                Vote::Abstain => count.abstain.push(voter.clone()),
            }
            if let Some(member) = members.iter().find(|member| member.addr == *voter && ballot.vote != Vote::Abstain) {
                votes.add_vote(ballot.vote, member.weight);
            }
        }
        if matches!(stored.status, Status::Open | Status::Passed) && !stored.expires.is_expired(block) {
            let is_silent =
                |member: &&Member| member.weight > 0 && ballots.iter().all(|(voter, _)| *voter != member.addr);
            count.can_vote = members.iter().filter(is_silent).map(|member| member.addr.clone()).collect();
        }
        count.yes_weight = votes.yes;
        count.passes = passes(stored, votes, threshold.clone(), total_weight, block);
        if !stored.is_passed(block) {
            let lacking = votes_needed(&stored.threshold, stored.total_weight).saturating_sub(stored.votes.yes);
            count.needed = count.needed.max(count.yes_weight + lacking);
            count.passes = false;
        }
        count
    }
}

/// The yes votes that pass a proposal whatever the others do. cw3 rounds a share down to nine decimals, and then up.
#[must_use]
pub fn votes_needed(threshold: &Threshold, total_weight: u64) -> u64 {
    const SCALE: u128 = 1_000_000_000;
    let share_of_all = |share: Decimal| {
        let scaled = Uint128::new(SCALE * u128::from(total_weight)).mul_floor(share.min(Decimal::one()));
        u64::try_from(scaled.u128().div_ceil(SCALE)).unwrap_or(total_weight)
    };
    match *threshold {
        Threshold::AbsoluteCount { weight } => weight,
        Threshold::AbsolutePercentage { percentage } => share_of_all(percentage),
        Threshold::ThresholdQuorum { threshold, quorum } => share_of_all(threshold.max(quorum)),
    }
}

/// When the vote ends, in Unix seconds. `None` if it ends at a height.
#[must_use]
pub fn end_of_vote(proposal: &Proposal) -> Option<u64> {
    match proposal.expires {
        Expiration::AtTime(end) => Some(end.seconds()),
        _ => None,
    }
}

/// Whether neither this governance proposal nor an earlier one can be pending at `now`, even with the longest vote and the longest delay.
#[must_use]
pub fn is_old(proposal: &Proposal, now: u64) -> bool {
    end_of_vote(proposal).is_some_and(|end| end + 2 * Rules::LONGEST_SECS + ADMIN_ACTION_SECS < now)
}

/// Whether the proposal would pass with other votes, or in another group.
pub(crate) fn passes(
    proposal: &Proposal,
    votes: Votes,
    threshold: Threshold,
    total_weight: u64,
    block: &BlockInfo,
) -> bool {
    votes.yes > 0 && Proposal { votes, threshold, total_weight, ..proposal.clone() }.is_passed(block)
}

/// cw3 rounds in favour of the proposal, and so leaves one open that two of three have refused.
fn is_voted_down(proposal: &Proposal, block: &BlockInfo) -> bool {
    let mut at_best = proposal.votes.clone();
    at_best.yes += proposal.total_weight.saturating_sub(at_best.total());
    proposal.is_rejected(block) || !passes(proposal, at_best, proposal.threshold.clone(), proposal.total_weight, block)
}
