//! A connection on which packets flow.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use futures::{SinkExt, StreamExt};
use nym_node_requests::GatewayMessage;
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::Message as Frame;

use crate::ShutdownToken;
use crate::error::{GatewayClientError, GatewayResult};
use crate::mixnet::bandwidth::Bandwidth;
use crate::mixnet::gateway::Connection;
use crate::mixnet::transport::{PATIENCE, PacketRouter, failed};
use crate::mixnet::wallet::GatewayWallet;

/// Frames that wait for the socket.
const WAITING: usize = 16;

/// When it is dropped, what it has taken is still written.
pub(super) struct Line {
    pub(super) frames: mpsc::Sender<Frame>,
    task: JoinHandle<()>,
}

/// What outlasts a connection.
#[derive(Default)]
pub(super) struct Shared {
    pub(super) routers: Mutex<Vec<PacketRouter>>,
    pub(super) bandwidth: AtomicI64,
}

impl Line {
    pub(super) fn start(
        connection: Connection,
        wallet: Option<Arc<GatewayWallet>>,
        shared: Arc<Shared>,
        token: ShutdownToken,
    ) -> Self {
        let (frames, waiting) = mpsc::channel(WAITING);
        if let Some(request) = connection.delivery_request() {
            frames.try_send(request).expect("a new channel has room");
        }
        let requests = frames.downgrade();
        let task = tokio::spawn(async move {
            if let Some(Err(error)) =
                token.run_until_cancelled(carry(connection, wallet, &shared, waiting, requests)).await
            {
                tracing::warn!(%error, "the connection to the gateway is gone");
            }
        });
        Self { frames, task }
    }

    pub(super) async fn close(self) -> GatewayResult<()> {
        drop(self.frames);
        self.task.await.map_err(failed)
    }
}

async fn carry(
    connection: Connection,
    wallet: Option<Arc<GatewayWallet>>,
    shared: &Shared,
    mut waiting: mpsc::Receiver<Frame>,
    requests: mpsc::WeakSender<Frame>,
) -> GatewayResult<()> {
    let Connection { socket, key, bandwidth, early } = connection;
    let ((mut sink, incoming), mut bandwidth) =
        (socket.split(), Bandwidth::new(key.clone(), wallet.clone(), bandwidth));
    let mut incoming = futures::stream::iter(early).map(Frame::Binary).map(Ok).chain(incoming);
    let writing = async {
        while let Some(frame) = waiting.recv().await {
            wallet.iter().filter(|_| frame.is_binary()).for_each(|wallet| wallet.count(frame.len()));
            timeout(PATIENCE, sink.send(frame)).await.map_err(failed)?.map_err(failed)?;
        }
        timeout(PATIENCE, sink.close()).await.map_err(failed)?.map_err(failed)
    };
    let reading = async {
        loop {
            if let Some((request, frames)) = bandwidth.request().zip(requests.upgrade()) {
                frames.send(Frame::Text(request.to_json().into())).await.map_err(failed)?;
            }
            let frame = tokio::select! {
                frame = incoming.next() => frame.ok_or(GatewayClientError::ConnectionAbruptlyClosed)?,
                () = bandwidth.paying() => continue,
            };
            match frame.map_err(failed)? {
                Frame::Binary(frame) => shared.deliver(key.open_push(&frame)?).await,
                Frame::Text(text) => {
                    if let Ok(message) = GatewayMessage::from_json(&text) {
                        shared.note(&message);
                        bandwidth.take(&message).await;
                    }
                }
                _ => {}
            }
        }
    };
    tokio::select! {
        end = writing => end,
        end = reading => end,
    }
}

impl Shared {
    /// One that does not read keeps nothing from the other.
    async fn deliver(&self, delivered: Vec<u8>) {
        let routers = self.routers.lock().clone();
        for router in routers {
            if let Err(error) = router.route_patiently(vec![delivered.clone()]).await {
                tracing::debug!(%error, "cannot pass on a received packet");
            }
        }
    }

    fn note(&self, message: &GatewayMessage) {
        if let GatewayMessage::Send { remaining_bandwidth: bytes, .. }
        | GatewayMessage::Bandwidth { available_total: bytes, .. } = message
        {
            self.bandwidth.store(*bytes, Ordering::Relaxed);
        }
    }
}
