//! A client's day in a large network. The follower, the server's cache and the signatures are real; the nodes and the two chain
//! endpoints are simulated, and no time passes between two looks.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::{Result, ensure};
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::routing::get;
use axum::{Json, Router};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use cosmrs::AccountId;
use cosmrs::proto::cosmwasm::wasm::v1::QueryRawContractStateResponse;
use cosmrs::proto::traits::Message as _;
use cosmrs::tendermint::Time;
use ed25519_dalek::SigningKey;
use nym_api_requests::directory::AnnouncedNode;
use nym_mixnet_contract::directory::{digest, encode_scores};
use nym_mixnet_contract::types::{Interval, KeyRotationState, NodeId, NymNode, Performance, Role, RoleAssignment};
use nym_net::Route;
use nym_node_requests::{
    Announcement, Exits, HostInformation, HostKeys, NoiseKey, Roles, Signed, SignedDescription, SphinxPublicKey, Vpn,
    Websockets,
};
use nym_topology::{
    Cache, ChainSource, Confirmation, DescriptionList, Follower, Service, Settings, Sources, StakeTable,
};
use nyxd_client::machine_time;
use rand::rngs::StdRng;
use rand::seq::IteratorRandom as _;
use rand::{Rng as _, SeedableRng as _};
use reqwest::Url;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use test_support::{Interference, Relay};
use tokio::net::TcpListener;

use crate::Options;
use crate::node::Node;
use crate::row::{Goal, Row};

/// The SDK looks every five minutes.
const LOOKS: u32 = 12;
/// Packet keys last a day. All descriptions change in its last epoch, which announces the next keys, and in the one after it. The
/// approved descriptions follow an epoch later.
const ROTATION: KeyRotationState = KeyRotationState { validity_epochs: 24, initial_epoch_id: 0 };
/// The hours that are measured, and how many hours of a day each stands for.
const HOURS: [(u32, f64); 4] = [(22, 21.0), (23, 1.0), (24, 1.0), (25, 1.0)];

pub async fn measure(options: &Options) -> Result<Vec<Row>> {
    let status = Node::nyxlet(&options.programs.join("nyxlet"), &[]).await?.call("status", json!({})).await?;
    let (small, large) = (day(1000, &status).await?, day(10_000, &status).await?);
    let mut rows = Vec::new();
    for (nodes, cost) in [("1,000", &small), ("10,000", &large)] {
        let bytes = |work: &str, bytes: f64, most| match nodes {
            "1,000" => Row::new(work, bytes / 1e6, "MB", Goal::AtMost(most)),
            _ => Row::figure(work, bytes / 1e6, "MB"),
        };
        let work = format!("{nodes} nodes: a client's chain requests, two endpoints");
        rows.extend([
            Row::new(work, cost.chain_requests.into(), "/epoch", Goal::AtMost(5.0)),
            Row::figure("  its requests to a nym-api", cost.api_requests, "/day"),
            bytes("  its traffic in a day with a key rotation", cost.day, 2.8),
            Row::figure("  of that, in the hour in which the keys change", cost.worst_hour / 1e6, "MB"),
            bytes("  its cold start", cost.start, 1.0),
        ]);
    }
    rows.push(Row::new(
        "a day with 10,000 nodes by one with 1,000",
        large.day / small.day,
        "times",
        Goal::AtMost(10.0),
    ));
    Ok(rows)
}

/// Bytes are those of HTTP in both directions, with headers and without TLS.
#[derive(Default)]
struct Cost {
    start: f64,
    day: f64,
    worst_hour: f64,
    /// In the worst epoch.
    chain_requests: u32,
    api_requests: f64,
}

