//! One end of a stream.

use std::collections::VecDeque;
use std::task::{Poll, Waker};
use std::time::Duration;

use nym_packets::{StreamFrame, StreamFrameKind};

use super::ordered::{Ordered, weight};
use super::signal::{Signal, UNDERSTOOD, open_ack, pong};
use super::{Order, Peer, StreamError, StreamKey};
use crate::{InputMessage, TransmissionLane};

/// Weight of what the other end has not read yet, with which writing waits.
const WINDOW: u64 = 1 << 20;
/// Packets that have not left yet, with which writing waits.
const MOST_UNSENT: usize = 256;
/// Bytes of one write.
const LONGEST_FRAME: usize = 32 << 20;
/// For a frame that is known to be missing: longer than its sender goes on repeating it.
const GAP_PATIENCE: Duration = Duration::from_secs(7 * 60);
/// For the other end to confirm that its silence was no loss.
const CONFIRMATION: Duration = Duration::from_secs(30);
/// For the answer and its repetition.
const PROBE_REPLY_BLOCKS: u32 = 2;
/// The least time between two Pongs. Upstream pings once a minute.
const PONG_INTERVAL: Duration = Duration::from_secs(30);

type Orders = VecDeque<Order>;

#[derive(Debug)]
pub(super) struct Stream {
    key: StreamKey,
    pub(super) lane: TransmissionLane,
    /// How many go with each frame of an opener.
    pub(super) reply_blocks: u32,
    /// The other end is known to understand signals.
    pub(super) has_signals: bool,
    answers_probes: bool,
    /// When a Ping may be answered next. `None` without an OpenAck, which is what promises answers.
    next_pong: Option<Duration>,
    /// Messages that have come from the other end.
    pub(super) heard: u64,
    pub(super) incoming: Ordered,
    /// The frame that was missing at the last look, and since when.
    gap: Option<(u64, Duration)>,
    /// Weights: what was read here, how much of that the other end was told, what was written here, and read there.
    read: u64,
    told: u64,
    written: u64,
    read_there: u64,
    frames: u64,
    /// Packets in the lane; `None` while a frame is on its way there.
    unsent: Option<usize>,
    is_shut_down: bool,
    is_closed_there: bool,
    pub(super) over: Option<StreamError>,
    /// Until when that confirmation is waited for.
    doubt: Option<Duration>,
    pub(super) touched: Duration,
    reader: Option<Waker>,
    writer: Option<Waker>,
}

impl Stream {
    pub(super) fn new(key: StreamKey, lane: TransmissionLane, now: Duration) -> Self {
        Self {
            key,
            lane,
            reply_blocks: 0,
            has_signals: false,
            answers_probes: false,
            next_pong: None,
            heard: 0,
            incoming: Ordered::default(),
            gap: None,
            read: 0,
            told: 0,
            written: 0,
            read_there: 0,
            frames: 0,
            unsent: Some(0),
            is_shut_down: false,
            is_closed_there: false,
            over: None,
            doubt: None,
            touched: now,
            reader: None,
            writer: None,
        }
    }

    pub(super) fn open(&mut self, orders: &mut Orders) {
        self.frame(StreamFrameKind::Open, UNDERSTOOD, &[], orders);
    }

    /// Tells a published opener, which hears no signals, that its stream was accepted.
    pub(super) fn accept(&mut self, orders: &mut Orders) {
        if !self.has_signals && self.over.is_none() {
            orders.push_back(Order::Signal(self.message(open_ack(self.key.id), 0, TransmissionLane::General)));
            self.next_pong = Some(Duration::ZERO);
        }
    }

    /// A stream that is over stays silent, because an upstream opener has no other way to find that out.
    pub(super) fn take_ping(&mut self, nonce: u32, now: Duration, orders: &mut Orders) {
        if self.over.is_none() && self.next_pong.is_some_and(|next| now >= next) {
            self.next_pong = Some(now + PONG_INTERVAL);
            self.touched = now;
            // In the stream's own lane it would wait behind data, and its loss would fail the stream.
            orders.push_back(Order::Signal(self.message(pong(self.key.id, nonce), 0, TransmissionLane::General)));
        }
    }

