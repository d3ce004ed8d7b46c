//! The node's part of the health model. Its health route, its gauges and its log report the same checks.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use nym_mixnet_contract::types::NymNode;
use nym_server::health::{Answer, Cause, Fact, Failure, Live, observe};
use nym_topology::Asker;
use parking_lot::Mutex;

/// The health route, below the node's base URL.
pub const ROUTE: &str = "api/v1/health/checks";
/// The causes that `nym_node_impaired` exports. The listing has a gauge of its own.
pub(crate) const CAUSES: [Cause; 5] =
    [Cause::Disk, Cause::DiskLow, Cause::Unreachable, Cause::SecondCopy, Cause::TaskStalled];
/// The open files that a node needs for full ports and its links. Exits warn of their own limits.
pub const OPEN_FILES: usize = 16_384;
/// The bytes that should stay free.
const DISK_RESERVE: u64 = 500_000_000;
const DISK_INTERVAL: Duration = Duration::from_secs(30);

/// The disk of the node's data folder.
pub fn disk(folder: &Path) -> Fact {
    Fact::Disk { free: nym_server::free_space(folder), reserve: DISK_RESERVE, takes_writes: None }
}

/// Connects to the bonded address as a nym-api would, to see whether `process` answers there.
pub async fn bonded_address(bond: &NymNode, is_local: bool, process: Option<u64>) -> Fact {
    match Asker::new("nym-node", is_local).find(bond).await {
        Ok(found) => {
            let answer = observe::ask(&format!("{}{ROUTE}", found.base)).await;
            Fact::Address { address: found.base.to_string(), process, answer }
        }
        Err(error) => {
            let answer = Answer::Silent(Failure { reason: error.to_string(), is_timeout: false });
            Fact::Address { address: bond.host.clone(), process, answer }
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct Health {
    pub(crate) live: Live,
    /// In hundredths, as the directory lists it.
    pub(crate) score: Mutex<Option<u8>>,
    /// Whether the node's entries in upstream's directory contract let it be listed, if it publishes any.
    pub(crate) is_in_directory: Mutex<Option<bool>>,
    /// `None` unless the contracts are upstream's.
    pub(crate) score_inputs: Mutex<Option<crate::score_factors::Inputs>>,
}

impl Health {
    /// Never returns.
    pub(crate) async fn watch_disk(self: Arc<Self>, folder: PathBuf) {
        loop {
            self.live.observe(&disk(&folder));
            tokio::time::sleep(DISK_INTERVAL).await;
        }
    }

    /// Notices that the bond leads to another machine. Silence proves nothing here, because a NAT router can cause it.
    pub(crate) async fn check_bond(&self, bond: &NymNode, is_local: bool) {
        let fact = bonded_address(bond, is_local, Some(self.live.process())).await;
        let is_silent = matches!(fact, Fact::Address { answer: Answer::Silent(_), .. });
        self.live.observe(&if is_silent { Fact::Cause(Cause::SecondCopy, None) } else { fact });
    }
}
