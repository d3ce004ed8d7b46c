//! What exits are for: a page of a web server that does not learn who asks.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use nym_sdk::mixnet::{NetworkRequesterSelector, Socks5};
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use super::messages::{client, disconnected};
use crate::error::LocalnetError;
use crate::network::Localnet;
use crate::steps::Outcome;

/// How long a page may take: lost parts are sent again.
const PATIENCE: Duration = Duration::from_secs(60);
const LONGEST_REQUEST: u64 = 8192;
const REQUEST: &[u8] = b"GET / HTTP/1.0\r\n\r\n";
pub const PAGE: &[u8] = b"HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\n<h1>Hello, whoever you are</h1>\n";

/// Has one page, on this machine, until it is dropped.
pub struct WebServer {
    pub address: SocketAddr,
    _serving: JoinSet<io::Result<()>>,
}

/// A SOCKS client finds an exit, and an application gets a page through both.
pub async fn fetch(network: &Localnet) -> Result<((), Outcome), LocalnetError> {
    let bind_address = (Ipv4Addr::LOCALHOST, 0).into();
    let socks5 = Socks5 { bind_address, ..Socks5::with_selector(&NetworkRequesterSelector::any()) };
    let client = disconnected(network, client(network)?.socks5_config(socks5)).await?;
    let (proxy, server) = (client.connect_to_mixnet_via_socks5().await?, WebServer::start().await?);
    let outcome = server.get("SOCKS5", connect(proxy.local_address(), server.address.port())).await;
    proxy.disconnect().await;
    Ok(((), outcome))
}

/// The same page by IP packets, through a router that the client finds.
pub async fn tunnel(network: &Localnet) -> Result<((), Outcome), LocalnetError> {
    let client = disconnected(network, client(network)?).await?.connect_to_mixnet().await?;
    let (tunnel, server) = (smolmix::Tunnel::builder().client(client).build().await?, WebServer::start().await?);
    let connection = async { tunnel.tcp_connect(server.address).await.map_err(io::Error::other) };
    Ok(((), server.get("a packet router", connection).await))
}

impl WebServer {
    pub async fn start() -> Result<Self, LocalnetError> {
        let failed = |error: io::Error| LocalnetError::Start { name: "a web server".into(), reason: error.to_string() };
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.map_err(failed)?;
        let (address, mut serving) = (listener.local_addr().map_err(failed)?, JoinSet::new());
        serving.spawn(async move {
            loop {
                let (mut socket, _) = listener.accept().await?;
                let mut request = BufReader::new((&mut socket).take(LONGEST_REQUEST)).lines();
                while request.next_line().await.ok().flatten().is_some_and(|line| !line.is_empty()) {}
                let _has_left = socket.write_all(PAGE).await;
            }
        });
        Ok(Self { address, _serving: serving })
    }

    /// Asks for the page on a connection that leads here by some `way`.
    pub async fn get<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        way: &str,
        connection: impl Future<Output = io::Result<S>>,
    ) -> Outcome {
        let (asked, mut page) = (Instant::now(), Vec::new());
        let getting = async {
            let mut connection = connection.await?;
            connection.write_all(REQUEST).await?;
            connection.read_to_end(&mut page).await
        };
        match timeout(PATIENCE, getting).await {
            Err(_) => Outcome::broken(format!("no response within {} s", PATIENCE.as_secs())),
            Ok(Err(error)) => Outcome::broken(format!("the request to {} failed: {error}", self.address)),
            Ok(Ok(_)) if page != PAGE => Outcome::broken("unexpected response"),
            Ok(Ok(_)) => Outcome::held(format!("a page through {way} in {:.0?}", asked.elapsed())),
        }
    }
}

/// To a port of the exit's machine (RFC 1928).
async fn connect(proxy: SocketAddr, port: u16) -> io::Result<TcpStream> {
    let (mut socket, mut answers, [high, low]) = (TcpStream::connect(proxy).await?, [0; 12], port.to_be_bytes());
    socket.write_all(&[5, 1, 0, 5, 1, 0, 1, 127, 0, 0, 1, high, low]).await?;
    socket.read_exact(&mut answers).await?;
    match answers {
        [5, 0, 5, 0, ..] => Ok(socket),
        [_, _, _, code, ..] => Err(io::Error::other(format!("the proxy refuses with code {code}"))),
    }
}
