//! Lists, page by page (`docs/protocol/mixnet-contract.md §4`).

use futures::TryStreamExt;
use futures::stream::BoxStream;
use nym_mixnet_contract::constants::pages;
use nym_mixnet_contract::msg::{
    NodeOffer, NymNodeVersionHistoryResponse, PagedAllDelegationsResponse, PagedDelegatorDelegationsResponse,
    PagedNodeDelegationsResponse, PagedNodeOffersResponse, PagedNymNodeBondsResponse, PagedNymNodeDetailsResponse,
    PagedUnbondedNymNodesResponse, PagedUnpaidResponse, PendingEpochEventsResponse, PendingIntervalEventsResponse,
    QueryMsg, UnpaidResponse,
};
use nym_mixnet_contract::types::{
    Delegation, HistoricalNymNodeVersionEntry, NodeId, NymNodeBond, NymNodeDetails, PendingEpochEvent,
    PendingIntervalEvent, UnbondedNymNode,
};

use super::Mixnet;
use crate::{AccountId, ClientError, Ledger};

impl<L: Ledger> Mixnet<L> {
    /// Bonded nodes, by ascending number.
    pub fn nodes(&self) -> BoxStream<'_, Result<NymNodeBond, ClientError>> {
        self.list(
            pages::BONDS,
            |limit, start_after| QueryMsg::GetNymNodeBondsPaged { limit, start_after },
            |page: PagedNymNodeBondsResponse| (page.nodes, page.start_next_after),
        )
    }

    /// Bonded nodes with stake and queued changes, by ascending number.
    pub fn nodes_detailed(&self) -> BoxStream<'_, Result<NymNodeDetails, ClientError>> {
        self.list(
            pages::DETAILED,
            |limit, start_after| QueryMsg::GetNymNodesDetailedPaged { limit, start_after },
            |page: PagedNymNodeDetailsResponse| (page.nodes, page.start_next_after),
        )
    }

    /// Nodes that have left, by ascending number.
    pub fn unbonded_nodes(&self) -> BoxStream<'_, Result<UnbondedNymNode, ClientError>> {
        self.unbonded(|limit, start_after| QueryMsg::GetUnbondedNymNodesPaged { limit, start_after })
    }

    /// Nodes of one owner that have left, by ascending number.
    pub fn unbonded_nodes_of_owner(&self, owner: &AccountId) -> BoxStream<'_, Result<UnbondedNymNode, ClientError>> {
        let owner = owner.to_string();
        self.unbonded(move |limit, start_after| QueryMsg::GetUnbondedNymNodesByOwnerPaged {
            owner: owner.clone(),
            limit,
            start_after,
        })
    }

    /// Nodes with one identity that have left, by ascending number.
    pub fn unbonded_nodes_of_identity(&self, identity: &str) -> BoxStream<'_, Result<UnbondedNymNode, ClientError>> {
        let identity_key = identity.to_owned();
        self.unbonded(move |limit, start_after| QueryMsg::GetUnbondedNymNodesByIdentityKeyPaged {
            identity_key: identity_key.clone(),
            limit,
            start_after,
        })
    }

    fn unbonded<'a>(
        &'a self,
        question: impl Fn(Option<u32>, Option<NodeId>) -> QueryMsg + Send + Sync + 'a,
    ) -> BoxStream<'a, Result<UnbondedNymNode, ClientError>> {
        // Upstream's contract swaps `limit` and `start_after`. So the first page has neither, and a node that comes again is the end.
        let nodes = self.list(
            pages::UNBONDED,
            move |limit: Option<u32>, start_after: Option<NodeId>| question(start_after.and(limit), start_after),
            |page: PagedUnbondedNymNodesResponse| (page.nodes, page.start_next_after),
        );
        let mut last: Option<NodeId> = None;
        let is_new =
            move |node: &UnbondedNymNode| std::future::ready(Ok(last.replace(node.node_id) < Some(node.node_id)));
        Box::pin(nodes.try_take_while(is_new))
    }

    /// The offers of nodes that have not expired, by ascending node. A contract that cannot list them gives none.
    ///
    /// # Errors
    /// When the node does not answer.
    pub async fn node_offers(&self) -> Result<Vec<NodeOffer>, ClientError> {
        let offers = self.list(
            pages::OFFERS,
            |limit, start_after| QueryMsg::GetNodeOffers { limit, start_after },
            |page: PagedNodeOffersResponse| (page.offers, page.start_next_after),
        );
        match offers.try_collect::<Vec<_>>().await {
            Err(error) if error.is_unknown_message() => Ok(Vec::new()),
            offers => offers,
        }
    }

    /// Delegations to one node, by ascending owner.
    pub fn node_delegations(&self, node_id: NodeId) -> BoxStream<'_, Result<Delegation, ClientError>> {
        self.list(
            pages::DELEGATIONS,
            move |limit, start_after| QueryMsg::GetNodeDelegations { node_id, start_after, limit },
            |page: PagedNodeDelegationsResponse| (page.delegations, page.start_next_after),
        )
    }

    /// Delegations of one account, by ascending node.
    pub fn delegator_delegations(&self, delegator: &AccountId) -> BoxStream<'_, Result<Delegation, ClientError>> {
        let delegator = delegator.to_string();
        self.list(
            pages::DELEGATIONS,
            move |limit, start_after| QueryMsg::GetDelegatorDelegations {
                delegator: delegator.clone(),
                start_after,
                limit,
            },
            |page: PagedDelegatorDelegationsResponse| (page.delegations, page.start_next_after),
        )
    }

    /// All delegations, by ascending node and then owner.
    pub fn all_delegations(&self) -> BoxStream<'_, Result<Delegation, ClientError>> {
        self.list(
            pages::DELEGATIONS,
            |limit, start_after| QueryMsg::GetAllDelegations { start_after, limit },
            |page: PagedAllDelegationsResponse| (page.delegations, page.start_next_after),
        )
    }

    /// Requests that wait for the end of the epoch, in order.
    pub fn pending_epoch_events(&self) -> BoxStream<'_, Result<PendingEpochEvent, ClientError>> {
        self.list(
            pages::PENDING_EVENTS,
            |limit, start_after| QueryMsg::GetPendingEpochEvents { limit, start_after },
            |page: PendingEpochEventsResponse| (page.events, page.start_next_after),
        )
    }

    /// Requests that wait for the end of the interval, in order.
    pub fn pending_interval_events(&self) -> BoxStream<'_, Result<PendingIntervalEvent, ClientError>> {
        self.list(
            pages::PENDING_EVENTS,
            |limit, start_after| QueryMsg::GetPendingIntervalEvents { limit, start_after },
            |page: PendingIntervalEventsResponse| (page.events, page.start_next_after),
        )
    }

    /// Payments that failed and were not taken since, by ascending account.
    pub fn unpaid_payments(&self) -> BoxStream<'_, Result<UnpaidResponse, ClientError>> {
        self.list(
            pages::UNPAID,
            |limit, start_after| QueryMsg::GetUnpaidPaged { limit, start_after },
            |page: PagedUnpaidResponse| (page.payments, page.start_next_after),
        )
    }

    /// Releases of the node software, oldest first.
    pub fn node_version_history(&self) -> BoxStream<'_, Result<HistoricalNymNodeVersionEntry, ClientError>> {
        self.list(
            pages::VERSIONS,
            |limit, start_after| QueryMsg::GetNymNodeVersionHistory { limit, start_after },
            |page: NymNodeVersionHistoryResponse| (page.history, page.start_next_after),
        )
    }
}
