//! Sending packets: one connection for each next hop (2.3), encrypted if it announces a key (2.2).

use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use nym_io::backoff::Backoff;
use nym_io::net::TcpStream;
use nym_node_links::{LinkError, LinkKey, Sealer, dial};
use nym_packets::{Frame, FrameVersion, KeyRotation, OutgoingPacket, SecretKey};
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::runtime::Handle;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::mpsc::{self};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use crate::DropReason;
use crate::counters::{Counters, add};
use crate::mixing::next_hops::NextHops;

/// Packets that wait for one next hop.
const QUEUE: usize = 2000;
/// Their bytes, as many as packets of the usual size have. Large ones shall not take 14 times that.
const QUEUED_BYTES: usize = QUEUE * 2417;
/// Next hops at a time.
const MOST_NEXT_HOPS: usize = 4096;
/// Packets that are written at once.
const BATCH: usize = 64;
const CONNECT_PATIENCE: Duration = Duration::from_millis(1500);
/// For a batch. A next hop that takes longer is as good as gone.
const WRITE_PATIENCE: Duration = Duration::from_secs(10);
/// A connection without packets ends after it.
const IDLE: Duration = Duration::from_secs(300);
/// Between attempts to connect; doubled with every failure.
const FIRST_REST: Duration = Duration::from_millis(250);
const LONGEST_REST: Duration = Duration::from_secs(30);
/// How long packets wait for a next hop that has closed its connection, so that a restart loses none,
const RESTART_PATIENCE: Duration = Duration::from_secs(5);
/// and the time between two attempts meanwhile.
const RESTART_REST: Duration = Duration::from_millis(100);

type Bytes = Vec<u8>;

/// A packet on its way to the next hop.
#[derive(Debug)]
pub struct Outgoing {
    /// The packet and where to.
    pub next: OutgoingPacket,
    /// The rotation that it was made for.
    pub rotation: KeyRotation,
}

/// How full the queue of a link is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Load {
    Light,
    /// By more than half: whoever can wait should.
    Congested,
}

/// The connections to other nodes. When it is dropped, they end.
pub(crate) struct Egress {
    links: Mutex<Links>,
    context: Arc<Context>,
    /// Packets also come from a thread outside.
    runtime: Handle,
}

/// What all links need.
struct Context {
    /// To call with; without one all links are plain TCP.
    key: Option<SecretKey>,
    next_hops: Arc<NextHops>,
    counters: Arc<Counters>,
}

#[derive(Default)]
struct Links {
    queues: HashMap<SocketAddr, mpsc::Sender<Bytes>>,
    tasks: JoinSet<SocketAddr>,
}

impl Egress {
    /// With a `key`, links to nodes that announce one are encrypted.
    pub(crate) fn new(key: Option<SecretKey>, next_hops: Arc<NextHops>, counters: Arc<Counters>) -> Self {
        let context = Arc::new(Context { key, next_hops, counters });
        Self { links: Mutex::default(), context, runtime: Handle::current() }
    }

    /// Puts each packet into the queue of its next hop, or drops it if there is no room. Tells of the fullest queue.
    pub(crate) fn send(&self, packets: impl IntoIterator<Item = Outgoing>) -> Load {
        let mut load = Load::Light;
        let mut links = self.links.lock();
        links.forget_ended();
        for Outgoing { next, rotation } in packets {
            let frame = Frame { rotation, packet: &next.packet }.to_bytes(FrameVersion::default());
            let sent = frame
                .map_err(|_| DropReason::Malformed)
                .and_then(|frame| links.send(next.next_hop.socket_addr(), frame, self));
            load = load.max(sent.unwrap_or_else(|reason| {
                self.context.counters.drop_packets(reason, 1);
                Load::Congested
            }));
        }
        load
    }

