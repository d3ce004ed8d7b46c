//! A connected client.

use super::directory::Listing;
use super::ed25519::{KeyPair, Signature};
use super::inbox::Inbox;
use super::stream::{MixnetListener, MixnetStream, Streams};
use super::{InputMessage, MixnetClientSender, MixnetMessageSender, Recipient, ReconstructedMessage};
use crate::Result;
use async_trait::async_trait;
use futures::Stream;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// How long [`MixnetClient::disconnect`] waits for what was sent last to arrive, and then for the gateway.
const FAREWELL: Duration = Duration::from_secs(5);

const STREAM_IDLE_TIMEOUT: Duration = Duration::from_secs(30 * 60);

/// A client of the mixnet. It ends when it is dropped; [`Self::disconnect`] lets it finish what it is sending.
///
/// Messages come from [`Self::wait_for_messages`], or one by one from the client as a [`Stream`]. The gateway may go away
/// and come back meanwhile.
#[derive(Debug)]
pub struct MixnetClient {
    address: Recipient,
    identity: Arc<KeyPair>,
    sender: MixnetClientSender,
    /// Streams have another one.
    inbox: Inbox,
    streams: Option<Streams>,
    pub(super) stream_idle_timeout: Duration,
    /// Parts of messages that have not arrived yet.
    unacknowledged: watch::Receiver<usize>,
    listings: watch::Receiver<Arc<Listing>>,
    tasks: JoinSet<()>,
}

impl MixnetClient {
    /// A client of the environment's network, whose keys are forgotten when it ends.
    ///
    /// # Errors
    /// As [`DisconnectedMixnetClient::connect_to_mixnet`](super::DisconnectedMixnetClient::connect_to_mixnet).
    pub async fn connect_new() -> Result<Self> {
        super::MixnetClientBuilder::new_ephemeral().build()?.connect_to_mixnet().await
    }

    pub(super) fn new(
        address: Recipient,
        identity: Arc<KeyPair>,
        sender: MixnetClientSender,
        inbox: Inbox,
        unacknowledged: watch::Receiver<usize>,
        listings: watch::Receiver<Arc<Listing>>,
        tasks: JoinSet<()>,
    ) -> Self {
        let (streams, stream_idle_timeout) = (None, STREAM_IDLE_TIMEOUT);
        Self { address, identity, sender, inbox, streams, stream_idle_timeout, unacknowledged, listings, tasks }
    }

    /// False once it has given up on its gateway.
    pub(crate) fn is_running(&self) -> bool {
        self.unacknowledged.has_changed().is_ok()
    }

    /// Where others reach this client.
    pub fn nym_address(&self) -> &Recipient {
        &self.address
    }

    /// How far its list of the network's nodes can be believed, and how old it is.
    pub fn network_status(&self) -> nym_topology::Status {
        self.listings.borrow().status
    }

    /// Who the client is.
    pub fn identity_keypair(&self) -> Arc<KeyPair> {
        self.identity.clone()
    }

    /// Signs as the client.
    pub fn sign(&self, message: &[u8]) -> Signature {
        self.identity.private_key().sign(message)
    }

    /// Signs a text as the client; the signature is text, too.
    pub fn sign_text(&self, message: &str) -> String {
        self.sign(message.as_bytes()).to_base58_string()
    }

    /// Sends messages of this client, from other tasks.
    pub fn split_sender(&self) -> MixnetClientSender {
        self.sender.clone()
    }

    /// The messages that have arrived, in their order; waits if there is none. `None` once the client has ended.
    ///
    /// Nothing is lost if this is dropped before it returns.
    pub async fn wait_for_messages(&mut self) -> Option<Vec<ReconstructedMessage>> {
        self.inbox.next_all().await
    }

    /// Calls a function with every message until the client ends.
    pub async fn on_messages<F: Fn(ReconstructedMessage)>(&mut self, function: F) {
        while let Some(messages) = self.wait_for_messages().await {
            messages.into_iter().for_each(&function);
        }
    }

    /// Opens a stream to a client that listens. Each message carries so many reply blocks, ten if nothing is said.
    ///
    /// From then on the client has streams only: [`Self::wait_for_messages`] returns `None`, and messages are refused.
    ///
    /// # Errors
    /// As [`MixnetMessageSender::send`].
    pub async fn open_stream(&mut self, recipient: Recipient, surbs: Option<u32>) -> Result<MixnetStream> {
        let sender = self.sender.clone();
        self.streams().open(sender, recipient, surbs.unwrap_or(10)).await
    }

    /// Takes the streams that others open. From then on the client has streams only, as after [`Self::open_stream`].
    ///
    /// # Errors
    /// [`Error::ListenerAlreadyTaken`](crate::Error::ListenerAlreadyTaken).
    pub fn listener(&mut self) -> Result<MixnetListener> {
        let sender = self.sender.clone();
        self.streams().listener(sender)
    }

    fn streams(&mut self) -> &mut Streams {
        self.streams.get_or_insert_with(|| {
            self.sender.leave_to_streams();
            let inbox = std::mem::replace(&mut self.inbox, Inbox::ended());
            let (streams, distributing) = Streams::new(inbox, self.stream_idle_timeout);
            self.tasks.spawn(distributing);
            streams
        })
    }

    /// Ends the client. What was sent before has some seconds to arrive.
    pub async fn disconnect(mut self) {
        // Late or lost, the client ends all the same.
        let _ = timeout(FAREWELL, self.unacknowledged.wait_for(|count| *count == 0)).await;
        self.sender.leaving.notify_one();
        let driver_ends = self.unacknowledged.wait_for(|_| false);
        let _ = timeout(FAREWELL, driver_ends).await;
        self.tasks.shutdown().await;
    }
}

#[async_trait]
impl MixnetMessageSender for MixnetClient {
    async fn send(&self, message: InputMessage) -> Result<()> {
        self.sender.send(message).await
    }
}

impl Stream for MixnetClient {
    type Item = ReconstructedMessage;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<ReconstructedMessage>> {
        self.inbox.poll_next(context)
    }
}
