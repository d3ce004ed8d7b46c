//! The engine with its side towards the application, which is the same whatever carries its packets.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use futures::channel::mpsc::{UnboundedReceiver, unbounded};
use futures::{FutureExt, StreamExt};
use tokio::runtime::Handle;
use tokio::sync::{broadcast, mpsc, watch};
use tokio::task::coop::consume_budget;
use tokio::task::yield_now;
use tokio::time::{Instant, sleep_until};

use super::directory::Listing;
use super::engine::Engine;
use super::inbox::{Deliveries, Inbox};
use super::line::{Line, LoopWatch};
use super::sender::Request;
use super::storage::Keeper;
use super::stream::SharedStreams;
use super::{
    ClientRequest, ClientRequestSender, ConnectionCommand, LaneQueueLengths, MixPacket, MixnetClientSender,
    TransmissionLane,
};
use crate::Error;

/// When the engine has nothing to do.
const LATER: Duration = Duration::from_secs(3600);
/// Between looks for idle streams: at most, and at least.
const INSPECTION: Duration = Duration::from_secs(10);
const SHORTEST_INSPECTION: Duration = Duration::from_millis(10);
/// Broken lanes that a slow listener still hears of.
const BROKEN_LANES: usize = 4096;
/// Requests that wait for the gateway.
const REQUESTS: usize = 8;
/// How long the client keeps its thread. An optimised build makes tens of packets in that time.
const TURN: Duration = Duration::from_millis(5);
/// After so many packets in a row that take more than a turn, the program is told.
const SLOW_PACKETS: u32 = 50;

/// A client's state while it runs.
pub(super) struct Work {
    engine: Engine,
    pub(super) listings: watch::Receiver<Arc<Listing>>,
    pub(super) line: Line,
    loops: LoopWatch,
    requests: mpsc::Receiver<Request>,
    commands: UnboundedReceiver<ConnectionCommand>,
    deliveries: Deliveries,
    lengths: LaneQueueLengths,
    broken: broadcast::Sender<TransmissionLane>,
    streams: Arc<SharedStreams>,
    stream_idle_timeout: Duration,
    inspection: Instant,
    leaving: watch::Receiver<Option<Instant>>,
    turn_began: Instant,
    /// In a row; `None` once the program was told.
    slow_packets: Option<u32>,
    /// `None` once the reply blocks are saved.
    keeper: Option<Keeper>,
}

/// The application's ends of it.
#[derive(Debug)]
pub(super) struct Handles {
    pub(super) sender: MixnetClientSender,
    pub(super) inbox: Inbox,
    pub(super) streams: Arc<SharedStreams>,
    pub(super) for_gateway: ClientRequestSender,
    /// Takes the time by which the client leaves, and it does earlier if all has arrived.
    pub(super) leave: watch::Sender<Option<Instant>>,
}

impl Work {
    /// With the application's ends, and what it will have to say to the gateway.
    pub(super) fn new(
        mut engine: Engine,
        listings: watch::Receiver<Arc<Listing>>,
        keeper: Keeper,
        stream_idle_timeout: Duration,
    ) -> (Self, Handles, mpsc::Receiver<ClientRequest>) {
        // From now on it keeps them.
        engine.take_lane_news();
        // The engine has the queues; this is the door.
        let (door, requests) = mpsc::channel(1);
        let (command, commands) = unbounded();
        let (for_gateway, to_say) = mpsc::channel(REQUESTS);
        let (deliveries, inbox) = Inbox::new();
        let (leave, leaving) = watch::channel(None);
        let (lengths, broken) = (LaneQueueLengths::default(), broadcast::Sender::new(BROKEN_LANES));
        let (streams, line) = (Arc::new(SharedStreams::new()), Line::default());
        let sender = MixnetClientSender {
            requests: door,
            commands: command,
            lengths: lengths.clone(),
            line: line.clone(),
            broken: broken.downgrade(),
            streams: Arc::default(),
        };
        let handles = Handles { sender, inbox, streams: streams.clone(), for_gateway, leave };
        let (inspection, keeper) = (Instant::now(), Some(keeper));
        let work = Self {
            engine,
            listings,
            line,
            loops: LoopWatch::new(),
            requests,
            commands,
            deliveries,
            lengths,
            broken,
            streams,
            stream_idle_timeout,
            inspection,
            leaving,
            turn_began: Instant::now(),
            slow_packets: Some(0),
            keeper,
        };
        (work, handles, to_say)
    }

    /// When to ask for [`Self::next_packet`].
    pub(super) async fn due(&mut self) -> Instant {
        // By itself the runtime looks at its sockets and timers after a number of steps, however long they take. Where a packet
        // is always due, that is once in many seconds.
        if self.turn_began.elapsed() > TURN {
            yield_now().await;
            self.turn_began = Instant::now();
        }
        self.streams.started + self.engine.deadline().unwrap_or(self.now() + LATER)
    }

