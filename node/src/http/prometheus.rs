//! The node's counters for Prometheus, under upstream's names where it has the same quantity.

use std::time::{Duration, Instant};

use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use nym_exits::Counted;
use nym_io::clock;
use nym_node_requests::PacketStats;
use parking_lot::Mutex;
use prometheus::{Gauge, IntCounter, IntGauge, Opts, Registry, TEXT_FORMAT, TextEncoder};

use super::answer::{Missing, Reason, missing, refuse};
use super::metrics::packets;
use super::{State, Told};
use crate::Earnings;
use crate::counters::DropReason;
use crate::score_factors::Factor;
use crate::standing::Standing;

/// The shortest time over which a rate is taken.
const RATE_WINDOW: Duration = Duration::from_secs(5);
/// Counters that upstream also exports as a rate.
const RATES: usize = 11;

/// When counters were last sampled, their values then, and their growth per second up to then.
pub(crate) struct Rates(Mutex<(Instant, [u64; RATES], [f64; RATES])>);

impl Default for Rates {
    fn default() -> Self {
        Self(Mutex::new((clock::now(), [0; RATES], [0.0; RATES])))
    }
}

impl Rates {
    #[allow(clippy::cast_precision_loss, reason = "a rate need not be exact")]
    fn sample(&self, now: Instant, values: [u64; RATES]) -> [f64; RATES] {
        let (then, before, rates) = &mut *self.0.lock();
        let elapsed = now.saturating_duration_since(*then);
        if elapsed >= RATE_WINDOW {
            *rates = std::array::from_fn(|at| values[at].saturating_sub(before[at]) as f64 / elapsed.as_secs_f64());
            (*then, *before) = (now, values);
        }
        *rates
    }
}

/// All metrics in the Prometheus text format. Needs the access token.
#[utoipa::path(get, path = "/metrics/prometheus", tag = "metrics", responses(
    (status = 200, body = String), (status = 401, description = "The token is missing or wrong", body = Reason), Missing))]
pub(super) async fn prometheus(told: State, headers: HeaderMap) -> Response {
    if told.access_token.is_none() {
        return missing("Prometheus metrics are disabled: set http.access_token or --http-access-token");
    }
    if !told.has_token(&headers) {
        return refuse(StatusCode::UNAUTHORIZED, "send the access token: Authorization: Bearer TOKEN");
    }
    match render(&told) {
        Ok(text) => ([(header::CONTENT_TYPE, TEXT_FORMAT)], text).into_response(),
        Err(error) => refuse(StatusCode::INTERNAL_SERVER_ERROR, &format!("cannot encode the metrics: {error}")),
    }
}

