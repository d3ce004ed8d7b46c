//! What clients read of the network, from what its nodes say of themselves.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Json, Router};
use nym_api_requests::directory::{
    AnnouncedNode, BondType, DescribedNode, EntryDetails, KeyRotationInfo, ListMetadata, ListStatus, NetworkRequester,
    NodeDescription, NodeList, NodeRole, NoiseKey, Paged, RewardedSet, SemiSkimmedNode, ServiceAddress, SkimmedNode,
    SupportedRoles,
};
use nym_contracts_common::Percent;
use nym_io::http::Limits;
use nym_io::net::TcpListener;
use nym_mixnet_contract::types::{Interval, KeyRotationState};
use nym_node_requests::{AuxiliaryDetails, GatewayFeatures, HostInformation, Roles, SignedHostInformation, Websockets};
use nym_topology::Cache;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::task::JoinSet;

const EPOCH: Duration = Duration::from_secs(3600);
const LIMITS: Limits = Limits { header_timeout: EPOCH, max_header: None, lifetime: EPOCH, grace: Duration::ZERO };

/// A directory of a network that stays in one epoch until it is told to advance.
pub struct Directory {
    /// Where it answers.
    pub url: String,
    /// What clients read.
    pub nodes: Vec<SkimmedNode>,
    /// What nodes will read of each other, once it is published.
    pub listed: Vec<SemiSkimmedNode>,
    answers: Arc<Answers>,
    _server: JoinSet<()>,
}

struct Answers {
    epoch: watch::Sender<(Interval, KeyRotationState)>,
    /// None until they have been described.
    nodes: watch::Sender<Vec<SemiSkimmedNode>>,
    exits: watch::Sender<Vec<DescribedNode>>,
    announced: watch::Sender<Vec<AnnouncedNode>>,
    features: watch::Sender<Vec<GatewayFeatures>>,
    /// Has only the exits' ports.
    files: Cache,
}

impl Directory {
    /// In epoch 30, whose packet keys are those of rotation 1.
    pub async fn start() -> Self {
        Self::in_epoch(30).await
    }

    /// Tells the epoch. Who asks for nodes waits until they have been described.
    pub async fn in_epoch(epoch: u32) -> Self {
        Self::at(([127, 0, 0, 1], 0).into(), epoch).await
    }

    /// The same at another address.
    pub async fn at(address: SocketAddr, epoch: u32) -> Self {
        // Clients go by the machine's clock, so the epoch has just begun.
        let now = nym_io::clock::unix_seconds();
        let first = Interval::beginning(720, EPOCH, now - u64::from(epoch) * EPOCH.as_secs()).unwrap();
        let interval = (0..epoch).fold(first, |interval, _| interval.advanced());
        let state = KeyRotationState { validity_epochs: 24, initial_epoch_id: 0 };
        let epoch = watch::Sender::new((interval, state));
        let (nodes, exits, announced, features) = Default::default();
        let answers = Arc::new(Answers { epoch, nodes, exits, announced, features, files: Cache::default() });
        let listener = TcpListener::bind(address).await.unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap());
        let router = router(answers.clone());
        let mut server = JoinSet::new();
        server.spawn(nym_io::accept::serve(listener, usize::MAX, std::future::pending(), move |stream, _, _| {
            Some(nym_io::http::serve(stream, router.clone(), (), LIMITS, std::future::pending()))
        }));
        Self { url, nodes: Vec::new(), listed: Vec::new(), answers, _server: server }
    }

    /// Sets for how many epochs packet keys are used.
    pub fn rotate_every(&self, epochs: u32) {
        self.answers.epoch.send_modify(|(_, state)| state.validity_epochs = epochs);
    }

    /// Begins the next epoch.
    pub fn advance(&self) {
        self.answers.epoch.send_modify(|(interval, _)| *interval = interval.advanced());
    }

    /// The rotation whose packet keys are in use.
    pub fn rotation_id(&self) -> u32 {
        self.answers.rotation().progress.current_key_rotation_id
    }

    /// Asks the nodes at these HTTP addresses what they are. Mixnodes get the layers in turn.
    pub async fn describe(&mut self, nodes: &[SocketAddr]) {
        self.ask(nodes).await;
        self.publish();
    }

    /// The same without telling anybody yet.
    pub async fn ask(&mut self, nodes: &[SocketAddr]) {
        let (mut layers, mut exits, mut announced) = ((1..=3).cycle(), Vec::new(), Vec::new());
        let mut features = Vec::new();
        self.listed.clear();
        for (node_id, address) in (1..).zip(nodes) {
            let node = describe(node_id, *address, &mut layers).await;
            exits.extend(describe_exit(&node.basic, *address).await);
            let (said, answered_from) = (ask(*address, "announcement").await, Some(address.ip()));
            announced.push(AnnouncedNode { node_id, said, answered_from, performance: node.basic.performance });
            features.extend(features_of(&node.basic, *address).await);
            self.listed.push(node);
        }
        self.answers.features.send_replace(features);
        self.answers.exits.send_replace(exits);
        self.answers.announced.send_replace(announced);
    }

    /// Serves the ports that the nodes at these HTTP addresses state. Until then it has none, like a nym-api of 0.3.0.
    pub async fn publish_ports(&self, nodes: &[SocketAddr]) {
        let statements = futures::future::join_all(nodes.iter().map(|node| try_ask(*node, "exit-ports"))).await;
        self.answers.files.set_ports(statements.iter().flatten());
    }

    /// The gateways' declarations and bridges that it serves.
    pub fn features(&self) -> &watch::Sender<Vec<GatewayFeatures>> {
        &self.answers.features
    }

    /// Tells everybody.
    pub fn publish(&mut self) {
        self.nodes = self.listed.iter().map(|node| node.basic.clone()).collect();
        self.answers.nodes.send_replace(self.listed.clone());
    }
}

