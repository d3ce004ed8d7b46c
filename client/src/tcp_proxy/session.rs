//! One connection, at either end.

use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use nym_client_core::streams::{Ordered, Peer, StreamError};
use nym_io::net::TcpStream;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout};
use uuid::Uuid;

use super::{Payload, ProxiedMessage};
use crate::mixnet::{InputMessage, MixnetClientSender, MixnetMessageSender, MixnetStream, TransmissionLane};
use crate::socket::Socket;

/// Bytes of a message: twenty packets.
const PIECE: usize = 32_000;
/// Reply blocks with each message of a client. The server asks for more.
pub(super) const REPLY_BLOCKS: u32 = 10;
/// Silence in both directions that ends a connection.
pub(super) const IDLE: Duration = Duration::from_secs(30 * 60);
/// For messages of the published proxy: packets with which sending waits, and bytes that may wait to be written.
const MOST_UNSENT: usize = 256;
const MOST_UNWRITTEN: u64 = 4 << 20;

/// The mixnet's side of a connection.
pub(super) enum Link {
    /// Both directions use it, each for one poll at a time.
    Stream(Mutex<MixnetStream>),
    Messages(Arc<Session>),
}

/// A connection by the messages of the published proxy.
pub(super) struct Session {
    id: Uuid,
    peer: Peer,
    lane: TransmissionLane,
    sender: MixnetClientSender,
    /// `None` once more has come than is kept.
    incoming: Mutex<Option<Ordered>>,
    arrived: Notify,
}

impl Link {
    pub(super) fn stream(mut stream: MixnetStream) -> Self {
        stream.resets_when_dropped = true;
        Self::Stream(Mutex::new(stream.needing_end()))
    }

    /// Carries both directions to their ends. Once the socket has ended, the other side may be silent for `linger`.
    /// `active` is set whenever something passes.
    pub(super) async fn carry(self, socket: Result<Socket>, linger: Duration, active: &Mutex<Instant>) {
        let carried = async {
            let mut socket = socket?;
            self.copy(&mut socket.tcp, linger, active).await?;
            socket.close();
            anyhow::Ok(())
        };
        match (carried.await.inspect_err(|error| tracing::info!("a connection is reset: {error:#}")), self) {
            (Ok(()), Self::Stream(mut stream)) => stream.get_mut().resets_when_dropped = false,
            (Err(_), Self::Messages(session)) => session.sender.drop_lane(session.lane),
            _ => {}
        }
    }

    /// A direction also ends when its reader has closed in good order: what that one has written, a refusal of the rest for
    /// instance, is still carried. The writer learns of it as in TCP, when it writes to the closed socket.
    async fn copy(&self, socket: &mut TcpStream, linger: Duration, active: &Mutex<Instant>) -> Result<()> {
        let (mut reader, mut writer) = socket.split();
        // Changes with every piece, and says how long the next may take.
        let (progress, mut patience) = watch::channel(IDLE);
        let outwards = async {
            let (mut piece, mut number) = (vec![0; PIECE], 0u16);
            loop {
                let len = reader.read(&mut piece).await?;
                let has_ended = match self.send(&piece[..len], number).await {
                    Err(error) if is_closed(&error) => true,
                    sent => sent.map(|()| len == 0)?,
                };
                number = number.wrapping_add(1);
                progress.send_replace(if has_ended { linger } else { IDLE });
                if has_ended {
                    return anyhow::Ok(());
                }
            }
        };
        let inwards = async {
            while let Some(piece) = self.receive().await? {
                match writer.write_all(&piece).await {
                    Err(error) if error.kind() == ErrorKind::BrokenPipe => break,
                    written => written?,
                }
                progress.send_modify(|_| {});
            }
            // Reading finds out if the socket is broken.
            let _ = writer.shutdown().await;
            Ok(())
        };
        let silence = async {
            loop {
                *active.lock() = Instant::now();
                let limit = *patience.borrow_and_update();
                if timeout(limit, patience.changed()).await.is_err() {
                    return limit;
                }
            }
        };
        tokio::select! {
            carried = futures::future::try_join(outwards, inwards) => carried.map(drop),
            limit = silence => bail!("idle for {limit:?}"),
        }
    }

