//! Routes of the topology's body (`docs/protocol/topology.md` §3).

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use nym_api_requests::ErrorCode;

use super::openapi::Refusal;
use crate::error::{ApiError, ApiResult};
use crate::service::Roles;
use crate::tasks;

/// `latest` names the current version of the topology. A version is its body, compressed with gzip.
/// `ports` has the exits' signed ports, also in gzip.
#[utoipa::path(get, path = "/v1/topology/{version}", tag = "nodes", operation_id = "topology", params(("version" = String, Path)),
    responses((status = 200, description = "JSON for `latest`, and otherwise gzip.",
        content((ref("#/components/schemas/TopologyVersion") = "application/json"), ("application/gzip"))),
        (status = 404, description = "That version is no longer served.", body = String), Refusal))]
pub(super) async fn whole(State(roles): State<Arc<Roles>>, Path(version): Path<String>) -> ApiResult<Response> {
    file(&roles, version).await
}

/// The lines of a version that differ from an earlier one, compressed with gzip.
#[utoipa::path(get, path = "/v1/topology/{version}/from/{base}", tag = "nodes", operation_id = "topology_diff",
    params(("version" = String, Path), ("base" = String, Path)),
    responses((status = 200, description = "gzip.", content_type = "application/gzip"),
        (status = 404, description = "There is no such diff: fetch the whole version.", body = String), Refusal))]
pub(super) async fn diff(
    State(roles): State<Arc<Roles>>,
    Path((version, base)): Path<(String, String)>,
) -> ApiResult<Response> {
    file(&roles, format!("{version}/from/{base}")).await
}

async fn file(roles: &Roles, path: String) -> ApiResult<Response> {
    roles.directory.snapshot()?;
    let cache = roles.directory.topology.clone();
    let file = tasks::blocking(move || cache.file(&path)).await.ok().flatten();
    let file = file.ok_or_else(|| {
        ApiError::refused(ErrorCode::NotArchived, "no such version: /v1/topology/latest names the current one")
    })?;
    Ok(([(CONTENT_TYPE, file.content_type), (CACHE_CONTROL, file.cache_control)], file.bytes).into_response())
}
