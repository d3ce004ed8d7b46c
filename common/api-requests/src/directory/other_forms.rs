//! Earlier and later forms of the lists and annotations, and what else explorers ask about a node. No program of ours reads
//! them (`docs/protocol/nym-api.md` §2.6, §2.7).

use std::net::IpAddr;

use cosmwasm_std::Decimal;
use serde::{Deserialize, Serialize};
use time::OffsetDateTime;

use super::{
    AssignedRole, ConfigScore, ListStatus, NodeAnnotation, NoiseKey, Paged, RoutingScore, SkimmedNode, refresh_time,
};

/// `/v1/unstable/nym-nodes/skimmed…`: a list that does not name its key rotation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct NodeListV1 {
    /// Null in the list of all nodes.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Value>))]
    pub status: Option<ListStatus>,
    /// The age of the oldest part.
    #[serde(with = "refresh_time")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub refreshed_at: OffsetDateTime,
    /// The nodes.
    pub nodes: Paged<SkimmedNode>,
}

/// `/v1/unstable/nym-nodes/{mixnodes,gateways}/skimmed`: a list without pages.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct UnpagedNodeList {
    /// The age of the oldest part.
    #[serde(with = "refresh_time")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub refreshed_at: OffsetDateTime,
    /// The nodes.
    pub nodes: Vec<SkimmedNode>,
}

/// A node in `/v3/unstable/nym-nodes/semi-skimmed`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct SemiSkimmedNodeV3 {
    /// What clients know.
    pub basic: SkimmedNode,
    /// Its key for Noise.
    pub noise_key: Option<NoiseKey>,
    /// The release that it runs.
    pub build_version: String,
    /// Its registration protocol for VPNs; none is collected yet.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Value>))]
    #[serde(default, deserialize_with = "nym_node_requests::unread")]
    pub lp: Option<serde_json::Value>,
}

/// A node in `/v1/nym-nodes/noise`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct NoiseDetails {
    /// Its key for Noise.
    pub key: NoiseKey,
    /// Where it takes packets.
    pub mixnet_port: u16,
    /// Its addresses.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub ip_addresses: Vec<IpAddr>,
}

/// `/v1/nym-nodes/stake-saturation/…`
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct StakeSaturation {
    /// The node's stake as a share of the saturation point, at most 1.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub saturation: Decimal,
    /// The same without that limit.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub uncapped_saturation: Decimal,
    /// When it was so, in Unix seconds.
    pub as_at: i64,
}

/// `/v2/nym-nodes/annotation/…`
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct AnnotationResponseV2 {
    /// The node that was asked about.
    pub node_id: u32,
    /// Null for nodes that are not listed.
    pub annotation: Option<NodeAnnotationV2>,
}

/// A node's role and performance.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct NodeAnnotationV2 {
    /// Its role in this epoch.
    pub current_role: Option<AssignedRole>,
    /// What its performance is made of.
    pub detailed_performance: DetailedPerformanceV2,
}

/// [`super::DetailedPerformance`] and the result of stress tests.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[allow(missing_docs, reason = "as in the first form")]
pub struct DetailedPerformanceV2 {
    pub performance_score: f64,
    pub routing_score: RoutingScore,
    pub config_score: ConfigScore,
    pub stress_testing_score: StressTestingScore,
}

/// How a node delivers under load; 0 and false if nobody has tried.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct StressTestingScore {
    /// From 0 to 1.
    pub score: f64,
    /// Whether a test has reached it.
    pub was_reachable: bool,
}

impl NodeAnnotationV2 {
    /// The first form, and what the node delivers under load.
    pub fn new(
        NodeAnnotation { current_role, detailed_performance: parts, .. }: NodeAnnotation,
        stress: Option<f64>,
    ) -> Self {
        let detailed_performance = DetailedPerformanceV2 {
            performance_score: parts.performance_score,
            routing_score: parts.routing_score,
            config_score: parts.config_score,
            stress_testing_score: StressTestingScore {
                score: stress.unwrap_or(0.0),
                was_reachable: stress > Some(0.0),
            },
        };
        Self { current_role, detailed_performance }
    }
}
