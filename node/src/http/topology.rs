//! The topology's body, which gateways pass on to clients (`docs/protocol/topology.md` §3).

use std::sync::Arc;

use axum::extract::Path;
use axum::http::StatusCode;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use nym_topology::Cache;

use super::State;

/// `latest` names the current version of the topology. A version is its body, compressed with gzip.
/// `ports` has the exits' signed ports, also in gzip.
#[utoipa::path(get, path = "/topology/{version}", tag = "node", operation_id = "topology", params(("version" = String, Path)),
    responses((status = 200, description = "JSON for `latest`, and otherwise gzip."),
        (status = 404, description = "This node is no gateway, or no longer serves that version.")))]
pub(super) async fn whole(told: State, Path(version): Path<String>) -> Response {
    file(told.cache.clone(), version).await
}

/// The lines of a version that differ from an earlier one, compressed with gzip.
#[utoipa::path(get, path = "/topology/{version}/from/{base}", tag = "node", operation_id = "topology_diff",
    params(("version" = String, Path), ("base" = String, Path)),
    responses((status = 200, description = "gzip."), (status = 404, description = "There is no such diff: fetch the whole version.")))]
pub(super) async fn diff(told: State, Path((version, base)): Path<(String, String)>) -> Response {
    file(told.cache.clone(), format!("{version}/from/{base}")).await
}

pub(crate) async fn file(cache: Arc<Cache>, path: String) -> Response {
    match nym_io::runtime::spawn_blocking(move || cache.file(&path)).await {
        Ok(Some(file)) => {
            ([(CONTENT_TYPE, file.content_type), (CACHE_CONTROL, file.cache_control)], file.bytes).into_response()
        }
        _ => StatusCode::NOT_FOUND.into_response(),
    }
}
