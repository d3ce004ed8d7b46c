//! The way into the mixnet: registration, authentication, and the connection that results (3.5 to 3.7).

use std::borrow::BorrowMut;
use std::fmt::Display;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::{SinkExt, StreamExt};
use nym_io::net::TcpStream;
use nym_node_requests::{
    Authentication, ClientMessage, ClientRegistration, GatewayMessage, HandshakePayload, PROTOCOL, REGISTERED,
};
use nym_packets::SessionKey;
use parking_lot::Mutex;
use rand::rngs::OsRng;
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::tungstenite::{self, Bytes, Message as Frame};
use tokio_tungstenite::{Connector, MaybeTlsStream, WebSocketStream, client_async_tls_with_config};

use super::directory::Gateway;
use super::ed25519::KeyPair;
use super::storage::Store;
use super::{ClientKeys, GatewayConnection, RawFd};
use crate::error::{GatewayClientError, GatewayResult};

/// Longest message of a gateway: the content of the largest packet takes 33 KiB.
const LONGEST_MESSAGE: usize = 128 << 10;
/// Bytes that a gateway may deliver before it answers: twice the largest mailbox.
const MOST_EARLY: usize = 32 << 20;
/// Bytes that may wait in the socket. On a slow line the sending schedule then slows down, instead of delaying every packet.
#[cfg(any(target_os = "linux", target_os = "android"))]
const MOST_UNSENT: u32 = 16 << 10;
/// For a connection to one of a gateway's addresses.
const CONNECT_PATIENCE: Duration = Duration::from_secs(10);

const REGISTERING: &str = "registering with the gateway";
const AUTHENTICATING: &str = "authenticating at the gateway";
const ASKING: &str = "asking the gateway for bandwidth";

/// Boxed: the state of TLS is large, and many futures would hold a copy of its size.
pub(super) type Socket = Box<WebSocketStream<MaybeTlsStream<TcpStream>>>;

/// Is told of a socket before it connects.
pub(super) type SocketCallback = Arc<dyn Fn(RawFd) + Send + Sync>;

/// How a client goes to gateways.
#[derive(Clone, Default)]
pub(super) struct Access {
    /// Keeps new registrations.
    pub(super) store: Option<Arc<dyn Store>>,
    /// For each step.
    pub(super) patience: Duration,
    pub(super) force_tls: bool,
    pub(super) no_hostname: bool,
    /// Bytes that are read at once, if not the library's default.
    pub(super) read_buffer: Option<usize>,
    pub(super) on_socket: Option<SocketCallback>,
    pub(super) latest: Arc<Mutex<GatewayConnection>>,
    /// The address of the latest connection, unless that is a proxy's.
    pub(super) connected_to: Arc<Mutex<Option<IpAddr>>>,
}

/// A client at its gateway.
#[derive(Clone, Debug)]
pub(super) struct Account {
    pub(super) gateway: Gateway,
    identity: Arc<KeyPair>,
    pub(super) key: Option<SessionKey>,
    pub(super) access: Access,
    /// Or registration, in seconds since the start of 1970. Gateways refuse an authentication of the same second.
    last_authentication: u64,
}

/// A client that is there.
pub(super) struct Connection {
    pub(super) socket: Socket,
    pub(super) key: SessionKey,
    /// Bytes that the client may send.
    pub(super) bandwidth: i64,
    /// What was delivered before the gateway's answer.
    pub(super) early: Vec<Bytes>,
}

/// Control messages before packets flow.
struct Conversation<S = Socket> {
    socket: S,
    stage: &'static str,
    early: Vec<Bytes>,
}

impl Account {
    /// A client that has registered with the gateway before, or will.
    pub(super) fn new(identity: Arc<KeyPair>, gateway: Gateway, key: Option<SessionKey>, access: Access) -> Self {
        Self { gateway, identity, key, access, last_authentication: 0 }
    }

    /// Goes to the gateway. A client that it does not know, or not any more, registers first.
    ///
    /// # Errors
    /// [`GatewayClientError::Unreachable`], [`GatewayClientError::GatewayError`], and [`GatewayClientError::Deadline`] and
    /// [`GatewayClientError::Connection`], which name the step.
    pub(super) async fn connect(&mut self) -> GatewayResult<Connection> {
        if let Some(key) = self.key.clone() {
            match self.authenticate(key).await {
                Err(GatewayClientError::GatewayError(reason)) => {
                    tracing::info!(reason, "the gateway requires a new registration")
                }
                result => return result,
            }
        }
        let connection = within(REGISTERING, self.access.patience, self.register()).await?;
        let key = connection.key.clone();
        self.save(&key).await;
        // A new client stays, which saves the three round trips of another connection. One that was here before is told only
        // when it authenticates what bandwidth it still has, and gets its messages from then on.
        match self.key.replace(key.clone()) {
            None => Ok(connection),
            Some(_) => {
                drop(connection);
                self.authenticate(key).await
            }
        }
    }

