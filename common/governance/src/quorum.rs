//! Reads the quorum's proposals. The multisig answers for them, and where it refuses to, [`crate::stored`] derives the same.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::{StreamExt, TryStreamExt, stream};
use nym_files::format_span;
use nyxd_client::MAX_CLOCK_SKEW;
use nyxd_client::multisig::Multisig;
use nyxd_client::multisig::contract::state::Schedule;
use tokio::time::timeout;

use crate::stored::{candidates, find_schedules};
use crate::{Governance, Pending, PendingProposal, ProposalDetails, ProposalState, Result, State, Voters, malformed};

/// The proposals that a list of what is pending reads.
const MAX_PROPOSALS: usize = 300;
pub(crate) const PARALLEL_QUERIES: usize = 16;
const REMEDY: &str = "`nym-cli quorum proposals --governance` reads all";

/// What a search has found so far.
#[derive(Default)]
struct Found {
    /// The pending proposals that the multisig has listed.
    listed: Vec<ProposalDetails>,
    /// Or else the schedules in its storage.
    schedules: BTreeMap<u64, Schedule>,
}

impl Governance {
    /// Any proposal of the multisig, with its state and times.
    pub async fn details(&self, id: u64, with_votes: bool) -> Result<ProposalDetails> {
        match self.multisig()?.proposal_details(id, with_votes).await {
            Err(error) if error.is_unknown_message() || error.is_too_large() => {
                self.stored_details(id, with_votes).await
            }
            answer => answer,
        }
    }

    /// Every governance proposal that is pending, and the latest `finished` others, newest first. Unlike [`Self::pending`], this
    /// takes as long as it needs.
    pub async fn recent(&self, mut finished: usize) -> Result<Vec<ProposalDetails>> {
        let multisig = self.multisig()?;
        let mut found = Found::default();
        find(&multisig, false, usize::MAX, &mut found).await?;
        if !found.schedules.is_empty() {
            let block = self.chain.latest_block().await?;
            let reads =
                candidates(&found.schedules, block.time).into_iter().map(|id| self.stored_if_pending(id, block, false));
            let reads = stream::iter(Vec::from_iter(reads)).buffered(PARALLEL_QUERIES);
            found.listed.extend(reads.try_collect::<Vec<_>>().await?.into_iter().flatten());
        }
        let mut recent = BTreeMap::from_iter(found.listed.into_iter().map(|details| (details.proposal.id, details)));
        let mut next = if finished > 0 { multisig.last_governance_proposal().await? } else { None };
        while let Some(id) = next.filter(|_| finished > 0) {
            let details = match recent.remove(&id) {
                Some(details) => details,
                None => self.details(id, false).await?,
            };
            finished -= usize::from(!details.state.is_pending());
            next = details.schedule.and_then(|schedule| schedule.previous).filter(|previous| *previous < id);
            recent.insert(id, details);
        }
        Ok(recent.into_values().rev().collect())
    }

