//! A gateway of the VPN (`docs/protocol/clients-and-exit.md` 5, `docs/protocol/dvpn.md`).
//!
//! Three doors, `lp`, `authenticator` and `metadata`, lead to one `desk`. That asks the `registry` who may come in, and has tickets
//! taken like those of the mixnet's clients. `peers` and `listed` tell the tunnels, which carry the packets, whom to serve and where to
//! relay to. The `bridge` leads from QUIC to `lp` and to the tunnels.

mod authenticator;
mod bridge;
mod desk;
mod listed;
mod lp;
mod metadata;
pub(crate) mod peers;
pub(crate) mod registry;

use std::sync::Arc;

use authenticator::Authenticator;
use bridge::Bridge;
use desk::{Desk, MOST_PAYING};
use futures::future::OptionFuture;
use listed::Listed;
use nym_admission::Places;
use nym_exits::tunnels::{MetadataConnection, PublicKey, Settings, StaticSecret, Tunnels};
use nym_exits::{Counters, Link, Policy, VPN_DEVICE};
use nym_io::net::TcpListener;
use nym_node_requests::{BridgeParameters, Declaration, Digest, Kem, LewesDetails, Signed, Vpn};
use nym_topology::Topology;
use nym_vpn_requests::lp::{Digests, Keys};
use peers::Peers;
use tokio::sync::{mpsc, watch};

use crate::gateway::payments::Payments;
use crate::gateway::store::Store;
use crate::keys::{ServiceKeys, WIREGUARD};
use crate::mixing::next_hops::NextHops;
use crate::{Config, ExitAddresses, NodeError, config};

/// The published record has to name one. Published gateways drop what comes there, and this one does not listen.
const DATA_PORT: u16 = 51264;

/// A gateway whose ports are open, and which admits nobody yet.
pub(crate) struct Ports {
    pub(crate) peers: Arc<Peers>,
    pub(crate) told: Told,
    control: TcpListener,
    bridge: Option<Bridge>,
    metadata: mpsc::Receiver<MetadataConnection>,
    secrets: ServiceKeys,
    keys: Keys,
    listed: Listed,
    policy: Option<Policy>,
}

/// What the node says of it.
#[derive(Clone, Debug)]
pub(crate) struct Told {
    pub(crate) announced: Vpn,
    pub(crate) lewes: Signed<LewesDetails>,
    pub(crate) declared: Signed<Declaration>,
    pub(crate) bridges: Option<BridgeParameters>,
    pub(crate) counters: Counters,
    /// Of an exit.
    pub(crate) policy: Option<Policy>,
}

impl Ports {
    /// `None` for a node without a VPN.
    pub(crate) async fn open(
        config: &Config,
        secrets: &ServiceKeys,
        next_hops: Arc<NextHops>,
    ) -> Result<Option<Self>, NodeError> {
        let Some(settings) = &config.vpn else { return Ok(None) };
        if !config.mode.has_clients() {
            return Err(NodeError::VpnWithoutGateway);
        }
        if !settings.is_free && config.tickets.is_none() {
            return Err(NodeError::VpnWithoutTickets);
        }
        let (control, control_address) =
            crate::node::listen("registration with the VPN", settings.control_address).await?;
        let (tunnels, metadata) = start_tunnels(settings, secrets)?;
        let (keys, authenticator) = (secrets.lp(), ExitAddresses::with(secrets).authenticator);
        let announced = Vpn {
            tunnel_port: settings.tunnel_port.unwrap_or(tunnels.address().port()),
            metadata_port: nym_wireguard::METADATA.port(),
            control_port: settings.control_port.unwrap_or(control_address.port()),
            wireguard_key: PublicKey::from(&wireguard_secret(secrets)).to_bytes(),
            lp_key: keys.public().x25519,
            kem_digest: keys.public().kem_digest,
            authenticator: authenticator.to_string(),
            is_exit: settings.policy.is_some(),
            demands_tickets: !settings.is_free,
            location: config.about.location.clone(),
            operator: settings.operator.clone(),
        };
        let lewes = Signed::new(published_record(&keys, announced.control_port), &secrets.identity);
        let bridge = Bridge::open(config, settings, secrets, tunnels.address())?;
        let region = settings.region.as_deref();
        let declared = Declaration::new(settings.is_residential, region, bridge.is_some(), announced.demands_tickets);
        let declared = Signed::new(declared, &secrets.identity);
        let bridges =
            bridge.as_ref().map(|bridge| bridge.parameters.clone()).or_else(|| settings.external_bridge.clone());
        Ok(Some(Self {
            peers: Arc::new(Peers::new(tunnels, settings, config.clients_file.is_some())),
            told: Told {
                announced,
                lewes,
                declared,
                bridges,
                counters: settings.counters.clone(),
                policy: settings.policy.clone(),
            },
            control,
            bridge,
            metadata,
            secrets: secrets.clone(),
            keys,
            listed: Listed::new(next_hops, config.public_ips.clone(), config.local, settings.is_always_exit),
            policy: settings.policy.clone(),
        }))
    }

