//! The end that applications connect to.

use std::future::poll_fn;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Poll;
use std::time::Duration;

use anyhow::{Context, Result};
use futures::future::BoxFuture;
use nym_client_core::streams::Peer;
use nym_io::accept::Acceptor;
use nym_io::net::{TcpListener, TcpStream};
use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use uuid::Uuid;

use super::session::{IDLE, Link, REPLY_BLOCKS, Session};
use crate::ShutdownToken;
use crate::client_pool::ClientPool;
use crate::mixnet::{MixnetClient, MixnetClientBuilder, MixnetClientSender, MixnetStream, Recipient};
use crate::socket::Socket;

/// Connections at a time, each with a client and its cover traffic. Further ones wait.
const MOST_CONNECTIONS: usize = 64;
/// For a server to acknowledge a stream, at least.
const ACKNOWLEDGEMENT: Duration = Duration::from_secs(2);
/// The same until it is taken for gone: the opening or its answer may be lost twice.
const SILENCE: Duration = Duration::from_secs(10);
/// Between two looks at whether the server still has a stream. It is given up after eleven at most.
const SHORTEST_TICK: Duration = Duration::from_secs(2);
const LONGEST_TICK: Duration = Duration::from_secs(5);
/// For the last bytes of a connection to arrive.
const FAREWELL: Duration = Duration::from_secs(120);
const NEVER_ANSWERED: &str = "the server has never answered: check its address, and that it runs";

/// Carries the connections to a local port to a [`NymProxyServer`](super::NymProxyServer). Clones are the same proxy.
#[derive(Clone, Debug)]
pub struct NymProxyClient(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    server: Recipient,
    /// `None` after the end: its port is free again.
    listener: Mutex<Option<TcpListener>>,
    close_timeout: Duration,
    builder: MixnetClientBuilder,
    pool: ClientPool,
    /// The server has acknowledged a stream, so further connections do not wait for that.
    has_streams: AtomicBool,
    /// The server has sent a message, so it is upstream's and its silence proves nothing.
    has_messages: AtomicBool,
    ended: ShutdownToken,
}

impl NymProxyClient {
    /// Listens at once. The network is that of the file `env`, or the environment's; for the rest see [`Self::with_builder`].
    ///
    /// # Errors
    /// The port cannot be had, or the file not be used.
    pub async fn new(
        server: Recipient,
        listen_address: &str,
        listen_port: &str,
        close_timeout_secs: u64,
        env: Option<String>,
        pool: usize,
    ) -> Result<Self> {
        let address = format!("{listen_address}:{listen_port}");
        let listener = TcpListener::bind(&address).await.with_context(|| format!("cannot listen on {address}"))?;
        Ok(Self::listening(server, listener, Duration::from_secs(close_timeout_secs), super::builder(env)?, pool))
    }

    /// On 127.0.0.1:8080, with 60 seconds and two clients in reserve.
    ///
    /// # Errors
    /// As [`Self::new`].
    pub async fn new_with_defaults(server: Recipient, env: Option<String>) -> Result<Self> {
        Self::new(server, "127.0.0.1", "8080", 60, env, 2).await
    }

    /// With `pool` clients of this builder in reserve. After an application has finished writing, the server may be silent for
    /// `close_timeout`. One that acknowledges no stream in a sixth of that, nor before the application writes, is taken for a
    /// published one. Once it has acknowledged one, a connection is reset if it does not within half of that,
    /// or ten seconds if that is more. An open connection is reset within a minute if the server is killed, and so is one to a
    /// server that has never answered.
    pub fn with_builder(
        server: Recipient,
        listener: tokio::net::TcpListener,
        close_timeout: Duration,
        builder: MixnetClientBuilder,
        pool: usize,
    ) -> Self {
        Self::listening(server, listener.into(), close_timeout, builder, pool)
    }

    /// [`Self::with_builder`] for a port that may be simulated. For this project's tests alone; it may change in any release.
    #[doc(hidden)]
    pub fn with_any_listener(
        server: Recipient,
        listener: TcpListener,
        close_timeout: Duration,
        builder: MixnetClientBuilder,
    ) -> Self {
        Self::listening(server, listener, close_timeout, builder, 0)
    }

    fn listening(
        server: Recipient,
        listener: TcpListener,
        close_timeout: Duration,
        builder: MixnetClientBuilder,
        pool: usize,
    ) -> Self {
        let pool = ClientPool::with_builder(pool, builder.clone());
        Self(Arc::new(Shared {
            server,
            listener: Mutex::new(Some(listener)),
            close_timeout,
            builder: builder.for_many(),
            pool,
            has_streams: false.into(),
            has_messages: false.into(),
            ended: ShutdownToken::new(),
        }))
    }

    /// Where it listens.
    ///
    /// # Errors
    /// The proxy has ended.
    pub fn local_addr(&self) -> std::io::Result<SocketAddr> {
        self.0.listener.lock().as_ref().ok_or(std::io::ErrorKind::NotConnected)?.local_addr()
    }

    /// Works until [`Self::disconnect`].
    ///
    /// # Errors
    /// No network is named.
    pub async fn run(&self) -> Result<()> {
        self.work().await
    }

