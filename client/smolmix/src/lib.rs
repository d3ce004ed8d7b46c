//! TCP, UDP and DNS through the mixnet (`docs/protocol/clients-and-exit.md` 4.7).
//!
//! A [`Tunnel`] gives sockets that TLS, HTTP and websocket libraries take like those of `tokio`. Their packets leave by an IP
//! packet router, which sees where they go and what they say, but not whose they are: encrypt what you send. The folder
//! `examples` shows how.

mod driver;

use std::net::{IpAddr, SocketAddr};

use driver::Attached;
pub use nym_ip_packet_requests::IpPair;
use nym_netstack::Stack;
pub use nym_netstack::dns::Resolver;
pub use nym_netstack::{TcpStream, UdpSocket};
use nym_sdk::ipr_wrapper::IpMixStream;
pub use nym_sdk::ipr_wrapper::Patience;
use nym_sdk::mixnet::MixnetClient;
pub use nym_sdk::mixnet::Recipient;
use tokio::sync::{mpsc, watch};

/// Why a tunnel or a socket cannot be had.
#[derive(Debug, thiserror::Error)]
pub enum SmolmixError {
    /// The tunnel's task is gone with its runtime.
    #[error("the tunnel's task has ended: keep the runtime that built it running")]
    ChannelClosed,
    /// The stream that a tunnel should be made of has ended.
    #[error("the stream to the packet router has ended: connect a new one")]
    NotConnected,
    /// The mixnet or the router cannot be reached.
    #[error("{0}")]
    NymSdk(#[from] nym_sdk::Error),
    /// A connection is refused or not answered, a name is unknown, or the tunnel is shut.
    #[error("{0}")]
    Io(#[from] std::io::Error),
}

/// Sockets through one packet router, which can tell that they belong together. Clones are the same tunnel; it ends, with
/// its sockets, when the last one is dropped.
///
/// When the router fails, so do all sockets. New ones go through the next router, with other addresses.
#[derive(Clone, Debug)]
pub struct Tunnel {
    attached: watch::Receiver<Attached>,
    stop: mpsc::Sender<()>,
    resolver: Resolver,
}

/// Says how a tunnel is built.
#[derive(Debug, Default)]
#[must_use]
pub struct TunnelBuilder {
    client: Option<MixnetClient>,
    routers: Vec<Recipient>,
    patience: Patience,
    resolver: Resolver,
    mtu: Option<u16>,
}

impl Tunnel {
    /// For other choices than those of [`Self::new`].
    pub fn builder() -> TunnelBuilder {
        TunnelBuilder::default()
    }

    /// A tunnel to one of the routers of the environment's network.
    pub async fn new() -> Result<Self, SmolmixError> {
        Self::builder().build().await
    }

    /// A tunnel to this router of the environment's network.
    pub async fn new_with_ipr(router: Recipient) -> Result<Self, SmolmixError> {
        Self::builder().ipr_address(router).build().await
    }

    /// Sockets on a stream that is connected already.
    pub async fn from_stream(stream: IpMixStream) -> Result<Self, SmolmixError> {
        Self::start(stream, Resolver::default(), None)
    }

    /// Opens a connection, by IPv4 or IPv6.
    pub async fn tcp_connect(&self, address: SocketAddr) -> Result<TcpStream, SmolmixError> {
        Ok(self.stack().await?.tcp_connect(address).await?)
    }

    /// A socket on a random port, for IPv4 and IPv6.
    pub async fn udp_socket(&self) -> Result<UdpSocket, SmolmixError> {
        self.udp_socket_on(0).await
    }

    /// A socket on this port. Servers see another one.
    pub async fn udp_socket_on(&self, port: u16) -> Result<UdpSocket, SmolmixError> {
        Ok(self.stack().await?.udp_socket(port)?)
    }

    /// The addresses of a host, one at least: those of IPv4, or else of IPv6. They are asked for through the tunnel; the
    /// system's resolver would tell this machine's provider.
    pub async fn resolve(&self, host: &str) -> Result<Vec<IpAddr>, SmolmixError> {
        Ok(self.resolver.resolve(&self.stack().await?, host).await?.addresses)
    }

    /// Its addresses at the router.
    pub fn allocated_ips(&self) -> IpPair {
        self.attached.borrow().ips
    }

    /// Ends the tunnel and waits for that. What was written has some seconds to arrive.
    pub async fn shutdown(&self) {
        // Somebody else may have asked already.
        let _ = self.stop.try_send(());
        self.stop.closed().await;
    }

    fn start(stream: IpMixStream, resolver: Resolver, mtu: Option<u16>) -> Result<Self, SmolmixError> {
        stream.check_connected().map_err(|_| SmolmixError::NotConnected)?;
        let ((telling, attached), (stop, stopping)) = (watch::channel(Attached::to(&stream, mtu)), mpsc::channel(1));
        tokio::spawn(driver::run(stream, mtu, telling, stopping));
        Ok(Self { attached, stop, resolver })
    }

    /// The stack behind its sockets. This waits while the router is changed. After the end it is the last stack, whose sockets fail
    /// with the reason.
    #[doc(hidden)]
    pub async fn stack(&self) -> Result<Stack, SmolmixError> {
        let _ = self.attached.clone().wait_for(|attached| !attached.stack.is_closed()).await;
        let (has_ended, stack) = (self.stop.is_closed(), self.attached.borrow().stack.clone());
        if has_ended && !stack.is_closed() { Err(SmolmixError::ChannelClosed) } else { Ok(stack) }
    }
}

impl TunnelBuilder {
    /// This router and no other.
    pub fn ipr_address(self, router: Recipient) -> Self {
        self.ipr_addresses(vec![router])
    }

    /// These routers, each when the one before it fails.
    pub fn ipr_addresses(self, routers: Vec<Recipient>) -> Self {
        Self { routers, ..self }
    }

    /// A client of any network, with its storage, tickets and traffic, instead of a new one.
    pub fn client(self, client: MixnetClient) -> Self {
        Self { client: Some(client), ..self }
    }

    /// How long a router is waited for.
    pub fn patience(self, patience: Patience) -> Self {
        Self { patience, ..self }
    }

    /// Whom [`Tunnel::resolve`] asks.
    pub fn resolver(self, resolver: Resolver) -> Self {
        Self { resolver, ..self }
    }

    /// Bytes of the longest packet, instead of what the router says: 576 to 1500.
    pub fn mtu(self, mtu: u16) -> Self {
        Self { mtu: Some(mtu), ..self }
    }

    /// Returns when a router has given addresses.
    pub async fn build(self) -> Result<Tunnel, SmolmixError> {
        let stream = match self.client {
            Some(client) => IpMixStream::connect(client, self.routers, self.patience).await?,
            None => IpMixStream::with_new_client(self.routers, self.patience).await?,
        };
        Tunnel::start(stream, self.resolver, self.mtu)
    }
}
