//! Carries frames between the engine and the gateway, and looks for the gateway when it has gone away.

use super::bandwidth::{Bandwidth, top_up};
use super::directory::Listing;
use super::engine::Engine;
use super::gateway::{Account, Connection, Socket};
use super::inbox::{Counter, Deliveries};
use super::sender::Request;
use super::storage::Claim;
use super::wallet::Wallet;
use crate::{Error, Result};
use futures::stream::{SplitSink, SplitStream};
use futures::{FutureExt, SinkExt, StreamExt};
use nym_node_requests::GatewayMessage;
use nym_packets::{ForwardForm, SessionKey};
use rand::rngs::OsRng;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until};
use tokio_tungstenite::tungstenite::{Bytes, Message as Frame};

/// Frames that wait for the network; then packets wait in the engine.
const FRAMES: usize = 16;
/// Parts of messages in the engine, about 26 MB, with which it takes no more messages.
const MOST_PARTS: usize = 1 << 14;
/// A gateway answers every packet. If it does not for so long, it is not there any more.
const SILENCE: Duration = Duration::from_secs(30);
/// After so long without a word the gateway is asked whether it is there.
const IDLE: Duration = Duration::from_secs(60);
/// How long to look for a gateway that has gone away.
const SEARCH: Duration = Duration::from_secs(15 * 60);
const LONGEST_PAUSE: Duration = Duration::from_secs(30);
/// When the engine has nothing to do.
const LATER: Duration = Duration::from_secs(3600);

/// A client at work.
pub(super) struct Driver {
    pub(super) engine: Engine,
    pub(super) account: Account,
    /// What the gateway is paid with.
    pub(super) wallet: Option<Arc<Wallet>>,
    pub(super) listings: watch::Receiver<Arc<Listing>>,
    pub(super) requests: mpsc::Receiver<Request>,
    pub(super) deliveries: Deliveries,
    /// Of the bytes that the application has not fetched.
    pub(super) counter: Counter,
    /// Parts of messages that have not arrived yet.
    pub(super) unacknowledged: watch::Sender<usize>,
    /// The engine's time zero.
    pub(super) started: Instant,
    /// On the storage.
    pub(super) claim: Option<Claim>,
    /// Notified when the client disconnects.
    pub(super) leaving: Arc<Notify>,
}

impl Driver {
    /// Works until the client disconnects or the gateway stays away.
    pub(super) async fn run(mut self, mut connection: Connection) {
        while let Some(reason) = self.converse(connection).await {
            tracing::warn!(reason, "the connection to the gateway is lost");
            connection = match self.reconnect().await {
                None => return,
                Some(Ok(connection)) => connection,
                Some(Err(error)) => {
                    tracing::error!(%error, "the client ends: its gateway has not come back for {SEARCH:?}");
                    return;
                }
            };
        }
    }

    /// Looks for the gateway, and takes messages meanwhile. `None` if the client disconnects.
    async fn reconnect(&mut self) -> Option<Result<Connection>> {
        let Self { engine, account, wallet, listings, requests, unacknowledged, started, leaving, .. } = self;
        let mut search = pin!(search(account, wallet.as_ref(), listings));
        loop {
            tokio::select! {
                found = &mut search => return Some(found),
                () = leaving.notified() => return None,
                Some(request) = requests.recv(), if has_room(engine) => {
                    queue(request, engine, unacknowledged, started.elapsed());
                }
            }
        }
    }

    /// Returns why the connection is over; `None` if the client disconnects.
    async fn converse(&mut self, connection: Connection) -> Option<String> {
        let Connection { socket, key, bandwidth, early } = connection;
        for frame in early {
            self.deliver(&key, &frame);
        }
        let (sink, mut incoming) = socket.split();
        let (frames, to_write) = mpsc::channel(FRAMES);
        // Reading must go on while the gateway does not read, or both would wait for each other.
        let mut writer = JoinSet::new();
        writer.spawn(write(sink, to_write));
        let mut bandwidth = Bandwidth::new(key.clone(), self.wallet.clone(), bandwidth);
        let (mut heard, mut unanswered) = (Instant::now(), None);
        loop {
            publish(&self.engine, &self.unacknowledged);
            let now = self.started.elapsed();
            let next = self.engine.deadline().unwrap_or(now + LATER);
            let is_due = next <= now;
            tokio::select! {
                frame = incoming.next() => {
                    (heard, unanswered) = (Instant::now(), None);
                    match frame {
                        Some(Ok(Frame::Binary(frame))) => self.deliver(&key, &frame),
                        Some(Ok(Frame::Text(text))) => match GatewayMessage::from_json(&text) {
                            Ok(GatewayMessage::Error { message }) => return Some(message),
                            Ok(message) => bandwidth.take(&message).await,
                            Err(error) => tracing::debug!(%error, "the gateway says something unknown"),
                        },
                        Some(Ok(Frame::Close(_))) | None => return Some("the gateway has closed it".to_owned()),
                        Some(Ok(_)) => {}
                        Some(Err(error)) => return Some(error.to_string()),
                    }
                }
                room = frames.reserve(), if is_due => {
                    let Ok(room) = room else { return Some("nothing can be written".to_owned()) };
                    if let Some(packet) = self.engine.next_packet(self.started.elapsed()) {
                        room.send(Frame::Binary(key.seal_request(&packet, ForwardForm::V2, &mut OsRng).into()));
                        unanswered.get_or_insert_with(Instant::now);
                    }
                }
                room = frames.reserve(), if bandwidth.is_ready() => {
                    let Ok(room) = room else { return Some("nothing can be written".to_owned()) };
                    if let Some(request) = bandwidth.request() {
                        room.send(Frame::Text(request.to_json().into()));
                    }
                }
                () = self.leaving.notified() => {
                    confirm_deliveries(&frames, &mut incoming).await;
                    return None;
                }
                () = bandwidth.paying() => {}
                () = sleep_until(self.started + next), if !is_due => {}
                Some(request) = self.requests.recv(), if has_room(&self.engine) => {
                    queue(request, &mut self.engine, &self.unacknowledged, now);
                }
                Ok(()) = self.listings.changed() => {
                    let topology = self.listings.borrow_and_update().topology.clone();
                    if let Err(error) = self.engine.set_topology(topology, now) {
                        tracing::warn!(%error, "the new list of nodes is not used");
                    }
                }
                () = sleep_until(heard + IDLE), if unanswered.is_none() => {
                    // A client without cover traffic would not notice that nothing can reach it any more.
                    heard = Instant::now();
                    unanswered = frames.try_send(Frame::Ping(Bytes::new())).ok().map(|()| heard);
                }
                () = sleep_until(unanswered.unwrap_or(heard) + SILENCE), if unanswered.is_some() => {
                    return Some(format!("the gateway has not answered for {SILENCE:?}"));
                }
            }
        }
    }

