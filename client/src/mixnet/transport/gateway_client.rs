//! A connection to a gateway that a program makes step by step.

pub mod config;
mod line;

use std::marker::PhantomData;
use std::sync::Arc;
use std::sync::atomic::Ordering;

pub use config::{BandwidthController, GatewayClientConfig, GatewayConfig};
use line::{Line, Shared};
pub use nym_client_core::gateways::{GatewayListeners, SharedSymmetricKey};
use nym_net::Route;
use nym_network::NymNetworkDetails;
use nym_packets::{ForwardForm, SessionKey};
use nym_topology::TlsPort;
use rand::rngs::OsRng;
use tokio::net::lookup_host;
use tokio::time::{sleep, timeout};
use tokio_tungstenite::tungstenite::Message as Frame;
use url::Url;

use super::{PacketRouter, failed};
use crate::ShutdownToken;
use crate::error::{GatewayClientError, GatewayResult};
use crate::mixnet::bandwidth::top_up;
use crate::mixnet::directory::Gateway;
use crate::mixnet::gateway::{Access, Account, Connection};
use crate::mixnet::wallet::GatewayWallet;
use crate::mixnet::{
    ClientRequest, ClientStatsSender, EphemeralCredentialStorage, MixPacket, NodeIdentity, RawFd, ed25519,
};

/// A client at one gateway. Sending makes up for the steps that were left out.
pub struct GatewayClient<C, St = EphemeralCredentialStorage> {
    /// Its settings.
    pub cfg: GatewayClientConfig,
    visit: Box<Visit>,
    payer: PhantomData<fn() -> (C, St)>,
}

/// One that only registers, until it is upgraded.
pub type InitGatewayClient = GatewayClient<InitOnly>;

/// See [`InitGatewayClient`].
#[derive(Debug)]
pub struct InitOnly;

/// What a gateway and a client have agreed on.
#[derive(Debug)]
pub struct AuthenticationResponse {
    /// To be kept for the next connection.
    pub initial_shared_key: Arc<SharedSymmetricKey>,
}

/// What does not depend on the payer's types.
struct Visit {
    account: Account,
    listeners: GatewayListeners,
    wallet: Option<Arc<GatewayWallet>>,
    token: ShutdownToken,
    shared: Arc<Shared>,
    /// Before packets flow.
    connection: Option<Connection>,
    /// From then on.
    line: Option<Line>,
}

impl InitGatewayClient {
    /// Not connected yet.
    pub fn new_init(
        listeners: GatewayListeners,
        gateway: NodeIdentity,
        identity: Arc<ed25519::KeyPair>,
        #[cfg(unix)] on_socket: Option<Arc<dyn Fn(RawFd) + Send + Sync>>,
    ) -> Self {
        let gateway = Gateway::named(gateway);
        let access = Access {
            #[cfg(unix)]
            on_socket,
            ..Access::default()
        };
        let (account, token, shared) =
            (Account::new(identity, gateway, None, access), ShutdownToken::new(), Arc::default());
        let visit = Visit { account, listeners, wallet: None, token, shared, connection: None, line: None };
        Self { cfg: GatewayClientConfig::default(), visit: Box::new(visit), payer: PhantomData }
    }

    /// One that delivers and pays, until the token is cancelled.
    pub fn upgrade<C, St>(
        self,
        router: PacketRouter,
        payer: Option<BandwidthController<C, St>>,
        _: ClientStatsSender,
        token: ShutdownToken,
    ) -> GatewayClient<C, St> {
        let mut visit = self.visit;
        visit.wallet = payer.map(|payer| {
            Arc::new(GatewayWallet::new(payer.purse, &visit.account, NymNetworkDetails::new(""), &Route::direct()))
        });
        visit.token = token;
        visit.shared.routers.lock().push(router);
        GatewayClient { cfg: self.cfg, visit, payer: PhantomData }
    }
}

impl<C, St> GatewayClient<C, St> {
    /// Not connected yet; with a key if it has registered before.
    #[allow(clippy::too_many_arguments, reason = "the published signature")]
    pub fn new(
        cfg: GatewayClientConfig,
        gateway: GatewayConfig,
        identity: Arc<ed25519::KeyPair>,
        key: Option<Arc<SharedSymmetricKey>>,
        router: PacketRouter,
        payer: Option<BandwidthController<C, St>>,
        statistics: ClientStatsSender,
        #[cfg(unix)] on_socket: Option<Arc<dyn Fn(RawFd) + Send + Sync>>,
        token: ShutdownToken,
    ) -> Self {
        let mut client = GatewayClient::new_init(
            gateway.gateway_listeners,
            gateway.gateway_identity,
            identity,
            #[cfg(unix)]
            on_socket,
        );
        (client.cfg, client.visit.account.key) = (cfg, key.as_deref().map(SessionKey::from));
        client.upgrade(router, payer, statistics, token)
    }

    /// The gateway.
    pub fn gateway_identity(&self) -> NodeIdentity {
        self.visit.account.gateway.identity
    }

    /// The key that both have agreed on.
    pub fn shared_key(&self) -> Option<Arc<SharedSymmetricKey>> {
        self.visit.account.key.clone().map(|key| Arc::new(key.into()))
    }

    /// Its latest socket.
    pub fn ws_fd(&self) -> Option<RawFd> {
        self.visit.account.access.latest.lock().gateway_ws_fd
    }

    /// Bytes that it may send, as the gateway has said last.
    pub fn remaining_bandwidth(&self) -> i64 {
        self.visit.shared.bandwidth.load(Ordering::Relaxed)
    }

