//! Streams of bytes inside messages (`docs/protocol/clients-and-exit.md` 2.6, 2.10).
//!
//! Who opens a stream writes with reply blocks, the other one answers by them. The engine repeats what is lost; here frames are
//! put in order, and signals that published clients pass over add the acknowledgement, the end and flow control. A reader gets
//! the bytes that were written, in their order, as far as they go: nothing is ever skipped.

mod ordered;
mod signal;
mod stream;

use std::collections::{HashMap, VecDeque};
use std::task::{Poll, Waker};
use std::time::Duration;

use nym_packets::{StreamFrame, StreamFrameKind};
pub use ordered::Ordered;
use signal::{Signal, UNDERSTOOD, parse_ping};
use stream::Stream;

use crate::engine::{Engine, LaneNews, PacketFormat, Received};
use crate::{AnonymousSenderTag, InputMessage, Recipient, TransmissionLane};

/// Streams with which no more are accepted: in all, and of one sender.
const MOST_STREAMS: usize = 4096;
const MOST_OF_A_SENDER: usize = 1024;
/// Streams whose frames were faster than the one that opens them. The oldest is forgotten first.
const MOST_UNOPENED: usize = 1024;
/// Weight of all that nobody has read yet. Beyond it the stream fails that holds most.
const MOST_UNREAD: u64 = 256 << 20;
/// What waits for the engine, with which openings are not even refused, and Pings are not answered.
const MOST_ORDERS: usize = 1 << 14;

/// One end of a stream. Only its peer can write into it, whoever else knows its number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct StreamKey {
    /// Chosen by the opener.
    pub id: u64,
    /// Who has the other end.
    pub peer: Peer,
}

/// Whom a stream leads to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Peer {
    /// This client has opened it.
    Listener(Recipient),
    /// Somebody else has.
    Opener(AnonymousSenderTag),
}

/// Why a stream carries nothing any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StreamError {
    /// One end has broken it off.
    #[error("the stream was refused or reset: open another one")]
    Reset,
    /// A frame was given up.
    #[error("a part of the stream is permanently lost: open another one")]
    Lost,
    /// There was no room for what has arrived.
    #[error("the receive buffer of this client's streams is full: read them faster")]
    Overrun,
    /// For writers only.
    #[error("the stream is shut down, or the peer has stopped reading")]
    Closed,
    /// For writers only.
    #[error("the stream was idle for too long: open another one, or raise `with_stream_idle_timeout`")]
    Idle,
    /// For writers only.
    #[error("the stream's client has stopped")]
    ClientEnded,
}

/// What streams want of the engine.
#[derive(Debug)]
enum Order {
    Frame(InputMessage),
    Signal(InputMessage),
    DropLane(TransmissionLane),
}

/// All streams of a client.
#[derive(Debug, Default)]
pub struct Streams {
    streams: HashMap<StreamKey, Stream>,
    /// Lanes are numbered here: by the opener's number one sender could get into the lane of another.
    lanes: HashMap<TransmissionLane, StreamKey>,
    numbered: u64,
    unopened: VecDeque<StreamKey>,
    unaccepted: VecDeque<StreamKey>,
    listener: Option<Waker>,
    refuses: bool,
    has_ended: bool,
    unread: u64,
    orders: VecDeque<Order>,
}

/// What applications do. Whatever is pending wakes its waker when it is worth trying again.
impl Streams {
    /// Opens a stream with a new random `id`. Each of its frames carries so many reply blocks.
    pub fn open(&mut self, id: u64, to: Recipient, reply_blocks: u32, now: Duration) -> StreamKey {
        let key = StreamKey { id, peer: Peer::Listener(to) };
        self.insert(key, now);
        self.with(key, |stream, orders| {
            stream.reply_blocks = reply_blocks;
            stream.open(orders);
        });
        key
    }

    /// The next stream that somebody has opened; `None` once the client has ended.
    pub fn poll_accept(&mut self, waker: &Waker) -> Poll<Option<StreamKey>> {
        if self.unaccepted.is_empty() && !self.has_ended {
            self.listener = Some(waker.clone());
            return Poll::Pending;
        }
        let accepted = self.unaccepted.pop_front();
        if let Some(key) = accepted {
            self.with(key, Stream::accept);
        }
        Poll::Ready(accepted)
    }

    /// Refuses the streams that wait to be accepted, and all that come.
    pub fn stop_listening(&mut self) {
        self.refuses = true;
        while let Some(key) = self.unaccepted.pop_front() {
            self.reset(key);
            self.remove(key);
        }
    }

    /// Ready once the other end has said that it has the stream, which published clients never do.
    pub fn poll_acknowledged(&mut self, key: StreamKey, waker: &Waker) -> Poll<Result<(), StreamError>> {
        self.with(key, |stream, _| stream.poll_acknowledged(waker))
            .unwrap_or(Poll::Ready(Err(StreamError::ClientEnded)))
    }

