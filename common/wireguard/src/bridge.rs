//! QUIC around the first hop of the VPN, for both ends (`docs/protocol/dvpn.md` §7.2).
//!
//! A client [`connect`]s to a [`Server`]. Both then exchange WireGuard's messages as [`Datagrams`]. Upstream's bridges carry them on
//! one stream. Ours also take QUIC's unreliable datagrams, and registration on further streams.

mod datagrams;
mod tls;

use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;
use std::time::Duration;

pub use bytes::Bytes;
pub use datagrams::Datagrams;
use quinn::{Endpoint, EndpointConfig, RecvStream, SendStream, TokioRuntime, TransportConfig, VarInt};
use tokio::sync::mpsc;

/// In the place of the first length, it marks a stream for registration. No WireGuard message is so long.
const REGISTRATION: u16 = u16::MAX;
/// Streams of a client at a time.
const MOST_STREAMS: u8 = 4;
const KEEP_ALIVE: Duration = Duration::from_secs(20);
const IDLE_MILLISECONDS: u32 = 60_000;
/// Bytes of streams that may be unacknowledged or unread, and of datagrams that wait for the congestion window.
const WINDOW: u32 = 2 << 20;
const UNSENT_DATAGRAMS: usize = 1 << 20;
/// Bytes that the kernel is asked to keep for each direction.
const KERNEL_BUFFER: usize = 4 << 20;

/// A stream for registration.
pub type Stream = tokio::io::Join<RecvStream, SendStream>;

/// A client's connection to a bridge.
#[derive(Debug)]
pub struct Client(quinn::Connection);

/// A bridge's port.
#[derive(Debug)]
pub struct Server {
    endpoint: Endpoint,
    public_key: [u8; 32],
}

/// A client that has shown that it is at its address. Dropping it refuses the connection.
#[derive(Debug)]
pub struct Caller(quinn::Incoming);

/// Connects to the bridge with this Ed25519 key. `host` is the name that observers see; without one they see none.
///
/// # Errors
/// The handshake fails. It has no deadline of its own.
pub async fn connect(socket: UdpSocket, bridge: SocketAddr, host: Option<&str>, key: [u8; 32]) -> io::Result<Client> {
    let mut config = tls::client(key)?;
    let mut transport = transport(0);
    transport.keep_alive_interval(Some(KEEP_ALIVE));
    config.transport_config(Arc::new(transport));
    let name = host.map_or_else(|| bridge.ip().to_string(), str::to_owned);
    let connecting = endpoint(socket, None)?.connect_with(config, bridge, &name).map_err(io::Error::other)?;
    Ok(Client(connecting.await?))
}

impl Client {
    /// Opens a stream to the gateway's registration. Upstream's bridges have none.
    ///
    /// # Errors
    /// The connection is lost.
    pub async fn registration(&self) -> io::Result<Stream> {
        let (mut sending, receiving) = self.0.open_bi().await?;
        sending.write_all(&REGISTRATION.to_be_bytes()).await?;
        Ok(tokio::io::join(receiving, sending))
    }

    /// Begins to carry WireGuard: `unreliably` with our bridges, and only on a stream with upstream's.
    pub fn datagrams(self, unreliably: bool) -> Datagrams {
        Datagrams::of_client(self.0, unreliably)
    }
}

impl Server {
    /// Listens with the Ed25519 key of this seed. `[::]` takes IPv4 as well.
    ///
    /// # Errors
    /// The port cannot be used.
    pub fn bind(address: SocketAddr, seed: &[u8; 32]) -> io::Result<Self> {
        let (mut config, public_key) = tls::server(seed)?;
        config.transport_config(Arc::new(transport(MOST_STREAMS)));
        let socket = socket2::Socket::new(socket2::Domain::for_address(address), socket2::Type::DGRAM, None)?;
        if address.is_ipv6() {
            socket.set_only_v6(false)?;
        }
        socket.bind(&address.into())?;
        Ok(Self { endpoint: endpoint(socket.into(), Some(config))?, public_key })
    }

    /// Where it listens.
    ///
    /// # Errors
    /// Those of the system.
    pub fn address(&self) -> io::Result<SocketAddr> {
        self.endpoint.local_addr()
    }

    /// The key that clients have to expect.
    pub fn public_key(&self) -> [u8; 32] {
        self.public_key
    }

