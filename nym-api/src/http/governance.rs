//! Handlers of `/v1/governance` (`docs/protocol/nym-api.md` §2.12).

use std::sync::Arc;

use axum::Extension;
use axum::extract::State;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::{IntoResponse as _, Response};
use nym_api_requests::ErrorCode;

use super::openapi::Refusal;
use super::wanted::Wanted;
use crate::error::{ApiError, ApiResult};
use crate::service::Roles;
use crate::status::Status;

/// The open and the passed proposals of the quorum and of the validators, as an Atom feed.
#[utoipa::path(get, path = "/v1/governance/feed.atom", tag = "governance",
    responses((status = 200, body = String, content_type = "application/atom+xml"), Refusal))]
pub(super) async fn governance_feed(State(roles): State<Arc<Roles>>) -> ApiResult<Response> {
    let unread = || ApiError::refused(ErrorCode::Busy, "the proposals have not been read yet: try again in a minute");
    let feed = roles.governance_feed.get().ok_or_else(unread)?;
    let headers = [(CONTENT_TYPE, "application/atom+xml; charset=utf-8"), (CACHE_CONTROL, "public, max-age=30")];
    Ok((headers, feed).into_response())
}

/// The same proposals with their effects, times and votes. The list is complete only if `gaps` is empty. The chain is read at
/// most every 10 seconds.
#[utoipa::path(get, path = "/v1/governance/pending", tag = "governance",
    responses((status = 200, body = ref("#/components/schemas/chain.Pending")), Refusal))]
pub(super) async fn pending_proposals(status: Extension<Arc<Status>>, wanted: Wanted) -> ApiResult<Response> {
    let pending = status.pending().await?;
    Ok(wanted.answer(&pending))
}

/// The quorum's members, and which signers are ready. They are asked at most every 10 seconds.
#[utoipa::path(get, path = "/v1/governance/members", tag = "governance",
    responses((status = 200, body = ref("#/components/schemas/chain.QuorumState")), Refusal))]
pub(super) async fn quorum_members(status: Extension<Arc<Status>>, wanted: Wanted) -> ApiResult<Response> {
    let members = status.members().await?;
    Ok(wanted.answer(&members))
}
