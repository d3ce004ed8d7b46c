//! Makes `reqwest` connect through a gateway, and repeat a request through another one.
//!
//! `reqwest` takes no connector of ours, only a proxy and a layer around its own connector. So the layer opens a tunnel, and the
//! proxy's URL leads to a port on loopback that serves this one tunnel. The repeats happen inside one request, and share its timeout.

use std::cell::RefCell;
use std::error::Error;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::future::BoxFuture;
use reqwest::{ClientBuilder, retry};
use tokio::time::timeout;
use tower::layer::layer_fn;
use tower::{BoxError, Service};
use url::Url;

use super::failover::{Cause, Failure};
use super::socks::Port;
use super::{Reach, Relay, tunnel};
use crate::innermost;
use crate::transport::proxy_url;

/// Attempts of one request after its first.
const MAX_RETRIES: u32 = 2;
/// For each server. A retry takes an idle tunnel first, even to the gateway that has just failed, so fewer than the retries may wait.
const MAX_IDLE_TUNNELS: usize = 1;
/// For the server's TLS handshake.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// Only a bound: each step of a connection has a shorter timeout, whose error names the hop.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(60);
/// Where no proxy listens, so that a request fails instead of going direct.
const NO_PROXY: &str = "socks5h://127.0.0.1:0";

thread_local! {
    /// While the layer calls `reqwest`'s connector, which asks for the proxy at once. The layer cannot read its own request.
    static CALL: RefCell<Option<Call>> = const { RefCell::new(None) };
}

struct Call {
    proxy: String,
    reach: Reach,
}

#[derive(Clone)]
struct Connector<S> {
    relay: Arc<Relay>,
    inner: S,
}

/// Makes `reqwest`'s retry policy apply to all servers.
struct AnyHost;

impl PartialEq<&str> for AnyHost {
    fn eq(&self, _: &&str) -> bool {
        true
    }
}

pub(crate) fn prepare(relay: &Arc<Relay>, builder: ClientBuilder) -> ClientBuilder {
    let [for_proxy, for_layer, for_retries] = [(); 3].map(|()| relay.clone());
    let proxy = reqwest::Proxy::custom(move |url| {
        let reach = for_proxy.reach(url);
        let (is_direct, is_unrelayed) = (reach == Reach::Direct, reach == Reach::Unrelayed);
        let proxy = CALL.with_borrow_mut(|call| {
            let call = call.as_mut()?;
            call.reach = reach;
            Some(call.proxy.clone())
        });
        if is_unrelayed {
            return proxy_url(url);
        }
        (!is_direct).then(|| proxy.unwrap_or_else(|| NO_PROXY.to_owned()))
    });
    let retries =
        retry::for_host(AnyHost).no_budget().max_retries_per_request(MAX_RETRIES).classify_fn(move |attempt| {
            let reach = Url::parse(&attempt.uri().to_string()).map(|url| for_retries.reach(&url));
            match reach {
                Ok(Reach::Relayed(server)) if should_retry(&for_retries, &server, attempt.error()) => {
                    attempt.retryable()
                }
                _ => attempt.success(),
            }
        });
    let layer = layer_fn(move |inner| Connector { relay: for_layer.clone(), inner });
    let builder = builder.pool_max_idle_per_host(MAX_IDLE_TUNNELS);
    builder.proxy(proxy).connector_layer(layer).retry(retries).connect_timeout(CONNECT_TIMEOUT)
}

/// Records the end of an attempt. A server may have got the request already, but all that clients send can be repeated.
fn should_retry(relay: &Relay, server: &str, error: Option<&(dyn Error + 'static)>) -> bool {
    let Some(error) = error else {
        relay.note_answer(server);
        return false;
    };
    let recorded =
        std::iter::successors(Some(error), |error| (*error).source()).find_map(<dyn Error>::downcast_ref::<Failure>);
    // That attempt has tried every address already.
    if recorded.is_some_and(|failure| failure.cause == Cause::Address) {
        return false;
    }
    if recorded.is_none() {
        let Some(gateway) = relay.with_paths(server, |paths| paths.gateway.clone()) else { return false };
        if !relay.has_failed(&gateway) {
            relay.note_failure(server, no_answer(gateway, &innermost(error)));
        }
    }
    relay.choose(server).is_some_and(|choice| choice.is_untried)
}

fn no_answer(gateway: nym_network::ListedGateway, reason: &str) -> Failure {
    Failure { gateway, cause: Cause::Server, reason: format!("has passed on no valid answer from it: {reason}") }
}

impl<S, Request> Service<Request> for Connector<S>
where
    S: Service<Request, Error = BoxError, Future: Send + 'static, Response: Send>,
{
    type Response = S::Response;
    type Error = BoxError;
    type Future = BoxFuture<'static, Result<S::Response, BoxError>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), BoxError>> {
        self.inner.poll_ready(context)
    }

    fn call(&mut self, request: Request) -> Self::Future {
        let port = Port::bind();
        let proxy = port.as_ref().map_or(NO_PROXY, |port| &port.url).to_owned();
        CALL.set(Some(Call { proxy, reach: Reach::Direct }));
        let connecting = self.inner.call(request);
        let (reach, relay) = (CALL.take().map_or(Reach::Direct, |call| call.reach), self.relay.clone());
        Box::pin(async move {
            let server = match reach {
                Reach::Direct | Reach::Unrelayed => return connecting.await,
                Reach::Refused(reason) => return Err(reason.into()),
                Reach::Relayed(server) => server,
            };
            let port = port.map_err(|error| format!("cannot open a port on loopback: {error}"))?;
            let tunnel = Box::pin(tunnel::open(&relay, &server)).await?;
            let gateway = tunnel.gateway.clone();
            let serving = async {
                tokio::spawn(tunnel.carry(port.accept().await?, relay.clone(), server.clone()));
                Ok(())
            };
            let reason = match timeout(HANDSHAKE_TIMEOUT, futures::future::try_join(serving, connecting)).await {
                Ok(Ok(((), connection))) => {
                    relay.with_paths(&server, |paths| paths.note_connection(gateway));
                    return Ok(connection);
                }
                Ok(Err(error)) => innermost(&*error),
                Err(_) => format!("no TLS handshake within {} s", HANDSHAKE_TIMEOUT.as_secs()),
            };
            Err(relay.note_failure(&server, no_answer(gateway, &reason)).into())
        })
    }
}
