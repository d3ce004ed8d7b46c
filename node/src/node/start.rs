//! Opens the parts of a node, for which [`super::tasks`] then starts the tasks.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use ed25519_dalek::SigningKey;
use futures::future::OptionFuture;
use nym_api_requests::NymApiClient;
use nym_io::clock;
use nym_io::net::TcpListener;
use nym_net::Route;
use nym_server::open_files;
use nym_topology::{Cache, Topology};
use parking_lot::Mutex;
use rand::rngs::OsRng;
use tokio::sync::{mpsc, watch};

use super::tasks::Tasks;
use super::{Node, listen};
use crate::config::Config;
use crate::counters::Counters;
use crate::data_plane::DataPlane;
use crate::description::Description;
use crate::gateway::acks::Arrival;
use crate::gateway::clients::Clients;
use crate::gateway::ledger::SharedLedger;
use crate::gateway::payments::Payments;
use crate::gateway::store::{Import, Store};
use crate::health::{self, Health};
use crate::keys::ServiceKeys;
use crate::mixing::egress::Egress;
use crate::mixing::ingress::Ingress;
use crate::mixing::loops::Loops;
use crate::mixing::next_hops::NextHops;
use crate::network::{Following, NetworkListener};
use crate::packet_keys::{EVERY_ROTATION, PacketKeys};
use crate::release::AnnouncedRelease;
use crate::router::Router;
use crate::standing::Standing;
use crate::{COMPATIBLE_RELEASE, NodeError, NodeKeys, PolicyFollower, http, verloc, vpn};

/// Acks that wait until their messages are safe: 35 MiB.
const MAX_HELD_ACKS: usize = 1 << 16;

/// What the tasks of a node share.
pub(super) struct Parts {
    pub(super) config: Config,
    pub(super) identity: SigningKey,
    pub(super) services: ServiceKeys,
    pub(super) network: NetworkListener,
    pub(super) records: Records,
    pub(super) data_plane: Arc<DataPlane>,
    pub(super) description: Description,
    pub(super) release: AnnouncedRelease,
    pub(super) health: Arc<Health>,
    pub(super) standing: watch::Sender<Option<Standing>>,
    pub(super) distances: Arc<Mutex<verloc::Distances>>,
    pub(super) apis: Vec<NymApiClient>,
}

/// What a gateway knows of its clients. It is empty in a mixnode.
#[derive(Default)]
pub(super) struct Records {
    pub(super) store: Store,
    pub(super) clients: Arc<Clients>,
    pub(super) ledger: SharedLedger,
    pub(super) peers: Option<Arc<vpn::peers::Peers>>,
}

/// A TCP port, with the address that it got.
pub(super) type Port = (TcpListener, SocketAddr);

struct Ports {
    packets: Port,
    http: Port,
    clients: Option<Port>,
    verloc: Option<Port>,
}

