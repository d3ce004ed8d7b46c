//! The exits that a network lists.

use std::collections::HashMap;
use std::sync::Arc;

use futures::future::{BoxFuture, FutureExt};
use nym_api_requests::NymApiClient;
use nym_api_requests::directory::{DescribedNode, NodeRole};
use nym_net::Route;
use nym_node_requests::Exits;
use nym_topology::{ExitPorts, HopKind, Node, Pool};
use url::Url;

use super::directory::Listings;
use super::topology::percent;
use super::{MixnetClient, Recipient};
use crate::Result;

/// What an exit does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExitKind {
    /// It opens TCP connections.
    NetworkRequester,
    /// It routes IP packets.
    IpPacketRouter,
}

/// Follows a client's list of nodes.
pub(super) struct ExitDirectory {
    listings: Arc<Listings>,
    /// What a nym-api says in the place of nodes that sign nothing about their exits, by identity.
    hearsay: HashMap<[u8; 32], Exits>,
    minimum_performance: u8,
}

impl MixnetClient {
    /// The exits of the client's network, drawn one after another by stake; those that their scores exclude come last. There are none
    /// where the program has chosen the nodes, or requires a stake floor that they miss. The published SDK does not have this.
    pub fn exits(&self, kind: ExitKind) -> BoxFuture<'_, Vec<Recipient>> {
        self.try_exits(kind).map(Result::unwrap_or_default).boxed()
    }

    pub(crate) async fn try_exits(&self, kind: ExitKind) -> Result<Vec<Recipient>> {
        ExitDirectory::of(self).await.list(kind, None)
    }
}

impl ExitDirectory {
    pub(super) async fn of(client: &MixnetClient) -> Self {
        let is_needed = client.network_nodes().is_some_and(|network| network.nodes.iter().any(is_unsigned_exit));
        let hearsay = if is_needed { hearsay(&client.nym_apis, &client.route).await } else { HashMap::new() };
        let minimum_performance = client.config.topology.minimum_gateway_performance;
        Self { listings: client.listings.clone(), hearsay, minimum_performance }
    }

    /// In the order in which to try them.
    pub(super) fn list(&self, kind: ExitKind, countries: Option<&[String]>) -> Result<Vec<Recipient>> {
        Ok(self.pool(kind, countries)?.order(&mut rand::thread_rng()).into_iter().copied().collect())
    }

    pub(super) fn ports(&self) -> Arc<ExitPorts> {
        self.listings.current().network.as_ref().map(|network| network.ports.clone()).unwrap_or_default()
    }

    /// The exits with their stakes.
    pub(super) fn pool(&self, kind: ExitKind, countries: Option<&[String]>) -> Result<Pool<Recipient>> {
        let listing = self.listings.current();
        let nodes = listing.network.iter().flat_map(|network| &network.nodes);
        let exits = nodes.filter_map(|node| Some((self.exit(node, kind)?, node.identity, node.performance)));
        let reachable = exits.filter(|((address, _), ..)| listing.topology.check_gateway(address.gateway()).is_ok());
        let is_wanted = |(_, location): &(Recipient, Option<&str>)| {
            let is_in = |country: &String| nym_files::country(country).is_ok_and(|code| Some(code) == *location);
            countries.is_none_or(|countries| countries.iter().any(is_in))
        };
        let pool = listing.nodes.stakes().pool(HopKind::Exit, reachable, percent(self.minimum_performance));
        let pool = pool.narrowed(is_wanted).filter_map(|(exit, _)| Some(exit));
        self.listings.stakes.admit(pool.weights().next().map(|_| pool.report()))?;
        Ok(pool)
    }

    /// Its address, and the country that its operator names.
    fn exit(&self, node: &Node, kind: ExitKind) -> Option<(Recipient, Option<&'static str>)> {
        let exits = if is_unsigned_exit(node) { self.hearsay.get(&node.identity)? } else { &node.exits };
        let address: Recipient = match kind {
            ExitKind::NetworkRequester => exits.network_requester.as_ref()?.parse().ok()?,
            ExitKind::IpPacketRouter => exits.ip_packet_router.as_ref()?.parse().ok()?,
        };
        let location = exits.location.as_deref().and_then(|text| nym_files::country(text).ok());
        (address.gateway().to_bytes() == node.identity).then_some((address, location))
    }
}

fn is_unsigned_exit(Node { exits, role, supported_roles, .. }: &Node) -> bool {
    exits.is_empty() && (*role == NodeRole::ExitGateway || supported_roles.exit_nr || supported_roles.exit_ipr)
}

async fn hearsay(nym_apis: &[Url], route: &Route) -> HashMap<[u8; 32], Exits> {
    let exits = |DescribedNode { description: said, .. }| {
        let exits = Exits {
            network_requester: said.network_requester.map(|exit| exit.address),
            ip_packet_router: said.ip_packet_router.map(|exit| exit.address),
            location: said.auxiliary_details.location,
        };
        (said.host_information.keys.ed25519, exits)
    };
    for url in nym_apis {
        match async { NymApiClient::new(url.clone(), route)?.described_nodes().await }.await {
            Ok(nodes) => return nodes.into_iter().map(exits).collect(),
            Err(error) => tracing::warn!(%error, "cannot fetch the list of exits from a nym-api"),
        }
    }
    HashMap::new()
}
