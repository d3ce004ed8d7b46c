//! Documents as the asker wants them: in which encoding, compressed, or not at all if it has them already.

use axum::extract::{FromRequestParts, Query};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, StatusCode, header};
use axum::response::{IntoResponse, Response};
use nym_api_requests::ErrorCode;

use super::ecash::OutputQuery;
use super::output::Output;
use crate::directory::Document;
use crate::error::ApiError;

/// In which form an answer is wanted, and which one the asker has already.
pub(super) struct Wanted {
    pub(super) output: Output,
    headers: HeaderMap,
}

impl<S: Send + Sync> FromRequestParts<S> for Wanted {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Response> {
        let query = Query::<OutputQuery>::from_request_parts(parts, state).await;
        let Query(OutputQuery { output }) = query.map_err(IntoResponse::into_response)?;
        Ok(Self { output: output.unwrap_or_default(), headers: parts.headers.clone() })
    }
}

impl Wanted {
    pub(super) fn answer(&self, document: &Document) -> Response {
        let encoded = match (self.output, &document.bincode) {
            (Output::Json | Output::Yaml, _) => &document.json,
            (Output::Bincode, Some(bincode)) => bincode,
            (Output::Bincode, None) => {
                let reason = "this response is not available as bincode: use output=json";
                return ApiError::refused(ErrorCode::Malformed, reason).into_response();
            }
        };
        let gzip = if self.takes_gzip() { encoded.gzip() } else { None };
        // The tag of a compressed answer is weak: it stands for the content, not for the bytes (RFC 9110 §8.8.3).
        let tag = [if gzip.is_some() { "W/" } else { "" }, &document.tag].concat();
        let caching = [(header::ETAG, tag.as_str()), (header::VARY, "accept-encoding")];
        if self.listed(header::IF_NONE_MATCH).any(|known| known.trim_start_matches("W/") == document.tag) {
            return (StatusCode::NOT_MODIFIED, caching).into_response();
        }
        let content_type = [(header::CONTENT_TYPE, self.output.content_type())];
        let coding = gzip.map(|_| [(header::CONTENT_ENCODING, "gzip")]);
        (caching, content_type, coding, gzip.unwrap_or(&encoded.bytes).clone()).into_response()
    }

    fn takes_gzip(&self) -> bool {
        self.listed(header::ACCEPT_ENCODING).any(|offer| {
            let (coding, weight) = offer.split_once(';').unwrap_or((offer, "q=1"));
            let weight = weight.split_once('=').and_then(|(_, weight)| weight.parse::<f32>().ok());
            coding.trim().eq_ignore_ascii_case("gzip") && weight.is_some_and(|weight| weight > 0.0)
        })
    }

    fn listed(&self, name: HeaderName) -> impl Iterator<Item = &str> {
        let lines = self.headers.get_all(name).into_iter().filter_map(|line| line.to_str().ok());
        lines.flat_map(|line| line.split(',')).map(str::trim)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;

    #[test]
    fn who_has_an_answer_already_gets_none() {
        let (old, new) = (Document::new(&[1, 2, 3]), Document::new(&[1, 2, 4]));
        let ask = |output, known: &str| {
            let headers = HeaderMap::from_iter([(header::IF_NONE_MATCH, known.parse().unwrap())]);
            Wanted { output, headers }.answer(&new)
        };
        for known in [new.tag.clone(), format!("\"x\", W/{}", new.tag)] {
            assert_eq!(ask(Output::Json, &known).status(), StatusCode::NOT_MODIFIED);
        }
        let answer = ask(Output::Bincode, &old.tag);
        assert_eq!((answer.status(), &answer.headers()[header::ETAG]), (StatusCode::OK, &new.tag.parse().unwrap()));
        assert_eq!(answer.headers()[header::CONTENT_TYPE], "application/bincode");
    }

    #[tokio::test]
    async fn long_answers_are_compressed_for_those_who_take_it() {
        let document = Document::new(&vec![7; 2000]);
        let ask = |offer: &str| {
            let headers = HeaderMap::from_iter([(header::ACCEPT_ENCODING, offer.parse().unwrap())]);
            Wanted { output: Output::Json, headers }.answer(&document)
        };
        for offer in ["br", "gzip;q=0", "gzip; q=0.0, br", ""] {
            assert!(!ask(offer).headers().contains_key(header::CONTENT_ENCODING), "{offer}");
        }
        for offer in ["gzip", "zstd, GZIP;q=0.5"] {
            let answer = ask(offer);
            assert_eq!(answer.headers()[header::CONTENT_ENCODING], "gzip");
            let sent = axum::body::to_bytes(answer.into_body(), 200).await.unwrap();
            assert_eq!(std::io::read_to_string(flate2::read::GzDecoder::new(&sent[..])).unwrap(), document.json.bytes);
        }
    }
}
