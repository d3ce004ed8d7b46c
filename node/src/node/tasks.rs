//! All lasting tasks of a node, by name. One that only serves what arrives is wrapped in [`idle`], since nothing may arrive.

use std::num::NonZero;
use std::path::PathBuf;
use std::sync::Arc;
use std::thread::available_parallelism;
use std::time::Duration;

use nym_io::clock;
use nym_io::net::TcpListener;
use nym_io::runtime::is_simulated;
use nym_io::supervisor::{Group, Supervisor, idle, sleep};
use nym_server::health::Fact;
use nyxd_client::Watcher;
use nyxd_client::mixnet::Mixnet;
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

use super::start::{Parts, Port, Records, fixed_release};
use crate::data_plane::DataPlane;
use crate::directory::{Directory, Publisher};
use crate::gateway::acks::{self, Arrival};
use crate::gateway::clients::Clients;
use crate::gateway::connection;
use crate::gateway::keys::Keys;
use crate::gateway::payments::Payments;
use crate::gateway::relay::{self, Relay};
use crate::gateway::session::Gateway;
use crate::gateway::store::{Item, Store};
use crate::mixing::ingress::Ingress;
use crate::mixing::loops;
use crate::network::Following;
use crate::{exits, http, packet_keys, score_factors, standing, verloc, vpn};

/// Between two searches for messages that nobody has fetched.
const EXPIRY_INTERVAL: Duration = Duration::from_secs(3600);
/// Between two removals of delivered messages from disk.
const CATCH_UP_INTERVAL: Duration = Duration::from_secs(1);
/// How long packets wait at a node that has just started and does not know yet where they may go.
const NODE_LIST_TIMEOUT: Duration = Duration::from_secs(3);

/// The groups are stopped in this order.
pub(super) struct Tasks {
    pub(super) supervisor: Supervisor,
    /// Asks other nodes to hang up.
    pub(super) is_stopping: watch::Sender<bool>,
    /// Takes the packets of other nodes.
    pub(super) ingress: Group,
    /// The other sources of packets: clients, exits and loops.
    pub(super) sources: Group,
    pub(super) background: Group,
}

impl Tasks {
    /// Starts those that look after the process and its files.
    pub(super) fn new(parts: &Parts, held_acks: Option<mpsc::Receiver<Arrival>>) -> Self {
        let supervisor = Supervisor::default();
        let [ingress, sources, mut background] = std::array::from_fn(|_| supervisor.group());
        let health = parts.health.clone();
        background.spawn(
            "progress check",
            supervisor.clone().watch_progress(move |stalled| health.live.observe(&Fact::Tasks { stalled })),
        );
        if let Some(held_acks) = held_acks {
            let Records { store, clients, .. } = &parts.records;
            background
                .spawn("acks", acks::release(held_acks, clients.clone(), store.clone(), parts.data_plane.clone()));
            background.spawn("client database", store.clone().keep_current(CATCH_UP_INTERVAL));
        }
        if let Some(file) = parts.config.topology_file.as_ref().filter(|_| !is_simulated()) {
            background.spawn("disk check", parts.health.clone().watch_disk(nym_files::folder_of(file).to_owned()));
        }
        background.spawn("replay journal", packet_keys::write_down(parts.network.packet_keys.clone()));
        Self { supervisor, is_stopping: watch::Sender::new(false), ingress, sources, background }
    }

    /// Starts those that read the network's state.
    pub(super) fn follow_network(&mut self, parts: &Parts, following: Option<Following>) {
        let config = &parts.config;
        if let Some(Following { watcher, topology, key_rotation, agents }) = following {
            self.background.spawn("chain watcher", watcher.failed());
            let mut tasks = vec![("topology", topology), ("key rotation", key_rotation)];
            tasks.extend(agents.map(|agents| ("monitor agents", agents)));
            self.background.spawn_together(tasks);
        }
        if let Some(chain) = config.chain.clone().filter(|_| fixed_release(config).is_none()) {
            let file = config.topology_file.as_ref().map(|file| file.with_file_name("announced_version"));
            let following = parts.release.clone().follow(chain, file, config.follows_network_version);
            self.background.spawn("announced version", following);
        }
    }

