//! A running node.

use std::net::SocketAddr;
use std::num::NonZero;
use std::sync::Arc;
use std::thread::available_parallelism;
use std::time::Duration;

use futures::future::{BoxFuture, OptionFuture};
use nym_api_requests::{NymApiClient, ProviderClient};
use nym_io::clock;
use nym_io::net::TcpListener;
use nym_io::runtime::is_simulated;
use nym_topology::internals::StakedTopology;
use nym_topology::{Cache, Topology};
use nyxd_client::AccountId;
use nyxd_client::mixnet::Mixnet;
use rand::rngs::OsRng;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::config::{Config, GatewayOptions};
use crate::counters::Counters;
use crate::data_plane::DataPlane;
use crate::description::Description;
use crate::directory::{Directory, Publisher};
use crate::gateway::clients::Clients;
use crate::gateway::keys::Keys;
use crate::gateway::ledger::SharedLedger;
use crate::gateway::payments::Payments;
use crate::gateway::relay::{self, Relay};
use crate::gateway::session::Gateway;
use crate::gateway::store::{Import, Item, Store};
use crate::gateway::{acks, connection};
use crate::health::Health;
use crate::mixing::egress::Egress;
use crate::mixing::ingress::Ingress;
use crate::mixing::loops::{self, Loops};
use crate::mixing::loss::Loss;
use crate::mixing::next_hops::NextHops;
use crate::network::NetworkListener;
use crate::packet_keys::{self, EVERY_ROTATION};
use crate::release::AnnouncedRelease;
use crate::router::Router;
use crate::{COMPATIBLE_RELEASE, Earnings, NodeError, NodeKeys, exits, http, score_factors, standing, verloc, vpn};

/// Connections that wait to be accepted.
const BACKLOG: u32 = 1024;
/// Between looks for messages that nobody has fetched.
const SWEEP: Duration = Duration::from_secs(3600);
/// Between two removals of delivered messages from disk.
const CATCH_UP: Duration = Duration::from_secs(1);
/// Acks that wait until their messages are safe: 35 MiB.
const MOST_HELD_ACKS: usize = 1 << 16;
/// How long packets wait at a node that has just started and does not know yet where they may go.
const LIST_PATIENCE: Duration = Duration::from_secs(3);
/// How long a node that stops waits for other nodes to hang up,
const HANG_UP_PATIENCE: Duration = Duration::from_millis(500);
/// and then for its packets to leave. Usual delays are far shorter, and it takes no packets meanwhile.
const DRAIN_PATIENCE: Duration = Duration::from_secs(2);

/// A running node. It ends at once when this is dropped, and in good order by [`Node::stop`].
pub struct Node {
    identity: [u8; 32],
    http_address: SocketAddr,
    mixnet_address: SocketAddr,
    loss: Arc<Loss>,
    next_hops: Arc<NextHops>,
    topology: watch::Receiver<Option<StakedTopology>>,
    counters: Arc<Counters>,
    data_plane: Arc<DataPlane>,
    store: Store,
    /// `None` if it takes no tickets.
    ledger: Option<SharedLedger>,
    peers: Option<Arc<vpn::peers::Peers>>,
    is_stopping: watch::Sender<bool>,
    /// Takes packets of other nodes.
    ingress: JoinSet<()>,
    /// The other sources of packets: clients, exits and loops.
    sources: JoinSet<()>,
    tasks: JoinSet<()>,
}

impl std::fmt::Debug for Node {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Node").field("http_address", &self.http_address).finish_non_exhaustive()
    }
}

