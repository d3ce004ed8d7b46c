//! What monitors from outside the quorum submit (`docs/protocol/nym-api.md` §6.4).

use serde::{Deserialize, Serialize};
use time::OffsetDateTime;

use super::MonitorId;

/// What an orchestrator signs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct StressBatch {
    /// Its key in the network-monitors contract.
    pub signer: MonitorId,
    /// When it was sent; later with each batch.
    #[serde(with = "time::serde::rfc3339")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub timestamp: OffsetDateTime,
    /// The tests.
    pub results: Vec<StressResult>,
}

/// One test of one node under load.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct StressResult {
    /// The orchestrator's number for it.
    pub testrun_id: i64,
    /// The node.
    pub node_id: u32,
    /// Only tests of mixnodes count.
    pub is_mixnode: bool,
    /// When it was made.
    #[serde(with = "time::serde::rfc3339")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub test_timestamp: OffsetDateTime,
    /// The share of packets that came back, from 0 to 1.
    pub test_performance: f64,
    /// Whether it ended without an error.
    pub was_reachable: bool,
}

/// Whether an API takes results that a key has signed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct KnownMonitor {
    /// The key.
    pub identity_key: MonitorId,
    /// Whether an orchestrator has announced it.
    pub authorised: bool,
}
