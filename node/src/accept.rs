//! Taking connections, of which each address gets its fair share.

use std::net::{IpAddr, SocketAddr};

use nym_admission::internals::{holding, localhost, peer_among};
use nym_admission::{Peer, Places};
use nym_io::accept::Listener;

/// Serves every connection in a task of its own, `most` at a time, of which each address gets its fair share.
/// After `until` it closes the port and returns when the connections have ended. When the future is dropped, so are they.
pub(crate) async fn accept<L: Listener, F>(
    listener: L,
    most: usize,
    until: impl Future<Output = ()>,
    serve: impl Fn(L::Stream, SocketAddr) -> F,
) where
    F: Future<Output = ()> + Send + 'static,
{
    accept_as(peer, listener, most, until, serve).await;
}

/// As [`accept`], where `peer` says which addresses are proxies.
pub(crate) async fn accept_as<L: Listener, F>(
    peer: impl Fn(IpAddr) -> Peer,
    listener: L,
    most: usize,
    until: impl Future<Output = ()>,
    serve: impl Fn(L::Stream, SocketAddr) -> F,
) where
    F: Future<Output = ()> + Send + 'static,
{
    let places = Places::new(most);
    nym_io::accept::serve(listener, most, until, |stream, address, _| {
        Some(holding(places.take(peer(address.ip()), 1)?, serve(stream, address)))
    })
    .await;
}

/// Who is at an address. What comes from `localhost` is taken for a proxy's, which speaks for many.
pub(crate) fn peer(address: IpAddr) -> Peer {
    peer_among(&localhost(), address)
}
