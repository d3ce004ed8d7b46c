//! A connected client.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};
use std::time::Duration;

use async_trait::async_trait;
use futures::future::BoxFuture;
use futures::{Stream, StreamExt};
use nym_topology::{NymRouteProvider, NymTopology};
use parking_lot::Mutex;
use tokio::sync::{RwLock, RwLockReadGuard, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

use super::directory::Listings;
use super::ed25519::{KeyPair, Signature};
use super::ends::Ends;
use super::inbox::Inbox;
use super::topology::HopStake;
use super::work::Handles;
use super::{
    ClientRequest, ClientRequestSender, ClientStatsEvents, ClientStatsSender, ConnectionCommandSender,
    GatewayConnection, InputMessage, LaneQueueLengths, MixnetClientSender, MixnetListener, MixnetMessageSender,
    MixnetStream, Recipient, ReconstructedMessage,
};
use crate::{DebugConfig, Error, Result, ShutdownToken};

/// How long [`MixnetClient::disconnect`] waits for what was sent last to arrive.
const FAREWELL: Duration = Duration::from_secs(5);
/// How long the gateway and the store may take after that, or the gateway for a request.
const PATIENCE: Duration = Duration::from_secs(15);

/// A client of the mixnet. It ends when it is dropped; [`Self::disconnect`] lets it finish what it is sending.
///
/// Messages come from [`Self::wait_for_messages`], or one by one from the client as a [`Stream`]. The gateway may go away
/// and come back meanwhile.
#[derive(Debug)]
pub struct MixnetClient {
    pub(super) address: Recipient,
    pub(super) identity: Arc<KeyPair>,
    pub(super) config: Box<DebugConfig>,
    pub(super) handles: Handles,
    pub(super) has_listener: bool,
    pub(super) listings: Arc<Listings>,
    pub(super) ends: Arc<Ends>,
    pub(super) nym_apis: Vec<url::Url>,
    pub(super) route: nym_net::Route,
    /// What was last shown of them.
    pub(super) shown: Box<RwLock<NymRouteProvider>>,
    pub(super) connection: Arc<Mutex<GatewayConnection>>,
    /// Cancelled when the client ends, and ends it.
    pub(super) ended: ShutdownToken,
    /// That of `custom_shutdown`, which the client's task cancels at its end.
    pub(super) programs_token: Option<ShutdownToken>,
    pub(super) tasks: JoinSet<()>,
}

impl MixnetClient {
    /// A client of the environment's network, whose keys are forgotten when it ends.
    ///
    /// # Errors
    /// As [`DisconnectedMixnetClient::connect_to_mixnet`](super::DisconnectedMixnetClient::connect_to_mixnet).
    pub async fn connect_new() -> Result<Self> {
        super::MixnetClientBuilder::new_ephemeral().build()?.connect_to_mixnet().await
    }

    /// False once it has given up on its gateway.
    pub(crate) fn is_running(&self) -> bool {
        !self.ended.is_cancelled()
    }

    /// Where others reach this client.
    pub fn nym_address(&self) -> &Recipient {
        &self.address
    }

    /// How far its list of the network's nodes can be believed, and how old it is.
    pub fn network_status(&self) -> nym_topology::Status {
        self.listings.current().status
    }

    /// The stake behind each layer in this epoch, and behind its entry and its exit when it chose them. A gateway that the
    /// application has named or the client has kept is not listed. [`HopStake::warning`] says whether a hop is too cheap to watch.
    pub fn hop_stakes(&self) -> watch::Receiver<Vec<HopStake>> {
        self.listings.stakes.subscribe()
    }

    /// All that it knows of the network's nodes; `None` while it goes by nodes that the program has chosen.
    pub fn network_nodes(&self) -> Option<Arc<nym_topology::Topology>> {
        self.listings.current().network.clone()
    }

    /// The identity in the client's address. At any gateway but its first, it may be derived from the stored one.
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
        self.handles.sender.clone()
    }

    /// The messages that have arrived, in their order; waits if there is none. `None` once the client has ended.
    ///
    /// Nothing is lost if this is dropped before it returns.
    pub async fn wait_for_messages(&mut self) -> Option<Vec<ReconstructedMessage>> {
        let first = self.next().await?;
        Some([first].into_iter().chain(self.handles.inbox.waiting().map(|received| received.message)).collect())
    }

    /// The next message that has come by a reply block which `peer` was given; all others are dropped. A client that talks to one
    /// service anonymously reads this way: if it heeded messages to its address, the service could try out whose it is.
    ///
    /// `None` once the client has ended. Nothing is lost if this is dropped before it returns.
    pub async fn next_answer_of(&mut self, peer: Recipient) -> Option<Vec<u8>> {
        loop {
            let received = self.next_with_origin().await?;
            if received.answered_by == Some(peer) {
                return Some(received.message.message);
            }
        }
    }

    /// The next message with whose reply block has brought it, for a client that talks to several services.
    pub async fn next_with_origin(&mut self) -> Option<super::engine::Received> {
        std::future::poll_fn(|context| self.handles.inbox.poll_next(context)).await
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
    /// [`crate::ClientCoreError::NoGatewayWithId`], [`Error::MessageSendingFailure`].
    pub async fn open_stream(&mut self, recipient: Recipient, surbs: Option<u32>) -> Result<MixnetStream> {
        self.leave_to_streams();
        self.open_beside_messages(recipient, surbs.unwrap_or(10))
    }

    /// Takes the streams that others open. From then on the client has streams only, as after [`Self::open_stream`].
    ///
    /// # Errors
    /// [`Error::ListenerAlreadyTaken`].
    pub fn listener(&mut self) -> Result<MixnetListener> {
        self.leave_to_streams();
        self.listen_beside_messages().map(|(listener, _)| listener)
    }

    /// A stream of a new client that goes on with messages.
    pub(crate) fn open_beside_messages(&mut self, recipient: Recipient, surbs: u32) -> Result<MixnetStream> {
        if !self.is_running() {
            return Err(Error::MessageSendingFailure);
        }
        self.listings.current().topology.check_gateway(recipient.gateway())?;
        self.handles.streams.begin(&mut self.handles.inbox);
        Ok(self.handles.streams.open(recipient, surbs))
    }

    /// The listener of a client that goes on with messages, and those that have come so far.
    pub(crate) fn listen_beside_messages(&mut self) -> Result<(MixnetListener, Vec<ReconstructedMessage>)> {
        if std::mem::replace(&mut self.has_listener, true) {
            return Err(Error::ListenerAlreadyTaken);
        }
        let Handles { streams, inbox, .. } = &mut self.handles;
        Ok((
            MixnetListener(streams.clone()),
            streams.begin(inbox).into_iter().map(|received| received.message).collect(),
        ))
    }

    fn leave_to_streams(&mut self) {
        self.handles.sender.streams.store(true, Ordering::Relaxed);
        self.handles.streams.begin(&mut std::mem::replace(&mut self.handles.inbox, Inbox::ended()));
    }

    /// Ends the client. What was sent before has some seconds to arrive; then the gateway is asked what the builder was told
    /// about forgetting and remembering.
    pub async fn disconnect(self) {
        self.disconnect_within(FAREWELL).await;
    }

    /// The same with more or less time, up to a day, for what was sent before. It returns as soon as that has arrived.
    pub async fn disconnect_within(mut self, patience: Duration) {
        let patience = patience.min(Duration::from_secs(24 * 3600));
        self.handles.leave.send_replace(Some(Instant::now() + patience));
        // Late or lost, the client ends all the same.
        let _ = timeout(patience + PATIENCE, async { while self.tasks.join_next().await.is_some() {} }).await;
        self.tasks.shutdown().await;
        // The task may not have got that far.
        self.programs_token.iter().for_each(ShutdownToken::cancel);
    }
}

/// For programs that choose their nodes.
impl MixnetClient {
    /// Uses these nodes from now on, whatever the network does. Without a node in each layer and the client's gateway **the
    /// client ends**, with an error in its log: it does not go on by nodes that the program has not chosen.
    pub async fn manually_overwrite_topology(&self, topology: NymTopology) {
        if let Err(error) = self.listings.overwrite(topology, self.address.gateway(), &self.config.topology) {
            tracing::error!(%error, "stopping the client: it cannot use the topology that it was given");
            self.ended.cancel();
        }
    }

    /// Goes by the network again, at once.
    pub fn restore_automatic_topology_refreshing(&self) {
        self.listings.restore();
    }

    /// The nodes in use. Holding the result holds nothing up, but further calls show the same until it is dropped.
    pub async fn read_current_route_provider(&self) -> Option<RwLockReadGuard<'_, NymRouteProvider>> {
        if let Ok(mut shown) = self.shown.try_write() {
            shown.topology.clone_from(&self.listings.current().nodes);
            shown.ignore_egress_epoch_roles = self.config.topology.ignore_egress_epoch_role;
        }
        Some(self.shown.read().await)
    }
}

