//! An application's connection through the tunnel.

use super::Used;
use std::io::{self, ErrorKind};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Instant, Sleep, sleep};

/// How long a server may be silent once the application has ended its direction. It would keep its place for ever.
const HALF_CLOSED: Duration = Duration::from_secs(60);

pub(super) struct Server {
    stream: nym_wireguard::TcpStream,
    used: Used,
    silence: Option<Pin<Box<Sleep>>>,
}

impl Server {
    pub(super) fn new(stream: nym_wireguard::TcpStream, used: Used) -> Self {
        Self { stream, used, silence: None }
    }

    pub(super) fn reset(self) {
        self.stream.reset(Duration::ZERO);
    }
}

impl AsyncRead for Server {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let room = buffer.remaining();
        let read = Pin::new(&mut self.stream).poll_read(context, buffer);
        self.used.add(room - buffer.remaining());
        if let Some(silence) = &mut self.silence {
            if read.is_pending() {
                ready!(silence.as_mut().poll(context));
                return Poll::Ready(Err(ErrorKind::TimedOut.into()));
            }
            silence.as_mut().reset(Instant::now() + HALF_CLOSED);
        }
        read
    }
}

impl AsyncWrite for Server {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, data: &[u8]) -> Poll<io::Result<usize>> {
        Poll::Ready(ready!(Pin::new(&mut self.stream).poll_write(context, data)).inspect(|len| self.used.add(*len)))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.silence.get_or_insert_with(|| Box::pin(sleep(HALF_CLOSED)));
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
