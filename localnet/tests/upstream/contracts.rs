//! Our programs behind proxies that pass only what upstream's contracts and nym-api have. Purchases and votes change the state, so
//! a recording cannot answer everything.

use std::sync::{Arc, LazyLock, Mutex};

use futures::TryStreamExt;
use localnet::{Localnet, Setup};
use nym_api_requests::{KeyGeneration, PayeeStatement};
use nym_ecash::TicketType;
use nym_epochs::scores::ScoresApi as _;
use nym_net::Route;
use nym_network::{ApiUrl, Network, NymNetworkDetails};
use nym_node::{Config, Mode, Node, NodeKeys, Tickets};
use nym_node_links::{LinkKey, dial};
use nym_node_requests::SignedHostInformation;
use nym_packets::{
    Destination, Frame, FrameVersion, HeaderPlan, Hop, KeyRotation, PacketSize, PublicKey, ReplyBlock, SecretKey,
    Version,
};
use nym_sdk::mixnet::{MixnetClientBuilder, MixnetMessageSender, StoragePaths};
use nym_topology::{Follower, Settings, Sources};
use nyxd_client::network_monitors::contract::msg::ExecuteMsg;
use nyxd_client::{Ledger, QueryClient, QuorumContracts};
use rand::rngs::OsRng;
use serde_json::{Value, json};
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{ConnectOptions, Connection};
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};

use super::{Passing, bond_at, eventually, next_message, proxy, take_over};

/// Each contract's refusal of an unknown query lists all that it knows.
static RECORDED: LazyLock<Value> =
    LazyLock::new(|| serde_json::from_str(include_str!("../../../nyxd-client/tests/chain/upstream.json")).unwrap());
/// Beginnings of the routes of upstream's nym-api that nodes and clients use.
const ROUTES: &str = "/v1/epoch/ /v1/api-status/ /v1/network/ /v1/nym-nodes/bonded /v1/nym-nodes/described /v2/nym-nodes/described \
    /v1/nym-nodes/rewarded-set /v1/nym-nodes/refresh-described /v1/nym-nodes/annotation/ /v2/unstable/nym-nodes/ \
    /v1/ecash/master-verification-key /v1/ecash/aggregated- /v1/ecash/partial- /v1/ecash/blind-sign \
    /v1/ecash/verify-ecash-ticket /v1/ecash/batch-redeem-ecash-tickets";

/// Gives the recorded refusal to a query that the recording does not list, and finds nothing under a raw key.
fn as_upstreams_chain(contracts: &[(&str, Option<String>)], request: &mut Passing) -> bool {
    let Ok(call) = serde_json::from_slice::<Value>(&request.body) else { return false };
    let (Some(path), Some(data)) = (call["params"]["path"].as_str(), call["params"]["data"].as_str()) else {
        return true;
    };
    let data = String::from_utf8_lossy(&hex::decode(data).unwrap()).into_owned();
    let refusal = || {
        let (address, query) = data.split_once("{\"").filter(|_| path.ends_with("SmartContractState"))?;
        let (contract, _) = contracts.iter().find(|(_, known)| address.contains(known.as_ref().unwrap()))?;
        let (log, name) = (RECORDED[contract]["refusal"].as_str().unwrap(), query.split('"').next()?);
        let (_, known) = log.split_once("expected one of").or(log.split_once("supported by this contract")).unwrap();
        known.split([' ', '`', ',', ':']).all(|known| known != name).then_some(log)
    };
    let response = match refusal() {
        Some(log) => json!({"code": 6, "codespace": "sdk", "log": log}),
        None if path.ends_with("RawContractState") => json!({"code": 0}),
        None => return true,
    };
    request.answer = Some(json!({"jsonrpc": "2.0", "id": call["id"], "result": {"response": response}}).to_string());
    true
}

