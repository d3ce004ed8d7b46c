//! One connection to a server, inside a WebSocket to a gateway.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures::{SinkExt as _, StreamExt as _};
use nym_io::net::TcpStream;
use nym_network::ListedGateway;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::tungstenite::{Bytes, Error, Message};
use tokio_tungstenite::{Connector, client_async_tls_with_config};
use tower::BoxError;
use url::form_urlencoded::byte_serialize;

use super::failover::{Cause, Choice, Failure};
use super::{MAX_RELAY_MESSAGE, RELAY_HEADER, RELAY_PATH, Relay, RelayOptions, lock};
use crate::transport::{WebSocket, websocket_request};
use crate::{Proxy, fronting};

/// For a gateway's name. A resolver repeats a lost question after five seconds.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(7);
/// For a TCP connection while other gateways remain.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// For a gateway's response while others remain. It follows the gateway's own connection to the server, which may take three seconds.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(6);
/// For each of those steps at the last gateway.
const LAST_TIMEOUT: Duration = Duration::from_secs(8);
/// A tunnel that is silent for so long gets a ping, which tells a slow server from a gateway that hangs.
const PING_INTERVAL: Duration = Duration::from_secs(2);
const PONG_TIMEOUT: Duration = Duration::from_secs(3);
/// A request that is given up after so long counts against its gateway, for that server.
const MIN_ABANDONED_WAIT: Duration = Duration::from_secs(4);
const NO_RESPONSE: &str = "does not respond";

pub(super) struct Tunnel {
    pub(super) gateway: ListedGateway,
    socket: WebSocket,
}

/// Asks one gateway for a tunnel: the first that takes a connection.
pub(super) async fn open(relay: &Relay, server: &str) -> Result<Tunnel, BoxError> {
    let advice = "no gateway is known that relays requests with these settings: try again when the node list can be read \
                  and has one, or turn on direct requests (NYM_DIRECT_REQUESTS=1), which show the servers your IP address";
    let mut choice = relay.choose(server).ok_or(advice)?;
    loop {
        let Choice { gateway, is_last, .. } = choice;
        let limit = |usual: Duration| if is_last { LAST_TIMEOUT } else { usual };
        let (cause, reason) = match connect(&gateway, &relay.options, limit(CONNECT_TIMEOUT)).await {
            Err(error) => (Cause::Address, format!("cannot be reached: {error}")),
            Ok(stream) => {
                lock(&relay.known).note_connection(&gateway);
                let upgrade = timeout(limit(RESPONSE_TIMEOUT), request(stream, &gateway, server, &relay.options));
                let opened = match upgrade.await {
                    Ok(Ok(mut socket)) => match timeout(PONG_TIMEOUT, ping(&mut socket)).await {
                        Ok(Some(())) => Ok(socket),
                        Ok(None) => Err((Cause::Server, "has closed the connection to it".to_owned())),
                        Err(_) => Err((Cause::Gateway, NO_RESPONSE.to_owned())),
                    },
                    Ok(Err(refusal)) => Err(refusal),
                    Err(_) => Err((Cause::Gateway, NO_RESPONSE.to_owned())),
                };
                // An open tunnel may still hang, so it counts only with the server's answer.
                if matches!(opened, Err((Cause::Server, _))) {
                    lock(&relay.known).note_answer(&gateway);
                }
                match opened {
                    Ok(socket) => return Ok(Tunnel { gateway, socket }),
                    Err(failure) => failure,
                }
            }
        };
        let failure = relay.note_failure(server, Failure { gateway, cause, reason });
        // A gateway that was not reached has not seen this machine's address, so it is none of the request's attempts.
        let next = relay.choose(server).filter(|next| cause == Cause::Address && next.is_untried);
        if next.is_none() && cause == Cause::Address && is_last {
            lock(&relay.known).note_offline();
        }
        choice = next.ok_or(failure)?;
    }
}

/// No server speaks first, so the pong is the first message.
async fn ping(socket: &mut WebSocket) -> Option<()> {
    socket.send(Message::Ping(Bytes::new())).await.ok()?;
    socket.next().await?.ok()?.is_pong().then_some(())
}

