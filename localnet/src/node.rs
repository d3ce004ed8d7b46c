//! One node: in this process, or a `nym-node` process of its own.

use std::collections::BTreeMap;
use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

use ed25519_dalek::SigningKey;
use nym_exits::{Exit, Policy};
use nym_files::{ED25519, write_private};
use nym_network::ListedGateway;
use nym_node::{About, Config, DropReason, ExitAddresses, Mode, NodeKeys, Shown, Tickets, Vpn};
use nym_node_requests::{Announcement, Signed};
use nym_topology::Sources;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::Instant;
use url::Host;

use crate::accounts::Account;
use crate::error::LocalnetError;
use crate::network::{Localnet, until};
use crate::process::{Process, beside};

/// Between two looks of a node at the chain, whose epochs may be short, in milliseconds.
const SHORTEST_LOOK: u64 = 500;
/// More nodes in one process send no loops: these link each to dozens of others, and both ends take a file descriptor.
const MOST_WITH_LOOPS: u32 = 100;
/// Loop packets of each node. The default of 60 would be most of an idle localnet's work.
const LOOPS_PER_MINUTE: u32 = 10;
/// How long a program may take until it says where it listens.
const START_PATIENCE: Duration = Duration::from_secs(120);
/// For an answer of its HTTP API.
const ANSWER_PATIENCE: Duration = Duration::from_secs(5);
/// Opens the metrics of a process. No secret: nodes listen on loopback, and their keys come from public words.
pub(crate) const ACCESS_TOKEN: &str = "localnet";
/// This machine, where the servers of tests are, and the public internet. Other private networks stay closed.
const EXIT_POLICY: &str = "ExitPolicy accept 127.0.0.0/8:*\nExitPolicy accept [::1]:*\nExitPolicy accept *:*\n";
/// Where nodes say that they stand, in turn.
const COUNTRIES: [&str; 8] = ["CH", "DE", "FR", "JP", "US", "NL", "SE", "CA"];
/// The nodes of this country declare a residential network in this region.
const RESIDENTIAL: (&str, &str) = ("JP", "Tokyo");

/// A running node that can mix, have clients, be an exit and either hop of the VPN: its role on the chain says what it is used for. It ends when it is dropped.
///
/// Its operator's account is paid for tickets. Packets may go to any address of this machine, so that nodes need no list of
/// one another: they run before any signer does.
pub struct Node {
    /// Its id on the chain, once it is bonded.
    pub(crate) id: Option<u32>,
    name: String,
    identity: [u8; 32],
    addresses: Addresses,
    client_port: u16,
    exits: ExitAddresses,
    vpn: nym_node_requests::Vpn,
    http: reqwest::Client,
    running: Running,
}

enum Running {
    Here(nym_node::Node),
    Process { process: Process, command: Vec<String> },
}

/// Where a node listens, as the program prints it at its start.
#[derive(Deserialize)]
struct Addresses {
    http: SocketAddr,
    mixnet: SocketAddr,
}

/// What a node has counted since its start.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PacketCounts {
    /// Packets that it has sent to nodes.
    pub sent: u64,
    /// Packets that went no further, by the name of the reason.
    pub dropped: BTreeMap<String, u64>,
}

impl Node {
    /// Starts an operator's node on ports that the system chooses, and waits until it answers.
    pub(crate) async fn start(network: &Localnet, operator: &Account, key: SigningKey) -> Result<Self, LocalnetError> {
        let (name, identity) = (operator.role.clone(), key.verifying_key().to_bytes());
        let exits = ExitAddresses::of(&key);
        let home = network.path("nodes").join(&name);
        let (running, addresses) = if network.setup.processes && !network.setup.nodes_in_process {
            start_process(network, operator, &key, &home).await?
        } else {
            start_here(network, operator, key, &home).await?
        };
        let http = reqwest::Client::builder().no_proxy().timeout(ANSWER_PATIENCE).build();
        let http = http.expect("these settings need nothing of the system");
        let mut node =
            Self { id: None, name, identity, addresses, client_port: 0, exits, vpn: Default::default(), http, running };
        let said = node.announcement().await?;
        node.client_port = said.websockets.ws_port;
        node.vpn = said.vpn.unwrap_or_default();
        if node.process().is_some() {
            // Whoever starts it again by hand finds it where the chain and its clients expect it.
            let ports = [
                said.mix_port,
                node.http_address().port(),
                node.client_port,
                node.vpn.tunnel_port,
                node.vpn.control_port,
            ];
            write_config(network, operator, &home, ports)?;
        }
        Ok(node)
    }

