//! What was last verified, on disk.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use nym_api_requests::directory::KeyRotationInfo;
use nym_files::{FileError, read, write_private};
use nym_node_requests::SignedDescription;
use nyxd_client::Evidence;
use nyxd_client::mixnet::contract::directory::Hash;
use nyxd_client::mixnet::contract::types::NodeId;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::chain::{Epoch, Registry};
use crate::stakes::StakeTable;
use crate::{Confirmation, Status, UnsignedDetails};

/// Seconds by which the chain's clock may be ahead of this machine's.
const CLOCK_TOLERANCE: i64 = 600;

/// Format version of the file. A file without one has version 1.
const VERSION: u32 = 1;

/// What the chain has said.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Known {
    pub(crate) registry: Registry,
    /// The file has its [`Confirmation`], so after a restart a proof counts as two endpoints.
    #[serde(rename = "confirmation", serialize_with = "write_evidence", deserialize_with = "read_evidence")]
    pub(crate) evidence: Evidence,
    /// In Unix seconds.
    pub(crate) read_at: u64,
    /// About the block after which the registry was read.
    #[serde(default)]
    pub(crate) height: u64,
    /// The hash of the descriptions that are approved for its epoch.
    #[serde(default)]
    pub(crate) descriptions: Option<Hash>,
    /// The table of its epoch, if the contract has one and the follower needs it.
    #[serde(default)]
    pub(crate) stakes: Option<StakeTable>,
}

impl Epoch {
    /// Why `next` cannot follow this epoch at the Unix time `now`. The clock bounds an answer that nobody else confirms.
    ///
    /// Epochs are ordered by their start, so that a development chain can begin anew. One that starts in the future was a wrong
    /// answer or comes from a chain whose clock is moved, and anything may replace it.
    pub(crate) fn objection(&self, next: &Self, now: i64, is_unconfirmed: bool) -> Option<&'static str> {
        let order = |epoch: &Self| (epoch.interval.epoch_start_unix(), epoch.interval.current_epoch_absolute_id());
        let ((start, epoch), (_, next_epoch)) = (order(self), order(next));
        let length = self.interval.epoch_length().min(next.interval.epoch_length()).as_secs().max(1);
        let rotation =
            |epoch: &Self| KeyRotationInfo::new(&epoch.interval, epoch.key_rotation).progress.current_key_rotation_id;
        let passed = u64::try_from(now - start).unwrap_or(0) / length;
        if start > now + CLOCK_TOLERANCE {
            None
        } else if order(next) < order(self) {
            Some("it is in an earlier epoch than before")
        } else if is_unconfirmed && u64::from(next_epoch) > u64::from(epoch) + passed + 2 {
            Some("it is in a later epoch than the clock allows")
        } else if is_unconfirmed && rotation(next).saturating_sub(rotation(self)) > next_epoch.saturating_sub(epoch) {
            Some("its keys rotate faster than its epochs pass")
        } else if is_unconfirmed && next_epoch <= epoch && order(next) != order(self) && passed < 2 {
            Some("its epoch has another start than before")
        } else {
            None
        }
    }
}

impl Known {
    pub(crate) fn status(&self) -> Status {
        let epoch = self.registry.epoch.interval.current_epoch_absolute_id();
        Status { epoch, confirmation: confirmation(self.evidence), read_at: self.read_at }
    }
}

/// Everything, as it is stored. Nobody else writes it, but signatures are checked again all the same.
#[derive(Serialize, Deserialize)]
pub(crate) struct Stored {
    version: Option<u32>,
    /// Of another network's file nothing is used.
    contract: String,
    pub(crate) known: Known,
    pub(crate) said: BTreeMap<NodeId, SignedDescription>,
    #[serde(default)]
    pub(crate) unsigned: BTreeMap<NodeId, UnsignedDetails>,
    /// Where the servers have found each node, which decides between two that claim one address.
    #[serde(default)]
    pub(crate) answered_from: BTreeMap<NodeId, IpAddr>,
}

impl Stored {
    pub(crate) fn new(contract: &str, known: Known, said: BTreeMap<NodeId, SignedDescription>) -> Self {
        Self {
            version: Some(VERSION),
            contract: contract.to_owned(),
            known,
            said,
            unsigned: BTreeMap::new(),
            answered_from: BTreeMap::new(),
        }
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
        if is_newer(&text) {
            tracing::warn!(file = %file.display(), "a newer release wrote the topology cache: it is neither used nor updated");
            return None;
        }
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
        let written = nym_io::disk::blocking(move || -> Result<(), FileError> {
            if read(&file).ok().flatten().is_some_and(|text| is_newer(&text)) {
                return Ok(());
            }
            let text = serde_json::to_vec(&self).expect("it is a plain structure");
            write_private(&file, &text)
        });
        if let Err(error) = written.await {
            tracing::warn!(%error, "cannot save the topology cache");
        }
    }
}