    pub(super) fn take_data(&mut self, sequence: u32, data: &[u8]) {
        if let Some(number) = self.incoming.number(sequence, 32).filter(|_| self.over.is_none()) {
            self.incoming.insert(number, data.to_vec());
            self.wake();
        }
    }

    pub(super) fn take_signal(&mut self, signal: Signal, orders: &mut Orders) {
        if self.over.is_some() && self.doubt.is_none() {
            return;
        }
        self.has_signals = true;
        self.answers_probes |= matches!(signal, Signal::Alive(_));
        if matches!(signal, Signal::Probe(_)) {
            self.signal(Signal::Alive(self.told), orders);
        }
        match signal {
            Signal::Read(weight) | Signal::Probe(weight) | Signal::Alive(weight) => {
                self.read_there = self.read_there.max(weight);
            }
            Signal::End(frames) | Signal::Close(frames) => self.incoming.end_at(frames),
            Signal::Idle(frames) => {
                self.signal(Signal::Idle(self.frames), orders);
                let has_all = self.incoming.arrived() == frames;
                (self.over, self.doubt) = (Some(if has_all { StreamError::Idle } else { StreamError::Lost }), None);
            }
            Signal::Reset => self.over = Some(StreamError::Reset),
        }
        if matches!(signal, Signal::Close(_) | Signal::Reset)
            && !std::mem::replace(&mut self.is_closed_there, true)
            && self.frames > 0
        {
            orders.push_back(Order::DropLane(self.lane));
        }
        self.wake();
    }

    /// The other end forgets a stream that is finished, whatever is still unread here.
    pub(super) fn expects_answers(&self) -> bool {
        let is_finished = self.is_closed_there || (self.is_shut_down && self.incoming.is_complete());
        self.answers_probes && self.over.is_none() && !is_finished
    }

    pub(super) fn probe(&mut self, orders: &mut Orders) {
        if self.expects_answers() {
            let probe = Signal::Probe(self.told).to_bytes(self.key.id);
            orders.push_back(Order::Signal(self.message(probe, PROBE_REPLY_BLOCKS, TransmissionLane::General)));
        }
    }

    pub(super) fn poll_acknowledged(&mut self, waker: &Waker) -> Poll<Result<(), StreamError>> {
        match self.over {
            Some(error) => Poll::Ready(Err(error)),
            None if self.has_signals => Poll::Ready(Ok(())),
            None => wait(&mut self.reader, waker),
        }
    }

    pub(super) fn poll_read(
        &mut self,
        waker: &Waker,
        orders: &mut Orders,
    ) -> Poll<Result<Option<Vec<u8>>, StreamError>> {
        if let Some(frame) = self.incoming.pop() {
            self.read += weight(&frame);
            if self.read - self.told >= WINDOW / 4 && !self.incoming.is_complete() {
                self.told = self.read;
                self.signal(Signal::Read(self.read), orders);
            }
            return Poll::Ready(Ok(Some(frame)));
        }
        Poll::Ready(match self.over {
            _ if self.incoming.is_complete() => Ok(None),
            None => return wait(&mut self.reader, waker),
            Some(StreamError::Idle) if self.doubt.is_some() => return wait(&mut self.reader, waker),
            // These are the only ends that streams of the published SDK have, and its programs take them for no error.
            Some(StreamError::Idle | StreamError::ClientEnded) => {
                self.incoming.gap().map_or(Ok(None), |_| Err(StreamError::Lost))
            }
            Some(error) => Err(error),
        })
    }

    pub(super) fn poll_write(
        &mut self,
        data: &[u8],
        waker: &Waker,
        orders: &mut Orders,
    ) -> Poll<Result<usize, StreamError>> {
        if let Some(error) = self.over.or((self.is_shut_down || self.is_closed_there).then_some(StreamError::Closed)) {
            return Poll::Ready(Err(error));
        }
        let is_window_full = self.has_signals && self.written.saturating_sub(self.read_there) >= WINDOW;
        if is_window_full || self.unsent.is_none_or(|unsent| unsent >= MOST_UNSENT) {
            return wait(&mut self.writer, waker);
        }
        let data = &data[..data.len().min(LONGEST_FRAME)];
        #[allow(clippy::cast_possible_truncation, reason = "numbers on the wire begin anew after the last one")]
        self.frame(StreamFrameKind::Data, self.frames as u32, data, orders);
        self.frames += 1;
        self.written += weight(data);
        Poll::Ready(Ok(data.len()))
    }

