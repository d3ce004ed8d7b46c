//! Clients on a mixnet of real nodes in this process.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use futures::StreamExt;
use mixnet_rig::{TestMixnet, details, quiet};
use nym_node::{Config, Mode, Node, NodeKeys};
use nym_sdk::client_pool::ClientPool;
use nym_sdk::config::Topology;
use nym_sdk::mixnet::{
    IncludedSurbs, InputMessage, MixnetClient, MixnetClientBuilder, MixnetClientSender, MixnetMessageSender,
    NymNetworkDetails, OnDiskPersistent, StoragePaths, TransmissionLane,
};
use nym_sdk::{ClientCoreError, DebugConfig, Error};
use rand::RngCore;
use rand::rngs::OsRng;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

#[tokio::test]
async fn a_client_writes_to_itself_and_answers() {
    fn works_anywhere<T: Send + Sync + 'static>() {}
    works_anywhere::<MixnetClient>();
    works_anywhere::<MixnetClientSender>();

    let network = TestMixnet::start(1).await;
    // In a task, so every step can be moved between threads.
    let conversation = tokio::spawn(async move {
        let mut client = network.connect(MixnetClientBuilder::new()).await.unwrap();
        let address = *client.nym_address();
        client.send_plain_message(address, "hello").await.unwrap();
        let question = client.wait_for_messages().await.unwrap().remove(0);
        assert_eq!(question.message, b"hello");
        client.split_sender().send_reply(question.sender_tag.unwrap(), "who is there?").await.unwrap();
        let answer = client.wait_for_messages().await.unwrap().remove(0);
        assert_eq!(answer.into_inner(), (b"who is there?".to_vec(), None));
        let sender = client.split_sender();
        client.disconnect().await;
        let refused = sender.send_plain_message(address, "too late").await;
        assert!(matches!(refused, Err(Error::MessageSendingFailure)), "{refused:?}");
    });
    conversation.await.unwrap();
}

#[tokio::test]
async fn a_megabyte_goes_each_way() {
    let _alone = crate::BUSY.lock().await;
    let network = TestMixnet::start(2).await;
    let mut clients = Vec::new();
    for node in &network.directory.nodes[3..] {
        let gateway = bs58::encode(node.ed25519_identity_pubkey).into_string();
        clients.push(network.connect(quiet().request_gateway(gateway)).await.unwrap());
    }
    let [alice, bob] = &mut clients[..] else { panic!("two gateways") };
    let [mut question, mut answer] = [vec![0; 1 << 20], vec![0; 1 << 20]];
    OsRng.fill_bytes(&mut question);
    OsRng.fill_bytes(&mut answer);
    alice.send_message(*bob.nym_address(), &question, IncludedSurbs::new(50)).await.unwrap();
    let received = bob.next().await.unwrap();
    assert!(received.message == question);
    bob.send_reply(received.sender_tag.unwrap(), &answer).await.unwrap();
    assert!(alice.next().await.unwrap().message == answer);
}

#[tokio::test]
async fn a_stored_client_has_one_address_and_one_user() {
    let network = TestMixnet::start(2).await;
    let folder = tempfile::tempdir().unwrap();
    let paths = StoragePaths::new_from_dir(folder.path().join("client")).unwrap();
    let stored = || MixnetClientBuilder::<OnDiskPersistent>::new_with_default_storage(paths.clone());
    let builder = stored().await.unwrap();
    let client = network.connect(builder.clone()).await.unwrap();
    let twin = network.connect(builder).await.unwrap_err();
    assert!(matches!(twin, Error::ClientCoreError(ClientCoreError::StorageInUse(_))), "{twin}");
    let address = *client.nym_address();
    let second = stored().await.unwrap_err();
    assert!(matches!(second, Error::ClientCoreError(ClientCoreError::StorageInUse(_))), "{second}");
    client.disconnect().await;

    let other = network.connect(quiet()).await.unwrap();
    other.send_message(address, "while you were away", IncludedSurbs::expose_self_address()).await.unwrap();
    other.disconnect().await;
    let mut client = network.connect(stored().await.unwrap()).await.unwrap();
    assert_eq!(*client.nym_address(), address);
    assert_eq!(client.wait_for_messages().await.unwrap()[0].message, b"while you were away");

    let file = folder.path().join("file");
    std::fs::write(&file, "").unwrap();
    assert!(matches!(StoragePaths::new_from_dir(file), Err(Error::ExpectedDirectory(_))));
}