    /// Its operator's role among the accounts, for instance `node-1`.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The public key that it is bonded with.
    pub fn identity(&self) -> [u8; 32] {
        self.identity
    }

    /// Where it describes itself.
    pub fn http_address(&self) -> SocketAddr {
        self.addresses.http
    }

    /// Where it takes packets.
    pub fn mixnet_address(&self) -> SocketAddr {
        self.addresses.mixnet
    }

    /// Its port for clients, as a network's file lists it.
    pub(crate) fn listed(&self) -> ListedGateway {
        ListedGateway::new(self.identity, Host::Ipv4(Ipv4Addr::LOCALHOST), self.client_port, false)
    }

    /// Where its exits are reached.
    pub fn exits(&self) -> ExitAddresses {
        self.exits
    }

    /// What it signs as a gateway of the VPN. It demands tickets if there is a quorum.
    pub fn vpn(&self) -> &nym_node_requests::Vpn {
        &self.vpn
    }

    /// The node itself, if it runs in this process.
    pub fn in_process(&self) -> Option<&nym_node::Node> {
        if let Running::Here(node) = &self.running { Some(node) } else { None }
    }

    /// Its process, if it has one of its own.
    pub fn process(&self) -> Option<&Process> {
        if let Running::Process { process, .. } = &self.running { Some(process) } else { None }
    }

    /// Program and arguments, as somebody would type them to start it again; `None` in this process.
    pub fn command(&self) -> Option<&[String]> {
        if let Running::Process { command, .. } = &self.running { Some(command) } else { None }
    }

    /// The key rotation whose packet key it announces as the current one; `None` if it does not answer.
    pub async fn key_rotation(&self) -> Option<u32> {
        self.number("host-information", "/data/keys/primary_x25519_sphinx_key/rotation_id").await
    }

    /// What it has counted; `None` if it does not answer.
    pub async fn packets(&self) -> Option<PacketCounts> {
        let Some(node) = self.in_process() else { return PacketCounts::parse(&self.get("metrics/prometheus").await?) };
        let dropped = DropReason::ALL.map(|reason| (reason.name(), node.counters().dropped(reason)));
        Some(PacketCounts { sent: node.counters().sent(), dropped: dropped.into() })
    }

    /// Ends it; a process writes what it has to write.
    pub async fn stop(self) {
        if let Running::Process { process, .. } = self.running {
            process.stop().await;
        }
    }

    async fn announcement(&self) -> Result<Announcement, LocalnetError> {
        let request = self.http.get(format!("http://{}/api/v1/announcement", self.http_address()));
        let said = async { request.timeout(START_PATIENCE).send().await?.json::<Signed<Announcement>>().await };
        let failed =
            |error: reqwest::Error| LocalnetError::Start { name: self.name.clone(), reason: error.to_string() };
        Ok(said.await.map_err(failed)?.data)
    }

    /// The number at a JSON pointer in the answer of a route.
    async fn number<T: TryFrom<u64>>(&self, route: &str, pointer: &str) -> Option<T> {
        let answer: Value = serde_json::from_str(&self.get(route).await?).ok()?;
        answer.pointer(pointer)?.as_u64()?.try_into().ok()
    }

    async fn get(&self, route: &str) -> Option<String> {
        let request = self.http.get(format!("http://{}/api/v1/{route}", self.http_address()));
        request.bearer_auth(ACCESS_TOKEN).send().await.ok()?.error_for_status().ok()?.text().await.ok()
    }
}

