//! Carries frames between the engine and the gateway, and looks for the gateway when it has gone away.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{SplitSink, SplitStream};
use futures::{FutureExt, SinkExt, StreamExt};
use nym_io::backoff::Backoff;
use nym_node_requests::GatewayMessage;
use nym_packets::{ForwardForm, SessionKey};
use rand::rngs::OsRng;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_tungstenite::tungstenite::{Bytes, Message as Frame};

use super::ClientRequest;
use super::bandwidth::{Bandwidth, top_up};
use super::directory::Listing;
use super::gateway::{Account, Connection, Socket};
use super::wallet::GatewayWallet;
use super::work::Work;
use crate::error::GatewayClientError::{Deadline, Unreachable};
use crate::error::GatewayResult;

/// Frames that wait for the network; then packets wait in the engine.
const FRAMES: usize = 16;
/// A gateway answers every packet. If it does not for so long, it is not there any more.
const SILENCE: Duration = Duration::from_secs(30);
/// After so long without a word the gateway is asked whether it is there.
const IDLE: Duration = Duration::from_secs(60);
/// How long to go on with a gateway that refuses, or that the network no longer lists. One that only cannot be reached is tried
/// for as long as the client runs.
const REFUSALS: Duration = Duration::from_secs(15 * 60);
const LONGEST_PAUSE: Duration = Duration::from_secs(30);
/// For each of the gateway's last answers.
const FAREWELL: Duration = Duration::from_secs(5);

/// A client at work on a websocket.
pub(super) struct Driver<'w> {
    pub(super) work: &'w mut Work,
    pub(super) account: Account,
    /// What the gateway is paid with.
    pub(super) wallet: Option<Arc<GatewayWallet>>,
    pub(super) to_say: mpsc::Receiver<ClientRequest>,
    /// Said when the client disconnects.
    pub(super) last_word: Option<ClientRequest>,
}

