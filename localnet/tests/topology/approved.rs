//! A node and a cache that try to tell clients apart.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::Router;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use futures::TryStreamExt as _;
use localnet::{Localnet, Setup};
use nym_api_requests::directory::AnnouncedNode;
use nym_mixnet_contract::directory::{COMMITMENT_KEY, Commitment, SCORES_KEY};
use nym_mixnet_contract::types::{NodeId, NymNode, RoleAssignment};
use nym_net::{RelayOptions, Route};
use nym_node_requests::{Signed, SignedDescription};
use nym_topology::{Asker, Cache, DescriptionList, EntryGateway, Sources, Topology};
use test_support::eventually;
use tokio::net::TcpListener;
use url::Url;

use super::stakes::lying;
use super::{Between, follower, nodes_follow, read, settled, sources};

/// It serves a description of the first node that was signed for one client.
#[derive(Default)]
struct Accomplice {
    cache: Cache,
    requests: Mutex<Vec<String>>,
}

impl Accomplice {
    async fn start() -> (Arc<Self>, Url) {
        let file = async |State(this): State<Arc<Self>>, Path(path): Path<String>| {
            this.requests.lock().unwrap().push(path.clone());
            this.cache.file(&path).map(|file| file.bytes).ok_or(StatusCode::NOT_FOUND)
        };
        let (this, listener) = (Arc::<Self>::default(), TcpListener::bind("127.0.0.1:0").await.unwrap());
        let router = Router::new().route("/v1/topology/{*path}", axum::routing::get(file)).with_state(this.clone());
        let url = format!("http://{}/", listener.local_addr().unwrap()).parse().unwrap();
        tokio::spawn(axum::serve(listener, router).into_future());
        (this, url)
    }

    async fn offer(&self, network: &Localnet, key: u8) {
        let scores = network.queries().raw_query(network.mixnet.address(), SCORES_KEY).await.unwrap();
        let at =
            (commitment(network).await.interval.current_epoch_absolute_id(), network.queries().height().await.unwrap());
        let announced = with_key(network, key).await;
        self.cache.publish(at, bonds(network).await, roles(network).await, scores, &announced, &BTreeMap::new());
        self.requests.lock().unwrap().clear();
    }
}

async fn with_key(network: &Localnet, key: u8) -> Vec<AnnouncedNode> {
    let mut announced = network.signers[0].api().announced_nodes().await.unwrap();
    let SignedDescription::Whole(signed) = &mut announced[0].said else { panic!("it is short") };
    let (mut said, mut identities) =
        (signed.data.clone(), network.accounts.operators.iter().map(localnet::Account::node_identity));
    let identity = identities.find(|identity| identity.verifying_key().to_bytes() == said.host.keys.ed25519_identity);
    (said.host.keys.primary_x25519_sphinx_key.public_key, said.signed_at) =
        ([key; 32], said.signed_at + u64::from(key));
    said.host.keys.pre_announced_x25519_sphinx_key.iter_mut().for_each(|next| next.public_key = [key; 32]);
    *signed = Signed::new(said, &identity.unwrap());
    announced
}

async fn bonds(network: &Localnet) -> BTreeMap<NodeId, NymNode> {
    network.mixnet.nodes().map_ok(|bond| (bond.node_id, bond.node)).try_collect().await.unwrap()
}

async fn roles(network: &Localnet) -> Vec<RoleAssignment> {
    let set = network.mixnet.rewarded_set().await.unwrap();
    set.by_role().map(|(role, nodes)| RoleAssignment { role, nodes: nodes.clone() }).collect()
}

async fn commitment(network: &Localnet) -> Commitment {
    serde_json::from_slice(&network.queries().raw_query(network.mixnet.address(), COMMITMENT_KEY).await.unwrap())
        .unwrap()
}

async fn approved(network: &Localnet) -> DescriptionList {
    let hash = commitment(network).await.descriptions.unwrap().to_array().unwrap();
    let apis: Vec<_> = network.signers.iter().map(|signer| signer.api().clone()).collect();
    DescriptionList::fetch(&apis, &hash, &Route::direct()).await.unwrap()
}

fn through(network: &Localnet, servers: &[&Url]) -> Sources {
    sources(network, servers, &[&network.queries().config().rpc_url])
}

