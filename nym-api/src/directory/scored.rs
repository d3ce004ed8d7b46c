//! Where the directory meets scores: it lists them, and lends the monitor its way of asking nodes.

use std::net::IpAddr;
use std::sync::Arc;

use futures::future::join_all;
use nym_api_requests::directory::{ConfigScore, DetailedPerformance, RoutingScore};
use nym_epochs::scores::Scores;
use nym_topology::AskingError;
use nyxd_client::mixnet::contract::types::{NodeId, NymNode};

use super::{Description, Directory, Snapshot};

/// Nodes that name the same address and are asked there, the oldest first.
const MOST_RIVALS: usize = 8;

impl Directory {
    /// The scores that nodes are listed with.
    pub(crate) fn scores(&self) -> Arc<Scores> {
        self.scores.read().clone()
    }

    /// Lists nodes with these scores.
    pub(crate) fn set_scores(&self, scores: Arc<Scores>) {
        *self.scores.write() = scores;
        self.publish();
    }

    /// What a node says of itself now.
    pub(crate) async fn describe(&self, node: &NymNode) -> Result<Description, AskingError> {
        self.asker.describe(node).await
    }

    /// Whether a node borrows an address at which nobody is bonded, such as another's second one: that one answers there, and it
    /// does not. It would be scored for the other's work.
    pub(crate) async fn borrows(&self, snapshot: &Snapshot, node: &NymNode, address: IpAddr) -> bool {
        let answers =
            async |node: &NymNode| self.describe(&NymNode { host: address.to_string(), ..node.clone() }).await.is_ok();
        let names_it = |said: &Description| said.host.ip_address.iter().any(|ip| ip.to_canonical() == address);
        let rivals = snapshot
            .registry()
            .bonds()
            .filter(|bond| bond.node != *node && snapshot.description(bond.node_id).is_some_and(names_it));
        let rivals: Vec<_> = rivals.take(MOST_RIVALS).map(|bond| answers(&bond.node)).collect();
        join_all(rivals).await.contains(&true) && !answers(node).await
    }

    /// What a node's clock shows, as HTTP writes it.
    pub(crate) async fn date_of(&self, node: &NymNode) -> Option<String> {
        self.asker.nodes.date(node).await
    }
}

impl Snapshot {
    /// Where clients send the packets of a node that says this.
    pub(crate) fn address_of(&self, said: &Description) -> Option<IpAddr> {
        said.own_addresses(&self.taken).next().map(|ip| ip.to_canonical())
    }

    /// What a listed node has said of itself.
    pub(crate) fn description(&self, node_id: NodeId) -> Option<&Description> {
        self.facts.described.get(&node_id).map(Arc::as_ref)
    }
}

/// A score in the members that published clients know. They have none for "not measured": such a node delivers what it is
/// listed with, and nobody has compared its version.
pub(super) fn detailed_performance(scores: &Scores, node_id: NodeId, said: &Description) -> DetailedPerformance {
    let (listed, node) = (scores.listing(node_id), scores.nodes().get(&node_id));
    DetailedPerformance {
        performance_score: listed.to_f64(),
        routing_score: RoutingScore { score: node.map_or(listed, |node| node.delivery).to_f64() },
        config_score: ConfigScore {
            score: node
                .map_or(1.0, |node| node.configuration.map_or(0.0, |configuration| configuration.score.to_f64())),
            versions_behind: node.and_then(|node| node.configuration?.behind),
            self_described_api_available: true,
            accepted_terms_and_conditions: said.details.accepted_operator_terms_and_conditions,
            runs_nym_node_binary: said.build.binary_name == "nym-node",
        },
    }
}
