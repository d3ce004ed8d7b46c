//! Messages while epochs turn and packet keys change, and while the nym-api or the chain is away.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use futures::StreamExt;
use futures::future::join_all;
use localnet::{Localnet, Setup};
use nym_network::{ApiUrl, NymNetworkDetails};
use nym_sdk::DebugConfig;
use nym_sdk::mixnet::{IncludedSurbs, MixnetClient, MixnetClientBuilder, MixnetMessageSender, StoragePaths};
use nyxlet::Nyxlet;
use nyxlet::chain::{Mining, Moment};
use nyxlet::clock::Nanos;
use serde_json::{Value, json};
use tokio::time::timeout;

use super::Between;

const PATIENCE: Duration = Duration::from_secs(120);
const HOUR: u64 = 3600;
/// Epochs for which nodes keep a packet key.
const KEY_VALIDITY: u32 = 3;

fn setup(epoch: Duration) -> Setup {
    Setup { signers: 1, nodes: Some(5), epoch: Some(epoch), key_validity: Some(KEY_VALIDITY), ..Setup::default() }
}

/// A stored client that sends no packet twice, so that one that is lost is noticed.
async fn client(network: &Localnet, details: &NymNetworkDetails, name: &str) -> MixnetClient {
    let mut config = DebugConfig::default();
    config.traffic.maximum_number_of_retransmissions = Some(0);
    config.traffic.disable_main_poisson_packet_distribution = true;
    config.topology.topology_refresh_rate = Duration::from_secs(1);
    let paths = StoragePaths::new_from_dir(network.path(name)).unwrap();
    let builder = MixnetClientBuilder::new_with_default_storage(paths).await.unwrap().debug_config(config);
    builder.network_details(details.clone().into()).build().unwrap().connect_to_mixnet().await.unwrap()
}

/// Waits until the client and all nodes know the chain's epoch and every node.
async fn all_follow(network: &Localnet, client: &MixnetClient) {
    let epoch = network.mixnet.current_interval().await.unwrap().interval.current_epoch_absolute_id();
    let follows = |node: &localnet::Node| {
        let known = node.in_process().unwrap().topology();
        known.is_some_and(|known| known.status.epoch >= epoch && known.nodes.len() == network.nodes.len())
    };
    let are_current = async || client.network_status().epoch >= epoch && network.nodes.iter().all(follows);
    test_support::eventually_within(PATIENCE, "everybody to follow the epoch", are_current).await;
}

/// Messages are sent before, during and after an event, and each arrives once.
async fn nothing_is_lost(
    network: &Localnet,
    from: &MixnetClient,
    to: &mut MixnetClient,
    event: impl Future<Output = ()>,
) {
    let (address, mut missing) = (*to.nym_address(), BTreeSet::new());
    let mut send = async || {
        let message = rand::random::<[u8; 16]>().to_vec();
        from.send_message(address, &message, IncludedSurbs::none()).await.unwrap();
        missing.insert(message);
    };
    let mut event = std::pin::pin!(event);
    send().await;
    while timeout(Duration::from_millis(40), &mut event).await.is_err() {
        send().await;
    }
    send().await;
    while !missing.is_empty() {
        let Ok(received) = timeout(PATIENCE, to.next()).await else {
            let counts = join_all(network.nodes.iter().map(localnet::Node::packets)).await;
            panic!("{} are lost; the nodes have counted {counts:?}", missing.len())
        };
        assert!(missing.remove(&received.unwrap().message), "a message has come twice");
    }
}

/// As many epochs as it takes for all packet keys to change.
async fn keys_rotate(network: &Localnet, from: &MixnetClient, to: &mut MixnetClient) {
    let before = network.nodes[0].key_rotation().await.unwrap();
    for _ in 0..KEY_VALIDITY {
        let turn = async {
            localnet::next_epoch(network).await.unwrap();
            all_follow(network, from).await;
        };
        nothing_is_lost(network, from, to, turn).await;
    }
    assert!(network.nodes[0].key_rotation().await.unwrap() > before);
}