fn keys(topology: &Topology) -> Vec<[u8; 32]> {
    topology.nodes.iter().filter_map(|node| node.packet_key).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn all_clients_of_an_epoch_get_the_same_keys_and_send_the_same_requests() {
    let mut network = settled(Setup { warp: true, no_monitors: true, ..Setup::default() }).await;
    let ((accomplice, cache), folder) = (Accomplice::start().await, tempfile::tempdir().unwrap());
    let honest = network.signers[0].url().clone();
    let start =
        async |sources, client: u8| follower(sources, Some(&folder.path().join(client.to_string()))).read().await;
    let truth = keys(&read(through(&network, &[&honest])).await.unwrap());

    // Nothing is approved yet, so a sole server is believed. A second one shows the conflict, and two displace the false key.
    accomplice.offer(&network, 1).await;
    for client in [1, 3] {
        assert_eq!(keys(&start(through(&network, &[&cache]), client).await.unwrap())[0], [1; 32]);
    }
    assert_eq!(keys(&read(through(&network, &[&cache, &honest])).await.unwrap()), truth[1..]);
    assert_eq!(keys(&start(through(&network, &[&honest, &honest]), 3).await.unwrap()), truth);

    localnet::appoint_rewarders(&network, true).await.unwrap();
    localnet::next_epoch(&network).await.unwrap();
    accomplice.cache.set_lists([&approved(&network).await]);
    for client in [1, 2] {
        accomplice.offer(&network, client).await;
        assert_eq!(keys(&start(through(&network, &[&cache]), client).await.unwrap()), truth);
    }
    let mut requests = Vec::new();
    for client in [1, 2, 4] {
        accomplice.offer(&network, 3).await;
        start(through(&network, &[&cache]), client).await.unwrap();
        requests.push(accomplice.requests.lock().unwrap().clone());
    }
    assert!(requests.iter().all(|sent| sent.len() == 3 && *sent == requests[0]), "{requests:?}");

    // A cache that withholds the list is replaced by gateways, and without those there is an error.
    let (withholding, cache) = Accomplice::start().await;
    withholding.offer(&network, 1).await;
    let is_served = async |network: &Localnet, server| {
        read(through(network, &[server])).await.map(|told| assert_eq!(keys(&told), truth)).is_ok()
    };
    eventually("gateways to serve the list", async || is_served(&network, &cache).await).await;
    a_relayed_client_needs_only_its_gateway(&network, &withholding, &cache).await;
    for node in network.nodes.drain(..) {
        node.stop().await;
    }
    for client in [3, 5] {
        let error = start(through(&network, &[&cache]), client).await.unwrap_err().to_string();
        assert!(error.contains("descriptions that are approved"), "{error}");
    }
    network.signer(1).stop().await;
    network.signer(1).start().await.unwrap();
    eventually("the signer to serve the list from its disk", async || is_served(&network, &honest).await).await;
    network.discard().await.unwrap();
}

/// The network has no trust anchor, and the client's only nym-api, `api` at `url`, lacks the approved list.
async fn a_relayed_client_needs_only_its_gateway(network: &Localnet, api: &Accomplice, url: &Url) {
    let truth = read(through(network, &[network.signers[0].url()])).await.unwrap();
    let node = &truth.nodes[0];
    let address = std::net::SocketAddr::new(node.ip_addresses[0], node.entry.as_ref().unwrap().ws_port);
    // With a public name in its list, a relay is active but leaves requests to loopback alone. So that name is never contacted.
    let listed = nym_network::ListedGateway::new([0; 32], url::Host::Domain("gateway.invalid".into()), 9000, false);
    let details = network.details().unwrap().with_gateways(&[listed]);
    let asks_only_its_gateway = async || {
        let relay = nym_topology::Entries::default().route(&details, RelayOptions::default());
        api.requests.lock().unwrap().clear();
        let mut client =
            nym_topology::Follower::new(through(network, &[url]), nym_topology::Settings::default(), &relay).unwrap();
        client.set_gateway(EntryGateway::plain(node.identity, &[address]));
        assert_eq!(keys(&client.read().await.unwrap()), keys(&truth));
        api.requests.lock().unwrap().is_empty()
    };
    eventually("the client's own gateway to serve the list and the body", asks_only_its_gateway).await;

    // A file without gateways: one reading gives the user entries, and a later command needs no server for its route.
    let (entries, details) = (nym_topology::Entries::default(), network.details().unwrap().with_gateways(&[]));
    let route = || Route::through(std::sync::Arc::new(entries.clone()), &details, RelayOptions::default());
    let first = route();
    assert_eq!(first.gateway(), None);
    entries.prepare(&details, &first).await.unwrap();
    let entry = first.gateway().unwrap();
    assert!(first.is_relayed() && truth.node(&entry.identity).unwrap().entry.as_ref().unwrap().ws_port == entry.port);
    let (later, no_servers) = (route(), nym_network::NymNetworkDetails::new("none"));
    entries.prepare(&no_servers, &later).await.unwrap();
    assert_eq!(later.gateway(), Some(entry));
}

#[tokio::test(flavor = "multi_thread")]
async fn keys_rotate_with_the_quorum_and_without_it() {
    let setup = Setup {
        signers: 3,
        nodes: Some(5),
        warp: true,
        no_monitors: true,
        key_validity: Some(3),
        epoch: Some(Duration::from_secs(40)),
        ..Setup::default()
    };
    let network = localnet::mixing(setup).await.unwrap();
    let mut client = follower(through(&network, &[network.signers[0].url()]), None);
    let mut newest = {
        let settings = nym_topology::Settings { asks_nodes: true, ..Default::default() };
        nym_topology::Follower::new(through(&network, &[]), settings, &Route::direct()).unwrap()
    };
    for has_quorum in [true, false] {
        localnet::appoint_rewarders(&network, has_quorum).await.unwrap();
        let before = keys(&client.read().await.unwrap());
        for _ in 0..3 {
            let now = commitment(&network).await;
            let next = now.key_rotation.rotation_id(now.interval.current_epoch_absolute_id() + 1);
            let has_key = |node: &AnnouncedNode| matches!(&node.said, SignedDescription::Whole(said) if nym_topology::packet_key(&said.data.host.keys, next).is_some());
            for signer in &network.signers {
                let knows = async || signer.api().announced_nodes().await.unwrap().iter().all(has_key);
                test_support::eventually_within(Duration::from_secs(300), "the next epoch's keys", knows).await;
            }
            localnet::next_epoch(&network).await.unwrap();
            nodes_follow(&network).await;
            assert_eq!(keys(&client.read().await.unwrap()), keys(&newest.read().await.unwrap()));
            assert_eq!(client.is_exclusive(), has_quorum);
        }
        let after = keys(&client.read().await.unwrap());
        assert!(after.len() == 5 && after.iter().all(|key| !before.contains(key)));
    }

    let (now, bonds, roles) = (commitment(&network).await, bonds(&network).await, roles(&network).await);
    let list = |announced: &[AnnouncedNode]| DescriptionList::new(bonds.clone(), announced.to_vec(), &BTreeMap::new());
    let (earlier, later) = (with_key(&network, 1).await, with_key(&network, 2).await);
    let review = |own, proposed| {
        let review = list(own).review(
            &list(proposed),
            now.interval.current_epoch_absolute_id(),
            (now.interval, now.key_rotation),
            roles.clone(),
            &Asker::new("test", true),
        );
        (review.failed, review.is_unacceptable)
    };
    assert_eq!(
        [review(&earlier, &later), review(&later, &earlier), review(&later, &later[2..])],
        [(0, false), (1, true), (2, true)]
    );
    let without_keys = list(&later).review(
        &list(&later),
        900,
        (now.interval, now.key_rotation),
        roles.clone(),
        &Asker::new("test", true),
    );
    assert!(without_keys.is_unacceptable);
    let rotation = now.key_rotation.rotation_id(now.interval.current_epoch_absolute_id());
    assert_eq!(list(&earlier).conflicts(&list(&later), rotation), [earlier[0].node_id]);
    network.discard().await.unwrap();
}

/// `sources` have a trust anchor, and reach the chain through `endpoint`.
pub async fn a_gateway_proves_the_list_and_cannot_forge_it(network: &Localnet, sources: Sources, endpoint: &Between) {
    let folder = tempfile::tempdir().unwrap();
    let start = || follower(sources.clone(), Some(&folder.path().join("topology.json")));
    let (first, mut client) = (start().read().await.unwrap(), start());
    endpoint.is_away();

    let node = &first.nodes[0];
    let address = std::net::SocketAddr::new(node.ip_addresses[0], node.entry.as_ref().unwrap().ws_port);
    client.set_gateway(EntryGateway::plain(node.identity, &[address]));
    let stored = network.queries().raw_query(network.mixnet.address(), COMMITMENT_KEY).await.unwrap();
    let (route, stored) = (format!("http://{address}/api/v1/topology/proof"), cosmwasm_std::to_base64(stored));
    let has_proof = async || reqwest::get(&route).await.unwrap().text().await.unwrap().contains(&stored);
    eventually("the gateway to prove this epoch", has_proof).await;
    assert!(commitment(network).await.descriptions.is_none());
    assert!(client.read_from_gateway().await.is_none(), "one source must not choose the keys");

    localnet::appoint_rewarders(network, true).await.unwrap();
    localnet::next_epoch(network).await.unwrap();
    localnet::appoint_rewarders(network, false).await.unwrap();
    let is_newer = |told: Arc<Topology>| told.status.epoch > first.status.epoch && keys(&told).len() == 5;
    eventually("the gateway to prove the next epoch", async || client.read_from_gateway().await.is_some_and(is_newer))
        .await;

    let forgeries = [None, Some("/proof/storage/value"), Some("/proof/signed_header/commit/signatures/0/signature")];
    for forged in forgeries {
        let pass_on = move |uri: axum::http::Uri| async move {
            let file = reqwest::get(format!("http://{address}{uri}")).await.unwrap().bytes().await.unwrap();
            let Some((mut proof, forged)) = serde_json::from_slice::<serde_json::Value>(&file).ok().zip(forged) else {
                return file;
            };
            let text = proof.pointer_mut(forged).unwrap();
            *text = format!("AAAA{}", &text.as_str().unwrap()[4..]).into();
            proof.to_string().into()
        };
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut client = start();
        client.set_gateway(EntryGateway::plain(node.identity, &[listener.local_addr().unwrap()]));
        tokio::spawn(axum::serve(listener, Router::new().fallback(pass_on)).into_future());
        assert_eq!(client.read_from_gateway().await.is_some(), forged.is_none(), "{forged:?}");
    }

    let gateway = Url::parse(&format!("http://{address}/")).unwrap();
    let liars = [lying(network, &gateway, true).await, lying(network, &gateway, false).await];
    for server in liars.into_iter().chain([address]) {
        let mut client = start().with_stakes();
        client.set_gateway(EntryGateway::plain(node.identity, &[server]));
        let told = client.read_from_gateway().await.map(|told| told.stakes.of(&node.identity));
        assert_eq!(told.map(|stake| stake.is_some()), (server == address).then_some(true), "the table of stakes");
    }

    // A first start needs the chain for the anchor's block.
    endpoint.says(|_, answer| Some(answer));
    let first_start = || {
        let mut client = follower(sources.clone(), None);
        client.set_gateway(EntryGateway::plain(node.identity, &[address]));
        assert!(client.stored().is_none() && !client.is_exclusive());
        client
    };
    let mut client = first_start();
    assert!(client.read_from_gateway().await.is_some_and(is_newer));
    assert!(client.verification().starts_with("proved"), "{}", client.verification());

    // The signer may already have approved the next epoch's list.
    let mut epochs = 0..5;
    while commitment(network).await.descriptions.is_some() {
        epochs.next().expect("an epoch without approved descriptions");
        localnet::next_epoch(network).await.unwrap();
    }
    nodes_follow(network).await;
    eventually("the gateway to prove an epoch without a list", async || {
        first_start().read_from_gateway().await.is_none()
    })
    .await;
    assert_eq!(first_start().read().await.unwrap().nodes.len(), 5, "it falls back to the chain and the nym-api");
}

/// An endpoint repeats an old header, to see which later one the client has verified.
pub async fn a_client_queries_only_the_height_that_the_endpoint_has_named(
    network: &Localnet,
    sources: Sources,
    endpoint: &Between,
) {
    let (mut client, answers) = (follower(sources, None), Arc::new(Mutex::new(BTreeMap::new())));
    let mut read = async |commit: Option<serde_json::Value>| {
        let recorder = answers.clone();
        endpoint.says(move |method, answer| {
            recorder.lock().unwrap().entry(method.to_owned()).or_insert(answer.clone());
            commit.clone().filter(|_| method == "commit").or(Some(answer))
        });
        client.read().await.unwrap();
        let answers = std::mem::take(&mut *answers.lock().unwrap());
        (answers["commit"].clone(), answers["abci_query"]["result"]["response"]["height"].clone())
    };
    let (old_commit, old_height) = read(None).await;
    localnet::next_epoch(network).await.unwrap();
    assert_ne!(read(None).await.1, old_height);
    assert_eq!(read(Some(old_commit)).await.1, old_height);
    endpoint.says(|_, answer| Some(answer));
}
