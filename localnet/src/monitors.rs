//! The signers as monitors, and nodes that give them something to find.

use std::collections::BTreeSet;
use std::str::FromStr;
use std::time::Duration;

use nym_api::config::{MonitorDebug, NetworkMonitor};
use nym_api_requests::ClientError;
use nym_epochs::Published;
use nym_epochs::scores::{MonitorId, ScoresApi as _};
use tokio::time::Instant;

use crate::error::LocalnetError;
use crate::network::{Localnet, until};
use crate::setup::Setup;

/// How long a round of measurements may take on a machine that has other things to do.
const PATIENCE: Duration = Duration::from_secs(180);
/// And how much longer for each node: its test packets are made and unwrapped on the same machine.
const PATIENCE_PER_NODE: Duration = Duration::from_millis(500);

/// `NODE=SHARE` of `--lose`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeLoss {
    /// The node's id on the chain.
    pub node_id: u32,
    /// How many of a hundred packets it loses.
    pub percent: u8,
}

impl FromStr for NodeLoss {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let read = || {
            let (node_id, share) = text.split_once('=')?;
            let share: f64 = share.parse().ok().filter(|share| (0.0..=1.0).contains(share))?;
            Some(Self {
                node_id: node_id.parse().ok()?,
                percent: (0..=100).find(|percent| f64::from(*percent) / 100.0 >= share)?,
            })
        };
        read().ok_or_else(|| format!("'{text}' is not a node id and a fraction from 0 to 1, such as 3=0.3"))
    }
}

impl Localnet {
    /// Where in [`Localnet::nodes`] the node with an id on the chain is.
    ///
    /// # Errors
    /// When it is none of them.
    pub async fn place_of(&self, node_id: u32) -> Result<usize, LocalnetError> {
        let identity = self.mixnet.node(node_id).await?.map(|node| node.bond_information.node.identity_key);
        let place = self.nodes.iter().position(|node| Some(bs58::encode(node.identity()).into_string()) == identity);
        place.ok_or(LocalnetError::NotHere(node_id))
    }

    /// What makes a node lose packets.
    ///
    /// # Errors
    /// When it does not run in this process.
    pub async fn loss(&self, node_id: u32) -> Result<&nym_node::Loss, LocalnetError> {
        let node = self.nodes[self.place_of(node_id).await?].in_process();
        Ok(node.ok_or(LocalnetError::NotHere(node_id))?.loss())
    }

    /// Scores and epochs as an outsider checks them. The signers are named, since the chain does not know them before they have keys.
    ///
    /// # Errors
    /// When the chain does not answer.
    pub async fn published(&self) -> Result<Published, LocalnetError> {
        Ok(Published::find(&self.details()?.into(), self.queries().clone()).await?)
    }

    /// Waits until the scores of every running signer follow from a report of each, of this epoch or a later one.
    ///
    /// # Errors
    /// When they do not after some minutes: signers measure only when they have keys.
    pub async fn measured(&self) -> Result<(), LocalnetError> {
        let epoch = self.mixnet.current_interval().await?.interval.current_epoch_absolute_id();
        let deadline = Instant::now() + PATIENCE + PATIENCE_PER_NODE * self.setup.node_count();
        if until(deadline, async || Ok(self.has_reports(epoch).await.unwrap_or(false))).await? {
            return Ok(());
        }
        Err(LocalnetError::Quorum(format!("some signers are missing monitoring reports for epoch {epoch}")))
    }

    async fn has_reports(&self, epoch: u32) -> Result<bool, ClientError> {
        let running = || self.signers.iter().filter(|signer| signer.is_running());
        for signer in running() {
            let scores = signer.api().scores().await?;
            let index = signer.api().report_index(scores.epoch).await?;
            let used = index.iter().filter(|entry| entry.epoch >= epoch && scores.reports.contains(&entry.hash));
            let monitors: BTreeSet<_> = used.map(|entry| entry.monitor).collect();
            if !running().all(|other| monitors.contains(&MonitorId(other.identity().to_bytes()))) {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// Rounds of seconds, whatever the chain's clock says of the epoch.
pub(crate) fn config(setup: &Setup) -> NetworkMonitor {
    if setup.no_monitors {
        return NetworkMonitor::default();
    }
    let packets_per_try = setup.test_packets.unwrap_or(MonitorDebug::default().packets_per_try);
    let debug = MonitorDebug {
        longest_round: Duration::from_secs(2),
        rest: setup.monitor_rest,
        retry_pause: Duration::from_millis(500),
        packet_patience: Duration::from_secs(1),
        packets_per_try,
        loops_per_node: (u16::from(packets_per_try.get()) * 4).div_ceil(5),
        exchange_rate: Duration::from_millis(500) * setup.polling_factor(),
    };
    NetworkMonitor { enabled: true, use_stress_testing_data: true, debug, ..NetworkMonitor::default() }
}
