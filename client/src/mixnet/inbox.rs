//! Messages that the application has not fetched yet.

use std::fmt;
use std::sync::Arc;
use std::task::{Context, Poll};

use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::engine::Received;

/// Bytes that wait at most; what comes then is lost.
const MOST_BYTES: usize = 128 << 20;
/// What a message costs besides its bytes.
const OVERHEAD: usize = 256;

/// Where messages are put.
pub(super) struct Deliveries {
    messages: UnboundedSender<(Received, OwnedSemaphorePermit)>,
    room: Arc<Semaphore>,
}

/// Where they are fetched.
pub(super) struct Inbox(UnboundedReceiver<(Received, OwnedSemaphorePermit)>);

impl Deliveries {
    pub(super) fn push(&self, received: Received) {
        let cost = u32::try_from(received.message.message.len() + OVERHEAD).unwrap_or(u32::MAX);
        match self.room.clone().try_acquire_many_owned(cost) {
            // Nobody fetches it if the client has streams only, or is about to end.
            Ok(room) => drop(self.messages.send((received, room))),
            Err(_) => tracing::warn!("dropped a message: the application is not reading its queue"),
        }
    }
}

impl Inbox {
    pub(super) fn new() -> (Deliveries, Self) {
        let (messages, receiver) = unbounded_channel();
        (Deliveries { messages, room: Arc::new(Semaphore::new(MOST_BYTES)) }, Self(receiver))
    }

    /// One that nothing comes into any more.
    pub(super) fn ended() -> Self {
        Self::new().1
    }

    /// The messages that are there.
    pub(super) fn waiting(&mut self) -> impl Iterator<Item = Received> {
        std::iter::from_fn(|| self.0.try_recv().ok().map(|(received, _)| received))
    }

    pub(super) fn poll_next(&mut self, context: &mut Context<'_>) -> Poll<Option<Received>> {
        self.0.poll_recv(context).map(|next| next.map(|(received, _)| received))
    }
}

impl fmt::Debug for Inbox {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Inbox({} messages)", self.0.len())
    }
}
