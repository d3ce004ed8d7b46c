//! The server's side of a connection.

use std::pin::pin;
use std::time::Duration;

use axum::Router;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::{sleep, timeout};

/// What one connection may take.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// For the header of a request, and for the next request on an idle connection.
    pub header_timeout: Duration,
    /// Bytes of a request's header, if fewer than hyper's 408 KiB. At least 8 KiB.
    pub max_header: Option<usize>,
    /// After this the connection takes no further request, so that nobody can hold it for ever.
    pub lifetime: Duration,
    /// For a request that is under way when the connection is to end.
    pub grace: Duration,
}

/// Answers the requests of one connection, at most until `stop`. Each request gets `caller` as an extension.
pub async fn serve(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    router: Router,
    caller: impl Clone + Send + Sync + 'static,
    limits: Limits,
    stop: impl Future<Output = ()>,
) {
    let routes = TowerToHyperService::new(router);
    let service = service_fn(move |mut request: hyper::Request<Incoming>| {
        request.extensions_mut().insert(caller.clone());
        routes.call(request)
    });
    let mut builder = http1::Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(limits.header_timeout);
    if let Some(max) = limits.max_header {
        builder.max_buf_size(max);
    }
    let mut connection = pin!(builder.serve_connection(TokioIo::new(stream), service));
    let ended = tokio::select! {
        ended = connection.as_mut() => Some(ended),
        () = stop => None,
        () = sleep(limits.lifetime) => None,
    };
    let ended = match ended {
        Some(ended) => ended,
        None => {
            connection.as_mut().graceful_shutdown();
            timeout(limits.grace, connection).await.unwrap_or(Ok(()))
        }
    };
    if let Err(error) = ended {
        tracing::debug!(%error, "an HTTP connection ended");
    }
}