impl Tunnel {
    /// Copies in both directions until either side closes, or the gateway misses a ping.
    pub(super) async fn carry(self, stream: TcpStream, relay: Arc<Relay>, server: String) {
        let (mut reader, mut writer) = tokio::io::split(stream);
        let (mut sink, mut messages) = self.socket.split();
        let needs_ping = Notify::new();
        // Since when the client has waited for the server.
        let waiting = std::sync::Mutex::new(None::<Instant>);
        // The HTTP client does not say which connection a request has used, but its end follows that of a wait here.
        let end_wait = || {
            let since = lock(&waiting).take()?;
            relay.with_paths(&server, |paths| paths.gateway = Some(self.gateway.clone()));
            Some(since)
        };
        let sending = async {
            let mut buffer = vec![0; MAX_RELAY_MESSAGE];
            loop {
                let message = tokio::select! {
                    read = reader.read(&mut buffer) => {
                        let Ok(length @ 1..) = read else { return };
                        lock(&waiting).get_or_insert_with(Instant::now);
                        Message::binary(buffer[..length].to_vec())
                    }
                    () = needs_ping.notified() => Message::Ping(Bytes::new()),
                };
                if sink.send(message).await.is_err() {
                    // The gateway has closed, and its last messages are still to be delivered.
                    std::future::pending::<()>().await;
                }
            }
        };
        let receiving = async {
            loop {
                let message = match timeout(PING_INTERVAL, messages.next()).await {
                    Ok(message) => message,
                    Err(_) => {
                        needs_ping.notify_one();
                        timeout(PONG_TIMEOUT, messages.next()).await?
                    }
                };
                match message {
                    Some(Ok(Message::Binary(bytes))) => {
                        end_wait();
                        if writer.write_all(&bytes).await.is_err() {
                            return Ok(());
                        }
                    }
                    Some(Ok(_)) => {}
                    Some(Err(_)) | None => return Ok::<(), tokio::time::error::Elapsed>(()),
                }
            }
        };
        let has_hung = tokio::select! {
            () = sending => false,
            end = receiving => end.is_err(),
        };
        // An idle tunnel also ends when this machine changes its network, which is not the gateway's fault.
        let (cause, reason) = match end_wait() {
            Some(_) if has_hung => (Cause::Hang, NO_RESPONSE),
            Some(since) if since.elapsed() >= MIN_ABANDONED_WAIT => (Cause::Server, "has passed on no answer from it"),
            _ => return,
        };
        // Before the stream is closed, because that makes the HTTP client look for another gateway.
        relay.note_failure(&server, Failure { gateway: self.gateway, cause, reason: reason.to_owned() });
    }
}

async fn connect(gateway: &ListedGateway, options: &RelayOptions, limit: Duration) -> io::Result<TcpStream> {
    let address = format!("{}:{}", gateway.host, gateway.port);
    let proxy = Proxy::for_destination(&address, gateway.uses_tls);
    let first_hop = proxy.as_ref().map_or(address, Proxy::address);
    let (host, port) = first_hop.rsplit_once(':').ok_or(io::ErrorKind::InvalidInput)?;
    let addresses = timeout(LOOKUP_TIMEOUT, fronting::lookup(host, port.parse().map_err(io::Error::other)?)).await??;
    let connecting = async {
        let stream = TcpStream::connect_with(&addresses[..], |socket| {
            options.on_socket.iter().for_each(|hook| hook(socket));
            Ok(())
        });
        io::Result::<TcpStream>::Ok(match (stream.await?, proxy) {
            (stream, Some(proxy)) => proxy.tunnel(stream.into_system()?).await?.into(),
            (stream, None) => stream,
        })
    };
    let stream = timeout(limit, connecting).await??;
    stream.set_nodelay(true)?;
    Ok(stream)
}

async fn request(
    stream: TcpStream,
    gateway: &ListedGateway,
    server: &str,
    options: &RelayOptions,
) -> Result<WebSocket, (Cause, String)> {
    let (scheme, connector) = match gateway.uses_tls {
        true => ("wss", Connector::Rustls(options.tls.clone().unwrap_or_else(|| Arc::new(nym_io::http::tls())))),
        false => ("ws", Connector::Plain),
    };
    let server: String = byte_serialize(server.as_bytes()).collect();
    let url = format!("{scheme}://{}:{}{RELAY_PATH}?to={server}", gateway.host, gateway.port);
    let request = websocket_request(&url).map_err(|reason| (Cause::Gateway, format!("does not relay: {reason}")))?;
    let limit = Some(MAX_RELAY_MESSAGE);
    let config =
        WebSocketConfig::default().read_buffer_size(MAX_RELAY_MESSAGE).max_message_size(limit).max_frame_size(limit);
    let not_allowed = "does not relay to it, because it is not one of the network's servers: correct the address, or turn on direct requests";
    let reason = match client_async_tls_with_config(request, stream, Some(config), Some(connector)).await {
        Ok((socket, response)) if response.headers().contains_key(RELAY_HEADER) => return Ok(socket),
        Ok(_) => "its release is too old".to_owned(),
        Err(Error::Http(response)) if response.headers().contains_key(RELAY_HEADER) => {
            match response.status().as_u16() {
                502 => return Err((Cause::Server, "cannot reach it".to_owned())),
                403 => return Err((Cause::Server, not_allowed.to_owned())),
                // A server can fill the places for itself at every gateway.
                429 => return Err((Cause::Server, "has no room for a connection to it".to_owned())),
                status => format!("it answers with HTTP status {status}"),
            }
        }
        // A captive portal takes the connection too, and fails the TLS handshake.
        Err(Error::Io(error)) => return Err((Cause::Hang, format!("does not relay: {error}"))),
        Err(error) => error.to_string(),
    };
    Err((Cause::Gateway, format!("does not relay: {reason}")))
}