    /// Ends the proxy, frees its port, and resets its connections.
    pub async fn disconnect(&self) {
        self.0.ended.cancel();
        self.0.listener.lock().take();
        self.0.pool.disconnect_pool().await;
    }

    /// Boxed, so that it is compiled here and not in every program.
    fn work(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            self.0.builder.clone().build()?;
            let (mut filling, mut connections) = (Box::pin(self.0.pool.start()), JoinSet::new());
            let mut acceptor = Acceptor::default();
            loop {
                tokio::select! {
                    (socket, _) = acceptor.retry(|| self.0.accept()), if connections.len() < MOST_CONNECTIONS => {
                        connections.spawn(self.0.clone().serve(Socket::new(socket)));
                    }
                    Some(served) = connections.join_next() => if let Err(error) = served? {
                        tracing::warn!("cannot forward a connection to the server: {error:#}");
                    },
                    filled = &mut filling => return filled,
                    () = self.0.ended.cancelled() => return Ok(()),
                }
            }
        })
    }
}

impl Shared {
    async fn accept(&self) -> std::io::Result<(TcpStream, SocketAddr)> {
        poll_fn(|context| self.listener.lock().as_ref().map_or(Poll::Pending, |port| port.poll_accept(context))).await
    }

    async fn serve(self: Arc<Self>, socket: Socket) -> Result<()> {
        let mut client = match self.pool.get_mixnet_client().await {
            Some(client) => client,
            None => self.builder.clone().build()?.connect_to_mixnet().await?,
        };
        let mut stream = client.open_beside_messages(self.server, REPLY_BLOCKS)?;
        if self.has_streams.load(Ordering::Relaxed) || self.is_acknowledged(&client, &mut stream, &socket).await? {
            self.has_streams.store(true, Ordering::Relaxed);
            self.serve_by_stream(&client, stream, socket).await;
        } else {
            tracing::warn!(
                "the server does not answer yet: it is not running, is slow, or is the upstream nym-proxy-server"
            );
            stream.reset();
            self.serve_by_messages(&mut client, socket).await;
        }
        client.disconnect_within(FAREWELL).await;
        Ok(())
    }

    /// By messages a server hears of a connection only with the application's first bytes. Until then giving the stream up gains
    /// nothing, and a service that speaks first would never be reached.
    async fn is_acknowledged(
        &self,
        client: &MixnetClient,
        stream: &mut MixnetStream,
        socket: &Socket,
    ) -> std::io::Result<bool> {
        if stream.acknowledged(ACKNOWLEDGEMENT.max(self.close_timeout / 6)).await? {
            return Ok(true);
        }
        let (mut first, opened) = ([0], Mutex::new(Instant::now()));
        tokio::select! {
            biased;
            // A published server leaves the stream silent until it ends.
            late = stream.acknowledged(IDLE) => match late {
                Err(error) if error.kind() == std::io::ErrorKind::TimedOut => Ok(false),
                late => late,
            },
            _ = socket.tcp.peek(&mut first) => Ok(false),
            () = self.never_answers(client.split_sender(), &opened) => Err(std::io::Error::new(std::io::ErrorKind::TimedOut, NEVER_ANSWERED)),
        }
    }

    /// Returns when a connection has been silent for long, and the server has sent no message on any.
    async fn never_answers(&self, client: MixnetClientSender, active: &Mutex<Instant>) {
        let patience = (2 * SILENCE).max(self.close_timeout * 3 / 4);
        let mut down = Instant::now();
        while self.has_messages.load(Ordering::Relaxed) || down.max(*active.lock()).elapsed() < patience {
            if client.is_line_down() {
                down = Instant::now();
            }
            sleep(Duration::from_secs(1)).await;
        }
    }

    async fn serve_by_stream(&self, client: &MixnetClient, stream: MixnetStream, socket: Socket) {
        let active = Instant::now().into();
        // The server's gateway acknowledges packets without it, so nothing else would tell that the server is gone.
        let answer = timeout(SILENCE.max(self.close_timeout / 2), stream.acknowledgement());
        let tick = (self.close_timeout / 12).clamp(SHORTEST_TICK, LONGEST_TICK);
        let abandoned = stream.abandoned(tick, &client.split_sender());
        tokio::select! {
            () = Link::stream(stream).carry(Ok(socket), self.close_timeout, &active) => {}
            Err(_) = answer => tracing::warn!("the server has stopped answering: start it again"),
            () = abandoned => tracing::warn!("the server has stopped answering or was restarted: a connection is reset"),
        }
    }

    async fn serve_by_messages(&self, client: &mut MixnetClient, socket: Socket) {
        let session = Session::new(Uuid::new_v4(), Peer::Listener(self.server), client.split_sender());
        let active = Mutex::new(Instant::now());
        let unanswered = self.never_answers(client.split_sender(), &active);
        let taking = async {
            while let Some(answer) = client.next_answer_of(self.server).await {
                self.has_messages.store(true, Ordering::Relaxed);
                bincode::deserialize(&answer).into_iter().for_each(|message| session.take(message));
            }
        };
        tokio::select! {
            () = Link::Messages(session.clone()).carry(Ok(socket), self.close_timeout, &active) => {}
            () = unanswered => tracing::warn!("{NEVER_ANSWERED}"),
            () = taking => {}
        }
    }
}
