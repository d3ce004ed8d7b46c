//! Handlers of `/v1/ecash/memory`: what signers ask one another.

use std::sync::Arc;

use axum::extract::{Path, Query, State};
use axum::http::header;
use axum::response::{IntoResponse, Response};
use nym_api_requests::SignedMessage;
use nym_api_requests::memory::{DepositsQuestion, MemoryStatus, TicketsMemory, TicketsQuestion};

use super::decoded::Decoded;
use super::ecash::OutputQuery;
use super::openapi::{BodyRefusal, Refusal};
use crate::error::ApiResult;
use crate::fence::ProcessId;
use crate::service::Roles;

/// Which process answers at this address. A signer asks this of its own address, to notice a second copy of itself.
#[utoipa::path(get, path = "/process/{nonce}", tag = "among signers", params(("nonce" = u64, Path), OutputQuery),
    responses((status = 200, body = SignedMessage<ProcessId>), Refusal))]
pub(super) async fn process(
    State(roles): State<Arc<Roles>>,
    Path(nonce): Path<u64>,
    Query(query): Query<OutputQuery>,
) -> Response {
    let context = &roles.context;
    query.output.unwrap_or_default().write(&SignedMessage::sign(context.fence.process_id(nonce), &context.identity))
}

/// This signer's record count, and the latest counts of the other signers.
#[utoipa::path(get, path = "/memory", tag = "among signers", params(OutputQuery),
    responses((status = 200, body = MemoryStatus), Refusal))]
pub(super) async fn status(State(roles): State<Arc<Roles>>, Query(query): Query<OutputQuery>) -> ApiResult<Response> {
    Ok(query.output.unwrap_or_default().write(&roles.memory.status().await?))
}

/// Which deposits of a page are used. For signers only.
#[utoipa::path(post, path = "/memory/deposits", tag = "among signers",
    request_body = SignedMessage<DepositsQuestion>,
    responses((status = 200, body = Vec<u8>, content_type = "application/octet-stream"), Refusal, BodyRefusal))]
pub(super) async fn deposits(
    State(roles): State<Arc<Roles>>,
    Decoded(question): Decoded<SignedMessage<DepositsQuestion>>,
) -> ApiResult<Response> {
    let page = roles.memory.deposit_memory(question).await?;
    Ok(([(header::CONTENT_TYPE, "application/octet-stream")], page).into_response())
}

/// The payments and promised votes on record for several tickets. For signers only.
#[utoipa::path(post, path = "/memory/tickets", tag = "among signers", params(OutputQuery),
    request_body = SignedMessage<TicketsQuestion>,
    responses((status = 200, body = SignedMessage<TicketsMemory>), Refusal, BodyRefusal))]
pub(super) async fn tickets(
    State(roles): State<Arc<Roles>>,
    Query(query): Query<OutputQuery>,
    Decoded(question): Decoded<SignedMessage<TicketsQuestion>>,
) -> ApiResult<Response> {
    Ok(query.output.unwrap_or_default().write(&roles.memory.tickets_memory(question).await?))
}
