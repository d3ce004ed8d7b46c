//! The conversation with one network requester, for as long as it answers (3.8).

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use nym_io::net::TcpStream;
use nym_service_providers_common::interface::{ControlResponse, Response, ResponseContent};
use nym_service_providers_common::socks5::{
    Connect, Failure, Greeting, Segment, Socks5Request, Socks5RequestContent, Socks5ResponseContent, Versions,
};
use parking_lot::Mutex;
use tokio::sync::{MutexGuard, Notify, watch};
use tokio::time::{Instant, timeout};

use super::Socks5Debug;
use super::relay::{Inbound, KEEP_ALIVE, PACKET_BYTES, Peer, UPLOAD_WINDOW, WINDOW_STEP, carry};
use crate::DebugConfig;
use crate::mixnet::engine::Received;
use crate::mixnet::{InputMessage, MixnetClientSender, MixnetMessageSender, Recipient, TransmissionLane};

/// Times that an answer is waited for until the exit is given up.
const SILENCES: u32 = 5;
/// Reply blocks of the first greeting. Published requesters keep ten back.
const FIRST_BLOCKS: u32 = 13;
/// Of other short messages: as many as fit into their one packet.
const FITTING_BLOCKS: u32 = 3;
/// Those that a step of the window has used up.
const BLOCKS_PER_STEP: u32 = WINDOW_STEP / 1560;
/// Bytes of a reply block, and of the headers around data.
const BLOCK_BYTES: usize = nym_packets::KeyedReplyBlock::USUAL_LEN;
const HEADER_BYTES: usize = 44;
/// Packets of a message with data, and those that wait before it is made.
const PACKETS: usize = 16;
const MOST_UNACKNOWLEDGED: usize = 512;
/// Bytes that applications have not read. Then the connection with the most is reset: published requesters cannot be slowed.
const MOST_BYTES: usize = 128 << 20;
/// For the confirmation of a connection. The exit itself gives up after 30 s.
const CONNECT_PATIENCE: Duration = Duration::from_secs(60);
/// Silence of a server after its application has ended, with which a connection gives up its place in a full proxy.
const DISPENSABLE: Duration = Duration::from_secs(10);

/// How a client speaks to any exit.
#[derive(Clone)]
pub(super) struct Manners {
    pub(super) sender: MixnetClientSender,
    pub(super) versions: Versions,
    /// `None` for an anonymous client.
    pub(super) return_address: Option<Recipient>,
    pub(super) blocks: Socks5Debug,
    pub(super) config: DebugConfig,
}

/// An exit, and the connections through it.
pub(super) struct Session {
    pub(super) exit: Recipient,
    manners: Manners,
    /// Of the greetings, and of the one lane of all connections.
    number: u64,
    kind: watch::Sender<Kind>,
    connections: Mutex<HashMap<u64, Entry>>,
    bytes: Arc<AtomicUsize>,
    turn: tokio::sync::Mutex<()>,
    heard: Notify,
    used: Notify,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Unknown,
    Published,
    Ours,
    Gone,
}

#[derive(Clone)]
struct Entry {
    inbound: Inbound,
    /// The exit's run that has confirmed it.
    run: watch::Sender<Option<u64>>,
    /// Once the application has ended its direction: when that was, or when its answer has last got on since.
    waiting_since: Arc<Mutex<Option<Instant>>>,
}

/// A connection that the exit was asked for.
pub(super) struct Connection {
    session: Arc<Session>,
    number: u64,
    entry: Entry,
    is_extended: bool,
}

