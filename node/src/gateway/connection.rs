//! Clients' websockets (3.1).

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::{SinkExt, StreamExt};
use nym_admission::{AddressRange, Peer, Places, peer_among};
use nym_io::net::{TcpListener, TcpStream};
use nym_node_requests::GatewayMessage;
use nym_topology::Cache;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_tungstenite::tungstenite::handshake::server::{ErrorResponse, Request, Response};
use tokio_tungstenite::tungstenite::http::header::ORIGIN;
use tokio_tungstenite::tungstenite::http::{HeaderValue, StatusCode};
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::tungstenite::{Bytes, Error, Message};
use tokio_tungstenite::{WebSocketStream, accept_hdr_async_with_config};
use url::Url;

use super::relay::{self, MAX_TUNNELS, Relay};
use super::requests;
use super::session::{Gateway, Incoming, Reaction, Session};
use crate::accept::accept_as;
use crate::data_plane::DataPlane;
use crate::mixing::egress::Load;

/// Connections at a time.
const MOST_CONNECTIONS: usize = 8192;
/// Longest message of a client: the largest packet takes 33 KiB, a ticket as numbers in JSON less than this.
const LONGEST_MESSAGE: usize = 128 << 10;
/// Bytes that are read at once. Every connection has so many, also an idle one.
const READ_BUFFER: usize = 8 << 10;
/// How long a client is not read after its packet has met a congested link. It slows a flood, not the usual 55 packets a second.
pub(crate) const BACKPRESSURE: Duration = Duration::from_millis(5);
const UPGRADE_PATIENCE: Duration = Duration::from_secs(5);
/// For each message until the client is there.
const PATIENCE: Duration = Duration::from_secs(10);
/// For a client that is there: then it is asked whether it still is, and has as long once more to say so.
const IDLE: Duration = Duration::from_secs(120);
/// For answers and messages that the client does not read.
const WRITE_PATIENCE: Duration = Duration::from_secs(30);
/// Where a proxy names its client.
const FORWARDED_FOR: &str = "x-forwarded-for";

/// Has clients for ever. A `local` gateway takes no web pages of other machines: a browser lets every page open a websocket,
/// and the exits of a test network lead to all that listens on loopback.
pub(crate) async fn listen(
    listener: TcpListener,
    gateway: Arc<Gateway>,
    relay: Arc<Relay>,
    cache: Arc<Cache>,
    data_plane: Arc<DataPlane>,
    local: bool,
    proxies: Vec<AddressRange>,
) {
    // Who is behind a proxy is known only after the upgrade, so the connections are shared out once more then.
    let (peer, clients) = (|address| peer_among(&proxies, address), Places::new(MOST_CONNECTIONS));
    let router = requests::router(cache);
    // Tunnels come on top, so that they take no connection from mixnet clients.
    accept_as(peer, listener, MOST_CONNECTIONS + MAX_TUNNELS, std::future::pending(), |stream, address| {
        let (peer, router, relay) = (peer(address.ip()), router.clone(), relay.clone());
        let (clients, gateway, data_plane) = (clients.clone(), gateway.clone(), data_plane.clone());
        async move {
            // Longer reads bypass this buffer.
            let mut stream = BufReader::with_capacity(requests::PREFIX_LENGTH, stream);
            match timeout(UPGRADE_PATIENCE, stream.fill_buf()).await {
                Ok(Ok(prefix)) if requests::is_request(prefix) => {
                    Box::pin(crate::http::serve(stream, router, peer)).await
                }
                Ok(Ok(prefix)) if relay::is_request(prefix) => Box::pin(relay.serve(stream, peer)).await,
                Ok(Ok(_)) => serve(stream, address, peer, clients, gateway, data_plane, local).await,
                _ => {}
            }
        }
    })
    .await;
}

/// The client that a trusted proxy names, or else the peer itself.
pub(super) fn client_behind(peer: Peer, headers: &axum::http::HeaderMap) -> Peer {
    peer.forwarding(headers.get_all(FORWARDED_FOR).iter().next_back().map(HeaderValue::as_bytes))
}

#[allow(clippy::result_large_err, reason = "the library says what a refusal is")]
async fn serve(
    stream: BufReader<TcpStream>,
    address: SocketAddr,
    mut peer: Peer,
    clients: Places,
    gateway: Arc<Gateway>,
    data_plane: Arc<DataPlane>,
    local: bool,
) {
    let mut place = None;
    let check = |request: &Request, response: Response| {
        if local && !request.headers().get(ORIGIN).is_none_or(is_of_this_machine) {
            return Err(refusal(StatusCode::FORBIDDEN, "this is a test network: serve the page from localhost"));
        }
        peer = client_behind(peer, request.headers());
        place = clients.take(peer, 1);
        if place.is_none() {
            return Err(refusal(StatusCode::TOO_MANY_REQUESTS, "this address has too many connections"));
        }
        Ok(response)
    };
    let config = WebSocketConfig::default()
        .read_buffer_size(READ_BUFFER)
        .max_message_size(Some(LONGEST_MESSAGE))
        .max_frame_size(Some(LONGEST_MESSAGE));
    let Ok(Ok(socket)) = timeout(UPGRADE_PATIENCE, accept_hdr_async_with_config(stream, check, Some(config))).await
    else {
        tracing::debug!(%address, "WebSocket handshake failed");
        return;
    };
    let session = Session::new(gateway.clone(), peer);
    let _open = data_plane.counters().from_clients.guard();
    let mut connection = Connection { socket, session, gateway, data_plane, payment: None, is_counted: false };
    match connection.converse().await {
        Ok(()) => tracing::debug!(%address, "client connection closed"),
        Err(error) => tracing::debug!(%address, %error, "client connection failed"),
    }
    if connection.is_counted {
        connection.data_plane.counters().sessions.lock().finish(crate::unix_time());
    }
}

