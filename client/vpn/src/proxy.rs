//! One port that speaks SOCKS and HTTP to applications. Its only way out is the tunnel: it connects to nothing and looks up no
//! name on this machine, so without a tunnel applications get an error.

mod datagrams;
mod http;
mod server;

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;

use nym_sdk::mixnet::socks5::handshake::{self, Request};
use nym_service_providers_common::socks5::Failure;
use server::Server;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::way::{Sockets, Used, Way};
use crate::{Error, Result};

/// Connections at a time; further ones wait.
pub(crate) const MAX_CONNECTIONS: usize = 8192;
/// Addresses of one name that are tried.
const MOST_ADDRESSES: usize = 4;
/// For an application's request, for a tunnel that is being made, and for each address of a server.
const PATIENCE: Duration = Duration::from_secs(20);
const BUFFER: usize = 32 * 1024;

/// It listens, and its connections last, until it is dropped.
pub(crate) struct Proxy {
    pub(crate) address: SocketAddr,
    _serving: JoinSet<()>,
}

#[derive(Clone)]
struct Tunnel(watch::Receiver<Way>);

impl Proxy {
    pub(crate) async fn start(address: SocketAddr, way: watch::Receiver<Way>) -> Result<Self> {
        let failed = |reason| Error::Listen { address, reason };
        let listener = TcpListener::bind(address).await.map_err(failed)?;
        let (address, mut serving) = (listener.local_addr().map_err(failed)?, JoinSet::new());
        serving.spawn(accept(listener, Tunnel(way)));
        Ok(Self { address, _serving: serving })
    }
}

async fn accept(listener: TcpListener, tunnel: Tunnel) {
    // Half of the descriptors stay free for payments and the tunnel itself.
    let files = rlimit::increase_nofile_limit(2 * MAX_CONNECTIONS as u64).unwrap_or(512);
    let limit = MAX_CONNECTIONS.min(usize::try_from(files / 2).unwrap_or(usize::MAX));
    nym_io::accept::serve(listener, limit, std::future::pending(), |socket, _, _| {
        let served = serve(socket, tunnel.clone());
        Some(async move {
            if let Err(error) = served.await {
                // Only the kind: its words may name a destination.
                tracing::debug!(reason = %error.kind(), "an application's connection has failed");
            }
        })
    })
    .await;
}

async fn serve(mut socket: TcpStream, tunnel: Tunnel) -> io::Result<()> {
    let mut first = [0];
    timeout(PATIENCE, socket.peek(&mut first)).await??;
    if first[0].is_ascii_alphabetic() {
        return http::serve(socket, tunnel).await;
    }
    match timeout(PATIENCE, handshake::request(&mut socket)).await?? {
        Request::Associate => datagrams::serve(socket, tunnel).await,
        Request::Connect(socks, target) => {
            let server = tunnel.connect(&target).await;
            socks.answer(&mut socket, server.as_ref().err().map(failure)).await?;
            carry(socket, server?).await
        }
    }
}

impl Tunnel {
    async fn sockets(&self) -> io::Result<Sockets> {
        let mut way = self.0.clone();
        let settled = timeout(PATIENCE, way.wait_for(|way| !matches!(way, Way::Coming))).await;
        match settled.ok().and_then(Result::ok).as_deref() {
            Some(Way::Open(sockets)) => Ok(sockets.clone()),
            _ => Err(io::Error::new(ErrorKind::NetworkDown, "there is no tunnel: `nym-vpnc status` says why")),
        }
    }

    async fn connect(&self, target: &str) -> io::Result<Server> {
        let (sockets, mut last) = (self.sockets().await?, ErrorKind::NotFound.into());
        for address in resolve(&sockets, target).await? {
            match timeout(PATIENCE, sockets.tcp_connect(address)).await {
                Ok(Ok(server)) => return Ok(Server::new(server, sockets.used)),
                Ok(Err(error)) => last = error,
                Err(elapsed) => last = elapsed.into(),
            }
        }
        Err(last)
    }
}

/// What `host:port` stands for at the exit.
async fn resolve(sockets: &Sockets, target: &str) -> io::Result<Vec<SocketAddr>> {
    let parts = target.rsplit_once(':').and_then(|(host, port)| Some((host, port.parse::<u16>().ok()?)));
    let (host, port) = parts.ok_or(ErrorKind::InvalidInput)?;
    Ok(sockets.names.resolve(host).await?.into_iter().take(MOST_ADDRESSES).map(|ip| (ip, port).into()).collect())
}

/// Until both sides have ended. Any other end is a reset, so that nobody takes half of a download for the whole.
async fn carry(mut application: TcpStream, mut server: Server) -> io::Result<()> {
    // Beforehand: it has to hold when this process is killed, too.
    socket2::SockRef::from(&application).set_linger(Some(Duration::ZERO))?;
    if let Err(error) = tokio::io::copy_bidirectional_with_sizes(&mut application, &mut server, BUFFER, BUFFER).await {
        server.reset();
        return Err(error);
    }
    socket2::SockRef::from(&application).set_linger(None)
}

fn failure(error: &io::Error) -> Failure {
    match error.kind() {
        ErrorKind::NetworkDown => Failure::Silent,
        ErrorKind::PermissionDenied => Failure::Forbidden,
        ErrorKind::ConnectionRefused => Failure::Refused,
        ErrorKind::TimedOut => Failure::TimedOut,
        ErrorKind::QuotaExceeded => Failure::Overloaded,
        _ => Failure::Unreachable,
    }
}
