//! What programs for the published SDK do with the crates around it.

use std::net::TcpListener;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::channel::mpsc;
use mixnet_rig::{TestMixnet, quiet};
use nym_bandwidth_controller::BandwidthController;
use nym_bandwidth_controller::error::BandwidthControllerError::NoCredentialsAvailable;
use nym_credential_storage::models::EmergencyCredentialContent;
use nym_crypto::asymmetric::{ed25519, x25519};
use nym_ecash_time::{Date, ecash_today};
use nym_gateway_client::client::GatewayListeners;
use nym_gateway_client::error::GatewayClientError;
use nym_gateway_client::{GatewayClient, GatewayClientConfig, GatewayConfig, PacketRouter};
use nym_http_api_client::{ClientBuilder, Url};
use nym_network_defaults::{ApiUrl, NymNetworkDetails};
use nym_sdk::mixnet::{CredentialStorage, EphemeralCredentialStorage, NymTopology};
use nym_sphinx::acknowledgements::AckKey;
use nym_statistics_common::clients::ClientStatsSender;
use nym_task::{ShutdownManager, ShutdownToken};
use nym_topology::{Role, TopologyError};
use nym_validator_client::client::{NymApiClient, NymApiClientExt};
use published_core::error::ClientCoreError;
use published_core::init::helpers::gateways_for_init;
use rand::rngs::OsRng;

use crate::embedding::nodes;
use crate::in_time;
use crate::own_store::OwnStore;

/// For the first gateway, which is only at the second of its addresses.
pub fn gateway_client(
    nodes: &NymTopology,
    identity: Arc<ed25519::KeyPair>,
    router: PacketRouter,
    tickets: Option<OwnStore>,
) -> GatewayClient<(), OwnStore> {
    let (node, token) = (nodes.entry_capable_nodes().next().unwrap(), ShutdownToken::new());
    let fallback = node.ws_entry_address(false).map(|url| url.parse().unwrap());
    let listeners = GatewayListeners { primary: "ws://127.0.0.1:1".parse().unwrap(), fallback };
    let gateway = GatewayConfig::new(node.identity(), listeners);
    let config = GatewayClientConfig::new_default().with_disabled_credentials_mode(tickets.is_none());
    let (payer, statistics) =
        (tickets.map(|store| BandwidthController::new(store, ())), ClientStatsSender::new(None, token.clone()));
    GatewayClient::new(config, gateway, identity, None, router, payer, statistics, None, token)
}

#[tokio::test]
async fn urls_are_written_as_text_and_checked_by_the_builder() {
    let with = |url: &str| {
        let nym_api_urls = Some(vec![ApiUrl { url: url.to_owned(), front_hosts: None }]);
        quiet().network_details(NymNetworkDetails { nym_api_urls, ..NymNetworkDetails::new_empty() }).build()
    };
    let network = in_time(TestMixnet::start(1)).await;
    in_time(with(&network.directory.url).unwrap().connect_to_mixnet()).await.unwrap();
    assert!(with("over there").unwrap_err().to_string().contains("over there"));

    let live = nym_network::KnownNetwork::Mainnet.network().details;
    assert_eq!(live, NymNetworkDetails::new_mainnet().try_into().unwrap());
    assert_eq!(
        NymNetworkDetails::new_mainnet(),
        serde_json::from_value::<NymNetworkDetails>(serde_json::json!(live)).unwrap()
    );
}