impl Session {
    /// Greets an exit, and watches it until [`Self::end`].
    pub(super) fn begin(exit: Recipient, manners: Manners) -> Arc<Self> {
        let session = Arc::new(Self {
            exit,
            manners,
            number: rand::random(),
            kind: watch::Sender::new(Kind::Unknown),
            connections: Mutex::default(),
            bytes: Arc::default(),
            turn: tokio::sync::Mutex::default(),
            heard: Notify::new(),
            used: Notify::new(),
        });
        let watched = session.clone();
        tokio::spawn(async move {
            tokio::select! {
                _ = watched.becomes(|kind| kind == Kind::Gone) => {}
                () = watched.falls_silent() => {
                    tracing::warn!(%exit, "the exit does not answer: its connections are reset");
                    watched.end();
                }
            }
        });
        session
    }

    pub(super) fn end(&self) {
        self.kind.send_replace(Kind::Gone);
        self.reset_all(Failure::Silent);
        self.manners.sender.drop_lane(self.lane());
    }

    pub(super) fn reset_all(&self, failure: Failure) {
        self.connections.lock().values().for_each(|entry| entry.inbound.fail(failure));
    }

    /// An application that has left looks like one that waits for its answer, until the server says something. A web page that
    /// gives up requests to a mute server of its own would so take all places.
    pub(super) fn make_room(&self) {
        for entry in self.connections.lock().values().filter(|entry| entry.inbound.bytes() == 0) {
            if entry.waiting_since.lock().is_some_and(|since| since.elapsed() >= DISPENSABLE) {
                entry.inbound.fail(Failure::Reset);
            }
        }
    }

    pub(super) fn has_ended(&self) -> bool {
        *self.kind.borrow() == Kind::Gone
    }

    /// Has the exit connect. Only one of ours says whether it could.
    pub(super) async fn open(self: Arc<Self>, target: String) -> Result<Connection, Failure> {
        let kind = timeout(CONNECT_PATIENCE, self.becomes(|kind| kind != Kind::Unknown)).await;
        let kind = kind.map_err(|_| Failure::TimedOut)?;
        let is_extended = kind == Kind::Ours && self.manners.versions == Versions::CURRENT;
        let entry = Entry {
            inbound: Inbound::new(self.bytes.clone(), KEEP_ALIVE),
            run: watch::Sender::default(),
            waiting_since: Arc::default(),
        };
        let connection =
            Connection { session: self.clone(), number: rand::random(), entry: entry.clone(), is_extended };
        self.connections.lock().insert(connection.number, entry.clone());
        self.used.notify_one();

        let return_address = self.manners.return_address.map(|address| Box::new(address.into()));
        let connect = Connect { connection: connection.number, target, return_address, is_extended };
        let turn = timeout(CONNECT_PATIENCE, connection.turn()).await.map_err(|_| Failure::TimedOut)?;
        self.request(Socks5RequestContent::Connect(connect), self.manners.blocks.connection_start_surbs).await?;
        drop(turn);
        if is_extended {
            let mut run = entry.run.subscribe();
            tokio::select! {
                biased;
                () = async { drop(run.wait_for(Option::is_some).await) } => {}
                refused = timeout(CONNECT_PATIENCE, entry.inbound.refused()) => {
                    let failure = refused.unwrap_or(Failure::TimedOut);
                    if !entry.inbound.is_reset() {
                        connection.send(Segment::Reset { sequence: 0, failure }).await?;
                    }
                    return Err(failure);
                }
            }
        }
        Ok(connection)
    }

    /// An anonymous client takes only what comes by the exit's reply blocks: a reaction to anything else would confirm a guess
    /// of its address.
    pub(super) fn receive(&self, received: &Received) {
        let mut is_of_exit = received.answered_by == Some(self.exit);
        if !is_of_exit && self.manners.return_address.is_none() {
            return;
        }
        match Response::<Socks5Request>::try_from_bytes(&received.message.message).map(|response| response.content) {
            Ok(ResponseContent::ProviderData(response)) => is_of_exit |= self.take(response.content).is_some(),
            Ok(ResponseContent::Control(ControlResponse::Health)) if is_of_exit => self.turns_out(Kind::Published),
            _ => {}
        }
        if is_of_exit && *self.kind.borrow() != Kind::Unknown {
            self.heard.notify_one();
        }
    }

