//! The directory on disk: after a restart clients are served at once, even while the chain is away.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use nym_io::disk::blocking;
use nyxd_client::machine_time;
use nyxd_client::mixnet::contract::types::NodeId;
use serde::{Deserialize, Serialize};

use super::Snapshot;
use super::asking::Description;
use super::records::{KEPT, Records};
use super::registry::Registry;

/// What a snapshot was made of. It can be deleted at any time.
#[derive(Serialize, Deserialize)]
pub(super) struct Saved {
    /// The mixnet contract: a folder may have served another network before.
    contract: String,
    /// Unix seconds of the machine.
    saved_at: i64,
    /// Unix seconds of the service's clock.
    refreshed_at: i64,
    registry: Registry,
    /// With how long each still counted then.
    described: Vec<(NodeId, Description, Duration)>,
}

impl Saved {
    pub(super) fn new(contract: &str, snapshot: &Snapshot, records: &Records) -> Self {
        let now = Instant::now();
        let described = snapshot.facts.described.iter();
        let described = described.map(|(node_id, said)| (*node_id, (**said).clone(), records.validity(*node_id, now)));
        Self {
            contract: contract.to_owned(),
            saved_at: machine_time(),
            refreshed_at: snapshot.refreshed_at,
            registry: snapshot.registry().clone(),
            described: described.collect(),
        }
    }

    /// Replaces the file. A failure costs nothing but time at the next start.
    pub(super) async fn write(self, file: PathBuf) {
        let written = blocking(move || {
            nym_files::write_public(&file, &serde_json::to_vec(&self).expect("it is a plain structure"))
        });
        if let Err(error) = written.await {
            tracing::warn!(%error, "cannot save the node directory: after a restart it is unavailable until all nodes have been queried");
        }
    }

    /// What the file says of this contract's nodes, and since when; `None` where it is missing, damaged or too old.
    pub(super) fn restore(file: &Path, contract: &str) -> Option<(Registry, Records, i64)> {
        let saved = serde_json::from_slice::<Self>(&std::fs::read(file).ok()?)
            .inspect_err(|error| tracing::warn!(%error, "{} is damaged and will be replaced", file.display()))
            .ok()?;
        let age = Duration::from_secs(machine_time().abs_diff(saved.saved_at));
        if saved.contract != contract || age >= KEPT {
            return None;
        }
        let (mut records, now) = (Records::default(), Instant::now());
        records.follow(saved.registry.bonds(), now);
        let until = |validity: Duration| now + validity.min(KEPT).saturating_sub(age);
        let described = saved.described.into_iter();
        records.restore(described.map(|(node_id, said, validity)| (node_id, (said.into(), until(validity)))).collect());
        tracing::info!(
            "serving the node directory cached {} ago until the chain responds",
            humantime::format_duration(age)
        );
        Some((saved.registry, records, saved.refreshed_at))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;

    #[test]
    fn a_released_directory_lists_its_nodes() {
        let file = std::fs::File::open(crate::released("signer/data/.cache/directory.json.gz")).unwrap();
        let json = std::io::read_to_string(flate2::read::GzDecoder::new(file)).unwrap();
        let saved: Saved = serde_json::from_slice(json.as_bytes()).unwrap();
        assert_eq!((saved.refreshed_at, saved.registry.bonds().count()), (1_798_414_548, 6));
        assert!(saved.described.iter().map(|(node_id, ..)| *node_id).eq(1..=6));
    }
}
