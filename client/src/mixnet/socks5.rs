//! A SOCKS proxy on this machine whose connections leave the mixnet at a network requester
//! (`docs/protocol/clients-and-exit.md` 2.7 and 3, whose section numbers stand in this module).
//!
//! `proxy` takes a connection, `handshake` reads where it shall go, `exits` chooses the exit, `session` has that open it, and
//! [`relay`] carries its bytes.

mod exits;
pub mod handshake;
mod proxy;
pub mod relay;
mod selector;
mod session;

use std::fmt;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, FutureExt};
use nym_io::net::TcpListener;
use nym_service_providers_common::interface::ProviderInterfaceVersion;
use nym_service_providers_common::socks5::{Socks5ProtocolVersion, Versions};
use nym_topology::{NymTopology, NymTopologyError};
use proxy::Proxy;
pub use selector::NetworkRequesterSelector;
use serde::{Deserialize, Serialize};
use session::Manners;
use tokio::task::JoinSet;

use super::connecting::Plan;
use super::inbox::Inbox;
use super::{
    DisconnectedMixnetClient, ExitChoice, ExitWish, LaneQueueLengths, MixnetClient, MixnetClientBuilder, Recipient,
};
use crate::{ClientCoreError, Error, Result};

/// Where a proxy listens, and how it speaks to which exit.
///
/// serde needs the two addresses, and takes the rest from [`Self::new`]. It refuses unknown fields, so a typo changes nothing
/// unnoticed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Socks5 {
    /// Whoever reaches it can use it. With port 0 the system chooses one.
    pub bind_address: SocketAddr,
    /// The exit's address, or any other [`NetworkRequesterSelector`] as text.
    pub provider_mix_address: String,
    /// Of the envelope.
    #[serde(default = "ProviderInterfaceVersion::new_current")]
    pub provider_interface_version: ProviderInterfaceVersion,
    /// Of what is in it.
    #[serde(default = "Socks5ProtocolVersion::new_current")]
    pub socks5_protocol_version: Socks5ProtocolVersion,
    /// False tells the exit this client's address.
    #[serde(default = "anonymously")]
    pub send_anonymously: bool,
    /// How many reply blocks go with what.
    #[serde(default)]
    pub socks5_debug: Socks5Debug,
}

/// Reply blocks that an exit gets without asking.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Socks5Debug {
    /// For each new connection: three with its request, and the others behind its first data.
    pub connection_start_surbs: u32,
    /// With each message of one.
    pub per_request_surbs: u32,
}

/// A client that is a proxy for SOCKS 4, 4a and 5. It ends when it is dropped, and its connections are reset.
pub struct Socks5MixnetClient {
    client: MixnetClient,
    address: SocketAddr,
    proxy: Arc<Proxy>,
    serving: JoinSet<()>,
}

impl Socks5 {
    /// At `127.0.0.1:1080`, anonymous and in the current versions. The published SDK's is neither.
    pub fn new<S: Into<String>>(provider_mix_address: S) -> Self {
        Self {
            bind_address: (Ipv4Addr::LOCALHOST, 1080).into(),
            provider_mix_address: provider_mix_address.into(),
            provider_interface_version: Versions::CURRENT.interface,
            socks5_protocol_version: Versions::CURRENT.protocol,
            send_anonymously: anonymously(),
            socks5_debug: Socks5Debug::default(),
        }
    }

    /// The same for a choice of exits.
    pub fn with_selector(selector: &NetworkRequesterSelector) -> Self {
        Self::new(selector.to_string())
    }

    /// The exit's address.
    ///
    /// # Panics
    /// If `provider_mix_address` is none, since the published signature has no room for an error. Parse that to get one.
    pub fn get_provider_mix_address(&self) -> Recipient {
        self.provider_mix_address.parse().expect("the caller has given an address as `provider_mix_address`")
    }
}

/// The published default tells the exit the client's address.
fn anonymously() -> bool {
    true
}

impl Default for Socks5Debug {
    fn default() -> Self {
        Self { connection_start_surbs: 20, per_request_surbs: 3 }
    }
}

impl<S> MixnetClientBuilder<S> {
    /// What [`DisconnectedMixnetClient::connect_to_mixnet_via_socks5`] needs.
    #[must_use]
    pub fn socks5_config(mut self, socks5: Socks5) -> Self {
        self.settings.exit_wish = socks5.provider_mix_address.parse::<NetworkRequesterSelector>().ok().map(Into::into);
        self.settings.socks5 = Some(socks5);
        self
    }

    /// Whether the proxy reports success before the exit has connected. Applications then send a round trip sooner, and get a
    /// reset instead of the reason for a refusal. For this project's programs alone.
    #[doc(hidden)]
    #[must_use]
    pub fn with_optimistic_socks5(mut self, is_optimistic: bool) -> Self {
        self.settings.is_optimistic = is_optimistic;
        self
    }
}

impl<S> DisconnectedMixnetClient<S> {
    /// Connects as a proxy. Whether the exit answers shows with the first connection.
    ///
    /// # Errors
    /// [`Error::Socks5Config`], [`crate::ClientCoreError::Socks5Listener`], [`crate::ClientCoreError::NoNetworkRequester`], and as [`Self::connect_to_mixnet`].
    pub async fn connect_to_mixnet_via_socks5(self) -> Result<Socks5MixnetClient> {
        Socks5MixnetClient::start(self.0).await
    }
}

