//! Reads of many delegations or nodes in few round trips. A contract that lacks our queries for them is asked row by row.

use std::collections::HashMap;

use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt, future, stream};
use nym_mixnet_contract::constants::pages;
use nym_mixnet_contract::msg::{
    DelegationReward, DelegatorRewardsResponse, NodeWithQueuedCosts, PagedNymNodeDetailsResponse,
    PendingEpochEventsResponse, QueryMsg,
};
use nym_mixnet_contract::state::LAST_NODE_ID;
use nym_mixnet_contract::types::{
    Delegation, NodeId, NymNodeDetails, PendingEpochEvent, PendingEpochEventKind, PendingIntervalEventKind,
};

use super::Mixnet;
use crate::{AccountId, ClientError, Ledger};

/// Queries that one read has open at a time.
const CONCURRENT_QUERIES: usize = 8;
/// Without our query, more nodes than this are taken from the list of all.
const MAX_SINGLE_NODES: usize = 16;
const MAX_RANGES: u32 = 10;
/// Ends a search for a server that always names a next page.
const MAX_SEARCHED_PAGES: usize = 1000;

#[allow(clippy::missing_errors_doc, reason = "they all fail alike; the type's documentation says how")]
impl<L: Ledger> Mixnet<L> {
    /// The delegations of one account with their rewards, by ascending node.
    pub async fn delegator_rewards(&self, delegator: &AccountId) -> Result<Vec<DelegationReward>, ClientError> {
        let rewards = self.list(
            pages::REWARDS,
            |limit, start_after| QueryMsg::GetDelegatorRewards { delegator: delegator.to_string(), start_after, limit },
            |page: DelegatorRewardsResponse| (page.rewards, page.start_next_after),
        );
        match rewards.try_collect::<Vec<DelegationReward>>().await {
            Err(ClientError::Chain(_)) => {}
            rewards => return rewards,
        }
        let delegations: Vec<Delegation> = self.delegator_delegations(delegator).try_collect().await?;
        concurrently(Vec::from_iter(delegations.into_iter().map(|delegation| self.with_reward(delegation)))).await
    }

    /// The queued delegations and undelegations of one account, in order.
    pub async fn delegator_pending_events(&self, delegator: &AccountId) -> Result<Vec<PendingEpochEvent>, ClientError> {
        // Each page is one item, because an empty one is not the end here.
        let searched = self.list(
            pages::SEARCHED_EVENTS,
            |limit, start_after| QueryMsg::GetDelegatorPendingEvents {
                delegator: delegator.to_string(),
                start_after,
                limit,
            },
            |page: PendingEpochEventsResponse| (vec![page.events], page.start_next_after),
        );
        match searched.take(MAX_SEARCHED_PAGES + 1).try_collect::<Vec<Vec<PendingEpochEvent>>>().await {
            Ok(found) if found.len() <= MAX_SEARCHED_PAGES => return Ok(found.concat()),
            Ok(_) | Err(ClientError::Chain(_)) => {}
            Err(error) => return Err(error),
        }
        let is_own = |queued: &PendingEpochEvent| match &queued.event.kind {
            PendingEpochEventKind::Delegate { owner, .. } | PendingEpochEventKind::Undelegate { owner, .. } => {
                future::ready(owner.as_str() == delegator.as_ref())
            }
            _ => future::ready(false),
        };
        self.pending_epoch_events().try_filter(is_own).try_collect().await
    }

    /// Those of these nodes that are bonded, in the same order.
    pub async fn nodes_by_id(&self, node_ids: &[NodeId]) -> Result<Vec<NodeWithQueuedCosts>, ClientError> {
        let queries =
            node_ids.chunks(pages::MAX_NODE_IDS).map(|chunk| QueryMsg::GetNodesById { node_ids: chunk.to_vec() });
        let queries: Vec<QueryMsg> = queries.collect();
        let answers = Vec::from_iter(queries.iter().map(|query| self.ask::<Vec<NodeWithQueuedCosts>>(query)));
        match concurrently(answers).await {
            Err(ClientError::Chain(_)) => {}
            answers => return Ok(answers?.concat()),
        }
        let nodes: Vec<Option<NymNodeDetails>> = if node_ids.len() <= MAX_SINGLE_NODES {
            concurrently(Vec::from_iter(node_ids.iter().map(|node_id| self.node(*node_id)))).await?
        } else {
            let all = self.all_nodes_detailed().await?.into_iter().map(|node| (node.bond_information.node_id, node));
            let all: HashMap<NodeId, NymNodeDetails> = all.collect();
            node_ids.iter().map(|node_id| all.get(node_id).cloned()).collect()
        };
        concurrently(Vec::from_iter(nodes.into_iter().flatten().map(|node| self.with_queued_costs(node)))).await
    }