    /// Asks the acceptor whether it still has the stream. Its answer counts in [`Self::heard`].
    pub fn probe(&mut self, key: StreamKey) {
        self.with(key, Stream::probe);
    }

    /// How many messages have come from the acceptor. `None` if it would not answer a probe.
    pub fn heard(&self, key: StreamKey) -> Option<u64> {
        self.streams.get(&key).filter(|stream| stream.expects_answers()).map(|stream| stream.heard)
    }

    /// What the other end has written next, or `None` at the end.
    pub fn poll_read(&mut self, key: StreamKey, waker: &Waker) -> Poll<Result<Option<Vec<u8>>, StreamError>> {
        self.with(key, |stream, orders| stream.poll_read(waker, orders)).unwrap_or(Poll::Ready(Ok(None)))
    }

    /// Writes one frame, and returns how many bytes it has taken: all, up to 32 MiB.
    pub fn poll_write(&mut self, key: StreamKey, data: &[u8], waker: &Waker) -> Poll<Result<usize, StreamError>> {
        self.with(key, |stream, orders| stream.poll_write(data, waker, orders))
            .unwrap_or(Poll::Ready(Err(StreamError::ClientEnded)))
    }

    /// Whether the other end has said where it ends, and all before that has arrived.
    pub fn is_complete(&self, key: StreamKey) -> bool {
        self.streams.get(&key).is_some_and(|stream| stream.incoming.is_complete())
    }

    /// Ends writing; reading goes on.
    ///
    /// # Errors
    /// The stream has failed before.
    pub fn shut_down(&mut self, key: StreamKey) -> Result<(), StreamError> {
        self.with(key, Stream::shut_down).unwrap_or(Ok(()))
    }

    /// Breaks a stream off: what has not arrived is not sent any more.
    pub fn reset(&mut self, key: StreamKey) {
        self.with(key, |stream, orders| stream.fail(StreamError::Reset, orders));
    }

    /// Forgets a stream. What was written is still sent.
    pub fn close(&mut self, key: StreamKey) {
        self.with(key, Stream::close);
        self.remove(key);
    }
}

/// What the driver of the engine does.
impl Streams {
    /// Takes a message, and returns whether it is of a kind that streams have.
    pub fn receive(&mut self, received: &Received, now: Duration) -> bool {
        let peer = match (received.message.sender_tag, received.answered_by) {
            (Some(tag), None) => Peer::Opener(tag),
            (None, Some(address)) => Peer::Listener(address),
            // A listener that could write into a stream by an address would find out whether that is the opener's.
            _ => return false,
        };
        let bytes = &received.message.message;
        if let Some((id, nonce)) = parse_ping(bytes) {
            if self.orders.len() < MOST_ORDERS {
                self.with(StreamKey { id, peer }, |stream, orders| stream.take_ping(nonce, now, orders));
            }
            return true;
        }
        let signal = Signal::from_bytes(bytes);
        let frame = StreamFrame::from_bytes(signal.map_or(bytes, |(.., rest)| rest)).ok();
        if let Some((id, signal, _)) = signal {
            let key = StreamKey { id, peer };
            // Who has forgotten a stream cannot confirm that nothing of it was lost, or that it goes on.
            let is_known = || self.streams.contains_key(&key) && !self.unopened.contains(&key);
            if !matches!(signal, Signal::Idle(_) | Signal::Probe(_)) || is_known() {
                self.arrive(key, now, |stream, orders| stream.take_signal(signal, orders));
            }
        }
        if let Some(frame) = frame {
            let key = StreamKey { id: frame.stream, peer };
            match frame.kind {
                StreamFrameKind::Open => self.take_opening(key, &frame, now),
                StreamFrameKind::Data => {
                    self.arrive(key, now, |stream, _| stream.take_data(frame.sequence, frame.data))
                }
            }
            self.make_room();
        }
        signal.is_some() || frame.is_some()
    }

    /// Whether there is something for [`Self::hand_over`].
    pub fn has_orders(&self) -> bool {
        !self.orders.is_empty()
    }

    /// Gives the engine the next thing that is to be sent.
    pub fn hand_over<F: PacketFormat>(&mut self, engine: &mut Engine<F>, now: Duration) {
        match self.orders.pop_front() {
            Some(Order::Frame(message)) => {
                let lane = *message.lane();
                let sent = engine.send(message, now);
                self.with_lane(lane, |stream, orders| match sent {
                    Ok(()) => stream.note_lane(engine.lane_length(lane), true),
                    Err(error) => {
                        tracing::warn!(%error, "a stream failed");
                        stream.fail(StreamError::Lost, orders);
                    }
                });
            }
            // An opener that gives no reply blocks hears nothing, and may write all the same.
            Some(Order::Signal(message)) => drop(engine.send(message, now)),
            Some(Order::DropLane(lane)) => engine.drop_lane(lane),
            None => {}
        }
    }

