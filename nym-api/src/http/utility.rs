//! Upstream's routes for test tools, which exist only if a token is set (`docs/protocol/nym-api.md` §2.10).

use std::sync::Arc;

use axum::extract::State;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router, middleware};
use serde_json::{Value, json};

use crate::directory::Directory;

/// Bonds and scores are one snapshot here, so both of upstream's caches mean that.
pub(super) fn routes(directory: Arc<Directory>) -> Router {
    Router::new()
        .route("/v1/utility/refresh-mixnet-cache", post(refresh))
        .route("/v1/utility/refresh-node-annotations-cache", post(refresh))
        .route("/v1/utility/mixnet-cache-timestamp", get(timestamp))
        .route("/v1/utility/node-annotations-cache-timestamp", get(timestamp))
        .route_layer(middleware::from_fn(super::token::require))
        .with_state(directory)
}

async fn refresh(State(directory): State<Arc<Directory>>) -> Json<Value> {
    directory.read_soon();
    Json(json!({ "success": true }))
}

async fn timestamp(State(directory): State<Arc<Directory>>) -> Response {
    Json(json!({ "timestamp": nym_files::format_time(directory.confirmed_at()) })).into_response()
}