    /// The numbers of queued packets and of links.
    pub(crate) fn levels(&self) -> (usize, usize) {
        let mut links = self.links.lock();
        links.forget_ended();
        (links.queues.values().map(|queue| queue.max_capacity() - queue.capacity()).sum(), links.queues.len())
    }

    /// Writes what is queued and closes all connections.
    pub(crate) async fn close(&self) {
        let Links { queues, mut tasks } = std::mem::take(&mut *self.links.lock());
        drop(queues);
        while tasks.join_next().await.is_some() {}
    }
}

impl Links {
    fn send(&mut self, address: SocketAddr, frame: Bytes, egress: &Egress) -> Result<Load, DropReason> {
        let len = frame.len();
        // Bytes in a queue if all packets are like this one. A small one takes the place of a usual one.
        let taken = |queue: &mpsc::Sender<Bytes>| (QUEUE - queue.capacity()) * len.max(QUEUED_BYTES / QUEUE);
        let frame = match self.queues.get(&address) {
            None if self.queues.len() >= MOST_NEXT_HOPS => return Err(DropReason::Unreachable),
            None => frame,
            Some(queue) if taken(queue) > QUEUED_BYTES => {
                return Err(DropReason::QueueFull);
            }
            Some(queue) => match queue.try_send(frame) {
                Ok(()) if taken(queue) > QUEUED_BYTES / 2 => return Ok(Load::Congested),
                Ok(()) => return Ok(Load::Light),
                Err(TrySendError::Full(_)) => return Err(DropReason::QueueFull),
                // The link has just ended for want of packets.
                Err(TrySendError::Closed(frame)) => frame,
            },
        };
        self.open(address, egress).try_send(frame).map(|()| Load::Light).map_err(|_| DropReason::QueueFull)
    }

    fn open(&mut self, address: SocketAddr, egress: &Egress) -> &mpsc::Sender<Bytes> {
        let (sender, queue) = mpsc::channel(QUEUE);
        let link = Link { address, queue, context: egress.context.clone() };
        let serving = async move {
            link.serve().await;
            address
        };
        self.tasks.spawn_on(serving, &egress.runtime);
        self.queues.entry(address).insert_entry(sender).into_mut()
    }

    fn forget_ended(&mut self) {
        while let Some(ended) = self.tasks.try_join_next() {
            if let Ok(address) = ended
                && self.queues.get(&address).is_some_and(mpsc::Sender::is_closed)
            {
                self.queues.remove(&address);
            }
        }
    }
}

/// The way to one next hop.
struct Link {
    address: SocketAddr,
    queue: mpsc::Receiver<Bytes>,
    context: Arc<Context>,
}

/// An open connection.
struct Connection {
    stream: TcpStream,
    /// The key of whoever answers there, and what encrypts for it.
    encryption: Option<(LinkKey, Sealer)>,
}

impl Link {
    /// Sends what comes, on as many connections as it takes, until nothing comes any more.
    async fn serve(mut self) {
        let (mut backoff, mut retry_at, mut failures) = (Backoff::new(FIRST_REST, LONGEST_REST), Instant::now(), 0);
        let mut expected_until = Instant::now();
        let mut batch = Vec::new();
        while !batch.is_empty() || self.next(&mut batch, 1).await {
            // What comes too late helps nobody: its sender has sent it once more.
            if Instant::now() < retry_at {
                self.give_up(&mut batch);
                continue;
            }
            let mut connected = self.connect(failures).await;
            while connected.is_err() && Instant::now() < expected_until && !self.queue.is_closed() {
                tokio::time::sleep(RESTART_REST).await;
                connected = self.connect(failures).await;
            }
            match connected {
                Ok(connection) => {
                    backoff.reset();
                    if let Err(error) = self.write(connection, &mut batch).await {
                        tracing::debug!(address = %self.address, %error, "a connection to another node ended");
                        self.give_up(&mut batch);
                    }
                    expected_until = Instant::now() + RESTART_PATIENCE;
                }
                Err(error) => {
                    tracing::debug!(address = %self.address, %error, "another node does not answer");
                    self.give_up(&mut batch);
                    failures += 1;
                    retry_at = Instant::now() + backoff.fail();
                }
            }
        }
    }