    /// Takes what the engine tells of its lanes.
    pub fn take_news(&mut self, news: &LaneNews, now: Duration) {
        for (lane, unsent) in &news.lengths {
            self.with_lane(*lane, |stream, _| {
                stream.touched = now;
                stream.note_lane(*unsent, false);
            });
        }
        for lane in &news.broken {
            self.with_lane(*lane, |stream, orders| stream.fail(StreamError::Lost, orders));
        }
    }

    /// Ends streams that were silent for `idle`, or miss a frame for too long. It is called every few seconds.
    pub fn inspect(&mut self, idle: Duration, now: Duration) {
        self.streams.values_mut().for_each(|stream| stream.inspect(idle, now, &mut self.orders));
        let is_stale =
            |key: &StreamKey| self.streams.get(key).is_none_or(|stream| now.saturating_sub(stream.touched) >= idle);
        let mut stale = Vec::new();
        for unowned in [&mut self.unopened, &mut self.unaccepted] {
            stale.extend(unowned.iter().copied().filter(is_stale));
            unowned.retain(|key| !is_stale(key));
        }
        stale.into_iter().for_each(|key| self.remove(key));
    }

    /// Ends all streams and the listener. What has arrived can still be read; then readers get an error if the client `has_failed`.
    pub fn end(&mut self, has_failed: bool) {
        let error = if has_failed { StreamError::Lost } else { StreamError::ClientEnded };
        self.has_ended = true;
        self.streams.values_mut().for_each(|stream| stream.end(error));
        self.listener.take().into_iter().for_each(Waker::wake);
    }

    fn take_opening(&mut self, key: StreamKey, frame: &StreamFrame<'_>, now: Duration) {
        if self.orders.len() >= MOST_ORDERS {
            return;
        }
        self.arrive(key, now, |_, _| {});
        let Some(place) = self.unopened.iter().rposition(|unopened| *unopened == key) else { return };
        self.unopened.remove(place);
        let is_theirs = |other: &&StreamKey| other.peer == key.peer;
        let theirs = self.streams.keys().filter(is_theirs).count() - self.unopened.iter().filter(is_theirs).count();
        let refuses =
            self.refuses || theirs > MOST_OF_A_SENDER || self.streams.len() - self.unopened.len() > MOST_STREAMS;
        self.with(key, |stream, orders| {
            stream.has_signals |= frame.sequence == UNDERSTOOD;
            stream.signal(if refuses { Signal::Reset } else { Signal::Alive(0) }, orders);
            if !frame.data.is_empty() {
                stream.incoming.prepend(frame.data.to_vec());
            }
        });
        if refuses {
            self.remove(key);
        } else {
            self.unaccepted.push_back(key);
            self.listener.take().into_iter().for_each(Waker::wake);
        }
    }

    /// Something has come for a stream, whose opening may still be on its way.
    fn arrive(&mut self, key: StreamKey, now: Duration, take: impl FnOnce(&mut Stream, &mut VecDeque<Order>)) {
        if matches!(key.peer, Peer::Opener(_)) && !self.streams.contains_key(&key) && !self.has_ended {
            self.insert(key, now);
            self.unopened.push_back(key);
            if self.unopened.len() > MOST_UNOPENED
                && let Some(oldest) = self.unopened.pop_front()
            {
                self.remove(oldest);
            }
        }
        self.with(key, |stream, orders| {
            (stream.touched, stream.heard) = (now, stream.heard + 1);
            take(stream, orders);
        });
    }

    fn make_room(&mut self) {
        while self.unread > MOST_UNREAD
            && let Some((&key, _)) = self.streams.iter().max_by_key(|(_, stream)| stream.incoming.weight())
        {
            self.with(key, |stream, orders| {
                stream.fail(StreamError::Overrun, orders);
                (stream.incoming, stream.over) = (Ordered::default(), Some(StreamError::Overrun));
            });
        }
    }

    fn insert(&mut self, key: StreamKey, now: Duration) {
        if !self.has_ended {
            // From the top: applications count their lanes from the bottom.
            let lane = TransmissionLane::ConnectionId(u64::MAX - self.numbered);
            self.numbered += 1;
            self.lanes.insert(lane, key);
            self.streams.insert(key, Stream::new(key, lane, now));
        }
    }

    fn remove(&mut self, key: StreamKey) {
        if let Some(stream) = self.streams.remove(&key) {
            self.unread -= stream.incoming.weight();
            self.lanes.remove(&stream.lane);
        }
    }

    fn with_lane(&mut self, lane: TransmissionLane, work: impl FnOnce(&mut Stream, &mut VecDeque<Order>)) {
        if let Some(&key) = self.lanes.get(&lane) {
            self.with(key, work);
        }
    }

    /// Works on a stream, and keeps count of what it holds.
    fn with<T>(&mut self, key: StreamKey, work: impl FnOnce(&mut Stream, &mut VecDeque<Order>) -> T) -> Option<T> {
        let stream = self.streams.get_mut(&key)?;
        self.unread -= stream.incoming.weight();
        let result = work(stream, &mut self.orders);
        self.unread += stream.incoming.weight();
        Some(result)
    }
}
