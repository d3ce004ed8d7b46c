//! Ways to a gateway that a program brings along, in the place of the client's websocket.

pub mod forwarder;
pub mod gateway_client;
mod ready_made;

use std::time::Duration;

use async_trait::async_trait;
use futures::channel::mpsc::UnboundedSender;
pub use ready_made::{LocalGateway, LocalGatewayError, MockGateway, MockGatewayError, RemoteGateway};
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::mpsc::{self};
use tokio::task::coop::consume_budget;
use tokio::time::{Instant, sleep_until, timeout};

use super::work::Work;
use super::{ClientRequest, MixPacket, NodeIdentity, RawFd};
use crate::ShutdownToken;
pub use crate::error::GatewayClientError;
use crate::error::GatewayResult;

/// Deliveries that wait for the client, about 26 MB.
const DELIVERIES: usize = 1 << 14;
/// For a transport to take something.
const PATIENCE: Duration = Duration::from_secs(30);

/// Any error of a transport.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct ErasedGatewayError(#[from] Box<dyn std::error::Error + Send + Sync>);

/// Both directions. Registration, payment and coming back after a failure are its own business: at its first error the client
/// ends.
#[async_trait]
pub trait GatewayTransceiver: GatewaySender + GatewayReceiver {
    /// The gateway in the client's address.
    fn gateway_identity(&self) -> NodeIdentity;

    /// Its socket, if it has one.
    fn ws_fd(&self) -> Option<RawFd>;

    /// Hands the gateway a request.
    async fn send_client_request(&mut self, message: ClientRequest) -> Result<(), GatewayClientError>;
}

/// Towards the mixnet.
#[async_trait]
pub trait GatewaySender {
    /// Has a packet forwarded.
    async fn send_mix_packet(&mut self, packet: MixPacket) -> Result<(), ErasedGatewayError>;

    /// The same for several.
    async fn batch_send_mix_packets(&mut self, packets: Vec<MixPacket>) -> Result<(), ErasedGatewayError> {
        for packet in packets {
            self.send_mix_packet(packet).await?;
        }
        Ok(())
    }
}

/// Towards the client.
pub trait GatewayReceiver {
    /// Is told once, before any packet, where deliveries go. A transport that only sends leaves this out.
    fn set_packet_router(&mut self, _router: PacketRouter) -> Result<(), ErasedGatewayError> {
        Ok(())
    }
}

/// Takes what a gateway has unwrapped.
pub trait GatewayPacketRouter {
    /// Why it does not.
    type Error: std::error::Error;

    /// Parts of messages and acks, which their lengths tell apart.
    fn route_received(&self, unwrapped: Vec<Vec<u8>>) -> Result<(), Self::Error> {
        let (acks, parts) =
            unwrapped.into_iter().partition(|bytes| bytes.len() == nym_packets::PacketSize::Ack.plaintext_len());
        self.route_mixnet_messages(parts)?;
        self.route_acks(acks)
    }

    /// Parts of messages.
    fn route_mixnet_messages(&self, parts: Vec<Vec<u8>>) -> Result<(), Self::Error>;

    /// Acks.
    fn route_acks(&self, acks: Vec<Vec<u8>>) -> Result<(), Self::Error>;
}

/// The way into a client. It fails if the client has ended, or is far behind.
#[derive(Clone, Debug)]
pub struct PacketRouter(Destination);

#[derive(Clone, Debug)]
enum Destination {
    Client(mpsc::Sender<Vec<u8>>),
    Program { acks: Batches, parts: Batches },
}

/// Takes deliveries for a program that opens them itself.
pub type Batches = UnboundedSender<Vec<Vec<u8>>>;

impl ErasedGatewayError {
    /// Of an error, or a text.
    pub fn new(error: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> Self {
        Self(error.into())
    }
}

impl PacketRouter {
    /// The way into a program instead.
    pub fn new(acks: Batches, parts: Batches, _: ShutdownToken) -> Self {
        Self(Destination::Program { acks, parts })
    }

    /// Takes parts of messages.
    pub fn route_mixnet_messages(&self, batch: Vec<Vec<u8>>) -> GatewayResult<()> {
        match &self.0 {
            Destination::Program { parts, .. } => hand_over(parts, batch),
            Destination::Client(client) => {
                batch.into_iter().try_for_each(|part| client.try_send(part)).map_err(|error| match error {
                    TrySendError::Full(_) => failed("packets arrive faster than the client can decrypt them"),
                    TrySendError::Closed(_) => GatewayClientError::MixnetMsgSenderFailedToSend,
                })
            }
        }
    }

    /// Takes acks.
    pub fn route_acks(&self, batch: Vec<Vec<u8>>) -> GatewayResult<()> {
        match &self.0 {
            Destination::Program { acks, .. } => hand_over(acks, batch),
            Destination::Client(_) => self.route_mixnet_messages(batch),
        }
    }

