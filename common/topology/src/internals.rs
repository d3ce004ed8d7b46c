//! For this project's programs alone. These items may change in any release.

use std::sync::Arc;

use futures::TryStreamExt as _;
pub use nym_client_core::internals::{Floors, Pool, Stakes};
pub use nym_client_core::topology::{HopKind, HopStake};
use nym_node_requests::Signed;
use nyxd_client::internals::{Changes, Policy};
use nyxd_client::mixnet::Mixnet;

pub use crate::agents::Agent;
pub use crate::approved::{DescriptionList, Review};
use crate::chain::Chain;
pub use crate::entry_gateway::EntryGateway;
pub use crate::ports::{ExitPorts, PortStatement, Ports, StakeShare};
pub use crate::price::{GroupStake, HopReport, HopsReport, NodeWeight, OperatorStake, Price, report_hops};
pub use crate::staked::{Service, StakedTopology};
pub use crate::stakes::{ReportedStakes, StakeTable, reported_stakes};
use crate::{Agents, Cache, ChainSource, Follower, NymTopology, Settings, Sources, Topology, TopologyError};

/// The node versions in the mixnet contract, oldest first, as two endpoints report them.
///
/// # Errors
/// No endpoint answers, or they disagree.
pub async fn version_history(source: ChainSource) -> Result<Vec<String>, TopologyError> {
    let read = async |mixnet: Mixnet| {
        mixnet.node_version_history().map_ok(|entry| entry.version_information.semver).try_collect().await
    };
    let chain = Chain::new(source, Settings::default().request_timeout, None)?;
    Ok(chain.agreed(Policy::TOPOLOGY, &|mixnet| Box::pin(read(mixnet))).await?.value)
}

/// Whether the network is local and has no trust anchor. It hides nobody, and its clock may have been moved.
pub fn is_development(network: &nym_network::NymNetworkDetails) -> bool {
    Sources::of(network).is_ok_and(|sources| sources.is_development())
}

/// Makes a follower ask the chain only when `changes` has a read due, or descriptions are.
pub fn woken_by(mut follower: Follower, changes: Changes) -> Follower {
    follower.changes = changes;
    follower
}

/// [`Follower::follow`], which also tells the stakes, and whether the mixnet contract is upstream's. That has the evidence of the topology.
pub fn follow_with_kind(
    follower: Follower,
    wants: impl Fn() -> bool + Send,
    tell: impl FnMut(StakedTopology, bool) + Send,
) -> impl Future<Output = ()> {
    follower.follow_with_kind(wants, tell)
}

/// [`Agents::read`], with their identities.
///
/// # Errors
/// The same.
pub async fn read_agents(agents: &Agents) -> Result<Vec<Agent>, TopologyError> {
    agents.read_all().await
}

/// Makes a cache serve these lists, instead of those that it was given before.
pub fn serve_lists<'a>(cache: &Cache, lists: impl IntoIterator<Item = &'a DescriptionList>) {
    cache.set_lists(lists);
}

/// Makes a cache serve this table of stakes, beside those of the last epochs.
pub fn serve_stakes(cache: &Cache, table: &StakeTable) {
    cache.add_stakes(table);
}

/// Makes a cache serve these statements, instead of those that it was given before.
pub fn serve_ports<'a>(cache: &Cache, statements: impl IntoIterator<Item = &'a Signed<PortStatement>>) {
    cache.set_ports(statements);
}

/// Makes a follower read the stakes with every topology, and the exits' ports in every epoch. It then uses no reading whose table
/// it cannot get.
pub fn with_stakes(follower: Follower) -> Follower {
    follower.with_stakes()
}

/// Adds the stakes to the topology that this follower has just returned.
pub fn staked(follower: &Follower, topology: Arc<Topology>) -> StakedTopology {
    follower.staked(topology)
}

/// Reads the network once, with its stakes.
///
/// # Errors
/// As [`Follower::read`].
pub async fn read_staked(follower: Follower) -> Result<StakedTopology, TopologyError> {
    let mut follower = follower.with_stakes();
    let topology = follower.read().await?;
    Ok(follower.staked(topology))
}

/// The stakes of nodes that an application has handed back unchanged. Any others are equally likely.
pub fn stakes_of(nodes: &NymTopology) -> Arc<Stakes> {
    nodes.stakes()
}

/// How a client follows the network through its gateway (`docs/protocol/topology.md` §7).
pub trait ThroughGateway {
    /// The last verified topology, however old, if a gateway could prove a newer one. Nothing is sent.
    fn stored(&self) -> Option<Arc<Topology>>;

    /// From now on, other servers are contacted only if this gateway fails and the last list is too old. That takes a trust anchor.
    /// A follower that was built in an active relay also asks this gateway first for the files that the chain names.
    fn set_gateway(&mut self, gateway: Option<EntryGateway>);

    /// The current topology, if the gateway proves it. No other server is contacted, except the chain at a first start.
    fn read_from_gateway(&mut self) -> futures::future::BoxFuture<'_, Option<Arc<Topology>>>;

    /// Whether the list is all that a client may use, because it is approved or comes from the gateway.
    fn is_exclusive(&self) -> bool;
}

impl ThroughGateway for Follower {
    fn stored(&self) -> Option<Arc<Topology>> {
        self.last_verified().filter(|_| self.takes_proofs()).map(Arc::new)
    }

    fn set_gateway(&mut self, gateway: Option<EntryGateway>) {
        self.use_gateway(gateway);
    }

    fn read_from_gateway(&mut self) -> futures::future::BoxFuture<'_, Option<Arc<Topology>>> {
        Box::pin(async move {
            self.start_light_client().await.ok()?;
            self.refresh_from_gateway().await
        })
    }

    fn is_exclusive(&self) -> bool {
        self.is_pinned() || self.takes_proofs()
    }
}
