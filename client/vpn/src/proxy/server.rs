//! An application's connection through the tunnel.

use std::io::{self, ErrorKind};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, Sleep, sleep};

use super::Used;

/// How long a server may take nothing, or be silent once the application has ended its direction. It would keep its place for
/// ever: that an application has left does not show behind what it has written.
const PATIENCE: Duration = Duration::from_secs(900);

pub(super) struct Server<S = nym_wireguard::TcpStream> {
    stream: S,
    used: Used,
    patience: Duration,
    silence: Option<Pin<Box<Sleep>>>,
    stall: Option<Pin<Box<Sleep>>>,
}

impl Server {
    pub(super) fn new(stream: nym_wireguard::TcpStream, used: Used) -> Self {
        Self { stream, used, patience: PATIENCE, silence: None, stall: None }
    }

    pub(super) fn reset(self) {
        self.stream.reset(Duration::ZERO);
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Server<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let (room, patience) = (buffer.remaining(), self.patience);
        let read = Pin::new(&mut self.stream).poll_read(context, buffer);
        self.used.add(room - buffer.remaining());
        if let Some(silence) = &mut self.silence {
            if read.is_pending() {
                ready!(silence.as_mut().poll(context));
                return Poll::Ready(Err(ErrorKind::TimedOut.into()));
            }
            silence.as_mut().reset(Instant::now() + patience);
        }
        read
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Server<S> {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, data: &[u8]) -> Poll<io::Result<usize>> {
        let patience = self.patience;
        let Poll::Ready(written) = Pin::new(&mut self.stream).poll_write(context, data) else {
            ready!(self.stall.get_or_insert_with(|| Box::pin(sleep(patience))).as_mut().poll(context));
            return Poll::Ready(Err(ErrorKind::TimedOut.into()));
        };
        self.stall = None;
        Poll::Ready(written.inspect(|len| self.used.add(*len)))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let patience = self.patience;
        self.silence.get_or_insert_with(|| Box::pin(sleep(patience)));
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};

    use super::*;

    #[tokio::test]
    async fn a_server_that_neither_reads_nor_answers_loses_its_place() {
        let ((stream, _far), patience) = (duplex(4), Duration::from_millis(10));
        let mut server = Server { stream, used: Used::default(), patience, silence: None, stall: None };
        let test = async {
            assert!(server.write_all(b"too much").await.is_err_and(|error| error.kind() == ErrorKind::TimedOut));
            assert!(server.shutdown().await.is_ok());
            assert!(server.read_u8().await.is_err_and(|error| error.kind() == ErrorKind::TimedOut));
        };
        assert!(tokio::time::timeout(PATIENCE, test).await.is_ok());
        assert_eq!(server.used.bytes(), 4);
    }
}