/// For programs that embed a client.
impl MixnetClient {
    /// How much waits in each lane.
    pub fn shared_lane_queue_lengths(&self) -> LaneQueueLengths {
        self.handles.sender.shared_lane_queue_lengths()
    }

    /// Closes the lanes of connections, as [`MixnetClientSender::drop_lane`] does.
    pub fn connection_command_sender(&self) -> ConnectionCommandSender {
        self.handles.sender.commands.clone()
    }

    /// Is cancelled when the client ends, for whatever reason.
    pub fn cancellation_token(&self) -> CancellationToken {
        self.ended.inner().child_token()
    }

    /// The latest socket to the gateway.
    pub fn gateway_connection(&self) -> GatewayConnection {
        *self.connection.lock()
    }

    /// Takes requests for the gateway.
    pub fn client_request_sender(&self) -> ClientRequestSender {
        self.handles.for_gateway.clone()
    }

    /// Asks the gateway now to forget what the builder was told.
    ///
    /// # Errors
    /// [`Error::MessageSendingFailure`].
    pub async fn send_forget_me(&self) -> Result<()> {
        self.ask(self.config.forget_me.into()).await
    }

    /// Asks the gateway now to count the session.
    ///
    /// # Errors
    /// [`Error::MessageSendingFailure`].
    pub async fn send_remember_me(&self) -> Result<()> {
        self.ask(self.config.remember_me.into()).await
    }

    /// See [`ClientStatsSender`].
    pub fn send_stats_event(&self, event: ClientStatsEvents) {
        self.stats_events_reporter().report(event);
    }

    /// See [`ClientStatsSender`].
    pub fn stats_events_reporter(&self) -> ClientStatsSender {
        ClientStatsSender::default()
    }

    async fn ask(&self, request: ClientRequest) -> Result<()> {
        self.handles.for_gateway.send_timeout(request, PATIENCE).await.map_err(|_| Error::MessageSendingFailure)
    }
}

#[async_trait]
impl MixnetMessageSender for MixnetClient {
    async fn send(&self, message: InputMessage) -> Result<()> {
        self.handles.sender.send(message).await
    }

    fn try_send(&self, message: InputMessage) -> BoxFuture<'_, Result<()>> {
        self.handles.sender.try_send(message)
    }
}

impl Stream for MixnetClient {
    type Item = ReconstructedMessage;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<ReconstructedMessage>> {
        self.handles.inbox.poll_next(context).map(|next| next.map(|received| received.message))
    }
}
