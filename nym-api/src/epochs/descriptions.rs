//! A rewarder's votes on the node descriptions of the next epoch (`docs/protocol/topology.md` §6).

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::future::join_all;
use nym_epochs::EpochError;
use nym_topology::{DescriptionList, Review};
use nyxd_client::Ledger as _;
use nyxd_client::mixnet::contract::directory::{
    DESCRIPTION_PROPOSALS_KEY, DescriptionProposal, Hash, NEXT_DESCRIPTIONS_KEY,
};
use nyxd_client::mixnet::contract::msg::ExecuteMsg;
use nyxd_client::mixnet::contract::types::{EpochId, EpochState};

use super::Rewarder;
use crate::directory::Snapshot;

/// Downloads of one list, and failed transactions, after which it gives up for the epoch. Each delays the epoch's own votes.
const MAX_ATTEMPTS: u32 = 3;
const MAX_VOTES_AT_ONCE: u32 = 4;

/// What a rewarder remembers of the current epoch. It loses nothing but time if it forgets.
#[derive(Default)]
pub(super) struct Voter {
    pub(super) epoch: EpochId,
    failures: u32,
    /// If the last step found the epoch in progress and far from its end: the block time until which there is nothing to do.
    pub(super) early_until: Option<u64>,
    downloads: BTreeMap<Hash, (u32, Option<DescriptionList>)>,
    /// A snapshot, and how the others' lists compare with its own.
    view: Option<(Arc<Snapshot>, BTreeMap<Hash, Review>)>,
}

/// A list on the chain that this rewarder has reviewed.
#[derive(Clone, Copy, Debug)]
struct Candidate {
    hash: Hash,
    review: Review,
    has_own_vote: bool,
    is_approved: bool,
}

impl Voter {
    /// Sends the votes that are due. A failure must not keep the epoch from advancing.
    pub(super) async fn step(&mut self, rewarder: &Rewarder) {
        for _ in 0..MAX_VOTES_AT_ONCE {
            match Box::pin(self.vote(rewarder)).await {
                Ok(true) => {}
                Ok(false) => return,
                Err(error) => return tracing::debug!(%error, "cannot read the proposed node descriptions"),
            }
        }
    }

    /// Returns whether it has sent one.
    async fn vote(&mut self, rewarder: &Rewarder) -> Result<bool, EpochError> {
        let (mixnet, directory) = (&rewarder.mixnet, &rewarder.roles.directory);
        self.early_until = None;
        let Ok(snapshot) = directory.snapshot() else { return Ok(false) };
        let facts = mixnet.epoch_transition().await?;
        if self.epoch != facts.epoch {
            *self = Self { epoch: facts.epoch, ..Self::default() };
        }
        let account = mixnet.ledger().sender().map(ToString::to_string).unwrap_or_default();
        let early_until = |time: u64| (facts.now < time && facts.state == EpochState::InProgress).then_some(time);
        let Some(turn) = facts.turns.iter().find(|turn| turn.rewarder.as_str() == account) else {
            self.early_until = early_until(facts.epoch_end);
            return Ok(false);
        };
        // Early enough for a third of the members to miss their turns.
        let span = facts.turns[(facts.turns.len() / 3 + 2).min(facts.turns.len() - 1)].from - facts.turns[0].from;
        let lead = span.min(snapshot.registry().interval.epoch_length().as_secs() / 4);
        self.early_until = early_until(facts.epoch_end.saturating_sub(lead));
        if facts.now + lead < facts.epoch_end
            || self.failures >= MAX_ATTEMPTS
            || snapshot.offers().is_empty()
            || !mixnet.epoch_approvals().await?.is_some_and(|approvals| approvals.required)
        {
            return Ok(false);
        }
        let stored = |key| mixnet.ledger().stored(mixnet.address(), key);
        let (proposals, approved) = tokio::try_join!(stored(DESCRIPTION_PROPOSALS_KEY), stored(NEXT_DESCRIPTIONS_KEY))?;
        let proposals: Vec<DescriptionProposal> = serde_json::from_slice(&proposals).unwrap_or_default();
        let hashes: Vec<Hash> = proposals.iter().map(|proposal| proposal.hash.to_array().unwrap_or_default()).collect();

        self.view.take_if(|(known, ..)| !Arc::ptr_eq(known, &snapshot));
        let own = snapshot.own_list();
        let (_, reviews) = self.view.get_or_insert_with(|| (snapshot.clone(), BTreeMap::new()));
        self.downloads.retain(|hash, _| hashes.contains(hash));
        self.downloads.insert(own.hash(), (0, Some(own.clone())));
        hashes.iter().for_each(|hash| _ = self.downloads.entry(*hash).or_default());
        let missing =
            self.downloads.iter_mut().filter(|(_, (attempts, list))| list.is_none() && *attempts < MAX_ATTEMPTS);
        let downloads: Vec<_> = missing
            .map(async |(hash, download)| *download = (download.0 + 1, directory.find_list(hash).await))
            .collect();
        join_all(downloads).await;

        let (next, mut candidates) = (facts.epoch.saturating_add(1), Vec::new());
        let mut review = |list: &DescriptionList| {
            *reviews.entry(list.hash()).or_insert_with(|| directory.review(snapshot.registry(), next, own, list))
        };
        for (proposal, hash) in proposals.iter().zip(hashes) {
            let Some((_, Some(list))) = self.downloads.get(&hash) else { continue };
            let has_own_vote = proposal.approvals.contains(&turn.rewarder);
            candidates.push(Candidate { hash, review: review(list), has_own_vote, is_approved: approved == hash });
        }
        let proposed = proposals.iter().filter(|proposal| proposal.approvals.first() == Some(&turn.rewarder)).count();
        let has_ended = facts.now >= facts.epoch_end;
        let may_propose = (has_ended || facts.now + lead >= turn.from)
            && proposed <= usize::from(has_ended)
            && !review(own).is_unacceptable;
        let chosen = choose(&candidates, may_propose.then(|| own.hash()), facts.now + lead / 3 >= facts.epoch_end);
        let Some((_, Some(list))) = chosen.and_then(|hash| self.downloads.get(&hash)) else { return Ok(false) };

        let sending = async {
            directory.keep_list(next, list).await?;
            let message = ExecuteMsg::ApproveDescriptions { epoch: facts.epoch, hash: list.hash().into() };
            Ok::<_, EpochError>(mixnet.execute(&message, Vec::new(), &format!("epoch {}", facts.epoch)).await?)
        };
        let sent = sending.await;
        match &sent {
            Ok(sent) => rewarder.metrics.gas.inc_by(sent.gas_used),
            Err(error) => {
                self.failures += 1;
                if self.failures == MAX_ATTEMPTS {
                    tracing::warn!(%error, "cannot approve node descriptions");
                }
            }
        }
        Ok(sent.is_ok())
    }
}