    /// Stores the registration. The address does not depend on its key: without it the client registers once more. So a full disk
    /// is no error.
    pub(super) async fn save(&self, key: &SessionKey) {
        if let Some(store) = &self.access.store
            && let Err(error) = store.register(&self.gateway, key).await
        {
            tracing::warn!(%error, "cannot save the gateway registration");
        }
    }

    pub(super) fn has_identity_of(&self, keys: &ClientKeys) -> bool {
        self.identity.public_key() == keys.identity_keypair().public_key()
    }

    /// The key by which the gateway knows the client.
    pub(super) fn client_key(&self) -> [u8; 32] {
        self.identity.public_key().to_bytes()
    }

    /// Agrees on a key.
    async fn register(&mut self) -> GatewayResult<Connection> {
        self.last_authentication = self.next_authentication();
        let mut conversation = self.open(REGISTERING).await?;
        let (identity, gateway) = (self.identity.private_key().signing_key(), self.gateway.identity.verifying_key());
        let (registration, hello) = ClientRegistration::begin(identity, gateway, &mut OsRng);
        let answer = conversation.handshake(hello).await?;
        let (key, proof) = registration.finish(&answer, &mut OsRng)?;
        if conversation.handshake(proof).await? != REGISTERED {
            return Err(conversation.unexpected());
        }
        match conversation.answer().await? {
            GatewayMessage::Register { status: true, .. } => Ok(conversation.connected(key, 0)),
            _ => Err(conversation.unexpected()),
        }
    }

    /// Says something on a connection on which no packets flow yet, and returns the answer.
    ///
    /// # Errors
    /// As [`Self::connect`].
    pub(super) async fn ask(
        &self,
        connection: &mut Connection,
        request: &ClientMessage,
    ) -> GatewayResult<GatewayMessage> {
        let Connection { socket, early, .. } = connection;
        let mut conversation = Conversation { socket, stage: ASKING, early: std::mem::take(early) };
        let asking = async {
            conversation.say(request).await?;
            conversation.answer().await
        };
        let answer = within(ASKING, self.access.patience, asking).await;
        *early = conversation.early;
        answer
    }

    async fn authenticate(&mut self, key: SessionKey) -> GatewayResult<Connection> {
        self.last_authentication = self.next_authentication();
        within(AUTHENTICATING, self.access.patience, self.authenticate_now(key)).await
    }

    fn next_authentication(&self) -> u64 {
        nym_io::clock::unix_seconds().max(self.last_authentication + 1)
    }

    async fn authenticate_now(&self, key: SessionKey) -> GatewayResult<Connection> {
        let identity = self.identity.private_key().signing_key();
        let request = Authentication::new(identity, &key, self.last_authentication, &mut OsRng);
        let mut conversation = self.open(AUTHENTICATING).await?;
        conversation.say(&ClientMessage::AuthenticateV2(Box::new(request))).await?;
        match conversation.answer().await? {
            GatewayMessage::Authenticate { status: true, bandwidth_remaining, .. } => {
                Ok(conversation.connected(key, bandwidth_remaining))
            }
            _ => Err(conversation.unexpected()),
        }
    }

    async fn open(&self, stage: &'static str) -> GatewayResult<Conversation> {
        let mut result = Err(GatewayClientError::Unreachable("it announces no address".to_owned()));
        let needs_tls = self.gateway.uses_tls(&self.access);
        if needs_tls && self.gateway.tls.is_none() {
            return Err(GatewayClientError::NoTls);
        }
        for (address, tls) in self.gateway.endpoints(&self.access) {
            // A port that the client can do without must leave time for the others.
            let is_optional = tls.is_some() && !needs_tls;
            let patience = if is_optional { CONNECT_PATIENCE.min(self.access.patience) / 3 } else { CONNECT_PATIENCE };
            result = open(address, tls.as_deref(), &self.access, patience).await;
            if result.is_ok() {
                break;
            }
        }
        result.map(|socket| Conversation { socket, stage, early: Vec::new() })
    }
}

impl Connection {
    /// What a client sends if it only wants to receive. Our gateways deliver to a client that has just registered only after its
    /// next message (3.5). Such a client has no bandwidth; the others have sent a request for it.
    pub(super) fn delivery_request(&self) -> Option<Frame> {
        (self.bandwidth == 0).then(|| Frame::Text(ClientMessage::SupportedProtocol.to_json().into()))
    }
}

impl Access {
    pub(super) fn new(patience: Duration) -> Self {
        Self { patience, ..Self::default() }
    }

    async fn dial(&self, host_and_port: &str) -> std::io::Result<TcpStream> {
        TcpStream::connect_with(host_and_port, |_socket| {
            #[cfg(unix)]
            {
                let descriptor = std::os::fd::AsRawFd::as_raw_fd(_socket);
                self.on_socket.iter().for_each(|tell| tell(descriptor));
                self.latest.lock().gateway_ws_fd = Some(descriptor);
            }
            Ok(())
        })
        .await
    }
}

