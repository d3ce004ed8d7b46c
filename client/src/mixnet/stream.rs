//! Byte streams over the mixnet (`docs/protocol/clients-and-exit.md` 2.6, 2.10): who opens one stays anonymous.
//!
//! What they decide is in [`nym_client_core::streams`]; here are the ends that applications hold.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;
use std::{fmt, io};

pub use nym_client_core::streams::StreamError;
use nym_client_core::streams::{StreamKey, Streams};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};

use super::engine::Received;
use super::inbox::{Deliveries, Inbox};
use super::{MixnetClientSender, Recipient};

/// The number of a stream, chosen at random by the one who opens it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct StreamId(u64);

/// One end of a stream.
///
/// Each write is a message of its own and comes out of one read, if the reader's buffer is large enough. Nothing is skipped: where
/// a part is lost for good, reading fails with a [`StreamError`].
///
/// Between two clients of this SDK, writing waits while a megabyte is unread, `shutdown` ends one direction, and dropping ends
/// both behind what was written. A published client hears nothing of that.
pub struct MixnetStream {
    key: StreamKey,
    /// What an earlier read has left of a message, from `read` on.
    message: Vec<u8>,
    read: usize,
    pub(crate) resets_when_dropped: bool,
    needs_end: bool,
    streams: Arc<SharedStreams>,
}

/// Takes the streams that others open. Once it is dropped they are refused.
#[derive(Debug)]
pub struct MixnetListener(pub(super) Arc<SharedStreams>);

/// The streams of a client, between its driver and the application.
pub(super) struct SharedStreams {
    pub(super) table: Mutex<Streams>,
    /// Read and written under the table's lock, so that no message falls between inbox and table.
    are_used: AtomicBool,
    /// Tells the driver that there is something to send.
    pub(super) ordered: Notify,
    /// The time zero of table and engine.
    pub(super) started: Instant,
}

impl MixnetListener {
    /// The next stream that somebody has opened, also before this was called; `None` once the client has ended. Nothing is
    /// lost if this is dropped before it returns.
    pub async fn accept(&mut self) -> Option<MixnetStream> {
        let key = poll_fn(|context| self.0.with(|table| table.poll_accept(context.waker()))).await?;
        Some(self.0.stream(key))
    }
}

impl Drop for MixnetListener {
    fn drop(&mut self) {
        self.0.with(Streams::stop_listening);
    }
}

impl MixnetStream {
    /// The stream's number, which both ends know.
    pub fn id(&self) -> StreamId {
        StreamId(self.key.id)
    }

    /// What an earlier read has left of a message, or else the next one. `None` once the stream has ended or failed, which
    /// [`Self::is_complete`] tells apart.
    pub async fn recv(&mut self) -> Option<Vec<u8>> {
        poll_fn(|context| self.poll_message(context)).await.ok()?.then(|| {
            let read = std::mem::take(&mut self.read);
            std::mem::take(&mut self.message).split_off(read)
        })
    }

    /// Whether the other end says in time that it has the stream. A published client never does. Writing need not wait for this.
    ///
    /// # Errors
    /// The stream was refused, or has failed.
    pub async fn acknowledged(&mut self, within: Duration) -> io::Result<bool> {
        timeout(within, self.acknowledgement()).await.map_or(Ok(false), |answer| answer.map(|()| true))
    }

    /// It can be waited for while the stream is in use, by the same task.
    pub(crate) fn acknowledgement(&self) -> impl Future<Output = io::Result<()>> + use<> {
        let (streams, key) = (self.streams.clone(), self.key);
        poll_fn(move |context| streams.with(|table| table.poll_acknowledged(key, context.waker())).map_err(io_error))
    }

    /// Returns when the acceptor has been silent for ten ticks, although it was probed in the last five. Ticks do not count while
    /// the line of the stream's client is down.
    pub(crate) fn abandoned(&self, tick: Duration, client: &MixnetClientSender) -> impl Future<Output = ()> + use<> {
        let (streams, key, line) = (self.streams.clone(), self.key, client.line.clone());
        async move {
            let (mut heard, mut silences) = (None, 0);
            while silences < 10 {
                sleep(tick).await;
                let before = std::mem::replace(&mut heard, streams.with(|table| table.heard(key)));
                silences = if heard.is_none() || heard != before || line.is_down() { 0 } else { silences + 1 };
                if (5..10).contains(&silences) {
                    streams.with(|table| table.probe(key));
                }
            }
        }
    }

    /// Makes reading fail with [`io::ErrorKind::UnexpectedEof`] where it would end although the stream is not
    /// [complete](Self::is_complete): whoever drops packets can make a stream fall silent anywhere. A published client never
    /// completes one.
    #[must_use]
    pub fn needing_end(mut self) -> Self {
        self.needs_end = true;
        self
    }