    /// The next client; `None` if the port has failed.
    pub async fn accept(&self) -> Option<Caller> {
        loop {
            let incoming = self.endpoint.accept().await?;
            if incoming.remote_address_validated() {
                return Some(Caller(incoming));
            }
            // Forged source addresses would otherwise take the places of others.
            let _refused = incoming.retry();
        }
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.endpoint.close(VarInt::from_u32(0), &[]);
    }
}

impl Caller {
    /// Where it is.
    pub fn address(&self) -> SocketAddr {
        self.0.remote_address()
    }

    /// Finishes the handshake. Returns its WireGuard messages, and the streams that it opens for registration.
    ///
    /// # Errors
    /// The handshake fails. It has no deadline of its own.
    pub async fn accept(self) -> io::Result<(Datagrams, mpsc::Receiver<Stream>)> {
        Ok(Datagrams::of_server(self.0.await?))
    }
}

fn endpoint(socket: UdpSocket, server: Option<quinn::ServerConfig>) -> io::Result<Endpoint> {
    let options = socket2::SockRef::from(&socket);
    // Smaller ones cost speed only.
    let _ = (options.set_recv_buffer_size(KERNEL_BUFFER), options.set_send_buffer_size(KERNEL_BUFFER));
    Endpoint::new(EndpointConfig::default(), server, socket, Arc::new(TokioRuntime))
}

fn transport(streams_of_peer: u8) -> TransportConfig {
    let mut transport = TransportConfig::default();
    transport
        .max_concurrent_bidi_streams(streams_of_peer.into())
        .max_concurrent_uni_streams(0_u8.into())
        .max_idle_timeout(Some(VarInt::from_u32(IDLE_MILLISECONDS).into()))
        .send_window(WINDOW.into())
        .receive_window(WINDOW.into())
        .datagram_send_buffer_size(UNSENT_DATAGRAMS)
        // The connections inside already slow down for every lost packet.
        .congestion_controller_factory(Arc::new(quinn::congestion::BbrConfig::default()));
    transport
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    async fn dial(server: &Server, key: [u8; 32]) -> io::Result<Client> {
        connect(UdpSocket::bind("127.0.0.1:0").unwrap(), server.address().unwrap(), Some("cdn.example"), key).await
    }

    fn server() -> Server {
        Server::bind(([127, 0, 0, 1], 0).into(), &[7; 32]).unwrap()
    }

    async fn next(datagrams: &mut Datagrams) -> Bytes {
        let mut received = Vec::new();
        datagrams.receive(&mut received).await.unwrap();
        assert_eq!(received.len(), 1);
        received.remove(0)
    }

    #[tokio::test]
    async fn messages_of_all_sizes_and_registration_pass_in_both_forms() {
        for unreliably in [false, true] {
            let server = server();
            let accepting = async { server.accept().await.unwrap().accept().await.unwrap() };
            let (client, (mut far, mut streams)) = tokio::join!(dial(&server, server.public_key()), accepting);
            let client = client.unwrap();
            client.registration().await.unwrap().write_u8(42).await.unwrap();
            assert_eq!(streams.recv().await.unwrap().read_u8().await.unwrap(), 42);

            let mut near = client.datagrams(unreliably);
            for length in [148, 1452, 32] {
                near.send(&vec![1; length]);
                assert_eq!(next(&mut far).await, vec![1; length]);
                far.send(&vec![2; length]);
                assert_eq!(next(&mut near).await, vec![2; length]);
            }
        }
    }

    #[tokio::test]
    async fn a_bridge_with_another_key_is_refused() {
        let server = server();
        let accepting = async { server.accept().await.unwrap().accept().await };
        let (client, accepted) = tokio::join!(dial(&server, [9; 32]), accepting);
        let cause = |error: io::Error| error.downcast::<quinn::ConnectionError>().unwrap();
        // TLS's alert `access_denied`, which only the check of the key sends.
        let denied = quinn::TransportErrorCode::crypto(49);
        let (client, accepted) = (cause(client.err().unwrap()), cause(accepted.err().unwrap()));
        assert!(matches!(&client, quinn::ConnectionError::TransportError(error) if error.code == denied), "{client}");
        assert!(
            matches!(&accepted, quinn::ConnectionError::ConnectionClosed(close) if close.error_code == denied),
            "{accepted}"
        );
    }
}