    /// Takes parts and acks, and waits while the client is behind. The published SDK does not have this.
    ///
    /// # Errors
    /// The client has ended.
    pub async fn route_patiently(&self, unwrapped: Vec<Vec<u8>>) -> GatewayResult<()> {
        let Destination::Client(client) = &self.0 else { return self.route_received(unwrapped) };
        for delivered in unwrapped {
            client.send(delivered).await.map_err(|_| GatewayClientError::MixnetMsgSenderFailedToSend)?;
        }
        Ok(())
    }
}

impl GatewayPacketRouter for PacketRouter {
    type Error = GatewayClientError;

    fn route_mixnet_messages(&self, parts: Vec<Vec<u8>>) -> GatewayResult<()> {
        Self::route_mixnet_messages(self, parts)
    }

    fn route_acks(&self, acks: Vec<Vec<u8>>) -> GatewayResult<()> {
        Self::route_acks(self, acks)
    }
}

#[async_trait]
impl<G: GatewayTransceiver + ?Sized + Send> GatewayTransceiver for Box<G> {
    fn gateway_identity(&self) -> NodeIdentity {
        G::gateway_identity(self)
    }

    fn ws_fd(&self) -> Option<RawFd> {
        G::ws_fd(self)
    }

    async fn send_client_request(&mut self, message: ClientRequest) -> GatewayResult<()> {
        G::send_client_request(self, message).await
    }
}

#[async_trait]
impl<G: GatewaySender + ?Sized + Send> GatewaySender for Box<G> {
    async fn send_mix_packet(&mut self, packet: MixPacket) -> Result<(), ErasedGatewayError> {
        G::send_mix_packet(self, packet).await
    }

    async fn batch_send_mix_packets(&mut self, packets: Vec<MixPacket>) -> Result<(), ErasedGatewayError> {
        G::batch_send_mix_packets(self, packets).await
    }
}

impl<G: GatewayReceiver + ?Sized> GatewayReceiver for Box<G> {
    fn set_packet_router(&mut self, router: PacketRouter) -> Result<(), ErasedGatewayError> {
        G::set_packet_router(self, router)
    }
}

pub(super) type Transceiver = Box<dyn GatewayTransceiver + Send + Sync>;

/// A transport that delivers to a client.
pub(super) struct Transport {
    transceiver: Transceiver,
    deliveries: mpsc::Receiver<Vec<u8>>,
}

impl Transport {
    pub(super) fn new(mut transceiver: Transceiver) -> Result<Self, crate::ClientCoreError> {
        let (router, deliveries) = mpsc::channel(DELIVERIES);
        transceiver.set_packet_router(PacketRouter(Destination::Client(router)))?;
        Ok(Self { transceiver, deliveries })
    }

    /// Works until the client disconnects or the transport fails.
    pub(super) async fn run(
        mut self,
        work: &mut Work,
        mut to_say: mpsc::Receiver<ClientRequest>,
        last_word: Option<ClientRequest>,
    ) -> GatewayResult<()> {
        loop {
            let next = work.due().await;
            let is_due = next <= Instant::now();
            // Sending stands right behind reading, as in the driver.
            tokio::select! {
                Some(delivered) = self.deliveries.recv() => work.deliver(&delivered),
                () = consume_budget(), if is_due => if let Some(packet) = work.next_packet() {
                    timeout(PATIENCE, self.transceiver.send_mix_packet(packet)).await.map_err(|_| GatewayClientError::Timeout)?.map_err(failed)?;
                },
                Some(request) = to_say.recv() => self.say(request).await?,
                () = sleep_until(next), if !is_due => {}
                next = work.attend() => if next.is_break() { break },
            }
        }
        for request in std::iter::from_fn(|| to_say.try_recv().ok()).chain(last_word) {
            self.say(request).await?;
        }
        Ok(())
    }

    async fn say(&mut self, request: ClientRequest) -> GatewayResult<()> {
        timeout(PATIENCE, self.transceiver.send_client_request(request))
            .await
            .map_err(|_| GatewayClientError::Timeout)?
    }
}

fn hand_over(program: &Batches, batch: Vec<Vec<u8>>) -> GatewayResult<()> {
    if batch.is_empty() {
        return Ok(());
    }
    if program.len() >= DELIVERIES {
        return Err(failed("packets arrive faster than the application reads them"));
    }
    program.unbounded_send(batch).map_err(|_| GatewayClientError::MixnetMsgSenderFailedToSend)
}

fn failed(reason: impl ToString) -> GatewayClientError {
    GatewayClientError::Connection { stage: "using the custom transport", reason: reason.to_string() }
}