    /// Starts those that make the node known, and find out what others know of it.
    pub(super) fn announce(&mut self, parts: &Parts, verloc_port: Option<Port>) {
        let Parts { config, identity, apis, health, release, .. } = parts;
        if let (Some(signer), Some(chain)) = (config.signer.clone(), &config.chain) {
            let mixnet = Mixnet::new(signer.queries().clone(), chain.contract.clone());
            let own = score_factors::Own {
                identity: bs58::encode(identity.verifying_key()).into_string(),
                accepts_terms: Some(config.about.accepted_terms),
                account: Some(signer.address().clone()),
                ..score_factors::Own::default()
            };
            let factors =
                score_factors::follow(mixnet.clone(), config.nym_apis.clone(), own, release.clone(), health.clone());
            self.background.spawn("score factors", factors);
            if let Some(address) = config.directory_contract.clone() {
                let publisher = Publisher {
                    directory: Directory::new(signer, address),
                    mixnet,
                    identity: identity.clone(),
                    description: parts.description.clone(),
                    release: release.clone(),
                    health: health.clone(),
                    is_local: config.local,
                };
                self.background.spawn("directory entries", publisher.run(config.look));
            }
        }
        if let Some((listener, _)) = verloc_port {
            self.background.spawn("verloc port", idle(verloc::answer(listener, identity.clone())));
            let measuring = verloc::measure(apis.clone(), identity.clone(), config.local, parts.distances.clone());
            self.background.spawn("verloc measurements", measuring);
        }
        if !apis.is_empty() {
            let listing =
                standing::follow(apis.clone(), identity.clone(), parts.standing.clone(), health.clone(), config.local);
            self.background.spawn("listing", listing);
        }
    }

    /// Starts those that take, make and unwrap packets.
    pub(super) fn mix(&mut self, parts: &Parts, ingress: Ingress, listener: TcpListener) {
        let Parts { config, data_plane, .. } = parts;
        self.background.spawn("delay queue", data_plane.clone().watch_delays());
        // A simulation is to repeat on any machine.
        for _ in 0..available_parallelism().ok().filter(|_| !is_simulated()).map_or(1, NonZero::get) {
            self.background.spawn("packet worker", idle(unwrap_packets(data_plane.clone(), config.local)));
        }
        if let Some(average) = Duration::from_secs(60).checked_div(config.loops_per_minute) {
            self.sources.spawn("loop packets", idle(loops::send(data_plane.clone(), average)));
        }
        for exit in config.exits.iter().cloned() {
            let name = exit.service.name();
            self.sources.spawn(name, idle(exits::embed(exit, &parts.services, data_plane.clone(), parts.topology())));
        }
        self.ingress.spawn("mixnet port", idle(ingress.listen(listener)));
    }

    /// Starts those of a gateway.
    pub(super) async fn serve_clients(
        &mut self,
        parts: &Parts,
        (listener, address): Port,
        payments: Option<Arc<Payments>>,
        vpn: Option<vpn::Ports>,
    ) {
        let Parts { config, data_plane, records: Records { store, clients, .. }, .. } = parts;
        self.background.spawn("message expiry", remove_expired(clients.clone(), store.clone()));
        let network = config.network.clone().unwrap_or_else(|| relay::network_of(config));
        let quorum_keys = match &payments {
            Some(payments) => Some((payments.keys.clone(), payments.key_schedule())),
            None => Keys::for_relay(&network, store.clone()).await,
        };
        let quorum_keys = quorum_keys.map(|(keys, schedule)| self.follow_quorum(keys, schedule));
        if let Some(payments) = &payments {
            self.background.spawn("spent tickets", payments.clone().follow_spent_tickets());
            self.background.spawn("ticket presentation", idle(payments.clone().present_tickets()));
            self.background.spawn("payouts", payments.clone().collect_payouts());
        }
        let own = (config.public_ips.clone(), address.ip());
        let relay = Arc::new(Relay::new(&network, quorum_keys, own, parts.counters()));
        if let Some(vpn) = vpn {
            let link = exits::link(exits::AUTHENTICATOR, &parts.services, data_plane.clone(), parts.topology());
            self.sources.spawn("VPN", vpn.serve(store.clone(), payments.clone(), link, parts.topology()));
        }
        let gateway = Arc::new(Gateway {
            identity: parts.identity.clone(),
            clients: clients.clone(),
            store: store.clone(),
            payments,
            enforces_tickets: config.tickets.as_ref().is_some_and(|tickets| tickets.enforce_zk_nyms),
            registrations: Gateway::registration_limit(),
            upstream: parts.network.next_hops.upstream.clone(),
        });
        let cache = parts.network.cache.clone();
        let proxies = config.trusted_proxies.clone();
        let serving = connection::listen(listener, gateway, relay, cache, data_plane.clone(), config.local, proxies);
        self.sources.spawn("client port", idle(serving));
    }

    pub(super) fn serve_http(&mut self, listener: TcpListener, told: Arc<http::Told>, landing_page: Option<PathBuf>) {
        self.background.spawn("daily figures", http::days::follow(told.clone()));
        self.background.spawn("HTTP port", idle(http::listen(listener, http::router(told, landing_page))));
    }

    fn follow_quorum(&mut self, keys: Arc<Keys>, (watcher, interval): (Watcher, Duration)) -> Arc<Keys> {
        self.background.spawn("chain watcher", watcher.clone().failed());
        let followed = keys.clone();
        self.background.spawn("quorum keys", async move { followed.follow(&watcher, interval).await });
        keys
    }
}

