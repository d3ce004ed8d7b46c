//! Handler of `/v1/governance` (`docs/protocol/nym-api.md` §2.12).

use std::sync::Arc;

use axum::extract::State;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::{IntoResponse as _, Response};
use nym_api_requests::ErrorCode;

use super::openapi::Refusal;
use crate::error::{ApiError, ApiResult};
use crate::service::Roles;

/// The open and the passed proposals of the quorum and of the validators, as an Atom feed.
#[utoipa::path(get, path = "/v1/governance/feed.atom", tag = "governance",
    responses((status = 200, body = String, content_type = "application/atom+xml"), Refusal))]
pub(super) async fn governance_feed(State(roles): State<Arc<Roles>>) -> ApiResult<Response> {
    let unread = || ApiError::refused(ErrorCode::Busy, "the proposals have not been read yet: try again in a minute");
    let feed = roles.governance_feed.get().ok_or_else(unread)?;
    let headers = [(CONTENT_TYPE, "application/atom+xml; charset=utf-8"), (CACHE_CONTROL, "public, max-age=30")];
    Ok((headers, feed).into_response())
}
