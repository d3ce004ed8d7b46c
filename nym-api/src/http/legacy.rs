//! Upstream's routes under `/v1/status` (`docs/protocol/nym-api.md` §2.3), answered from the monitors' reports. A *run* is an epoch.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use nym_api_requests::ErrorCode;
use nym_api_requests::directory::Paged;
use nym_epochs::scores::Report;
use serde_json::{Value, json};
use utoipa_axum::router::OpenApiRouter;

use super::handler::route;
use super::openapi::Refusal;
use crate::error::{ApiError, ApiResult};
use crate::service::Roles;

type Answer = ApiResult<Json<Value>>;

pub(super) fn routes() -> OpenApiRouter<Arc<Roles>> {
    OpenApiRouter::default()
        .routes(route!(mixnode_history))
        .routes(route!(gateway_history))
        .routes(route!(mixnode_core_count))
        .routes(route!(gateway_core_count))
        .routes(route!(mixnode_results))
        .routes(route!(gateway_results))
        .routes(route!(run_details))
        .routes(route!(submit_node_results))
        .routes(route!(submit_gateway_results))
}

/// A node's last delivery of each of 30 days.
#[utoipa::path(get, path = "/v1/status/mixnode/{mix_id}/history", tag = "status", params(("mix_id" = u32, Path)),
    responses((status = 200, body = ref("#/components/schemas/MixnodeHistory")), Refusal))]
async fn mixnode_history(State(roles): State<Arc<Roles>>, Path(mix_id): Path<u32>) -> Answer {
    let identity = identity_of(&roles, mix_id)?;
    Ok(Json(json!({ "mix_id": mix_id, "identity": identity, "history": roles.scores.uptimes(mix_id) })))
}

/// The same by identity key.
#[utoipa::path(get, path = "/v1/status/gateway/{identity}/history", tag = "status", params(("identity" = String, Path)),
    responses((status = 200, body = ref("#/components/schemas/GatewayHistory")), Refusal))]
async fn gateway_history(State(roles): State<Arc<Roles>>, Path(identity): Path<String>) -> Answer {
    Ok(Json(json!({ "history": roles.scores.uptimes(id_of(&roles, &identity)?), "identity": identity })))
}

/// In how many recent reports other nodes were tested through this one.
#[utoipa::path(get, path = "/v1/status/mixnode/{mix_id}/core-status-count", tag = "status", params(("mix_id" = u32, Path)),
    responses((status = 200, body = ref("#/components/schemas/MixnodeCoreCount")), Refusal))]
async fn mixnode_core_count(State(roles): State<Arc<Roles>>, Path(mix_id): Path<u32>) -> Answer {
    Ok(Json(json!({ "mix_id": mix_id, "count": witnessed(&roles, mix_id)? })))
}

/// The same by identity key.
#[utoipa::path(get, path = "/v1/status/gateway/{identity}/core-status-count", tag = "status",
    params(("identity" = String, Path)), responses((status = 200, body = ref("#/components/schemas/GatewayCoreCount")), Refusal))]
async fn gateway_core_count(State(roles): State<Arc<Roles>>, Path(identity): Path<String>) -> Answer {
    Ok(Json(json!({ "count": witnessed(&roles, id_of(&roles, &identity)?)?, "identity": identity })))
}

/// A node's result in each recent report, the newest first.
#[utoipa::path(get, path = "/v1/status/mixnodes/unstable/{mix_id}/test-results", tag = "status",
    params(("mix_id" = u32, Path)), responses((status = 200, body = ref("#/components/schemas/TestResults")), Refusal))]
async fn mixnode_results(State(roles): State<Arc<Roles>>, Path(mix_id): Path<u32>) -> Answer {
    results(&roles, mix_id)
}

/// The same by identity key.
#[utoipa::path(get, path = "/v1/status/gateways/unstable/{identity}/test-results", tag = "status",
    params(("identity" = String, Path)), responses((status = 200, body = ref("#/components/schemas/TestResults")), Refusal))]
async fn gateway_results(State(roles): State<Arc<Roles>>, Path(identity): Path<String>) -> Answer {
    results(&roles, id_of(&roles, &identity)?)
}

/// The totals of all reports of a recent epoch, or of the `latest`.
#[utoipa::path(get, path = "/v1/status/network-monitor/unstable/run/{id}/details", tag = "status",
    params(("id" = String, Path)), responses((status = 200, body = ref("#/components/schemas/MonitorRun")), (status = 404, body = String), Refusal))]
