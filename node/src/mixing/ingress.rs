//! Reading packets from connections (2.1, 2.2). Whoever connects only writes.

use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use nym_io::clock;
use nym_io::net::{TcpListener, TcpStream};
use nym_node_links::{LinkError, Opener, answer};
use nym_packets::{Frame, PacketError, PublicKey, SecretKey};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::{Semaphore, watch};
use tokio::time::timeout;

use super::loss::Loss;
use super::next_hops::NextHops;
use super::processor::Received;
use crate::DropReason;
use crate::accept::accept;
use crate::data_plane::DataPlane;

/// Connections at a time.
const MOST_CONNECTIONS: usize = 4096;
/// How many of them are for callers that are no listed nodes, by their key or, without encryption, by their address.
const MOST_STRANGERS: usize = 2048;
/// Bytes that are read at once: 27 packets of the usual size.
const CHUNK: usize = 64 << 10;
/// For a caller's first byte. It calls because it has a packet.
const FIRST_BYTE: Duration = Duration::from_secs(10);
/// A connection without packets ends after it: whoever sent them may be gone without a word.
const IDLE: Duration = Duration::from_secs(600);

/// Where packets come in.
pub(crate) struct Ingress {
    pub(crate) loss: Arc<Loss>,
    key: SecretKey,
    next_hops: Arc<NextHops>,
    data_plane: Arc<DataPlane>,
    strangers: Semaphore,
    is_stopping: watch::Receiver<bool>,
}

impl Ingress {
    /// `key` is the one that the node announces.
    pub(crate) fn new(
        key: SecretKey,
        next_hops: Arc<NextHops>,
        data_plane: Arc<DataPlane>,
        is_stopping: watch::Receiver<bool>,
    ) -> Self {
        Self {
            loss: Arc::default(),
            key,
            next_hops,
            data_plane,
            strangers: Semaphore::new(MOST_STRANGERS),
            is_stopping,
        }
    }

    /// Takes packets until the node stops and its callers have hung up.
    pub(crate) async fn listen(self, listener: TcpListener) {
        let ingress = Arc::new(self);
        let serve = |stream, address| {
            let ingress = ingress.clone();
            async move {
                let _open = ingress.data_plane.counters().from_nodes.guard();
                if let Err(error) = ingress.serve(stream, address).await {
                    tracing::debug!(%address, %error, "a connection is closed");
                }
            }
        };
        accept(listener, MOST_CONNECTIONS, ingress.stopping(), serve).await;
    }

    async fn stopping(&self) {
        // Without a sender the node is gone.
        let _ = self.is_stopping.clone().wait_for(|is_stopping| *is_stopping).await;
    }

    async fn serve(&self, mut stream: TcpStream, address: SocketAddr) -> Result<(), LinkError> {
        let mut first = [0];
        if timeout(FIRST_BYTE, stream.peek(&mut first)).await.map_err(io::Error::from)?? == 0 {
            return Ok(());
        }
        let is_plain = Frame::split_from(&first).is_ok();
        let (opener, caller) = if is_plain {
            let refusal = LinkError::Unexpected("unencrypted connection from an address whose nodes all use Noise");
            self.next_hops.knows_plain_caller(address.ip()).ok_or(refusal)?;
            (None, None)
        } else {
            let (opener, caller) = answer(&mut stream, &self.key).await.inspect_err(|_| self.count_malformed())?;
            (Some(opener), Some(caller))
        };
        let is_known = || match &caller {
            Some(key) => self.next_hops.knows_caller(key),
            None => self.next_hops.knows_plain_caller(address.ip()) == Some(true),
        };
        let crowded = |_| LinkError::Unexpected("too many connections from peers that are not listed nodes");
        let mut place = (!is_known()).then(|| self.strangers.try_acquire().map_err(crowded)).transpose()?;
        // A node may have read the network a moment before this one, and keeps its link for as long as it has packets. The
        // network is read again once for a link, not for as long as a stranger keeps it.
        if place.is_some() && caller.is_some() {
            self.next_hops.miss();
            self.next_hops.upstream.wait_for_agents().await;
        }
        let is_from_node = || {
            place.take_if(|_| is_known());
            place.is_none()
        };
        self.read(stream, opener, caller, is_from_node).await
    }

    /// Takes packets until the connection ends or nobody knows where its next frame begins.
    async fn read(
        &self,
        mut stream: TcpStream,
        mut opener: Option<Opener>,
        caller: Option<PublicKey>,
        mut is_from_node: impl FnMut() -> bool,
    ) -> Result<(), LinkError> {
        let (mut bytes, mut opened) = (Vec::new(), Vec::new());
        let (mut stopping, mut is_half_closed) = (pin!(self.stopping()), false);
        loop {
            bytes.reserve(CHUNK);
            let read = tokio::select! {
                read = timeout(IDLE, stream.read_buf(&mut bytes)) => read.unwrap_or(Ok(0))?,
                () = &mut stopping, if !is_half_closed => {
                    // The caller hangs up when it sees this, and what it has written until then is still read.
                    stream.shutdown().await?;
                    is_half_closed = true;
                    continue;
                }
            };
            if read == 0 {
                return Ok(());
            }
            let arrived = clock::now();
            let frames = match &mut opener {
                Some(opener) => {
                    let read = opener.open(&bytes, &mut opened).inspect_err(|_| self.count_malformed())?;
                    bytes.drain(..read);
                    &mut opened
                }
                None => &mut bytes,
            };
            let may_repeat = caller.is_some_and(|key| self.next_hops.upstream.may_repeat(&key));
            let ((mut received, rest), is_from_node) = (split(frames, may_repeat), is_from_node());
            self.loss.apply(&mut received, is_from_node);
            self.data_plane.receive(received, arrived, is_from_node).await;
            let rest = rest.inspect_err(|_| self.count_malformed())?;
            frames.drain(..frames.len() - rest);
        }
    }

    fn count_malformed(&self) {
        self.data_plane.counters().drop_packets(DropReason::Malformed, 1);
    }
}

/// All whole packets, and how many bytes are left of the next one.
fn split(mut bytes: &[u8], may_repeat: bool) -> (Vec<Received>, Result<usize, PacketError>) {
    let mut received = Vec::new();
    loop {
        // Between frames there may be zeros, where messages have one length.
        while let [0, rest @ ..] = bytes {
            bytes = rest;
        }
        match Frame::split_from(bytes) {
            Ok(Some((Frame { rotation, packet }, rest))) => {
                received.push(Received { rotation, packet: packet.to_vec(), may_repeat });
                bytes = rest;
            }
            Ok(None) => return (received, Ok(bytes.len())),
            Err(error) => return (received, Err(error)),
        }
    }
}
