//! The public part of known generations, as one JSON file.

use std::collections::BTreeMap;
use std::path::Path;

use nym_api_requests::quorum::{KeyGeneration, Signer};
use nym_ecash::VerificationKeyAuth;
use nym_keyfiles::{read, write_public};
use serde::{Deserialize, Serialize};

use super::KeyError;

/// What is remembered across restarts.
#[derive(Debug, Default)]
pub(super) struct Record {
    pub(super) in_service: Option<u64>,
    pub(super) generations: Vec<KeyGeneration>,
    /// Secrets of replaced generations, and when that was noticed.
    pub(super) replaced: BTreeMap<u64, i64>,
}

#[derive(Default, Serialize, Deserialize)]
struct StoredRecord {
    in_service: Option<u64>,
    generations: Vec<StoredGeneration>,
    #[serde(default)]
    replaced: BTreeMap<u64, i64>,
}

#[derive(Serialize, Deserialize)]
struct StoredGeneration {
    epoch_id: u64,
    threshold: usize,
    #[serde(default)]
    usable_until: Option<i64>,
    signers: Vec<StoredSigner>,
}

#[derive(Serialize, Deserialize)]
struct StoredSigner {
    index: u64,
    owner: String,
    announce_address: url::Url,
    identity: Option<[u8; 32]>,
    key: String,
}

pub(super) fn load(path: &Path) -> Result<Record, KeyError> {
    let Some(text) = read(path)? else { return Ok(Record::default()) };
    // The chain has all of it: a damaged file costs one refresh, not the start.
    let stored: StoredRecord = match serde_json::from_slice(&text) {
        Ok(stored) => stored,
        Err(error) => {
            tracing::warn!(path = %path.display(), %error, "the record of key generations is damaged and is rebuilt from the chain");
            return Ok(Record::default());
        }
    };
    let generations = stored.generations.into_iter().filter_map(|stored| {
        let signers = stored.signers.into_iter().filter_map(read_signer).collect();
        KeyGeneration::new(stored.epoch_id, stored.threshold, stored.usable_until, signers)
            .inspect_err(|error| tracing::warn!(%error, "ignoring a cached key generation"))
            .ok()
    });
    Ok(Record { in_service: stored.in_service, generations: generations.collect(), replaced: stored.replaced })
}

fn read_signer(stored: StoredSigner) -> Option<Signer> {
    Some(Signer {
        index: stored.index,
        owner: stored.owner,
        api: stored.announce_address,
        identity: stored.identity,
        key: VerificationKeyAuth::from_base58(&stored.key).ok()?,
    })
}

pub(super) fn store(path: &Path, record: &Record) -> Result<(), KeyError> {
    let stored = StoredRecord {
        in_service: record.in_service,
        replaced: record.replaced.clone(),
        generations: record
            .generations
            .iter()
            .map(|generation| StoredGeneration {
                epoch_id: generation.epoch_id,
                threshold: generation.threshold,
                usable_until: generation.usable_until,
                signers: generation
                    .signers
                    .iter()
                    .map(|signer| StoredSigner {
                        index: signer.index,
                        owner: signer.owner.clone(),
                        announce_address: signer.api.clone(),
                        identity: signer.identity,
                        key: signer.key.to_base58(),
                    })
                    .collect(),
            })
            .collect(),
    };
    let text = serde_json::to_vec_pretty(&stored).expect("plain structures always serialise");
    Ok(write_public(path, &text)?)
}