    /// Takes up to `most` packets; false if the link has been idle for long or nobody can send any more.
    async fn next(&mut self, batch: &mut Vec<Bytes>, most: usize) -> bool {
        matches!(timeout(IDLE, self.queue.recv_many(batch, most)).await, Ok(1..))
    }

    fn give_up(&self, batch: &mut Vec<Bytes>) {
        self.context.counters.drop_packets(DropReason::Unreachable, batch.len());
        batch.clear();
    }

    /// Where several nodes claim to answer, each failure is followed by the next one's turn. A node that announces a key is
    /// never sent anything without encryption, nor is one that has left the list while packets waited for it (but in a local
    /// network any private address will do).
    async fn connect(&self, failures: usize) -> Result<Connection, LinkError> {
        let keys = self.context.next_hops.link_keys(self.address);
        let keys = keys.ok_or(LinkError::Unexpected("it is not listed any more"))?;
        let mut stream =
            timeout(CONNECT_PATIENCE, TcpStream::connect(self.address)).await.map_err(io::Error::from)??;
        stream.set_nodelay(true)?;
        let encryption = match &self.context.key {
            Some(own) if !keys.is_empty() => {
                let peer = keys[failures % keys.len()];
                Some((peer, dial(&mut stream, own, &peer).await?))
            }
            _ => None,
        };
        Ok(Connection { stream, encryption })
    }

    /// Whether the node is still listed, and announces what the connection was made with.
    fn is_current(&self, encryption: Option<&(LinkKey, Sealer)>) -> bool {
        let Some(keys) = self.context.next_hops.link_keys(self.address) else { return false };
        match encryption {
            Some((peer, _)) => keys.contains(peer),
            None => keys.is_empty() || self.context.key.is_none(),
        }
    }