impl Driver<'_> {
    /// Works until the client disconnects.
    ///
    /// # Errors
    /// The gateway keeps refusing this client, or has left the network.
    pub(super) async fn run(mut self, mut connection: Connection) -> GatewayResult<()> {
        while let Some(reason) = self.converse(connection).await {
            tracing::warn!(reason, "the connection to the gateway is lost");
            self.work.line.expect_answer();
            let Some(found) = self.reconnect().await else { break };
            connection = found?;
        }
        Ok(())
    }

    /// Looks for the gateway, and takes messages meanwhile. `None` if the client disconnects.
    async fn reconnect(&mut self) -> Option<GatewayResult<Connection>> {
        let listings = self.work.listings.clone();
        let mut search = pin!(search(&mut self.account, self.wallet.as_ref(), &listings));
        loop {
            tokio::select! {
                found = &mut search => return Some(found),
                next = self.work.attend() => next.continue_value()?,
            }
        }
    }

    /// Returns why the connection is over; `None` if the client disconnects.
    async fn converse(&mut self, connection: Connection) -> Option<String> {
        let Connection { socket, key, bandwidth, early } = connection;
        for frame in early {
            self.deliver(&key, &frame);
        }
        self.work.line.hear();
        let (sink, mut incoming) = socket.split();
        let (frames, to_write) = mpsc::channel(FRAMES);
        // Reading must go on while the gateway does not read, or both would wait for each other.
        let mut writer = JoinSet::new();
        writer.spawn(write(sink, to_write));
        let mut bandwidth = Bandwidth::new(key.clone(), self.wallet.clone(), bandwidth);
        let (mut heard, mut unanswered) = (Instant::now(), None);
        loop {
            let next = self.work.due().await;
            let is_due = next <= Instant::now();
            // Branches are tried in a circle from a random one, so reading mostly wins over the branch behind it. It has to where
            // packets are always due: each comes back as three frames.
            tokio::select! {
                frame = incoming.next() => {
                    (heard, unanswered) = (Instant::now(), None);
                    self.work.line.hear();
                    match frame {
                        Some(Ok(Frame::Binary(frame))) => self.deliver(&key, &frame),
                        Some(Ok(Frame::Text(text))) => match GatewayMessage::from_json(&text) {
                            Ok(GatewayMessage::Error { message }) => return Some(message),
                            Ok(message) => bandwidth.take(&message).await,
                            Err(error) => tracing::debug!(%error, "unknown message from the gateway"),
                        },
                        Some(Ok(Frame::Close(_))) | None => return Some("the gateway has closed it".to_owned()),
                        Some(Ok(_)) => {}
                        Some(Err(error)) => return Some(error.to_string()),
                    }
                }
                room = frames.reserve(), if is_due => {
                    let Ok(room) = room else { return why_ended(&mut writer).await };
                    if let Some(packet) = self.work.next_packet() {
                        let request = key.seal_request(&packet, ForwardForm::V2, &mut OsRng);
                        self.wallet.iter().for_each(|wallet| wallet.count(request.len()));
                        room.send(Frame::Binary(request.into()));
                        unanswered.get_or_insert_with(Instant::now);
                        self.work.line.expect_answer();
                    }
                }
                room = frames.reserve(), if bandwidth.is_ready() => {
                    let Ok(room) = room else { return why_ended(&mut writer).await };
                    if let Some(request) = bandwidth.request() {
                        room.send(Frame::Text(request.to_json().into()));
                    }
                }
                // Only this loop takes room, so it is still there.
                Some(request) = self.to_say.recv(), if frames.capacity() > 2 => {
                    let _ = frames.try_send(request.frame(&key));
                }
                next = self.work.attend() => if next.is_break() {
                    self.take_leave(&key, &frames, &mut incoming).await;
                    return None;
                },
                () = bandwidth.paying() => {}
                () = sleep_until(next), if !is_due => {}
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

    /// Late or unanswered, the client ends all the same.
    async fn take_leave(&mut self, key: &SessionKey, frames: &mpsc::Sender<Frame>, incoming: &mut SplitStream<Socket>) {
        let requests = Vec::from_iter(std::iter::from_fn(|| self.to_say.try_recv().ok()).chain(self.last_word));
        let _ = timeout(FAREWELL, confirm_deliveries(frames, incoming)).await;
        let asking = async {
            for request in requests {
                frames.send(request.frame(key)).await.ok()?;
                loop {
                    if let Frame::Text(text) = incoming.next().await?.ok()?
                        && let Ok(GatewayMessage::EncryptedResponse(_)) = GatewayMessage::from_json(&text)
                    {
                        break;
                    }
                }
            }
            Some(())
        };
        if timeout(FAREWELL, asking).await != Ok(Some(())) {
            tracing::warn!("the gateway did not confirm the forget-me or remember-me request");
        }
    }

    fn deliver(&mut self, key: &SessionKey, frame: &[u8]) {
        match key.open_push(frame) {
            Ok(delivered) => self.work.deliver(&delivered),
            Err(error) => tracing::debug!(%error, "unreadable message from the gateway"),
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
    wallet: Option<&Arc<GatewayWallet>>,
    listings: &watch::Receiver<Arc<Listing>>,
) -> GatewayResult<Connection> {
    let (mut backoff, mut refused) = (Backoff::new(Duration::from_millis(100), LONGEST_PAUSE), None);
    loop {
        // It may have moved.
        if let Some(gateway) = listings.borrow().gateway(account.gateway.identity) {
            account.gateway.clone_from(gateway);
        }
        let entering = async {
            let connection = account.connect().await?;
            top_up(account, connection, wallet, false).await
        };
        let entered = entering.await;
        let is_listed = listings.borrow().gateway(account.gateway.identity).is_some();
        match entered {
            Ok(connection) => return Ok(connection),
            Err(error @ (Unreachable(_) | Deadline { .. })) if is_listed => {
                refused = None;
                tracing::info!(%error, "cannot reach the gateway yet");
            }
            Err(error) if refused.get_or_insert_with(Instant::now).elapsed() > REFUSALS => return Err(error),
            Err(error) => tracing::info!(%error, "cannot reconnect to the gateway yet"),
        }
        sleep(backoff.fail()).await;
    }
}

/// `None` if the writer was cancelled: the runtime ends with the program, and the gateway is not lost.
async fn why_ended(writer: &mut JoinSet<()>) -> Option<String> {
    match writer.join_next().await {
        Some(Err(error)) if error.is_cancelled() => None,
        _ => Some("cannot write to the connection".to_owned()),
    }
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
