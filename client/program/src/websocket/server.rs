//! Several programs on one client: each is answered what it asks, and all get what arrives.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::join_all;
use futures::stream::{SplitSink, SplitStream};
use futures::{SinkExt, StreamExt};
use nym_admission::{Peer, Places, holding};
use nym_sdk::mixnet::{
    AddressBook, InputMessage, MixnetClient, MixnetClientSender, MixnetMessageSender, Recipient, TransmissionLane,
};
use tokio::io::AsyncWriteExt as _;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Mutex, Notify, watch};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::handshake::server as handshake;
use tokio_tungstenite::tungstenite::protocol::frame::coding::CloseCode;
use tokio_tungstenite::tungstenite::protocol::{CloseFrame, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Error, Message as Frame};
use tokio_tungstenite::{WebSocketStream, accept_hdr_async_with_config};

use super::door::{Door, parameter};
use super::messages::{Destination, Kind, Refusal, Request, Response};
use super::{binary, text};

/// One address gets half of them.
const MOST_CONNECTIONS: usize = 128;
const LONGEST_FRAME: usize = 32 << 20;
/// For a handshake, and for a program to take a frame. The others wait for their messages that long.
const PATIENCE: Duration = Duration::from_secs(30);

type Socket = WebSocketStream<TcpStream>;

pub struct Server {
    address: Recipient,
    sender: MixnetClientSender,
    names: AddressBook,
    door: Door,
    programs: watch::Sender<Vec<Arc<Program>>>,
}

/// The other end of a connection.
struct Program {
    /// `None` once the connection is being closed.
    sink: Mutex<Option<SplitSink<Socket, Frame>>>,
    /// The form of its latest request.
    reads_text: AtomicBool,
    /// Keeps its connection ids apart from those of other programs.
    first_lane: u64,
    dismissed: Notify,
}

impl Server {
    pub fn new(client: &MixnetClient, names: AddressBook, door: Door) -> Arc<Self> {
        let (address, sender) = (*client.nym_address(), client.split_sender());
        Arc::new(Self { address, sender, names, door, programs: watch::Sender::default() })
    }

    /// Works until the client ends.
    pub async fn run(self: Arc<Self>, client: &mut MixnetClient, listener: Option<TcpListener>) {
        let mut accepting = JoinSet::new();
        if let Some(listener) = listener {
            accepting.spawn(self.clone().accept(listener));
        }
        let ended = client.cancellation_token();
        while let Some(message) = client.next().await {
            ended.run_until_cancelled(self.deliver(&Response::Received(&message))).await;
        }
    }

    /// Waits until some program has been given it.
    async fn deliver(&self, message: &Response<'_>) {
        let mut connected = self.programs.subscribe();
        loop {
            let programs = connected.borrow_and_update().clone();
            let told = join_all(programs.into_iter().map(async |program| program.tell(None, message).await)).await;
            if told.contains(&true) || connected.changed().await.is_err() {
                return;
            }
        }
    }

    async fn accept(self: Arc<Self>, listener: TcpListener) {
        let places = Places::new(MOST_CONNECTIONS);
        nym_io::accept::serve(listener, MOST_CONNECTIONS, std::future::pending(), |stream, from, _| {
            Some(holding(places.take(Peer::at(from.ip()), 1)?, self.clone().serve(stream)))
        })
        .await;
    }

    async fn serve(self: Arc<Self>, stream: TcpStream) {
        let Some((program, frames)) = self.admit(stream).await else { return };
        self.programs.send_modify(|programs| programs.push(program.clone()));
        tokio::select! {
            () = self.converse(&program, frames) => {}
            () = program.dismissed.notified() => {}
        }
        self.programs.send_modify(|programs| programs.retain(|other| !Arc::ptr_eq(other, &program)));
    }

    #[allow(clippy::result_large_err, reason = "the library says what a refusal is")]
    async fn admit(&self, stream: TcpStream) -> Option<(Arc<Program>, SplitStream<Socket>)> {
        let (local, mut reads_text) = (stream.local_addr().ok()?, false);
        let is_own = self.door.is_own(local, stream.peer_addr().ok()?).await;
        let check = |request: &handshake::Request, response: handshake::Response| {
            reads_text = parameter(request, "form").is_some_and(|form| form == "text");
            self.door.check(request, local, is_own).map(|()| response).map_err(|(status, reason)| {
                tracing::warn!(origin = ?request.headers().get("origin"), "refused a connection: {reason}");
                let mut refusal = handshake::ErrorResponse::new(Some(reason.to_owned()));
                *refusal.status_mut() = status;
                refusal
            })
        };
        let limits =
            WebSocketConfig::default().max_message_size(Some(LONGEST_FRAME)).max_frame_size(Some(LONGEST_FRAME));
        let (sink, frames) =
            timeout(PATIENCE, accept_hdr_async_with_config(stream, check, Some(limits))).await.ok()?.ok()?.split();
        let (sink, reads_text) = (Mutex::new(Some(sink)), AtomicBool::new(reads_text));
        Some((Arc::new(Program { sink, reads_text, first_lane: rand::random(), dismissed: Notify::new() }), frames))
    }

