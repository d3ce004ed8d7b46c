//! Settings that shape a client's traffic, with the defaults of the published SDK (`docs/protocol/clients-and-exit.md` 2.5).
//!
//! A few are there only because programs name them, and say so.

mod farewell;
mod size;
mod text;

use std::time::Duration;

pub use farewell::{ForgetMe, RememberMe, SessionType};
use serde::{Deserialize, Serialize};
pub use size::PacketSize;

use crate::{PacketType, Recipient};

/// All settings: `DebugConfig { traffic: …, ..Default::default() }`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct DebugConfig {
    /// Packets with messages.
    pub traffic: Traffic,
    /// Packets without.
    pub cover_traffic: CoverTraffic,
    /// How arrived packets are told from lost ones.
    pub acknowledgements: Acknowledgements,
    /// The network's nodes.
    pub topology: Topology,
    /// The connection to the gateway.
    pub gateway_connection: GatewayConnection,
    /// Answers to anonymous senders.
    pub reply_surbs: ReplySurbs,
    /// Reports to a collector.
    pub stats_reporting: StatsReporting,
    /// What the gateway is asked to forget when the client disconnects.
    pub forget_me: ForgetMe,
    /// What it is asked to count, unless it is asked to forget.
    pub remember_me: RememberMe,
}

/// Packets with messages.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Traffic {
    /// How long each node keeps a packet, on average.
    pub average_packet_delay: Duration,
    /// Time between two packets, on average: random, and the same whether there is something to say or not.
    pub message_sending_average_delay: Duration,
    /// Packets leave as soon as they are made, and only if there is something to say: faster, and visible.
    pub disable_main_poisson_packet_distribution: bool,
    /// How often a packet is sent again at most, whatever its message says. `None` is ten times, over about six minutes.
    pub maximum_number_of_retransmissions: Option<u32>,
    /// The size of packets.
    pub primary_packet_size: PacketSize,
    /// Another one, for messages that take fewer bytes in it.
    pub secondary_packet_size: Option<PacketSize>,
    /// Packets go from gateway to gateway, where these allow it. **Nothing is hidden from them then.**
    pub disable_mix_hops: bool,
    /// There is one type.
    pub packet_type: PacketType,
    /// Without effect: all packets have one version, or nodes could tell cover traffic from messages.
    pub use_legacy_sphinx_format: bool,
    /// Without effect: a packet that is sent again takes a new route, since the last one may be broken.
    pub deterministic_route_selection: bool,
}

/// Packets that carry nothing, to the client itself.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct CoverTraffic {
    /// Time between two of them, on average. They come besides those that fill the gaps between messages.
    #[serde(with = "text::duration")]
    pub loop_cover_traffic_average_delay: Duration,
    /// There are none of them.
    pub disable_loop_cover_traffic_stream: bool,
    /// The share of them that has the primary size, where there is a secondary one.
    pub cover_traffic_primary_size_ratio: f64,
}

/// How arrived packets are told from lost ones.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Acknowledgements {
    /// How long each node keeps an ack, on average.
    #[serde(with = "text::duration")]
    pub average_ack_delay: Duration,
    /// How many times the expected delays to wait for an ack (what is not from 1 to below 100 counts as 1.5),
    pub ack_wait_multiplier: f64,
    /// and how much longer. Each further wait for the same packet is twice as long, up to 32 times.
    #[serde(with = "text::duration")]
    pub ack_wait_addition: Duration,
}

/// The network's nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Topology {
    /// Time between two looks at the list of nodes.
    #[serde(with = "text::duration")]
    pub topology_refresh_rate: Duration,
    /// How long a nym-api may take for an answer.
    #[serde(with = "text::duration")]
    pub topology_resolution_timeout: Duration,
    /// Percent of its packets that a mixnode must deliver to be used.
    pub minimum_mixnode_performance: u8,
    /// The same for gateways.
    pub minimum_gateway_performance: u8,
    /// How long the builder's `with_wait_for_gateway` waits.
    #[serde(with = "text::duration")]
    pub max_startup_gateway_waiting_period: Duration,
    /// How long the builder's `with_wait_for_initial_topology` waits.
    #[serde(with = "text::duration")]
    pub max_startup_network_waiting_period: Duration,
    /// The list of the start is kept. It is good until the nodes change their keys.
    pub disable_refreshing: bool,
    /// Without effect: all nodes are always read.
    pub use_extended_topology: bool,
    /// Clients are reached at a gateway that mixes in this epoch, too.
    pub ignore_egress_epoch_role: bool,
    /// A new client may choose a gateway that can be a mixnode, too.
    pub ignore_ingress_epoch_role: bool,
}

/// The connection to the gateway.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct GatewayConnection {
    /// How long a gateway may take for each step until the client is connected. The published SDK waits five minutes.
    #[serde(with = "text::duration")]
    pub gateway_response_timeout: Duration,
}