fn confirmation(evidence: Evidence) -> Confirmation {
    if evidence == Evidence::OneEndpoint { Confirmation::OneEndpoint } else { Confirmation::TwoEndpoints }
}

fn write_evidence<S: Serializer>(evidence: &Evidence, serializer: S) -> Result<S::Ok, S::Error> {
    confirmation(*evidence).serialize(serializer)
}

fn read_evidence<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Evidence, D::Error> {
    let is_confirmed = Confirmation::deserialize(deserializer)? == Confirmation::TwoEndpoints;
    Ok(if is_confirmed { Evidence::TwoEndpoints } else { Evidence::OneEndpoint })
}

fn is_newer(text: &[u8]) -> bool {
    #[derive(Deserialize)]
    struct Versioned {
        version: u32,
    }
    serde_json::from_slice(text).is_ok_and(|Versioned { version }| version > VERSION)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use std::fs;
    use std::time::Duration;

    use super::*;

    const CONTRACT: &str = "n10tf7wcu0a84d3a5fl6waqeuy6w959tj5a3udf76mvuvxau0qaqzs9wh5ms";

    fn released() -> Stored {
        let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released/96829f30/topology.json");
        Stored::load(file.as_ref(), CONTRACT).unwrap()
    }

    #[test]
    fn an_epoch_neither_goes_back_nor_outruns_the_clock() {
        let epoch = |number: u32| {
            let mut epoch = released().known.registry.epoch;
            let first = nyxd_client::mixnet::contract::types::Interval::beginning(720, Duration::from_secs(3600), 0);
            epoch.interval = (0..number).fold(first.unwrap(), |interval, _| interval.advanced());
            epoch
        };
        let follows =
            |known, next, hour: i64, alone| epoch(known).objection(&epoch(next), hour * 3600, alone).is_none();
        assert!(follows(5, 5, 5, true) && follows(5, 6, 5, true) && follows(5, 30, 30, true));
        assert!(!follows(5, 4, 5, false) && !follows(5, 30, 6, true) && follows(5, 30, 6, false));
        assert!(follows(900, 6, 6, true), "a wrong answer from the future does not stay");

        let mut fast_keys = epoch(6);
        (fast_keys.key_rotation.validity_epochs, fast_keys.key_rotation.initial_epoch_id) = (1, 0);
        assert_eq!(epoch(5).objection(&fast_keys, 6 * 3600, true), Some("its keys rotate faster than its epochs pass"));
        let mut later = epoch(5);
        let first = nyxd_client::mixnet::contract::types::Interval::beginning(720, Duration::from_secs(3600), 60);
        later.interval = (0..5).fold(first.unwrap(), |interval, _| interval.advanced());
        assert_eq!(epoch(5).objection(&later, 5 * 3600, true), Some("its epoch has another start than before"));
        assert_eq!(epoch(5).objection(&later, 5 * 3600, false), None);
    }

    #[test]
    fn the_released_cache_loads() {
        let Stored { known: Known { registry, .. }, said, .. } = released();
        assert_eq!((registry.bonds.len(), registry.roles.len(), said.len()), (6, 6, 6));
        assert_eq!(registry.bonds[&6].identity_key, "5hcT6jtrsad6pYcof7ReKqsq12yy2sLDv9wCni1rsLrn");
    }

    #[test]
    fn evidence_is_stored_in_the_released_form() {
        assert_eq!(released().known.evidence, Evidence::OneEndpoint);
        let stored = serde_json::to_value(Known { evidence: Evidence::Proof, ..released().known }).unwrap();
        assert_eq!(stored["confirmation"], "two-endpoints");
        assert_eq!(serde_json::from_value::<Known>(stored).unwrap().evidence, Evidence::TwoEndpoints);
    }

    #[tokio::test]
    async fn a_cache_newer_than_released_is_neither_used_nor_replaced() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("topology.json");
        Stored::new(CONTRACT, released().known, released().said).store(file.clone()).await;
        assert_eq!(Stored::load(&file, CONTRACT).unwrap().version, Some(VERSION));

        Stored { version: Some(VERSION + 1), ..released() }.store(file.clone()).await;
        let newer = fs::read(&file).unwrap();
        assert!(Stored::load(&file, CONTRACT).is_none());
        released().store(file.clone()).await;
        assert_eq!(fs::read(&file).unwrap(), newer);
    }
}
