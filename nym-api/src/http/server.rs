//! Accepting connections, with a bound on them, on each address's share, and on the patience for slow ones.

use std::net::SocketAddr;
use std::time::Duration;

use axum::Router;
use nym_admission::{Peer, Places, peer_among};
use nym_io::http::Limits;
use nym_io::net::TcpListener;
use tokio::net::TcpSocket;

use super::progress::{PATIENCE, Progress};
use crate::config::AddressRange;
use crate::metrics::Metrics;
use crate::shutdown::Shutdown;

/// Connections at a time, unless the process may not open so many files; more wait in the system's queue.
const CONNECTIONS: usize = 2048;
/// Connections that the system keeps for us until they are accepted.
const BACKLOG: u32 = 1024;
/// Bytes of an answer that the system keeps for a connection. It would take megabytes for each that does not read.
const SEND_BUFFER: u32 = 64 << 10;
/// Longest header of a request; what clients send is below 2 KiB.
const LONGEST_HEADER: usize = 16 << 10;
/// For the header of a request, and for the next request on an idle connection.
const HEADER_PATIENCE: Duration = Duration::from_secs(15);
/// The same while more than half of the connections are taken: those who send nothing make room soon.
const CROWDED_PATIENCE: Duration = Duration::from_secs(2);
/// A connection is closed after it, between two requests, so that nobody holds one for ever.
const LIFETIME: Duration = Duration::from_secs(600);
/// For requests under way when the end comes.
const GRACE: Duration = Duration::from_secs(10);

/// Who is served, and until when.
#[derive(Clone, Debug)]
pub(crate) struct Access {
    /// Addresses that speak for many.
    pub(crate) proxies: Vec<AddressRange>,
    /// Callers for whom an eighth of the connections is kept free.
    pub(crate) priority: Vec<Peer>,
    /// Counts connections.
    pub(crate) metrics: Metrics,
    /// The end.
    pub(crate) shutdown: Shutdown,
}

/// Takes an address for [`serve`].
pub(crate) fn listen(address: SocketAddr) -> std::io::Result<TcpListener> {
    TcpListener::bind_with(address, |socket: TcpSocket| {
        socket.set_reuseaddr(true)?;
        // Accepted connections inherit it.
        socket.set_send_buffer_size(SEND_BUFFER)?;
        socket.bind(address)?;
        socket.listen(BACKLOG)
    })
}

/// Serves until the end, then lets requests under way finish.
pub(crate) async fn serve(listener: TcpListener, router: Router, access: Access) {
    let most = nym_server::open_files::max_connections(CONNECTIONS);
    let places = Places::new(if access.priority.is_empty() { most } else { most - most / 8 });
    nym_io::accept::serve(listener, most, access.shutdown.triggered(), |stream, address, open| {
        let peer = peer_among(&access.proxies, address.ip());
        let place = places.take(peer, 1);
        if place.is_none() && !access.priority.contains(&peer) {
            access.metrics.refused_connections.inc();
            tracing::debug!(%address, "per-address connection limit reached");
            return None;
        }
        let header_timeout = if open >= most / 2 { CROWDED_PATIENCE } else { HEADER_PATIENCE };
        let limits = Limits { header_timeout, max_header: Some(LONGEST_HEADER), lifetime: LIFETIME, grace: GRACE };
        let (router, Access { metrics, shutdown, .. }) = (router.clone(), access.clone());
        Some(async move {
            metrics.connections.inc();
            nym_io::http::serve(Progress::new(stream, PATIENCE), router, peer, limits, shutdown.triggered()).await;
            metrics.connections.dec();
            drop(place);
        })
    })
    .await;
}
