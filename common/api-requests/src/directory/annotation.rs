//! What the quorum thinks of a node (`docs/protocol/nym-api.md` §2.7). Wallets show it.

use nym_contracts_common::Percent;
use serde::{Deserialize, Serialize};

use super::NodeRole;

/// `/v1/nym-nodes/annotation/…`
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct AnnotationResponse {
    /// The node that was asked about.
    pub node_id: u32,
    /// Null for nodes that are not listed.
    pub annotation: Option<NodeAnnotation>,
}

/// `/v1/nym-nodes/performance/…`
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct PerformanceResponse {
    /// The node that was asked about.
    pub node_id: u32,
    /// From 0 to 1; null for nodes that are not listed.
    pub performance: Option<f64>,
}

/// A node's role and performance.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct NodeAnnotation {
    /// How much of what it was given it has delivered.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub last_24h_performance: Percent,
    /// Its role in this epoch.
    pub current_role: Option<AssignedRole>,
    /// What the performance is made of.
    pub detailed_performance: DetailedPerformance,
}

/// A role in an epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "camelCase")]
#[allow(missing_docs, reason = "the names say which")]
pub enum AssignedRole {
    EntryGateway,
    Layer1,
    Layer2,
    Layer3,
    ExitGateway,
    Standby,
}

/// What a node's performance is made of.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct DetailedPerformance {
    /// The product of the others, from 0 to 1.
    pub performance_score: f64,
    /// How it delivers packets.
    pub routing_score: RoutingScore,
    /// How it is set up.
    pub config_score: ConfigScore,
}

/// How a node delivers packets.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct RoutingScore {
    /// From 0 to 1.
    pub score: f64,
}

/// How a node is set up.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ConfigScore {
    /// From 0 to 1.
    pub score: f64,
    /// Releases since its own; null where nobody has compared them.
    pub versions_behind: Option<u32>,
    /// Whether it describes itself.
    pub self_described_api_available: bool,
    /// Whether its operator has agreed to the terms.
    pub accepted_terms_and_conditions: bool,
    /// Whether it runs `nym-node`.
    pub runs_nym_node_binary: bool,
}

impl NodeRole {
    /// The role as annotations name it; none for inactive nodes.
    pub fn assigned(self) -> Option<AssignedRole> {
        match self {
            Self::EntryGateway => Some(AssignedRole::EntryGateway),
            Self::ExitGateway => Some(AssignedRole::ExitGateway),
            Self::Standby => Some(AssignedRole::Standby),
            Self::Mixnode { layer: 1 } => Some(AssignedRole::Layer1),
            Self::Mixnode { layer: 2 } => Some(AssignedRole::Layer2),
            Self::Mixnode { .. } => Some(AssignedRole::Layer3),
            Self::Inactive => None,
        }
    }
}
