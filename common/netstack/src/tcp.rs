//! Connections as programs see them.

use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use rand::RngCore;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::connection::Connection;
use crate::packet::Packet;
use crate::sender::Sender;
use crate::stack::{Ends, Stack, State, reachable};

/// Bytes that a wide connection can receive. `smoltcp` scales the window of its own SYN, which is not to be scaled, and takes that
/// much: only just below a power of two does it fit into the buffer.
const WINDOW: usize = (256 << 10) - 1;
/// The same for one that this end opens, while the stack has fewer than so many: 67 Mbit/s at a round trip of 250 ms.
const LARGE_WINDOW: usize = (2 << 20) - 1;
const LARGE_WINDOWS: usize = 64;
/// For an exit's connections beyond those that its memory allows in full. On a stack that is not wide, both buffers are a quarter of it.
pub(crate) const SMALL_WINDOW: usize = (32 << 10) - 1;

/// A connection. Reading gives no bytes only where the peer has ended in order; every other end is an error. What was
/// written is still sent after it is dropped.
#[derive(Debug)]
pub struct TcpStream {
    stack: Stack,
    ends: Ends,
}

impl Stack {
    /// Opens a connection.
    ///
    /// # Errors
    /// It is refused, the peer is silent, there are too many, or the stack is closed.
    pub async fn tcp_connect(&self, peer: SocketAddr) -> io::Result<TcpStream> {
        let peer = reachable(peer)?;
        let stream = {
            let state = &mut *self.0.lock();
            let own = state.address_for(peer.ip());
            let port = state.free_port(|state, port| state.connections.contains_key(&((own, port).into(), peer)))?;
            let ends = ((own, port).into(), peer);
            let window = if state.connections.len() < LARGE_WINDOWS { LARGE_WINDOW } else { WINDOW };
            self.open(state, ends, window, |connection| connection.connect(ends))?
        };
        poll_fn(|context| stream.poll_connected(context)).await?;
        Ok(stream)
    }

    /// Takes the connection that a packet opens, in the name of whatever address it goes to.
    ///
    /// # Errors
    /// It exists, there are too many, or the stack is closed.
    pub fn tcp_accept(&self, opening: &Packet<'_>, now: Duration) -> io::Result<TcpStream> {
        self.accept(opening, WINDOW, now)
    }

    /// As [`Self::tcp_accept`], with buffers of 48 KiB on a wide stack and of 16 KiB on another.
    ///
    /// # Errors
    /// The same.
    pub fn tcp_accept_small(&self, opening: &Packet<'_>, now: Duration) -> io::Result<TcpStream> {
        self.accept(opening, SMALL_WINDOW, now)
    }

    pub(crate) fn accept(&self, opening: &Packet<'_>, window: usize, now: Duration) -> io::Result<TcpStream> {
        self.open(&mut self.0.lock(), (opening.destination, opening.source), window, |connection| {
            connection.socket().listen(opening.destination).map_err(io::Error::other)?;
            connection.receive(opening, now);
            Ok(())
        })
    }

    fn open(
        &self,
        state: &mut State,
        ends: Ends,
        window: usize,
        begin: impl FnOnce(&mut Connection) -> io::Result<()>,
    ) -> io::Result<TcpStream> {
        state.check_open()?;
        if state.connections.len() >= state.settings.connections {
            return Err(io::Error::new(ErrorKind::QuotaExceeded, "the tunnel has too many connections: close some"));
        }
        if state.connections.contains_key(&ends) {
            return Err(ErrorKind::AddrInUse.into());
        }
        let (mut settings, is_small) = (state.settings, window == SMALL_WINDOW);
        if is_small {
            settings.tcp_buffer = settings.tcp_buffer.min(8 << 10);
        }
        let wide = state.allowance.clone().map(|allowance| (Sender::new(ends, allowance, is_small), window));
        let mut connection = Connection::new(settings, wide, state.rng.next_u64());
        begin(&mut connection)?;
        state.connections.insert(ends, connection);
        state.schedule.ready.push_back(ends);
        state.wake_driver();
        Ok(TcpStream { stack: self.clone(), ends })
    }
}

impl TcpStream {
    /// This end. It never fails.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.ends.0)
    }

    /// The other end. It never fails.
    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.ends.1)
    }

    /// Ready when the peer has taken the connection, as it has for one that [`Stack::tcp_connect`] gives.
    pub fn poll_connected(&self, context: &Context<'_>) -> Poll<io::Result<()>> {
        self.with(|connection| connection.poll_established(context))
    }

    /// Returns when the peer has all that was written, or the connection has failed.
    pub async fn acknowledged(&mut self) {
        let _ = poll_fn(|context| self.with(|connection| connection.poll_flushed(context))).await;
    }

    /// Returns when both sides have ended and all is acknowledged, or the connection has failed.
    pub async fn closed(&mut self) {
        let _ = poll_fn(|context| self.with(|connection| connection.poll_closed(context))).await;
    }

    /// Returns when the connection is reset, its peer stays silent or the stack is closed, also while nobody reads or writes.
    /// It means nothing once the stream is dropped.
    pub fn failed(&self) -> impl Future<Output = ()> + use<> {
        let (stack, ends) = (self.stack.clone(), self.ends);
        poll_fn(move |context| {
            stack
                .0
                .lock()
                .connections
                .get_mut(&ends)
                .map_or(Poll::Ready(()), |connection| connection.poll_failed(context))
        })
    }

    /// Ends the connection at once, so that the peer gets an error. Its memory is free when this returns.
    pub fn reset(self, now: Duration) {
        let state = &mut *self.stack.0.lock();
        state.schedule.remove(self.ends);
        let Some(mut connection) = state.connections.remove(&self.ends) else { return };
        if connection.socket().is_open() {
            connection.socket().abort();
        }
        // If it is dropped, the peer's next segment gets another one.
        if let Some(last) = connection.transmit(now) {
            state.queue(last);
        }
    }

    fn with<T>(&self, step: impl FnOnce(&mut Connection) -> Poll<io::Result<T>>) -> Poll<io::Result<T>> {
        let state = &mut *self.stack.0.lock();
        let result = ready!(step(state.connections.get_mut(&self.ends).ok_or(ErrorKind::NotConnected)?));
        state.wake(self.ends);
        Poll::Ready(result.or_else(|error| state.check_open().and(Err(error))))
    }
}

impl AsyncRead for TcpStream {
    fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.with(|connection| connection.poll_read(context, buffer))
    }
}

impl AsyncWrite for TcpStream {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, data: &[u8]) -> Poll<io::Result<usize>> {
        self.with(|connection| connection.poll_write(context, data))
    }

    /// What is written is on its way; see [`Settings::confirms`](crate::Settings::confirms).
    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if !self.stack.0.lock().settings.confirms {
            return Poll::Ready(Ok(()));
        }
        self.with(|connection| connection.poll_confirmed(context))
    }

    /// Ends this direction.
    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.with(|connection| connection.poll_shutdown(context)))?;
        // A system says this of a socket that was reset, and TLS libraries overlook it: their last words often come too late.
        let as_the_system = |error: io::Error| match error.kind() {
            ErrorKind::BrokenPipe => io::Error::new(ErrorKind::NotConnected, error),
            _ => error,
        };
        self.poll_flush(context).map_err(as_the_system)
    }
}

impl Drop for TcpStream {
    fn drop(&mut self) {
        let state = &mut *self.stack.0.lock();
        if let Some(connection) = state.connections.get_mut(&self.ends) {
            connection.abandon();
            state.wake(self.ends);
        }
    }
}
