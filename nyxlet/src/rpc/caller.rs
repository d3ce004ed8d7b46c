//! Who may call the control methods.
//!
//! They need no signature, and a revert erases blocks from a home. The port is open to every page in the developer's
//! browser, so that wallets and explorers work; listening on loopback is therefore not enough.

use std::convert::Infallible;
use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::{Method, header};
use nym_network::is_loopback;
use url::Url;

use super::Rpc;
use super::jsonrpc::RpcError;
use crate::config::Controllers;

/// The address that a connection comes from.
#[derive(Clone, Copy)]
pub(super) struct Peer(pub(super) IpAddr);

/// Who sent a request, or opened a websocket.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Caller {
    Controller,
    OtherMachine,
    ForeignPage,
    /// A request that a link or an image on any page can cause.
    Link,
}

impl Caller {
    pub(super) fn may_control(self) -> Result<(), RpcError> {
        Err(RpcError::server(match self {
            Self::Controller => return Ok(()),
            Self::OtherMachine => {
                "control methods are accepted only from the local machine; start nyxlet with --allow-remote-control"
            }
            Self::ForeignPage => "this web page may not control the chain; name it in nyxlet's --allow-control-origin",
            Self::Link => "a link on any web page could have caused this request; send it by POST",
        }))
    }

    fn of(request: &Parts, allowed: &Controllers) -> Self {
        let text = |name: &str| request.headers.get(name).map(|value| value.to_str().unwrap_or_default());
        let near = request.extensions.get().is_some_and(|Peer(address)| address.to_canonical().is_loopback());
        let proxied = ["forwarded", "x-forwarded-for", "x-real-ip"].into_iter().any(|name| text(name).is_some());
        if !allowed.remote && (proxied || !near) {
            return Self::OtherMachine;
        }
        if let Some(origin) = text("origin") {
            let known =
                Url::parse(origin).is_ok_and(|url| is_loopback(&url) || allowed.origins.contains(&url.origin()));
            return if known { Self::Controller } else { Self::ForeignPage };
        }
        // A browser names the origin of every POST and every websocket.
        if request.method == Method::POST || request.headers.contains_key(header::UPGRADE) {
            return Self::Controller;
        }
        // Of a GET it says whether another site caused it, but over plain HTTP only to the names of loopback.
        let host = Url::parse(&format!("http://{}", text("host").unwrap_or_default()));
        let own = matches!(text("sec-fetch-site"), None | Some("none" | "same-origin"));
        if own && host.is_ok_and(|url| is_loopback(&url)) { Self::Controller } else { Self::Link }
    }
}

impl FromRequestParts<Arc<Rpc>> for Caller {
    type Rejection = Infallible;

    async fn from_request_parts(request: &mut Parts, rpc: &Arc<Rpc>) -> Result<Self, Infallible> {
        Ok(Self::of(request, &rpc.controllers))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

    use super::*;

    #[test]
    fn other_machines_control_only_where_allowed() {
        for (peer, remote, expected) in [
            ("::1", false, Caller::Controller),
            ("::ffff:127.0.0.1", false, Caller::Controller),
            ("192.168.1.7", false, Caller::OtherMachine),
            ("192.168.1.7", true, Caller::Controller),
        ] {
            let request = axum::http::Request::post("/").extension(Peer(peer.parse().unwrap())).body(()).unwrap();
            let allowed = Controllers { remote, origins: Vec::new() };
            assert_eq!(Caller::of(&request.into_parts().0, &allowed), expected, "{peer}");
        }
    }
}
