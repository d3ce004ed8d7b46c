//! How messages get into a client.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use futures::future::BoxFuture;
use tokio::sync::{broadcast, mpsc, oneshot};
use tokio::time::timeout;

use super::{
    AnonymousSenderTag, ConnectionCommand, ConnectionCommandSender, IncludedSurbs, InputMessage, LaneQueueLengths,
    PacketType, Recipient, TransmissionLane,
};
use crate::{ClientCoreError, Error, Result};

/// How long a message waits for room behind others, or for the gateway to come back.
const PATIENCE: Duration = Duration::from_secs(5 * 60);

/// Sends messages. Import it to call its methods.
#[async_trait]
pub trait MixnetMessageSender {
    /// The type of packets that messages travel in, if it is not the usual one.
    fn packet_type(&self) -> Option<PacketType> {
        None
    }

    /// Sends a message. Returns when it is queued: it leaves packet by packet, and each packet again until it has arrived.
    ///
    /// An answer to a sender who has given no reply blocks, or fetches no answers, is dropped with a warning, as published:
    /// an error would let any stranger end a service that passes errors on. [`Self::try_send`] tells of it.
    ///
    /// # Errors
    /// [`crate::ClientCoreError::NoGatewayWithId`], [`crate::ClientCoreError::MessageTooLong`]; [`crate::ClientCoreError::Deadline`] if the gateway is away or others' messages take
    /// too long; [`Error::MessageSendingFailure`].
    async fn send(&self, message: InputMessage) -> Result<()>;

    /// The same, and an answer that is dropped is an error.
    ///
    /// # Errors
    /// As [`Self::send`]; [`crate::ClientCoreError::UnknownSender`], and [`ClientCoreError::Backlog`] if too many answers wait for their sender.
    fn try_send(&self, message: InputMessage) -> BoxFuture<'_, Result<()>> {
        self.send(message)
    }

    /// Sends a message that can be answered, without telling who has sent it.
    ///
    /// # Errors
    /// As [`Self::send`].
    async fn send_plain_message<M: AsRef<[u8]> + Send>(&self, address: Recipient, message: M) -> Result<()> {
        self.send_message(address, message, IncludedSurbs::default()).await
    }

    /// Sends a message with so many reply blocks.
    ///
    /// # Errors
    /// As [`Self::send`].
    async fn send_message<M: AsRef<[u8]> + Send>(
        &self,
        address: Recipient,
        message: M,
        surbs: IncludedSurbs,
    ) -> Result<()> {
        let (data, lane) = (message.as_ref().to_vec(), TransmissionLane::General);
        self.send(match surbs {
            IncludedSurbs::Amount(surbs) => InputMessage::new_anonymous(address, data, surbs, lane, self.packet_type()),
            IncludedSurbs::ExposeSelfAddress => InputMessage::new_regular(address, data, lane, self.packet_type()),
        })
        .await
    }

    /// Answers an anonymous sender.
    ///
    /// # Errors
    /// As [`Self::send`].
    async fn send_reply<M: AsRef<[u8]> + Send>(&self, recipient_tag: AnonymousSenderTag, message: M) -> Result<()> {
        let (data, lane) = (message.as_ref().to_vec(), TransmissionLane::General);
        self.send(InputMessage::new_reply(recipient_tag, data, lane, self.packet_type())).await
    }
}

/// Sends the messages of a client, from any task. It does not keep the client going.
#[derive(Clone, Debug)]
pub struct MixnetClientSender {
    pub(super) requests: mpsc::Sender<Request>,
    pub(super) commands: ConnectionCommandSender,
    pub(super) lengths: LaneQueueLengths,
    pub(super) line: super::line::Line,
    pub(super) broken: broadcast::WeakSender<TransmissionLane>,
    /// The client has streams, which are all that it sends.
    pub(super) streams: Arc<AtomicBool>,
}

/// A message for the driver.
#[derive(Debug)]
pub(super) struct Request {
    pub(super) message: InputMessage,
    /// Told when the message is queued.
    pub(super) queued: oneshot::Sender<Result<()>>,
}

impl MixnetClientSender {
    pub(crate) fn is_line_down(&self) -> bool {
        self.line.is_down()
    }

    /// How much waits in each lane.
    pub fn shared_lane_queue_lengths(&self) -> LaneQueueLengths {
        self.lengths.clone()
    }

    /// Forgets what has not arrived of the lane of a connection. Other lanes are shared, and stay as they are.
    pub fn drop_lane(&self, lane: TransmissionLane) {
        if let TransmissionLane::ConnectionId(id) = lane {
            // A client that has ended has no lanes.
            let _ = self.commands.unbounded_send(ConnectionCommand::Close(id));
        }
    }

    /// Tells from now on of lanes of which a packet is given up, unless that was to be sent only once. It closes with the client.
    pub fn broken_lanes(&self) -> broadcast::Receiver<TransmissionLane> {
        self.broken.upgrade().map_or_else(|| broadcast::channel(1).1, |broken| broken.subscribe())
    }

    async fn queue(&self, message: InputMessage) -> Result<()> {
        let (queued, answer) = oneshot::channel();
        let sending = async {
            self.requests.send(Request { message, queued }).await.map_err(|_| Error::MessageSendingFailure)?;
            answer.await.map_err(|_| Error::MessageSendingFailure)?
        };
        let stage = "waiting for room in the queue of messages";
        timeout(PATIENCE, sending).await.unwrap_or(Err(ClientCoreError::Deadline { stage, limit: PATIENCE }.into()))
    }
}

#[async_trait]
impl MixnetMessageSender for MixnetClientSender {
    async fn send(&self, message: InputMessage) -> Result<()> {
        match self.try_send(message).await {
            Err(Error::ClientCoreError(error @ (ClientCoreError::UnknownSender(_) | ClientCoreError::Backlog(_)))) => {
                tracing::warn!(%error, "dropped a reply");
                Ok(())
            }
            result => result,
        }
    }

    fn try_send(&self, message: InputMessage) -> BoxFuture<'_, Result<()>> {
        Box::pin(async move {
            if self.streams.load(Ordering::Relaxed) {
                return Err(Error::StreamModeActive);
            }
            self.queue(message).await
        })
    }
}