impl Node {
    /// Starts a node. When this returns, it answers.
    ///
    /// # Errors
    /// [`NodeError::Listen`], [`NodeError::NoPublicIp`], [`NodeError::Clients`], [`NodeError::PacketKey`], [`NodeError::Thread`];
    /// [`NodeError::Topology`] if nobody tells which packet key to make.
    pub fn start(config: Config, keys: NodeKeys) -> BoxFuture<'static, Result<Self, NodeError>> {
        Self::start_with(config, keys, GatewayOptions::default())
    }

    /// Starts a node whose ticket payouts go to `payee`. The account in [`Config::tickets`] then only pays the fees.
    ///
    /// # Errors
    /// As [`Self::start`].
    #[deprecated(note = "use `start_with`, and set `GatewayOptions::payee`")]
    pub fn start_with_payee(
        config: Config,
        keys: NodeKeys,
        payee: Option<AccountId>,
    ) -> BoxFuture<'static, Result<Self, NodeError>> {
        Self::start_with(config, keys, GatewayOptions { payee, ..GatewayOptions::default() })
    }

    /// Starts a node with further settings for its gateway.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub fn start_with(
        config: Config,
        keys: NodeKeys,
        options: GatewayOptions,
    ) -> BoxFuture<'static, Result<Self, NodeError>> {
        // Boxed: so all of a node is compiled here, optimised, and not once more in every program and test that starts one.
        Box::pin(Self::set_up(config, keys, options))
    }

    async fn set_up(config: Config, keys: NodeKeys, options: GatewayOptions) -> Result<Self, NodeError> {
        let GatewayOptions {
            payee,
            trusted_proxies,
            upstream_database,
            verloc_address,
            verloc_port,
            landing_page,
            upgrade_mode,
            vpn,
            waits_for_network,
            announced_version,
            account,
            network,
            follows_network_version,
            signer,
            directory_contract,
        } = options;
        let network = network.unwrap_or_else(|| relay::network_of(&config));
        if config.public_ips.is_empty() {
            return Err(NodeError::NoPublicIp);
        }
        if !config.exits.is_empty() && !config.mode.has_clients() {
            return Err(NodeError::ExitWithoutGateway);
        }
        let (packets, mixnet_address) = listen("packets", config.mixnet_address).await?;
        let (requests, http_address) = listen("HTTP", config.http_address).await?;
        let clients_listener = match config.mode.has_clients() {
            true => Some(listen("clients", config.clients_address).await?),
            false => None,
        };
        let verloc = OptionFuture::from(verloc_address.map(|address| listen("verloc", address))).await.transpose()?;
        let verloc_port = verloc.as_ref().map(|(_, address)| verloc_port.unwrap_or(address.port()));
        let clients_file = config.clients_file.clone().filter(|_| config.mode.has_clients());
        // Only now: upstream's program has stopped if its ports are free.
        if let Some((source, file)) = upstream_database.as_ref().zip(clients_file.as_ref()) {
            Import::run(source, file, crate::unix_time()).await?;
        }
        // Directories want to know the port of mixnodes as well.
        let ws_port = clients_listener.as_ref().map_or(config.clients_address, |(_, address)| *address).port();
        let identity = keys.identity.verifying_key().to_bytes();
        let (next_hops, packet_keys) = (Arc::new(NextHops::new(config.local)), Arc::new(keys.packet_keys));
        let ((known, topology), cache) = (watch::channel(None), Arc::<Cache>::default());
        let following = if config.nym_apis.is_empty() && config.chain.is_none() {
            packet_keys.keep(EVERY_ROTATION, EVERY_ROTATION..=EVERY_ROTATION, &mut OsRng)?;
            None
        } else {
            let begin = || {
                let (next_hops, packet_keys) = (next_hops.clone(), packet_keys.clone());
                let (identity, cache) = (keys.identity.clone(), cache.clone());
                NetworkListener { next_hops, packet_keys, identity, topology: known.clone(), cache }.begin(&config)
            };
            Some(if waits_for_network { crate::waiting::for_network(&requests, begin).await? } else { begin().await? })
        };
        packet_keys.remember()?;
        let vpn = vpn::Ports::open(&config, vpn, &keys.services, next_hops.clone()).await?;
        let peers = vpn.as_ref().map(|vpn| vpn.peers.clone());
        let mut description = Description::new(
            &config,
            &keys.services,
            keys.link.public_key(),
            packet_keys.clone(),
            (mixnet_address.port(), ws_port, verloc_port),
            vpn.as_ref().map(|vpn| vpn.told.clone()),
        );
        description.account = account.map(|account| account.to_string());

        let (store, clients, ledger) = match &clients_file {
            Some(path) => Store::open(path, peers.clone())?,
            None => Default::default(),
        };
        let counters = Arc::<Counters>::default();
        let router = Router {
            mode: config.mode,
            next_hops: next_hops.clone(),
            clients: clients.clone(),
            loops: Loops::new(identity, counters.clone()),
            counters: counters.clone(),
        };
        let link_key = config.encrypts_links.then(|| keys.link.clone());
        let egress = Egress::new(link_key, next_hops.clone(), counters.clone());
        let (arrivals, held) = clients_file.map(|_| mpsc::channel(MOST_HELD_ACKS)).unzip();
        let data_plane = Arc::new(DataPlane::new(packet_keys.clone(), router, egress, arrivals)?);
        let [mut ingress, mut sources, mut tasks] = std::array::from_fn(|_| JoinSet::new());
        if let Some(held) = held {
            tasks.spawn(acks::release(held, clients.clone(), store.clone(), data_plane.clone()));
            tasks.spawn(catch_up(store.clone()));
        }
        let ((standing, seen), health) = (watch::channel(None), Arc::<Health>::default());
        if let Some(file) = config.topology_file.as_ref().filter(|_| !is_simulated()) {
            tasks.spawn(health.clone().watch_disk(nym_keyfiles::folder_of(file).to_owned()));
        }
        if let Some(following) = following {
            tasks.spawn(following);
        }
        let fixed_release = announced_version.or_else(|| config.chain.is_none().then(|| COMPATIBLE_RELEASE.to_owned()));
        let release = AnnouncedRelease::new(fixed_release.clone());
        if let (Some(signer), Some(chain)) = (signer, &config.chain) {
            let signer = signer.0.clone();
            let mixnet = Mixnet::new(signer.queries().clone(), chain.contract.clone());
            let own = score_factors::Own {
                identity: bs58::encode(identity).into_string(),
                accepts_terms: Some(config.about.accepted_terms),
                account: Some(signer.address().clone()),
                ..score_factors::Own::default()
            };
            let apis = config.nym_apis.clone();
            tasks.spawn(score_factors::follow(mixnet.clone(), apis, own, release.clone(), health.clone()));
            if let Some(address) = directory_contract {
                let publisher = Publisher {
                    directory: Directory::new(signer, address),
                    mixnet,
                    identity: keys.identity.clone(),
                    description: description.clone(),
                    release: release.clone(),
                    health: health.clone(),
                    is_local: config.local,
                };
                tasks.spawn(publisher.run(config.look));
            }
        }
        if let Some(chain) = config.chain.filter(|_| fixed_release.is_none()) {
            let file = config.topology_file.map(|file| file.with_file_name("announced_version"));
            tasks.spawn(release.clone().follow(chain, file, follows_network_version));
        }
        let apis: Vec<_> = config.nym_apis.into_iter().map(NymApiClient::new).collect::<Result<_, _>>()?;
        let distances = Arc::default();
        if let Some((listener, _)) = verloc {
            tasks.spawn(verloc::answer(listener, keys.identity.clone()));
            tasks.spawn(verloc::measure(apis.clone(), keys.identity.clone(), config.local, Arc::clone(&distances)));
        }
        if !apis.is_empty() {
            tasks.spawn(standing::follow(apis, keys.identity.clone(), standing, health.clone(), config.local));
        }
        tasks.spawn(packet_keys::write_down(packet_keys));
        // A simulation is to repeat on any machine.
        for _ in 0..available_parallelism().ok().filter(|_| !is_simulated()).map_or(1, NonZero::get) {
            tasks.spawn(work(data_plane.clone(), config.local));
        }
        if let Some(average) = Duration::from_secs(60).checked_div(config.loops_per_minute) {
            sources.spawn(loops::send(data_plane.clone(), average));
        }
        for exit in config.exits {
            sources.spawn(exits::embed(exit, &keys.services, data_plane.clone(), topology.clone()));
        }
        let is_stopping = watch::Sender::new(false);
        let port = Ingress::new(keys.link, next_hops.clone(), data_plane.clone(), is_stopping.subscribe());
        let loss = port.loss.clone();
        ingress.spawn(port.listen(packets));
        let takes_tickets = config.tickets.is_some() && config.mode.has_clients();
        if let Some((listener, address)) = clients_listener {
            tasks.spawn(sweep(clients.clone(), store.clone()));
            let enforces_tickets = config.tickets.as_ref().is_some_and(|tickets| tickets.enforce_zk_nyms);
            let payments = match config.tickets {
                Some(settings) => {
                    let provider = ProviderClient::new(keys.identity.clone(), settings.quorum.clone())?;
                    let state = (store.clone(), clients.clone(), ledger.clone());
                    let upstream = next_hops.upstream.clone();
                    Some(Arc::new(Payments::new(provider, settings, payee, state, peers.clone(), upstream).await))
                }
                None => None,
            };
            let quorum_keys = match &payments {
                Some(payments) => {
                    payments.spawn(&mut tasks);
                    Some(payments.keys.clone())
                }
                None => Keys::spawn(&network, store.clone(), &mut tasks).await,
            };
            let own = (config.public_ips.clone(), address.ip());
            let relay = Arc::new(Relay::new(&network, quorum_keys, own, counters.clone()));
            if let Some(vpn) = vpn {
                let link = exits::link(exits::AUTHENTICATOR, &keys.services, data_plane.clone(), topology.clone());
                sources.spawn(vpn.serve(store.clone(), payments.clone(), link, topology.clone()));
            }
            let gateway = Arc::new(Gateway {
                identity: keys.identity,
                clients,
                store: store.clone(),
                payments,
                enforces_tickets,
                registrations: Gateway::registration_limit(),
                upstream: next_hops.upstream.clone(),
            });
            sources.spawn(connection::listen(
                listener,
                gateway,
                relay,
                cache.clone(),
                data_plane.clone(),
                config.local,
                trusted_proxies,
            ));
        }
        let told = http::Told {
            description,
            release,
            counters: counters.clone(),
            ledger: ledger.clone(),
            standing: seen,
            health,
            topology: topology.clone(),
            cache,
            access_token: config.about.access_token,
            started: clock::now(),
            mixing: Default::default(),
            rates: Default::default(),
            data_plane: Arc::downgrade(&data_plane),
            distances,
            upgrade_mode,
        };
        tasks.spawn(http::listen(requests, http::router(told, landing_page)));
        Ok(Self {
            identity,
            http_address,
            mixnet_address,
            loss,
            next_hops,
            topology,
            counters,
            data_plane,
            store,
            ledger: takes_tickets.then_some(ledger),
            peers,
            is_stopping,
            ingress,
            sources,
            tasks,
        })
    }

    /// The public key that it is bonded with, and that clients find it by.
    pub fn identity(&self) -> [u8; 32] {
        self.identity
    }

    /// Where it describes itself.
    pub fn http_address(&self) -> SocketAddr {
        self.http_address
    }

    /// Where it takes packets.
    pub fn mixnet_address(&self) -> SocketAddr {
        self.mixnet_address
    }

    /// What it knows of the network, and how far that can be believed.
    pub fn topology(&self) -> Option<Arc<Topology>> {
        self.topology.borrow().as_ref().map(|network| network.topology.clone())
    }

    /// Returns once the node knows the network's nodes. It does not get to know them without a nym-api or the chain.
    pub async fn knows_network(&self) {
        self.next_hops.listed().await;
    }

    /// What makes it lose packets, in a test network.
    pub fn loss(&self) -> &Loss {
        &self.loss
    }

    /// What it has counted.
    pub fn counters(&self) -> &Counters {
        &self.counters
    }

    /// What has become of its tickets; `None` if it takes none.
    pub fn earnings(&self) -> Option<Earnings> {
        self.ledger.as_ref().map(|ledger| ledger.lock().earnings())
    }

    /// Returns only if a part of the node ends, which none should.
    pub async fn ended(&mut self) {
        tokio::select! {
            _ = self.ingress.join_next() => {}
            Some(_) = self.sources.join_next() => {}
            _ = self.tasks.join_next() => {}
        }
    }

    /// Takes no more packets, sends on those that it has when they are due, and ends. It waits for packets 2.5 s at most.
    pub async fn stop(mut self) {
        self.is_stopping.send_replace(true);
        // Published nodes do not hang up.
        let _ = timeout(HANG_UP_PATIENCE, self.ingress.join_next()).await;
        self.ingress.shutdown().await;
        self.sources.shutdown().await;
        if timeout(DRAIN_PATIENCE, self.data_plane.drain()).await.is_err() {
            tracing::info!("packets that have not left within {DRAIN_PATIENCE:?} are dropped");
        }
        if let Some(peers) = &self.peers {
            peers.stop().await;
        }
        self.store.catch_up().await;
        self.tasks.shutdown().await;
    }
}

