//! Copying between a client's WebSocket and its server.

use std::time::Duration;

use futures::{SinkExt as _, StreamExt as _};
use nym_exits::Counters;
use nym_net::MAX_RELAY_MESSAGE;
use rustls::server::Acceptor;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};
use url::Host;

use super::limits::Allowance;

const HELLO_TIMEOUT: Duration = Duration::from_secs(10);
/// Bytes up to the end of the ClientHello.
const MAX_HELLO: usize = 16 << 10;
/// An order at a credential proxy can take half of this.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
const LIFETIME: Duration = Duration::from_secs(30 * 60);
/// For one side to close after the other.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// Bytes of the server that are discarded meanwhile.
const MAX_DISCARDED: u64 = 16 << 10;

pub(super) struct Tunnel<'a> {
    /// The host with which the client must begin a TLS handshake. `None` for `http://` on a test network.
    pub(super) tls_host: Option<Host>,
    pub(super) allowance: Allowance<'a>,
    pub(super) counters: &'a Counters,
}

/// What a client's first bytes are.
#[derive(Debug, PartialEq, Eq)]
enum Hello {
    Incomplete,
    Valid,
    Invalid,
}

impl Tunnel<'_> {
    /// Copies in both directions until either side closes, or a timeout passes. The client has got its upgrade response.
    pub(super) async fn carry<C, S>(&self, client: C, mut server: S)
    where
        C: AsyncRead + AsyncWrite + Unpin,
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let limit = Some(MAX_RELAY_MESSAGE);
        let config = WebSocketConfig::default().read_buffer_size(4 << 10).max_message_size(limit).max_frame_size(limit);
        // Pongs would pile up for a client that does not read.
        let config = config.write_buffer_size(0).max_write_buffer_size(4 * MAX_RELAY_MESSAGE);
        let mut client = WebSocketStream::from_raw_socket(client, Role::Server, Some(config)).await;
        let mut hello = Vec::new();
        if let Some(host) = &self.tls_host {
            let Ok(Some(bytes)) = timeout(HELLO_TIMEOUT, self.read_hello(&mut client, host)).await else {
                return self.counters.drop("client_hello");
            };
            hello = bytes;
        }
        let _late = timeout(LIFETIME, self.copy(client, &mut server, hello)).await;
        // Closing a socket with unread bytes resets it, and the server would lose what is still on its way.
        let closing = async move {
            server.shutdown().await?;
            tokio::io::copy(&mut server.take(MAX_DISCARDED), &mut tokio::io::sink()).await
        };
        let _closed = timeout(CLOSE_TIMEOUT, closing).await;
    }

    async fn read_hello<C>(&self, client: &mut WebSocketStream<C>, host: &Host) -> Option<Vec<u8>>
    where
        C: AsyncRead + AsyncWrite + Unpin,
    {
        let (mut acceptor, mut hello) = (Acceptor::default(), Vec::new());
        while hello.len() < MAX_HELLO {
            let message = client.next().await?.ok()?;
            self.allowance.upload(message.len()).await;
            let Message::Binary(bytes) = message else { continue };
            hello.extend_from_slice(&bytes);
            match check_hello(&mut acceptor, &bytes, host) {
                Hello::Incomplete => {}
                Hello::Valid => return Some(hello),
                Hello::Invalid => break,
            }
        }
        None
    }

    async fn copy<C, S>(&self, client: WebSocketStream<C>, server: &mut S, hello: Vec<u8>)
    where
        C: AsyncRead + AsyncWrite + Unpin,
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let ((mut to_client, mut from_client), activity) = (client.split(), Notify::new());
        let (mut from_server, mut to_server) = tokio::io::split(server);
        let upload = async {
            // A server that no longer reads may still have sent a response.
            let mut is_open = to_server.write_all(&hello).await.is_ok();
            while let Some(Ok(message)) = from_client.next().await {
                self.allowance.upload(message.len()).await;
                if let Message::Binary(bytes) = message
                    && is_open
                {
                    is_open = to_server.write_all(&bytes).await.is_ok();
                    self.counters.add("bytes_from_clients", bytes.len());
                    activity.notify_one();
                }
            }
        };
        let download = async {
            let mut buffer = vec![0; MAX_RELAY_MESSAGE];
            while let Ok(length @ 1..) = from_server.read(&mut buffer).await {
                self.allowance.download(length).await;
                self.counters.add("bytes_to_clients", length);
                if to_client.send(Message::binary(buffer[..length].to_vec())).await.is_err() {
                    break;
                }
                activity.notify_one();
            }
            // The client's answer to this ends the upload.
            let _closed = to_client.close().await;
            sleep(CLOSE_TIMEOUT).await;
        };
        let idle = async { while timeout(IDLE_TIMEOUT, activity.notified()).await.is_ok() {} };
        tokio::select! {
            () = upload => {}
            () = download => {}
            () = idle => {}
        }
    }
}