/// Answers to anonymous senders, each of whose packets takes one of the reply blocks (SURBs) that came with the question.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ReplySurbs {
    /// Reply blocks of a sender below which more are asked for. Answers leave so many, or half of what is there, for that.
    pub minimum_reply_surb_storage_threshold: usize,
    /// Most reply blocks that are kept for a sender.
    pub maximum_reply_surb_storage_threshold: usize,
    /// Fewest that are asked for at once.
    pub minimum_reply_surb_request_size: u32,
    /// Most that are asked for at once.
    pub maximum_reply_surb_request_size: u32,
    /// Most that are given to somebody who asks.
    pub maximum_allowed_reply_surb_request_size: u32,
    /// After how much silence they are asked for again,
    #[serde(with = "text::duration")]
    pub maximum_reply_surb_rerequest_waiting_period: Duration,
    /// how often,
    pub maximum_reply_surbs_rerequests: usize,
    /// and after how much silence the answers are given up.
    #[serde(with = "text::duration")]
    pub maximum_reply_surb_drop_waiting_period: Duration,
    /// How long an answer may take.
    #[serde(with = "text::duration")]
    pub maximum_reply_key_age: Duration,
    /// So many more than the minimum are kept in stock.
    pub minimum_reply_surb_threshold_buffer: usize,
    /// Without effect: a reply block has the hops of any other route.
    pub surb_mix_hops: Option<u8>,
}

/// Reports of a client's use to a collector. Without effect: this client reports to nobody, and logs a warning if it should.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct StatsReporting {
    /// Whether reports are wanted.
    pub enabled: bool,
    /// The collector.
    #[serde(with = "text::address")]
    pub provider_address: Option<Recipient>,
    /// Time between two reports.
    #[serde(with = "text::duration")]
    pub reporting_interval: Duration,
}

impl DebugConfig {
    /// As [`Traffic::validate`].
    pub fn validate(&self) -> bool {
        self.traffic.validate()
    }
}

impl Traffic {
    /// Whether the second size of packets, if there is one, is another than the first. A client runs either way.
    pub fn validate(&self) -> bool {
        self.secondary_packet_size != Some(self.primary_packet_size)
    }
}

impl Default for StatsReporting {
    fn default() -> Self {
        Self { enabled: true, provider_address: None, reporting_interval: Duration::from_secs(300) }
    }
}

impl Default for Traffic {
    fn default() -> Self {
        Self {
            average_packet_delay: Duration::from_millis(15),
            message_sending_average_delay: Duration::from_millis(20),
            disable_main_poisson_packet_distribution: false,
            maximum_number_of_retransmissions: None,
            primary_packet_size: PacketSize::RegularPacket,
            secondary_packet_size: None,
            disable_mix_hops: false,
            packet_type: PacketType::Mix,
            use_legacy_sphinx_format: true,
            deterministic_route_selection: false,
        }
    }
}

impl Default for CoverTraffic {
    fn default() -> Self {
        Self {
            loop_cover_traffic_average_delay: Duration::from_millis(200),
            disable_loop_cover_traffic_stream: false,
            cover_traffic_primary_size_ratio: 0.7,
        }
    }
}

impl Default for Acknowledgements {
    fn default() -> Self {
        Self {
            average_ack_delay: Duration::from_millis(15),
            ack_wait_multiplier: 1.5,
            ack_wait_addition: Duration::from_millis(1500),
        }
    }
}

impl Default for Topology {
    fn default() -> Self {
        Self {
            topology_refresh_rate: Duration::from_secs(5 * 60),
            topology_resolution_timeout: Duration::from_secs(5),
            minimum_mixnode_performance: 50,
            minimum_gateway_performance: 50,
            max_startup_gateway_waiting_period: Duration::from_secs(70 * 60),
            max_startup_network_waiting_period: Duration::from_secs(70 * 60),
            disable_refreshing: false,
            use_extended_topology: false,
            ignore_egress_epoch_role: true,
            ignore_ingress_epoch_role: true,
        }
    }
}

impl Default for GatewayConnection {
    fn default() -> Self {
        Self { gateway_response_timeout: Duration::from_secs(30) }
    }
}

impl Default for ReplySurbs {
    fn default() -> Self {
        Self {
            minimum_reply_surb_storage_threshold: 10,
            maximum_reply_surb_storage_threshold: 200,
            minimum_reply_surb_request_size: 10,
            maximum_reply_surb_request_size: 50,
            maximum_allowed_reply_surb_request_size: 500,
            maximum_reply_surb_rerequest_waiting_period: Duration::from_secs(10),
            maximum_reply_surbs_rerequests: 5,
            maximum_reply_surb_drop_waiting_period: Duration::from_secs(5 * 60),
            maximum_reply_key_age: Duration::from_secs(24 * 3600),
            minimum_reply_surb_threshold_buffer: 0,
            surb_mix_hops: None,
        }
    }
}
