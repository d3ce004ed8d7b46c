//! What was last verified, on disk.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use nym_keyfiles::{FileError, read, write_private};
use nym_node_requests::SignedDescription;
use nyxd_client::mixnet::contract::types::NodeId;
use serde::{Deserialize, Serialize};

use crate::Confirmation;
use crate::chain::Registry;
use crate::topology::now;

/// For so long one endpoint of the chain does not overrule what two have said: whoever runs one and silences the other would
/// otherwise decide who is there.
const TRUSTED: Duration = Duration::from_secs(6 * 3600);

/// What the chain has said.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Known {
    pub(crate) registry: Registry,
    pub(crate) confirmation: Confirmation,
    /// In Unix seconds.
    pub(crate) read_at: u64,
}

impl Known {
    /// Whether it counts more than what is said now by fewer.
    pub(crate) fn outweighs(&self, confirmation: Confirmation) -> bool {
        self.confirmation > confirmation && self.read_at.saturating_add(TRUSTED.as_secs()) > now()
    }
}

/// Everything, as it is stored. Nobody else writes it, but signatures are checked again all the same.
#[derive(Serialize, Deserialize)]
pub(crate) struct Stored {
    /// Of another network's file nothing is used.
    contract: String,
    pub(crate) known: Known,
    pub(crate) said: BTreeMap<NodeId, SignedDescription>,
}

impl Stored {
    pub(crate) fn new(contract: &str, known: Known, said: BTreeMap<NodeId, SignedDescription>) -> Self {
        Self { contract: contract.to_owned(), known, said }
    }

    /// The file's content, if it is one of this network. A damaged one is as good as none.
    pub(crate) fn load(file: &Path, contract: &str) -> Option<Self> {
        let text = match read(file) {
            Ok(text) => text?,
            Err(error) => {
                tracing::warn!(%error, "the last known topology is not used");
                return None;
            }
        };
        match serde_json::from_slice::<Self>(&text) {
            Ok(stored) => Some(stored).filter(|stored| stored.contract == contract),
            Err(error) => {
                tracing::warn!(file = %file.display(), %error, "the last known topology cannot be read");
                None
            }
        }
    }

    /// Replaces the file, on a thread that may wait for the disk.
    pub(crate) async fn store(self, file: PathBuf) {
        let write = move || -> Result<(), FileError> {
            let text = serde_json::to_vec(&self).expect("it is a plain structure");
            write_private(&file, &text)
        };
        if let Ok(Err(error)) = tokio::task::spawn_blocking(write).await {
            tracing::warn!(%error, "the topology is not kept for the next start");
        }
    }
}
