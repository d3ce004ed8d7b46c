//! `/v1/nym-nodes/announced`: what nodes have signed of themselves, for those who read on the chain whose word counts.

use std::net::IpAddr;

use nym_contracts_common::Percent;
use nym_node_requests::SignedDescription;
use serde::{Deserialize, Serialize};

/// A node's own words, and what the API adds, which is a hint.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct AnnouncedNode {
    /// Its number on the chain.
    pub node_id: u32,
    /// What it has signed.
    pub said: SignedDescription,
    /// Where it was when it said so.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>))]
    pub answered_from: Option<IpAddr>,
    /// How much of what it is given it delivers.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub performance: Percent,
}