#[tokio::test]
async fn a_client_of_nym_apis_goes_on_by_one_when_they_do_not_answer() {
    let (network, silent) = (in_time(TestMixnet::start(1)).await, TcpListener::bind("127.0.0.1:0").unwrap());
    let (good, silent) = (&network.directory.url, format!("http://{}", silent.local_addr().unwrap()));
    let urls = ["http://127.0.0.1:1", "http://127.0.0.1:2", good].map(|url| url.parse::<Url>().unwrap());
    let builder = ClientBuilder::new_with_urls(urls.to_vec()).unwrap().with_timeout(Duration::from_secs(240));

    let client = builder.clone().build().unwrap();
    let (mut one, mut other) = (client.get_rewarded_set(), client.get_rewarded_set());
    assert!(futures::poll!(&mut one).is_pending() && futures::poll!(&mut other).is_pending());
    assert!(!one.await.unwrap_err().is_timeout() && other.await.is_err());
    assert_eq!(client.current_url(), &urls[1]);
    client.clone().get_rewarded_set().await.unwrap_err();
    client.get_rewarded_set().await.unwrap();

    let with = |retries| builder.clone().with_retries(retries).build().unwrap();
    assert!(with(1).get_rewarded_set().await.is_err() && with(2).get_rewarded_set().await.is_ok());
    let refusing = ClientBuilder::new(format!("{}/elsewhere", good.trim_start_matches("http://"))).unwrap();
    let refusing = refusing.add_url(urls[2].clone()).with_retries(1).build().unwrap();
    let refusal = TopologyError::from(refusing.get_rewarded_set().await.unwrap_err());
    assert!(refusal.status_code().unwrap() == 404 && !refusal.is_timeout());
    assert!(refusal.to_string().contains("not a nym-api"), "{refusal}");
    let impatient = NymApiClient::new_with_timeout(silent.parse().unwrap(), Duration::from_millis(1));
    assert!(TopologyError::from(impatient.get_all_described_nodes().await.unwrap_err()).is_timeout());
    ClientBuilder::new_with_urls(Vec::new()).unwrap_err();
    builder.with_user_agent("two\nlines").build().unwrap_err();
}

#[tokio::test]
async fn a_program_chooses_among_the_gateways_that_are_good_enough() {
    let network = in_time(TestMixnet::start(2)).await;
    let urls = ["http://127.0.0.1:1", &network.directory.url].map(|url| url.parse().unwrap());
    let gateways = async |urls, percent| in_time(gateways_for_init(urls, None, percent, true, None)).await;
    let found = gateways(&urls, 100).await.unwrap();
    assert!(found.len() == 2 && found.iter().all(|node| node.entry.is_some()));
    assert_eq!(gateways(&urls, 101).await.unwrap(), []);
    assert!(matches!(gateways(&urls[..1], 0).await, Err(ClientCoreError::NymApiQueryFailure { .. })));
    assert!(matches!(gateways(&[], 0).await, Err(ClientCoreError::ListOfNymApisIsEmpty)));
}

#[tokio::test]
async fn a_programs_own_store_is_asked_for_the_ticket() {
    let network = in_time(TestMixnet::start(1)).await;
    let nodes = in_time(nodes(&network)).await;
    let refusal = async |failing| {
        let router = PacketRouter::new(mpsc::unbounded().0, mpsc::unbounded().0, ShutdownToken::new());
        let (identity, store) =
            (Arc::new(ed25519::KeyPair::new(&mut OsRng)), OwnStore { failing, ..OwnStore::default() });
        in_time(gateway_client(&nodes, identity, router, Some(store)).claim_bandwidth()).await.unwrap_err()
    };
    assert!(matches!(refusal("").await, GatewayClientError::BandwidthControllerError(NoCredentialsAvailable)));
    assert!(refusal("get_next_unspent_usable_ticketbook").await.to_string().contains("told to fail"));
}

#[tokio::test]
async fn a_ready_store_keeps_emergency_credentials_and_takes_any_date() {
    let store = EphemeralCredentialStorage::default();
    in_time(async {
        for (typ, number, expiration) in [("a", 1, None), ("a", 2, None), ("a", 3, Some(ecash_today())), ("b", 4, None)]
        {
            let credential = EmergencyCredentialContent { typ: typ.to_owned(), content: vec![number], expiration };
            store.insert_emergency_credential(&credential).await.unwrap();
        }
        let latest = async |typ| store.get_emergency_credential(typ).await.unwrap();
        store.remove_emergency_credential(latest("a").await.unwrap().id).await.unwrap();
        assert_eq!(latest("a").await.unwrap().data.content, [1]);
        store.remove_emergency_credentials_of_type("a").await.unwrap();
        assert!(latest("a").await.is_none() && latest("b").await.is_some());
        assert_eq!(store.get_expiration_date_signatures(Date::MIN, 0).await.unwrap(), None);
    })
    .await;
}

