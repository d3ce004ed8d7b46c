//! The figures that anybody may read. They change only at midnight UTC, because live ones would show a website which nodes carry
//! its visitor's download.

use std::sync::Arc;
use std::time::Duration;

use nym_io::clock::{self, SECONDS_PER_DAY};
use nym_io::supervisor::sleep;
use nym_node_requests::{EgressStats, IngressStats, LoadLevel, MixingStats, PacketStats, WireguardStats};
use time::{OffsetDateTime, Time};

use super::{Told, machine, metrics};

/// Between two samples. It divides a day, so that one sample falls on midnight.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(60);
const _: () = assert!(SECONDS_PER_DAY.is_multiple_of(SAMPLE_INTERVAL.as_secs()));
/// Public counts are rounded down to these, so that a page's size does not show at a node with little traffic.
const PACKET_UNIT: u64 = 10_000;
const BYTE_UNIT: u64 = 10_000_000;

/// The counts since the node started, at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Traffic {
    pub(super) time: OffsetDateTime,
    pub(super) packets: PacketStats,
    pub(super) wireguard: WireguardStats,
}

/// What is published of the finished days.
#[derive(Debug)]
pub(crate) struct Days {
    /// At the last two midnights, the earlier one first. The counts are zero for a midnight before the start.
    traffic: [Traffic; 2],
    /// The mean of the last finished day.
    load: LoadLevel,
    /// The sum of today's samples of the load, and their number.
    load_today: (f64, f64),
}

/// Samples the node for ever.
pub(crate) async fn follow(told: Arc<Told>) {
    let interval = SAMPLE_INTERVAL.as_secs();
    loop {
        sleep(Duration::from_secs(interval - clock::unix_seconds() % interval)).await;
        let traffic = metrics::traffic(&told);
        let load = machine::busy_share();
        told.days.lock().sample(traffic, load);
    }
}

impl Days {
    pub(crate) fn starting_at(now: OffsetDateTime) -> Self {
        let time = now.replace_time(Time::MIDNIGHT);
        let nothing = Traffic { time, packets: PacketStats::default(), wireguard: WireguardStats::default() };
        Self { traffic: [nothing; 2], load: LoadLevel::Unknown, load_today: (0.0, 0.0) }
    }

    pub(super) fn traffic(&self) -> [Traffic; 2] {
        self.traffic
    }

    pub(super) fn load(&self) -> LoadLevel {
        self.load
    }

    /// The first sample of a day finishes the day before.
    fn sample(&mut self, now: Traffic, load: Option<f64>) {
        let [_, latest] = self.traffic;
        if now.time.date() != latest.time.date() {
            self.traffic = [latest, now.rounded()];
            let (sum, count) = std::mem::take(&mut self.load_today);
            self.load = if count > 0.0 { LoadLevel::of(sum / count) } else { LoadLevel::Unknown };
        }
        if let Some(load) = load {
            self.load_today.0 += load;
            self.load_today.1 += 1.0;
        }
    }
}

impl Traffic {
    /// In upstream's legacy format.
    pub(super) fn mixing_since(&self, previous: &Self) -> MixingStats {
        let [received, sent, dropped] = self.totals();
        let before = previous.totals();
        MixingStats {
            update_time: self.time,
            previous_update_time: previous.time,
            received_since_startup: received,
            sent_since_startup: sent,
            dropped_since_startup: dropped,
            received_since_last_update: received.saturating_sub(before[0]),
            sent_since_last_update: sent.saturating_sub(before[1]),
            dropped_since_last_update: dropped.saturating_sub(before[2]),
        }
    }

    /// Received, sent and dropped packets.
    fn totals(&self) -> [u64; 3] {
        let PacketStats { ingress_mixing: ingress, egress_mixing: egress } = self.packets;
        [
            ingress.forward_hop_packets_received + ingress.final_hop_packets_received,
            egress.forward_hop_packets_sent,
            ingress.forward_hop_packets_dropped + egress.forward_hop_packets_dropped,
        ]
    }

    fn rounded(self) -> Self {
        let packets = |count: u64| count - count % PACKET_UNIT;
        let bytes = |count: u64| count - count % BYTE_UNIT;
        let PacketStats { ingress_mixing: ingress, egress_mixing: egress } = self.packets;
        let ingress_mixing = IngressStats {
            forward_hop_packets_received: packets(ingress.forward_hop_packets_received),
            final_hop_packets_received: packets(ingress.final_hop_packets_received),
            malformed_packets_received: packets(ingress.malformed_packets_received),
            replayed_packets_received: packets(ingress.replayed_packets_received),
            test_packets_received: packets(ingress.test_packets_received),
            excessive_delay_packets: packets(ingress.excessive_delay_packets),
            forward_hop_packets_dropped: packets(ingress.forward_hop_packets_dropped),
            final_hop_packets_dropped: packets(ingress.final_hop_packets_dropped),
        };
        let egress_mixing = EgressStats {
            forward_hop_packets_sent: packets(egress.forward_hop_packets_sent),
            forward_hop_packets_dropped: packets(egress.forward_hop_packets_dropped),
            ack_packets_sent: packets(egress.ack_packets_sent),
        };
        Self {
            time: self.time.replace_time(Time::MIDNIGHT),
            packets: PacketStats { ingress_mixing, egress_mixing },
            wireguard: WireguardStats {
                bytes_tx: bytes(self.wireguard.bytes_tx),
                bytes_rx: bytes(self.wireguard.bytes_rx),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> OffsetDateTime {
        OffsetDateTime::UNIX_EPOCH + Duration::from_secs(seconds)
    }

    /// Of a node that sends a packet of 2,000 bytes every second.
    fn traffic(seconds: u64) -> Traffic {
        let egress_mixing = EgressStats { forward_hop_packets_sent: seconds, ..EgressStats::default() };
        Traffic {
            time: at(seconds),
            packets: PacketStats { egress_mixing, ..PacketStats::default() },
            wireguard: WireguardStats { bytes_tx: 2000 * seconds, bytes_rx: 0 },
        }
    }

    #[test]
    fn public_figures_change_only_at_midnight() {
        let start = SECONDS_PER_DAY / 2;
        let mut days = Days::starting_at(at(start));
        let mut changes = Vec::new();
        let mut shown = None;
        for now in (start..3 * SECONDS_PER_DAY).step_by(60) {
            days.sample(traffic(now), Some(if now < SECONDS_PER_DAY { 0.9 } else { 0.2 }));
            let public = Some((days.traffic(), days.load()));
            if std::mem::replace(&mut shown, public) != public {
                let [previous, latest] = days.traffic();
                let mixing = latest.mixing_since(&previous);
                let sent = [mixing.sent_since_startup, mixing.sent_since_last_update];
                changes.push((now, mixing.update_time, sent, latest.wireguard.bytes_tx, days.load()));
            }
        }
        let expected = [
            (start, at(0), [0, 0], 0, LoadLevel::Unknown),
            (SECONDS_PER_DAY, at(SECONDS_PER_DAY), [80_000, 80_000], 170_000_000, LoadLevel::VeryHigh),
            (2 * SECONDS_PER_DAY, at(2 * SECONDS_PER_DAY), [170_000, 90_000], 340_000_000, LoadLevel::Low),
        ];
        assert_eq!(changes, expected);
    }
}
