//! How much may be on its way to a client: what arrives in a second and a half. More would wait in queues until it is taken for
//! lost, and its copies would crowd out the rest.

use std::time::Duration;

use tokio::time::Instant;

/// Packets without an ack that are always allowed. Our gateways hold each ack for half a second, so a download runs on this alone
/// for two samples: it must cover a connection's window, and the packets that have arrived but are not acknowledged yet.
const LEAST: usize = 1280;
/// Longer than an ack takes, which come in bursts.
const SAMPLE: Duration = Duration::from_millis(750);

pub(super) struct Flight {
    /// When a server has last had something for the client.
    pub(super) used: Instant,
    sampled: Instant,
    /// Packets without an ack at that time, and those that were sent since.
    packets: usize,
    limit: usize,
}

impl Flight {
    pub(super) fn new() -> Self {
        Self { used: Instant::now(), sampled: Instant::now(), packets: 0, limit: LEAST }
    }

    pub(super) fn add(&mut self, packets: usize) {
        (self.used, self.packets) = (Instant::now(), self.packets + packets);
    }

    pub(super) fn limit(&mut self, unacknowledged: usize) -> usize {
        let elapsed = self.sampled.elapsed();
        if elapsed >= SAMPLE {
            let arrived = self.packets.saturating_sub(unacknowledged);
            self.limit = LEAST.max(arrived * 1500 / usize::try_from(elapsed.as_millis()).unwrap_or(usize::MAX));
            (self.sampled, self.packets) = (Instant::now(), unacknowledged);
        }
        self.limit
    }
}
