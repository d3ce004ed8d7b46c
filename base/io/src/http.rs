//! HTTP requests with limited responses. `nym_net` adds the relay and domain fronting to them.

#[cfg(feature = "server")]
mod server;
mod tls;

use std::io::Read as _;

use flate2::read::GzDecoder;
use futures::future::BoxFuture;
use reqwest::header::{ACCEPT_ENCODING, CONTENT_ENCODING};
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

/// Lets the server compress its response, which must then be read with [`read_body`].
pub fn accept_gzip(request: RequestBuilder) -> RequestBuilder {
    request.header(ACCEPT_ENCODING, "gzip")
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

/// Reads a body of at most `limit` bytes, whatever length the server announces. One in gzip is unpacked, within the same limit.
/// The future is boxed, so that it is compiled once.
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
        let coding = response.headers().get(CONTENT_ENCODING);
        if coding.is_some_and(|coding| coding == "gzip") { unpack(body, limit) } else { Ok(body) }
    })
}

/// Damaged gzip stays as it is, so that the caller refuses it like any other malformed body.
fn unpack(body: Vec<u8>, limit: usize) -> Result<Vec<u8>, BodyError> {
    let mut unpacked = Vec::new();
    let read = GzDecoder::new(body.as_slice()).take((limit as u64).saturating_add(1)).read_to_end(&mut unpacked);
    match read {
        Ok(length) if length > limit => Err(BodyError::TooLong(limit)),
        Ok(_) => Ok(unpacked),
        Err(_) => Ok(body),
    }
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

    #[tokio::test]
    async fn the_limit_is_for_the_unpacked_body_and_a_part_of_one_is_not_returned() {
        let plain = vec![b'7'; 5000];
        let mut packed = Vec::new();
        assert!(flate2::read::GzEncoder::new(&plain[..], flate2::Compression::fast()).read_to_end(&mut packed).is_ok());
        let read = |sent: &[u8], limit: usize| {
            let mut response = ::http::Response::new(sent.to_vec());
            response.headers_mut().insert(CONTENT_ENCODING, ::http::HeaderValue::from_static("gzip"));
            read_body(response.into(), limit)
        };
        assert!(read(&packed, 5000).await.is_ok_and(|body| body == plain));
        assert!(matches!(read(&packed, 4999).await, Err(BodyError::TooLong(4999))));
        let cut = &packed[..packed.len() - 10];
        assert!(read(cut, 5000).await.is_ok_and(|body| body == cut));
    }
}