/// Puts the proxies in front of the chain and of the signer, which announces the second. Our signer votes only for a provider that
/// has stated its payee, so the proxy adds that.
async fn as_upstream(network: &mut Localnet, payee: PayeeStatement) -> Network {
    let known = network.details().unwrap().contracts;
    let recorded = [
        ("ecash", known.ecash_contract_address),
        ("dkg", known.coconut_dkg_contract_address),
        ("mixnet", known.mixnet_contract_address),
    ];
    let answer = move |request: &mut Passing| as_upstreams_chain(&recorded, request);
    let chain = proxy(network.queries().config().rpc_url.clone(), answer, |_, answer| answer).await;
    let allow = move |request: &mut Passing| {
        if request.path.ends_with("/batch-redeem-ecash-tickets") {
            let mut body: Value = serde_json::from_slice(&request.body).unwrap();
            assert_eq!(std::mem::replace(&mut body["payee_statement"], json!(payee)), Value::Null);
            request.body = body.to_string().into_bytes();
        }
        ROUTES.split_whitespace().any(|route| request.path.starts_with(route))
    };
    let api = proxy(network.signers[0].url().clone(), allow, |_, answer| answer).await;
    network.signer(1).stop().await;
    network.signer(1).configure(|config| config.ecash_signer.announce_address = Some(api.clone())).unwrap();
    network.signer(1).start().await.unwrap();
    network.make_keys().await.unwrap();
    assert_eq!(KeyGeneration::in_service(&network.quorum.dkg).await.unwrap().unwrap().signers[0].api, api);
    let contracts = network.details().unwrap().contracts;
    let details: NymNetworkDetails = Network::local(chain.as_str(), api.as_str()).unwrap().details;
    details.with_contracts(contracts).with_nym_api_urls(vec![ApiUrl::plain(api)]).into()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_buys_pays_our_gateway_and_asks_no_other_node() {
    let setup = Setup { signers: 1, nodes: Some(5), warp: true, ..Setup::default() };
    let mut network = localnet::mixing(setup).await.unwrap();
    let set = network.mixnet.rewarded_set().await.unwrap();
    let operator = take_over(&mut network, set.entry_gateways[0]).await;
    let (chain_id, now) = (Ledger::chain_id(network.queries()).await.unwrap(), nyxd_client::machine_time());
    let payee = PayeeStatement::sign(&operator.node_identity(), &chain_id, operator.address.as_ref(), now);
    let upstream = as_upstream(&mut network, payee).await;
    let quorum_of = |account: &localnet::Account| {
        QuorumContracts::of(&upstream, account.client(&QueryClient::from_network(&upstream).unwrap())).unwrap()
    };

    let Sources { nym_apis, chain } = Sources::of(&upstream.details).unwrap();
    let tickets = Some(Tickets {
        quorum: quorum_of(&operator),
        enforce_zk_nyms: true,
        chain_time: true,
        known_keys: Vec::new(),
        accept_payments_without_coin_index_proof: false,
    });
    let config = Config {
        nym_apis,
        chain,
        tickets,
        look: std::time::Duration::from_secs(1),
        ..Config::local(Mode::EntryGateway)
    };
    let gateway = Node::start(config, NodeKeys::of(operator.node_identity())).await.unwrap();
    bond_at(&network, &operator, gateway.http_address().port()).await;
    let (agents, place) = (Arc::<Mutex<Vec<String>>>::default(), &network.nodes[0]);
    let seen = agents.clone();
    let note = move |request: &mut Passing| {
        seen.lock().unwrap().push(request.agent.clone());
        true
    };
    let watched = proxy(format!("http://{}/", place.http_address()).parse().unwrap(), note, |_, answer| answer).await;
    let its_operator = network.accounts.operators.iter().find(|operator| operator.role == place.name()).unwrap();
    bond_at(&network, its_operator, watched.port().unwrap()).await;
    eventually("the nym-api lists the gateway anew, and the others as VPN gateways", async || {
        let settings = Settings { with_vpn: true, ..Settings::default() };
        let mut follower = Follower::new(Sources::of(&upstream.details).unwrap(), settings, &Route::direct()).unwrap();
        let nodes = &follower.read().await.unwrap().nodes;
        let is_known = |node: &localnet::Node| {
            nodes.iter().filter_map(|known| known.vpn.as_ref()).any(|vpn| vpn.kem_digest == node.vpn().kem_digest)
        };
        let has_moved = nodes.iter().any(|node| node.mix_port == gateway.mixnet_address().port());
        has_moved && network.nodes.iter().all(is_known) && !agents.lock().unwrap().is_empty()
    })
    .await;

    let (folder, buyer) = (tempfile::tempdir().unwrap(), &network.accounts.users[0]);
    let (paths, mut user) =
        (StoragePaths::new_from_dir(folder.path()).unwrap(), network.user(buyer, "client").await.unwrap());
    let QuorumContracts { ecash, dkg, .. } = quorum_of(buyer);
    (user.buyer.ecash, user.buyer.dkg) = (ecash, dkg);
    user.buy(TicketType::V1MixnetEntry).await.unwrap();
    user.buyer.store.close().await;
    std::fs::copy(network.path("ticketbooks").join("client.db"), &paths.credential_database_path).unwrap();
    let builder = MixnetClientBuilder::new_with_default_storage(paths).await.unwrap().credentials_mode(true);
    let builder = builder.network_details(upstream.details.clone().into());
    let builder = builder.request_gateway(bs58::encode(gateway.identity()).into_string());
    let mut client = builder.build().unwrap().connect_to_mixnet().await.unwrap();
    client.send_plain_message(*client.nym_address(), "paid for").await.unwrap();
    assert_eq!(next_message(&mut client).await, b"paid for");
    client.disconnect().await;
    let agents = agents.lock().unwrap().clone();
    assert!(agents.iter().all(|agent| agent.starts_with("nym-api/")), "{agents:?}");

    eventually("the ticket is settled", async || gateway.earnings().unwrap().paid == 1).await;
    let proposal = network.quorum.multisig.proposals(None).try_collect::<Vec<_>>().await.unwrap().pop().unwrap();
    assert_eq!((proposal.title.as_str(), proposal.status), ("ecash-redemption", cw3::Status::Executed));
    assert_eq!(gateway.earnings().unwrap().income, 0);

    a_mixnode_returns_an_agents_repeated_header(&network, &upstream).await;
    what_needs_our_contracts_names_the_migration(&upstream, &operator).await;
    network.discard().await.unwrap();
}

/// The node learns both the kind of contracts and the agent from the chain. The agent tests as soon as it is authorised.
async fn a_mixnode_returns_an_agents_repeated_header(network: &Localnet, upstream: &Network) {
    let (agent, key) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), SecretKey::generate(&mut OsRng));
    let mixnet_address = agent.local_addr().unwrap();

    let Sources { nym_apis, chain } = Sources::of(&upstream.details).unwrap();
    // The interval of production.
    let look = std::time::Duration::from_secs(30);
    let config = Config { nym_apis, chain, look, loops_per_minute: 0, ..Config::local(Mode::Mixnode) };
    let node = Node::start(config, NodeKeys::generate(&mut OsRng)).await.unwrap();
    node.knows_network().await;
    let host: SignedHostInformation = mixnet_rig::directory::ask(node.http_address(), "host-information").await;
    let (sphinx, noise) = (host.data.keys.primary_x25519_sphinx_key, host.data.keys.x25519_versioned_noise.unwrap());
    let route = [node.mixnet_address(), mixnet_address].map(|address| Hop {
        address: address.into(),
        key: PublicKey::from_bytes(sphinx.public_key).into(),
        delay: std::time::Duration::ZERO,
    });
    let destination = Destination { address: [0; 32], identifier: [0; 16] };
    let plan = HeaderPlan { route: &route, destination, version: Version::default() };
    let packet = ReplyBlock::new(&plan, &mut OsRng).unwrap().into_packet(&[1; 16], PacketSize::Ack).unwrap().packet;
    let frame = Frame { rotation: KeyRotation::Unknown, packet: &packet }.to_bytes(FrameVersion::default()).unwrap();

    let bs58_x25519_noise = bs58::encode(key.public_key().to_bytes()).into_string();
    let listing = ExecuteMsg::AuthoriseNetworkMonitor { mixnet_address, bs58_x25519_noise, noise_version: 1 };
    network.monitors_admin().execute(&listing, Vec::new(), "").await.unwrap();

    let mut stream = TcpStream::connect(node.mixnet_address()).await.unwrap();
    let mut sealer = dial(&mut stream, &key, &LinkKey::announced(1, noise.x25519_pubkey)).await.unwrap();
    let mut sealed = Vec::new();
    sealer.seal(&frame.repeat(2), &mut sealed).unwrap();
    stream.write_all(&sealed).await.unwrap();
    let send = eventually("the header passes twice", async || node.counters().sent() == 2);
    let receive = async {
        let (mut link, _) = agent.accept().await.unwrap();
        nym_node_links::answer(&mut link, &key).await.unwrap();
        tokio::io::copy(&mut link, &mut tokio::io::sink()).await
    };
    tokio::select! {
        () = send => {}
        end = receive => panic!("the node has closed its link to the agent: {end:?}"),
    }
}