fn refusal(status: StatusCode, reason: &str) -> ErrorResponse {
    let mut refusal = ErrorResponse::new(Some(reason.to_owned()));
    *refusal.status_mut() = status;
    refusal
}

/// `null` is not: any page gets that origin by a sandboxed frame.
pub(super) fn is_of_this_machine(origin: &HeaderValue) -> bool {
    Url::parse(origin.to_str().unwrap_or_default()).is_ok_and(|url| nym_network::is_loopback(&url))
}

struct Connection {
    socket: WebSocketStream<BufReader<TcpStream>>,
    session: Session,
    gateway: Arc<Gateway>,
    data_plane: Arc<DataPlane>,
    /// A payment that is being verified. It is taken also if its client does not wait for the answer.
    payment: Option<JoinHandle<Reaction>>,
    /// Whether the start of its session is in the statistics.
    is_counted: bool,
}

impl Connection {
    /// Answers and delivers until one side has enough.
    async fn converse(&mut self) -> Result<(), Error> {
        let mut heard = Instant::now();
        let mut asked = false;
        loop {
            if let Some(client) = self.session.client().filter(|_| !self.is_counted) {
                self.data_plane.counters().sessions.lock().start(client.to_bytes(), crate::unix_time());
                self.is_counted = true;
            }
            let patience = if self.session.is_active() { IDLE } else { PATIENCE };
            tokio::select! {
                received = timeout_at(heard + patience, self.socket.next()) => match received {
                    Ok(Some(message)) => {
                        if !self.answer(message?).await? {
                            break;
                        }
                        (heard, asked) = (Instant::now(), false);
                    }
                    // Whoever has left without a word would get messages for ever.
                    Err(_) if self.session.is_active() && !asked => {
                        self.write([Message::Ping(Bytes::new())].into_iter()).await?;
                        (heard, asked) = (Instant::now(), true);
                    }
                    _ => break,
                },
                reaction = paid(&mut self.payment) => if !self.react(reaction).await? {
                    break;
                },
                () = self.session.called() => {
                    let Some((frames, count)) = self.session.take_messages(&mut rand::thread_rng()) else { break };
                    // The protocol has no receipts, but every websocket echoes a ping once it has read that far (RFC 6455, 5.5.2).
                    let ping = (!frames.is_empty()).then(|| Message::Ping(count.to_be_bytes().to_vec().into()));
                    self.write(frames.into_iter().map(|frame| Message::Binary(frame.into())).chain(ping)).await?;
                }
            }
        }
        timeout(PATIENCE, self.socket.close(None)).await.unwrap_or(Ok(()))
    }

    /// False if the conversation is over.
    async fn answer(&mut self, message: Message) -> Result<bool, Error> {
        let incoming = match &message {
            Message::Text(text) => Incoming::Text(text),
            Message::Binary(frame) => {
                self.session.recognise_agent().await;
                Incoming::Binary(frame)
            }
            Message::Pong(echo) => {
                if let Ok(count) = echo[..].try_into() {
                    self.session.confirm(u64::from_be_bytes(count));
                }
                return Ok(true);
            }
            Message::Close(_) => return Ok(false),
            _ => return Ok(true),
        };
        let now = crate::unix_time();
        let reaction = self.session.receive(&incoming, now, &mut rand::thread_rng());
        self.react(reaction).await
    }

    /// False if the conversation is over.
    async fn react(&mut self, reaction: Reaction) -> Result<bool, Error> {
        let Reaction { changed, mut answers, forward, payment, dropped, mut ends } = reaction;
        // Packets go on while the disk is full: what they have used is written later.
        if let Some(client) = changed
            && !self.gateway.store(client).await
            && forward.is_none()
        {
            let message = "the gateway cannot store anything: try another".to_owned();
            (answers, ends) = (vec![GatewayMessage::Error { message }], true);
        }
        if let Some(request) = forward
            && self.data_plane.inject(request) == Load::Congested
        {
            tokio::time::sleep(BACKPRESSURE).await;
        }
        if let (Some((client, payment)), Some(payments)) = (payment, self.gateway.payments.clone()) {
            if self.payment.is_some() {
                (answers, ends) = (vec![GatewayMessage::postponed("the previous ticket is not verified yet")], true);
            } else {
                self.payment = Some(tokio::spawn(async move { payments.accept(client, payment).await }));
            }
        }
        if let Some(reason) = dropped {
            self.data_plane.counters().drop_packets(reason, 1);
        }
        self.write(answers.into_iter().map(|answer| Message::Text(answer.to_json().into()))).await?;
        Ok(!ends)
    }

    async fn write(&mut self, messages: impl Iterator<Item = Message>) -> Result<(), Error> {
        let written = timeout(WRITE_PATIENCE, async {
            for message in messages {
                self.socket.feed(message).await?;
            }
            self.socket.flush().await
        });
        written.await.unwrap_or(Err(Error::ConnectionClosed))
    }
}

/// The answer to a payment, once there is one.
async fn paid(payment: &mut Option<JoinHandle<Reaction>>) -> Reaction {
    let Some(verification) = payment else { return std::future::pending().await };
    let reaction = verification.await;
    *payment = None;
    reaction.unwrap_or_else(|_| super::payments::Refusal::Busy.into())
}