    /// Whether the other end has finished writing, and all of it has arrived. Reading also ends without an error after the idle
    /// timeout and when the program ends the client, as programs for the published SDK expect; this is false then.
    pub fn is_complete(&self) -> bool {
        self.streams.with(|table| table.is_complete(self.key))
    }

    pub(crate) fn peer(&self) -> nym_client_core::streams::Peer {
        self.key.peer
    }

    /// Breaks the stream off: what has not arrived is not sent any more, and the other end gets an error in the place of an end.
    pub fn reset(mut self) {
        self.resets_when_dropped = true;
    }

    /// Whether there is something to read, if that is known. Empty messages are none.
    fn poll_message(&mut self, context: &mut Context<'_>) -> Poll<io::Result<bool>> {
        while self.read == self.message.len() {
            match ready!(self.streams.with(|table| table.poll_read(self.key, context.waker()))).map_err(io_error)? {
                Some(message) => (self.message, self.read) = (message, 0),
                None if self.needs_end && !self.is_complete() => {
                    let words = "the stream ended before the peer finished it";
                    return Poll::Ready(Err(io::Error::new(io::ErrorKind::UnexpectedEof, words)));
                }
                None => return Poll::Ready(Ok(false)),
            }
        }
        Poll::Ready(Ok(true))
    }
}

impl AsyncRead for MixnetStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if ready!(self.poll_message(context))? {
            let rest = &self.message[self.read..];
            let len = rest.len().min(buffer.remaining());
            buffer.put_slice(&rest[..len]);
            self.read += len;
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for MixnetStream {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, data: &[u8]) -> Poll<io::Result<usize>> {
        if data.is_empty() {
            return Poll::Ready(Ok(0));
        }
        self.streams.with(|table| table.poll_write(self.key, data, context.waker())).map_err(io_error)
    }

    /// Messages are on their way as soon as they are written.
    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    /// Ends writing. Reading goes on.
    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(self.streams.with(|table| table.shut_down(self.key)).map_err(io_error))
    }
}

impl Drop for MixnetStream {
    fn drop(&mut self) {
        if self.resets_when_dropped || std::thread::panicking() {
            self.streams.with(|table| table.reset(self.key));
        }
        self.streams.with(|table| table.close(self.key));
    }
}

impl fmt::Debug for MixnetStream {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "MixnetStream({}, {:?})", self.id(), self.key.peer)
    }
}

impl StreamId {
    /// A new number.
    pub fn random() -> Self {
        Self(rand::random())
    }

    /// The number.
    pub fn as_u64(self) -> u64 {
        self.0
    }

    /// Takes a number.
    pub fn from_u64(id: u64) -> Self {
        Self(id)
    }
}

impl fmt::Display for StreamId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "StreamId({:#018x})", self.0)
    }
}

impl fmt::Debug for StreamId {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

impl SharedStreams {
    pub(super) fn new() -> Self {
        Self {
            table: Mutex::default(),
            are_used: AtomicBool::new(false),
            ordered: Notify::new(),
            started: Instant::now(),
        }
    }

    /// From now on frames go to streams, and so do those in the inbox. Returns its other messages.
    pub(super) fn begin(&self, inbox: &mut Inbox) -> Vec<Received> {
        self.with(|table| {
            self.are_used.store(true, Ordering::Relaxed);
            inbox.waiting().filter(|received| !table.receive(received, self.started.elapsed())).collect()
        })
    }

    pub(super) fn deliver(&self, received: Received, otherwise: &Deliveries) {
        let mut table = self.table.lock();
        if !(self.are_used.load(Ordering::Relaxed) && table.receive(&received, self.started.elapsed())) {
            otherwise.push(received);
        }
    }

    pub(super) fn open(self: &Arc<Self>, to: Recipient, surbs: u32) -> MixnetStream {
        self.stream(self.with(|table| table.open(StreamId::random().0, to, surbs, self.started.elapsed())))
    }

    fn stream(self: &Arc<Self>, key: StreamKey) -> MixnetStream {
        MixnetStream {
            key,
            message: Vec::new(),
            read: 0,
            resets_when_dropped: false,
            needs_end: false,
            streams: self.clone(),
        }
    }

    fn with<T>(&self, work: impl FnOnce(&mut Streams) -> T) -> T {
        let mut table = self.table.lock();
        let result = work(&mut table);
        if table.has_orders() {
            self.ordered.notify_one();
        }
        result
    }
}

/// Without what they hold.
impl fmt::Debug for SharedStreams {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Streams")
    }
}

fn io_error(error: StreamError) -> io::Error {
    let kind = match error {
        StreamError::Reset => io::ErrorKind::ConnectionReset,
        StreamError::Lost | StreamError::Overrun => io::ErrorKind::ConnectionAborted,
        StreamError::Closed | StreamError::ClientEnded => io::ErrorKind::BrokenPipe,
        StreamError::Idle => io::ErrorKind::TimedOut,
    };
    io::Error::new(kind, error)
}
