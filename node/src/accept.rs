//! Taking connections, a bounded number at a time.

use std::borrow::Borrow;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::pin::pin;
use std::time::Duration;

use nym_admission::{AddressRange, Peer, Places};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

/// Serves every connection in a task of its own, `most` at a time, of which each address gets its fair share.
/// After `until` it closes the port and returns when the connections have ended. When the future is dropped, so are they.
pub(crate) async fn accept<F>(
    listener: impl Borrow<TcpListener>,
    most: usize,
    until: impl Future<Output = ()>,
    serve: impl Fn(TcpStream, SocketAddr) -> F,
) where
    F: Future<Output = ()> + Send + 'static,
{
    accept_as(peer, listener, most, until, serve).await;
}

/// As [`accept`], where `peer` says which addresses are proxies.
pub(crate) async fn accept_as<F>(
    peer: impl Fn(IpAddr) -> Peer,
    listener: impl Borrow<TcpListener>,
    most: usize,
    until: impl Future<Output = ()>,
    serve: impl Fn(TcpStream, SocketAddr) -> F,
) where
    F: Future<Output = ()> + Send + 'static,
{
    let (port, mut connections): (&TcpListener, _) = (listener.borrow(), JoinSet::new());
    let (places, mut until) = (Places::new(most), pin!(until));
    loop {
        let accepted = tokio::select! {
            // While all places are taken, callers wait in the system's queue.
            accepted = port.accept(), if connections.len() < most => accepted,
            Some(_) = connections.join_next() => continue,
            () = &mut until => break,
        };
        match accepted {
            Ok((stream, address)) => {
                let Some(place) = places.take(peer(address.ip()), 1) else { continue };
                if let Err(error) = stream.set_nodelay(true) {
                    tracing::debug!(%error, "no TCP_NODELAY");
                }
                let served = serve(stream, address);
                connections.spawn(async move {
                    served.await;
                    drop(place);
                });
            }
            Err(error) => {
                // Out of file descriptors, or a connection that ended before it began.
                tracing::warn!(%error, "a connection was not accepted");
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        }
    }
    drop(listener);
    while connections.join_next().await.is_some() {}
}

/// Who is at an address. What comes from `localhost` is taken for a proxy's, which speaks for many.
pub(crate) fn peer(address: IpAddr) -> Peer {
    peer_among(&localhost(), address)
}

/// The same where these are the proxies.
pub(crate) fn peer_among(proxies: &[AddressRange], address: IpAddr) -> Peer {
    if proxies.iter().any(|range| range.contains(address)) { Peer::Proxy } else { Peer::at(address) }
}

pub(crate) fn localhost() -> [AddressRange; 2] {
    [IpAddr::V4(Ipv4Addr::LOCALHOST).into(), IpAddr::V6(Ipv6Addr::LOCALHOST).into()]
}