async fn run_details(State(roles): State<Arc<Roles>>, Path(id): Path<String>) -> Answer {
    let reports = recent(&roles)?;
    let epoch = if id == "latest" { reports.last().map(|report| report.epoch) } else { id.parse().ok() };
    let reports: Vec<_> = reports.iter().filter(|report| Some(report.epoch) == epoch).collect();
    if reports.is_empty() {
        return Err(ApiError::refused(ErrorCode::UnknownReport, "this API has no recent report of that epoch"));
    }
    let (mut sent, mut received, mut by_score) = (0_u32, 0_u32, [BTreeMap::<u8, u32>::new(), BTreeMap::new()]);
    for node in reports.iter().flat_map(|report| &report.nodes) {
        let direct = node.direct.unwrap_or_default();
        (received, sent) = (received.saturating_add(direct.0.into()), sent.saturating_add(direct.1.into()));
        if let Some(value) = node.value() {
            // Only mixnodes are tested through another node.
            *by_score[usize::from(node.via.is_none())].entry(value.get()).or_default() += 1;
        }
    }
    Ok(Json(json!({
        "monitor_run_id": epoch,
        "network_reliability": 100.0 * f64::from(received) / f64::from(sent.max(1)),
        "total_sent": sent,
        "total_received": received,
        "mixnode_results": by_score[0],
        "gateway_results": by_score[1],
    })))
}

/// Gone: only one built-in key could submit here.
#[utoipa::path(post, path = "/v1/status/submit-node-monitoring-results", tag = "status",
    responses((status = 410, body = String), Refusal))]
async fn submit_node_results(_: State<Arc<Roles>>) -> Answer {
    Err(gone())
}

/// Gone, as the route for nodes.
#[utoipa::path(post, path = "/v1/status/submit-gateway-monitoring-results", tag = "status",
    responses((status = 410, body = String), Refusal))]
async fn submit_gateway_results(_: State<Arc<Roles>>) -> Answer {
    Err(gone())
}

fn gone() -> ApiError {
    ApiError::refused(ErrorCode::Gone, "submit results at /v3/nym-nodes/stress-testing/batch-submit")
}

fn not_bonded() -> ApiError {
    ApiError::refused(ErrorCode::UnknownNode, "no such node is bonded")
}

fn identity_of(roles: &Roles, node_id: u32) -> ApiResult<String> {
    let snapshot = roles.directory.snapshot()?;
    Ok(snapshot.registry().node(node_id).ok_or_else(not_bonded)?.bond_information.node.identity_key.clone())
}

fn id_of(roles: &Roles, identity: &str) -> ApiResult<u32> {
    let snapshot = roles.directory.snapshot()?;
    Ok(snapshot.registry().bond_of(identity).ok_or_else(not_bonded)?.node_id)
}

/// The reports that the scores follow from, the oldest first.
fn recent(roles: &Roles) -> ApiResult<Vec<Arc<Report>>> {
    Ok(roles.scores.listed_reports(roles.directory.snapshot()?.registry().interval.current_epoch_absolute_id()))
}

fn witnessed(roles: &Roles, node_id: u32) -> ApiResult<usize> {
    Ok(recent(roles)?.iter().filter(|report| report.nodes.iter().any(|node| node.via == Some(node_id))).count())
}

fn results(roles: &Roles, node_id: u32) -> Answer {
    let (interval, reports) = (roles.directory.snapshot()?.registry().interval, recent(roles)?);
    let hop = |node_id: Option<u32>| json!({ "node_id": node_id, "identity_key": node_id.and_then(|id| identity_of(roles, id).ok()) });
    let results = reports.iter().rev().filter_map(|report| {
        let seen = report.measurement(node_id)?;
        // Reports have no time, so this is when their epoch would have begun.
        let age = interval.epoch_length() * interval.current_epoch_absolute_id().saturating_sub(report.epoch);
        Some(json!({
            "monitor_run_id": report.epoch,
            "timestamp": interval.epoch_start_unix().saturating_sub_unsigned(age.as_secs()),
            "overall_reliability_for_all_routes_in_monitor_run": seen.value().map(|value| value.get()),
            "test_routes": {
                "gateway": hop(seen.via.or(Some(node_id))),
                "layer1": hop(seen.via.map(|_| node_id)),
                "layer2": hop(None),
                "layer3": hop(None),
            },
        }))
    });
    Ok(Json(json!(Paged::whole(results.collect()))))
}