    pub(super) fn next_packet(&mut self) -> Option<MixPacket> {
        let began = self.now();
        let packet = self.engine.next_packet(began)?;
        let took = self.now() - began;
        self.slow_packets = self.slow_packets.map(|slow| if took > TURN { slow + 1 } else { 0 });
        if self.slow_packets.take_if(|slow| *slow == SLOW_PACKETS).is_some() {
            tracing::warn!(
                ?took,
                "building packets is too slow to keep the sending schedule: the machine is overloaded, or the program \
                 was built without --release or `opt-level = 3` under `[profile.dev.package.\"*\"]`"
            );
        }
        self.line.note_loops(self.engine.cover_loops());
        if let Some(lost_percent) = self.loops.look(self.engine.cover_loops(), &self.line) {
            tracing::warn!(
                lost_percent,
                "cover loops do not return although the gateway answers: the bandwidth is used up, this machine or the \
                 mixnodes are overloaded or failing, or somebody drops this client's packets to trace it"
            );
        }
        Some(packet)
    }

    /// Takes what the gateway has delivered.
    pub(super) fn deliver(&mut self, delivered: &[u8]) {
        match self.engine.receive_with_origin(delivered, self.now()) {
            Ok(Some(received)) => self.streams.deliver(received, &self.deliveries),
            Ok(None) => self.line.note_loops(self.engine.cover_loops()),
            Err(error) => tracing::debug!(%error, "received a packet that is not a valid message"),
        }
    }

    /// Does the next thing that the application wants, and breaks when the client is to leave. It may be dropped at any time,
    /// and is called anew after whatever else has happened.
    pub(super) async fn attend(&mut self) -> ControlFlow<()> {
        self.publish();
        let leaving = *self.leaving.borrow_and_update();
        let (has_room, has_orders) = (self.engine.has_room(), self.streams.table.lock().has_orders());
        if leaving.is_some() && self.engine.is_done() && !has_orders {
            return ControlFlow::Break(());
        }
        tokio::select! {
            Some(request) = self.requests.recv(), if has_room => self.queue(request),
            Some(command) = self.commands.next() => self.obey(command),
            Ok(()) = self.listings.changed() => self.take_listing(),
            () = consume_budget(), if has_room && has_orders => {
                let now = self.now();
                self.streams.table.lock().hand_over(&mut self.engine, now);
            }
            () = self.streams.ordered.notified() => {}
            () = self.line.loop_requested() => self.engine.send_loop(),
            () = sleep_until(self.inspection) => {
                self.inspection = Instant::now() + (self.stream_idle_timeout / 4).clamp(SHORTEST_INSPECTION, INSPECTION);
                self.streams.table.lock().inspect(self.stream_idle_timeout, self.now());
            }
            Ok(()) = self.leaving.changed() => {}
            () = sleep_until(leaving.unwrap_or(self.inspection)), if leaving.is_some() => return ControlFlow::Break(()),
        }
        ControlFlow::Continue(())
    }

    /// The client ends, and the program has not asked for that.
    pub(super) fn fail(&self) {
        self.streams.table.lock().end(true);
    }

    /// Saves what the next run needs.
    pub(super) async fn finish(mut self) {
        let now = self.now();
        if let Some(keeper) = self.keeper.take() {
            keeper.save(&mut self.engine, now).await;
        }
    }

    fn queue(&mut self, request: Request) {
        // What the application did before it sent this holds for it.
        if self.listings.has_changed().unwrap_or(false) {
            self.take_listing();
        }
        while let Some(Some(command)) = self.commands.next().now_or_never() {
            self.obey(command);
        }
        let result = self.engine.send(request.message, self.now()).map_err(Error::from);
        self.publish();
        // The sender may not care.
        let _ = request.queued.send(result);
    }

    fn obey(&mut self, ConnectionCommand::Close(id): ConnectionCommand) {
        self.engine.drop_lane(TransmissionLane::ConnectionId(id));
    }

    fn take_listing(&mut self) {
        let topology = self.listings.borrow_and_update().topology.clone();
        if let Err(error) = self.engine.set_topology(topology, self.now()) {
            tracing::warn!(%error, "ignoring the new topology");
        }
    }

    fn publish(&mut self) {
        let news = self.engine.take_lane_news();
        self.streams.table.lock().take_news(&news, self.now());
        for lane in &news.broken {
            // Nobody need listen.
            let _ = self.broken.send(*lane);
        }
        self.lengths.update(&news);
    }

    fn now(&self) -> Duration {
        self.streams.started.elapsed()
    }
}

/// Programs need not call `disconnect`.
impl Drop for Work {
    fn drop(&mut self) {
        self.lengths.clear();
        self.streams.table.lock().end(false);
        let (now, Some(keeper)) = (self.now(), self.keeper.take()) else { return };
        // Files are written at once, also when the runtime ends. A store that has to wait gets a task.
        let mut saving = keeper.save(&mut self.engine, now);
        if (&mut saving).now_or_never().is_none()
            && let Ok(runtime) = Handle::try_current()
        {
            runtime.spawn(saving);
        }
    }
}
