//! How refusals are said: plain text, with code and advice in headers (`docs/protocol/nym-api.md` §0.2).

use axum::body::{Body, HttpBody, to_bytes};
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use nym_api_requests::ErrorCode;
use nym_api_requests::error::{CONSUMED_HEADER, ERROR_CODE_HEADER};

use crate::error::ApiError;

/// Characters of the reason for which a request is malformed.
const LONGEST_REASON: usize = 1000;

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

/// Shortens the refusal of a malformed request: parsers quote a bad field whole.
pub(super) async fn shortened(response: Response) -> Response {
    let is_malformed = [StatusCode::BAD_REQUEST, StatusCode::UNPROCESSABLE_ENTITY].contains(&response.status());
    let content_type = response.headers().get(header::CONTENT_TYPE);
    let is_text = content_type.is_some_and(|value| value.as_bytes().starts_with(b"text/plain"));
    if !is_malformed || !is_text || response.body().size_hint().lower() <= LONGEST_REASON as u64 {
        return response;
    }
    let (mut parts, body) = response.into_parts();
    // It is in memory already.
    let reason = to_bytes(body, usize::MAX).await.unwrap_or_default();
    let reason = nym_files::shorten(&String::from_utf8_lossy(&reason), LONGEST_REASON).into_owned();
    parts.headers.remove(header::CONTENT_LENGTH);
    Response::from_parts(parts, Body::from(reason))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use axum::Json;

    use super::*;

    #[tokio::test]
    async fn a_bad_field_is_not_quoted_whole() {
        let long = "x".repeat(60_000);
        let rejection = Json::<u32>::from_bytes(format!("\"{long}\"").as_bytes()).unwrap_err();
        let response = shortened(rejection.into_response()).await;
        assert_eq!(response.status(), StatusCode::UNPROCESSABLE_ENTITY);
        let reason = to_bytes(response.into_body(), usize::MAX).await.unwrap();
        let reason = String::from_utf8_lossy(&reason);
        assert!(reason.chars().count() <= LONGEST_REASON && reason.contains("expected u32"), "{reason}");

        let answer = shortened(long.into_response()).await;
        assert_eq!(answer.body().size_hint().lower(), 60_000);
    }
}
