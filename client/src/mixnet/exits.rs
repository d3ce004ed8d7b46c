//! The exits that a client may use, and which of them it takes next (`docs/protocol/hops.md` §5).

mod failures;
mod wish;

use std::sync::Arc;

use failures::Failures;
use futures::future::BoxFuture;
use nym_topology::{ExitStanding, HopKind, Node, Pool, Site, Topology};
use tokio::time::Instant;
pub use wish::ExitWish;

use super::directory::Listings;
use super::ends::Ends;
use super::line::{Line, Mark};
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

/// Follows a client's list of nodes, and the user's list of entries.
#[derive(Debug)]
pub(crate) struct ExitChoice {
    wish: ExitWish,
    listings: Arc<Listings>,
    ends: Arc<Ends>,
    pub(crate) line: Line,
    minimum_performance: u8,
    failures: Failures,
}

impl MixnetClient {
    /// The exits of the client's network, drawn one after another by stake; those that their scores exclude come last. None is an
    /// entry of the user, or shares the operator or subnet of this client's gateway. The first counts as used, so it becomes no entry
    /// for a day. There are none where the program has chosen the nodes, or requires a stake floor that they miss. The published SDK
    /// does not have this.
    pub fn exits(&self, kind: ExitKind) -> BoxFuture<'_, Vec<Recipient>> {
        Box::pin(async move {
            let choice = ExitChoice::new(self, ExitWish::new(kind, Vec::new())).await;
            let exits = choice.list().unwrap_or_default();
            choice.note_use(exits.first().copied());
            exits
        })
    }
}

impl ExitChoice {
    pub(crate) async fn new(client: &MixnetClient, wish: ExitWish) -> Self {
        wish.complete(client.network_nodes().as_deref(), &client.nym_apis, &client.route).await;
        Self {
            wish,
            listings: client.listings.clone(),
            ends: client.ends.clone(),
            line: client.handles.sender.line.clone(),
            minimum_performance: client.config.topology.minimum_gateway_performance,
            failures: Failures::default(),
        }
    }

    /// The named exits, or else all that the client may use, in the order in which to try them.
    pub(crate) fn list(&self) -> Result<Vec<Recipient>> {
        if self.is_named() {
            return Ok(self.wish.named.clone());
        }
        Ok(self.pool()?.order(&mut rand::thread_rng()).into_iter().copied().collect())
    }

    /// The exit to take next. Call [`Self::note_use`] before it is used.
    pub(crate) fn best(&self) -> Result<Option<Recipient>> {
        Ok(self.failures.next(&self.list()?, Instant::now()))
    }

    /// These are the exits in use from now on.
    pub(crate) fn note_use(&self, exits: impl IntoIterator<Item = Recipient>) {
        let Some(network) = self.listings.current().network.clone() else { return };
        let nodes: Vec<&Node> = exits.into_iter().filter_map(|exit| self.wish.node_of(&exit, &network)).collect();
        let in_use = self.ends.exits.lock().clone();
        for node in nodes.iter().filter(|node| !in_use.contains(&node.identity)) {
            self.warn_of(node, &network);
        }
        self.ends.note_exits(nodes.iter().map(|node| node.identity).collect());
    }

    /// The client leaves an exit for a reason that its entry cannot cause.
    pub(crate) fn pass_over(&mut self, exit: Recipient) {
        self.failures.note(exit, false, Instant::now());
    }

    /// An exit has been silent since `mark`. A drawn one is left only if it is to blame. Returns whether it is kept.
    pub(crate) fn judge_silence(&mut self, exit: Recipient, mark: Mark) -> bool {
        let is_kept = !self.is_named() && !self.ends.blames_exit(&self.line, mark);
        if !is_kept {
            self.note_silent(exit);
        }
        is_kept
    }

    /// An exit has been silent while cover loops returned.
    pub(super) fn note_silent(&mut self, exit: Recipient) {
        self.failures.note(exit, !self.is_named(), Instant::now());
        if !self.may_draw() {
            self.ends.note_fault("several exits have been silent, so the client draws no other today");
        }
    }

    pub(super) fn may_draw(&self) -> bool {
        self.failures.may_draw(&self.list().unwrap_or_default(), Instant::now())
    }

    pub(super) fn has_just_failed(&self, exit: &Recipient) -> bool {
        self.failures.has_just_failed(exit, Instant::now())
    }

    /// An exit that the user has named is used for every port.
    pub(super) fn allows(&self, exit: Recipient, port: u16) -> bool {
        let (listing, identity) = (self.listings.current(), exit.gateway().to_bytes());
        self.is_named() || listing.network.as_ref().is_none_or(|network| network.ports.allows(&identity, port))
    }

    /// The exits that may be drawn, with their stakes.
    ///
    /// # Errors
    /// The user's entries rule out all wanted exits, or the user requires a floor that they miss.
    pub(super) fn pool(&self) -> Result<Pool<Recipient>> {
        let listing = self.listings.current();
        let nodes = listing.network.iter().flat_map(|network| &network.nodes);
        let exits = nodes.filter_map(|node| Some((self.exit(node)?, node.identity, node.performance)));
        let reachable = exits.filter(|(exit, ..)| listing.topology.check_gateway(exit.address.gateway()).is_ok());
        let pool = listing.nodes.stakes().pool(HopKind::Exit, reachable, percent(self.minimum_performance));
        let pool = pool.narrowed(|exit| exit.is_wanted);
        let example = pool.choose(&mut rand::thread_rng()).map(|exit| exit.address);
        self.listings.stakes.admit(example.map(|_| pool.report()))?;

        let (list, now) = self.ends.entries.read();
        let entry = self.ends.entry_site(listing.network.as_deref());
        let pool = list.exits(pool, |exit| &exit.site, &entry, self.ends.allows_related, now);
        if example.is_some() && pool.weights().next().is_none() {
            return Err(self.wish.refusal(example));
        }
        Ok(pool.filter_map(|exit| Some(exit.address)))
    }

    fn is_named(&self) -> bool {
        !self.wish.named.is_empty()
    }

    fn exit(&self, node: &Node) -> Option<Listed> {
        let exits = self.wish.exits_of(node)?;
        Some(Listed { address: self.wish.address(node, exits)?, site: node.site(), is_wanted: self.wish.allows(exits) })
    }

    /// Such an exit is used only if the user has named it, or as the last resort.
    fn warn_of(&self, exit: &Node, network: &Topology) {
        let (list, now) = self.ends.entries.read();
        let relation = self.ends.entry_site(Some(network)).relation(&exit.site());
        if let Some(relation) = relation.filter(|one| one.is_refused(self.ends.allows_related)) {
            tracing::warn!(
                "the entry and the exit {relation}, so one party could link your IP address to your traffic"
            );
        } else if list.standing(&exit.identity, now) >= ExitStanding::Contacted {
            tracing::warn!("the exit has recently seen your IP address, and could link it to your traffic");
        }
    }
}

/// An exit of the node list.
struct Listed {
    address: Recipient,
    site: Site,
    is_wanted: bool,
}
