//! What the accounts of one run share. Each part is read once, when the first account needs it.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use nym_governance::{Governance, Keys, Members, Pending, PendingProposal, Voters};
use nym_history::nodes::Terms;
use nym_mixnet_contract::msg::{NodeOffer, NodeWithQueuedCosts};
use nym_mixnet_contract::types::NodeId;
use nym_network::Network;
use nym_topology::HopsReport;
use nyxd_client::dkg::Dkg;
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{ClientError, QueryClient, chain_time, redacted};
use serde::Serialize;
use tokio::sync::OnceCell;
use tokio::time::timeout;
use url::Url;

use super::{Known, admins};
use crate::mixnet::listing::from_any_api;
use crate::mixnet::listing::market::{Market, RECENT_DAYS, Ratings};
use crate::mixnet::moves;
use crate::mixnet::realised::Histories;
use crate::{CliError, Session};

/// For each read. A nym-api or a signer gets less.
const TIMEOUT: Duration = Duration::from_secs(20);
const HISTORY_TIMEOUT: Duration = Duration::from_secs(3);
/// The votes of so many proposals are read, the most urgent first.
const MAX_COUNTED: usize = 20;

pub(super) struct Reader<'a> {
    pub(super) session: &'a Session,
    pub(super) network: Network,
    pub(super) chain: QueryClient,
    /// Unix seconds: the chain's time, or the machine's if that is later.
    pub(super) time: u64,
    governance: Governance,
    apis: Vec<Url>,
    read: Parts,
}

#[derive(Default)]
struct Parts {
    quorum: OnceCell<Quorum>,
    other_admins: OnceCell<Known<Vec<String>>>,
    keys: OnceCell<Arc<Known<Option<Keys>>>>,
    epoch: OnceCell<Known<Epoch>>,
    offers: OnceCell<Known<Vec<NodeOffer>>>,
    terms: OnceCell<Known<Terms>>,
    active_nodes: OnceCell<Known<Vec<NodeWithQueuedCosts>>>,
    can_move: OnceCell<Known<bool>>,
    is_upstream: OnceCell<Known<bool>>,
    histories: OnceCell<Histories>,
    ratings: OnceCell<Ratings>,
    hops: OnceCell<Known<HopsReport>>,
}

pub(super) struct Quorum {
    pub(super) pending: Pending,
    /// They are read only if a passed proposal lacks votes.
    pub(super) members: Option<Members>,
}

#[derive(Clone, Copy, Serialize)]
pub(super) struct Epoch {
    pub(super) number: u32,
    /// Unix seconds.
    pub(super) ends: u64,
}

pub(super) async fn in_time<T, E: Display>(read: impl Future<Output = Result<T, E>>) -> Known<T> {
    timeout(TIMEOUT, Box::pin(read)).await.map_err(|_| no_answer())?.map_err(|error| error.to_string())
}

impl<'a> Reader<'a> {
    /// It fails if the chain does not tell the time.
    pub(super) async fn new(session: &'a Session) -> Result<Self, CliError> {
        let network = session.network()?;
        let apis: Vec<Url> = network.details.nym_apis().cloned().collect();
        let chain = session.queries()?;
        let governance = session.governance()?;
        let reader = Self { session, network, chain, time: 0, governance, apis, read: Parts::default() };
        let time = reader.required("the time", chain_time(&reader.chain)).await?.unsigned_abs();
        Ok(Self { time, ..reader })
    }

    /// A read of the chain without which there is no report.
    pub(super) async fn required<T, E: Into<CliError>>(
        &self,
        what: &'static str,
        read: impl Future<Output = Result<T, E>>,
    ) -> Result<T, CliError> {
        let late = |_| ClientError::Rpc { what, url: redacted(&self.chain.config().rpc_url), reason: no_answer() };
        timeout(TIMEOUT, Box::pin(read)).await.map_err(late)?.map_err(Into::into)
    }

    pub(super) fn mixnet(&self) -> Result<Mixnet, CliError> {
        self.session.mixnet()
    }

    pub(super) async fn quorum(&self) -> &Quorum {
        self.read.quorum.get_or_init(|| Box::pin(self.read_quorum())).await
    }

    pub(super) async fn other_admins(&self) -> Known<Vec<String>> {
        once(&self.read.other_admins, admins::read(&self.chain, &self.governance)).await.cloned()
    }

