//! What goes wrong in a mixnet, with every node a process of its own.

mod clients;
mod gateways;
mod mixes;

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use futures::StreamExt;
use futures::future::join_all;
use mixnet_rig::directory::Directory;
use nym_network::{ApiUrl, NymNetworkDetails};
use nym_node::{DropReason, Mode};
use nym_sdk::DebugConfig;
use nym_sdk::mixnet::{IncludedSurbs, MixnetClient, MixnetClientBuilder, MixnetMessageSender};
use tempfile::TempDir;
use test_support::{eventually, in_time};

use crate::process::Process;

/// The first gateway of a network with three mixnodes.
const GATEWAY: usize = 3;

struct Mixnet {
    /// Mixnodes, which get the layers in turn, then gateways.
    nodes: Vec<Process>,
    directory: Directory,
    _folder: TempDir,
}

impl Mixnet {
    async fn start(mixnodes: usize, gateways: usize) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let start = async |number: usize| {
            let mode = if number < mixnodes { Mode::Mixnode } else { Mode::EntryGateway };
            Process::start(&folder.path().join(number.to_string()), mode).await
        };
        let nodes = join_all((0..mixnodes + gateways).map(start)).await;
        let mut directory = Directory::start().await;
        directory.describe(&nodes.iter().map(|node| node.http_address).collect::<Vec<_>>()).await;
        Self { nodes, directory, _folder: folder }
    }

    /// A client of the SDK at this node. It sends no cover traffic, soon sends a packet again, and never gives one up.
    async fn client(&self, gateway: usize, ack_wait: Duration) -> MixnetClient {
        let mut config = DebugConfig::default();
        config.traffic.disable_main_poisson_packet_distribution = true;
        config.traffic.maximum_number_of_retransmissions = Some(u32::MAX);
        config.traffic.average_packet_delay = Duration::from_millis(1);
        config.cover_traffic.disable_loop_cover_traffic_stream = true;
        config.acknowledgements.average_ack_delay = Duration::from_millis(1);
        config.acknowledgements.ack_wait_addition = ack_wait;
        let apis = vec![ApiUrl::plain(self.directory.url.parse().unwrap())];
        let builder = MixnetClientBuilder::new_ephemeral()
            .debug_config(config)
            .network_details(NymNetworkDetails::new("test").with_nym_api_urls(apis).into())
            .request_gateway(bs58::encode(self.directory.nodes[gateway].ed25519_identity_pubkey).into_string());
        builder.build().unwrap().connect_to_mixnet().await.unwrap()
    }

    async fn dropped(&self, node: usize, reason: DropReason) -> u64 {
        self.nodes[node].metric(&format!("nym_node_packets_dropped{{reason=\"{}\"}}", reason.name())).await
    }
}

/// Numbered messages from one client to another.
struct Traffic {
    sender: MixnetClient,
    recipient: MixnetClient,
    arrived: BTreeSet<Vec<u8>>,
}

impl Traffic {
    async fn between(mixnet: &Mixnet, [from, to]: [usize; 2], ack_wait: Duration) -> Self {
        let (sender, recipient) = (mixnet.client(from, ack_wait).await, mixnet.client(to, ack_wait).await);
        Self { sender, recipient, arrived: BTreeSet::new() }
    }

    async fn send(&self, numbers: Range<usize>) {
        for number in numbers {
            let surbs = IncludedSurbs::expose_self_address();
            self.sender.send_message(*self.recipient.nym_address(), number.to_string(), surbs).await.unwrap();
        }
    }

    /// Returns once so many have arrived in all, none of them twice.
    async fn receive(&mut self, count: usize) {
        while self.arrived.len() < count {
            let message = in_time(self.recipient.next()).await.unwrap().message;
            assert!(self.arrived.insert(message), "a message has arrived twice");
        }
    }
}
