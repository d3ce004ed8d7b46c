//! The chain as an API's node has it.

use std::time::Duration;

use nyxd_client::{BlockResponse, Hash};
use serde::{Deserialize, Serialize};
use tendermint::abci::response::Info;
use time::OffsetDateTime;

/// `/v1/network/chain-status`
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ChainStatusResponse {
    /// An endpoint of the chain.
    pub connected_nyxd: String,
    /// Its latest block.
    #[cfg_attr(feature = "openapi", schema(value_type = Object))]
    pub status: ChainDetails,
}

/// The signed body of `/v1/network/chain-blocks-status`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "camelCase")]
pub struct BlocksStatus {
    /// The API's time.
    #[serde(with = "time::serde::rfc3339")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub current_time: OffsetDateTime,
    /// Null while its node does not answer.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Object>))]
    pub latest_cached_block: Option<ChainDetails>,
    /// What follows from the two.
    pub chain_status: ChainStatus,
}

/// Whether a node of the chain gets new blocks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum ChainStatus {
    /// It does.
    Synced,
    /// It does not answer.
    Unknown,
    /// Its latest block is old.
    Stalled {
        /// How old, written as in `6m 12s`.
        #[serde(with = "crate::encoding::duration")]
        #[cfg_attr(feature = "openapi", schema(value_type = String))]
        approximate_amount: Duration,
    },
}

/// A node's application and the header of its latest block. Unlike in the chain's own RPC, numbers are no strings.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ChainDetails {
    abci: Application,
    latest_block: IdentifiedBlock,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Application {
    data: String,
    version: String,
    app_version: u64,
    last_block_height: u64,
    last_block_app_hash: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct IdentifiedBlock {
    block_id: BlockId,
    block: Block,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Block {
    header: Header,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct BlockId {
    hash: Hash,
    part_set_header: Parts,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Parts {
    total: u32,
    hash: Hash,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Versions {
    block: u64,
    app: u64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Header {
    version: Versions,
    chain_id: String,
    height: u64,
    time: tendermint::Time,
    last_block_id: Option<BlockId>,
    last_commit_hash: Option<Hash>,
    data_hash: Option<Hash>,
    validators_hash: Hash,
    next_validators_hash: Hash,
    consensus_hash: Hash,
    app_hash: Hash,
    last_results_hash: Option<Hash>,
    evidence_hash: Option<Hash>,
    #[serde(with = "lower_hex")]
    proposer_address: Vec<u8>,
}

impl ChainDetails {
    /// From a node's answers to `abci_info` and `block`.
    pub fn new(info: Info, latest: BlockResponse) -> Self {
        let header = latest.block.header;
        let header = Header {
            version: Versions { block: header.version.block, app: header.version.app },
            chain_id: header.chain_id.into(),
            height: header.height.value(),
            time: header.time,
            last_block_id: header.last_block_id.map(block_id),
            last_commit_hash: header.last_commit_hash,
            data_hash: header.data_hash,
            validators_hash: header.validators_hash,
            next_validators_hash: header.next_validators_hash,
            consensus_hash: header.consensus_hash,
            app_hash: header.app_hash.as_bytes().try_into().map_or(Hash::None, Hash::Sha256),
            last_results_hash: header.last_results_hash,
            evidence_hash: header.evidence_hash,
            proposer_address: header.proposer_address.into(),
        };
        let abci = Application {
            data: info.data,
            version: info.version,
            app_version: info.app_version,
            last_block_height: info.last_block_height.value(),
            last_block_app_hash: hex::encode_upper(info.last_block_app_hash),
        };
        Self { abci, latest_block: IdentifiedBlock { block_id: block_id(latest.block_id), block: Block { header } } }
    }

    /// The time of the latest block, in Unix seconds.
    pub fn block_time(&self) -> i64 {
        self.latest_block.block.header.time.unix_timestamp()
    }
}

fn block_id(id: tendermint::block::Id) -> BlockId {
    BlockId { hash: id.hash, part_set_header: Parts { total: id.part_set_header.total, hash: id.part_set_header.hash } }
}

mod lower_hex {
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&hex::encode(bytes))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
        hex::decode(String::deserialize(deserializer)?).map_err(D::Error::custom)
    }
}
