//! The conversation with one network requester, for as long as it answers (3.8).

use std::collections::HashMap;
use std::pin::pin;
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
use super::relay::{Inbound, KEEP_ALIVE, PACKET_BYTES, Peer, Sent, UPLOAD_WINDOW, WINDOW_STEP, carry};
use crate::DebugConfig;
use crate::mixnet::ends::Ends;
use crate::mixnet::engine::Received;
use crate::mixnet::{InputMessage, MixnetClientSender, MixnetMessageSender, Recipient, TransmissionLane};

/// Times that an answer is waited for until the exit is given up.
const SILENCES: u32 = 5;
/// Reply blocks of the first greeting. Published requesters keep ten back.
const FIRST_BLOCKS: u32 = 13;
/// Of other short messages: as many as fit into their one packet.
const FITTING_BLOCKS: u32 = 3;
/// How long a new connection's remaining reply blocks wait for its first data.
const FIRST_DATA_TIMEOUT: Duration = Duration::from_millis(50);
/// Those that a step of the window has used up. They fill twelve packets.
const BLOCKS_PER_STEP: u32 = WINDOW_STEP.div_ceil(1600);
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
    pub(super) ends: Arc<Ends>,
    pub(super) versions: Versions,
    /// `None` for an anonymous client.
    pub(super) return_address: Option<Recipient>,
    pub(super) blocks: Socks5Debug,
    pub(super) config: DebugConfig,
    /// Applications are told that they are connected before the exit has confirmed it.
    pub(super) is_optimistic: bool,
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
    /// The first data is queued.
    has_spoken: Notify,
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

    /// Asks the exit to connect. Nothing of a message is read before its last packet, so the request has only one.
    pub(super) async fn open(self: Arc<Self>, target: String) -> Result<Connection, Failure> {
        let kind = timeout(CONNECT_PATIENCE, self.becomes(|kind| kind != Kind::Unknown)).await;
        let kind = kind.map_err(|_| Failure::TimedOut)?;
        let is_extended = kind == Kind::Ours && self.manners.versions == Versions::CURRENT;
        let entry = Entry {
            inbound: Inbound::new(self.bytes.clone(), KEEP_ALIVE),
            run: watch::Sender::default(),
            waiting_since: Arc::default(),
        };
        let number = rand::random();
        self.connections.lock().insert(number, entry.clone());
        let connection = Connection { session: self.clone(), number, entry, is_extended, has_spoken: Notify::new() };
        self.used.notify_one();

        let return_address = self.manners.return_address.map(|address| Box::new(address.into()));
        let connect = Connect { connection: number, target, return_address, is_extended };
        let turn = timeout(CONNECT_PATIENCE, connection.turn()).await.map_err(|_| Failure::TimedOut)?;
        let blocks = self.manners.blocks.connection_start_surbs.min(FITTING_BLOCKS);
        self.request(Socks5RequestContent::Connect(connect), blocks).await?;
        drop(turn);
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
    /// Silence does not count while this client's own line is down, or its cover loops do not return.
    async fn falls_silent(&self) {
        let (patience, mut silences, mut outage) = (patience(&self.manners.config), 0, 0_u32);
        let line = &self.manners.sender.line;
        let mut mark = line.mark();
        self.greet(FIRST_BLOCKS).await;
        loop {
            if timeout(patience, self.heard.notified()).await.is_ok() {
                (silences, outage) = (0, 0);
            } else if silences == 0 && self.connections.lock().is_empty() && *self.kind.borrow() != Kind::Unknown {
                self.used.notified().await;
            } else if line.is_down() {
                outage = outage.saturating_add(1);
            } else {
                // One such wait may only be a long round trip. After more, the count starts anew.
                silences = if std::mem::take(&mut outage) > 1 { 1 } else { silences + 1 };
                if silences == SILENCES {
                    if self.manners.ends.blames_exit(line, mark) {
                        return;
                    }
                    silences = 1;
                }
                if silences == 1 {
                    mark = line.mark();
                }
                line.request_loop();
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
    /// Returns when the application may be told that it is connected. What it says first leaves meanwhile, as Tor's optimistic
    /// data does. Only an exit of ours confirms connections.
    pub(super) async fn confirmed(&self, socket: &mut TcpStream, sent: &mut Sent) -> Result<(), Failure> {
        if !self.is_extended || self.session.manners.is_optimistic {
            return Ok(());
        }
        let (Entry { inbound, run, .. }, (socket, _)) = (&self.entry, socket.split());
        let (mut run, mut refused) = (run.subscribe(), pin!(timeout(CONNECT_PATIENCE, inbound.refused())));
        let failure = loop {
            tokio::select! {
                biased;
                () = async { drop(run.wait_for(Option::is_some).await) } => return Ok(()),
                refused = &mut refused => break refused.unwrap_or(Failure::TimedOut),
                _ = socket.readable(), if sent.messages == 0 => {}
            }
            if let Err(failure) = sent.next(&socket, self, false).await {
                break failure;
            }
        };
        if !inbound.is_reset() {
            self.send(Segment::Reset { sequence: 0, failure }).await?;
        }
        Err(failure)
    }

    pub(super) async fn carry(&self, socket: TcpStream, sent: Sent) -> Result<(), Failure> {
        let mut carrying = carry(socket, sent, &self.entry.inbound, self, self.is_extended.then_some(UPLOAD_WINDOW));
        tokio::select! {
            carried = &mut carrying => carried,
            () = self.give_remaining_blocks() => carrying.await,
        }
    }

    /// The reply blocks for which the request had no room follow the first data, so that they do not hold it up.
    async fn give_remaining_blocks(&self) {
        let Manners { sender, return_address, blocks, .. } = &self.session.manners;
        if return_address.is_none() && blocks.connection_start_surbs > FITTING_BLOCKS {
            // With some protocols the server speaks first.
            let _ = timeout(FIRST_DATA_TIMEOUT, self.has_spoken.notified()).await;
            for lane in [TransmissionLane::General, self.session.lane()] {
                sender.shared_lane_queue_lengths().wait_below(lane, 1).await;
            }
            self.session.greet(blocks.connection_start_surbs - FITTING_BLOCKS).await;
        }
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
        let is_first = matches!(segment, Segment::Data { sequence: 0, .. });
        self.session.request(Socks5RequestContent::Segment(self.number, segment), blocks).await?;
        if is_first {
            self.has_spoken.notify_one();
        }
        Ok(())
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.session.connections.lock().remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::mpsc;

    use super::*;
    use crate::mixnet::sender::Request;

    /// A session, and what it sends.
    fn session(config: DebugConfig) -> (Arc<Session>, mpsc::Receiver<Request>) {
        let (requests, sent) = mpsc::channel(1);
        let sender = MixnetClientSender {
            requests,
            commands: futures::channel::mpsc::unbounded().0,
            lengths: Default::default(),
            line: Default::default(),
            broken: tokio::sync::broadcast::Sender::new(1).downgrade(),
            streams: Arc::default(),
        };
        let blocks = Socks5Debug::default();
        let manners = Manners {
            sender,
            ends: Arc::default(),
            versions: Versions::CURRENT,
            return_address: None,
            blocks,
            config,
            is_optimistic: false,
        };
        let exit = Recipient::try_from_bytes([1; Recipient::LEN]).expect("these bytes are keys");
        (Session::begin(exit, manners), sent)
    }

    /// The reply blocks in the first messages of a connection, whose application may send data at once.
    async fn first_blocks<const N: usize>(speaks: bool) -> [u32; N] {
        let mut config = DebugConfig::default();
        config.acknowledgements.ack_wait_addition = Duration::from_secs(3600);
        let (session, mut sent) = session(config);
        let mut blocks = async || {
            let Request { message, queued } = sent.recv().await.expect("the session goes on");
            let InputMessage::Anonymous { reply_surbs, .. } = message else { panic!("it is not anonymous") };
            assert!(queued.send(Ok(())).is_ok());
            reply_surbs
        };
        assert_eq!(blocks().await, FIRST_BLOCKS);
        session.turns_out(Kind::Ours);
        tokio::spawn(async move {
            let connection = session.open("example.org:80".to_owned()).await?;
            let first = Segment::Data { sequence: 0, is_last: false, data: vec![1] };
            let speaking = async { if speaks { connection.send(first).await } else { Ok(()) } };
            futures::future::join(connection.give_remaining_blocks(), speaking).await.1
        });
        let mut all = [0; N];
        for message in &mut all {
            *message = blocks().await;
        }
        all
    }

    #[tokio::test(start_paused = true)]
    async fn most_reply_blocks_of_a_connection_follow_its_first_data() {
        assert_eq!(first_blocks(true).await, [3, 3, 17]);
        assert_eq!(first_blocks(false).await, [3, 17]);
    }

    #[tokio::test(start_paused = true)]
    async fn an_exit_is_kept_while_too_few_loops_return() {
        let (session, mut sent) = session(DebugConfig::default());
        for greetings in 0..20 * u64::from(SILENCES) {
            let greeting = sent.recv().await.expect("the session goes on");
            session.manners.sender.line.note_loops([100 * greetings, 20 * greetings]);
            assert!(greeting.queued.send(Ok(())).is_ok() && !session.has_ended());
        }
    }

    /// It waits once after each greeting. These are counted with a short patience, and reckoned with the usual one.
    #[tokio::test]
    async fn a_silent_exit_is_given_up_within_ten_seconds() {
        let mut config = DebugConfig::default();
        config.acknowledgements.ack_wait_addition = Duration::ZERO;
        let (session, mut sent) = session(config);
        let line = session.manners.sender.line.clone();
        let opening = tokio::spawn(session.open("example.org:80".to_owned()));
        let mut greetings = 0;
        while let Some(greeting) = sent.recv().await {
            greetings += 1;
            line.note_loops([greetings.into(); 2]);
            assert!(greeting.queued.send(Ok(())).is_ok() && greetings <= SILENCES);
        }
        assert!(matches!(opening.await, Ok(Err(Failure::Silent))) && greetings == SILENCES);
        // What it has said last may still be on its way when it dies.
        let on_its_way = Duration::from_secs(1);
        assert!(on_its_way + greetings * patience(&DebugConfig::default()) < Duration::from_secs(10));
    }
}
