//! The quorum's proposals, read from the multisig's storage and judged by the contract's own functions.
//!
//! A multisig of release 0.4.0 or earlier has no query for them, and its members need these programs to migrate it.

use std::collections::BTreeMap;

use cosmrs::proto::cosmos::base::query::v1beta1::PageRequest;
use cosmrs::proto::cosmwasm::wasm::v1::{QueryAllContractStateRequest, QueryAllContractStateResponse};
use cosmwasm_std::{BlockInfo, Timestamp};
use cw3::{Ballot, Proposal, VoteInfo};
use cw4::{Member, MemberResponse};
use futures::{StreamExt, TryStreamExt, stream};
use nym_contracts_common::quorum::is_alive;
use nyxd_client::Block;
use nyxd_client::group::Group;
use nyxd_client::group::contract::msg::QueryMsg;
use nyxd_client::multisig::Multisig;
use nyxd_client::multisig::contract::details::is_old;
use nyxd_client::multisig::contract::state::{SCHEDULES, Schedule};

use crate::quorum::PARALLEL_QUERIES;
use crate::{ContractKind, Governance, ProposalDetails, Result, VoteCount, malformed};

/// The IDs whose schedules one query reads.
const PAGE: u64 = 100;

impl Governance {
    pub(crate) async fn stored_details(&self, id: u64, with_votes: bool) -> Result<ProposalDetails> {
        let multisig = self.multisig()?;
        let (block, stored) = futures::try_join!(self.chain.latest_block(), stored_proposal(&multisig, id))?;
        self.derive(id, &stored, &info(block), with_votes).await
    }

    /// A finished proposal costs one request.
    pub(crate) async fn stored_if_pending(
        &self,
        id: u64,
        block: Block,
        with_votes: bool,
    ) -> Result<Option<ProposalDetails>> {
        let stored = stored_proposal(&self.multisig()?, id).await?;
        if !is_alive(stored.current_status(&info(block))) {
            return Ok(None);
        }
        Ok(Some(self.derive(id, &stored, &info(block), with_votes).await?).filter(|details| details.state.is_pending()))
    }

    /// The schedule is read after the proposal, so that it has the deciding vote if the proposal has.
    async fn derive(&self, id: u64, stored: &Proposal, block: &BlockInfo, with_votes: bool) -> Result<ProposalDetails> {
        let multisig = self.multisig()?;
        let cancelled =
            async { if is_alive(stored.status) { Ok(None) } else { multisig.stored_cancellation(id).await } };
        let votes = async { if with_votes { self.count(id, stored, block).await.map(Some) } else { Ok(None) } };
        let (schedule, cancelled, votes) = futures::try_join!(multisig.schedule(id), cancelled, votes)?;
        let mut details = ProposalDetails::new(id, stored, schedule, cancelled, block);
        details.votes = votes;
        Ok(details)
    }

    async fn count(&self, id: u64, stored: &Proposal, block: &BlockInfo) -> Result<VoteCount> {
        let multisig = self.multisig()?;
        let ballots =
            multisig.votes(id).map_ok(|VoteInfo { voter, vote, weight, .. }| (voter, Ballot { weight, vote }));
        let members = multisig.voters().map_ok(|voter| Member { addr: voter.addr, weight: voter.weight });
        let (ballots, members, config) =
            futures::try_join!(ballots.try_collect::<Vec<_>>(), members.try_collect::<Vec<_>>(), multisig.config())?;
        let mut count = VoteCount::new(stored, &ballots, &members, &config.threshold, block);
        let group: &Group = &self.contract(ContractKind::Group)?;
        let entitled = count.can_vote.into_iter().map(|addr| async move {
            let question = QueryMsg::Member { addr: addr.clone(), at_height: Some(stored.start_height) };
            Result::<_>::Ok((group.ask::<MemberResponse>(&question).await?.weight.unwrap_or(0) > 0).then_some(addr))
        });
        let entitled = stream::iter(Vec::from_iter(entitled)).buffered(PARALLEL_QUERIES);
        count.can_vote = entitled.try_collect::<Vec<_>>().await?.into_iter().flatten().collect();
        Ok(count)
    }
}

/// Reads the schedules from the latest backwards, until no earlier proposal can be pending. Returns whether it got that far in
/// `max_pages`. Upstream's multisig has none, because its members cannot propose.
pub(crate) async fn find_schedules(
    multisig: &Multisig,
    max_pages: usize,
    found: &mut BTreeMap<u64, Schedule>,
) -> Result<bool> {
    let (block, mut next) = futures::try_join!(multisig.ledger().latest_block(), multisig.last_governance_proposal())?;
    for _ in 0..max_pages {
        let Some(last) = next else { break };
        let page = schedules_up_to(multisig, last).await?;
        let Some(&(first, Schedule { previous, .. })) = page.first() else {
            return Err(malformed("the multisig's schedules", format!("that of proposal {last} is missing")));
        };
        found.extend(page);
        next = previous.filter(|previous| *previous < first);
        if next.is_some() && is_old(&stored_proposal(multisig, first).await?, block.time) {
            next = None;
        }
    }
    Ok(next.is_none())
}

/// The proposals that may be pending, in the order in which they are read. Those that a vote has passed come first, the oldest
/// leading, so that no number of later proposals hides one. Only delayed ones can reach stakes, so they precede their equals.
pub(crate) fn candidates(schedules: &BTreeMap<u64, Schedule>, now: u64) -> Vec<u64> {
    let alive = schedules.iter().filter(|(_, schedule)| schedule.window().is_none_or(|(_, until)| now <= until));
    let mut candidates = Vec::from_iter(alive);
    candidates.sort_by_key(|&(id, schedule)| {
        let has_passed = schedule.passed_at.is_some();
        // Of the others, the older ones have mostly expired.
        (!has_passed, schedule.delay_secs == 0, if has_passed { *id } else { u64::MAX - id })
    });
    candidates.into_iter().map(|(id, _)| *id).collect()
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

/// For one that does not exist, the error is the contract's own refusal.
async fn stored_proposal(multisig: &Multisig, id: u64) -> Result<Proposal> {
    if let Some(stored) = multisig.stored_proposal(id).await? {
        return Ok(stored);
    }
    multisig.proposal(id).await?;
    Err(malformed("the multisig's storage", format!("proposal {id} is missing")))
}

fn info(Block { height, time }: Block) -> BlockInfo {
    BlockInfo { height, time: Timestamp::from_seconds(time), chain_id: String::new() }
}