    pub(super) async fn keys(&self, dkg: &Dkg) -> Arc<Known<Option<Keys>>> {
        self.read.keys.get_or_init(|| async { Arc::new(in_time(Keys::read(dkg, self.time)).await) }).await.clone()
    }

    pub(super) async fn epoch(&self) -> Known<Epoch> {
        let read = async {
            let interval = self.mixnet()?.current_interval().await?.interval;
            let ends = interval.epoch_end_unix().unsigned_abs();
            Ok::<_, CliError>(Epoch { number: interval.current_epoch_absolute_id(), ends })
        };
        once(&self.read.epoch, read).await.copied()
    }

    /// Those of all nodes.
    pub(super) async fn offers(&self) -> Known<&Vec<NodeOffer>> {
        once(&self.read.offers, async { Ok::<_, CliError>(self.mixnet()?.node_offers().await?) }).await
    }

    pub(super) async fn terms(&self) -> Known<&Terms> {
        once(&self.read.terms, async { Ok::<_, CliError>(Terms::read(&self.mixnet()?, 0).await?) }).await
    }

    pub(super) async fn can_move(&self) -> Known<bool> {
        once(&self.read.can_move, async { moves::are_supported(&self.mixnet()?).await }).await.copied()
    }

    pub(super) async fn is_upstream(&self) -> Known<bool> {
        once(&self.read.is_upstream, async { Ok::<_, CliError>(self.mixnet()?.is_upstream().await?) }).await.copied()
    }

    pub(super) async fn histories(&self) -> &Histories {
        self.read.histories.get_or_init(|| Histories::find(&self.apis, RECENT_DAYS, HISTORY_TIMEOUT)).await
    }

    pub(super) async fn hops(&self) -> Known<&HopsReport> {
        once(&self.read.hops, from_any_api::<HopsReport>(&self.apis, "v1/nym-nodes/hops", "list of hops")).await
    }

    /// With these nodes. The active ones, among which a better one may be, are read only if it `needs_advice`.
    pub(super) async fn market(
        &self,
        mut node_ids: Vec<NodeId>,
        needs_advice: impl Fn(&Market) -> bool,
    ) -> Known<Market> {
        node_ids.sort_unstable();
        node_ids.dedup();
        let ratings = self.read.ratings.get_or_init(|| Box::pin(Ratings::read(&self.apis, self.histories())));
        let (nodes, terms, ratings) = tokio::join!(in_time(self.nodes(node_ids)), self.terms(), ratings);
        let terms = terms?;
        let mut market = Market::new(terms.clone(), ratings);
        market.add(&nodes?, ratings);
        if needs_advice(&market) {
            let active = terms.set.roles().into_iter().filter(|(_, role)| role.is_active()).map(|(node_id, _)| node_id);
            market.add(once(&self.read.active_nodes, self.nodes(active.collect())).await?, ratings);
        }
        Ok(market)
    }

    async fn nodes(&self, node_ids: Vec<NodeId>) -> Result<Vec<NodeWithQueuedCosts>, CliError> {
        Ok(self.mixnet()?.nodes_by_id(&node_ids).await?)
    }

    async fn read_quorum(&self) -> Quorum {
        // It has a time limit of its own, at which it keeps what it has read.
        let mut pending = self.governance.pending().await;
        if self.network.details.contracts.multisig_contract_address.is_none() {
            pending.gaps.push("the network file names no multisig, so the quorum's proposals are unknown".to_owned());
        }
        // Votes cost more to read, so they come second: no flood of them hides a proposal.
        let of_quorum = pending.proposals.iter_mut().filter(|proposal| proposal.voters == Voters::Quorum);
        join_all(of_quorum.take(MAX_COUNTED).map(|proposal| async move {
            let Some(id) = proposal.id else { return };
            proposal.votes = in_time(self.governance.details(id, true)).await.ok().and_then(|details| details.votes);
        }))
        .await;
        let is_any_blocked = pending.proposals.iter().any(PendingProposal::is_blocked);
        let members = if is_any_blocked { in_time(self.governance.members()).await.ok() } else { None };
        Quorum { pending, members }
    }
}

/// A failure is kept too, so that a source that is down is waited for once.
async fn once<T, E: Display>(cell: &OnceCell<Known<T>>, read: impl Future<Output = Result<T, E>>) -> Known<&T> {
    let read = Box::pin(read);
    cell.get_or_init(|| in_time(read)).await.as_ref().map_err(String::clone)
}

fn no_answer() -> String {
    format!("no answer within {} s", TIMEOUT.as_secs())
}
