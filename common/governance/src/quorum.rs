//! Finds the quorum's governance proposals through their schedules, which payouts do not have.

use std::collections::BTreeMap;
use std::time::Duration;

use cosmrs::proto::cosmos::base::query::v1beta1::PageRequest;
use cosmrs::proto::cosmwasm::wasm::v1::{QueryAllContractStateRequest, QueryAllContractStateResponse};
use cw_utils::Expiration;
use cw3::Status;
use futures::{StreamExt, stream};
use nym_contracts_common::admin_actions::ADMIN_ACTION_SECS;
use nym_contracts_common::quorum::is_alive;
use nym_files::format_span;
use nyxd_client::MAX_CLOCK_SKEW;
use nyxd_client::multisig::contract::state::{Rules, SCHEDULES, Schedule};
use nyxd_client::multisig::{Multisig, Proposal};
use tokio::time::timeout;

use crate::{Governance, Pending, PendingProposal, Result, State, Voters, malformed};

/// The IDs whose schedules one query reads.
const PAGE: u64 = 100;
const MAX_PAGES: usize = 500;
/// Proposals whose status and messages are read.
const MAX_PROPOSALS: usize = 300;
const PARALLEL_QUERIES: usize = 8;
const REMEDY: &str = "`nym-cli quorum proposals --governance` reads all";

/// The schedules that were found, and the proposals that were read on the way.
#[derive(Default)]
struct Found {
    schedules: BTreeMap<u64, Schedule>,
    proposals: BTreeMap<u64, Proposal>,
}

impl Governance {
    /// `limit` is for the schedules, and again for the proposals, so that a long list of the first leaves time for the second.
    pub(crate) async fn pending_in_quorum(&self, limit: Duration) -> Pending {
        let (mut pending, mut found) = (Pending::default(), Found::default());
        let multisig = self.multisig().ok();
        let search = async {
            pending.time = self.chain.latest_block().await?.time;
            let age = nym_io::clock::unix_seconds().saturating_sub(pending.time);
            // The development chain may make blocks only for transactions.
            if age > MAX_CLOCK_SKEW && !self.chain.is_nyxlet().await.unwrap_or(false) {
                pending.gaps.push(format!(
                    "the RPC node's latest block is {} old, so later proposals may be missing",
                    format_span(age)
                ));
            }
            match &multisig {
                Some(multisig) => find(multisig, pending.time, &mut found).await,
                None => Ok(true),
            }
        };
        match timeout(limit, search).await {
            Ok(Ok(true)) => {}
            Ok(Ok(false)) => {
                pending.gaps.push(format!("the quorum has too many proposals to search them all: {REMEDY}"))
            }
            Ok(Err(error)) => pending.unreadable("the quorum's proposals", error),
            Err(_) => pending.unreadable("the quorum's proposals", "the chain did not answer in time"),
        }
        let Some(multisig) = multisig else { return pending };

        let (now, candidates) = (pending.time, candidates(&found.schedules, pending.time));
        let mut unread = candidates.len();
        let reads = candidates.into_iter().take(MAX_PROPOSALS).map(|(id, schedule)| {
            let (known, multisig) = (found.proposals.remove(&id), &multisig);
            async move {
                let proposal = match known {
                    Some(proposal) => proposal,
                    None => multisig.proposal(id).await?,
                };
                self.entry(proposal, schedule, now).await
            }
        });
        let mut reads = stream::iter(reads.collect::<Vec<_>>()).buffer_unordered(PARALLEL_QUERIES);
        let _unread_ones_are_counted = timeout(limit, async {
            while let Some(read) = reads.next().await {
                unread -= usize::from(read.is_ok());
                pending.proposals.extend(read.ok().flatten());
            }
        })
        .await;
        if unread > 0 {
            pending
                .gaps
                .push(format!("{unread} of the quorum's proposals were not read, and may be pending: {REMEDY}"));
        }
        pending
    }

    async fn entry(&self, proposal: Proposal, mut schedule: Schedule, now: u64) -> Result<Option<PendingProposal>> {
        if !is_pending(&proposal, &schedule, now) {
            return Ok(None);
        }
        // The deciding vote may have come after the schedule was read.
        if proposal.status == Status::Passed && schedule.passed_at.is_none() {
            schedule = self.multisig()?.schedule(proposal.id).await?.unwrap_or(schedule);
        }
        let (actions, reaches_stakes) = self.described(&proposal.msgs).await?;
        let (window, delay_secs) = (window(&proposal, &schedule), schedule.delay_secs);
        Ok(Some(PendingProposal {
            voters: Voters::Quorum,
            id: Some(proposal.id),
            name: format!("proposal {}", proposal.id),
            state: if proposal.status == Status::Passed { State::Passed } else { State::Open },
            actions,
            reaches_stakes,
            voting_ends: end_of_vote(&proposal),
            passed_at: window.map(|(from, _)| from.saturating_sub(delay_secs)),
            delay_secs,
            earliest: Some(window.map_or(now.saturating_add(delay_secs), |(from, _)| from)),
            latest: window.map(|(_, until)| until),
            proposer: proposal.proposer.into_string(),
            description: proposal.description,
        }))
    }

