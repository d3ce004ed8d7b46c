//! Settings that shape a client's traffic, with the defaults of the published SDK (`docs/protocol/clients-and-exit.md` 2.5).
//!
//! Every setting here has an effect; those that the published SDK has besides are not there.

use serde::{Deserialize, Serialize};
use std::time::Duration;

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
    /// How often a packet is sent again until its message is given up. `None` is ten times, over about six minutes.
    pub maximum_number_of_retransmissions: Option<u32>,
}

/// Packets that carry nothing, to the client itself.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct CoverTraffic {
    /// Time between two of them, on average. They come besides those that fill the gaps between messages.
    pub loop_cover_traffic_average_delay: Duration,
    /// There are none of them.
    pub disable_loop_cover_traffic_stream: bool,
}

/// How arrived packets are told from lost ones.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Acknowledgements {
    /// How long each node keeps an ack, on average.
    pub average_ack_delay: Duration,
    /// How many times the expected delays to wait for an ack,
    pub ack_wait_multiplier: f64,
    /// and how much longer. Each further wait for the same packet is twice as long, up to 32 times.
    pub ack_wait_addition: Duration,
}

/// The network's nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Topology {
    /// Time between two looks at the list of nodes.
    pub topology_refresh_rate: Duration,
    /// How long a nym-api may take for an answer.
    pub topology_resolution_timeout: Duration,
    /// Percent of its packets that a mixnode must deliver to be used.
    pub minimum_mixnode_performance: u8,
    /// The same for gateways.
    pub minimum_gateway_performance: u8,
    /// How long the builder's `with_wait_for_gateway` waits.
    pub max_startup_gateway_waiting_period: Duration,
}

/// The connection to the gateway.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct GatewayConnection {
    /// How long a gateway may take for each step until the client is connected. The published SDK waits five minutes.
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
    pub minimum_reply_surb_request_size: usize,
    /// Most that are asked for at once.
    pub maximum_reply_surb_request_size: usize,
    /// Most that are given to somebody who asks.
    pub maximum_allowed_reply_surb_request_size: u32,
    /// After how much silence they are asked for again,
    pub maximum_reply_surb_rerequest_waiting_period: Duration,
    /// how often,
    pub maximum_reply_surbs_rerequests: u32,
    /// and after how much silence the answers are given up.
    pub maximum_reply_surb_drop_waiting_period: Duration,
    /// How long an answer may take.
    pub maximum_reply_key_age: Duration,
}

impl Default for Traffic {
    fn default() -> Self {
        Self {
            average_packet_delay: Duration::from_millis(15),
            message_sending_average_delay: Duration::from_millis(20),
            disable_main_poisson_packet_distribution: false,
            maximum_number_of_retransmissions: None,
        }
    }
}

impl Default for CoverTraffic {
    fn default() -> Self {
        Self { loop_cover_traffic_average_delay: Duration::from_millis(200), disable_loop_cover_traffic_stream: false }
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
        }
    }
}