    /// `None` unless it has a number that only the exit was told.
    fn take(&self, content: Socks5ResponseContent) -> Option<()> {
        let connections = self.connections.lock();
        match content {
            Socks5ResponseContent::Segment(number, segment) => {
                let entry = connections.get(&number)?;
                if matches!(&segment, Segment::Data { data, .. } if !data.is_empty()) {
                    entry.note_progress();
                }
                entry.inbound.take(segment);
                if self.bytes.load(Ordering::Relaxed) > MOST_BYTES {
                    connections.values().max_by_key(|entry| entry.inbound.bytes())?.inbound.fail(Failure::Overloaded);
                }
            }
            Socks5ResponseContent::ConnectionError(number, reason) => {
                connections.get(&number)?.inbound.fail(Failure::Reset);
                tracing::debug!(?reason, "the exit aborted a connection");
            }
            Socks5ResponseContent::Confirmed { number, run } => {
                if number == self.number {
                    self.turns_out(Kind::Ours);
                } else {
                    connections.get(&number)?.run.send_replace(Some(run));
                }
                let forgotten = connections.values().filter(|entry| entry.run.borrow().is_some_and(|its| its != run));
                forgotten.for_each(|entry| entry.inbound.fail(Failure::Reset));
            }
            Socks5ResponseContent::Query(_) => return None,
        }
        Some(())
    }

    fn turns_out(&self, new: Kind) {
        self.kind.send_modify(|kind| *kind = if *kind == Kind::Gone { Kind::Gone } else { new });
    }

    async fn becomes(&self, is_wanted: impl Fn(Kind) -> bool) -> Kind {
        self.kind.subscribe().wait_for(|kind| is_wanted(*kind)).await.map_or(Kind::Gone, |kind| *kind)
    }

    /// Acks come from its gateway, and a quiet server is no dead exit: so it is greeted whenever it is needed and says nothing.
    /// Silence does not count while this client's own line is down.
    async fn falls_silent(&self) {
        let (patience, mut silences, mut outage) = (patience(&self.manners.config), 0, 0_u32);
        self.greet(FIRST_BLOCKS).await;
        loop {
            if timeout(patience, self.heard.notified()).await.is_ok() {
                (silences, outage) = (0, 0);
            } else if silences == 0 && self.connections.lock().is_empty() && *self.kind.borrow() != Kind::Unknown {
                self.used.notified().await;
            } else if self.manners.sender.line.is_down() {
                outage = outage.saturating_add(1);
            } else {
                // One such wait may only be a long round trip. After more, the count starts anew.
                silences = if std::mem::take(&mut outage) > 1 { 1 } else { silences + 1 };
                if silences == SILENCES {
                    return;
                }
                self.greet(FITTING_BLOCKS).await;
            }
        }
    }

    async fn greet(&self, blocks: u32) {
        let greeting = Greeting(self.number).into_bytes();
        let message = InputMessage::new_anonymous(self.exit, greeting, blocks, TransmissionLane::General, None);
        if let Err(error) = self.manners.sender.send(message.with_max_retransmissions(0)).await {
            tracing::warn!(%error, "cannot send the initial request to the exit");
            self.end();
        }
    }

    async fn request(&self, content: Socks5RequestContent, blocks: u32) -> Result<(), Failure> {
        if self.has_ended() {
            return Err(Failure::Silent);
        }
        let data = self.manners.versions.request(content);
        let message = match self.manners.return_address {
            None => InputMessage::new_anonymous(self.exit, data, blocks, self.lane(), None),
            Some(_) => InputMessage::new_regular(self.exit, data, self.lane(), None),
        };
        self.manners.sender.send(message).await.map_err(|error| {
            tracing::warn!(%error, "cannot send to the exit");
            self.end();
            Failure::Silent
        })
    }

    fn lane(&self) -> TransmissionLane {
        TransmissionLane::ConnectionId(self.number)
    }
}

