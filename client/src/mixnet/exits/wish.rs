//! The exits that a client wants, and the entries that leave it one.

use std::collections::HashMap;
use std::sync::Arc;

use nym_api_requests::NymApiClient;
use nym_api_requests::directory::{DescribedNode, NodeRole};
use nym_net::Route;
use nym_node_requests::Exits;
use nym_topology::{Entries, ExitStanding, Node, Pool, Site, Topology};
use tokio::sync::OnceCell;
use url::Url;

use super::ExitKind;
use crate::mixnet::{NetworkRequesterSelector, Recipient};
use crate::{Error, Result};

/// The exits that a client wants. For this project's programs alone.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct ExitWish {
    pub(super) kind: ExitKind,
    /// If there are none, exits are drawn.
    pub(super) named: Vec<Recipient>,
    countries: Option<Vec<String>>,
    /// What a nym-api says in the place of nodes that sign nothing about their exits, by identity. Clones ask only once.
    hearsay: Arc<OnceCell<HashMap<[u8; 32], Exits>>>,
}

impl ExitWish {
    /// The `named` exits in their order, or without any all of this kind.
    pub fn new(kind: ExitKind, named: Vec<Recipient>) -> Self {
        Self { kind, named, countries: None, hearsay: Arc::default() }
    }

    /// The entries of `pool` behind which the client gets such an exit.
    ///
    /// # Errors
    /// There are entries and such exits, but none go together.
    pub fn entries<'a>(
        &self,
        pool: Pool<&'a Node>,
        network: &Topology,
        entries: &Entries,
        allows_related: bool,
    ) -> Result<Pool<&'a Node>> {
        let is_related =
            |entry: &Site, exit: &Site| entry.relation(exit).is_some_and(|one| one.is_refused(allows_related));
        let is_empty = |pool: &Pool<&Node>| pool.weights().next().is_none();
        if is_empty(&pool) {
            return Ok(pool);
        }
        if !self.named.is_empty() {
            let named: Vec<Site> =
                self.named.iter().filter_map(|exit| self.node_of(exit, network)).map(Node::site).collect();
            let pool = pool.without(|entry| named.iter().any(|exit| is_related(&entry.site_as_entry(None), exit)));
            return Some(pool).filter(|pool| !is_empty(pool)).ok_or_else(|| {
                Error::new_unsupported(
                    "every gateway is the named exit, or shares its operator or subnet, and could link your IP address to your \
                     traffic: choose another exit, or accept that risk with --allow-related or by naming a gateway",
                )
            });
        }
        let may_be_wanted = |node: &&Node| match self.exits_of(node) {
            Some(exits) => self.address(node, exits).is_some() && self.allows(exits),
            None => !self.hearsay.initialized(),
        };
        let wanted: Vec<&Node> = network.nodes.iter().filter(may_be_wanted).collect();
        let Some(example) = wanted.first() else { return Ok(pool) };
        let (list, now) = entries.read();
        let free = wanted.iter().filter(|exit| list.standing(&exit.identity, now) != ExitStanding::Entry);
        let free: Vec<Site> = free.map(|exit| exit.site()).collect();
        let pool = pool.without(|entry| {
            let entry = entry.site_as_entry(None);
            free.iter().all(|exit| is_related(&entry, exit))
        });
        let example = self.exits_of(example).and_then(|exits| self.address(example, exits));
        Some(pool).filter(|pool| !is_empty(pool)).ok_or_else(|| self.refusal(example))
    }

    /// Asks these nym-apis for the exits that the node list lacks.
    pub(in crate::mixnet) async fn complete(&self, network: Option<&Topology>, nym_apis: &[Url], route: &Route) {
        if self.named.is_empty() && network.is_some_and(|network| network.nodes.iter().any(is_unsigned_exit)) {
            self.hearsay.get_or_init(|| hearsay(nym_apis, route)).await;
        }
    }

    pub(super) fn exits_of<'a>(&'a self, node: &'a Node) -> Option<&'a Exits> {
        if is_unsigned_exit(node) { self.hearsay.get()?.get(&node.identity) } else { Some(&node.exits) }
    }

    /// The address of a node's exit of this kind, if it is at that node.
    pub(super) fn address(&self, node: &Node, exits: &Exits) -> Option<Recipient> {
        let text = match self.kind {
            ExitKind::NetworkRequester => exits.network_requester.as_ref()?,
            ExitKind::IpPacketRouter => exits.ip_packet_router.as_ref()?,
        };
        text.parse().ok().filter(|address: &Recipient| address.gateway().to_bytes() == node.identity)
    }

    /// Whether their operator names a wanted country.
    pub(super) fn allows(&self, exits: &Exits) -> bool {
        let location = exits.location.as_deref().and_then(|text| nym_files::country(text).ok());
        let is_in = |country: &String| nym_files::country(country).is_ok_and(|code| Some(code) == location);
        self.countries.as_ref().is_none_or(|countries| countries.iter().any(is_in))
    }

    /// The node that runs an exit. An exit on another machine is only a client of its gateway, which does not see its traffic.
    pub(super) fn node_of<'a>(&self, exit: &Recipient, network: &'a Topology) -> Option<&'a Node> {
        let node = network.node(&exit.gateway().to_bytes())?;
        (is_unsigned_exit(node) || self.address(node, &node.exits) == Some(*exit)).then_some(node)
    }

    /// All wanted exits are ruled out, such as `example`.
    pub(super) fn refusal(&self, example: Option<Recipient>) -> Error {
        let place = self.countries.as_ref().map(|codes| format!(" in {}", codes.join(", "))).unwrap_or_default();
        let example = example.map_or_else(|| "ADDRESS".to_owned(), |exit| exit.to_string());
        Error::new_unsupported(format!(
            "every exit{place} is one of your entry gateways, or shares the entry's operator or subnet (see --allow-related), and \
             could link your IP address to your traffic. To accept that risk, name one: --provider {example}"
        ))
    }
}

impl From<NetworkRequesterSelector> for ExitWish {
    fn from(selector: NetworkRequesterSelector) -> Self {
        let any = Self::new(ExitKind::NetworkRequester, Vec::new());
        match selector {
            NetworkRequesterSelector::Any => any,
            NetworkRequesterSelector::InCountries(codes) => Self { countries: Some(codes), ..any },
            NetworkRequesterSelector::Exact(address) => Self { named: vec![*address], ..any },
        }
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
