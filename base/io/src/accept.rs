//! Accepting connections, a limited number at a time.

use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

use crate::net::{TcpListener, TcpStream};

/// After an error, which usually means that the process is out of file descriptors.
const RETRY_DELAY: Duration = Duration::from_millis(100);
/// Between two warnings of such errors.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// A TCP port.
pub trait Listener: Sync {
    /// Its connections.
    type Stream;

    /// The next connection, with `TCP_NODELAY` set if the system allows it.
    fn accept(&self) -> impl Future<Output = io::Result<(Self::Stream, SocketAddr)>> + Send;
}

/// Serves each connection in a task of its own, at most `max` at a time; further ones wait in the system's queue. `serve` also
/// gets the number of open connections, and refuses a connection by returning `None`.
///
/// After `until` this closes the port, and returns when the connections have ended. Dropping the future ends them at once.
pub async fn serve<L: Listener, F: Future<Output = ()> + Send + 'static>(
    listener: L,
    max: usize,
    until: impl Future<Output = ()>,
    mut serve: impl FnMut(L::Stream, SocketAddr, usize) -> Option<F>,
) {
    let (mut connections, mut until, mut acceptor) = (JoinSet::new(), pin!(until), Acceptor::default());
    loop {
        tokio::select! {
            biased;
            () = &mut until => break,
            Some(_) = connections.join_next() => {}
            (stream, address) = acceptor.next(&listener), if connections.len() < max => {
                if let Some(served) = serve(stream, address, connections.len()) {
                    connections.spawn(served);
                }
            }
        }
    }
    drop(listener);
    while connections.join_next().await.is_some() {}
}

/// Accepts connections for a loop that has other events too. Its methods may be cancelled: the pause after an error still holds.
#[derive(Debug, Default)]
pub struct Acceptor {
    paused_until: Option<Instant>,
    warned_at: Option<Instant>,
}

impl Acceptor {
    /// The next connection.
    pub async fn next<L: Listener>(&mut self, listener: &L) -> (L::Stream, SocketAddr) {
        self.retry(|| listener.accept()).await
    }

    /// Repeats `accept` until it succeeds.
    pub async fn retry<T, F: Future<Output = io::Result<T>>>(&mut self, mut accept: impl FnMut() -> F) -> T {
        loop {
            if let Some(end) = self.paused_until {
                sleep_until(end).await;
                self.paused_until = None;
            }
            match accept().await {
                Ok(accepted) => return accepted,
                Err(_) if self.warned_at.is_some_and(|time| time.elapsed() < WARNING_INTERVAL) => {}
                Err(error) => {
                    tracing::warn!(%error, "cannot accept a connection");
                    self.warned_at = Some(Instant::now());
                }
            }
            self.paused_until = Some(Instant::now() + RETRY_DELAY);
        }
    }
}

impl Listener for TcpListener {
    type Stream = TcpStream;

    async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        // A connection on which this fails also fails when it is used.
        Self::accept(self).await.inspect(|(stream, _)| drop(stream.set_nodelay(true)))
    }
}

impl Listener for tokio::net::TcpListener {
    type Stream = tokio::net::TcpStream;

    async fn accept(&self) -> io::Result<(Self::Stream, SocketAddr)> {
        Self::accept(self).await.inspect(|(stream, _)| drop(stream.set_nodelay(true)))
    }
}

impl<L: Listener> Listener for &L {
    type Stream = L::Stream;

    fn accept(&self) -> impl Future<Output = io::Result<(Self::Stream, SocketAddr)>> + Send {
        L::accept(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_pause_after_an_error_outlasts_cancellation() {
        let (mut acceptor, mut attempts) = (Acceptor::default(), 0);
        for _ in 0..15 {
            let failing = acceptor.retry(|| {
                attempts += 1;
                std::future::ready(io::Result::<()>::Err(io::ErrorKind::Other.into()))
            });
            assert!(tokio::time::timeout(RETRY_DELAY / 10, failing).await.is_err());
        }
        assert_eq!(attempts, 2);
    }
}
