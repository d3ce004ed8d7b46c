//! The replacement of the system's clock and network by a simulation.
//!
//! A simulation runs on one thread, in a tokio runtime whose clock is paused. Code that would start a thread starts a task instead,
//! so that the order of events depends only on the seed.

use std::cell::RefCell;
use std::fmt::Debug;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::SystemTime;

use futures::future::BoxFuture;
use tokio::io::ReadBuf;
use tokio::task::JoinHandle;

thread_local! {
    static SIMULATOR: RefCell<Option<Arc<dyn Simulator>>> = const { RefCell::new(None) };
}

/// A wall clock and a network.
pub trait Simulator: Send + Sync {
    /// The wall clock.
    fn system_time(&self) -> SystemTime;

    /// Listens at an address. Port 0 stands for a free one.
    ///
    /// # Errors
    /// The address is in use.
    fn bind(&self, address: SocketAddr) -> io::Result<Box<dyn SimulatedListener>>;

    /// Opens a UDP socket, in the same way.
    ///
    /// # Errors
    /// The address is in use.
    fn bind_udp(self: Arc<Self>, address: SocketAddr) -> io::Result<Box<dyn SimulatedUdpSocket>>;

    /// Opens a connection.
    fn connect(self: Arc<Self>, address: SocketAddr) -> BoxFuture<'static, io::Result<Box<dyn SimulatedStream>>>;

    /// Sends an HTTP request. Only `reqwest` can make its own errors, so a failure is a response with status 504.
    fn request(self: Arc<Self>, request: reqwest::Request) -> BoxFuture<'static, reqwest::Response>;
}

/// A port of a [`Simulator`].
pub trait SimulatedListener: Debug + Send + Sync {
    /// The next connection, and the address of its other end.
    fn poll_accept(&self, context: &mut Context<'_>) -> Poll<(Box<dyn SimulatedStream>, SocketAddr)>;

    /// Where it listens.
    fn local_addr(&self) -> SocketAddr;
}

/// One end of a connection of a [`Simulator`].
pub trait SimulatedStream: Debug + Send + Sync {
    /// Copies bytes that have arrived, and keeps them. It copies none at the end of the stream.
    fn poll_peek(&self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>>;

    /// Discards bytes that [`Self::poll_peek`] has copied.
    fn consume(&self, count: usize);

    /// As in `AsyncWrite`.
    fn poll_write(&self, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>>;

    /// Ends the direction in which this end writes.
    fn shutdown(&self);

    /// Whether dropping this end resets the connection.
    fn set_reset_on_drop(&self, resets: bool);
}

/// A UDP socket of a [`Simulator`].
pub trait SimulatedUdpSocket: Debug + Send + Sync {
    /// Sends a datagram, which may be lost or overtaken.
    fn send_to(&self, datagram: &[u8], target: SocketAddr);

    /// Whether a datagram has arrived.
    fn poll_readable(&self, context: &mut Context<'_>) -> Poll<()>;

    /// Takes a datagram that has arrived, with its sender.
    fn try_receive(&self) -> Option<(SocketAddr, Vec<u8>)>;

    /// Where it is bound.
    fn local_addr(&self) -> SocketAddr;
}

/// Makes all code on this thread use `simulator`, or the system again.
pub fn set_simulator(simulator: Option<Arc<dyn Simulator>>) {
    SIMULATOR.set(simulator);
}

/// Whether this thread runs a simulation.
pub fn is_simulated() -> bool {
    simulator().is_some()
}

/// Runs work that blocks, as tokio's function of this name does. The work must not enter a runtime.
pub fn spawn_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> JoinHandle<T> {
    if is_simulated() { tokio::spawn(async move { work() }) } else { tokio::task::spawn_blocking(work) }
}

/// Runs a future that blocks or is not `Send` on a thread for blocking work. A simulation must call this inside its `LocalSet`.
pub fn block_on_thread<F>(start: impl FnOnce() -> F + Send + 'static) -> JoinHandle<F::Output>
where
    F: Future<Output: Send> + 'static,
{
    if is_simulated() {
        tokio::task::spawn_local(start())
    } else {
        tokio::task::spawn_blocking(move || tokio::runtime::Handle::current().block_on(start()))
    }
}

/// The simulation that this thread runs.
pub fn simulator() -> Option<Arc<dyn Simulator>> {
    // Destructors of other thread-local values may read the clock.
    SIMULATOR.try_with(|simulator| simulator.borrow().clone()).ok().flatten()
}