#[tokio::test(flavor = "multi_thread")]
async fn epochs_and_keys_change_without_loss_whether_the_nym_api_is_current_stale_or_away() {
    // So a rotation takes a day on the chain's clock.
    let mut network = localnet::mixing(setup(Duration::from_secs(24 * HOUR) / KEY_VALIDITY)).await.unwrap();
    let api = Between::honest(network.signers[0].url()).await;
    let mut details = network.details().unwrap().with_nym_api_urls(vec![ApiUrl::plain(api.url.clone())]);
    details.endpoints[0].api_url = None;
    let (alice, mut bob) = (client(&network, &details, "alice").await, client(&network, &details, "bob").await);
    all_follow(&network, &alice).await;
    let old_list = json!(network.signers[0].api().announced_nodes().await.unwrap());
    keys_rotate(&network, &alice, &mut bob).await;

    // Its signatures hold, and its keys are those that nodes have wiped. A new client has never seen a better one.
    api.says(move |_, mut answer| {
        answer["data"] = old_list.clone();
        Some(answer)
    });
    keys_rotate(&network, &alice, &mut bob).await;
    nothing_is_lost(&network, &client(&network, &details, "carol").await, &mut bob, async {}).await;

    api.is_away();
    network.signer(1).stop().await;
    keys_rotate(&network, &alice, &mut bob).await;
    nothing_is_lost(&network, &client(&network, &details, "dave").await, &mut bob, async {}).await;
    tokio::join!(alice.disconnect(), bob.disconnect());
    network.discard().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_flow_while_the_chain_is_away_for_an_hour() {
    let home = tempfile::tempdir().unwrap();
    let rpc = SocketAddr::from(([127, 0, 0, 1], localnet::free_port().unwrap()));
    let start_chain = || {
        let (home, mining) = (Some(home.path().join("chain")), Mining::Mixed(Duration::from_secs(1)));
        let balance = nym_network::TOTAL_SUPPLY;
        Nyxlet::start(nyxlet::Config { accounts: 1, balance, mining, rpc, home, ..Default::default() }).unwrap()
    };
    let chain = start_chain();
    let node = Some(chain.rpc_url().parse().unwrap());
    let network = localnet::mixing(Setup { node, key_validity: Some(100_000), ..setup(Duration::from_secs(2)) });
    let network = network.await.unwrap();
    let details = network.details().unwrap();
    let (alice, mut bob) = (client(&network, &details, "alice").await, client(&network, &details, "bob").await);
    all_follow(&network, &alice).await;

    nothing_is_lost(&network, &alice, &mut bob, async { tokio::task::spawn_blocking(|| drop(chain)).await.unwrap() })
        .await;
    assert!(network.queries().height().await.is_err());
    // The hour passes in what a client has stored, and on the chain's clock. Bob and the nodes run through it.
    let (read_at, file) = (alice.network_status().read_at, network.path("alice/topology.json"));
    alice.disconnect().await;
    let mut stored: Value = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
    stored["known"]["read_at"] = json!(read_at - HOUR);
    std::fs::write(&file, stored.to_string()).unwrap();
    let mut alice = client(&network, &details, "alice").await;
    assert!(alice.network_status().age().as_secs() >= HOUR, "{}", alice.network_status());
    nothing_is_lost(&network, &alice, &mut bob, async {}).await;
    nothing_is_lost(&network, &bob, &mut alice, async {}).await;

    let chain = start_chain();
    let later = chain.chain().tip().block.time().0 + i64::try_from(HOUR * 1_000_000_000).unwrap();
    chain.chain().warp(Moment::To(Nanos(later))).await.unwrap();
    let goes_on = async {
        localnet::next_epoch(&network).await.unwrap();
        all_follow(&network, &alice).await;
    };
    nothing_is_lost(&network, &alice, &mut bob, goes_on).await;
    assert!(alice.network_status().age().as_secs() < HOUR);
    tokio::join!(alice.disconnect(), bob.disconnect());
    network.discard().await.unwrap();
}