/// Packets that others have kept during a restart come at once, maybe before the list of next hops.
async fn unwrap_packets(data_plane: Arc<DataPlane>, is_local: bool) {
    if !is_local {
        // Without a list they are dropped and counted.
        let _ = timeout(NODE_LIST_TIMEOUT, data_plane.router().next_hops.listed()).await;
    }
    data_plane.work().await;
}

async fn remove_expired(clients: Arc<Clients>, store: Store) {
    loop {
        sleep(EXPIRY_INTERVAL).await;
        clients.forget_old(clock::now());
        let now = crate::unix_time();
        store.write(clients.forget_absent(now).into_iter().map(Item::Client).collect()).await;
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use nym_exits::{Exit, Policy};
    use nym_files::Secret;
    use nym_network::{Network, NymContracts};
    use nym_topology::ChainSource;
    use nyxd_client::{AccountKey, QueryClient, QuorumContracts, SigningClient};
    use rand::rngs::OsRng;

    use super::*;
    use crate::packet_keys::EVERY_ROTATION;
    use crate::{Config, Mode, Node, NodeKeys, Tickets, Vpn};

    const NOWHERE: &str = "http://127.0.0.1:1/";
    const CONTRACT: &str = "n1f627c5z3qetn5qkd7f0q0mf37tjqa9ath8wqcqe8lqkaj5eam9vsmykr9u";

    /// A node with all roles, which nobody calls and whose chain does not answer.
    async fn lonely_node(folder: &std::path::Path) -> Node {
        let contract = Some(CONTRACT.to_owned());
        let network = Network::local(NOWHERE, NOWHERE).unwrap().with_contracts(NymContracts {
            ecash_contract_address: contract.clone(),
            coconut_dkg_contract_address: contract.clone(),
            group_contract_address: contract.clone(),
            multisig_contract_address: contract,
            ..NymContracts::default()
        });
        let key = AccountKey::from_mnemonic(&format!("{}about", "abandon ".repeat(11)), 0, "n").unwrap();
        let signer = SigningClient::new(QueryClient::from_network(&network).unwrap(), key);
        let tickets = Tickets {
            quorum: QuorumContracts::of(&network, signer.clone()).unwrap(),
            enforce_zk_nyms: true,
            chain_time: false,
            known_keys: Vec::new(),
            accept_payments_without_coin_index_proof: false,
        };
        let mut config = Config {
            clients_file: Some(folder.join("clients.redb")),
            tickets: Some(tickets),
            exits: vec![Exit::network_requester(Policy::new("ExitPolicy reject *:*".parse().unwrap()))],
            vpn: Some(Vpn::local()),
            nym_apis: vec![NOWHERE.parse().unwrap()],
            chain: Some(ChainSource::new(vec![NOWHERE.parse().unwrap()], CONTRACT, Some(CONTRACT)).unwrap()),
            look: Duration::from_secs(30),
            verloc_address: Some(([127, 0, 0, 1], 0).into()),
            directory_contract: Some(CONTRACT.parse().unwrap()),
            signer: Some(signer),
            ..Config::local(Mode::Auto)
        };
        config.about.access_token = Some(Secret::new("test"));
        let keys = NodeKeys::load_or_create(folder, &mut OsRng).unwrap();
        keys.packet_keys.keep(EVERY_ROTATION, EVERY_ROTATION..=EVERY_ROTATION, &mut OsRng).unwrap();
        Node::start(config, keys).await.unwrap()
    }

    async fn reports_stall(node: &Node) -> bool {
        let url = format!("http://{}/api/v1/metrics/prometheus", node.http_address());
        let request = nym_io::http::builder().no_proxy().build().unwrap().get(url).bearer_auth("test");
        let metrics = nym_io::http::send(request).await.unwrap().text().await.unwrap();
        metrics.lines().find_map(|line| line.strip_prefix("nym_node_impaired{cause=\"task_stalled\"} ")).unwrap() == "1"
    }

    #[test]
    fn only_a_task_that_hangs_shows_in_the_metrics_and_one_that_ends_is_named() {
        test_support::simulate(1, async |_| {
            let folder = tempfile::tempdir().unwrap();
            let mut node = lonely_node(folder.path()).await;
            for minutes in [20, 25] {
                sleep(Duration::from_secs(60 * minutes)).await;
                assert!(!reports_stall(&node).await);
            }
            node.tasks.background.spawn("planted", tokio::time::sleep(Duration::from_secs(20 * 60)));
            sleep(Duration::from_secs(17 * 60)).await;
            assert!(reports_stall(&node).await && node.failure().is_none());
            node.ended().await;
            assert_eq!(node.failure().unwrap(), "the task `planted` has ended");
        });
    }
}