impl PacketCounts {
    /// Reads a node's metrics for Prometheus.
    fn parse(metrics: &str) -> Option<Self> {
        let after = |prefix: &'static str| metrics.lines().filter_map(move |line| line.strip_prefix(prefix));
        let sent = after("nym_node_mixnet_egress_forward_packets_sent ").next()?.parse().ok()?;
        let dropped = after("nym_node_packets_dropped{reason=\"").map(|rest| {
            let (reason, count) = rest.split_once("\"} ")?;
            Some((reason.to_owned(), count.parse().ok()?))
        });
        Some(Self { sent, dropped: dropped.collect::<Option<_>>()? })
    }
}

async fn start_here(
    network: &Localnet,
    operator: &Account,
    key: SigningKey,
    home: &Path,
) -> Result<(Running, Addresses), LocalnetError> {
    let (setup, data) = (&network.setup, home.join("data"));
    fs::create_dir_all(&data).map_err(|source| LocalnetError::Write { file: data.clone(), source })?;
    // Clients are remembered where the chain is, in the file that a process would have.
    let clients_file = setup.home.is_some().then(|| data.join("clients.redb"));
    let own = own_account(operator)?;
    let tickets = (!setup.no_quorum).then(|| Tickets {
        quorum: network.quorum_of(&own),
        enforce_zk_nyms: setup.enforce_zk_nyms,
        chain_time: true,
        known_keys: Vec::new(),
        accept_payments_without_coin_index_proof: setup.compat_payments_without_coin_index_proof,
    });
    let Sources { nym_apis, chain } = Sources::of(&network.details()?)?;
    let about = About {
        accepted_terms: true,
        location: Some(country(network, operator).to_owned()),
        shown: Shown { system: true, hardware: true, crypto: true },
        ..About::default()
    };
    let look = look(network);
    let policy = if network.exits_follow_chain {
        Policy::of_network(None).allowing_loopback(true)
    } else {
        Policy::new(EXIT_POLICY.parse().expect("these are rules"))
    };
    let is_residential = country(network, operator) == RESIDENTIAL.0;
    let vpn = Some(Vpn {
        policy: Some(policy.clone()),
        is_free: setup.no_quorum,
        operator: Some(operator.role.clone()),
        ticket_bytes: setup.vpn_ticket_bytes,
        bridge_address: Some(([127, 0, 0, 1], 0).into()),
        is_residential,
        region: is_residential.then(|| RESIDENTIAL.1.to_owned()),
        ..Vpn::local()
    });
    let exits = vec![Exit::network_requester(policy.clone()), Exit::ip_packet_router(policy)];
    let mut config =
        Config { clients_file, exits, vpn, tickets, about, nym_apis, chain, look, ..Config::local(Mode::Auto) };
    config.loops_per_minute = if setup.node_count() > MOST_WITH_LOOPS { 0 } else { LOOPS_PER_MINUTE };
    config.network = Some(network.details()?);
    config.payee = Some(operator.address.clone());
    let node = nym_node::Node::start(config, NodeKeys::of(key)).await?;
    let addresses = Addresses { http: node.http_address(), mixnet: node.mixnet_address() };
    Ok((Running::Here(node), addresses))
}

/// The account whose key is on the node's server. It is empty, as on a real network.
fn own_account(operator: &Account) -> Result<Account, LocalnetError> {
    Account::derive(&operator.mnemonic, "server")
}

async fn start_process(
    network: &Localnet,
    operator: &Account,
    key: &SigningKey,
    home: &Path,
) -> Result<(Running, Addresses), LocalnetError> {
    write_private(&home.join("data/ed25519_identity"), ED25519.private_pem(key.as_bytes()).as_bytes())?;
    write_private(&home.join("data/cosmos_mnemonic"), own_account(operator)?.mnemonic.to_string().as_bytes())?;
    write_config(network, operator, home, [0; 5])?;
    let [program, env_file, folder] =
        [beside("nym-node")?, network.env_file(), home.into()].map(|path: PathBuf| path.display().to_string());
    let command = [&program, "--config-env-file", &env_file, "run", "--folder", &folder, "-o", "json"]
        .map(str::to_owned)
        .to_vec();

    let log = home.join("nym-node.log");
    let written = || fs::read_to_string(&log).unwrap_or_default();
    let of_earlier_runs = written().lines().count();
    let addresses = || written().lines().skip(of_earlier_runs).find_map(|line| serde_json::from_str(line).ok());
    let process = Process::start_service(&command, &log)?;
    until(Instant::now() + START_PATIENCE, async || Ok(process.ended().is_some() || Option::is_some(&addresses())))
        .await?;
    match addresses() {
        Some(addresses) => Ok((Running::Process { process, command }, addresses)),
        None => Err(LocalnetError::Start { name: operator.role.clone(), reason: process.failure() }),
    }
}

