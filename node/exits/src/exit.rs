//! An exit of either kind, at work.

use std::io;
use std::time::Duration;

use futures::future::{BoxFuture, FutureExt};
use nym_sdk::DebugConfig;
use nym_sdk::mixnet::MixnetClient;

use crate::{Counters, Link, Policy, packet_router, requester};

/// Reply blocks that are kept for a client: a window's worth, and some.
const MOST_BLOCKS: usize = 800;
/// Between two looks for new nodes and keys, as nodes have it.
const LOOK: Duration = Duration::from_secs(30);

/// An exit that is ready to serve. Clones share policy and counters.
#[derive(Clone, Debug)]
pub struct Exit {
    /// What it does.
    pub service: Service,
    /// Where it leads.
    pub policy: Policy,
    /// What it has done.
    pub counters: Counters,
}

/// What an exit does, within which limits.
#[derive(Clone, Debug)]
pub enum Service {
    /// It opens TCP connections.
    NetworkRequester(requester::Settings),
    /// It routes IP packets.
    IpPacketRouter(packet_router::Settings),
}

impl Exit {
    /// One that has counted nothing yet.
    pub fn new(service: Service, policy: Policy) -> Self {
        Self { service, policy, counters: Counters::default() }
    }

    /// A network requester with the usual limits.
    pub fn network_requester(policy: Policy) -> Self {
        Self::new(Service::NetworkRequester(requester::Settings::default()), policy)
    }

    /// An IP packet router with the usual limits.
    pub fn ip_packet_router(policy: Policy) -> Self {
        Self::new(Service::IpPacketRouter(packet_router::Settings::default()), policy)
    }

    /// The settings for the client of any. Everybody knows that an exit sends, so it has neither cover traffic nor a schedule.
    pub fn client_config() -> DebugConfig {
        let mut config = DebugConfig::default();
        config.traffic.disable_main_poisson_packet_distribution = true;
        config.cover_traffic.disable_loop_cover_traffic_stream = true;
        config.topology.topology_refresh_rate = LOOK;
        config.reply_surbs.maximum_reply_surb_storage_threshold = MOST_BLOCKS;
        config
    }

    /// Serves until the client ends.
    ///
    /// # Errors
    /// A packet router's device cannot be used.
    pub fn serve(self, client: MixnetClient) -> BoxFuture<'static, io::Result<()>> {
        self.serve_link(Link::through(async { Some(client) }.boxed()))
    }

    /// Serves until the link ends.
    ///
    /// # Errors
    /// As [`Self::serve`].
    pub fn serve_link(self, link: Link) -> BoxFuture<'static, io::Result<()>> {
        let Self { service, policy, counters } = self;
        let following = policy.clone().follow().map(Ok).boxed();
        let serving = match service {
            Service::NetworkRequester(settings) => requester::serve(link, policy, settings, counters).map(Ok).boxed(),
            Service::IpPacketRouter(settings) => packet_router::serve(link, policy, settings, counters).boxed(),
        };
        futures::future::select(serving, following).map(|first| first.factor_first().0).boxed()
    }
}

impl Service {
    /// Lowers its limits to so many sockets. True if they were higher.
    pub fn keep_within(&mut self, sockets: usize) -> bool {
        let lower = |limit: &mut usize, most: usize| std::mem::replace(limit, most.min(*limit)) > most;
        match self {
            // While it connects, each has up to four.
            Self::NetworkRequester(settings) => lower(&mut settings.most_connections, sockets / 4),
            Self::IpPacketRouter(packet_router::Settings { limits, .. }) => {
                lower(&mut limits.most_connections, sockets / 2) | lower(&mut limits.most_datagram_flows, sockets / 2)
            }
        }
    }

    /// In metrics, and in the names of keys and folders.
    pub fn name(&self) -> &'static str {
        match self {
            Self::NetworkRequester(_) => "network_requester",
            Self::IpPacketRouter(_) => "ip_packet_router",
        }
    }
}
