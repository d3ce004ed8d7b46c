//! Transports to use as they are, or to wrap.

use async_trait::async_trait;
use futures::channel::oneshot;
use rand::rngs::OsRng;

use super::forwarder::MixForwardingSender;
use super::gateway_client::GatewayClient;
use super::{ErasedGatewayError, GatewayReceiver, GatewaySender, GatewayTransceiver, PacketRouter};
use crate::error::GatewayResult;
use crate::mixnet::{ClientRequest, MixPacket, NodeIdentity, RawFd, ed25519};

/// Packets that wait in a transport, about 160 MB.
const MOST_PACKETS: usize = 1 << 16;

/// A gateway behind a [`GatewayClient`]. What it delivers goes to the client, and to the router that the program has named.
pub struct RemoteGateway<C, St>(GatewayClient<C, St>);

/// A gateway in the same process, behind two channels.
#[derive(Debug)]
pub struct LocalGateway {
    identity: NodeIdentity,
    packets: MixForwardingSender,
    router: Option<oneshot::Sender<PacketRouter>>,
}

/// Why a gateway is not told where to deliver.
#[derive(Debug, thiserror::Error)]
pub enum LocalGatewayError {
    /// It was before.
    #[error("this transport already has a client: create one per client")]
    PacketRouterAlreadySet,
    /// It does not listen.
    #[error("the gateway is no longer waiting for its client")]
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
#[error("the mock gateway keeps {MOST_PACKETS} packets at most")]
pub struct MockGatewayError;

impl<C, St> RemoteGateway<C, St> {
    /// The client that gets this transport must have the same identity.
    pub fn new(gateway_client: GatewayClient<C, St>) -> Self {
        Self(gateway_client)
    }
}

#[async_trait]
impl<C, St> GatewayTransceiver for RemoteGateway<C, St> {
    fn gateway_identity(&self) -> NodeIdentity {
        self.0.gateway_identity()
    }

    fn ws_fd(&self) -> Option<RawFd> {
        self.0.ws_fd()
    }

    async fn send_client_request(&mut self, message: ClientRequest) -> GatewayResult<()> {
        self.0.send_client_request(message).await
    }
}

#[async_trait]
impl<C, St> GatewaySender for RemoteGateway<C, St> {
    async fn send_mix_packet(&mut self, packet: MixPacket) -> Result<(), ErasedGatewayError> {
        self.0.send_mix_packet(packet).await.map_err(ErasedGatewayError::new)
    }
}

impl<C, St> GatewayReceiver for RemoteGateway<C, St> {
    fn set_packet_router(&mut self, router: PacketRouter) -> Result<(), ErasedGatewayError> {
        self.0.deliver_to(router);
        Ok(())
    }
}

impl LocalGateway {
    /// The gateway forwards what comes out of `packets`, and delivers to what comes out of `router`.
    pub fn new(identity: NodeIdentity, packets: MixForwardingSender, router: oneshot::Sender<PacketRouter>) -> Self {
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
    async fn send_client_request(&mut self, _: ClientRequest) -> GatewayResult<()> {
        Ok(())
    }
}

#[async_trait]
impl GatewaySender for LocalGateway {
    async fn send_mix_packet(&mut self, packet: MixPacket) -> Result<(), ErasedGatewayError> {
        if self.packets.len() >= MOST_PACKETS {
            return Err(ErasedGatewayError::new("the gateway is not reading packets from its channel"));
        }
        self.packets.forward_client_packet_without_delay(packet).map_err(ErasedGatewayError::new)
    }
}

impl GatewayReceiver for LocalGateway {
    fn set_packet_router(&mut self, router: PacketRouter) -> Result<(), ErasedGatewayError> {
        let gateway =
            self.router.take().ok_or_else(|| ErasedGatewayError::new(LocalGatewayError::PacketRouterAlreadySet))?;
        gateway.send(router).map_err(|_| ErasedGatewayError::new(LocalGatewayError::FailedPacketRouterSetup))
    }
}

impl MockGateway {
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

    async fn send_client_request(&mut self, _: ClientRequest) -> GatewayResult<()> {
        Ok(())
    }
}

#[async_trait]
impl GatewaySender for MockGateway {
    async fn send_mix_packet(&mut self, packet: MixPacket) -> Result<(), ErasedGatewayError> {
        if self.sent.len() >= MOST_PACKETS {
            return Err(ErasedGatewayError::new(MockGatewayError));
        }
        self.sent.push(packet);
        Ok(())
    }
}

impl GatewayReceiver for MockGateway {}
