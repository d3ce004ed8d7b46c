//! A connection whose other end has to take what it asked for.

use std::io::{self, ErrorKind, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use nym_io::net::TcpStream;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, Sleep};

/// How long nothing may be taken.
pub(super) const PATIENCE: Duration = Duration::from_secs(10);
/// What has to be taken in the long run, in bytes a second. With less, no answer arrives before a client gives up.
const SLOWEST: u32 = 8 << 10;

/// A stream whose writes fail once its peer has kept them waiting for too long. Waiting uses patience up, and what is
/// taken earns it back, so that one byte now and then does not help.
#[derive(Debug)]
pub(super) struct Progress<S> {
    stream: S,
    longest: Duration,
    patience: Duration,
    waiting: Option<Waiting>,
}

#[derive(Debug)]
struct Waiting {
    since: Instant,
    end: Pin<Box<Sleep>>,
}

/// How a stream is given up: what it still holds is not delivered.
pub(super) trait Abandon {
    fn abandon(&self);
}

impl Abandon for TcpStream {
    fn abandon(&self) {
        // Otherwise the system keeps the answer, and tries to deliver it for minutes.
        if let Err(error) = self.set_reset_on_drop(true) {
            tracing::debug!(%error, "cannot set the connection to close immediately");
        }
    }
}

impl<S: Abandon> Progress<S> {
    pub(super) fn new(stream: S, patience: Duration) -> Self {
        Self { stream, longest: patience, patience, waiting: None }
    }

    fn judge(&mut self, context: &mut Context<'_>, written: Poll<io::Result<usize>>) -> Poll<io::Result<usize>> {
        if let Poll::Ready(written) = written {
            if let Some(waiting) = self.waiting.take() {
                self.patience = self.patience.saturating_sub(waiting.since.elapsed());
            }
            let taken = u32::try_from(*written.as_ref().unwrap_or(&0)).unwrap_or(u32::MAX);
            self.patience = self.longest.min(self.patience + Duration::from_secs(taken.into()) / SLOWEST);
            return Poll::Ready(written);
        }
        let patience = self.patience;
        let waiting = self
            .waiting
            .get_or_insert_with(|| Waiting { since: Instant::now(), end: Box::pin(tokio::time::sleep(patience)) });
        ready!(waiting.end.as_mut().poll(context));
        self.stream.abandon();
        Poll::Ready(Err(io::Error::new(ErrorKind::TimedOut, "the client is not reading the response")))
    }
}

impl<S: AsyncWrite + Abandon + Unpin> AsyncWrite for Progress<S> {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write(context, bytes);
        self.judge(context, written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(context, parts);
        self.judge(context, written)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Progress<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};

    use super::*;

    impl Abandon for DuplexStream {
        fn abandon(&self) {}
    }

    #[tokio::test]
    async fn who_takes_nothing_or_too_little_is_given_up() {
        // Takes a byte at a time, and nothing at the end.
        let (here, mut there) = tokio::io::duplex(16);
        let mut stream = Progress::new(here, Duration::from_millis(60));
        let trickle = tokio::spawn(async move {
            for _ in 0..1000 {
                tokio::time::sleep(Duration::from_millis(5)).await;
                there.read_u8().await?;
            }
            std::future::pending::<()>().await;
            io::Result::Ok(())
        });
        let error = stream.write_all(&[0; 4096]).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::TimedOut);
        assert!(!trickle.is_finished(), "it was still taking");
        trickle.abort();
    }

    #[tokio::test]
    async fn who_takes_all_is_served_however_long_that_takes() {
        let (here, mut there) = tokio::io::duplex(1 << 10);
        let mut stream = Progress::new(here, PATIENCE);
        let reader = tokio::spawn(async move {
            let mut taken = Vec::new();
            there.read_to_end(&mut taken).await.map(|_| taken.len())
        });
        stream.write_all(&[0; 1 << 20]).await.unwrap();
        drop(stream);
        assert_eq!(reader.await.unwrap().unwrap(), 1 << 20);
    }
}
