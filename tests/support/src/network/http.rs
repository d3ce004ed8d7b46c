//! HTTP requests over the simulated network, each on a connection of its own.

use std::error::Error;
use std::time::Duration;

use http_body_util::BodyExt;
use hyper::body::Bytes;
use hyper::header::HOST;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use nym_io::net::TcpStream;
use tokio::time::timeout;

/// A request does not reveal the timeout of its client.
const TIMEOUT: Duration = Duration::from_secs(10);

pub(super) async fn request(request: reqwest::Request) -> reqwest::Response {
    let Ok(Ok(response)) = timeout(TIMEOUT, exchange(request)).await else {
        let mut failure = Response::new(Bytes::new());
        *failure.status_mut() = StatusCode::GATEWAY_TIMEOUT;
        return failure.into();
    };
    response.into()
}

async fn exchange(request: reqwest::Request) -> Result<Response<Bytes>, Box<dyn Error + Send + Sync>> {
    let mut request = Request::<reqwest::Body>::try_from(request)?;
    let host = request.uri().authority().ok_or("the URL has no host")?.to_string();
    let path = request.uri().path_and_query().ok_or("the URL has no path")?.clone();
    *request.uri_mut() = path.into();
    request.headers_mut().insert(HOST, host.parse()?);
    let stream = TokioIo::new(TcpStream::connect(host).await?);
    let (mut sender, connection) = hyper::client::conn::http1::handshake(stream).await?;
    tokio::spawn(connection);
    let (head, body) = sender.send_request(request).await?.into_parts();
    Ok(Response::from_parts(head, body.collect().await?.to_bytes()))
}