fn router(answers: Arc<Answers>) -> Router {
    Router::new()
        .route("/v1/epoch/key-rotation-info", get(async |State(answers): Asked| Json(answers.rotation())))
        .route("/v1/nym-nodes/rewarded-set", get(async |State(answers): Asked| Json(answers.rewarded_set().await)))
        .route(
            "/v2/unstable/nym-nodes/skimmed",
            get(async |State(answers): Asked| Json(answers.clients_list(|_| true).await)),
        )
        .route(
            "/v2/unstable/nym-nodes/skimmed/mixnodes/active",
            get(async |State(answers): Asked| Json(answers.clients_list(|node| node.entry.is_none()).await)),
        )
        .route(
            "/v2/unstable/nym-nodes/skimmed/entry-gateways",
            get(async |State(answers): Asked| Json(answers.clients_list(|node| node.entry.is_some()).await)),
        )
        .route(
            "/v2/unstable/nym-nodes/semi-skimmed",
            get(async |State(answers): Asked| Json(answers.list(answers.nodes().await))),
        )
        .route(
            "/v2/nym-nodes/described",
            get(async |State(answers): Asked| Json(Paged::whole(answers.exits.borrow().clone()))),
        )
        .route(
            "/v1/nym-nodes/announced",
            get(async |State(answers): Asked| Json(Paged::whole(answers.announced.borrow().clone()))),
        )
        .route(
            "/v1/nym-nodes/gateway-features",
            get(async |State(answers): Asked| Json(Paged::whole(answers.features.borrow().clone()))),
        )
        .route(
            "/v1/topology/ports",
            get(async |State(answers): Asked| {
                answers.files.file("ports").map(|file| file.bytes).ok_or(StatusCode::NOT_FOUND)
            }),
        )
        .route("/v1/epoch/reward_params", get(async || Json(Value::Null)))
        .route("/v1/nym-nodes/bonded", get(async |State(answers): Asked| Json(Paged::whole(answers.bonded().await))))
        .with_state(answers)
}

type Asked = State<Arc<Answers>>;

impl Answers {
    fn rotation(&self) -> KeyRotationInfo {
        let (interval, state) = *self.epoch.borrow();
        KeyRotationInfo::new(&interval, state)
    }

    async fn nodes(&self) -> Vec<SemiSkimmedNode> {
        self.nodes.subscribe().wait_for(|nodes| !nodes.is_empty()).await.unwrap().clone()
    }

    /// All have the same stake.
    async fn bonded(&self) -> Vec<Value> {
        let pledge = json!({"denom": "unym", "amount": "100000000"});
        let bonded = |SemiSkimmedNode { basic, .. }| {
            let identity = nym_sdk::mixnet::NodeIdentity::from_bytes(&basic.ed25519_identity_pubkey).ok()?;
            Some(json!({
                "bond_information": {
                    "node_id": basic.node_id, "owner": "", "original_pledge": pledge, "bonding_height": 1, "is_unbonding": false,
                    "node": {"host": "", "identity_key": identity.to_string()},
                },
                "rewarding_details": {
                    "cost_params": {"profit_margin_percent": "0", "interval_operating_cost": pledge},
                    "operator": pledge["amount"], "delegates": "0", "total_unit_reward": "0", "unit_delegation": "1",
                    "last_rewarded_epoch": 0, "unique_delegations": 0,
                },
                "pending_changes": {},
            }))
        };
        self.nodes().await.into_iter().filter_map(bonded).collect()
    }

    async fn clients_list(&self, is_in: impl Fn(&SkimmedNode) -> bool) -> NodeList<SkimmedNode> {
        self.list(self.nodes().await.into_iter().map(|node| node.basic).filter(is_in).collect())
    }