impl std::fmt::Debug for Access {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_struct("Access").field("force_tls", &self.force_tls).finish_non_exhaustive()
    }
}

/// A websocket at a host and port, and with `tls` to the host and port of that name.
async fn open(address: String, tls: Option<&str>, access: &Access, patience: Duration) -> GatewayResult<Socket> {
    let failed = |error: &dyn Display| GatewayClientError::Unreachable(format!("{address}: {error}"));
    let (url, connector) = match tls {
        Some(name) => (format!("wss://{name}/"), Connector::Rustls(Arc::new(super::tls::client_config()?))),
        None => (format!("ws://{address}/"), Connector::Plain),
    };
    let config = WebSocketConfig::default();
    let config = config
        .read_buffer_size(access.read_buffer.unwrap_or(config.read_buffer_size))
        .max_message_size(Some(LONGEST_MESSAGE))
        .max_frame_size(Some(LONGEST_MESSAGE));
    let opening = async {
        let proxy = nym_net::Proxy::for_destination(&address, tls.is_some());
        let is_direct = proxy.is_none();
        let stream: TcpStream = match proxy {
            Some(proxy) => proxy.tunnel(access.dial(&proxy.address()).await?.into_system()?).await?.into(),
            None => access.dial(&address).await?,
        };
        stream.set_nodelay(true)?;
        let peer = stream.as_system().filter(|_| is_direct).and_then(|stream| stream.peer_addr().ok());
        *access.connected_to.lock() = peer.map(|peer| peer.ip());
        #[cfg(any(target_os = "linux", target_os = "android"))]
        if let Some(stream) = stream.as_system()
            && let Err(error) = socket2::SockRef::from(stream).set_tcp_notsent_lowat(MOST_UNSENT)
        {
            tracing::debug!(%error, "cannot limit the socket's queue");
        }
        client_async_tls_with_config(url, stream, Some(config), Some(connector)).await
    };
    match timeout(patience, Box::pin(opening)).await {
        Ok(Ok((socket, _))) => Ok(Box::new(socket)),
        Ok(Err(error)) => Err(failed(&error)),
        Err(_) => Err(failed(&format_args!("no answer within {patience:?}"))),
    }
}

impl<S: BorrowMut<Socket>> Conversation<S> {
    async fn say(&mut self, message: &ClientMessage) -> GatewayResult<()> {
        let sent = self.socket.borrow_mut().send(Frame::Text(message.to_json().into())).await;
        sent.map_err(|error| self.failed(&error))
    }

    async fn handshake(&mut self, data: Vec<u8>) -> GatewayResult<Vec<u8>> {
        self.say(&ClientMessage::HandshakePayload(HandshakePayload { protocol_version: PROTOCOL, data })).await?;
        match self.answer().await? {
            GatewayMessage::HandshakePayload(payload) => Ok(payload.data),
            _ => Err(self.unexpected()),
        }
    }

    /// The next control message. What is delivered before it is kept.
    async fn answer(&mut self) -> GatewayResult<GatewayMessage> {
        let size = |frame: &Bytes| frame.len() + size_of::<Bytes>();
        let mut early: usize = self.early.iter().map(size).sum();
        loop {
            match self.socket.borrow_mut().next().await {
                Some(Ok(Frame::Text(text))) => match GatewayMessage::from_json(&text) {
                    Ok(GatewayMessage::Error { message } | GatewayMessage::HandshakeError { message }) => {
                        return Err(GatewayClientError::GatewayError(message));
                    }
                    Ok(message) => return Ok(message),
                    Err(_) => return Err(self.unexpected()),
                },
                Some(Ok(Frame::Binary(_))) if early > MOST_EARLY => return Err(self.unexpected()),
                Some(Ok(Frame::Binary(frame))) => {
                    early += size(&frame);
                    self.early.push(frame);
                }
                Some(Ok(Frame::Close(_))) | None => return Err(self.failed(&tungstenite::Error::ConnectionClosed)),
                Some(Ok(_)) => {}
                Some(Err(error)) => return Err(self.failed(&error)),
            }
        }
    }

    fn failed(&self, error: &tungstenite::Error) -> GatewayClientError {
        GatewayClientError::Connection { stage: self.stage, reason: error.to_string() }
    }

    fn unexpected(&self) -> GatewayClientError {
        GatewayClientError::Connection {
            stage: self.stage,
            reason: "the gateway does not follow the protocol".to_owned(),
        }
    }
}

impl Conversation {
    fn connected(self, key: SessionKey, bandwidth: i64) -> Connection {
        let Self { socket, early, .. } = self;
        Connection { socket, key, bandwidth, early }
    }
}

/// Gives up on something that takes too long, and says what it was.
async fn within<T>(
    stage: &'static str,
    limit: Duration,
    work: impl Future<Output = GatewayResult<T>>,
) -> GatewayResult<T> {
    timeout(limit, work).await.unwrap_or(Err(GatewayClientError::Deadline { stage, limit }))
}
