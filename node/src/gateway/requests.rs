//! What a gateway answers over HTTP on its port for clients, so that they need no other server (`docs/protocol/topology.md` §7).

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::routing::{get, post};
use axum::{Extension, Router};
use nym_admission::Peer;
use nym_node_requests::spent_query::{SPENT_QUERY_PATH, SpentQuery, TicketStatus};
use nym_topology::Cache;
use rand::rngs::OsRng;

use super::connection::client_behind;
use super::session::Gateway;
use crate::http::topology::file;

/// Bytes that [`is_request`] needs.
pub(super) const PREFIX_LENGTH: usize = 16;
const MAX_BODY: usize = 256;

/// Whether a connection that begins like this is for these routes. A WebSocket may have any other path.
pub(super) fn is_request(prefix: &[u8]) -> bool {
    prefix.starts_with(b"GET /api/v1/topo") || prefix.starts_with(b"POST ")
}

pub(super) fn router(gateway: Arc<Gateway>, cache: Arc<Cache>) -> Router {
    Router::new()
        .route("/api/v1/topology/{*path}", get(move |Path(path): Path<String>| file(cache.clone(), path)))
        .route(SPENT_QUERY_PATH, post(spent_query))
        .layer(DefaultBodyLimit::max(MAX_BODY))
        .with_state(gateway)
}

async fn spent_query(
    State(gateway): State<Arc<Gateway>>,
    Extension(peer): Extension<Peer>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Vec<u8>, StatusCode> {
    let payments = gateway.payments.as_ref().ok_or(StatusCode::NOT_FOUND)?;
    let (query, ticket) = SpentQuery::open(&gateway.identity, &body).ok_or(StatusCode::BAD_REQUEST)?;
    let status = payments.ticket_status(ticket, client_behind(peer, &headers)).await;
    if status == TicketStatus::Unanswered {
        return Err(StatusCode::TOO_MANY_REQUESTS);
    }
    query.respond(&status, &mut OsRng).ok_or(StatusCode::SERVICE_UNAVAILABLE)
}