/// How long an answer of the exit is waited for.
fn patience(DebugConfig { traffic, acknowledgements, .. }: &DebugConfig) -> Duration {
    acknowledgements.ack_wait_addition + 4 * (traffic.average_packet_delay + traffic.message_sending_average_delay)
}

impl Entry {
    fn note_progress(&self) {
        if let Some(since) = &mut *self.waiting_since.lock() {
            *since = Instant::now();
        }
    }
}

impl Connection {
    pub(super) async fn carry(&self, socket: TcpStream) -> Result<(), Failure> {
        carry(socket, &self.entry.inbound, self, self.is_extended.then_some(UPLOAD_WINDOW)).await
    }
}

#[async_trait]
impl Peer for Connection {
    async fn turn<'a>(&'a self) -> (MutexGuard<'a, ()>, usize) {
        let (manners, lane, turn) = (&self.session.manners, self.session.lane(), self.session.turn.lock().await);
        let lanes = manners.sender.shared_lane_queue_lengths();
        lanes.wait_below(lane, PACKETS).await;
        lanes.wait_unacknowledged_below(lane, MOST_UNACKNOWLEDGED).await;
        let blocks = manners.return_address.map_or(manners.blocks.per_request_surbs as usize, |_| 0);
        (turn, PACKETS * PACKET_BYTES - (HEADER_BYTES + blocks * BLOCK_BYTES) % PACKET_BYTES)
    }

    async fn send(&self, segment: Segment) -> Result<(), Failure> {
        match segment {
            Segment::Data { is_last: true, .. } => *self.entry.waiting_since.lock() = Some(Instant::now()),
            // Until now the server may have been held up by a slow reader.
            Segment::Window(_) => self.entry.note_progress(),
            _ => {}
        }
        let Manners { blocks, config, .. } = &self.session.manners;
        let blocks = match segment {
            Segment::Data { .. } => blocks.per_request_surbs,
            // With a schedule the exit asks for more than can leave. Without one, its asking would be all that takes time.
            Segment::Window(_) if config.traffic.disable_main_poisson_packet_distribution => BLOCKS_PER_STEP,
            Segment::Window(_) | Segment::Reset { .. } => FITTING_BLOCKS,
        };
        self.session.request(Socks5RequestContent::Segment(self.number, segment), blocks).await
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.session.connections.lock().remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// It waits once after each greeting. These are counted with a short patience, and reckoned with the usual one.
    #[tokio::test]
    async fn a_silent_exit_is_given_up_within_ten_seconds() {
        let (requests, mut sent) = tokio::sync::mpsc::channel(1);
        let sender = MixnetClientSender {
            requests,
            commands: futures::channel::mpsc::unbounded().0,
            lengths: Default::default(),
            line: Default::default(),
            broken: tokio::sync::broadcast::Sender::new(1).downgrade(),
            streams: Arc::default(),
        };
        let mut config = DebugConfig::default();
        config.acknowledgements.ack_wait_addition = Duration::ZERO;
        let blocks = Socks5Debug::default();
        let manners = Manners { sender, versions: Versions::CURRENT, return_address: None, blocks, config };
        let exit = Recipient::try_from_bytes([1; Recipient::LEN]).expect("these bytes are keys");
        let opening = tokio::spawn(Session::begin(exit, manners).open("example.org:80".to_owned()));
        let mut greetings = 0;
        while let Some(greeting) = sent.recv().await {
            greetings += 1;
            assert!(greeting.queued.send(Ok(())).is_ok() && greetings <= SILENCES);
        }
        assert!(matches!(opening.await, Ok(Err(Failure::Silent))) && greetings == SILENCES);
        // What it has said last may still be on its way when it dies.
        let on_its_way = Duration::from_secs(1);
        assert!(on_its_way + greetings * patience(&DebugConfig::default()) < Duration::from_secs(10));
    }
}