    /// `limit` is for the search, and again for the proposals, so that a long search leaves time for what it has found.
    pub(crate) async fn pending_in_quorum(&self, limit: Duration, with_votes: bool) -> Pending {
        let mut pending = Pending::default();
        let mut found = Found::default();
        let search = async {
            let Ok(multisig) = self.multisig() else { return Ok(true) };
            find(&multisig, with_votes, MAX_PROPOSALS, &mut found).await
        };
        let latest = async {
            let block = self.chain.latest_block().await?;
            let age = nym_io::clock::unix_seconds().saturating_sub(block.time);
            // The development chain may make blocks only for transactions.
            let is_stale = age > MAX_CLOCK_SKEW && !self.chain.is_nyxlet().await.unwrap_or(false);
            Ok((block, is_stale.then_some(age)))
        };
        let (search, latest) = futures::join!(within(limit, search), within(limit, latest));
        let (block, age) = match latest {
            Ok(latest) => latest,
            Err(reason) => {
                pending.unreadable("the quorum's proposals", reason);
                return pending;
            }
        };
        pending.time = block.time;
        pending.gaps.extend(age.map(|age| {
            format!("the RPC node's latest block is {} old, so later proposals may be missing", format_span(age))
        }));
        match search {
            Ok(true) => {}
            Ok(false) => pending.gaps.push(format!("the quorum has too many proposals to search them all: {REMEDY}")),
            Err(reason) => pending.unreadable("the quorum's proposals", reason),
        }

        let listed = found.listed.into_iter().map(|details| (details.proposal.id, Some(details)));
        let stored = candidates(&found.schedules, block.time).into_iter().map(|id| (id, None));
        let all = Vec::from_iter(listed.chain(stored));
        let mut unread = all.len();
        let reads = all.into_iter().take(MAX_PROPOSALS).map(|(id, listed)| async move {
            let details = if listed.is_some() { listed } else { self.stored_if_pending(id, block, with_votes).await? };
            let Some(details) = details else { return Ok(None) };
            self.entry(details, block.time).await.map(Some)
        });
        let mut reads = stream::iter(Vec::from_iter(reads)).buffer_unordered(PARALLEL_QUERIES);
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

    async fn entry(&self, details: ProposalDetails, now: u64) -> Result<PendingProposal> {
        let ProposalDetails { proposal, state, schedule, voting_ends, earliest, latest, votes, .. } = details;
        let (actions, reaches_stakes) = self.described(&proposal.msgs).await?;
        let delay_secs = schedule.map_or(0, |schedule| schedule.delay_secs);
        Ok(PendingProposal {
            voters: Voters::Quorum,
            id: Some(proposal.id),
            name: format!("proposal {}", proposal.id),
            state: if state == ProposalState::Passed { State::Passed } else { State::Open },
            actions,
            reaches_stakes,
            voting_ends,
            passed_at: earliest.map(|earliest| earliest.saturating_sub(delay_secs)),
            delay_secs,
            earliest: Some(earliest.unwrap_or(now.saturating_add(delay_secs))),
            latest,
            proposer: proposal.proposer.into_string(),
            description: proposal.description,
            votes,
            messages: proposal.msgs,
        })
    }
}

/// Stops after `max` proposals, and returns whether it has found all. A refusal never means that nothing is pending: the
/// multisig may be older than the query, its index incomplete, or the node's gas too little.
async fn find(multisig: &Multisig, with_votes: bool, max: usize, found: &mut Found) -> Result<bool> {
    match list(multisig.clone(), with_votes, max, &mut found.listed).await {
        Err(error) if error.chain_failure().is_some() => {
            let search = find_schedules(multisig, max, &mut found.schedules).await;
            found.listed.iter().for_each(|listed| _ = found.schedules.remove(&listed.proposal.id));
            search
        }
        outcome => outcome,
    }
}

async fn list(mut multisig: Multisig, with_votes: bool, max: usize, listed: &mut Vec<ProposalDetails>) -> Result<bool> {
    let mut start_after = None;
    while listed.len() < max {
        let page = multisig.pending_proposals(start_after, with_votes).await?;
        listed.extend(page.proposals);
        if page.start_next_after.is_none() {
            return Ok(true);
        }
        if page.start_next_after <= start_after {
            return Err(malformed("the multisig's pending proposals", "a page is repeated"));
        }
        start_after = page.start_next_after;
        multisig = Multisig::new(multisig.ledger().at(page.height)?, multisig.address().clone());
    }
    listed.truncate(max);
    Ok(false)
}

/// The error is the reason for a gap.
async fn within<T>(limit: Duration, read: impl Future<Output = Result<T>>) -> Result<T, String> {
    let answer = timeout(limit, read).await.map_err(|_| "the chain did not answer in time".to_owned())?;
    answer.map_err(|error| error.to_string())
}
