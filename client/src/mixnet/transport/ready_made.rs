//! Transports to use as they are, or to wrap.

use super::{ErasedGatewayError, GatewayReceiver, GatewaySender, GatewayTransceiver, PATIENCE, PacketRouter, failed};
use crate::mixnet::bandwidth::top_up;
use crate::mixnet::directory::Gateway;
use crate::mixnet::gateway::{Access, Account, Connection, Socket};
use crate::mixnet::{ClientKeys, ClientRequest, MixPacket, NodeIdentity, RawFd, ed25519};
use crate::{Error, Result};
use async_trait::async_trait;
use futures::channel::{mpsc, oneshot};
use futures::stream::SplitSink;
use futures::{SinkExt, StreamExt};
use nym_packets::{ForwardForm, SessionKey};
use nym_topology::RoutingNode;
use rand::rngs::OsRng;
use tokio::task::JoinSet;
use tokio_tungstenite::tungstenite::Message as Frame;

/// One websocket to a gateway, with the bandwidth that it gives for nothing.
pub struct RemoteGateway {
    identity: NodeIdentity,
    descriptor: Option<RawFd>,
    key: SessionKey,
    sink: SplitSink<Socket, Frame>,
    router: Option<oneshot::Sender<PacketRouter>>,
    _reader: JoinSet<Option<()>>,
}

/// A gateway in the same process, behind two channels.
#[derive(Debug)]
pub struct LocalGateway {
    identity: NodeIdentity,
    packets: mpsc::Sender<MixPacket>,
    router: Option<oneshot::Sender<PacketRouter>>,
}

/// Why a gateway is not told where to deliver.
#[derive(Debug, thiserror::Error)]
pub enum LocalGatewayError {
    /// It was before.
    #[error("this transport has a client already: make one for each")]
    PacketRouterAlreadySet,
    /// It does not listen.
    #[error("the gateway does not wait for its client any more")]
    FailedPacketRouterSetup,
}

/// For a program's tests: it keeps the packets that it is given, and delivers nothing. The topology has to list its identity.
#[derive(Debug)]
pub struct MockGateway {
    identity: NodeIdentity,
    sent: Vec<MixPacket>,
}

/// A [`MockGateway`] keeps no more packets.
#[derive(Debug, thiserror::Error)]
#[error("the mock gateway keeps {} packets at most", MockGateway::MOST_PACKETS)]
pub struct MockGatewayError;

impl RemoteGateway {
    /// Registers with a gateway. The client that gets this transport must have the same keys.
    ///
    /// # Errors
    /// The node takes no clients, or not this one.
    pub async fn connect(keys: &ClientKeys, node: &RoutingNode) -> Result<Self> {
        let gateway = Gateway::new(node).ok_or(Error::UnknownGateway(node.identity_key))?;
        let access = Access::new(PATIENCE);
        let mut account = Account::new(keys.identity_keypair(), gateway, None, access.clone());
        let connection = account.connect().await?;
        let Connection { socket, key, early, .. } = top_up(&account, connection, None, true).await?;
        let (sink, incoming) = socket.split();
        let ((router, told), mut reader, opening) = (oneshot::channel(), JoinSet::new(), key.clone());
        let mut frames = futures::stream::iter(early).map(Frame::Binary).map(Ok).chain(incoming);
        reader.spawn(async move {
            let PacketRouter(deliveries) = told.await.ok()?;
            loop {
                if let Frame::Binary(frame) = frames.next().await?.ok()?
                    && let Ok(delivered) = opening.open_push(&frame)
                {
                    deliveries.send(delivered).await.ok()?;
                }
            }
        });
        let descriptor = access.latest.lock().gateway_ws_fd;
        Ok(Self { identity: node.identity_key, descriptor, key, sink, router: Some(router), _reader: reader })
    }
}

#[async_trait]
impl GatewayTransceiver for RemoteGateway {
    fn gateway_identity(&self) -> NodeIdentity {
        self.identity
    }

    fn ws_fd(&self) -> Option<RawFd> {
        self.descriptor
    }

    async fn send_client_request(&mut self, message: ClientRequest) -> Result<()> {
        self.sink.send(message.frame(&self.key)).await.map_err(failed)
    }
}

#[async_trait]
impl GatewaySender for RemoteGateway {
    async fn send_mix_packet(&mut self, packet: MixPacket) -> Result<(), ErasedGatewayError> {
        let frame = Frame::Binary(self.key.seal_request(&packet, ForwardForm::V2, &mut OsRng).into());
        self.sink.send(frame).await.map_err(ErasedGatewayError::new)
    }
}

impl GatewayReceiver for RemoteGateway {
    fn set_packet_router(&mut self, router: PacketRouter) -> Result<(), ErasedGatewayError> {
        tell(self.router.take(), router)
    }
}

impl LocalGateway {
    /// The gateway forwards what comes out of `packets`, and delivers to what comes out of `router`.
    pub fn new(
        identity: NodeIdentity,
        packets: mpsc::Sender<MixPacket>,
        router: oneshot::Sender<PacketRouter>,
    ) -> Self {
        Self { identity, packets, router: Some(router) }
    }
}

#[async_trait]
impl GatewayTransceiver for LocalGateway {
    fn gateway_identity(&self) -> NodeIdentity {
        self.identity
    }

    fn ws_fd(&self) -> Option<RawFd> {
        None
    }

    /// There is no registration to forget, and no session to count.
    async fn send_client_request(&mut self, _: ClientRequest) -> Result<()> {
        Ok(())
    }
}

#[async_trait]
impl GatewaySender for LocalGateway {
    async fn send_mix_packet(&mut self, packet: MixPacket) -> Result<(), ErasedGatewayError> {
        self.packets.send(packet).await.map_err(ErasedGatewayError::new)
    }
}

impl GatewayReceiver for LocalGateway {
    fn set_packet_router(&mut self, router: PacketRouter) -> Result<(), ErasedGatewayError> {
        tell(self.router.take(), router)
    }
}

impl MockGateway {
    const MOST_PACKETS: usize = 1 << 16;

    /// What it was given.
    pub fn sent(&self) -> &[MixPacket] {
        &self.sent
    }
}

impl Default for MockGateway {
    fn default() -> Self {
        Self { identity: *ed25519::KeyPair::new(&mut OsRng).public_key(), sent: Vec::new() }
    }
}

#[async_trait]
impl GatewayTransceiver for MockGateway {
    fn gateway_identity(&self) -> NodeIdentity {
        self.identity
    }

    fn ws_fd(&self) -> Option<RawFd> {
        None
    }

    async fn send_client_request(&mut self, _: ClientRequest) -> Result<()> {
        Ok(())
    }
}

#[async_trait]
impl GatewaySender for MockGateway {
    async fn send_mix_packet(&mut self, packet: MixPacket) -> Result<(), ErasedGatewayError> {
        if self.sent.len() >= Self::MOST_PACKETS {
            return Err(ErasedGatewayError::new(MockGatewayError));
        }
        self.sent.push(packet);
        Ok(())
    }
}

impl GatewayReceiver for MockGateway {}

fn tell(gateway: Option<oneshot::Sender<PacketRouter>>, router: PacketRouter) -> Result<(), ErasedGatewayError> {
    let gateway = gateway.ok_or_else(|| ErasedGatewayError::new(LocalGatewayError::PacketRouterAlreadySet))?;
    gateway.send(router).map_err(|_| ErasedGatewayError::new(LocalGatewayError::FailedPacketRouterSetup))
}