#[tokio::test]
async fn streams_go_both_ways_until_the_client_ends() {
    let network = TestMixnet::start(1).await;
    let [mut client, mut server] = [network.connect(quiet()).await.unwrap(), network.connect(quiet()).await.unwrap()];
    let address = *server.nym_address();
    let mut listener = server.listener().unwrap();
    assert!(matches!(server.listener(), Err(Error::ListenerAlreadyTaken)));
    let echo = tokio::spawn(async move {
        while let Some(mut stream) = listener.accept().await {
            tokio::spawn(async move {
                while let Some(message) = stream.recv().await {
                    stream.write_all(&message).await.unwrap();
                }
            });
        }
    });

    let mut first = client.open_stream(address, None).await.unwrap();
    let mut second = client.open_stream(address, Some(30)).await.unwrap();
    let mut buffer = vec![0; 200_000];
    OsRng.fill_bytes(&mut buffer);
    let long = buffer.clone();
    // Mixing changes the order of packets, streams restore it.
    for text in ["one", "two", "three"] {
        first.write_all(text.as_bytes()).await.unwrap();
    }
    second.write_all(&long).await.unwrap();
    for text in ["one", "two", "three"] {
        let len = first.read(&mut buffer).await.unwrap();
        assert_eq!(&buffer[..len], text.as_bytes());
    }
    assert_eq!(second.read(&mut buffer).await.unwrap(), long.len());
    assert!(buffer == long);

    let refused = client.send_plain_message(address, "hello").await;
    assert!(matches!(refused, Err(Error::StreamModeActive)));
    assert!(client.wait_for_messages().await.is_none());
    client.disconnect().await;
    assert_eq!(first.read(&mut buffer).await.unwrap(), 0);
    server.disconnect().await;
    echo.await.unwrap();
}

/// A gateway that has forgotten everything but its keys.
async fn restart(folder: &Path, config: &Config) -> Node {
    loop {
        // The ports are free as soon as the earlier node's tasks have ended.
        let keys = NodeKeys::load_or_create(folder, &mut OsRng).unwrap();
        match Node::start(config.clone(), keys).await {
            Ok(node) => return node,
            Err(_) => tokio::task::yield_now().await,
        }
    }
}

#[tokio::test]
async fn a_client_finds_its_gateway_again() {
    let folder = tempfile::tempdir().unwrap();
    let mut nodes = TestMixnet::start(0).await.nodes;
    nodes.push(restart(folder.path(), &Config::local(Mode::EntryGateway)).await);
    let mut network = TestMixnet::of(nodes).await;
    let mut client = network.connect(quiet()).await.unwrap();

    let gateway = network.nodes.pop().unwrap();
    let port = network.directory.nodes[3].entry.as_ref().unwrap().ws_port;
    let config = Config {
        mixnet_address: gateway.mixnet_address(),
        http_address: gateway.http_address(),
        clients_address: SocketAddr::from(([127, 0, 0, 1], port)),
        ..Config::local(Mode::EntryGateway)
    };
    drop(gateway);
    let address = *client.nym_address();
    client.send_plain_message(address, "are you there?").await.unwrap();
    network.nodes.push(restart(folder.path(), &config).await);
    assert_eq!(client.wait_for_messages().await.unwrap()[0].message, b"are you there?");
}

#[tokio::test]
async fn who_cannot_connect_is_told_why() {
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", silent.local_addr().unwrap());
    let topology = Topology { topology_resolution_timeout: Duration::from_millis(20), ..Topology::default() };
    let builder = MixnetClientBuilder::new().debug_config(DebugConfig { topology, ..DebugConfig::default() });
    let error = builder.network_details(details(&url).into()).build().unwrap().connect_to_mixnet().await.unwrap_err();
    assert!(error.to_string().starts_with("cannot read the list of the network's nodes"), "{error}");

    let without_apis = MixnetClientBuilder::new().network_details(NymNetworkDetails::new_empty());
    let error = without_apis.build().unwrap().connect_to_mixnet().await.unwrap_err();
    assert!(matches!(error, Error::ClientCoreError(ClientCoreError::ListOfNymApisIsEmpty)), "{error}");
    let error = MixnetClientBuilder::new().network_details(details(&url).into()).request_gateway("here".into()).build();
    assert!(error.unwrap_err().to_string().contains("requested gateway is invalid"));
}

async fn storage(folder: &Path) -> OnDiskPersistent {
    StoragePaths::new_from_dir(folder).unwrap().initialise_default_persistent_storage().await.unwrap()
}

#[tokio::test]
async fn a_client_has_several_gateways_and_moves_only_if_it_may() {
    let mut network = TestMixnet::start(3).await;
    let folder = tempfile::tempdir().unwrap();
    let storage = storage(folder.path()).await;
    let stored = || quiet().set_storage(storage.clone());
    let [first, second, third] = [3, 4, 5].map(|place| bs58::encode(network.nodes[place].identity()).into_string());
    let visit = async |network: &TestMixnet, builder: MixnetClientBuilder<OnDiskPersistent>| {
        let client = network.connect(builder).await.unwrap();
        let address = *client.nym_address();
        client.disconnect().await;
        address
    };
    let at_second = visit(&network, stored().request_gateway(second.clone())).await;
    let at_third = visit(&network, stored().request_gateway(third.clone())).await;
    assert_eq!(visit(&network, stored()).await, at_third);
    let registered = storage.registered_gateways().unwrap();
    assert_eq!(Vec::from_iter(registered.iter().map(ToString::to_string)), [third, second]);
    let other = network.connect(quiet().request_gateway(first.clone())).await.unwrap();
    other.send_plain_message(at_second, "to the old address").await.unwrap();

    // The directory goes on listing what is stopped.
    network.nodes.pop();
    let error = network.connect(stored()).await.unwrap_err();
    let Error::ClientCoreError(ClientCoreError::GatewayClientError { gateway_id, .. }) = &error else {
        panic!("{error}")
    };
    assert_eq!(*gateway_id, registered[0].to_string());
    assert!(error.to_string().contains("request another gateway"), "{error}");
    let mut moved = network.connect(stored().with_gateway_fallback(true)).await.unwrap();
    assert_eq!(*moved.nym_address(), at_second);
    assert_eq!(moved.next().await.unwrap().message, b"to the old address");

    // New clients have no address to lose. Two of three begin with a gateway that is gone.
    network.nodes.pop();
    for _ in 0..10 {
        assert_eq!(network.connect(quiet()).await.unwrap().nym_address().gateway().to_string(), first);
    }
}