    /// An empty piece is the end.
    async fn send(&self, piece: &[u8], number: u16) -> Result<()> {
        match self {
            Self::Messages(session) => session.send(piece, number).await?,
            Self::Stream(stream) if piece.is_empty() => {
                poll_fn(|context| Pin::new(&mut *stream.lock()).poll_shutdown(context)).await?
            }
            // It takes a piece of this size whole.
            Self::Stream(stream) => {
                poll_fn(|context| Pin::new(&mut *stream.lock()).poll_write(context, piece)).await.map(drop)?
            }
        }
        Ok(())
    }

    /// `None` only if the other end has said that there is no more.
    async fn receive(&self) -> Result<Option<Vec<u8>>> {
        let stream = match self {
            Self::Messages(session) => return session.receive().await,
            Self::Stream(stream) => stream,
        };
        let mut room = vec![0; PIECE];
        let mut piece = ReadBuf::new(&mut room);
        poll_fn(|context| Pin::new(&mut *stream.lock()).poll_read(context, &mut piece)).await?;
        let len = piece.filled().len();
        room.truncate(len);
        Ok((len > 0).then_some(room))
    }
}

fn is_closed(error: &anyhow::Error) -> bool {
    let cause = error.downcast_ref().and_then(io::Error::get_ref);
    cause.and_then(|cause| cause.downcast_ref()) == Some(&StreamError::Closed)
}

impl Session {
    pub(super) fn new(id: Uuid, peer: Peer, sender: MixnetClientSender) -> Arc<Self> {
        let (lane, incoming) = (TransmissionLane::ConnectionId(rand::random()), Mutex::new(Some(Ordered::default())));
        Arc::new(Self { id, peer, lane, sender, incoming, arrived: Notify::new() })
    }

    /// Takes a message. Clients count from 1, servers from 0.
    pub(super) fn take(&self, message: ProxiedMessage) {
        let told = message.message_id.wrapping_sub(matches!(self.peer, Peer::Opener(_)).into());
        let mut incoming = self.incoming.lock();
        if let Some(pieces) = incoming.as_mut().filter(|_| message.session_id == self.id)
            && let Some(number) = pieces.number(told.into(), 16)
        {
            match message.message {
                Payload::Data(piece) => pieces.insert(number, piece),
                Payload::Close => pieces.end_at(number),
            }
        }
        incoming.take_if(|pieces| pieces.weight() > MOST_UNWRITTEN);
        self.arrived.notify_one();
    }

    async fn send(&self, piece: &[u8], number: u16) -> Result<()> {
        let payload = if piece.is_empty() { Payload::Close } else { Payload::Data(piece.to_vec()) };
        let number = number.wrapping_add(matches!(self.peer, Peer::Listener(_)).into());
        let data = bincode::serialize(&ProxiedMessage::new(payload, self.id, number))?;
        self.sender.shared_lane_queue_lengths().wait_below(self.lane, MOST_UNSENT).await;
        let message = match self.peer {
            Peer::Listener(server) => InputMessage::new_anonymous(server, data, REPLY_BLOCKS, self.lane, None),
            Peer::Opener(tag) => InputMessage::new_reply(tag, data, self.lane, None),
        };
        Ok(self.sender.try_send(message).await?)
    }

    async fn receive(&self) -> Result<Option<Vec<u8>>> {
        loop {
            let next = self.incoming.lock().as_mut().map(|pieces| (pieces.pop(), pieces.is_complete()));
            match next.context("the other end sends faster than this one reads")? {
                (None, false) => self.arrived.notified().await,
                (piece, _) => return Ok(piece),
            }
        }
    }
}
