//! What the node has counted since it started.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use nym_exits::Counted;
use nym_node_requests::{EgressStats, IngressStats, MixingStats, PacketStats, VerlocStats, WireguardStats};
use parking_lot::Mutex;
use prometheus::{IntCounter, IntGauge, Opts, Registry, TEXT_FORMAT, TextEncoder};
use time::OffsetDateTime;

use super::answer::{Missing, Output, OutputQuery, Reason, missing, refuse};
use super::{State, Told};
use crate::Earnings;
use crate::counters::{Counters, DropReason};
use crate::keys::is_same;
use crate::standing::Standing;

/// Between two looks of [`MixingClock`].
const TICK: Duration = Duration::from_secs(30);

/// Remembers the last counts that it gave out, for old readers who want to know what came since.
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

/// Client session statistics (not recorded).
#[utoipa::path(get, path = "/metrics/sessions", tag = "metrics", responses(Missing))]
pub(super) async fn sessions() -> Response {
    missing("this node keeps no record of its clients' sessions")
}

/// Latency to other nodes (not measured).
#[utoipa::path(get, path = "/metrics/verloc", tag = "metrics", params(OutputQuery),
    responses((status = 200, body = VerlocStats)))]
pub(super) async fn verloc(output: Output) -> Response {
    output.write(&VerlocStats::default())
}

/// All metrics in the Prometheus text format. Needs the access token.
#[utoipa::path(get, path = "/metrics/prometheus", tag = "metrics", responses(
    (status = 200, body = String), (status = 401, description = "The token is missing or wrong", body = Reason), Missing))]
pub(super) async fn prometheus(told: State, headers: HeaderMap) -> Response {
    let Some(expected) = &told.access_token else {
        return missing("Prometheus metrics are disabled: set http.access_token or --http-access-token");
    };
    let given = headers.get(header::AUTHORIZATION).and_then(|given| given.to_str().ok()?.strip_prefix("Bearer "));
    if !given.is_some_and(|given| is_same(given.as_bytes(), expected.expose().as_bytes())) {
        return refuse(StatusCode::UNAUTHORIZED, "send the access token: Authorization: Bearer TOKEN");
    }
    match render(&told) {
        Ok(text) => ([(header::CONTENT_TYPE, TEXT_FORMAT)], text).into_response(),
        Err(error) => refuse(StatusCode::INTERNAL_SERVER_ERROR, &format!("cannot encode the metrics: {error}")),
    }
}