pub(super) async fn start(config: Config, keys: NodeKeys) -> Result<Node, NodeError> {
    if config.public_ips.is_empty() {
        return Err(NodeError::NoPublicIp);
    }
    if !config.exits.is_empty() && !config.mode.has_clients() {
        return Err(NodeError::ExitWithoutGateway);
    }
    let apis =
        config.nym_apis.iter().map(|url| NymApiClient::new(url.clone(), &Route::direct())).collect::<Result<_, _>>()?;
    let ports = Ports::bind(&config).await?;
    // Only now: upstream's program has stopped if its ports are free.
    if let Some((source, file)) = config.upstream_database.as_ref().zip(clients_file(&config)) {
        Import::run(source, file, crate::unix_time()).await?;
    }
    let NodeKeys { identity, link, packet_keys, services } = keys;
    let network = network_listener(&config, &identity, packet_keys);
    let following = follow_network(&network, &config, config.waits_for_network.then_some(&ports.http.0)).await?;
    let exit_policy = follow_exit_policy(&config).await?;
    let vpn = vpn::Ports::open(&config, &services, network.next_hops.clone()).await?;
    let mut description = Description::new(
        &config,
        &services,
        link.public_key(),
        network.packet_keys.clone(),
        ports.announced(&config),
        vpn.as_ref().map(|vpn| vpn.told.clone()),
    );
    description.account = config.account.as_ref().map(ToString::to_string);
    let records = Records::open(&config, vpn.as_ref())?;
    let (data_plane, held_acks) = data_plane(&config, &network, &records, &link)?;
    let parts = Parts {
        release: AnnouncedRelease::new(fixed_release(&config)),
        config,
        identity,
        services,
        network,
        records,
        data_plane,
        description,
        health: Arc::default(),
        standing: watch::Sender::new(None),
        distances: Arc::default(),
        apis,
    };
    parts.health.live.record(open_files::check(health::OPEN_FILES));

    let mut tasks = Tasks::new(&parts, held_acks);
    tasks.follow_network(&parts, following);
    if let Some(follower) = exit_policy {
        tasks.background.spawn("exit policy", follower.follow());
    }
    tasks.announce(&parts, ports.verloc);
    let ingress =
        Ingress::new(link, parts.network.next_hops.clone(), parts.data_plane.clone(), tasks.is_stopping.subscribe());
    let loss = ingress.loss.clone();
    tasks.mix(&parts, ingress, ports.packets.0);
    if let Some(port) = ports.clients {
        tasks.serve_clients(&parts, port, parts.payments().await?, vpn).await;
    }
    tasks.serve_http(ports.http.0, parts.told(), parts.config.landing_page.clone());

    let Parts { config, identity, network, records, data_plane, .. } = parts;
    Ok(Node {
        identity: identity.verifying_key().to_bytes(),
        http_address: ports.http.1,
        mixnet_address: ports.packets.1,
        loss,
        next_hops: network.next_hops,
        topology: network.topology.subscribe(),
        counters: data_plane.router().counters.clone(),
        data_plane,
        store: records.store,
        ledger: (config.tickets.is_some() && config.mode.has_clients()).then_some(records.ledger),
        peers: records.peers,
        tasks,
    })
}

/// The release that the node announces, unless it follows the chain's.
pub(super) fn fixed_release(config: &Config) -> Option<String> {
    config.announced_version.clone().or_else(|| config.chain.is_none().then(|| COMPATIBLE_RELEASE.to_owned()))
}

impl Ports {
    async fn bind(config: &Config) -> Result<Self, NodeError> {
        let optional = |what, address: Option<_>| OptionFuture::from(address.map(|address| listen(what, address)));
        Ok(Self {
            packets: listen("packets", config.mixnet_address).await?,
            http: listen("HTTP", config.http_address).await?,
            clients: optional("clients", config.mode.has_clients().then_some(config.clients_address))
                .await
                .transpose()?,
            verloc: optional("verloc", config.verloc_address).await.transpose()?,
        })
    }

    /// The ports for packets, clients and verloc. Directories want to know the second one of mixnodes as well.
    fn announced(&self, config: &Config) -> (u16, u16, Option<u16>) {
        let clients = self.clients.as_ref().map_or(config.clients_address, |(_, address)| *address);
        let verloc = self.verloc.as_ref().map(|(_, address)| config.verloc_port.unwrap_or(address.port()));
        (self.packets.1.port(), clients.port(), verloc)
    }
}

impl Records {
    fn open(config: &Config, vpn: Option<&vpn::Ports>) -> Result<Self, NodeError> {
        let peers = vpn.map(|vpn| vpn.peers.clone());
        let Some(file) = clients_file(config) else { return Ok(Self { peers, ..Self::default() }) };
        let (store, clients, ledger) = Store::open(file, peers.clone())?;
        Ok(Self { store, clients, ledger, peers })
    }
}

impl Parts {
    pub(super) fn topology(&self) -> watch::Receiver<Option<Arc<Topology>>> {
        self.network.topology.subscribe()
    }

    pub(super) fn counters(&self) -> Arc<Counters> {
        self.data_plane.router().counters.clone()
    }