#[tokio::test]
async fn a_signal_ends_the_tasks_of_a_manager() {
    let (signal, heard) = tokio::sync::oneshot::channel::<()>();
    let mut manager =
        ShutdownManager::new_without_signals().with_shutdown(heard.map(drop)).with_shutdown_duration(Duration::MAX);
    assert_eq!(manager.wait_for_tracker().now_or_never(), None, "tasks may still come");
    let task = manager.spawn_with_shutdown(std::future::pending::<()>());
    assert_eq!(manager.run_until_shutdown().now_or_never(), None);
    assert!(!manager.is_cancelled());
    signal.send(()).unwrap();
    in_time(manager.run_until_shutdown()).await;
    assert!(manager.is_tracker_empty() && task.await.unwrap().is_err());
}

#[tokio::test]
async fn a_node_that_gets_a_role_loses_its_last() {
    let mut nodes = in_time(async { nodes(&TestMixnet::start(1).await).await }).await;
    let moved = nodes.nodes_with_role(Role::Layer1).next().unwrap().node_id;
    nodes.force_set_active(moved, Role::Layer2);
    assert_eq!((nodes.nodes_with_role(Role::Layer2).count(), nodes.is_minimally_routable()), (2, false));
}

#[test]
fn keys_come_back_from_what_a_store_keeps() {
    let [pair, other] = [(); 2].map(|()| ed25519::KeyPair::new(&mut OsRng));
    let private = ed25519::PrivateKey::from_base58_string(pair.private_key().to_base58_string()).unwrap();
    pair.public_key().verify("text", &private.sign_text("text").parse().unwrap()).unwrap();
    ed25519::KeyPair::from_bytes(&private.to_bytes(), pair.public_key().as_bytes()).unwrap();
    let mixed = ed25519::KeyPair::from_bytes(&private.to_bytes(), other.public_key().as_bytes()).unwrap();
    assert_eq!(
        mixed.public_key(),
        pair.public_key(),
        "signatures under two public halves would reveal the private one"
    );

    let [ours, theirs] = [(); 2].map(|()| x25519::PrivateKey::new(&mut OsRng));
    let kept = x25519::PrivateKey::from_bytes(&ours.to_bytes()).unwrap();
    assert_eq!(kept.diffie_hellman(&theirs.public_key()), theirs.diffie_hellman(&ours.public_key()));
}

#[test]
fn a_file_with_another_key_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("ack_key.pem");
    nym_pemstore::store_key(&AckKey::from_bytes([0; 16]), &file).unwrap();
    let text = std::fs::read_to_string(&file).unwrap();
    let begin = "-----BEGIN AES-128-CTR ACKNOWLEDGEMENTS KEY-----\n";
    assert_eq!(text, format!("{begin}AAAAAAAAAAAAAAAAAAAAAA==\n{}", begin.replace("BEGIN", "END")));
    let read = |text: &str| std::fs::write(&file, text).and_then(|()| nym_pemstore::load_key::<AckKey, _>(&file));
    assert_eq!(read(&text.replace('\n', "\r\n")).unwrap().as_bytes(), &[0; 16]);
    for broken in
        ["", "hello", &text[1..], &text.replace("AA==", "=="), &text.replace("AA==", ""), &text.replace("ACKN", "KN")]
    {
        assert_eq!(read(broken).unwrap_err().kind(), std::io::ErrorKind::InvalidData, "{broken}");
    }
}

#[test]
fn a_store_in_memory_outlasts_its_runtime_and_its_closing() {
    let store = EphemeralCredentialStorage::default();
    // The task that gives a connection back to its pool does not run any more.
    let runtime = || tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let credential = EmergencyCredentialContent { typ: "a".to_owned(), content: vec![1], expiration: None };
    runtime().block_on(store.insert_emergency_credential(&credential)).unwrap();
    runtime().block_on(store.close());
    assert!(runtime().block_on(store.get_emergency_credential("a")).unwrap().is_some());
}