async fn what_needs_our_contracts_names_the_migration(upstream: &Network, account: &localnet::Account) {
    let mixnet = nym_epochs::mixnet_of(upstream, Arc::new(QueryClient::from_network(upstream).unwrap())).unwrap();
    let error = mixnet.totals().await.unwrap_err().to_string();
    assert!(error.contains("has to migrate it") && !error.contains("expected one of"), "{error}");

    let folder = tempfile::tempdir().unwrap();
    let mut config = nym_api::Config::in_folder("switched", folder.path());
    (config.base.bind_address, config.base.mnemonic) =
        (([127, 0, 0, 1], 0).into(), Some(nym_api::Secret::new(account.mnemonic.to_string())));
    (config.ecash_signer.enabled, config.ecash_signer.announce_address) =
        (true, Some("http://127.0.0.1:1/".parse().unwrap()));
    config.rewarding.enabled = true;
    let error = nym_api::Service::start(config.clone(), upstream).await.unwrap_err().to_string();
    assert!(error.contains("(DKG, ecash, mixnet)") && error.contains("docs/upgrade.md"), "{error}");

    // Without these roles it serves the keys, and measures nodes for its own lists.
    (config.ecash_signer.enabled, config.rewarding.enabled, config.network_monitor.enabled) = (false, false, true);
    config.describe_cache.debug.allow_illegal_ips = true;
    config.ecash_signer.debug.quorum_polling_rate = std::time::Duration::from_millis(200);
    let debug = &mut config.network_monitor.debug;
    (debug.longest_round, debug.retry_pause, debug.loops_per_node) =
        (std::time::Duration::from_secs(1), std::time::Duration::from_secs(1), 2);
    config.base.utility_routes_bearer = Some(nym_api::Secret::new("zebra"));
    let service = nym_api::Service::start(config, upstream).await.unwrap();
    let api = nym_api_requests::NymApiClient::new(service.url(), &Route::direct()).unwrap();
    eventually("it serves the master key", async || api.master_verification_key(None).await.is_ok()).await;
    eventually("it has measured", async || api.score(1).await.is_ok_and(|said| said.score.is_some())).await;
    let get = async |route: &str, token: &str| {
        let answer =
            reqwest::Client::new().get(service.url().join(route).unwrap()).bearer_auth(token).send().await.unwrap();
        (answer.status().as_u16(), answer.json::<Value>().await.unwrap_or_default())
    };
    let (_, run) = get("v1/status/network-monitor/unstable/run/latest/details", "").await;
    assert!(run["total_received"].as_u64().unwrap() > 0, "{run}");
    let (_, results) = get("v1/status/mixnodes/unstable/1/test-results", "").await;
    assert_eq!(results["data"][0]["monitor_run_id"], run["monitor_run_id"]);
    assert_eq!(get("v1/status/mixnode/1/history", "").await.1["history"].as_array().unwrap().len(), 1);
    for (token, status) in [("zebra", 200), ("horse", 401)] {
        assert_eq!(get("v1/utility/mixnet-cache-timestamp", token).await.0, status);
    }
    service.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_switched_signer_closes_only_the_deposits_that_upstream_may_have_forgotten() {
    let mut network =
        Localnet::start(Setup { signers: 1, nodes: Some(0), warp: true, ..Setup::default() }).await.unwrap();
    network.signer(1).stop().await;
    let ecash = network.quorum_of(&network.accounts.users[0]).ecash;
    let key = bs58::encode(network.signers[0].identity().to_bytes()).into_string();
    let deposit = async || ecash.deposit(&key, ecash.default_deposit().await.unwrap()).await.unwrap().0;
    let old = deposit().await;
    let now = Ledger::latest_block(network.queries()).await.unwrap().time.cast_signed();
    network.warp_to(now + 3 * 86_400).await.unwrap();
    assert_eq!(deposit().await, old + 1);
    let mut database = std::path::PathBuf::new();
    network
        .signer(1)
        .configure(|config| database.clone_from(&config.node_status_api.storage_paths.database_path))
        .unwrap();
    for suffix in ["sqlite", "sqlite-wal", "sqlite-shm"] {
        drop(std::fs::remove_file(database.with_extension(suffix)));
    }
    let open = async |file| SqliteConnectOptions::new().filename(file).create_if_missing(true).connect().await.unwrap();
    let mut upstream = open(database.clone()).await;
    let purged = "CREATE TABLE _sqlx_migrations AS SELECT 20250805120000 AS version;
        CREATE TABLE issued_ticketbook (deposit_id, dkg_epoch_id, blinded_partial_credential, joined_private_commitments,
            expiration_date, ticketbook_type_repr, merkle_leaf, merkle_index);
        CREATE TABLE issued_ticketbooks_count AS SELECT '2026-01-01' AS issuance_date, '2026-01-07' AS expiration_date, 1 AS count;
        CREATE TABLE verified_tickets (id, ticket_data, serial_number, spending_date, verified_at, gateway_id);
        CREATE TABLE ticket_providers (id, gateway_address, last_batch_verification);";
    sqlx::raw_sql(purged).execute(&mut upstream).await.unwrap();
    upstream.close().await.unwrap();

    network.signer(1).start().await.unwrap();
    let mut own = open(database.with_file_name("signer.sqlite")).await;
    let last = sqlx::query_scalar("SELECT MAX(deposit_id) FROM deposit_request").fetch_one(&mut own).await;
    assert_eq!(last.ok(), Some(Some(old)));
    network.discard().await.unwrap();
}
