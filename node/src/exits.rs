//! Exits as clients inside their gateway (3.11): a mailbox like every client's, but no socket, no tickets, and the node's own
//! knowledge of the network.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ed25519_dalek::SigningKey;
use futures::FutureExt;
use nym_exits::{Exit, Link, Service};
use nym_packets::{AckKey, Identity, SecretKey, SessionKey};
use nym_sdk::mixnet::transport::{
    ErasedGatewayError, GatewayReceiver, GatewaySender, GatewayTransceiver, PacketRouter,
};
use nym_sdk::mixnet::{
    ClientKeys, ClientRequest, Ephemeral, KeyStore, MixPacket, MixnetClient, MixnetClientBuilder, MixnetClientStorage,
    NodeIdentity, NymNetworkDetails, RawFd, Recipient, ed25519, x25519,
};
use nym_sdk::{DebugConfig, Error};
use nym_topology::Topology;
use rand::rngs::OsRng;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::data_plane::DataPlane;
use crate::gateway::clients::{Attachment, Clients};
use crate::gateway::connection::BACKPRESSURE;
use crate::keys::ServiceKeys;
use crate::mixing::egress::Load;

/// The name of the client that registers peers of the VPN.
pub(crate) const AUTHENTICATOR: &str = "authenticator";

/// Where a node's exits are reached, if it runs them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExitAddresses {
    /// Opens TCP connections.
    pub network_requester: Recipient,
    /// Routes IP packets.
    pub ip_packet_router: Recipient,
    /// Registers peers of the VPN.
    pub authenticator: Recipient,
}

/// An exit's way to its gateway.
struct Inside {
    address: Recipient,
    data_plane: Arc<DataPlane>,
    attachment: Attachment,
    delivering: JoinSet<()>,
}

impl ExitAddresses {
    /// Those that follow from a node's identity. A folder of upstream's has other keys: see [`crate::NodeKeys::exit_addresses`].
    pub fn of(identity: &SigningKey) -> Self {
        Self::with(&ServiceKeys::derived(identity.clone()))
    }

    pub(crate) fn with(keys: &ServiceKeys) -> Self {
        Self {
            network_requester: client_keys(keys, Service::NetworkRequester(Default::default()).name()).1,
            ip_packet_router: client_keys(keys, Service::IpPacketRouter(Default::default()).name()).1,
            authenticator: client_keys(keys, AUTHENTICATOR).1,
        }
    }
}

/// Gives an exit its mailbox, and returns what serves it. That ends only if the exit fails.
pub(crate) fn embed(
    exit: Exit,
    keys: &ServiceKeys,
    data_plane: Arc<DataPlane>,
    topology: watch::Receiver<Option<Arc<Topology>>>,
) -> impl Future<Output = ()> + use<> {
    let name = exit.service.name();
    exit.serve_link(link(name, keys, data_plane, topology))
        .map(move |served| served.unwrap_or_else(|error| tracing::error!(name, %error, "an exit has failed")))
}

/// The mixnet for the service of that name.
pub(crate) fn link(
    name: &'static str,
    keys: &ServiceKeys,
    data_plane: Arc<DataPlane>,
    topology: watch::Receiver<Option<Arc<Topology>>>,
) -> Link {
    let (keys, address) = client_keys(keys, name);
    let clients = &data_plane.router().clients;
    if !clients.register(client_of(address), SessionKey::from_bytes(rand::random()), crate::unix_time()) {
        tracing::error!(name, "an exit cannot receive messages: the gateway has reached its client limit");
    }
    let attachment = clients.attach(client_of(address));
    let inside = Inside { address, data_plane, attachment, delivering: JoinSet::new() };
    let connecting = inside.connect(keys, Exit::client_config(), topology);
    let client = connecting.map(move |client| {
        client.inspect_err(|error| tracing::error!(name, %error, "cannot start an exit's mixnet client")).ok()
    });
    Link::through(client.boxed())
}

impl Inside {
    async fn connect(
        self,
        keys: ClientKeys,
        mut config: DebugConfig,
        topology: watch::Receiver<Option<Arc<Topology>>>,
    ) -> Result<MixnetClient, Error> {
        // An exit that nobody has written to costs nothing, and one that is not bonded yet does not complain.
        while !self.data_plane.router().clients.has_messages(client_of(self.address)) {
            self.attachment.called().await;
        }
        config.topology.max_startup_network_waiting_period = Duration::MAX;
        let storage = Ephemeral::new();
        storage.key_store().store_keys(&keys).await?;
        let builder = MixnetClientBuilder::new_with_storage(storage)
            .network_details(NymNetworkDetails::new_empty())
            .debug_config(config)
            .follow_topology(topology)
            .custom_gateway_transceiver(Box::new(self));
        builder.build()?.connect_to_mixnet().await
    }
}

#[async_trait]
impl GatewayTransceiver for Inside {
    fn gateway_identity(&self) -> NodeIdentity {
        self.address.gateway()
    }

    fn ws_fd(&self) -> Option<RawFd> {
        None
    }

    async fn send_client_request(&mut self, _: ClientRequest) -> Result<(), nym_sdk::GatewayClientError> {
        Err(nym_sdk::GatewayClientError::GatewayError(
            "an embedded exit cannot send control requests to its gateway".to_owned(),
        ))
    }
}

#[async_trait]
impl GatewaySender for Inside {
    async fn send_mix_packet(&mut self, packet: MixPacket) -> Result<(), ErasedGatewayError> {
        if self.data_plane.inject(packet) == Load::Congested {
            tokio::time::sleep(BACKPRESSURE).await;
        }
        Ok(())
    }
}

impl GatewayReceiver for Inside {
    fn set_packet_router(&mut self, router: PacketRouter) -> Result<(), ErasedGatewayError> {
        let clients = self.data_plane.router().clients.clone();
        self.delivering.spawn(deliver(clients, client_of(self.address), self.attachment.clone(), router));
        Ok(())
    }
}

/// While the exit is behind its mailbox fills, and what finds no room there is sent again.
async fn deliver(clients: Arc<Clients>, client: Identity, attachment: Attachment, router: PacketRouter) {
    while let Some((messages, count)) = clients.take(client, &attachment)
        && router.route_patiently(messages).await.is_ok()
    {
        clients.confirm(client, &attachment, count);
        attachment.called().await;
    }
}

fn client_keys(node: &ServiceKeys, name: &str) -> (ClientKeys, Recipient) {
    let secret = |purpose: &str| node.secret(&format!("exit {name} {purpose}"));
    let identity = ed25519::KeyPair::from_private(&secret("identity"));
    let encryption = x25519::KeyPair::from_private(SecretKey::from_bytes(*secret("encryption")));
    let gateway = *ed25519::KeyPair::from_private(node.identity.as_bytes()).public_key();
    let address = Recipient::new(*identity.public_key(), *encryption.public_key(), gateway);
    (ClientKeys::new(identity, encryption, AckKey::generate(&mut OsRng)), address)
}

fn client_of(address: Recipient) -> Identity {
    nym_packets::Recipient::from(address).identity
}