    fn list<N>(&self, nodes: Vec<N>) -> NodeList<N> {
        let interval = self.epoch.borrow().0;
        let metadata = ListMetadata {
            status: Some(ListStatus::Fresh(interval)),
            absolute_epoch_id: self.rotation().current_absolute_epoch_id,
            rotation_id: self.rotation().progress.current_key_rotation_id,
            refreshed_at: interval.current_epoch_start(),
        };
        NodeList { metadata, nodes: Paged::whole(nodes) }
    }

    async fn rewarded_set(&self) -> RewardedSet {
        let nodes = self.nodes().await;
        let nodes = nodes.iter().map(|node| &node.basic);
        let ids = |role: NodeRole| nodes.clone().filter(|node| node.role == role).map(|node| node.node_id).collect();
        RewardedSet {
            epoch_id: self.rotation().current_absolute_epoch_id,
            entry_gateways: ids(NodeRole::EntryGateway),
            layer1: ids(NodeRole::Mixnode { layer: 1 }),
            layer2: ids(NodeRole::Mixnode { layer: 2 }),
            layer3: ids(NodeRole::Mixnode { layer: 3 }),
            ..RewardedSet::default()
        }
    }
}

async fn describe(node_id: u32, address: SocketAddr, layers: &mut impl Iterator<Item = u8>) -> SemiSkimmedNode {
    let host: SignedHostInformation = ask(address, "host-information").await;
    let roles: Roles = ask(address, "roles").await;
    let details: AuxiliaryDetails = ask(address, "auxiliary-details").await;
    let websockets: Websockets = ask(address, "gateway/client-interfaces/mixnet-websockets").await;
    let keys = &host.data.keys;
    assert!(host.is_signed_by(&ed25519_dalek::VerifyingKey::from_bytes(&keys.ed25519_identity).unwrap()));
    let entry = EntryDetails { hostname: None, ws_port: websockets.ws_port, wss_port: websockets.wss_port };
    let basic = SkimmedNode {
        node_id,
        ed25519_identity_pubkey: keys.ed25519_identity,
        ip_addresses: host.data.ip_address.clone(),
        mix_port: details.announce_ports.mix_port.unwrap_or(1789),
        x25519_sphinx_pubkey: keys.primary_x25519_sphinx_key.public_key,
        role: match roles.mixnode_enabled {
            true => NodeRole::Mixnode { layer: layers.next().unwrap() },
            false => NodeRole::EntryGateway,
        },
        supported_roles: SupportedRoles::new(roles),
        entry: roles.gateway_enabled.then_some(entry),
        performance: Percent::hundred(),
    };
    let noise_key = |key: nym_node_requests::NoiseKey| NoiseKey {
        supported_version: key.supported_version,
        x25519_pubkey: key.x25519_pubkey,
    };
    SemiSkimmedNode { basic, x25519_noise_versioned_key: keys.x25519_versioned_noise.map(noise_key) }
}

async fn features_of(node: &SkimmedNode, http: SocketAddr) -> Option<GatewayFeatures> {
    let (declared, bridges) =
        (try_ask(http, "gateway/declaration").await, try_ask(http, "bridges/client-params").await);
    GatewayFeatures::new(node.ed25519_identity_pubkey, declared, bridges.as_ref())
}

async fn describe_exit(node: &SkimmedNode, http: SocketAddr) -> Option<DescribedNode> {
    let roles = Some(node.supported_roles).filter(|roles| roles.exit_nr || roles.exit_ipr)?;
    let HostInformation { ip_address, hostname, keys } =
        ask::<SignedHostInformation>(http, "host-information").await.data;
    let requester = if roles.exit_nr { ask(http, "network-requester").await } else { None };
    let description = NodeDescription {
        last_polled: nym_io::clock::system_time().into(),
        host_information: HostInformation { ip_address, hostname, keys: keys.into() },
        declared_role: roles,
        auxiliary_details: ask(http, "auxiliary-details").await,
        build_information: ask(http, "build-information").await,
        network_requester: requester
            .map(|ServiceAddress { address }| NetworkRequester { address, uses_exit_policy: false }),
        ip_packet_router: if roles.exit_ipr { ask(http, "ip-packet-router").await } else { None },
        authenticator: None,
        wireguard: None,
        mixnet_websockets: ask(http, "gateway/client-interfaces/mixnet-websockets").await,
        lewes_protocol: None,
    };
    Some(DescribedNode { node_id: node.node_id, contract_node_type: BondType::NymNode, description })
}

/// What a node answers.
pub async fn ask<T: DeserializeOwned>(address: SocketAddr, route: &str) -> T {
    try_ask(address, route).await.unwrap_or_else(|| panic!("{address} has no valid answer at {route}"))
}

/// The same for a node that may be down, or may not have the route.
pub async fn try_ask<T: DeserializeOwned>(address: SocketAddr, route: &str) -> Option<T> {
    let client = nym_io::http::builder().no_proxy().build().unwrap();
    nym_io::http::send(client.get(format!("http://{address}/api/v1/{route}"))).await.ok()?.json().await.ok()
}