/// Unwraps packets. Those that others have kept during a restart come at once, maybe before the list of next hops.
async fn work(data_plane: Arc<DataPlane>, is_local: bool) {
    if !is_local {
        // Without a list they are dropped and counted.
        let _ = timeout(LIST_PATIENCE, data_plane.router().next_hops.listed()).await;
    }
    data_plane.work().await;
}

async fn catch_up(store: Store) {
    loop {
        tokio::time::sleep(CATCH_UP).await;
        store.catch_up().await;
    }
}

pub(crate) async fn listen(what: &'static str, address: SocketAddr) -> Result<(TcpListener, SocketAddr), NodeError> {
    let listening = async {
        let listener = bind(address).await?;
        let address = listener.local_addr()?;
        Ok((listener, address))
    };
    listening.await.map_err(|source| NodeError::Listen { what, address, source })
}

/// `[::]` takes IPv4 too, whatever `net.ipv6.bindv6only` says, and only IPv4 on a machine without IPv6.
async fn bind(address: SocketAddr) -> std::io::Result<TcpListener> {
    if address.ip() != std::net::Ipv6Addr::UNSPECIFIED || is_simulated() {
        return TcpListener::bind(address).await;
    }
    let Ok(socket) = tokio::net::TcpSocket::new_v6() else {
        return TcpListener::bind((std::net::Ipv4Addr::UNSPECIFIED, address.port())).await;
    };
    socket2::SockRef::from(&socket).set_only_v6(false)?;
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(BACKLOG).map(TcpListener::from)
}

async fn sweep(clients: Arc<Clients>, store: Store) {
    loop {
        tokio::time::sleep(SWEEP).await;
        clients.forget_old(clock::now());
        let now = crate::unix_time();
        store.write(clients.forget_absent(now).into_iter().map(Item::Client).collect()).await;
    }
}