    /// Every governance proposal that is pending at the chain's time `now`, and the latest `finished` others, newest first and
    /// each with whether it is pending. Unlike [`Self::pending`], this takes as long as it needs.
    pub async fn proposals(&self, now: u64, mut finished: usize) -> Result<Vec<(Proposal, Schedule, bool)>> {
        let (multisig, mut found) = (self.multisig()?, Vec::new());
        let mut next = multisig.last_governance_proposal().await?;
        while let Some(id) = next {
            let (proposal, Some(schedule)) = (multisig.proposal(id).await?, multisig.schedule(id).await?) else {
                break;
            };
            let is_pending = is_pending(&proposal, &schedule, now);
            next = schedule.previous.filter(|previous| *previous < id && (finished > 0 || !is_old(&proposal, now)));
            if is_pending || finished > 0 {
                finished -= usize::from(!is_pending);
                found.push((proposal, schedule, is_pending));
            }
        }
        Ok(found)
    }
}

/// Reads the schedules from the latest backwards, until no earlier proposal can be pending. Returns whether it got that far.
/// Upstream's multisig has none, because its members cannot propose.
async fn find(multisig: &Multisig, now: u64, found: &mut Found) -> Result<bool> {
    let mut next = multisig.last_governance_proposal().await?;
    for _ in 0..MAX_PAGES {
        let Some(last) = next else { break };
        let page = schedules_up_to(multisig, last).await?;
        let Some(&(first, Schedule { previous, .. })) = page.first() else {
            return Err(malformed("the multisig's schedules", format!("that of proposal {last} is missing")));
        };
        found.schedules.extend(page);
        let proposal = multisig.proposal(first).await?;
        next = previous.filter(|previous| *previous < first && !is_old(&proposal, now));
        found.proposals.insert(first, proposal);
    }
    Ok(next.is_none())
}

/// The schedules of the [`PAGE`] IDs that end with `last`, in ascending order.
async fn schedules_up_to(multisig: &Multisig, last: u64) -> Result<Vec<(u64, Schedule)>> {
    const PATH: &str = "/cosmwasm.wasm.v1.Query/AllContractState";
    let key = SCHEDULES.key(last.saturating_sub(PAGE - 1)).to_vec();
    let pagination = Some(PageRequest { key, limit: PAGE, ..PageRequest::default() });
    let request = QueryAllContractStateRequest { address: multisig.address().to_string(), pagination };
    let page: QueryAllContractStateResponse = multisig.ledger().service(PATH, &request).await?;
    let mut schedules = Vec::new();
    for entry in &page.models {
        let id = entry.key.last_chunk().copied().map(u64::from_be_bytes);
        // The page goes on into whatever is stored next.
        let Some(id) = id.filter(|id| *id <= last && *SCHEDULES.key(*id) == *entry.key) else { break };
        schedules.push((id, serde_json::from_slice(&entry.value).map_err(|reason| malformed(PATH, reason))?));
    }
    Ok(schedules)
}

/// The proposals that may be pending, in the order in which they are read. Those that a vote has passed come first, the oldest
/// leading, so that no number of later proposals hides one. Only delayed ones can reach stakes, so they precede their equals.
fn candidates(schedules: &BTreeMap<u64, Schedule>, now: u64) -> Vec<(u64, Schedule)> {
    let alive = schedules.iter().filter(|(_, schedule)| schedule.window().is_none_or(|(_, until)| now <= until));
    let mut candidates: Vec<_> = alive.map(|(id, schedule)| (*id, *schedule)).collect();
    candidates.sort_by_key(|(id, schedule)| {
        let has_passed = schedule.passed_at.is_some();
        // Of the others, the older ones have mostly expired.
        (!has_passed, schedule.delay_secs == 0, if has_passed { *id } else { u64::MAX - id })
    });
    candidates
}

/// A passed proposal whose voters have left the group counts too, because they can be put back without a delay.
fn is_pending(proposal: &Proposal, schedule: &Schedule, now: u64) -> bool {
    is_alive(proposal.status) && window(proposal, schedule).is_none_or(|(_, until)| now <= until)
}

/// The first and the last second in which it can be executed. With a quorum threshold, it can pass by the end of its vote.
pub(crate) fn window(proposal: &Proposal, schedule: &Schedule) -> Option<(u64, u64)> {
    let mut schedule = *schedule;
    let by_expiry = end_of_vote(proposal).filter(|_| proposal.status == Status::Passed);
    schedule.passed_at = schedule.passed_at.or(by_expiry);
    schedule.window()
}

/// Whether no earlier proposal can be pending, even with the longest voting period and the longest delay after it.
fn is_old(proposal: &Proposal, now: u64) -> bool {
    end_of_vote(proposal).is_some_and(|end| end + 2 * Rules::LONGEST_SECS + ADMIN_ACTION_SECS < now)
}

fn end_of_vote(proposal: &Proposal) -> Option<u64> {
    match proposal.expires {
        Expiration::AtTime(end) => Some(end.seconds()),
        _ => None,
    }
}
