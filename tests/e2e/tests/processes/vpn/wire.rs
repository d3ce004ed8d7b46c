//! A client's whole connection to the network: an HTTP proxy that keeps books, and can make one gateway fail.

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;

use localnet::Localnet;
use nym_net::Route;
use nym_topology::{Follower, Settings, Sources};
use parking_lot::Mutex;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

/// The first byte of a binary WebSocket message.
const BINARY: u8 = 0x82;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// Nothing comes back.
    Hang,
    /// Tunnels open, and then nothing comes back.
    Mute,
    /// It says that no server can be reached, and closes the tunnels that it has.
    Unreachable,
    /// It answers in the servers' place.
    Garbage,
}

#[derive(Default)]
pub struct Books {
    /// The ports to which the client has connected.
    pub contacts: BTreeSet<u16>,
    /// What the relay of the gateway that is asked next does, once all have carried so many requests.
    pub fault: Option<(Fault, usize)>,
    /// The connections that the fault has met.
    pub disturbed: usize,
    /// The gateways' answers to payments.
    pub accepted: usize,
    pub called_spent: usize,
    failing_port: Option<u16>,
    requests: usize,
}

#[derive(Clone)]
pub struct Wire {
    /// The value of `http_proxy`.
    pub url: PathBuf,
    pub books: Arc<Mutex<Books>>,
}

pub async fn client_ports(network: &Localnet) -> BTreeSet<u16> {
    let sources = Sources::of(&network.details().unwrap()).unwrap();
    let topology = Follower::new(sources, Settings::default(), &Route::direct()).unwrap().read().await.unwrap();
    topology.nodes.iter().filter_map(|node| Some(node.entry.as_ref()?.ws_port)).collect()
}

impl Books {
    /// The fault that a new tunnel or a new request meets at this port.
    fn meet(&mut self, port: u16, is_request: bool) -> Option<Fault> {
        let (fault, after) = self.fault?;
        let is_due = self.requests >= after && *self.failing_port.get_or_insert(port) == port;
        self.requests += usize::from(is_request);
        self.disturbed += usize::from(is_due);
        is_due.then_some(fault)
    }
}

impl Wire {
    pub async fn start(fault: Option<(Fault, usize)>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap()).into();
        let wire = Self { url, books: Arc::new(Mutex::new(Books { fault, ..Books::default() })) };
        let serving = wire.clone();
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(serving.clone().forward(client));
            }
        });
        wire
    }

    /// Serves one `CONNECT` or one request.
    async fn forward(self, client: TcpStream) -> io::Result<()> {
        client.set_nodelay(true)?;
        let mut client = BufReader::new(client);
        let mut head = read_head(&mut client).await?;
        let target = head.split(' ').nth(1).ok_or(io::ErrorKind::InvalidData)?;
        let server = target.trim_start_matches("http://").split('/').next().unwrap().to_owned();
        let port = server.rsplit_once(':').unwrap().1.parse().unwrap();
        self.books.lock().contacts.insert(port);
        let mut stream = BufReader::new(TcpStream::connect(&server).await?);
        stream.get_ref().set_nodelay(true)?;
        if head.starts_with("CONNECT") {
            client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await?;
            head = read_head(&mut client).await?;
        } else {
            head = head.replacen(&format!("http://{server}"), "", 1).replacen("\r\n", "\r\nconnection: close\r\n", 1);
        }
        let is_tunnel = head.starts_with("GET /api/v1/relay");
        let fault = if is_tunnel { self.books.lock().meet(port, false) } else { None };
        match fault {
            Some(Fault::Hang) => return discard(client).await,
            Some(Fault::Unreachable) => {
                return client
                    .write_all(b"HTTP/1.1 502 Bad Gateway\r\nnym-relay: 1\r\ncontent-length: 0\r\n\r\n")
                    .await;
            }
            _ => stream.write_all(head.as_bytes()).await?,
        }
        if fault == Some(Fault::Mute) {
            client.write_all(read_head(&mut stream).await?.as_bytes()).await?;
            return discard(client).await;
        }
        self.copy(client, stream, is_tunnel.then_some(port)).await
    }

    async fn copy(
        &self,
        mut client: BufReader<TcpStream>,
        mut server: BufReader<TcpStream>,
        relay_port: Option<u16>,
    ) -> io::Result<()> {
        let (mut up, mut down) = (vec![0; 1 << 16], vec![0; 1 << 16]);
        loop {
            tokio::select! {
                read = client.read(&mut up) => {
                    let length @ 1.. = read? else { return Ok(()) };
                    match relay_port.filter(|_| up[0] == BINARY).and_then(|port| self.books.lock().meet(port, true)) {
                        None => server.write_all(&up[..length]).await?,
                        Some(Fault::Hang | Fault::Mute) => return discard(client).await,
                        Some(Fault::Unreachable) => return Ok(()),
                        Some(Fault::Garbage) => client.write_all(&[BINARY, 4, b'l', b'i', b'e', b's']).await?,
                    }
                }
                read = server.read(&mut down) => {
                    let length @ 1.. = read? else { return Ok(()) };
                    let text = String::from_utf8_lossy(&down[..length]);
                    self.books.lock().accepted += text.matches(r#"{"type":"bandwidth""#).count();
                    self.books.lock().called_spent += text.matches(r#""ticket_replay""#).count();
                    client.write_all(&down[..length]).await?;
                }
            }
        }
    }
}

async fn read_head(stream: &mut BufReader<TcpStream>) -> io::Result<String> {
    let mut head = String::new();
    while stream.read_line(&mut head).await? > 2 {}
    Ok(head)
}

async fn discard(mut client: BufReader<TcpStream>) -> io::Result<()> {
    tokio::io::copy(&mut client, &mut tokio::io::sink()).await.map(drop)
}
