//! One end of a TCP connection that leads through the mixnet (3.2, 3.8): the same at the client and at the network requester.
//!
//! Bytes come out exactly as they went in, or the socket is reset: it is closed in good order only after the last of them.

mod inbound;

use std::io::ErrorKind;
use std::pin::pin;
use std::time::Duration;

use async_trait::async_trait;
use futures::FutureExt;
use futures::future::BoxFuture;
pub use inbound::Inbound;
use nym_io::net::{ReadHalf, TcpStream, WriteHalf};
use nym_service_providers_common::socks5::{Failure, Segment};
use tokio::io::AsyncWriteExt;
use tokio::sync::MutexGuard;
use tokio::time::timeout;

use crate::socket::Socket;

/// Bytes of a message that a packet carries (`docs/protocol/data-plane.md` 4.2).
pub const PACKET_BYTES: usize = 1604;
/// What a requester may send before its client has passed it on,
pub const DOWNLOAD_WINDOW: u64 = 1 << 20;
/// and what a client may.
pub(super) const UPLOAD_WINDOW: u64 = 256 << 10;
/// What is passed on before the other end is told.
pub(super) const WINDOW_STEP: u32 = 64 << 10;
/// What a message takes of a window at least.
const LEAST_COST: usize = 1024;
/// After so long without data each end sends an empty message.
pub const KEEP_ALIVE: Duration = Duration::from_secs(60);
/// In the published protocol the end of one direction ends the other so much later.
const GRACE: Duration = Duration::from_secs(3);
/// For the last bytes of a socket that takes no more.
const LAST_WORDS: Duration = Duration::from_secs(60);

/// The other end.
#[async_trait]
pub trait Peer: Sync {
    /// Waits until the way to it has room and other connections have had their turn. Returns how many bytes may be sent.
    async fn turn<'a>(&'a self) -> (MutexGuard<'a, ()>, usize);

    /// Sends it a message.
    ///
    /// # Errors
    /// It cannot be reached any more.
    async fn send(&self, segment: Segment) -> Result<(), Failure>;
}

/// Carries bytes both ways until both have ended. `window` is what may be on its way to the peer; `None` is the published
/// protocol, which has neither windows nor resets.
///
/// # Errors
/// Why the connection has not ended in good order. The peer has been told, as far as its protocol allows.
pub fn relay<'a>(
    socket: impl Into<TcpStream>,
    inbound: &'a Inbound,
    peer: &'a dyn Peer,
    window: Option<u64>,
) -> BoxFuture<'a, Result<(), Failure>> {
    carry(socket.into(), Sent::default(), inbound, peer, window)
}

/// [`relay`] for a socket of which something may have been `sent` already.
pub(super) fn carry<'a>(
    socket: TcpStream,
    sent: Sent,
    inbound: &'a Inbound,
    peer: &'a dyn Peer,
    window: Option<u64>,
) -> BoxFuture<'a, Result<(), Failure>> {
    async move {
        let mut socket = Socket::new(socket);
        let (relay, mut progress) = (Relay { inbound, peer, window }, Progress { sent, is_written: false });
        let result = tokio::select! {
            result = relay.both_ways(&mut socket.tcp, &mut progress) => result,
            failure = inbound.failed() => Err(failure),
        };
        if progress.is_written {
            socket.close();
        } else {
            drop(socket);
        }
        if let Err(failure) = result {
            relay.give_up(&progress.sent, failure).await;
        }
        result
    }
    .boxed()
}

struct Relay<'a> {
    inbound: &'a Inbound,
    peer: &'a dyn Peer,
    window: Option<u64>,
}

struct Progress {
    sent: Sent,
    /// The socket has got all bytes of the peer.
    is_written: bool,
}

/// What has gone from a socket to the peer.
#[derive(Default)]
pub(super) struct Sent {
    pub(super) messages: u64,
    pub(super) cost: u64,
    is_all: bool,
}

impl Sent {
    /// Sends what the socket has, if anything, as one message. For an idle socket that is a sign of life.
    pub(super) async fn next(&mut self, socket: &ReadHalf<'_>, peer: &dyn Peer, is_idle: bool) -> Result<(), Failure> {
        let (_turn, room) = peer.turn().await;
        let mut data = Vec::with_capacity(room);
        let is_last = !is_idle
            && match socket.try_read_buf(&mut data) {
                Ok(len) => len == 0,
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(()),
                Err(_) => return Err(Failure::Reset),
            };
        self.cost += cost(&data);
        peer.send(Segment::Data { sequence: self.messages, is_last, data }).await?;
        (self.messages, self.is_all) = (self.messages + 1, is_last);
        Ok(())
    }
}

impl Relay<'_> {
    async fn both_ways(&self, socket: &mut TcpStream, progress: &mut Progress) -> Result<(), Failure> {
        let (reader, writer) = socket.split();
        let mut sending = pin!(self.send(reader, &mut progress.sent));
        let mut writing = pin!(self.write(writer));
        tokio::select! {
            sent = &mut sending => {
                sent?;
                progress.is_written = writing.await?;
            }
            is_written = &mut writing => {
                progress.is_written = is_written?;
                match (progress.is_written, self.window) {
                    (false, _) => drop(timeout(LAST_WORDS, sending).await),
                    (true, None) => timeout(GRACE, sending).await.unwrap_or(Err(Failure::Reset))?,
                    (true, Some(_)) => tokio::select! {
                        sent = sending => sent?,
                        failure = self.inbound.reset() => return Err(failure),
                    },
                }
            }
        }
        if progress.is_written { Ok(()) } else { Err(Failure::Reset) }
    }

    /// Reads only what can leave: the rest waits in the socket, which slows its sender.
    async fn send(&self, socket: ReadHalf<'_>, sent: &mut Sent) -> Result<(), Failure> {
        while !sent.is_all {
            let ready = async {
                self.inbound.passed(self.window.map_or(0, |window| sent.cost.saturating_sub(window))).await;
                socket.readable().await
            };
            let is_idle = timeout(self.inbound.keep_alive(), ready).await.is_err();
            sent.next(&socket, self.peer, is_idle).await?;
        }
        Ok(())
    }

    /// False if the socket was closed in good order before it had all: what it has said until then is still good.
    async fn write(&self, mut socket: WriteHalf<'_>) -> Result<bool, Failure> {
        let (mut passed, mut steps) = (0, 0);
        while let Some(data) = self.inbound.next().await? {
            match socket.write_all(&data).await {
                Ok(()) => passed += cost(&data),
                Err(error) if error.kind() == ErrorKind::BrokenPipe => return Ok(false),
                Err(_) => return Err(Failure::Reset),
            }
            if self.window.is_some() && passed / u64::from(WINDOW_STEP) > steps {
                steps = passed / u64::from(WINDOW_STEP);
                self.peer.send(Segment::Window(passed)).await?;
            }
        }
        // Reading finds out if the socket is broken.
        let _ = socket.shutdown().await;
        Ok(true)
    }

    async fn give_up(&self, sent: &Sent, failure: Failure) {
        let last = match self.window {
            Some(_) if !self.inbound.is_reset() => Segment::Reset { sequence: sent.messages, failure },
            None if !sent.is_all => Segment::Data { sequence: sent.messages, is_last: true, data: Vec::new() },
            _ => return,
        };
        // If not, the peer's own deadline ends it there.
        let _ = self.peer.send(last).await;
    }
}

fn cost(data: &[u8]) -> u64 {
    if data.is_empty() { 0 } else { data.len().max(LEAST_COST) as u64 }
}
