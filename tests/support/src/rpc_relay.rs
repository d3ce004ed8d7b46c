//! A relay in front of a chain's RPC, which counts requests and can disturb subscriptions.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

/// What happens to WebSockets, also to those that are open. HTTP requests always pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subscriptions {
    /// They work.
    Pass,
    /// They are closed.
    Cut,
    /// They stay open, and nothing is delivered any more.
    Stall,
}

/// It runs until its runtime ends.
#[derive(Clone, Debug)]
pub struct RpcRelay {
    address: SocketAddr,
    subscriptions: watch::Sender<Subscriptions>,
    requests: Arc<AtomicU32>,
    websockets: Arc<AtomicU32>,
}

impl RpcRelay {
    /// Relays a free port on loopback to the RPC at `url`.
    ///
    /// # Errors
    /// The URL is not `http://ADDRESS:PORT`, or no port is free.
    pub async fn start(url: &str, subscriptions: Subscriptions) -> io::Result<Self> {
        let server: SocketAddr =
            url.trim_start_matches("http://").trim_end_matches('/').parse().map_err(io::Error::other)?;
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let (address, subscriptions) = (listener.local_addr()?, watch::Sender::new(subscriptions));
        let relay = Self { address, subscriptions, requests: Arc::default(), websockets: Arc::default() };
        let running = relay.clone();
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(running.clone().connect(client, server));
            }
        });
        Ok(relay)
    }

    /// Where clients reach it.
    pub fn url(&self) -> String {
        format!("http://{}/", self.address)
    }

    /// Changes what happens to WebSockets.
    pub fn set(&self, subscriptions: Subscriptions) {
        self.subscriptions.send_replace(subscriptions);
    }

    /// The HTTP requests so far, including those for a WebSocket.
    pub fn requests(&self) -> u32 {
        self.requests.load(Ordering::SeqCst)
    }

    /// The WebSockets that were requested so far.
    pub fn websockets(&self) -> u32 {
        self.websockets.load(Ordering::SeqCst)
    }

    async fn connect(self, mut client: TcpStream, server: SocketAddr) -> io::Result<()> {
        const WEBSOCKET: &[u8] = b"GET /websocket";
        let (mut server, mut buffer) = (TcpStream::connect(server).await?, vec![0; 1 << 16]);
        let length = client.peek(&mut buffer).await?;
        let is_websocket = buffer[..length].starts_with(WEBSOCKET);
        self.websockets.fetch_add(is_websocket.into(), Ordering::SeqCst);
        let ((mut requests, mut to_client), (mut responses, mut to_server)) = (client.split(), server.split());
        let forward = async {
            // A client sends its next request only after the response, so each one begins a chunk.
            while let length @ 1.. = requests.read(&mut buffer).await? {
                let is_request = buffer[..length].starts_with(b"POST /") || buffer[..length].starts_with(b"GET /");
                self.requests.fetch_add(is_request.into(), Ordering::SeqCst);
                to_server.write_all(&buffer[..length]).await?;
            }
            io::Result::Ok(())
        };
        let mut subscriptions = self.subscriptions.subscribe();
        let fault = async { subscriptions.wait_for(|now| *now != Subscriptions::Pass).await.map(|now| *now) };
        let fault = tokio::select! {
            biased;
            fault = fault, if is_websocket => fault,
            ended = forward => return ended,
            ended = tokio::io::copy(&mut responses, &mut to_client) => return ended.map(drop),
        };
        if matches!(fault, Ok(Subscriptions::Stall)) {
            tokio::io::copy(&mut requests, &mut tokio::io::sink()).await?;
        }
        Ok(())
    }
}
