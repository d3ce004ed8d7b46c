//! What a gateway answers over HTTP on its port for clients, so that they need no other server (`docs/protocol/topology.md` §7).

use std::sync::Arc;

use axum::Router;
use axum::extract::Path;
use axum::routing::get;
use nym_topology::Cache;

use crate::http::topology::file;

/// Bytes that [`is_request`] needs.
pub(super) const PREFIX_LENGTH: usize = 16;

/// Whether a connection that begins like this is for these routes. A WebSocket may have any other path but the relay's.
pub(super) fn is_request(prefix: &[u8]) -> bool {
    prefix.starts_with(b"GET /api/v1/topo")
}

pub(super) fn router(cache: Arc<Cache>) -> Router {
    Router::new().route("/api/v1/topology/{*path}", get(move |Path(path): Path<String>| file(cache.clone(), path)))
}