fn packets(counters: &Counters) -> PacketStats {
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

/// The published names where there are some.
fn render(told: &Told) -> prometheus::Result<String> {
    let PacketStats { ingress_mixing: ingress, egress_mixing: egress } = packets(&told.counters);
    let loops = told.counters.loops();
    let scrape = Scrape::default();
    for (name, value) in [
        ("mixnet_ingress_forward_packets_received", ingress.forward_hop_packets_received),
        ("mixnet_ingress_final_hop_packets_received", ingress.final_hop_packets_received),
        ("mixnet_ingress_replayed_packets_received", ingress.replayed_packets_received),
        ("mixnet_ingress_malformed_packets_received", ingress.malformed_packets_received),
        ("mixnet_ingress_excessive_delay_packets_received", ingress.excessive_delay_packets),
        ("mixnet_ingress_forward_packets_dropped", ingress.forward_hop_packets_dropped),
        ("mixnet_ingress_final_hop_packets_dropped", ingress.final_hop_packets_dropped),
        ("mixnet_egress_forward_packets_sent", egress.forward_hop_packets_sent),
        ("mixnet_egress_forward_packets_dropped", egress.forward_hop_packets_dropped),
        ("mixnet_egress_ack_sent", egress.ack_packets_sent),
        ("loops_sent", loops.sent),
        ("loops_returned", loops.returned),
        ("loops_lost", loops.lost),
        ("loops_lost_unexplained", loops.unexplained),
    ] {
        scrape.counter(Opts::new(name, "Packets since the node started"), value)?;
    }
    scrape
        .gauge(Opts::new("process_uptime_seconds", "Time since the node started"), told.started.elapsed().as_secs())?;
    let status = told.topology.borrow().as_ref().map(|topology| topology.status);
    let age = status.map_or(told.started.elapsed(), |status| status.age()).as_secs();
    scrape.gauge(
        Opts::new("topology_age_seconds", "Time since the chain confirmed this node's view of the network"),
        age,
    )?;
    scrape
        .gauge(Opts::new("topology_epoch", "The epoch of that view"), status.map_or(0, |status| status.epoch.into()))?;
    let standing = told.standing.borrow().clone();
    let is_listed = standing.as_ref().is_some_and(Standing::is_listed);
    scrape.gauge(Opts::new("network_listed", "1 if the directory lists this node"), is_listed.into())?;
    let role = standing.map_or_else(|| "unknown".to_owned(), |standing| standing.role());
    scrape.gauge(Opts::new("network_role", "Role in the current epoch").const_label("role", role), 1)?;
    for reason in DropReason::ALL {
        let options = Opts::new("packets_dropped", "Dropped packets, by reason").const_label("reason", reason.name());
        scrape.counter(options, told.counters.dropped(reason))?;
    }
    let earnings = told.ledger.lock().earnings();
    scrape.earnings(earnings)?;
    // The encoder has no form for a metric without samples, so each service starts with one at zero.
    for exit in told.description.exits() {
        let mut counted = exit.counters.all();
        counted.levels.entry("clients").or_default();
        scrape.service(exit.service.name(), counted)?;
    }
    let mut counted = told.description.vpn.as_ref().map(|vpn| vpn.counters.all()).unwrap_or_default();
    counted.dropped.entry("not_stored").or_default();
    scrape.service("wireguard", counted)?;
    TextEncoder::new().encode_to_string(&scrape.0.gather())
}

/// A copy of the node's counters for one request.
#[derive(Default)]
struct Scrape(Registry);

impl Scrape {
    const NAMESPACE: &str = "nym_node";

    fn counter(&self, options: Opts, value: u64) -> prometheus::Result<()> {
        let counter = IntCounter::with_opts(options.namespace(Self::NAMESPACE))?;
        counter.inc_by(value);
        self.0.register(Box::new(counter))
    }

    fn gauge(&self, options: Opts, value: u64) -> prometheus::Result<()> {
        let gauge = IntGauge::with_opts(options.namespace(Self::NAMESPACE))?;
        gauge.set(i64::try_from(value).unwrap_or(i64::MAX));
        self.0.register(Box::new(gauge))
    }

    fn earnings(&self, earnings: Earnings) -> prometheus::Result<()> {
        let capped = |amount: u128| u64::try_from(amount).unwrap_or(u64::MAX);
        for (name, help, value) in [
            ("tickets_taken", "Tickets taken", earnings.taken),
            ("tickets_paid", "Tickets paid out", earnings.paid),
            ("tickets_recovered", "Tickets that only the signers had on record", earnings.recovered),
            ("tickets_income", "Sum of the payouts in base units", capped(earnings.income)),
        ] {
            self.counter(Opts::new(name, help), value)?;
        }
        for (reason, count) in earnings.lost_by_reason {
            self.counter(
                Opts::new("tickets_lost", "Tickets that are never paid").const_label("reason", reason),
                count,
            )?;
        }
        let balance = earnings.fee_balance.map_or(0, |balance| capped(balance.amount.u128()));
        for (name, help, value) in [
            ("tickets_waiting", "Tickets that can still be paid", earnings.waiting),
            ("tickets_unconfirmed", "Waiting tickets that too few signers have accepted", earnings.unconfirmed),
            ("tickets_oldest_waiting_days", "Age of the oldest waiting ticket", earnings.oldest_waiting_days.into()),
            ("payouts_delayed", "1 if something holds up payouts", earnings.problem.is_some().into()),
            ("fee_balance", "Last known balance of the account that requests payouts, in base units", balance),
        ] {
            self.gauge(Opts::new(name, help), value)?;
        }
        Ok(())
    }

    fn service(&self, service: &str, counted: Counted) -> prometheus::Result<()> {
        for (name, value) in counted.totals {
            self.counter(Opts::new(name, "Total since the node started").subsystem(service), value)?;
        }
        for (name, value) in counted.levels {
            self.gauge(Opts::new(name, "Current number").subsystem(service), value)?;
        }
        for (reason, count) in counted.dropped {
            let options = Opts::new("dropped", "Dropped messages, packets and connections, by reason");
            self.counter(options.subsystem(service).const_label("reason", reason), count)?;
        }
        Ok(())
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

    #[test]
    fn a_service_exports_whole_numbers_under_its_name() -> prometheus::Result<()> {
        let (scrape, counted) = (
            Scrape::default(),
            Counted {
                totals: [("bytes_to_clients", 1 << 50)].into(),
                levels: [("tunnels", 3)].into(),
                dropped: [("no_room", 1), ("not_stored", 2)].into(),
            },
        );
        scrape.service("wireguard", counted)?;
        let text = TextEncoder::new().encode_to_string(&scrape.0.gather())?;
        let expected = [
            "# TYPE nym_node_wireguard_bytes_to_clients counter",
            "nym_node_wireguard_bytes_to_clients 1125899906842624",
            "# TYPE nym_node_wireguard_dropped counter",
            r#"nym_node_wireguard_dropped{reason="no_room"} 1"#,
            r#"nym_node_wireguard_dropped{reason="not_stored"} 2"#,
            "# TYPE nym_node_wireguard_tunnels gauge",
            "nym_node_wireguard_tunnels 3",
        ];
        assert_eq!(text.lines().filter(|line| !line.starts_with("# HELP")).collect::<Vec<_>>(), expected);
        Ok(())
    }

    #[test]
    fn only_the_whole_token_opens() {
        assert!(is_same(b"token", b"token"));
        for wrong in [b"toke".as_slice(), b"tokens", b"Token", b""] {
            assert!(!is_same(wrong, b"token"));
        }
    }
}