    async fn converse(&self, program: &Program, mut frames: SplitStream<Socket>) {
        loop {
            let frame = match frames.next().await {
                Some(Ok(frame)) => frame,
                Some(Err(Error::Capacity(_))) => return program.refuse_as_too_long(frames).await,
                _ => return,
            };
            let (id, request) = match &frame {
                Frame::Text(frame) => text::read(frame),
                Frame::Binary(frame) => binary::read(frame),
                _ => continue,
            };
            program.reads_text.store(frame.is_text(), Ordering::Relaxed);
            let response = async { self.answer(program, request?).await }.await.unwrap_or_else(Response::Error);
            if id.is_some() || !matches!(response, Response::Accepted) {
                program.tell(id, &response).await;
            }
        }
    }

    async fn answer(&self, program: &Program, request: Request) -> Result<Response<'_>, Refusal> {
        let lane = |connection: u64| TransmissionLane::ConnectionId(program.first_lane.wrapping_add(connection));
        let queue = |connection| {
            let length = self.sender.shared_lane_queue_lengths().get(&lane(connection)).unwrap_or(0);
            Response::LaneQueueLength { lane: connection, length }
        };
        Ok(match request {
            Request::Send { to, data, connection } => {
                self.send(to, data, connection.map_or(TransmissionLane::General, lane)).await?;
                connection.map_or(Response::Accepted, queue)
            }
            Request::SelfAddress => Response::SelfAddress(&self.address),
            Request::GetLaneQueueLength(connection) => queue(connection),
            Request::ClosedConnection(connection) => {
                self.sender.drop_lane(lane(connection));
                Response::Accepted
            }
        })
    }

    async fn send(&self, to: Destination, data: Vec<u8>, lane: TransmissionLane) -> Result<(), Refusal> {
        let message = match to {
            Destination::Sender(tag) => InputMessage::new_reply(tag, data, lane, None),
            Destination::Recipient { text, reply_blocks } => {
                let recipient = self.names.resolve(&text).await.map_err(|error| Kind::Malformed.because(error))?;
                match reply_blocks {
                    Some(blocks) => InputMessage::new_anonymous(recipient, data, blocks, lane, None),
                    None => InputMessage::new_regular(recipient, data, lane, None),
                }
            }
        };
        self.sender.try_send(message).await.map_err(|error| Kind::Other.because(error))
    }
}

impl Program {
    /// Whether it was written. A program that does not read is dismissed.
    async fn tell(&self, id: Option<u64>, response: &Response<'_>) -> bool {
        let frame = if self.reads_text.load(Ordering::Relaxed) {
            Frame::text(text::write(id, response))
        } else {
            Frame::binary(binary::write(id, response))
        };
        let write = async { self.sink.lock().await.as_mut()?.send(frame).await.ok() };
        let written = timeout(PATIENCE, write).await.map(|sent| sent.is_some());
        // One that has merely gone may have left requests, which are still read.
        written.inspect_err(|_| self.dismissed.notify_one()).unwrap_or(false)
    }

    /// Closes with code 1009. The rest of the message is read, or the system would reset the connection and drop that code.
    async fn refuse_as_too_long(&self, frames: SplitStream<Socket>) {
        let reason = format!("a message may have at most {} MiB", LONGEST_FRAME >> 20);
        tracing::warn!("closing a connection: {reason}");
        let close = async {
            let mut socket = self.sink.lock().await.take()?.reunite(frames).ok()?;
            socket.close(Some(CloseFrame { code: CloseCode::Size, reason: reason.into() })).await.ok()?;
            socket.get_mut().shutdown().await.ok()?;
            tokio::io::copy(socket.get_mut(), &mut tokio::io::sink()).await.ok()
        };
        let _has_gone = timeout(PATIENCE, close).await;
    }
}
