//! Where an exit looks names up.

use std::io::{self, ErrorKind};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use nym_netstack::dns::{read_message, write_message};
use tokio::net::{TcpStream, UdpSocket};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::time::timeout;

/// Threads that wait for the system's resolver, and sockets that wait for name servers.
const MOST_LOOKUPS: usize = 128;
/// Name servers are asked in turn, so many times in all.
const ATTEMPTS: usize = 3;
const ATTEMPT: Duration = Duration::from_secs(3);

/// Knows the addresses of names.
#[async_trait]
pub trait Resolver: std::fmt::Debug + Send + Sync {
    /// Those of a name, the best first; none if it is not known. `place` is one of the asker's: a lookup that goes on when nobody
    /// waits for it keeps it, or one client could fill the resolver by asking and giving up.
    async fn resolve(&self, name: &str, place: OwnedSemaphorePermit) -> Vec<IpAddr>;

    /// The same, once one of the asker's places is free. An onion name has no address, and is not looked up.
    async fn resolve_in_turn(&self, name: &str, places: Arc<Semaphore>) -> Vec<IpAddr> {
        if nym_files::is_onion(name) {
            return Vec::new();
        }
        let Ok(place) = places.acquire_owned().await else { return Vec::new() };
        self.resolve(name, place).await
    }

    /// The response of a name server to a DNS message, for all that addresses cannot tell: other types of records, and why a
    /// name has no address.
    ///
    /// # Errors
    /// None has responded. `Unsupported`, the default, if there is none to ask.
    async fn forward(&self, _query: &[u8]) -> io::Result<Vec<u8>> {
        Err(ErrorKind::Unsupported.into())
    }
}

/// The resolver of the operating system.
#[derive(Debug)]
pub struct SystemResolver {
    lookups: Arc<Semaphore>,
    name_servers: Option<Vec<SocketAddr>>,
}

impl Default for SystemResolver {
    fn default() -> Self {
        Self { lookups: Arc::new(Semaphore::new(MOST_LOOKUPS)), name_servers: None }
    }
}

impl SystemResolver {
    /// It [forwards](Resolver::forward) to these instead of those in `/etc/resolv.conf`.
    pub fn forwarding_to(name_servers: Vec<SocketAddr>) -> Self {
        Self { name_servers: Some(name_servers), ..Self::default() }
    }

    /// The file is read each time, because DHCP rewrites it. Without a server in it, the system asks this machine.
    async fn name_servers(&self) -> Vec<SocketAddr> {
        if let Some(given) = &self.name_servers {
            return given.clone();
        }
        let text = nym_io::disk::blocking(|| std::fs::read("/etc/resolv.conf")).await.unwrap_or_default();
        let (config, _) = resolv_conf::Config::parse_with_errors(&text);
        config.get_nameservers_or_local().into_iter().map(|server| SocketAddr::new(server.into(), 53)).collect()
    }
}

#[async_trait]
impl Resolver for SystemResolver {
    async fn resolve(&self, name: &str, place: OwnedSemaphorePermit) -> Vec<IpAddr> {
        let (name, places) = (name.to_owned(), (place, self.lookups.clone().acquire_owned().await));
        let (tell, told) = oneshot::channel();
        // A lookup cannot be cancelled: it keeps its places to the end, on a thread that a stopping program does not wait for.
        let _ = std::thread::Builder::new().spawn(move || {
            let found = (name, 0).to_socket_addrs().into_iter().flatten();
            let _ = tell.send(found.map(|address| address.ip()).collect());
            drop(places);
        });
        told.await.unwrap_or_default()
    }

    async fn forward(&self, query: &[u8]) -> io::Result<Vec<u8>> {
        const NO_ERROR: u8 = 0;
        const NO_SUCH_NAME: u8 = 3;
        let _place = self.lookups.acquire().await;
        for server in self.name_servers().await.into_iter().cycle().take(ATTEMPTS) {
            if let Ok(Ok(response)) = timeout(ATTEMPT, ask(server, query)).await
                && matches!(response.get(3).map(|flags| flags & 0xf), Some(NO_ERROR | NO_SUCH_NAME))
            {
                return Ok(response);
            }
        }
        Err(io::Error::other("all name servers have failed"))
    }
}

/// From a port of its own, and again by TCP if the response is truncated.
async fn ask(server: SocketAddr, query: &[u8]) -> io::Result<Vec<u8>> {
    const TRUNCATED: u8 = 2;
    let any: IpAddr = if server.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let (socket, mut response) = (UdpSocket::bind((any, 0)).await?, Vec::with_capacity(4096));
    socket.connect(server).await?;
    socket.send(query).await?;
    while response.len() < 4 || !query.starts_with(&response[..2]) {
        response.clear();
        socket.recv_buf(&mut response).await?;
    }
    if response[2] & TRUNCATED != 0 {
        let mut stream = TcpStream::connect(server).await?;
        write_message(&mut stream, query).await?;
        return read_message(&mut stream).await;
    }
    Ok(response)
}
