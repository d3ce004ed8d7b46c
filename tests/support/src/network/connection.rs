//! One TCP connection: two ends, and a task for each direction that delivers its segments in order.

use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use nym_io::runtime::SimulatedStream;
use parking_lot::Mutex;
use tokio::io::ReadBuf;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, sleep_until};

use super::{Fault, Network};

/// Bytes that an end may have written and the other not read.
const WINDOW: usize = 256 << 10;
/// After this, Linux gives up data that is not acknowledged.
const RETRANSMISSION_TIMEOUT: Duration = Duration::from_secs(15 * 60);

#[derive(Debug, Default)]
pub(super) struct Connection {
    ends: Mutex<[EndState; 2]>,
    is_blackholed: AtomicBool,
}

#[derive(Debug, Default)]
struct EndState {
    arrived: VecDeque<u8>,
    /// Bytes that this end has written and the other has not read.
    unread: usize,
    has_fin: bool,
    error: Option<ErrorKind>,
    is_shut_down: bool,
    is_dropped: bool,
    resets_on_drop: bool,
    reader: Option<Waker>,
    writer: Option<Waker>,
}

#[derive(Debug)]
enum Segment {
    Data(Vec<u8>),
    Fin,
    Reset,
}

#[derive(Debug)]
struct End {
    network: Arc<Network>,
    connection: Arc<Connection>,
    side: usize,
    sent: mpsc::UnboundedSender<(Instant, Segment)>,
}

impl Connection {
    /// A connection to `port`, and its ends.
    pub(super) fn open(network: &Arc<Network>, port: u16) -> (Weak<Self>, [Box<dyn SimulatedStream>; 2]) {
        let connection = Arc::<Self>::default();
        let end = |side| -> Box<dyn SimulatedStream> {
            let (sent, segments) = mpsc::unbounded_channel();
            tokio::spawn(connection.clone().carry(network.clone(), port, side, segments));
            Box::new(End { network: network.clone(), connection: connection.clone(), side, sent })
        };
        (Arc::downgrade(&connection), [end(0), end(1)])
    }

    pub(super) fn suffer(&self, fault: Fault) {
        self.is_blackholed.store(true, Ordering::Relaxed);
        if let Fault::Reset = fault {
            self.ends.lock().iter_mut().for_each(|end| end.fail(ErrorKind::ConnectionReset));
        }
    }

    async fn carry(
        self: Arc<Self>,
        network: Arc<Network>,
        port: u16,
        from: usize,
        mut segments: mpsc::UnboundedReceiver<(Instant, Segment)>,
    ) {
        while let Some((due, segment)) = segments.recv().await {
            sleep_until(due).await;
            network.passable(port).await;
            if self.is_blackholed.load(Ordering::Relaxed) {
                sleep(RETRANSMISSION_TIMEOUT).await;
                return self.ends.lock()[from].fail(ErrorKind::TimedOut);
            }
            let (mut ends, to) = (self.ends.lock(), 1 - from);
            match segment {
                Segment::Data(_) if ends[to].is_dropped => ends[from].fail(ErrorKind::BrokenPipe),
                Segment::Data(bytes) => ends[to].arrived.extend(bytes),
                Segment::Fin => ends[to].has_fin = true,
                Segment::Reset => ends[to].fail(ErrorKind::ConnectionReset),
            }
            ends[to].reader.take().into_iter().for_each(Waker::wake);
        }
    }
}

impl EndState {
    fn fail(&mut self, error: ErrorKind) {
        // A broken pipe may be noticed before the reset that is on its way.
        if self.error.is_none_or(|before| before == ErrorKind::BrokenPipe) {
            self.error = Some(error);
        }
        self.reader.take().into_iter().chain(self.writer.take()).for_each(Waker::wake);
    }
}

impl End {
    fn send(&self, segment: Segment) {
        let _lost = self.sent.send((Instant::now() + self.network.delay(), segment));
    }
}

impl SimulatedStream for End {
    fn poll_peek(&self, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let end = &mut self.connection.ends.lock()[self.side];
        if end.arrived.is_empty() && !end.has_fin {
            if let Some(error) = end.error.filter(|error| *error != ErrorKind::BrokenPipe) {
                return Poll::Ready(Err(error.into()));
            }
            end.reader = Some(context.waker().clone());
            return Poll::Pending;
        }
        let bytes = end.arrived.make_contiguous();
        buffer.put_slice(&bytes[..bytes.len().min(buffer.remaining())]);
        Poll::Ready(Ok(()))
    }

    fn consume(&self, count: usize) {
        let mut ends = self.connection.ends.lock();
        ends[self.side].arrived.drain(..count);
        let other = &mut ends[1 - self.side];
        other.unread -= count;
        other.writer.take().into_iter().for_each(Waker::wake);
    }

    fn poll_write(&self, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let end = &mut self.connection.ends.lock()[self.side];
        if let Some(error) = end.error.or(end.is_shut_down.then_some(ErrorKind::BrokenPipe)) {
            return Poll::Ready(Err(error.into()));
        }
        if end.unread == WINDOW {
            end.writer = Some(context.waker().clone());
            return Poll::Pending;
        }
        let count = bytes.len().min(WINDOW - end.unread);
        end.unread += count;
        if count > 0 {
            self.send(Segment::Data(bytes[..count].to_vec()));
        }
        Poll::Ready(Ok(count))
    }

    fn shutdown(&self) {
        if !std::mem::replace(&mut self.connection.ends.lock()[self.side].is_shut_down, true) {
            self.send(Segment::Fin);
        }
    }

    fn set_reset_on_drop(&self, resets: bool) {
        self.connection.ends.lock()[self.side].resets_on_drop = resets;
    }
}

impl Drop for End {
    fn drop(&mut self) {
        let end = &mut self.connection.ends.lock()[self.side];
        end.is_dropped = true;
        self.send(if end.resets_on_drop || !end.arrived.is_empty() { Segment::Reset } else { Segment::Fin });
    }
}
