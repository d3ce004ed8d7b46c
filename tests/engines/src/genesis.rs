//! What a node's genesis.json tells its application.

use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result};
use cosmrs::proto::tendermint::v0_38::types::{
    AbciParams, BlockParams, ConsensusParams, EvidenceParams, ValidatorParams, VersionParams,
};
use nyxlet::clock::Nanos;
use serde::Deserialize;
use serde_json::Value;

/// A genesis document, as the Cosmos SDK writes it.
pub struct Genesis {
    /// What transactions are signed for.
    pub chain_id: String,
    /// Time of the first block.
    pub time: Nanos,
    /// Height of the first block.
    pub initial_height: u64,
    /// Limits of blocks and more.
    pub params: ConsensusParams,
    /// Everything else, as JSON.
    pub app_state: Vec<u8>,
}

#[derive(Deserialize)]
struct Document {
    chain_id: String,
    genesis_time: String,
    initial_height: u64,
    consensus: Consensus,
    app_state: Value,
}

#[derive(Deserialize)]
struct Consensus {
    params: Value,
}

impl Genesis {
    /// Reads it from a file.
    ///
    /// # Errors
    /// There is none, or something in it is missing or no number.
    pub fn read(file: &Path) -> Result<Self> {
        let text = fs::read(file).with_context(|| format!("cannot read {}", file.display()))?;
        Self::parse(&text).with_context(|| format!("{} is no genesis document", file.display()))
    }

    fn parse(text: &[u8]) -> Result<Self> {
        let document: Document = serde_json::from_slice(text)?;
        Ok(Self {
            chain_id: document.chain_id,
            time: Nanos::parse_rfc3339(&document.genesis_time).context("genesis_time is no time")?,
            initial_height: document.initial_height.max(1),
            params: read_params(&document.consensus.params)?,
            app_state: serde_json::to_vec(&document.app_state)?,
        })
    }
}

fn read_params(params: &Value) -> Result<ConsensusParams> {
    // Whole numbers are text there.
    let number = |group: &str, name: &str| -> Result<i64> {
        let text = params[group][name].as_str().with_context(|| format!("consensus parameter {group}.{name}"))?;
        text.parse().with_context(|| format!("consensus parameter {group}.{name}"))
    };
    let age = Duration::from_nanos(number("evidence", "max_age_duration")?.unsigned_abs());
    let key_types = params["validator"]["pub_key_types"].as_array().context("consensus parameter pub_key_types")?;
    Ok(ConsensusParams {
        block: Some(BlockParams { max_bytes: number("block", "max_bytes")?, max_gas: number("block", "max_gas")? }),
        evidence: Some(EvidenceParams {
            max_age_num_blocks: number("evidence", "max_age_num_blocks")?,
            max_age_duration: Some(age.try_into()?),
            max_bytes: number("evidence", "max_bytes")?,
        }),
        validator: Some(ValidatorParams {
            pub_key_types: key_types.iter().filter_map(Value::as_str).map(ToOwned::to_owned).collect(),
        }),
        version: Some(VersionParams { app: number("version", "app").unwrap_or_default().unsigned_abs() }),
        abci: Some(AbciParams {
            vote_extensions_enable_height: number("abci", "vote_extensions_enable_height").unwrap_or_default(),
        }),
    })
}