    /// All of [`Self::nodes_detailed`], with several ranges of IDs read side by side.
    pub async fn all_nodes_detailed(&self) -> Result<Vec<NymNodeDetails>, ClientError> {
        let last: Option<NodeId> = self.stored_value(LAST_NODE_ID.as_slice(), "the last node ID").await?;
        let reads = Vec::from_iter(ranges(last.unwrap_or(0)).into_iter().map(|range| self.nodes_in(range)));
        Ok(try_join_all(reads).await?.concat())
    }

    async fn nodes_in(&self, (after, last): (NodeId, NodeId)) -> Result<Vec<NymNodeDetails>, ClientError> {
        let mut listed = self.list(
            pages::DETAILED,
            move |limit, start_after: Option<NodeId>| QueryMsg::GetNymNodesDetailedPaged {
                limit,
                start_after: start_after.or(Some(after)),
            },
            |page: PagedNymNodeDetailsResponse| (page.nodes, page.start_next_after),
        );
        let mut nodes: Vec<NymNodeDetails> = Vec::new();
        while let Some(node) = listed.try_next().await? {
            let node_id = node.bond_information.node_id;
            nodes.extend((node_id <= last).then_some(node));
            if node_id >= last {
                break;
            }
        }
        Ok(nodes)
    }

    async fn with_reward(&self, delegation: Delegation) -> Result<DelegationReward, ClientError> {
        let reward = self.pending_reward_of(&delegation).await?;
        Ok(DelegationReward {
            delegation,
            amount_earned: reward.amount_earned,
            node_still_fully_bonded: reward.node_still_fully_bonded,
        })
    }

    async fn with_queued_costs(&self, details: NymNodeDetails) -> Result<NodeWithQueuedCosts, ClientError> {
        let mut queued_costs = None;
        if let Some(id) = details.pending_changes.cost_params_change
            && let Some(event) = self.pending_interval_event(id).await?
            && let PendingIntervalEventKind::ChangeNymNodeCostParams { new_costs, .. } = event.kind
        {
            queued_costs = Some(new_costs);
        }
        Ok(NodeWithQueuedCosts { details, queued_costs })
    }
}

async fn concurrently<T>(reads: Vec<impl Future<Output = Result<T, ClientError>>>) -> Result<Vec<T>, ClientError> {
    stream::iter(reads).buffered(CONCURRENT_QUERIES).try_collect().await
}

/// Divides all IDs into ranges of whole pages: each begins after its first number and ends with its second. The last is open.
fn ranges(last: NodeId) -> Vec<(NodeId, NodeId)> {
    let (page, _) = pages::DETAILED;
    let width = last.div_ceil(page).div_ceil(MAX_RANGES).max(1) * page;
    let count = last.div_ceil(width).max(1);
    let range = |index: u32| (index * width, if index + 1 == count { NodeId::MAX } else { (index + 1) * width });
    (0..count).map(range).collect()
}

#[cfg(test)]
mod tests {
    use super::{MAX_RANGES, NodeId, ranges};

    #[test]
    fn ranges_cover_every_id_once() {
        for last in [0, 1, 50, 51, 499, 500, 501, 1000, 3333, NodeId::MAX] {
            let ranges = ranges(last);
            assert!(ranges.len() <= MAX_RANGES as usize, "{ranges:?}");
            assert_eq!((ranges[0].0, ranges[ranges.len() - 1].1), (0, NodeId::MAX));
            assert!(ranges.windows(2).all(|pair| pair[0].1 == pair[1].0 && pair[0].0 < pair[0].1), "{ranges:?}");
        }
        assert_eq!([ranges(50).len(), ranges(1000).len()], [1, 10]);
    }
}
