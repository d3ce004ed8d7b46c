//! Taking connections, of which each address gets its fair share.

use std::net::{IpAddr, SocketAddr};

use nym_admission::{Peer, Places, holding, localhost, peer_among};
use nym_io::accept::Listener;
use nym_io::net::TcpStream;
use nym_server::open_files;

/// Serves every connection in a task of its own, `most` at a time, of which each address gets its fair share.
/// After `until` it closes the port and returns when the connections have ended. When the future is dropped, so are they.
///
/// A port that could use up the reserve of open files closes its new connections instead, so that the HTTP port still answers.
pub(crate) async fn accept<L: Listener<Stream = TcpStream>, F>(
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
pub(crate) async fn accept_as<L: Listener<Stream = TcpStream>, F>(
    peer: impl Fn(IpAddr) -> Peer,
    listener: L,
    most: usize,
    until: impl Future<Output = ()>,
    serve: impl Fn(L::Stream, SocketAddr) -> F,
) where
    F: Future<Output = ()> + Send + 'static,
{
    let spares_reserve = most > open_files::RESERVE;
    let most = open_files::max_connections(most);
    let places = Places::new(most);
    nym_io::accept::serve(listener, most, until, |stream, address, _| {
        if spares_reserve && open_files::is_in_reserve(&stream) {
            tracing::debug!(%address, "the process has too few open files left for this connection");
            return None;
        }
        Some(holding(places.take(peer(address.ip()), 1)?, serve(stream, address)))
    })
    .await;
}

/// Who is at an address. What comes from `localhost` is taken for a proxy's, which speaks for many.
pub(crate) fn peer(address: IpAddr) -> Peer {
    peer_among(&localhost(), address)
}