impl Socks5MixnetClient {
    /// A proxy at `127.0.0.1:1080` to this exit of the environment's network.
    ///
    /// # Errors
    /// As [`DisconnectedMixnetClient::connect_to_mixnet_via_socks5`].
    pub async fn connect_new<S: Into<String>>(provider_mix_address: S) -> Result<Self> {
        Self::connect_with(provider_mix_address.into().parse()?, None).await
    }

    /// The same with a choice of exits, and maybe at another address.
    ///
    /// # Errors
    /// As [`DisconnectedMixnetClient::connect_to_mixnet_via_socks5`].
    pub async fn connect_with(selector: NetworkRequesterSelector, bind_address: Option<SocketAddr>) -> Result<Self> {
        let mut socks5 = Socks5::with_selector(&selector);
        socks5.bind_address = bind_address.unwrap_or(socks5.bind_address);
        MixnetClientBuilder::new_ephemeral().socks5_config(socks5).build()?.connect_to_mixnet_via_socks5().await
    }

    fn start(mut plan: Box<Plan>) -> BoxFuture<'static, Result<Self>> {
        async move {
            let socks5 = plan.settings.socks5.take().ok_or(Error::Socks5Config { set: false })?;
            let wish = ExitWish::from(socks5.provider_mix_address.parse::<NetworkRequesterSelector>()?);
            plan.settings.exit_wish = Some(wish.clone());
            let address = socks5.bind_address;
            let is_optimistic = plan.settings.is_optimistic;
            // Before a ticket is spent.
            let listener = TcpListener::bind(address)
                .await
                .map_err(|source| ClientCoreError::Socks5Listener { address, source })?;
            let (address, mut client) = (listener.local_addr()?, plan.connect().await?);
            if !address.ip().is_loopback() {
                tracing::warn!(%address, "anyone who can reach the proxy can use it, and connections to it are not encrypted");
            }
            let exits = ExitChoice::new(&client, wish).await;
            let first = exits.best()?.ok_or(ClientCoreError::NoNetworkRequester(socks5.provider_mix_address))?;
            let manners = Manners {
                sender: client.split_sender(),
                ends: client.ends.clone(),
                versions: Versions {
                    interface: socks5.provider_interface_version,
                    protocol: socks5.socks5_protocol_version,
                },
                return_address: (!socks5.send_anonymously).then_some(*client.nym_address()),
                blocks: socks5.socks5_debug,
                config: *client.config,
                is_optimistic,
            };
            let (proxy, mut serving) = (Arc::new(Proxy::new(manners, first, exits)), JoinSet::new());
            serving.spawn(proxy.clone().run(listener, std::mem::replace(&mut client.handles.inbox, Inbox::ended())));
            Ok(Self { client, address, proxy, serving })
        }
        .boxed()
    }

    /// What applications are given. The `h` has them leave names to the exit.
    pub fn socks5_url(&self) -> String {
        format!("socks5h://{}", self.address)
    }

    /// Where the proxy listens.
    pub fn local_address(&self) -> SocketAddr {
        self.address
    }

    /// The client's own address in the mixnet.
    pub fn nym_address(&self) -> &Recipient {
        self.client.nym_address()
    }

    /// The exit that was chosen last. Connections to ports that it does not allow may use one other.
    pub fn network_requester(&self) -> Recipient {
        self.proxy.main_exit()
    }

    /// Returns when the client has given up on its gateway, or was shut down.
    pub async fn ended(&mut self) {
        self.serving.join_next().await;
    }

    /// Resets the connections that are open, tells the exit, and ends the client.
    pub async fn disconnect(mut self) {
        self.proxy.leaving.notify_one();
        self.ended().await;
        self.client.disconnect().await;
    }

    /// As [`MixnetClient::hop_stakes`].
    pub fn hop_stakes(&self) -> tokio::sync::watch::Receiver<Vec<super::topology::HopStake>> {
        self.client.hop_stakes()
    }

    /// As [`MixnetClient::shared_lane_queue_lengths`].
    pub fn shared_lane_queue_lengths(&self) -> LaneQueueLengths {
        self.client.shared_lane_queue_lengths()
    }

    /// As [`MixnetClient::manually_overwrite_topology`].
    pub async fn manually_overwrite_topology(&self, topology: NymTopology) {
        self.client.manually_overwrite_topology(topology).await;
    }

    /// As [`MixnetClient::restore_automatic_topology_refreshing`].
    pub fn restore_automatic_topology_refreshing(&self) {
        self.client.restore_automatic_topology_refreshing();
    }

    /// Returns at once: a client is not connected before it has routes, and never takes a topology without.
    ///
    /// # Errors
    /// None; the published SDK has some.
    #[allow(clippy::unused_async, reason = "programs await it")]
    pub async fn wait_for_topology(&self, _timeout: Duration) -> Result<(), NymTopologyError> {
        Ok(())
    }
}

impl fmt::Debug for Socks5MixnetClient {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Socks5MixnetClient").field("address", &self.address).finish_non_exhaustive()
    }
}