    fn deliver(&mut self, key: &SessionKey, frame: &[u8]) {
        let now = self.started.elapsed();
        let delivered = key.open_push(frame).map_err(Into::into);
        match delivered.and_then(|delivered| self.engine.receive(&delivered, now)) {
            Ok(message) => {
                if let Some(message) = message.and_then(|message| self.counter.admit(message)) {
                    self.deliveries.push(message);
                }
            }
            Err(error) => tracing::debug!(%error, "something was delivered that is no message"),
        }
    }
}

/// Here and not in `disconnect`, which programs need not call.
impl Drop for Driver {
    fn drop(&mut self) {
        if let Some(claim) = &self.claim
            && let Err(error) = claim.store_replies(&self.engine.save_replies(self.started.elapsed()))
        {
            tracing::warn!(%error, "reply blocks are not kept for the next start");
        }
    }
}

/// Our gateways follow deliveries with a ping, and deliver again in the next session unless it is answered. This answers the one
/// that may be on its way, but none behind a further delivery, which nobody would read.
async fn confirm_deliveries(frames: &mpsc::Sender<Frame>, incoming: &mut SplitStream<Socket>) {
    // The pong to this ends the wait where no ping is on its way.
    if frames.send(Frame::Ping(Bytes::new())).await.is_ok() {
        while let Some(Ok(Frame::Text(_))) = incoming.next().await {}
        // A pong that is due is written at the next attempt to read.
        incoming.next().now_or_never();
    }
}

async fn search(
    account: &mut Account,
    wallet: Option<&Arc<Wallet>>,
    listings: &watch::Receiver<Arc<Listing>>,
) -> Result<Connection> {
    let lost = Instant::now();
    let mut pause = Duration::from_millis(100);
    loop {
        // It may have moved.
        if let Some(gateway) = listings.borrow().gateway(account.gateway.identity) {
            account.gateway.clone_from(gateway);
        }
        let entering = async {
            let connection = account.connect().await?;
            top_up(account, connection, wallet, false).await
        };
        match entering.await {
            Ok(connection) => return Ok(connection),
            Err(error) if lost.elapsed() > SEARCH => return Err(error),
            Err(error) => tracing::info!(%error, "the gateway is not back yet"),
        }
        sleep(pause).await;
        pause = (pause * 2).min(LONGEST_PAUSE);
    }
}

fn has_room(engine: &Engine) -> bool {
    engine.unacknowledged() < MOST_PARTS
}

fn queue(request: Request, engine: &mut Engine, unacknowledged: &watch::Sender<usize>, now: Duration) {
    let result = engine.send(request.message, now).map_err(Error::from);
    // Whoever disconnects after this must see that there is something to wait for.
    publish(engine, unacknowledged);
    // The sender may not care.
    let _ = request.queued.send(result);
}

fn publish(engine: &Engine, unacknowledged: &watch::Sender<usize>) {
    let count = engine.unacknowledged();
    unacknowledged.send_if_modified(|known| std::mem::replace(known, count) != count);
}

async fn write(mut sink: SplitSink<Socket, Frame>, mut queue: mpsc::Receiver<Frame>) {
    let mut frames = Vec::new();
    while queue.recv_many(&mut frames, FRAMES).await > 0 {
        for frame in frames.drain(..) {
            if sink.feed(frame).await.is_err() {
                return;
            }
        }
        if sink.flush().await.is_err() {
            return;
        }
    }
}
