//! What a node has counted (5.1).

use serde::{Deserialize, Serialize};
use time::OffsetDateTime;

/// `/metrics/packets-stats`: since the node started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct PacketStats {
    /// Packets that came from other nodes.
    pub ingress_mixing: IngressStats,
    /// Packets that went to other nodes.
    pub egress_mixing: EgressStats,
}

/// Packets that came from other nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct IngressStats {
    /// To go on.
    pub forward_hop_packets_received: u64,
    /// For clients.
    pub final_hop_packets_received: u64,
    /// Made for another key, changed on the way, or no packets at all.
    pub malformed_packets_received: u64,
    /// Seen before.
    pub replayed_packets_received: u64,
    /// Of the network's monitors.
    pub test_packets_received: u64,
    /// Whose sender asked for a longer delay than there is.
    pub excessive_delay_packets: u64,
    /// To go on, and dropped before they were sent.
    pub forward_hop_packets_dropped: u64,
    /// For clients that did not get them.
    pub final_hop_packets_dropped: u64,
}

/// Packets that went to other nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct EgressStats {
    /// Written to connections.
    pub forward_hop_packets_sent: u64,
    /// Dropped because the next hop takes none, or is no node.
    pub forward_hop_packets_dropped: u64,
    /// Acks of messages that have arrived.
    pub ack_packets_sent: u64,
}

/// `/metrics/mixing`: the same as upstream's older readers know it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[allow(missing_docs, reason = "the names say all that there is")]
pub struct MixingStats {
    /// When the counts were taken.
    #[serde(with = "time::serde::rfc3339")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub update_time: OffsetDateTime,
    /// When those were taken that `since_last_update` compares with.
    #[serde(with = "time::serde::rfc3339")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub previous_update_time: OffsetDateTime,
    pub received_since_startup: u64,
    pub sent_since_startup: u64,
    pub dropped_since_startup: u64,
    pub received_since_last_update: u64,
    pub sent_since_last_update: u64,
    pub dropped_since_last_update: u64,
}

/// `/metrics/wireguard-stats`
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct WireguardStats {
    /// Bytes sent to clients.
    pub bytes_tx: u64,
    /// Bytes received from clients.
    pub bytes_rx: u64,
}

/// `/metrics/verloc`: how far other nodes are.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct VerlocStats {
    /// The last measurement that is complete.
    pub previous: VerlocResult,
    /// The newest.
    pub current: VerlocResult,
}

/// A measurement of distances. Nodes of this implementation make none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "camelCase")]
pub enum VerlocResult {
    /// There is none.
    #[default]
    Unavailable,
    /// It is being made.
    MeasurementInProgress,
}
