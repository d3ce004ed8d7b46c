//! The public part of known generations, as one JSON file.

use std::collections::BTreeMap;
use std::path::Path;

use nym_api_requests::KeyGeneration;
use nym_files::{read, write_public};
use serde::{Deserialize, Serialize};

use super::KeyError;

/// What is remembered across restarts.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Record {
    pub(super) in_service: Option<u64>,
    pub(super) generations: Vec<KeyGeneration>,
    /// Secrets of replaced generations, and when that was noticed.
    #[serde(default)]
    pub(super) replaced: BTreeMap<u64, i64>,
}

pub(super) fn load(path: &Path) -> Result<Record, KeyError> {
    let Some(text) = read(path)? else { return Ok(Record::default()) };
    // The chain has all of it: a damaged file costs one refresh, not the start.
    Ok(serde_json::from_slice(&text).unwrap_or_else(|error| {
        tracing::warn!(path = %path.display(), %error, "the record of key generations is damaged and is rebuilt from the chain");
        Record::default()
    }))
}

pub(super) fn store(path: &Path, record: &Record) -> Result<(), KeyError> {
    let text = serde_json::to_vec_pretty(record).expect("plain structures always serialise");
    Ok(write_public(path, &text)?)
}