    pub(super) fn shut_down(&mut self, orders: &mut Orders) -> Result<(), StreamError> {
        if !std::mem::replace(&mut self.is_shut_down, true) {
            self.signal(Signal::End(self.frames), orders);
        }
        self.over.filter(|error| !matches!(error, StreamError::Idle | StreamError::ClientEnded)).map_or(Ok(()), Err)
    }

    pub(super) fn close(&mut self, orders: &mut Orders) {
        if !(self.is_shut_down && self.incoming.is_complete()) {
            self.signal(Signal::Close(self.frames), orders);
        }
    }

    /// Ends both directions, and tells the other end.
    pub(super) fn fail(&mut self, error: StreamError, orders: &mut Orders) {
        if self.over.is_none() {
            orders.push_back(Order::DropLane(self.lane));
            self.signal(Signal::Reset, orders);
            self.end(error);
        }
    }

    pub(super) fn end(&mut self, error: StreamError) {
        self.over = if self.doubt.take().is_some() { Some(StreamError::Lost) } else { self.over.or(Some(error)) };
        self.wake();
    }

    /// `has_taken` says that the engine has just taken a frame.
    pub(super) fn note_lane(&mut self, unsent: usize, has_taken: bool) {
        if has_taken || self.unsent.is_some() {
            self.unsent = Some(unsent);
            self.writer.take_if(|_| unsent < MOST_UNSENT).into_iter().for_each(Waker::wake);
        }
    }

    pub(super) fn inspect(&mut self, idle: Duration, now: Duration, orders: &mut Orders) {
        self.gap = self.incoming.gap().map(|missing| self.gap.filter(|gap| gap.0 == missing).unwrap_or((missing, now)));
        if self.gap.is_some_and(|(_, since)| now.saturating_sub(since) >= GAP_PATIENCE) {
            self.fail(StreamError::Lost, orders);
        } else if self.doubt.is_some_and(|until| now >= until) {
            self.end(StreamError::Lost);
        } else if self.over.is_none() && now.saturating_sub(self.touched) >= idle {
            self.signal(Signal::Idle(self.frames), orders);
            self.end(StreamError::Idle);
            self.doubt = self.has_signals.then_some(now + CONFIRMATION);
        }
    }

    /// An opener signals before it knows that it is understood: it may be gone by the time that it would hear.
    pub(super) fn signal(&self, signal: Signal, orders: &mut Orders) {
        let is_heard =
            self.has_signals || matches!(self.key.peer, Peer::Listener(_)) && !matches!(signal, Signal::Read(_));
        if is_heard && self.over.is_none() && !self.is_closed_there {
            // An end follows its data; what concerns the other direction must not wait behind it.
            let lane =
                if matches!(signal, Signal::End(_) | Signal::Close(_)) { self.lane } else { TransmissionLane::General };
            orders.push_back(Order::Signal(self.message(signal.to_bytes(self.key.id), 0, lane)));
        }
    }

    fn frame(&mut self, kind: StreamFrameKind, sequence: u32, data: &[u8], orders: &mut Orders) {
        let mut frame = StreamFrame { stream: self.key.id, kind, sequence, data }.to_bytes();
        // The acknowledgement may be lost, and an opener that has read anything has to know that silence is no end.
        if self.frames == 0 && self.has_signals && matches!(self.key.peer, Peer::Opener(_)) {
            frame.splice(..0, Signal::Read(self.told).to_bytes(self.key.id));
        }
        orders.push_back(Order::Frame(self.message(frame, self.reply_blocks, self.lane)));
        self.unsent = None;
    }

    fn message(&self, data: Vec<u8>, reply_blocks: u32, lane: TransmissionLane) -> InputMessage {
        match self.key.peer {
            Peer::Listener(address) => InputMessage::new_anonymous(address, data, reply_blocks, lane, None),
            Peer::Opener(tag) => InputMessage::new_reply(tag, data, lane, None),
        }
    }

    fn wake(&mut self) {
        [self.reader.take(), self.writer.take()].into_iter().flatten().for_each(Waker::wake);
    }
}

fn wait<T>(place: &mut Option<Waker>, waker: &Waker) -> Poll<T> {
    *place = Some(waker.clone());
    Poll::Pending
}