async fn day(count: u32, status: &Value) -> Result<Cost> {
    let servers = Arc::new(Servers { status: status.clone(), ..Servers::default() });
    let mut network = Network::new(count)?;
    network.begin_epoch(HOURS[0].0 - 1);
    network.publish(&servers);

    let relay = servers.clone().serve().await?;
    let url: Url = format!("http://{}", relay.address).parse()?;
    let contract = AccountId::new("n", &[1; 32]).map_err(anyhow::Error::msg)?;
    let chain = Some(ChainSource { endpoints: vec![url.clone(), url.clone()], contract, monitors: None });
    // A refresh is due at each of the SDK's looks, because five minutes have passed.
    let (look, refresh, request_timeout) = (Duration::from_secs(300), Duration::ZERO, Duration::from_secs(120));
    let settings = Settings { look, refresh, request_timeout, ..Settings::default() };
    let mut client = Follower::new(Sources { nym_apis: vec![url], chain }, settings, &Route::direct())?.with_stakes();
    let (mut seen, mut moving) = (client.read().await?, BTreeMap::new());
    let mut cost = Cost { start: servers.take(&relay).0, ..Cost::default() };

    for (epoch, weight) in HOURS {
        network.begin_epoch(epoch);
        let moved = Vec::from_iter(std::mem::take(&mut moving));
        for look in 0..LOOKS {
            // One percent an hour, spread over the looks.
            let until = |look| count / 100 * look / LOOKS;
            moving.extend(network.move_nodes(until(look + 1) - until(look)));
            network.publish(&servers);
            seen = client.look().await?.unwrap_or(seen);
            let usable = seen.nodes.iter().filter(|node| node.packet_key.is_some()).count();
            let has_moved = |(node_id, ip): &(NodeId, IpAddr)| {
                seen.nodes.iter().any(|node| node.node_id == *node_id && node.ip_addresses.contains(ip))
            };
            ensure!(usable == network.nodes.len() && moved.iter().all(has_moved), "the client lacks descriptions");
            let entries = seen.default_pool(Service::MixnetEntry).report();
            ensure!(entries.stake.is_some(), "the client lacks the stakes");
            let is_current = seen.status.epoch == epoch && seen.status.confirmation == Confirmation::TwoEndpoints;
            ensure!(is_current, "in epoch {epoch} the client has {}", seen.status);
        }
        let (bytes, chain_requests, api_requests) = servers.take(&relay);
        (cost.day, cost.worst_hour) = (cost.day + weight * bytes, cost.worst_hour.max(bytes));
        cost.chain_requests = cost.chain_requests.max(chain_requests);
        cost.api_requests += weight * f64::from(api_requests);
    }
    Ok(cost)
}

struct Network {
    random: StdRng,
    interval: Interval,
    bonds: BTreeMap<NodeId, NymNode>,
    nodes: Vec<(NodeId, SigningKey, Signed<Announcement>)>,
    roles: Vec<RoleAssignment>,
    scores: Vec<u8>,
    stakes: Vec<u8>,
    /// Of each epoch so far.
    approved: Vec<DescriptionList>,
}