    /// Writes packets until the other side closes or has another key, or nothing comes for long. What is not written stays in
    /// `batch`: another key is only noticed when there are packets, and they belong on the next connection.
    async fn write(&mut self, connection: Connection, batch: &mut Vec<Bytes>) -> Result<(), LinkError> {
        let Connection { mut stream, mut encryption } = connection;
        let (mut reader, mut writer) = stream.split();
        let mut nothing = [0];
        // The other side never writes: whatever is read is the end.
        let mut closed = pin!(reader.read(&mut nothing));
        let mut bytes = Vec::new();
        while self.is_current(encryption.as_ref()) {
            bytes.clear();
            match &mut encryption {
                Some((_, sealer)) => sealer.seal(&batch.concat(), &mut bytes)?,
                None => batch.iter().for_each(|frame| bytes.extend_from_slice(frame)),
            }
            timeout(WRITE_PATIENCE, writer.write_all(&bytes)).await.map_err(io::Error::from)??;
            add(&self.context.counters.sent, batch.len());
            batch.clear();
            tokio::select! {
                biased;
                _ = &mut closed => break,
                has_more = self.next(batch, BATCH) => if !has_more {
                    break;
                },
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use nym_api_requests::directory::NoiseKey;
    use nym_io::net::TcpListener;
    use nym_node_links::answer;
    use rand::rngs::OsRng;

    use super::*;

    fn plain(counters: &Arc<Counters>) -> Egress {
        Egress::new(None, Arc::new(NextHops::new(true)), counters.clone())
    }

    fn outgoing(address: SocketAddr, byte: u8) -> Outgoing {
        let next = OutgoingPacket { next_hop: address.into(), packet: vec![byte; 386] };
        Outgoing { next, rotation: KeyRotation::Odd }
    }

    async fn packet(stream: &mut TcpStream) -> u8 {
        let mut frame = [0; 390];
        stream.read_exact(&mut frame).await.unwrap();
        assert_eq!(frame[..4], [8, 2, 0, 1]);
        frame[4]
    }

    #[tokio::test]
    async fn packets_find_a_next_hop_that_has_hung_up() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let egress = plain(&Arc::default());
        egress.send([outgoing(address, 1)]);
        egress.send([outgoing(address, 2)]);
        let (mut stream, _) = listener.accept().await.unwrap();
        assert_eq!([packet(&mut stream).await, packet(&mut stream).await], [1, 2]);
        drop(stream);
        // The packet that meets the end of a connection is lost; one of the next opens another.
        let next = async {
            loop {
                egress.send([outgoing(address, 3)]);
                tokio::task::yield_now().await;
            }
        };
        tokio::select! {
            accepted = listener.accept() => assert_eq!(packet(&mut accepted.unwrap().0).await, 3),
            () = next => {}
        }
    }

    #[tokio::test]
    async fn no_packet_is_lost_when_a_next_hop_announces_a_key_and_then_another() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let (next_hops, counters) = (Arc::new(NextHops::new(true)), Arc::<Counters>::default());
        let egress = Egress::new(Some(SecretKey::generate(&mut OsRng)), next_hops.clone(), counters.clone());
        egress.send([outgoing(address, 1)]);
        let (mut stream, _) = listener.accept().await.unwrap();
        assert_eq!(packet(&mut stream).await, 1);
        for byte in [2, 3] {
            let key = SecretKey::generate(&mut OsRng);
            let announced = NoiseKey { supported_version: 1, x25519_pubkey: key.public_key().to_bytes() };
            next_hops.replace_agents(&[(address, announced)]);
            egress.send([outgoing(address, byte)]);
            assert_eq!(stream.read(&mut [0]).await.unwrap(), 0, "the old connection carries nothing more");
            assert_eq!(counters.dropped(DropReason::Unreachable), 0);

            (stream, _) = listener.accept().await.unwrap();
            let (mut opener, _) = answer(&mut stream, &key).await.unwrap();
            let (mut sealed, mut frame) = (Vec::new(), Vec::new());
            while frame.is_empty() {
                assert_ne!(stream.read_buf(&mut sealed).await.unwrap(), 0);
                opener.open(&sealed, &mut frame).unwrap();
            }
            assert_eq!(frame[4], byte);
        }
    }

    #[tokio::test]
    async fn a_next_hop_that_has_left_the_list_gets_nothing_in_plain() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (address, counters) = (listener.local_addr().unwrap(), Arc::<Counters>::default());
        let egress =
            Egress::new(Some(SecretKey::generate(&mut OsRng)), Arc::new(NextHops::new(false)), counters.clone());
        egress.send([outgoing(address, 1)]);
        egress.close().await;
        assert_eq!((counters.sent(), counters.dropped(DropReason::Unreachable)), (0, 1));
    }

    #[tokio::test]
    async fn the_connection_to_a_next_hop_ends_when_it_has_left_the_list() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (address, next_hops) = (listener.local_addr().unwrap(), Arc::new(NextHops::new(false)));
        next_hops.replace([address].into_iter());
        let egress = Egress::new(None, next_hops.clone(), Arc::default());
        egress.send([outgoing(address, 1)]);
        let (mut stream, _) = listener.accept().await.unwrap();
        assert_eq!(packet(&mut stream).await, 1);
        next_hops.replace([].into_iter());
        egress.send([outgoing(address, 2)]);
        assert_eq!(stream.read(&mut [0]).await.unwrap(), 0);
    }

    #[tokio::test]
    async fn an_unreachable_next_hop_costs_its_packets_only() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        drop(listener);
        let counters = Arc::<Counters>::default();
        let egress = plain(&counters);
        egress.send([outgoing(address, 1)]);
        while counters.dropped(DropReason::Unreachable) == 0 {
            tokio::task::yield_now().await;
        }
        assert_eq!(counters.sent(), 0);
    }
}
