//! Stake on nodes that have left earns nothing, so a rewarder returns it between two transitions (`docs/protocol/epochs.md` §5).

use std::collections::BTreeSet;

use futures::TryStreamExt as _;
use nym_mixnet_contract::msg::{PagedAllDelegationsResponse, QueryMsg};
use nym_mixnet_contract::types::{EpochId, EpochTransition, NodeId};
use nyxd_client::ClientError;

use super::{Driver, Step};
use crate::Mixnet;

/// Transactions in an epoch. With [`RETURNS_AT_ONCE`] this bounds a rewarder's fees; the next epoch's goes on.
const MAX_TRANSACTIONS: u32 = 10;
/// Delegations that one of them returns.
const RETURNS_AT_ONCE: u32 = 30;

/// What a driver remembers of the current epoch. It loses nothing but time if it forgets.
#[derive(Debug, Default)]
pub(super) struct Returns {
    epoch: EpochId,
    attempts: u32,
    /// Lower nodes have nothing left, or have failed.
    from: NodeId,
    is_done: bool,
}

impl Driver {
    /// Whether it has no more delegations to return in this epoch, and so needs no step before its end.
    pub fn has_returned_in(&self, epoch: EpochId) -> bool {
        self.returns.epoch == epoch && self.returns.is_done
    }

    /// Only the rewarder with the epoch's first turn sends, so that none races. A failure waits for the next epoch.
    pub(super) async fn return_delegations(&mut self, facts: &EpochTransition, account: &str) -> Step {
        if self.returns.epoch != facts.epoch {
            self.returns = Returns { epoch: facts.epoch, ..Returns::default() };
        }
        let is_first = facts.turns.first().is_some_and(|turn| turn.rewarder.as_str() == account);
        let mut found = None;
        if is_first && !self.returns.is_done && self.returns.attempts < MAX_TRANSACTIONS {
            found = first_unbonded(&self.mixnet, self.returns.from).await.unwrap_or_else(|error| {
                tracing::warn!(%error, "cannot look for delegations to unbonded nodes");
                None
            });
        }
        let Some(node_id) = found else {
            self.returns.is_done = true;
            return Step::Waiting;
        };
        self.returns.attempts += 1;
        self.returns.from = node_id;
        match self.mixnet.return_delegations(node_id, Some(RETURNS_AT_ONCE)).await {
            Ok(sent) => {
                tracing::info!(node_id, height = sent.height, "returned delegations to an unbonded node");
                Step::Sent(Box::new(sent))
            }
            Err(error) => {
                if !self.has_moved_on(facts).await {
                    tracing::warn!(%error, node_id, "cannot return the delegations to an unbonded node");
                }
                self.returns.from = node_id.saturating_add(1);
                Step::Again
            }
        }
    }
}

/// The lowest node, not below `from`, that has left and still has delegations. The nodes that have ever left have no
/// limit, so it looks into the gaps between the bonded ones.
async fn first_unbonded(mixnet: &Mixnet, mut from: NodeId) -> Result<Option<NodeId>, ClientError> {
    let nodes: Vec<_> = mixnet.nodes_detailed().try_collect().await?;
    let on_bonded: u64 = nodes.iter().map(|node| u64::from(node.rewarding_details.unique_delegations)).sum();
    if u64::from(mixnet.totals().await?.delegations) == on_bonded {
        return Ok(None);
    }
    let bonded: BTreeSet<NodeId> = nodes.iter().map(|node| node.bond_information.node_id).collect();
    while let Some(gap) = (from..=NodeId::MAX).find(|node_id| !bonded.contains(node_id)) {
        let question = QueryMsg::GetAllDelegations { start_after: Some((gap, String::new())), limit: Some(1) };
        let page: PagedAllDelegationsResponse = mixnet.ask(&question).await?;
        match page.delegations.first().map(|delegation| delegation.node_id) {
            Some(node_id) if bonded.contains(&node_id) && node_id > gap => from = node_id,
            found => return Ok(found),
        }
    }
    Ok(None)
}
