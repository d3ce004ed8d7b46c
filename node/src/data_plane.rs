//! Carries packets between connections, the router that decides about them, and the queue that keeps them.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use nym_packets::ForwardRequest;
use tokio::sync::{Mutex, mpsc};

use crate::NodeError;
use crate::counters::{Counters, DropReason, add};
use crate::gateway::acks::Arrival;
use crate::mixing::delay::Delays;
use crate::mixing::egress::{Egress, Load, Outgoing};
use crate::mixing::processor::{Processor, Received};
use crate::packet_keys::PacketKeys;
use crate::router::{Departure, Router};

/// Packets that are delayed at a time: 150 MiB of the usual size.
const MOST_DELAYED: usize = 1 << 16;
/// Packets that wait to be unwrapped, of listed nodes and of others. Then their connections are not read.
const TO_UNWRAP: usize = 1024;
/// Packets that are unwrapped together: more cost hardly less each.
const BATCH: usize = 32;
/// Between two looks whether all packets have left a node that stops.
const DRAIN_LOOK: Duration = Duration::from_millis(5);

/// Everything that handles packets.
pub(crate) struct DataPlane {
    processor: Processor,
    router: Router,
    egress: Arc<Egress>,
    delays: Delays<Outgoing>,
    from_nodes: mpsc::Sender<Arrived>,
    from_strangers: mpsc::Sender<Arrived>,
    /// The other ends, in this order.
    wrapped: Mutex<[mpsc::Receiver<Arrived>; 2]>,
    /// Where acks wait until their messages are safe. A gateway without a file has nothing to wait for.
    arrivals: Option<mpsc::Sender<Arrival>>,
    /// Packets that have come and have not reached `delays` or `egress` yet.
    in_progress: AtomicUsize,
}

type Arrived = (Received, Instant);

impl DataPlane {
    /// Packets of other nodes wait until [`Self::work`] runs.
    ///
    /// # Errors
    /// [`NodeError::Thread`].
    pub(crate) fn new(
        packet_keys: Arc<PacketKeys>,
        router: Router,
        egress: Egress,
        arrivals: Option<mpsc::Sender<Arrival>>,
    ) -> Result<Self, NodeError> {
        let egress = Arc::new(egress);
        let sending = egress.clone();
        let delays = Delays::start(MOST_DELAYED, move |due| {
            sending.send(due);
        })
        .map_err(NodeError::Thread)?;
        let (from_nodes, nodes) = mpsc::channel(TO_UNWRAP);
        let (from_strangers, strangers) = mpsc::channel(TO_UNWRAP);
        let processor = Processor::new(packet_keys);
        let wrapped = Mutex::new([nodes, strangers]);
        Ok(Self {
            processor,
            router,
            egress,
            delays,
            from_nodes,
            from_strangers,
            wrapped,
            arrivals,
            in_progress: AtomicUsize::new(0),
        })
    }

    /// Takes packets that somebody has sent, once there is room. Their delays count from `arrived`. Those of listed nodes
    /// come first, so that nobody else can keep the node busy.
    pub(crate) async fn receive(&self, received: Vec<Received>, arrived: Instant, is_from_node: bool) {
        let queue = if is_from_node { &self.from_nodes } else { &self.from_strangers };
        if let Ok(places) = queue.reserve_many(received.len()).await {
            self.in_progress.fetch_add(received.len(), Ordering::SeqCst);
            places.zip(received).for_each(|(place, received)| place.send((received, arrived)));
        }
    }

    /// Returns when the thread that sends delayed packets has ended.
    pub(crate) async fn watch_delays(self: Arc<Self>) {
        self.delays.watch_thread().await;
    }

    /// Unwraps packets for ever, all together that wait. Run it once for each core.
    pub(crate) async fn work(self: Arc<Self>) {
        loop {
            let batch = self.wait_for_packets().await;
            self.unwrap(batch.into_iter().unzip());
            // Connections have their turn.
            tokio::task::yield_now().await;
        }
    }

    async fn wait_for_packets(&self) -> Vec<Arrived> {
        let [nodes, strangers] = &mut *self.wrapped.lock().await;
        let first = tokio::select! {
            biased;
            first = nodes.recv() => first,
            first = strangers.recv() => first,
        };
        let more = std::iter::from_fn(|| nodes.try_recv().or_else(|_| strangers.try_recv()).ok());
        first.into_iter().chain(more).take(BATCH).collect()
    }

    fn unwrap(&self, (received, arrived): (Vec<Received>, Vec<Instant>)) {
        let count = received.len();
        if count == BATCH {
            self.delays.note_backlog();
        }
        let rotations: Vec<_> = received.iter().map(|received| received.rotation).collect();
        let found = self.processor.process(received, |wish| self.router.is_for_agent(wish));
        let found = found.into_iter().zip(rotations).zip(arrived);
        let (mut now, mut later) = (Vec::new(), Vec::new());
        for ((found, rotation), arrived) in found {
            match self.router.receive(found, rotation, arrived) {
                Some(Departure::Now(packet)) => now.push(packet),
                Some(Departure::At(due, packet)) => later.push((due, packet)),
                Some(Departure::WhenSafe(arrival)) => now.extend(self.hold(arrival)),
                None => {}
            }
        }
        if !now.is_empty() {
            add(&self.counters().acks, now.len());
            self.egress.send(now);
        }
        self.delay(later);
        self.in_progress.fetch_sub(count, Ordering::SeqCst);
    }

    /// Holds an ack back, or returns it if it need not wait.
    fn hold(&self, arrival: Arrival) -> Option<Outgoing> {
        let Some(arrivals) = &self.arrivals else { return arrival.ack };
        match arrivals.try_reserve() {
            Ok(place) => {
                self.in_progress.fetch_add(1, Ordering::SeqCst);
                place.send(arrival);
            }
            Err(_) => self.counters().drop_packets(DropReason::NotStored, 1),
        }
        None
    }

    /// Sends the acks that have come of so many `arrivals`, each when it is due.
    pub(crate) fn release_acks(&self, acks: Vec<(Instant, Outgoing)>, arrivals: usize) {
        add(&self.counters().acks, acks.len());
        self.delay(acks);
        self.in_progress.fetch_sub(arrivals, Ordering::SeqCst);
    }

    /// Returns when every packet that has come is written to its next hop. None leaves before its time.
    pub(crate) async fn drain(&self) {
        while self.in_progress.load(Ordering::SeqCst) > 0 || !self.delays.is_empty() {
            tokio::time::sleep(DRAIN_LOOK).await;
        }
        self.egress.close().await;
    }

    /// Sends packets when they are due.
    pub(crate) fn delay(&self, packets: impl IntoIterator<Item = (Instant, Outgoing)>) {
        match self.delays.push(packets) {
            0 => {}
            refused => self.counters().drop_packets(DropReason::TooManyDelayed, refused),
        }
    }

    /// Sends a client's packet to its first hop, and tells how the link there is doing.
    pub(crate) fn inject(&self, request: ForwardRequest) -> Load {
        self.egress.send(self.router.inject(request))
    }

    /// The numbers of delayed packets, of packets that wait for their next hop, of connections to next hops, and of full replay filters.
    pub(crate) fn levels(&self) -> [usize; 4] {
        let (queued, links) = self.egress.levels();
        [self.delays.count(), queued, links, self.processor.full_replay_filters()]
    }

    pub(crate) fn router(&self) -> &Router {
        &self.router
    }

    pub(crate) fn counters(&self) -> &Counters {
        &self.router.counters
    }
}
