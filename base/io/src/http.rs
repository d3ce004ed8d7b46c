//! HTTP requests with limited responses. `nym_net` adds the relay and domain fronting to them.

#[cfg(feature = "server")]
mod server;
mod tls;

use futures::future::BoxFuture;
use reqwest::{Client, ClientBuilder, Request, RequestBuilder, Response};
#[cfg(feature = "server")]
pub use server::{Limits, serve};
pub use tls::tls;

use crate::runtime::simulator;

/// Firewalls refuse requests without this header. It names no program or version, which would tell clients apart.
pub const USER_AGENT: &str = "http-client";

/// Why a response's body was not read.
#[derive(Debug, thiserror::Error)]
pub enum BodyError {
    /// It has more bytes than this.
    #[error("the response is longer than {0} bytes")]
    TooLong(usize),
    /// The connection has failed or timed out.
    #[error(transparent)]
    Transport(reqwest::Error),
}

/// The start of every HTTP client. It trusts the roots of [`tls`], sends [`USER_AGENT`], and obeys the proxy variables.
pub fn builder() -> ClientBuilder {
    Client::builder().use_preconfigured_tls(tls()).user_agent(USER_AGENT)
}

/// Sends a request.
///
/// # Errors
/// Those of `reqwest`.
pub async fn send(request: RequestBuilder) -> reqwest::Result<Response> {
    let (client, request) = request.build_split();
    execute(&client, request?).await
}

/// Sends a request that is built already.
///
/// # Errors
/// Those of `reqwest`.
pub async fn execute(client: &Client, request: Request) -> reqwest::Result<Response> {
    match simulator() {
        Some(simulator) => Ok(simulator.request(request).await),
        None => client.execute(request).await,
    }
}

/// Reads a body of at most `limit` bytes, whatever length the server announces. The future is boxed, so that it is compiled once.
///
/// # Errors
/// The body is longer, or the connection fails. The error does not name the URL, which may hold a password.
pub fn read_body(mut response: Response, limit: usize) -> BoxFuture<'static, Result<Vec<u8>, BodyError>> {
    Box::pin(async move {
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(|error| BodyError::Transport(error.without_url()))? {
            if chunk.len() > limit - body.len() {
                return Err(BodyError::TooLong(limit));
            }
            body.extend_from_slice(&chunk);
        }
        Ok(body)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_body_may_be_as_long_as_the_limit() {
        let read = |limit| read_body(::http::Response::new("1234").into(), limit);
        assert!(read(4).await.is_ok_and(|body| body == b"1234"));
        assert!(matches!(read(3).await, Err(BodyError::TooLong(3))));
    }
}
