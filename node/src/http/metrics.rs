//! What the node has counted. A reader without the access token sees only [finished days](super::days).

use std::sync::atomic::{AtomicU64, Ordering};

use axum::http::HeaderMap;
use axum::response::Response;
use nym_io::clock;
use nym_node_requests::{EgressStats, IngressStats, MixingStats, PacketStats, VerlocStats, WireguardStats};
use serde_json::json;

use super::answer::{Output, OutputQuery};
use super::days::Traffic;
use super::{State, Told};
use crate::counters::{Counters, DropReason};

/// Received, sent and dropped packets. Without the access token: as of the last midnight UTC, and rounded.
#[utoipa::path(get, path = "/metrics/packets-stats", tag = "metrics", params(OutputQuery),
    responses((status = 200, body = PacketStats)))]
pub(super) async fn packets_stats(told: State, headers: HeaderMap, output: Output) -> Response {
    let [_, latest] = visible(&told, &headers);
    output.write(&latest.packets)
}

/// Packet statistics in the legacy format. Without the access token: as of the last midnight UTC, and rounded.
#[utoipa::path(get, path = "/metrics/mixing", tag = "metrics", params(OutputQuery),
    responses((status = 200, body = MixingStats)))]
pub(super) async fn mixing(told: State, headers: HeaderMap, output: Output) -> Response {
    let [previous, latest] = visible(&told, &headers);
    output.write(&latest.mixing_since(&previous))
}

/// WireGuard traffic in bytes. Without the access token: as of the last midnight UTC, and rounded.
#[utoipa::path(get, path = "/metrics/wireguard-stats", tag = "metrics", params(OutputQuery),
    responses((status = 200, body = WireguardStats)))]
pub(super) async fn wireguard_stats(told: State, headers: HeaderMap, output: Output) -> Response {
    let [_, latest] = visible(&told, &headers);
    output.write(&latest.wireguard)
}

/// Numbers of clients and sessions on the previous UTC day. The lists are empty: nothing is kept of single ones.
#[utoipa::path(get, path = "/metrics/sessions", tag = "metrics", params(OutputQuery), responses((status = 200, body = Value)))]
pub(super) async fn sessions(told: State, output: Output) -> Response {
    let [_, yesterday] = told.counters.sessions.lock().days(crate::unix_time());
    let date = clock::now_utc().date().previous_day().unwrap_or(time::Date::MIN);
    output.write(&json!({
        "update_time": format!("{date}T00:00:00Z"),
        "unique_active_users": yesterday.users,
        "unique_active_users_hashes": [],
        "sessions": [],
        "sessions_started": yesterday.started,
        "sessions_finished": yesterday.finished,
    }))
}

/// Round-trip times to other nodes. Where verloc is enabled, a finished run is an object with the key `data` instead of a string.
#[utoipa::path(get, path = "/metrics/verloc", tag = "metrics", params(OutputQuery),
    responses((status = 200, body = VerlocStats)))]
pub(super) async fn verloc(told: State, output: Output) -> Response {
    output.write(&*told.distances.lock())
}

/// The previous and the latest counts that a reader may see.
fn visible(told: &Told, headers: &HeaderMap) -> [Traffic; 2] {
    let [previous, latest] = told.days.lock().traffic();
    if told.has_token(headers) { [latest, traffic(told)] } else { [previous, latest] }
}

/// The live counts.
pub(super) fn traffic(told: &Told) -> Traffic {
    let bytes = |name| told.description.vpn.as_ref().map_or(0, |vpn| vpn.counters.get(name));
    Traffic {
        time: clock::now_utc(),
        packets: packets(&told.counters),
        wireguard: WireguardStats { bytes_tx: bytes("bytes_to_clients"), bytes_rx: bytes("bytes_from_clients") },
    }
}

pub(super) fn packets(counters: &Counters) -> PacketStats {
    let load = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
    let dropped = |reasons: &[DropReason]| reasons.iter().map(|reason| counters.dropped(*reason)).sum::<u64>();
    PacketStats {
        ingress_mixing: IngressStats {
            forward_hop_packets_received: load(&counters.forward_received),
            final_hop_packets_received: load(&counters.final_received),
            malformed_packets_received: dropped(&[DropReason::Malformed, DropReason::OtherRotation]),
            replayed_packets_received: dropped(&[DropReason::Replayed]),
            test_packets_received: 0,
            excessive_delay_packets: load(&counters.excessive_delays),
            forward_hop_packets_dropped: dropped(&[DropReason::NotMixing, DropReason::TooManyDelayed]),
            final_hop_packets_dropped: dropped(&[
                DropReason::NoClients,
                DropReason::UnknownClient,
                DropReason::MailboxFull,
            ]),
        },
        egress_mixing: EgressStats {
            forward_hop_packets_sent: load(&counters.sent),
            forward_hop_packets_dropped: dropped(&[
                DropReason::UnknownNextHop,
                DropReason::QueueFull,
                DropReason::Unreachable,
            ]),
            ack_packets_sent: load(&counters.acks),
        },
    }
}