fn render(told: &Told) -> prometheus::Result<String> {
    let packets = packets(&told.counters);
    let PacketStats { ingress_mixing: ingress, egress_mixing: egress } = &packets;
    let mut vpn = told.description.vpn.as_ref().map(|vpn| vpn.counters.all()).unwrap_or_default();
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
    scrape.gauge(
        Opts::new("process_uptime_seconds", "Time since the node started"),
        clock::elapsed(told.started).as_secs(),
    )?;
    scrape.traffic(told, &packets, &vpn)?;
    let status = told.topology.borrow().as_ref().map(|network| network.status);
    let age = status.map_or(clock::elapsed(told.started), |status| status.age()).as_secs();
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
    let score = told.health.score.lock().map_or(f64::NAN, |hundredths| f64::from(hundredths) / 100.0);
    scrape.float(Opts::new("network_score", "The score in the directory, from 0 to 1; NaN while not listed"), score)?;
    for factor in Factor::ALL {
        let value = told.health.score_inputs.lock().as_ref().and_then(|inputs| inputs.factor(factor));
        let options =
            Opts::new("score_factor", "A factor of the score on upstream's contracts; NaN if unknown or on ours");
        scrape.float(options.const_label("factor", factor.name()), value.unwrap_or(f64::NAN))?;
    }
    for cause in crate::health::CAUSES {
        let options = Opts::new("impaired", "1 while this fault is present").const_label("cause", cause.label());
        scrape.gauge(options, told.health.live.has(cause).into())?;
    }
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
    vpn.dropped.entry("not_stored").or_default();
    scrape.service("wireguard", vpn)?;
    let mut relay = told.counters.relay.all();
    relay.levels.insert("tunnels", told.counters.relayed.get());
    relay.totals.entry("bytes_from_clients").or_default();
    relay.totals.entry("bytes_to_clients").or_default();
    relay.dropped.entry("over_limit").or_default();
    scrape.service("relay", relay)?;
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

    fn float(&self, options: Opts, value: f64) -> prometheus::Result<()> {
        let gauge = Gauge::with_opts(options.namespace(Self::NAMESPACE))?;
        gauge.set(value);
        self.0.register(Box::new(gauge))
    }

    /// Upstream's gauges of rates, connections, sessions and the VPN.
    fn traffic(&self, told: &Told, packets: &PacketStats, vpn: &Counted) -> prometheus::Result<()> {
        let PacketStats { ingress_mixing: ingress, egress_mixing: egress } = packets;
        let of_vpn = |name| vpn.totals.get(name).or(vpn.levels.get(name)).copied().unwrap_or(0);
        let (sent, received) = (of_vpn("bytes_to_clients"), of_vpn("bytes_from_clients"));
        let growing = [
            ("mixnet_ingress_forward_packets_received_rate", ingress.forward_hop_packets_received),
            ("mixnet_ingress_final_hop_packets_received_rate", ingress.final_hop_packets_received),
            ("mixnet_ingress_malformed_packets_received_rate", ingress.malformed_packets_received),
            ("mixnet_ingress_excessive_delay_packets_received_rate", ingress.excessive_delay_packets),
            ("mixnet_ingress_forward_packets_dropped_rate", ingress.forward_hop_packets_dropped),
            ("mixnet_ingress_final_hop_packets_dropped_rate", ingress.final_hop_packets_dropped),
            ("mixnet_egress_forward_packets_send_rate", egress.forward_hop_packets_sent),
            ("mixnet_egress_forward_packets_dropped_rate", egress.forward_hop_packets_dropped),
            ("mixnet_egress_ack_send_rate", egress.ack_packets_sent),
            ("wireguard_bytes_tx_rate", sent),
            ("wireguard_bytes_rx_rate", received),
        ];
        for ((name, _), rate) in growing.iter().zip(told.rates.sample(clock::now(), growing.map(|(_, value)| value))) {
            self.float(Opts::new(*name, "Per second, since the last scrape"), rate)?;
        }
        self.counter(Opts::new("wireguard_bytes_tx", "Bytes sent to VPN peers"), sent)?;
        self.counter(Opts::new("wireguard_bytes_rx", "Bytes received from VPN peers"), received)?;
        let [delayed, queued, links, full_filters] =
            told.data_plane.upgrade().map(|plane| plane.levels()).unwrap_or_default();
        let [today, _] = told.counters.sessions.lock().days(crate::unix_time());
        for (name, help, value) in [
            ("wireguard_total_peers", "Registered VPN peers", of_vpn("registered_peers")),
            ("wireguard_active_peers", "VPN peers with a tunnel", of_vpn("tunnels")),
            ("network_active_ingress_mixnet_connections", "Connections from nodes", told.counters.from_nodes.get()),
            (
                "network_active_ingress_web_socket_connections",
                "Connections from clients",
                told.counters.from_clients.get(),
            ),
            ("network_active_egress_mixnet_connections", "Connections to nodes", links as u64),
            ("process_forward_hop_packets_being_delayed", "Packets that wait out their delay", delayed as u64),
            ("process_forward_hop_packets_pending_delivery", "Packets that wait for their next hop", queued as u64),
            ("replay_filters_full", "Sphinx keys whose replay filter is full", full_filters as u64),
            ("entry_client_unique_users", "Distinct clients since 00:00 UTC", today.users),
            ("entry_client_sessions_started", "Client sessions begun since 00:00 UTC", today.started),
            ("entry_client_sessions_finished", "Client sessions ended since 00:00 UTC", today.finished),
        ] {
            self.gauge(Opts::new(name, help), value)?;
        }
        Ok(())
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
            ("fee_balance", "Last known balance of the node's own account, in base units", balance),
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
    use crate::keys::is_same;

    #[test]
    fn a_rate_is_the_growth_since_the_last_sample_of_a_whole_window() {
        let rates = Rates::default();
        let start = rates.0.lock().0;
        let samples = [(10, 50), (11, 900), (20, 250)];
        let rates =
            samples.map(|(seconds, value)| rates.sample(start + Duration::from_secs(seconds), [value; RATES])[0]);
        assert_eq!(rates, [5.0, 5.0, 20.0]);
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
