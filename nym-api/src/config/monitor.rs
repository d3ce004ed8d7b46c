//! What the monitor is told.

use std::num::NonZeroU8;
use std::path::PathBuf;
use std::time::Duration;

use nym_api_requests::encoding::duration;
use serde::{Deserialize, Serialize};

/// Measuring nodes.
#[derive(Clone, Debug, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct NetworkMonitor {
    /// Whether this process measures. It collects the others' reports and serves scores in any case.
    pub enabled: bool,
    /// A client's store with ticketbooks for entry gateways. If it is empty, a monitor that [buys its
    /// own](super::MonitorPurchases) keeps them beside the database; others send loops only through free gateways.
    pub ticketbooks: PathBuf,
    /// Whether its reports take up the stress tests of monitors from outside, which can then cost a node a fifth of its score.
    pub use_stress_testing_data: bool,
    /// Times and amounts.
    pub debug: MonitorDebug,
}

/// Times and amounts of [`NetworkMonitor`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct MonitorDebug {
    /// Measurements are spread over what is left of the epoch, and over this at most.
    #[serde(with = "duration")]
    pub longest_round: Duration,
    /// After a report. Epochs that pass meanwhile get none: for test networks, whose epochs are no longer than a round.
    #[serde(with = "duration")]
    pub rest: Duration,
    /// Before a node that has failed is tried again.
    #[serde(with = "duration")]
    pub retry_pause: Duration,
    /// After which a packet is lost.
    #[serde(with = "duration")]
    pub packet_patience: Duration,
    /// Packets of one try. With fewer, scores are coarser: for test networks.
    pub packets_per_try: NonZeroU8,
    /// Loops through each active mixnode in an epoch, on average.
    pub loops_per_node: u16,
    /// Between two questions to the other members for their reports.
    #[serde(with = "duration")]
    pub exchange_rate: Duration,
}

impl Default for MonitorDebug {
    fn default() -> Self {
        Self {
            longest_round: Duration::from_secs(3600),
            rest: Duration::ZERO,
            retry_pause: Duration::from_secs(60),
            packet_patience: Duration::from_secs(5),
            packets_per_try: const { NonZeroU8::new(50).unwrap() },
            loops_per_node: 100,
            exchange_rate: Duration::from_secs(30),
        }
    }
}
