//! Handlers of scores, of the reports that they follow from, and of their history.

use std::sync::Arc;

use axum::extract::{Path, Query, State};
use axum::http::header;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use nym_api_requests::directory::Paged;
use nym_api_requests::{ErrorCode, SignedMessage};
use nym_ecash::EcashDay;
use nym_epochs::scores::{
    DayPerformance, DayUptime, Explanation, Finding, HistoricalPerformance, History, KnownMonitor, Maintenance,
    MonitorId, ReportBody, ReportEntry, ReportHash, ScoreList, StressBatch,
};
use serde::Deserialize;
use serde_json::value::RawValue;
use utoipa::IntoParams;
use utoipa_axum::router::OpenApiRouter;

use super::ecash::OutputQuery;
use super::handler::route;
use super::openapi::{BodyRefusal, Refusal};
use super::wanted::Wanted;
use crate::directory::Document;
use crate::error::{ApiError, ApiResult};
use crate::scores::digest;
use crate::service::Roles;
use crate::status::Status;

/// Which day is wanted.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct DateQuery {
    /// `YYYY-MM-DD`, in UTC.
    #[serde(with = "nym_api_requests::encoding::date")]
    #[param(value_type = String)]
    date: EcashDay,
}

/// What the asker has already.
#[derive(Debug, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct IndexQuery {
    /// The SHA-256 of a list's hashes, in hex. The response is empty if it would be that list.
    unless: Option<String>,
}

pub(super) fn routes() -> OpenApiRouter<Arc<Roles>> {
    OpenApiRouter::default()
        .routes(route!(scores))
        .routes(route!(score))
        .routes(route!(report_index))
        .routes(route!(report))
        .routes(route!(findings))
        .routes(route!(maintenance))
        .routes(route!(known_monitor))
        .routes(route!(batch_submit))
        .routes(route!(performance_history))
        .routes(route!(uptime_history))
        .routes(route!(historical_performance))
}

/// The scores of all nodes that are measured.
#[utoipa::path(get, path = "/v1/scores/nodes", tag = "scores", responses((status = 200, body = ScoreList), Refusal))]
async fn scores(State(roles): State<Arc<Roles>>, status: Extension<Arc<Status>>, wanted: Wanted) -> Response {
    let scores = roles.directory.scores();
    let source: Arc<dyn Send + Sync> = scores.clone();
    wanted.answer(&status.scores.get(&[source], || Document::json_only(&scores.list())))
}

/// A node's score with every number that went into it.
#[utoipa::path(get, path = "/v1/scores/nodes/{node_id}", tag = "scores", params(("node_id" = u32, Path)),
    responses((status = 200, body = Explanation), Refusal))]
async fn score(State(roles): State<Arc<Roles>>, Path(node_id): Path<u32>) -> Json<Explanation> {
    Json(roles.directory.scores().explain(node_id))
}

/// The reports that count in an epoch, as far as this API has them.
#[utoipa::path(get, path = "/v1/scores/epochs/{epoch}", tag = "scores", params(("epoch" = u32, Path), IndexQuery),
    responses((status = 200, body = Vec<ReportEntry>), Refusal))]
async fn report_index(
    State(roles): State<Arc<Roles>>,
    Path(epoch): Path<u32>,
    Query(query): Query<IndexQuery>,
) -> Json<Vec<ReportEntry>> {
    let index = roles.scores.index(epoch);
    Json(if query.unless.is_some_and(|known| known == digest(&index)) { Vec::new() } else { index })
}

/// A report as its monitor has signed it, by its SHA-256 in base58.
#[utoipa::path(get, path = "/v1/scores/reports/{hash}", tag = "scores", params(("hash" = String, Path)),
    responses((status = 200, body = SignedMessage<ReportBody>), (status = 404, body = String), Refusal))]
async fn report(State(roles): State<Arc<Roles>>, Path(hash): Path<ReportHash>) -> ApiResult<Response> {
    let unknown = || ApiError::refused(ErrorCode::UnknownReport, "this API has no such report: ask another member");
    let file = roles.scores.file(hash).await.ok_or_else(unknown)?;
    let headers = [(header::CONTENT_TYPE, "application/json"), (header::CACHE_CONTROL, "max-age=2592000, immutable")];
    Ok((headers, file).into_response())
}

