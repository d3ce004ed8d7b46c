//! Scores by day, as published clients read them (`docs/protocol/nym-api.md` §2.7). Dates are `YYYY-MM-DD`.

use nym_api_requests::directory::Paged;
use serde::{Deserialize, Serialize};

/// `/v1/nym-nodes/performance-history/…` and `uptime-history/…`
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct History<T> {
    /// The node that was asked about.
    pub node_id: u32,
    /// The days on which it was measured, the oldest first.
    pub history: Paged<T>,
}

/// A node's last score of a day.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct DayPerformance {
    /// The UTC day.
    pub date: String,
    /// From 0 to 1.
    pub performance: f64,
}

/// A node's last delivery of a day.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct DayUptime {
    /// The UTC day.
    pub date: String,
    /// From 0 to 100.
    pub uptime: u8,
}

/// `/v1/nym-nodes/historical-performance/…`
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct HistoricalPerformance {
    /// The node that was asked about.
    pub node_id: u32,
    /// The day that was asked about.
    pub date: String,
    /// From 0 to 1; null if it was not measured then.
    pub performance: Option<f64>,
}
