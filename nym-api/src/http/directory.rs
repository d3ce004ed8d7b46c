//! Handlers of everything that is known of the network and its nodes: clients and nodes ask for it at their start.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::response::Response;
use nym_api_requests::ErrorCode;
use nym_api_requests::directory::{
    AnnotationResponse, AnnotationResponseV2, AnnouncedNode, CheckedPort, DescribedNode, KeyRotationInfo,
    NodeAnnotationV2, NoiseDetails, Paged, PerformanceResponse, PortCheckRequest, RefreshRequest, RewardedSet,
    StakeSaturation,
};
use nym_node_requests::GatewayFeatures;
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

use super::ecash::OutputQuery;
use super::openapi::{BodyRefusal, Refusal};
use super::output::Output;
use super::wanted::Wanted;
use crate::error::{ApiError, ApiResult};
use crate::service::Roles;

/// Addresses that may be asked about at once.
const MOST_ADDRESSES: usize = 100;

/// Addresses that somebody has connections from.
#[derive(Debug, Deserialize, ToSchema)]
pub(super) struct AddressesBody {
    #[schema(value_type = Vec<String>)]
    addresses: Vec<IpAddr>,
}

/// Whose they are.
#[derive(Debug, Serialize, ToSchema)]
pub(super) struct AddressesResponse {
    /// The number of the node at each address; null where there is none.
    #[schema(value_type = Object)]
    existence: BTreeMap<IpAddr, Option<u32>>,
}

/// The interval and its current epoch.
#[utoipa::path(get, path = "/current", tag = "epochs", params(OutputQuery), responses((status = 200, body = ref("#/components/schemas/chain.Interval")), Refusal))]
pub(super) async fn epoch(State(roles): State<Arc<Roles>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.snapshot()?.interval))
}

/// Parameters of rewarding.
#[utoipa::path(get, path = "/reward_params", tag = "epochs", params(OutputQuery),
    responses((status = 200, body = ref("#/components/schemas/chain.RewardingParams")), Refusal))]
pub(super) async fn reward_params(State(roles): State<Arc<Roles>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.snapshot()?.rewarding_params))
}

/// Which packet keys are in use.
#[utoipa::path(get, path = "/key-rotation-info", tag = "epochs", params(OutputQuery),
    responses((status = 200, body = KeyRotationInfo), Refusal))]
pub(super) async fn key_rotation_info(State(roles): State<Arc<Roles>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.snapshot()?.key_rotation))
}

/// Name, chain, endpoints and contracts.
#[utoipa::path(get, path = "/details", tag = "network", params(OutputQuery),
    responses((status = 200, body = ref("#/components/schemas/NetworkDetails")), Refusal))]
pub(super) async fn network_details(State(roles): State<Arc<Roles>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.details()?.v1))
}

/// The same, with the APIs' addresses under `networking`.
#[utoipa::path(get, path = "/v2/network/details", tag = "network", params(OutputQuery),
    responses((status = 200, body = ref("#/components/schemas/NetworkDetailsV2")), Refusal))]
pub(super) async fn network_details_v2(State(roles): State<Arc<Roles>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.details()?.v2))
}

/// Every bonded node with its stake, as the contract has it.
#[utoipa::path(get, path = "/bonded", tag = "nodes", params(OutputQuery), responses((status = 200, body = ref("#/components/schemas/BondedNodes")), Refusal))]
pub(super) async fn bonded(State(roles): State<Arc<Roles>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.snapshot()?.bonded))
}

/// Nodes' self-descriptions.
#[utoipa::path(get, path = "/described", tag = "nodes", params(OutputQuery),
    responses((status = 200, body = Paged<DescribedNode>), Refusal))]
pub(super) async fn described(State(roles): State<Arc<Roles>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.snapshot()?.described))
}

/// Nodes' signed announcements, for clients that verify them against the chain.
#[utoipa::path(get, path = "/announced", tag = "nodes", params(OutputQuery),
    responses((status = 200, body = Paged<AnnouncedNode>), Refusal))]
pub(super) async fn announced(State(roles): State<Arc<Roles>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.snapshot()?.announced))
}

/// VPN gateways' QUIC bridges, and what their operators declare about their networks.
#[utoipa::path(get, path = "/gateway-features", tag = "nodes", params(OutputQuery),
    responses((status = 200, body = Paged<GatewayFeatures>), Refusal))]
pub(super) async fn gateway_features(State(roles): State<Arc<Roles>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.snapshot()?.gateway_features))
}

/// Each hop's stake and floor in NYM, its largest operators, subnets and countries, and the price of seeing 1% of the traffic.
/// The status is 404 if the mixnet contract has no table of stakes.
#[utoipa::path(get, path = "/hops", tag = "nodes", responses((status = 200, body = ref("#/components/schemas/Hops")), Refusal))]
pub(super) async fn hops(State(roles): State<Arc<Roles>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&*roles.directory.hops()?))
}

/// Nodes' self-descriptions in the v1 format.
#[utoipa::path(get, path = "/described", tag = "nodes", params(OutputQuery), responses((status = 200, body = Paged<DescribedNode>), Refusal))]
pub(super) async fn described_v1(State(roles): State<Arc<Roles>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.snapshot()?.described_v1))
}

/// The nodes that have a role in this epoch.
#[utoipa::path(get, path = "/rewarded-set", tag = "nodes", params(OutputQuery),
    responses((status = 200, body = RewardedSet), Refusal))]
pub(super) async fn rewarded_set(State(roles): State<Arc<Roles>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.snapshot()?.rewarded_set))
}

