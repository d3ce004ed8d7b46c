//! How refusals are said: plain text, with code and advice in headers (`docs/protocol/nym-api.md` §0.2).

use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use nym_api_requests::ErrorCode;
use nym_api_requests::error::{CONSUMED_HEADER, ERROR_CODE_HEADER};

use crate::error::ApiError;

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        refuse(status(self.code), self)
    }
}

/// What is wrong with a ticket or deposit is 400, whatever it is. Nodes are told more.
fn status(code: ErrorCode) -> StatusCode {
    match code {
        ErrorCode::Gone => StatusCode::GONE,
        ErrorCode::UnknownReport | ErrorCode::NotArchived => StatusCode::NOT_FOUND,
        ErrorCode::ChainUnavailable | ErrorCode::StorageFailed => StatusCode::INTERNAL_SERVER_ERROR,
        ErrorCode::NoMixnet | ErrorCode::UnknownNode | ErrorCode::UnknownAccount => StatusCode::NOT_FOUND,
        ErrorCode::NodeSignature | ErrorCode::UnknownMonitor => StatusCode::UNAUTHORIZED,
        ErrorCode::TooSoon => StatusCode::TOO_MANY_REQUESTS,
        ErrorCode::NodeSilent => StatusCode::UNPROCESSABLE_ENTITY,
        ErrorCode::Busy
        | ErrorCode::DirectoryIncomplete
        | ErrorCode::KeysChanging
        | ErrorCode::MemoryIncomplete
        | ErrorCode::NotEnoughSigners
        | ErrorCode::Timeout => StatusCode::SERVICE_UNAVAILABLE,
        _ => StatusCode::BAD_REQUEST,
    }
}

/// A refusal with another status than its code has.
pub(super) fn refuse(status: StatusCode, error: ApiError) -> Response {
    let mut response = (status, error.message).into_response();
    let headers = response.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
    headers.insert(ERROR_CODE_HEADER, HeaderValue::from_static(error.code.name()));
    if let Some(consumed) = error.consumed {
        headers.insert(CONSUMED_HEADER, HeaderValue::from_static(consumed.name()));
    }
    if status == StatusCode::SERVICE_UNAVAILABLE {
        headers.insert(header::RETRY_AFTER, HeaderValue::from_static("2"));
    }
    response
}