#[tokio::test]
async fn a_pool_is_filled_again_until_it_is_disconnected() {
    let network = TestMixnet::start(2).await;
    let gateway = bs58::encode(network.nodes[4].identity()).into_string().parse().unwrap();
    let pool = ClientPool::with_builder(2, quiet().network_details(details(&network.directory.url).into()));
    assert!(pool.get_mixnet_client().await.is_none());
    let shared = pool.clone();
    let filling = tokio::spawn(async move { shared.start_with_specified_gateway(gateway).await });
    let mut taken: Vec<MixnetClient> = Vec::new();
    for _ in 0..4 {
        while pool.get_client_count().await < 2 {
            assert!(!filling.is_finished());
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        assert_eq!(pool.get_client_count().await, 2);
        let client = pool.get_mixnet_client().await.unwrap();
        assert_eq!(client.nym_address().gateway(), gateway);
        assert!(taken.iter().all(|other| other.nym_address() != client.nym_address()));
        taken.push(client);
    }
    pool.disconnect_pool().await;
    filling.await.unwrap().unwrap();
    assert!(pool.get_mixnet_client().await.is_none());
    taken[0].send_plain_message(*taken[3].nym_address(), "we go on").await.unwrap();
    assert_eq!(taken[3].next().await.unwrap().message, b"we go on");
}

#[tokio::test]
async fn a_pool_has_one_entry_and_one_other_when_that_dies() {
    let mut network = TestMixnet::start(10).await;
    let pool = ClientPool::with_builder(4, quiet().network_details(network.details().into()));
    let shared = pool.clone();
    tokio::spawn(async move { shared.start().await });
    let gateways_of = async |count: usize| {
        let mut gateways = Vec::new();
        while gateways.len() < count {
            match pool.get_mixnet_client().await {
                Some(client) => gateways.push(client.nym_address().gateway().to_bytes()),
                None => tokio::time::sleep(Duration::from_millis(10)).await,
            }
        }
        gateways
    };
    let before = crate::in_time(gateways_of(10)).await;
    assert_eq!(before, [before[0]; 10]);

    // Three of the ten are down.
    network.nodes.retain(|node| node.identity() != before[0]);
    network.nodes.truncate(network.nodes.len() - 2);
    let mut after = crate::in_time(gateways_of(14)).await;
    after.retain(|gateway| *gateway != before[0]);
    assert!(after.len() >= 10 && after.iter().all(|gateway| *gateway == after[0]), "{after:?}");
    pool.disconnect_pool().await;
}

#[tokio::test]
async fn a_conversation_outlives_restarts_on_both_sides() {
    let network = TestMixnet::start(1).await;
    let folder = tempfile::tempdir().unwrap();
    let start =
        async |name| network.connect(quiet().set_storage(storage(&folder.path().join(name)).await)).await.unwrap();
    let next = async |client: &mut MixnetClient| {
        tokio::time::timeout(Duration::from_secs(120), client.next()).await.unwrap().unwrap()
    };
    let (alice, mut bob) = (start("alice").await, start("bob").await);
    alice.send_plain_message(*bob.nym_address(), "take your time").await.unwrap();
    let tag = next(&mut bob).await.sender_tag.unwrap();
    tokio::join!(alice.disconnect(), bob.disconnect());
    let file = StoragePaths::new_from_dir(folder.path().join("bob")).unwrap().reply_surb_database_path;
    assert!(file.exists());

    let (mut alice, mut bob) = (start("alice").await, start("bob").await);
    assert!(!file.exists(), "after a crash the same reply blocks would be used again");
    alice.send_plain_message(*bob.nym_address(), "somebody new").await.unwrap();
    assert_ne!(next(&mut bob).await.sender_tag.unwrap(), tag);
    // More than the ten reply blocks of the question carry.
    bob.send_reply(tag, [7; 50_000]).await.unwrap();
    assert!(next(&mut alice).await.message == [7; 50_000]);

    bob.disconnect().await;
    std::fs::write(&file, [0xff; 100]).unwrap();
    let lost = InputMessage::new_reply(tag, b"lost".to_vec(), TransmissionLane::General, None);
    assert!(matches!(
        start("bob").await.try_send(lost).await,
        Err(Error::ClientCoreError(ClientCoreError::UnknownSender(_)))
    ));
}