/// Tells a process what [`start_here`] tells a node.
fn write_config(
    network: &Localnet,
    operator: &Account,
    home: &Path,
    [mixnet, http, clients, tunnel, control]: [u16; 5],
) -> Result<(), LocalnetError> {
    let nym_apis = json!(Sources::of(&network.details()?)?.nym_apis);
    let (enforces, look) = (network.setup.enforce_zk_nyms, look(network).as_millis());
    let is_lenient = network.setup.compat_payments_without_coin_index_proof;
    let (name, country) = (&operator.role, country(network, operator));
    let (is_free, ticket_bytes) = (network.setup.no_quorum, network.setup.vpn_ticket_bytes.unwrap_or(0));
    let payee = &operator.address;
    let is_residential = country == RESIDENTIAL.0;
    let region = if is_residential { RESIDENTIAL.1 } else { "" };
    let policy = if network.exits_follow_chain {
        "allow_loopback = true".to_owned()
    } else {
        let file = home.join("config/exit-policy.txt");
        write_private(&file, EXIT_POLICY.as_bytes())?;
        format!("exit_policy_file = {}", json!(std::path::absolute(&file).unwrap_or(file).to_string_lossy()))
    };
    let text = format!(
        "modes.mixnode = true\n\
         modes.entry = true\n\
         modes.exit = true\n\
         service_providers.{policy}\n\
         host.accepted_operator_terms_and_conditions = true\n\
         host.public_ips = ['127.0.0.1']\n\
         host.location = '{country}'\n\
         mixnet.bind_address = '127.0.0.1:{mixnet}'\n\
         mixnet.loops_per_minute = {LOOPS_PER_MINUTE}\n\
         mixnet.nym_api_urls = {nym_apis}\n\
         http.bind_address = '127.0.0.1:{http}'\n\
         http.access_token = '{ACCESS_TOKEN}'\n\
         gateway_tasks.ws_bind_address = '127.0.0.1:{clients}'\n\
         gateway_tasks.enforce_zk_nyms = {enforces}\n\
         gateway_tasks.payee = '{payee}'\n\
         wireguard.enabled = true\n\
         wireguard.bind_address = '127.0.0.1:{tunnel}'\n\
         wireguard.free = {is_free}\n\
         wireguard.operator = '{name}'\n\
         wireguard.residential = {is_residential}\n\
         wireguard.region = '{region}'\n\
         bridge.enabled = true\n\
         bridge.bind_address = '127.0.0.1:0'\n\
         lp.control_bind_address = '127.0.0.1:{control}'\n\
         debug.vpn_ticket_bytes = {ticket_bytes}\n\
         debug.testnet = true\n\
         debug.chain_time = true\n\
         debug.epoch_check_interval_ms = {look}\n\
         debug.accept_payments_without_coin_index_proof = {is_lenient}\n"
    );
    Ok(write_private(&home.join("config/config.toml"), text.as_bytes())?)
}

fn country(network: &Localnet, operator: &Account) -> &'static str {
    let index = network.accounts.operators.iter().position(|other| other.role == operator.role);
    COUNTRIES[index.unwrap_or(0) % COUNTRIES.len()]
}

/// The more nodes there are, the less each may ask of the one machine.
fn look(network: &Localnet) -> Duration {
    let shortest = SHORTEST_LOOK * u64::from(network.setup.polling_factor());
    Duration::from_millis(u64::from(network.setup.node_count()).pow(2).max(shortest))
}