    /// Returns only if a part fails. `link` is the authenticator's.
    pub(crate) async fn serve(
        self,
        store: Store,
        payments: Option<Arc<Payments>>,
        link: Link,
        topology: watch::Receiver<Option<Arc<Topology>>>,
    ) {
        let Self { peers, told: Told { announced, .. }, control, bridge, metadata, secrets, keys, listed, policy } =
            self;
        let payments = payments.filter(|_| announced.demands_tickets);
        let desk =
            Arc::new(Desk { peers, listed, store, payments, paying: Places::new(MOST_PAYING), policy, announced });
        let door = lp::Door::new(keys, desk.clone());
        let bridge = bridge.map(|bridge| bridge.serve(door.clone(), desk.peers.counters.clone()));
        tokio::select! {
            () = lp::listen(control, door) => {}
            Some(()) = OptionFuture::from(bridge) => {}
            () = Authenticator::new(&secrets, desk.clone()).serve(link) => {}
            () = metadata::serve(metadata, desk.clone()) => {}
            () = desk.listed.follow(topology, &desk.peers.tunnels) => {}
            () = desk.peers.keep() => {}
            Some(()) = OptionFuture::from(desk.policy.clone().map(Policy::follow)) => {}
        }
        tracing::error!("a VPN task stopped unexpectedly");
    }
}

pub(crate) fn wireguard_secret(secrets: &ServiceKeys) -> StaticSecret {
    StaticSecret::from(*secrets.secret(WIREGUARD))
}

fn start_tunnels(
    vpn: &config::Vpn,
    secrets: &ServiceKeys,
) -> Result<(Tunnels, mpsc::Receiver<MetadataConnection>), NodeError> {
    let address = vpn.tunnel_address;
    let mut settings = Settings::new(address, wireguard_secret(secrets), vpn.policy.clone());
    (settings.counters, settings.limits) = (vpn.counters.clone(), vpn.limits);
    // Relays get as many as flows of datagrams.
    for limit in [&mut settings.limits.most_connections, &mut settings.limits.most_datagram_flows] {
        *limit = vpn.most_sockets.map_or(*limit, |sockets| (sockets / 3).min(*limit));
    }
    if settings.limits.most_connections < vpn.limits.most_connections && vpn.policy.is_some() && !vpn.uses_kernel {
        let connections = settings.limits.most_connections;
        tracing::warn!(
            "the open file limit restricts the VPN to {connections} connections: raise it with `ulimit -n 262144`"
        );
    }
    settings.tun = vpn.uses_kernel.then(|| VPN_DEVICE.to_owned());
    Tunnels::start(settings).map_err(|source| NodeError::Listen { what: "WireGuard", address, source })
}

fn published_record(keys: &Keys, control_port: u16) -> LewesDetails {
    let Digests { blake3, shake128, shake256, sha256 } = keys.digests();
    let digests = [
        (Digest::Blake3, blake3),
        (Digest::Shake128, shake128),
        (Digest::Shake256, shake256),
        (Digest::Sha256, sha256),
    ];
    let kem_keys = [(Kem::MlKem768, digests.map(|(name, digest)| (name, hex::encode(digest))).into())].into();
    LewesDetails { enabled: true, control_port, data_port: DATA_PORT, x25519: keys.public().x25519, kem_keys }
}