/// Misconduct of monitors that this API has detected.
#[utoipa::path(get, path = "/v1/scores/findings", tag = "scores", responses((status = 200, body = Vec<Finding>), Refusal))]
async fn findings(State(roles): State<Arc<Roles>>) -> Json<Vec<Finding>> {
    Json(roles.scores.findings())
}

/// Announces a node's maintenance, during which this API does not measure it.
#[utoipa::path(post, path = "/v1/scores/maintenance", tag = "scores", request_body = SignedMessage<Maintenance>,
    responses((status = 200, body = ref("#/components/schemas/Null")), (status = 401, body = String), (status = 404, body = String),
        (status = 429, body = String), Refusal, BodyRefusal))]
async fn maintenance(
    State(roles): State<Arc<Roles>>,
    Json(signed): Json<SignedMessage<Maintenance>>,
) -> ApiResult<Json<()>> {
    roles.scores.announce(&signed).await.map(Json)
}

/// Whether this API takes stress tests that a key has signed.
#[utoipa::path(get, path = "/v3/nym-nodes/stress-testing/known-monitors/{identity_key}", tag = "scores",
    params(("identity_key" = String, Path)), responses((status = 200, body = KnownMonitor), Refusal))]
async fn known_monitor(State(roles): State<Arc<Roles>>, Path(identity_key): Path<MonitorId>) -> Json<KnownMonitor> {
    Json(KnownMonitor { identity_key, authorised: roles.stress.knows(identity_key) })
}

/// Submits stress test results, signed by an orchestrator of the network-monitors contract.
#[utoipa::path(post, path = "/v3/nym-nodes/stress-testing/batch-submit", tag = "scores",
    request_body = SignedMessage<StressBatch>,
    responses((status = 200, body = ref("#/components/schemas/EmptyObject")), (status = 401, body = String), Refusal, BodyRefusal))]
async fn batch_submit(State(roles): State<Arc<Roles>>, Json(batch): Json<Box<RawValue>>) -> ApiResult<Response> {
    roles.stress.submit(batch.get().as_bytes(), roles.directory.snapshot()?.registry()).await?;
    Ok(Json(serde_json::Map::new()).into_response())
}

/// A node's last score of each of 30 days.
#[utoipa::path(get, path = "/v1/nym-nodes/performance-history/{node_id}", tag = "scores",
    params(("node_id" = u32, Path), OutputQuery), responses((status = 200, body = History<DayPerformance>), Refusal))]
async fn performance_history(
    State(roles): State<Arc<Roles>>,
    Path(node_id): Path<u32>,
    Query(query): Query<OutputQuery>,
) -> Response {
    let days = roles.scores.days(node_id).into_iter();
    let days = days.map(|(date, [last, _])| DayPerformance { date, performance: last.to_f64() });
    query.output.unwrap_or_default().write(&History { node_id, history: Paged::whole(days.collect()) })
}

/// A node's last delivery of each of 30 days.
#[utoipa::path(get, path = "/v1/nym-nodes/uptime-history/{node_id}", tag = "scores",
    params(("node_id" = u32, Path), OutputQuery), responses((status = 200, body = History<DayUptime>), Refusal))]
async fn uptime_history(
    State(roles): State<Arc<Roles>>,
    Path(node_id): Path<u32>,
    Query(query): Query<OutputQuery>,
) -> Response {
    query.output.unwrap_or_default().write(&History { node_id, history: Paged::whole(roles.scores.uptimes(node_id)) })
}

/// A node's last score of one day.
#[utoipa::path(get, path = "/v1/nym-nodes/historical-performance/{node_id}", tag = "scores",
    params(("node_id" = u32, Path), DateQuery), responses((status = 200, body = HistoricalPerformance), Refusal))]
async fn historical_performance(
    State(roles): State<Arc<Roles>>,
    Path(node_id): Path<u32>,
    Query(query): Query<DateQuery>,
) -> Json<HistoricalPerformance> {
    let date = query.date.to_string();
    let day = roles.scores.days(node_id).into_iter().find(|(day, _)| *day == date);
    Json(HistoricalPerformance { node_id, date, performance: day.map(|(_, [last, _])| last.to_f64()) })
}