/// Adds a client's next bytes to those that `acceptor` has. The handshake must name `host`, since many sites can share its address.
fn check_hello(acceptor: &mut Acceptor, mut bytes: &[u8], host: &Host) -> Hello {
    while !bytes.is_empty() {
        if !matches!(acceptor.read_tls(&mut bytes), Ok(1..)) {
            return Hello::Invalid;
        }
        let accepted = match acceptor.accept() {
            Ok(Some(accepted)) => accepted,
            Ok(None) => continue,
            Err(_) => return Hello::Invalid,
        };
        let hello = accepted.client_hello();
        let name = match host {
            Host::Domain(name) => Some(name.trim_end_matches('.')),
            Host::Ipv4(_) | Host::Ipv6(_) => None,
        };
        // With HTTP/2, a limit on tunnels would be none on requests.
        let is_http1 = hello.alpn().is_none_or(|mut protocols| protocols.all(|protocol| protocol == b"http/1.1"));
        return if hello.server_name() == name && is_http1 { Hello::Valid } else { Hello::Invalid };
    }
    Hello::Incomplete
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use std::sync::Arc;

    use nym_admission::Peer;
    use rustls::ClientConnection;
    use rustls::pki_types::ServerName;
    use tokio::io::duplex;

    use super::super::limits::Limits;
    use super::*;

    /// What our HTTP clients send first, if they also offer these protocols.
    fn hello(name: &'static str, protocols: &[&str]) -> Vec<u8> {
        let (mut config, mut bytes) = (nym_io::http::tls(), Vec::new());
        config.alpn_protocols.extend(protocols.iter().map(|protocol| protocol.as_bytes().to_vec()));
        let mut connection = ClientConnection::new(Arc::new(config), ServerName::try_from(name).unwrap()).unwrap();
        connection.write_tls(&mut bytes).unwrap();
        bytes
    }

    /// What the server gets of a client that sends these bytes in small messages, and then neither sends nor closes.
    async fn received(host: &str, bytes: &[u8]) -> Vec<u8> {
        let (limits, counters) = (Limits::new(), Counters::default());
        let allowance = limits.admit(Peer::Proxy).unwrap();
        let tunnel = Tunnel { tls_host: Some(Host::parse(host).unwrap()), allowance, counters: &counters };
        let ((client, near), (far, mut server)) = (duplex(1 << 16), duplex(1 << 16));
        let mut client = WebSocketStream::from_raw_socket(client, Role::Client, None).await;
        for part in bytes.chunks(100) {
            client.send(Message::binary(part.to_vec())).await.unwrap();
        }
        assert!(timeout(2 * IDLE_TIMEOUT, tunnel.carry(near, far)).await.is_ok(), "an idle tunnel ends");
        let mut received = Vec::new();
        server.read_to_end(&mut received).await.unwrap();
        received
    }

    #[tokio::test(start_paused = true)]
    async fn a_server_gets_nothing_before_a_client_hello_with_its_name() {
        for (case, host, bytes, passes) in [
            ("its name", "rpc.example", hello("rpc.example", &[]), true),
            ("HTTP/1.1", "rpc.example", hello("rpc.example", &["http/1.1"]), true),
            ("an address", "[2001:db8::1]", hello("2001:db8::1", &[]), true),
            ("another name", "rpc.example", hello("other.example", &[]), false),
            ("no name", "rpc.example", hello("203.0.113.1", &[]), false),
            ("a name at an address", "203.0.113.1", hello("other.example", &[]), false),
            ("HTTP/2", "rpc.example", hello("rpc.example", &["h2", "http/1.1"]), false),
            ("half of it", "rpc.example", hello("rpc.example", &[])[..100].to_vec(), false),
            ("no TLS", "rpc.example", b"GET / HTTP/1.1\r\n\r\n".to_vec(), false),
        ] {
            let expected = if passes { bytes.clone() } else { Vec::new() };
            assert_eq!(received(host, &bytes).await, expected, "{case}");
        }
    }
}