impl Network {
    fn new(count: u32) -> Result<Self> {
        let (mut random, mut bonds, mut nodes) = (StdRng::seed_from_u64(1), BTreeMap::new(), Vec::new());
        for node_id in 1..=count {
            let identity = SigningKey::from_bytes(&random.r#gen());
            // Three of four, as in mainnet's rewarded set.
            let said = announcement(&identity, node_id % 4 != 0, &mut random);
            let identity_key = bs58::encode(identity.verifying_key()).into_string();
            let host = said.host.ip_address[0].to_string();
            bonds.insert(node_id, NymNode { host, custom_http_port: None, identity_key });
            nodes.push((node_id, identity.clone(), Signed::new(said, &identity)));
        }
        let interval = Interval::beginning(720, Duration::from_secs(3600), machine_time().try_into()?)?;
        let (roles, scores, stakes, approved) = Default::default();
        Ok(Self { random, interval, bonds, nodes, roles, scores, stakes, approved })
    }

    /// Draws all roles, scores and stakes anew. Each stake takes three bytes, as a saturated one does.
    fn begin_epoch(&mut self, epoch: u32) {
        self.approved.push(DescriptionList::new(self.bonds.clone(), self.announced(), &BTreeMap::new()));
        let Self { random, interval, bonds, nodes, .. } = self;
        while interval.current_epoch_absolute_id() < epoch {
            *interval = interval.advanced();
        }
        let mut drawn = bonds.keys().copied().choose_multiple(random, 240).into_iter();
        let roles = Role::IN_ORDER_OF_ASSIGNMENT.map(|role| {
            let size = match role {
                Role::EntryGateway => 80,
                Role::ExitGateway => 100,
                Role::Standby => 0,
                _ => 20,
            };
            RoleAssignment { role, nodes: drawn.by_ref().take(size).collect() }
        });
        self.roles = roles.into();
        self.scores = encode_scores(&bonds.keys().map(|node_id| (*node_id, random.gen_range(70..=100))).collect());
        let stake = |_| [1, random.gen_range(0x80..=0xff), random.gen_range(0x80..=0xff), random.gen_range(1..26)];
        self.stakes = [0; 3].into_iter().chain(bonds.keys().flat_map(stake)).collect();
        for (_, identity, said) in nodes {
            let keys = &mut said.data.host.keys;
            if let Some(next) = keys.pre_announced_x25519_sphinx_key.take() {
                (keys.primary_x25519_sphinx_key, keys.x25519_sphinx) = (next, next.public_key);
            } else if epoch + 1 == ROTATION.validity_epochs {
                keys.pre_announced_x25519_sphinx_key =
                    Some(SphinxPublicKey { rotation_id: 1, public_key: random.r#gen() });
            } else {
                continue;
            }
            sign_again(said, identity);
        }
    }

    /// Gives so many nodes a new address.
    fn move_nodes(&mut self, count: u32) -> Vec<(NodeId, IpAddr)> {
        let mut moved = Vec::new();
        for (node_id, identity, said) in self.nodes.iter_mut().choose_multiple(&mut self.random, count as usize) {
            said.data.host.ip_address = addresses(&mut self.random);
            sign_again(said, identity);
            moved.push((*node_id, said.data.host.ip_address[0]));
        }
        moved
    }

    fn publish(&self, servers: &Servers) {
        let Self { interval, bonds, roles, scores, .. } = self;
        let digest = hex::encode(digest(bonds, roles, scores));
        let descriptions = self.approved.last().map(|list| hex::encode(list.hash()));
        let commitment = json!({"interval": interval, "key_rotation": ROTATION, "digest": digest,
            "descriptions": descriptions, "stakes": hex::encode(Sha256::digest(&self.stakes))});
        servers.cache.add_stakes(&StakeTable::new(self.stakes.clone()).expect("it is a table"));
        *servers.commitment.lock().expect("no holder panics") = commitment.to_string().into_bytes();
        let at = (interval.current_epoch_absolute_id(), 1);
        servers.cache.set_lists(&self.approved);
        servers.cache.publish(at, bonds.clone(), roles.clone(), scores.clone(), &self.announced(), &Default::default());
    }

    fn announced(&self) -> Vec<AnnouncedNode> {
        let announced = |(node_id, _, said): &(NodeId, _, Signed<Announcement>)| AnnouncedNode {
            node_id: *node_id,
            said: SignedDescription::Whole(said.clone()),
            answered_from: Some(said.data.host.ip_address[0]),
            performance: Performance::hundred(),
        };
        self.nodes.iter().map(announced).collect()
    }
}

fn sign_again(said: &mut Signed<Announcement>, identity: &SigningKey) {
    *said = Signed::new(Announcement { signed_at: said.data.signed_at + 1, ..said.data.clone() }, identity);
}

/// They compress as badly as real ones. Nothing is sent to them.
fn addresses(random: &mut StdRng) -> Vec<IpAddr> {
    let [a, b, c, d] = random.r#gen::<[u16; 4]>();
    vec![
        random.gen_range(0x2000_0000..0x6000_0000_u32).to_be_bytes().into(),
        Ipv6Addr::new(0x2a01, a, b, c, 0, 0, 0, d).into(),
    ]
}

/// A gateway has everything: a host name, both exits and the VPN.
pub fn announcement(identity: &SigningKey, is_gateway: bool, random: &mut StdRng) -> Announcement {
    let (ed25519_identity, ip_address) = (identity.verifying_key().to_bytes(), addresses(random));
    let (operator, signed_at) =
        (format!("{:08x}", random.r#gen::<u32>()), random.gen_range(1_790_000_000..1_790_086_400));
    let mut key = || random.r#gen::<[u8; 32]>();
    let mut recipient = || {
        let [own, encryption, gateway] = [key(), key(), ed25519_identity].map(|key| bs58::encode(key).into_string());
        format!("{own}.{encryption}@{gateway}")
    };
    let location = Some("CH".to_owned());
    let exits =
        Exits { network_requester: Some(recipient()), ip_packet_router: Some(recipient()), location: location.clone() };
    let vpn = Vpn {
        tunnel_port: 51822,
        metadata_port: 51830,
        control_port: 41264,
        authenticator: recipient(),
        wireguard_key: key(),
        lp_key: key(),
        kem_digest: key(),
        is_exit: true,
        demands_tickets: true,
        location,
        operator: Some(operator.clone()),
    };
    let public_key = key();
    let keys = HostKeys {
        ed25519_identity,
        x25519_sphinx: public_key,
        primary_x25519_sphinx_key: SphinxPublicKey { rotation_id: 0, public_key },
        pre_announced_x25519_sphinx_key: None,
        x25519_versioned_noise: Some(NoiseKey { supported_version: 1, x25519_pubkey: key() }),
    };
    Announcement {
        host: HostInformation { ip_address, hostname: is_gateway.then(|| format!("gateway.{operator}.example")), keys },
        mix_port: 1789,
        websockets: Websockets { ws_port: 9000, wss_port: is_gateway.then_some(9001) },
        roles: Roles {
            mixnode_enabled: !is_gateway,
            gateway_enabled: is_gateway,
            network_requester_enabled: is_gateway,
            ip_packet_router_enabled: is_gateway,
        },
        signed_at,
        exits: if is_gateway { exits } else { Exits::default() },
        vpn: is_gateway.then_some(vpn),
    }
}

/// A chain endpoint and a nym-api at one address, which count what they are asked.
#[derive(Default)]
struct Servers {
    /// As a real node has reported it.
    status: Value,
    commitment: Mutex<Vec<u8>>,
    cache: Cache,
    chain_requests: AtomicU32,
    api_requests: AtomicU32,
}

impl Servers {
    /// Bytes, chain requests and nym-api requests since the last time.
    fn take(&self, relay: &Relay) -> (f64, u32, u32) {
        let take = |counter: &AtomicU32| counter.swap(0, Ordering::SeqCst);
        (take(relay.bytes()).into(), take(&self.chain_requests), take(&self.api_requests))
    }

    async fn serve(self: Arc<Self>) -> Result<Relay> {
        let file = async |State(servers): State<Arc<Self>>, Path(path): Path<String>| {
            servers.api_requests.fetch_add(1, Ordering::SeqCst);
            let file = tokio::task::block_in_place(|| servers.cache.file(&path)).ok_or(StatusCode::NOT_FOUND)?;
            Ok::<_, StatusCode>(([(CONTENT_TYPE, file.content_type), (CACHE_CONTROL, file.cache_control)], file.bytes))
        };
        let rpc = async |State(servers): State<Arc<Self>>, uri: axum::http::Uri| Json(servers.answer(uri.path()));
        let routes = Router::new().route("/v1/topology/{*path}", get(file)).fallback(rpc).with_state(self.clone());
        let (inner, outer) = (TcpListener::bind("127.0.0.1:0").await?, TcpListener::bind("127.0.0.1:0").await?);
        let relay = Relay::start(outer, inner.local_addr()?, Interference::None)?;
        tokio::spawn(axum::serve(inner, routes).into_future());
        Ok(relay)
    }

    fn answer(&self, path: &str) -> Value {
        self.chain_requests.fetch_add(1, Ordering::SeqCst);
        let result = if path == "/status" {
            let mut status = self.status.clone();
            status["sync_info"]["latest_block_time"] = json!(Time::from_unix_timestamp(machine_time(), 0).ok());
            status
        } else {
            let data = self.commitment.lock().expect("no holder panics").clone();
            let value = BASE64_STANDARD.encode(QueryRawContractStateResponse { data }.encode_to_vec());
            json!({"response": {"code": 0, "log": "", "info": "", "index": "0", "key": null, "value": value,
                "proofOps": null, "height": "1", "codespace": ""}})
        };
        json!({"jsonrpc": "2.0", "id": -1, "result": result})
    }
}