    /// `None` if the gateway takes no tickets.
    async fn payments(&self) -> Result<Option<Arc<Payments>>, NodeError> {
        let Some(tickets) = self.config.tickets.clone() else { return Ok(None) };
        let Records { store, clients, ledger, peers } = &self.records;
        let state = (store.clone(), clients.clone(), ledger.clone());
        let upstream = self.network.next_hops.upstream.clone();
        let payments =
            Payments::new(self.identity.clone(), tickets, self.config.payee.clone(), state, peers.clone(), upstream);
        Ok(Some(Arc::new(payments.await?)))
    }

    fn told(&self) -> Arc<http::Told> {
        Arc::new(http::Told {
            description: self.description.clone(),
            release: self.release.clone(),
            counters: self.counters(),
            ledger: self.records.ledger.clone(),
            standing: self.standing.subscribe(),
            health: self.health.clone(),
            topology: self.topology(),
            cache: self.network.cache.clone(),
            access_token: self.config.about.access_token.clone(),
            started: clock::now(),
            days: Mutex::new(http::days::Days::starting_at(clock::now_utc())),
            system: Default::default(),
            rates: Default::default(),
            data_plane: Arc::downgrade(&self.data_plane),
            distances: self.distances.clone(),
            upgrade_mode: self.config.upgrade_mode.clone(),
        })
    }
}

fn clients_file(config: &Config) -> Option<&PathBuf> {
    config.clients_file.as_ref().filter(|_| config.mode.has_clients())
}

fn network_listener(config: &Config, identity: &SigningKey, packet_keys: PacketKeys) -> NetworkListener {
    NetworkListener {
        next_hops: Arc::new(NextHops::new(config.local)),
        packet_keys: Arc::new(packet_keys),
        identity: identity.clone(),
        topology: watch::Sender::new(None),
        cache: Arc::<Cache>::default(),
    }
}

/// Makes the first packet keys. With a `waiting_port`, it waits for a network that does not exist yet, and says so there.
async fn follow_network(
    network: &NetworkListener,
    config: &Config,
    waiting_port: Option<&TcpListener>,
) -> Result<Option<Following>, NodeError> {
    let begin = || network.clone().begin(config);
    let following = if config.nym_apis.is_empty() && config.chain.is_none() {
        network.packet_keys.keep(EVERY_ROTATION, EVERY_ROTATION..=EVERY_ROTATION, &mut OsRng)?;
        None
    } else if let Some(port) = waiting_port {
        Some(crate::waiting::for_network(port, begin).await?)
    } else {
        Some(begin().await?)
    };
    network.packet_keys.remember()?;
    Ok(following)
}

async fn follow_exit_policy(config: &Config) -> Result<Option<PolicyFollower>, NodeError> {
    let mut policies = Vec::from_iter(config.exits.iter().map(|exit| exit.policy.clone()));
    policies.extend(config.vpn.as_ref().and_then(|vpn| vpn.policy.clone()));
    let folder = config.topology_file.as_deref().map(nym_files::folder_of);
    PolicyFollower::begin(policies, config.chain.as_ref(), folder, config.look).await
}

/// Also returns the acks that wait for the client database, if there is one.
fn data_plane(
    config: &Config,
    network: &NetworkListener,
    records: &Records,
    link_key: &nym_packets::SecretKey,
) -> Result<(Arc<DataPlane>, Option<mpsc::Receiver<Arrival>>), NodeError> {
    let counters = Arc::<Counters>::default();
    let router = Router {
        mode: config.mode,
        next_hops: network.next_hops.clone(),
        clients: records.clients.clone(),
        loops: Loops::new(network.identity.verifying_key().to_bytes(), counters.clone()),
        counters: counters.clone(),
    };
    let egress = Egress::new(config.encrypts_links.then(|| link_key.clone()), network.next_hops.clone(), counters);
    let (arrivals, held_acks) = clients_file(config).map(|_| mpsc::channel(MAX_HELD_ACKS)).unzip();
    Ok((Arc::new(DataPlane::new(network.packet_keys.clone(), router, egress, arrivals)?), held_acks))
}