    /// Connects, and registers or authenticates, unless it is connected.
    pub async fn establish_connection(&mut self) -> GatewayResult<()> {
        let visit = &mut self.visit;
        visit.line.take_if(|line| line.frames.is_closed());
        if visit.connection.is_some() || visit.line.is_some() {
            return Ok(());
        }
        visit.account.access.patience = self.cfg.patience;
        let GatewayListeners { primary, fallback } = visit.listeners.clone();
        match (visit.connect(&primary).await, fallback) {
            (Err(_), Some(fallback)) => visit.connect(&fallback).await,
            (connected, _) => connected,
        }
    }

    /// The same, with the key.
    pub async fn perform_initial_authentication(&mut self) -> GatewayResult<AuthenticationResponse> {
        self.establish_connection().await?;
        Ok(AuthenticationResponse {
            initial_shared_key: self.shared_key().ok_or(GatewayClientError::ConnectionNotEstablished)?,
        })
    }

    /// Gets bandwidth if there is little. Once packets flow, that happens by itself.
    pub async fn claim_bandwidth(&mut self) -> GatewayResult<()> {
        let wallet = self.wallet()?;
        self.establish_connection().await?;
        if let Some(connection) = self.visit.connection.take() {
            let connection = top_up(&self.visit.account, connection, wallet.as_ref(), true).await?;
            self.visit.keep(connection);
        }
        Ok(())
    }

    /// The same.
    pub async fn claim_initial_bandwidth(&mut self) -> GatewayResult<()> {
        self.claim_bandwidth().await
    }

    /// Lets packets flow: what the gateway delivers goes to the router.
    pub fn start_listening_for_mixnet_messages(&mut self) -> GatewayResult<()> {
        let (wallet, visit) = (self.wallet()?, &mut self.visit);
        if let Some(connection) = visit.connection.take() {
            visit.line = Some(Line::start(connection, wallet, visit.shared.clone(), visit.token.clone()));
        }
        visit.line.as_ref().map(drop).ok_or(GatewayClientError::ConnectionNotEstablished)
    }

    /// All of these steps.
    pub async fn try_reconnect(&mut self) -> GatewayResult<()> {
        self.claim_bandwidth().await?;
        self.start_listening_for_mixnet_messages()
    }

    /// Has a packet forwarded.
    pub async fn send_mix_packet(&mut self, packet: MixPacket) -> GatewayResult<()> {
        self.send(|key| Frame::Binary(key.seal_request(&packet, ForwardForm::V2, &mut OsRng).into())).await
    }

    /// The same for several.
    pub async fn batch_send_mix_packets(&mut self, packets: Vec<MixPacket>) -> GatewayResult<()> {
        for packet in packets {
            self.send_mix_packet(packet).await?;
        }
        Ok(())
    }

    /// Hands the gateway a request.
    pub async fn send_client_request(&mut self, request: ClientRequest) -> GatewayResult<()> {
        self.send(|key| request.frame(key)).await
    }

    /// Sends a ping of the websocket.
    pub async fn send_ping_message(&mut self) -> GatewayResult<()> {
        self.send(|_| Frame::Ping(Default::default())).await
    }

    /// Writes what waits, and hangs up.
    pub async fn close_connection(&mut self) -> GatewayResult<()> {
        self.visit.connection = None;
        match self.visit.line.take() {
            Some(line) => line.close().await,
            None => Ok(()),
        }
    }

    /// The same.
    pub async fn disconnect(&mut self) -> GatewayResult<()> {
        self.close_connection().await
    }

    pub(super) fn deliver_to(&mut self, router: PacketRouter) {
        self.visit.shared.routers.lock().push(router);
        // Without bandwidth the first packet has steps to make up for, and to tell what fails.
        if self.remaining_bandwidth() > 0 {
            let _ = self.start_listening_for_mixnet_messages();
        }
    }

    async fn send(&mut self, frame: impl Fn(&SessionKey) -> Frame) -> GatewayResult<()> {
        let mut attempts = if self.cfg.comes_back { self.cfg.attempts } else { 0 };
        if self.visit.line.is_none() {
            self.try_reconnect().await?;
        }
        loop {
            if let (Some(line), Some(key)) = (&self.visit.line, &self.visit.account.key)
                && line.frames.send(frame(key)).await.is_ok()
            {
                return Ok(());
            }
            if attempts == 0 || self.visit.token.is_cancelled() {
                return Err(GatewayClientError::ConnectionNotEstablished);
            }
            attempts -= 1;
            if let Err(error) = self.try_reconnect().await {
                tracing::info!(%error, attempts, "cannot reconnect to the gateway yet");
                sleep(self.cfg.pause).await;
            }
        }
    }

    fn wallet(&self) -> GatewayResult<Option<Arc<GatewayWallet>>> {
        self.cfg
            .pays
            .then(|| self.visit.wallet.clone().ok_or(GatewayClientError::NoBandwidthControllerAvailable))
            .transpose()
    }
}

impl Visit {
    async fn connect(&mut self, url: &Url) -> GatewayResult<()> {
        let (scheme @ ("ws" | "wss"), Some(host), Some(port)) =
            (url.scheme(), url.host_str(), url.port_or_known_default())
        else {
            return Err(GatewayClientError::InvalidUrl(url.to_string()));
        };
        let Account { gateway, access, .. } = &mut self.account;
        access.force_tls = scheme == "wss";
        if access.force_tls {
            gateway.tls = TlsPort::new(Some(host), &[], Some(port));
        } else {
            gateway.tls = None;
            let found = timeout(access.patience, lookup_host(format!("{host}:{port}"))).await;
            gateway.addresses = found.map_err(failed)?.map_err(failed)?.collect();
        }
        self.account.connect().await.map(|connection| self.keep(connection))
    }

    fn keep(&mut self, connection: Connection) {
        self.shared.bandwidth.store(connection.bandwidth, Ordering::Relaxed);
        self.connection = Some(connection);
    }
}
