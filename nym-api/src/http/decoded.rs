//! Bodies of requests, decoded where it keeps nobody waiting.

use axum::Json;
use axum::extract::{FromRequest, Request};
use axum::response::{IntoResponse, Response};
use futures::FutureExt;
use nym_api_requests::{Consumed, ErrorCode};
use serde::de::DeserializeOwned;

use crate::error::ApiError;
use crate::workers::{Busy, Caller};

/// As [`Json`], on a worker: points are checked while they are read, and a request with a ticket holds thirteen. Whoever
/// sends more than the workers can read is told to come back, and those who serve sockets go on.
#[derive(Debug)]
pub(super) struct Decoded<T>(pub(super) T);

impl<T, S> FromRequest<S> for Decoded<T>
where
    T: DeserializeOwned + Send + 'static,
    S: Send + Sync,
{
    type Rejection = Response;

    async fn from_request(request: Request, _: &S) -> Result<Self, Response> {
        let refused = |error: ApiError| error.with_consumed(Consumed::No).into_response();
        let Some(Caller { workers, .. }) = request.extensions().get::<Caller>().cloned() else {
            return Err(refused(Busy.into()));
        };
        // The limits have read the body, so that nothing here waits.
        let decode = move || Json::<T>::from_request(request, &()).now_or_never();
        match workers.run(decode).await {
            Ok(Some(Ok(Json(value)))) => Ok(Self(value)),
            Ok(Some(Err(rejection))) => Err(rejection.into_response()),
            Ok(None) => {
                Err(refused(ApiError::refused(ErrorCode::Malformed, "the body is not complete: send it again")))
            }
            Err(busy) => Err(refused(busy.into())),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use std::thread::{self, ThreadId};

    use axum::body::Body;
    use axum::http::StatusCode;
    use serde::{Deserialize, Deserializer};

    use super::*;
    use crate::workers::Workers;

    /// Knows which thread has read it.
    struct Witness(ThreadId);

    impl<'de> Deserialize<'de> for Witness {
        fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
            u32::deserialize(deserializer)?;
            Ok(Self(thread::current().id()))
        }
    }

    fn request(content_type: &str, body: &'static str) -> Request {
        let caller = Caller { workers: Workers::new(1), has_priority: false, has_token: false };
        Request::builder().extension(caller).header("content-type", content_type).body(Body::from(body)).unwrap()
    }

    #[tokio::test]
    async fn bodies_are_decoded_on_the_workers_and_refused_as_ever() {
        let read = async |request| Decoded::<Witness>::from_request(request, &()).await;
        let Decoded(Witness(reader)) = read(request("application/json", "7")).await.unwrap();
        assert_ne!(reader, thread::current().id(), "the thread that serves sockets has read it");
        for (content_type, body, status) in [
            ("text/plain", "7", StatusCode::UNSUPPORTED_MEDIA_TYPE),
            ("application/json", "seven", StatusCode::BAD_REQUEST),
            ("application/json", "\"seven\"", StatusCode::UNPROCESSABLE_ENTITY),
        ] {
            assert_eq!(read(request(content_type, body)).await.err().unwrap().status(), status, "{body}");
        }
    }
}