/// The list to vote for next. Until it `is_late`, only one that fails no node gets a vote. `own` is given if it may be proposed.
fn choose(candidates: &[Candidate], own: Option<Hash>, is_late: bool) -> Option<Hash> {
    let is_flawless = |candidate: &&Candidate| candidate.review == Review::default();
    let approved = candidates.iter().find(|candidate| candidate.is_approved);
    if approved.as_ref().is_some_and(is_flawless) {
        return None;
    }
    if own.is_some() && !candidates.iter().any(|candidate| is_flawless(&candidate)) {
        return own;
    }
    let is_tolerated = |candidate: &Candidate| is_late && approved.is_none() && !candidate.review.is_unacceptable;
    let open = candidates
        .iter()
        .filter(|candidate| !candidate.has_own_vote && (is_flawless(candidate) || is_tolerated(candidate)));
    open.min_by_key(|candidate| candidate.review).map(|candidate| candidate.hash)
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWN: Option<Hash> = Some([9; 32]);

    fn failing(failed: u8) -> Candidate {
        let mut review = Review::default();
        (review.failed, review.is_unacceptable) = (failed.into(), failed > 5);
        Candidate { hash: [failed; 32], review, has_own_vote: false, is_approved: false }
    }

    #[test]
    fn a_list_that_omits_nodes_gets_a_vote_only_as_the_last_resort() {
        assert_eq!(choose(&[failing(1)], None, false), None);
        assert_eq!(choose(&[failing(1)], OWN, false), OWN);
        assert_eq!(choose(&[failing(1), failing(0)], OWN, true), Some([0; 32]));
        let voted = Candidate { has_own_vote: true, ..failing(0) };
        assert_eq!(choose(&[failing(2), failing(1), voted], OWN, true), Some([1; 32]));
        assert_eq!(choose(&[failing(6), voted], OWN, true), None);
    }

    #[test]
    fn an_approved_list_is_replaced_only_by_one_that_omits_nothing() {
        let approved = |failed| Candidate { is_approved: true, ..failing(failed) };
        assert_eq!(choose(&[approved(0), failing(0)], OWN, true), None);
        assert_eq!(choose(&[approved(2), failing(1)], None, true), None);
        assert_eq!(choose(&[approved(2), failing(1)], OWN, true), OWN);
    }
}
