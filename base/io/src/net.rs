//! TCP sockets of the system or of a simulation. Their methods are those of tokio's sockets.

mod stream;

use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::task::{Context, Poll};

pub use stream::{ReadHalf, TcpStream, WriteHalf};
use tokio::net::{TcpSocket, ToSocketAddrs, lookup_host};

use crate::runtime::{SimulatedListener, simulator};

/// A port that takes connections.
#[derive(Debug)]
pub struct TcpListener(Port);

#[derive(Debug)]
enum Port {
    System(tokio::net::TcpListener),
    Simulated(Box<dyn SimulatedListener>),
}

impl TcpListener {
    /// Listens at the first of the addresses that can be used.
    ///
    /// # Errors
    /// None can be used.
    pub async fn bind(address: impl ToSocketAddrs) -> io::Result<Self> {
        let Some(simulator) = simulator() else { return tokio::net::TcpListener::bind(address).await.map(Self::from) };
        let address = lookup_host(address).await?.next().ok_or(io::ErrorKind::InvalidInput)?;
        simulator.bind(address).map(|listener| Self(Port::Simulated(listener)))
    }

    /// Listens at an address. Outside a simulation, `listen` sets up and binds the system's socket.
    ///
    /// # Errors
    /// The address cannot be used.
    pub fn bind_with(
        address: SocketAddr,
        listen: impl FnOnce(TcpSocket) -> io::Result<tokio::net::TcpListener>,
    ) -> io::Result<Self> {
        match simulator() {
            Some(simulator) => simulator.bind(address).map(|listener| Self(Port::Simulated(listener))),
            None => listen(if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?).map(Self::from),
        }
    }

    /// The next connection, and the address of its other end. [`crate::accept::Acceptor`] also handles the errors.
    ///
    /// # Errors
    /// The system's.
    pub async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        poll_fn(|context| self.poll_accept(context)).await
    }

    /// [`Self::accept`] for a single task that polls.
    pub fn poll_accept(&self, context: &mut Context<'_>) -> Poll<io::Result<(TcpStream, SocketAddr)>> {
        match &self.0 {
            Port::System(port) => port.poll_accept(context).map_ok(|(stream, address)| (stream.into(), address)),
            Port::Simulated(port) => port.poll_accept(context).map(|(stream, address)| Ok((stream.into(), address))),
        }
    }

    /// Where it listens.
    ///
    /// # Errors
    /// The system's.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        match &self.0 {
            Port::System(port) => port.local_addr(),
            Port::Simulated(port) => Ok(port.local_addr()),
        }
    }
}

impl From<tokio::net::TcpListener> for TcpListener {
    fn from(listener: tokio::net::TcpListener) -> Self {
        Self(Port::System(listener))
    }
}
