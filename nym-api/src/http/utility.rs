//! Upstream's routes for test tools, which exist only if a token is set (`docs/protocol/nym-api.md` §2.10).

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::{StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use nym_files::Secret;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use crate::directory::Directory;

/// Bonds and scores are one snapshot here, so both of upstream's caches mean that.
pub(super) fn routes(directory: Arc<Directory>, token: Option<Secret>) -> Router {
    let Some(token) = token else { return Router::new() };
    // Comparing hashes takes a time that says nothing about the token.
    let expected = Sha256::digest(format!("Bearer {}", token.expose()));
    let guard = move |request: Request, next: Next| async move {
        match request.headers().get(header::AUTHORIZATION).map(Sha256::digest) {
            Some(given) if given == expected => next.run(request).await,
            _ => (StatusCode::UNAUTHORIZED, "send the token: Authorization: Bearer TOKEN").into_response(),
        }
    };
    Router::new()
        .route("/v1/utility/refresh-mixnet-cache", post(refresh))
        .route("/v1/utility/refresh-node-annotations-cache", post(refresh))
        .route("/v1/utility/mixnet-cache-timestamp", get(timestamp))
        .route("/v1/utility/node-annotations-cache-timestamp", get(timestamp))
        .route_layer(middleware::from_fn(guard))
        .with_state(directory)
}

async fn refresh(State(directory): State<Arc<Directory>>) -> Json<Value> {
    directory.read_soon();
    Json(json!({ "success": true }))
}

async fn timestamp(State(directory): State<Arc<Directory>>) -> Response {
    Json(json!({ "timestamp": nym_files::format_time(directory.confirmed_at()) })).into_response()
}