/// A node's performance and role.
#[utoipa::path(get, path = "/annotation/{node_id}", tag = "nodes", params(("node_id" = u32, Path), OutputQuery),
    responses((status = 200, body = AnnotationResponse), Refusal))]
pub(super) async fn annotation(
    State(roles): State<Arc<Roles>>,
    Path(node_id): Path<u32>,
    Query(query): Query<OutputQuery>,
) -> ApiResult<Response> {
    let annotation = roles.directory.snapshot()?.annotation(node_id);
    Ok(query.output.unwrap_or_default().write(&AnnotationResponse { node_id, annotation }))
}

/// A node's performance and role, with stress test results.
#[utoipa::path(get, path = "/annotation/{node_id}", tag = "nodes", params(("node_id" = u32, Path), OutputQuery),
    responses((status = 200, body = AnnotationResponseV2), Refusal))]
pub(super) async fn annotation_v2(
    State(roles): State<Arc<Roles>>,
    Path(node_id): Path<u32>,
    wanted: Wanted,
) -> ApiResult<Response> {
    let stress = roles.stress.of(node_id).map(|stress| stress.to_f64());
    let annotation = roles.directory.snapshot()?.annotation(node_id).map(|first| NodeAnnotationV2::new(first, stress));
    let response = AnnotationResponseV2 { node_id, annotation };
    // Bincode has no field names, so added fields would break its existing readers.
    if wanted.output == Output::Bincode {
        return Ok(wanted.output.write(&response));
    }
    let mut response = json!(response);
    if let Some(parts) = response.pointer_mut("/annotation/detailed_performance") {
        // Upstream's newer clients require these. Our scores depend on neither, so they have the values for "not measured".
        parts["liveness_score"] = json!({ "score": 0.0, "was_reachable": false });
        parts["config_score"]["chain_interaction_capabilities"] =
            json!({ "has_sufficient_tokens": false, "is_fee_grant_grantee": false });
    }
    Ok(wanted.output.write(&response))
}

/// How near a node is to the stake beyond which it earns no more.
#[utoipa::path(get, path = "/stake-saturation/{node_id}", tag = "nodes", params(("node_id" = u32, Path), OutputQuery),
    responses((status = 200, body = StakeSaturation), Refusal))]
pub(super) async fn stake_saturation(
    State(roles): State<Arc<Roles>>,
    Path(node_id): Path<u32>,
    wanted: Wanted,
) -> ApiResult<Response> {
    let unknown = || ApiError::refused(ErrorCode::UnknownNode, format!("no bonded node has ID {node_id}"));
    Ok(wanted.output.write(&roles.directory.snapshot()?.stake_saturation(node_id).ok_or_else(unknown)?))
}

/// Keys for links between nodes.
#[utoipa::path(get, path = "/noise", tag = "nodes", params(OutputQuery),
    responses((status = 200, body = Paged<NoiseDetails>), Refusal))]
pub(super) async fn noise(State(roles): State<Arc<Roles>>, wanted: Wanted) -> ApiResult<Response> {
    Ok(wanted.answer(&roles.directory.snapshot()?.noise))
}

/// A node's performance.
#[utoipa::path(get, path = "/performance/{node_id}", tag = "nodes", params(("node_id" = u32, Path), OutputQuery),
    responses((status = 200, body = PerformanceResponse), Refusal))]
pub(super) async fn performance(
    State(roles): State<Arc<Roles>>,
    Path(node_id): Path<u32>,
    Query(query): Query<OutputQuery>,
) -> ApiResult<Response> {
    let annotation = roles.directory.snapshot()?.annotation(node_id);
    let performance = annotation.map(|annotation| annotation.detailed_performance.performance_score);
    Ok(query.output.unwrap_or_default().write(&PerformanceResponse { node_id, performance }))
}

/// Refreshes the self-description of the node that signed the request.
#[utoipa::path(post, path = "/refresh-described", tag = "nodes", request_body = RefreshRequest,
    responses((status = 200, body = ref("#/components/schemas/Null")), Refusal, BodyRefusal))]
pub(super) async fn refresh_described(
    State(roles): State<Arc<Roles>>,
    Json(request): Json<RefreshRequest>,
) -> ApiResult<Json<()>> {
    roles.directory.refresh(&request).await.map(Json)
}

/// Tries to connect to the announced ports of the node that has signed this.
#[utoipa::path(post, path = "/check-ports", tag = "nodes", request_body = PortCheckRequest,
    responses((status = 200, body = Vec<CheckedPort>), Refusal, BodyRefusal))]
pub(super) async fn check_ports(
    State(roles): State<Arc<Roles>>,
    Json(request): Json<PortCheckRequest>,
) -> ApiResult<Json<Vec<CheckedPort>>> {
    roles.directory.check_ports(&request).await.map(Json)
}

/// Looks up nodes by IP address.
#[utoipa::path(post, path = "/by-addresses", tag = "nodes", request_body = AddressesBody,
    responses((status = 200, body = AddressesResponse), Refusal, BodyRefusal))]
pub(super) async fn by_addresses(
    State(roles): State<Arc<Roles>>,
    Json(AddressesBody { addresses }): Json<AddressesBody>,
) -> ApiResult<Json<AddressesResponse>> {
    if addresses.len() > MOST_ADDRESSES {
        let reason = format!("{} addresses are too many: ask for {MOST_ADDRESSES} at a time", addresses.len());
        return Err(ApiError::refused(ErrorCode::Malformed, reason));
    }
    let snapshot = roles.directory.snapshot()?;
    let existence = addresses.into_iter().map(|address| (address, snapshot.node_at(address))).collect();
    Ok(Json(AddressesResponse { existence }))
}
