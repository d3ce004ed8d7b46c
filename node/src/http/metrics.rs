//! What the node has counted since it started.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use axum::response::Response;
use nym_node_requests::{EgressStats, IngressStats, MixingStats, PacketStats, VerlocStats, WireguardStats};
use parking_lot::Mutex;
use serde_json::json;
use time::OffsetDateTime;

use super::State;
use super::answer::{Output, OutputQuery};
use crate::counters::{Counters, DropReason};

/// Between two looks of [`MixingClock`].
const TICK: Duration = Duration::from_secs(30);

/// Remembers the last counts that it gave out, for upstream's older readers who want to know what came since.
pub(crate) struct MixingClock(Mutex<[(OffsetDateTime, [u64; 3]); 2]>);

impl Default for MixingClock {
    fn default() -> Self {
        Self(Mutex::new([(OffsetDateTime::now_utc(), [0; 3]); 2]))
    }
}

impl MixingClock {
    fn look(&self, now: OffsetDateTime, stats: &PacketStats) -> MixingStats {
        let mut looks = self.0.lock();
        if now - looks[1].0 >= TICK {
            let PacketStats { ingress_mixing: ingress, egress_mixing: egress } = stats;
            let received = ingress.forward_hop_packets_received + ingress.final_hop_packets_received;
            let dropped = ingress.forward_hop_packets_dropped + egress.forward_hop_packets_dropped;
            *looks = [looks[1], (now, [received, egress.forward_hop_packets_sent, dropped])];
        }
        let [(previous_update_time, before), (update_time, [received, sent, dropped])] = *looks;
        MixingStats {
            update_time,
            previous_update_time,
            received_since_startup: received,
            sent_since_startup: sent,
            dropped_since_startup: dropped,
            received_since_last_update: received - before[0],
            sent_since_last_update: sent - before[1],
            dropped_since_last_update: dropped - before[2],
        }
    }
}

/// Received, sent and dropped packets.
#[utoipa::path(get, path = "/metrics/packets-stats", tag = "metrics", params(OutputQuery),
    responses((status = 200, body = PacketStats)))]
pub(super) async fn packets_stats(told: State, output: Output) -> Response {
    output.write(&packets(&told.counters))
}

/// Packet statistics in the legacy format.
#[utoipa::path(get, path = "/metrics/mixing", tag = "metrics", params(OutputQuery),
    responses((status = 200, body = MixingStats)))]
pub(super) async fn mixing(told: State, output: Output) -> Response {
    output.write(&told.mixing.look(OffsetDateTime::now_utc(), &packets(&told.counters)))
}

/// WireGuard traffic in bytes.
#[utoipa::path(get, path = "/metrics/wireguard-stats", tag = "metrics", params(OutputQuery),
    responses((status = 200, body = WireguardStats)))]
pub(super) async fn wireguard_stats(told: State, output: Output) -> Response {
    let bytes = |name| told.description.vpn.as_ref().map_or(0, |vpn| vpn.counters.get(name));
    output.write(&WireguardStats { bytes_tx: bytes("bytes_to_clients"), bytes_rx: bytes("bytes_from_clients") })
}

/// Numbers of clients and sessions on the previous UTC day. The lists are empty: nothing is kept of single ones.
#[utoipa::path(get, path = "/metrics/sessions", tag = "metrics", params(OutputQuery), responses((status = 200, body = Value)))]
pub(super) async fn sessions(told: State, output: Output) -> Response {
    let [_, yesterday] = told.counters.sessions.lock().days(crate::unix_time());
    let date = OffsetDateTime::now_utc().date().previous_day().unwrap_or(time::Date::MIN);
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_readers_learn_what_came_since_the_last_look() {
        let clock = MixingClock::default();
        let start = clock.0.lock()[1].0;
        let stats = |sent| PacketStats {
            egress_mixing: EgressStats { forward_hop_packets_sent: sent, ..EgressStats::default() },
            ..PacketStats::default()
        };
        let looks = [(TICK, 5), (TICK + TICK / 2, 7), (TICK * 2, 9)].map(|(after, sent)| {
            let seen = clock.look(start + after, &stats(sent));
            (seen.sent_since_startup, seen.sent_since_last_update)
        });
        assert_eq!(looks, [(5, 5), (5, 5), (9, 4)]);
    }
}
