//! What programs bring along: topologies, stores, transports, hooks.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use futures::StreamExt;
use futures::channel::{mpsc, oneshot};
use mixnet_rig::{TestMixnet, details, quiet, quiet_config};
use nym_client_core::{Floors, NodeStake, Stakes};
use nym_mixnet_client::forwarder::mix_forwarding_channels;
use nym_net::Route;
use nym_sdk::config::PacketSize;
use nym_sdk::mixnet::{
    AnonymousSenderTag, ClientKeys, ClientRequest, DerivationMaterial, Ephemeral, EventSender, GatewaysDetailsStore,
    IncludedSurbs, InputMessage, KeyStore, MixTrafficEvent, MixnetClient, MixnetClientEvent, MixnetClientStorage,
    MixnetMessageSender, MixnetMessageSink, NodeIdentity, PacketType, RawFd, Recipient, StoragePaths, TransmissionLane,
};
use nym_sdk::{
    DebugConfig, ErasedGatewayError, Error, ForgetMe, GatewayClientError, GatewayReceiver, GatewaySender,
    GatewayTransceiver, LocalGateway, NymApiTopologyProvider, PacketRouter, RemoteGateway, ShutdownTracker,
    TopologyProvider,
};
use nym_sphinx::forwarding::packet::MixPacket;
use nym_topology::{Confirmation, Follower, HardcodedTopologyProvider, NymTopology, Settings, Sources};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use crate::companions::gateway_client;
use crate::{in_time, numbered};

const LANE: TransmissionLane = TransmissionLane::ConnectionId(1);

pub async fn nodes(network: &TestMixnet) -> NymTopology {
    let nym_api = nym_http_api_client::Client::builder(&network.directory.url).unwrap().build().unwrap();
    NymApiTopologyProvider::new(quiet_config().topology, Vec::new(), nym_api).get_new_topology().await.unwrap()
}

async fn answers_itself(client: &mut MixnetClient, len: usize) {
    client.send_plain_message(*client.nym_address(), numbered(len)).await.unwrap();
    let question = in_time(client.next()).await.unwrap();
    client.send_reply(question.sender_tag.unwrap(), question.message).await.unwrap();
    assert!(in_time(client.next()).await.unwrap().message == numbered(len));
}

#[tokio::test]
async fn a_client_needs_nothing_but_a_file_of_nodes_and_takes_a_transport() {
    let network = TestMixnet::start(1).await;
    let (nodes, file) = (nodes(&network).await, tempfile::NamedTempFile::new().unwrap());
    let mut json = serde_json::to_value(&nodes).unwrap();
    json.as_object_mut().unwrap().remove("metadata").unwrap();
    std::fs::write(&file, json.to_string()).unwrap();
    let (storage, provider) = (Ephemeral::new(), HardcodedTopologyProvider::new_from_file(&file).unwrap());
    let builder = || quiet().set_storage(storage.clone()).custom_topology_provider(Box::new(provider.clone()));
    builder().build().unwrap().setup_client_keys().await.unwrap();
    let keys = storage.key_store().load_keys().await.unwrap();
    let ((acks, mut seen_acks), (parts, mut seen_parts)) = (mpsc::unbounded(), mpsc::unbounded());
    let router = PacketRouter::new(acks, parts, Default::default());
    let mut gateway = gateway_client(&nodes, keys.identity_keypair(), router, None);
    gateway.perform_initial_authentication().await.unwrap();
    gateway.claim_initial_bandwidth().await.unwrap();
    assert!(gateway.remaining_bandwidth() > 0);
    gateway.start_listening_for_mixnet_messages().unwrap();
    // The first packet connects again.
    in_time(gateway.close_connection()).await.unwrap();
    let gateway = RemoteGateway::new(gateway);
    let client = builder().custom_gateway_transceiver(Box::new(gateway)).build().unwrap();
    let mut client = client.connect_to_mixnet().await.unwrap();
    answers_itself(&mut client, 10).await;
    assert_eq!(in_time(seen_acks.next()).await.unwrap()[0].len(), 21);
    assert!(in_time(seen_parts.next()).await.unwrap()[0].len() > 1000);
}

#[tokio::test]
async fn a_client_that_follows_a_topology_chooses_by_its_stakes() {
    let network = TestMixnet::start(1).await;
    let sources = Sources { nym_apis: vec![network.directory.url.parse().unwrap()], chain: None };
    let mut follower = Follower::new(sources, Settings::default(), &Route::direct()).unwrap();
    let mut topology = Arc::unwrap_or_clone(follower.read().await.unwrap());
    let stake = NodeStake { amount: 7, counts_in_layer: true, counts_as_entry: true, counts_as_exit: true };
    let stakes = topology.nodes.iter().map(|node| (node.identity, stake));
    topology.stakes = Arc::new(Stakes::committed(Floors { layer: 7, entry: 7, exit: 7 }, stakes));
    let (_sender, followed) = tokio::sync::watch::channel(Some(Arc::new(topology)));
    let client = quiet().follow_topology(followed).require_stake_floors(true).build().unwrap();
    let client = in_time(client.connect_to_mixnet()).await.unwrap();
    let hops = client.hop_stakes().borrow().clone();
    assert!(hops.len() >= 3, "{hops:?}");
    assert!(hops.iter().all(|hop| hop.stake >= Some(7)), "{hops:?}");
}

#[tokio::test]
async fn a_gateway_client_that_only_registers_receives() {
    let network = TestMixnet::start(1).await;
    let (other, keys) = (network.connect(quiet()).await.unwrap(), ClientKeys::generate_new(&mut rand::rngs::OsRng));
    let ((acks, _acks), (parts, mut seen_parts)) = (mpsc::unbounded(), mpsc::unbounded());
    let router = PacketRouter::new(acks, parts, Default::default());
    let mut gateway = gateway_client(&nodes(&network).await, keys.identity_keypair(), router, None);
    gateway.perform_initial_authentication().await.unwrap();
    gateway.start_listening_for_mixnet_messages().unwrap();
    let (identity, encryption) = (*keys.identity_keypair().public_key(), *keys.encryption_keypair().public_key());
    other.send_plain_message(Recipient::new(identity, encryption, gateway.gateway_identity()), "hello").await.unwrap();
    assert!(in_time(seen_parts.next()).await.unwrap()[0].len() > 1000);
}

#[tokio::test]
async fn packets_of_a_local_transport_can_be_sent_by_another_client_and_its_failure_is_told() {
    let network = TestMixnet::start(1).await;
    let mut other = network.connect(quiet()).await.unwrap();
    let ((packets, mut made), (router, _told), (events, mut heard)) =
        (mix_forwarding_channels(), oneshot::channel(), mpsc::unbounded());
    let (gateway, mut config) = (LocalGateway::new(other.nym_address().gateway(), packets, router), quiet_config());
    config.traffic.secondary_packet_size = Some(PacketSize::ExtendedPacket8);
    let builder =
        quiet().debug_config(config).custom_gateway_transceiver(Box::new(gateway)).event_tx(EventSender(events));
    let client = network.connect(builder).await.unwrap();
    for (len, size) in [(100, nym_packets::PacketSize::Regular), (7000, nym_packets::PacketSize::Extended8)] {
        let message = InputMessage::new_regular(*other.nym_address(), numbered(len), LANE, None);
        client.send(InputMessage::new_wrapper(message, PacketType::Mix).with_max_retransmissions(0)).await.unwrap();
        let bytes = in_time(made.next()).await.unwrap().packet.into_v2_bytes().unwrap();
        let packet = MixPacket::try_from_v2_bytes(&bytes).unwrap();
        assert_eq!(packet.packet.packet.len(), size.packet_len());
        other.send(InputMessage::new_premade(vec![packet], LANE, PacketType::Mix)).await.unwrap();
        assert!(in_time(other.next()).await.unwrap().message == numbered(len));
    }
    drop(made);
    client.send_plain_message(*other.nym_address(), "in vain").await.unwrap();
    assert_eq!(in_time(heard.next()).await, Some(MixnetClientEvent::Traffic(MixTrafficEvent::FailedSendingSphinx)));
    in_time(client.cancellation_token().cancelled()).await;
}

/// A program's transport that does this in the place of sending.
struct Instead(NodeIdentity, Box<dyn Fn() + Send + Sync>);

#[async_trait]
impl GatewayTransceiver for Instead {
    fn gateway_identity(&self) -> NodeIdentity {
        self.0
    }

    fn ws_fd(&self) -> Option<RawFd> {
        None
    }

    async fn send_client_request(&mut self, _: ClientRequest) -> Result<(), GatewayClientError> {
        Ok(())
    }
}

#[async_trait]
impl GatewaySender for Instead {
    async fn send_mix_packet(&mut self, _: MixPacket) -> Result<(), ErasedGatewayError> {
        self.1();
        Ok(())
    }
}

impl GatewayReceiver for Instead {}

#[tokio::test]
async fn a_panic_of_the_programs_transport_fails_streams_and_ends_the_tracker() {
    let (network, tracker) = (TestMixnet::start(1).await, ShutdownTracker::default());
    let peer = *network.connect(quiet()).await.unwrap().nym_address();
    let builder =
        quiet().custom_gateway_transceiver(Box::new(Instead(peer.gateway(), Box::new(|| panic!("on purpose")))));
    let mut client = network.connect(builder.custom_shutdown(tracker.clone())).await.unwrap();
    let mut stream = client.open_stream(peer, None).await.unwrap();
    in_time(stream.read_to_end(&mut Vec::new())).await.unwrap_err();
    in_time(tracker.clone_shutdown_token().cancelled()).await;
}

/// As in a build without optimisation.
#[tokio::test]
async fn a_client_whose_packets_are_always_due_leaves_the_program_its_timers() {
    let (network, sent) = (TestMixnet::start(1).await, Arc::new(AtomicUsize::new(0)));
    let gateway = network.connect(quiet()).await.unwrap().nym_address().gateway();
    let counter = sent.clone();
    let slowly = move || {
        std::thread::sleep(Duration::from_millis(10));
        counter.fetch_add(1, Ordering::Relaxed);
    };
    let mut config = DebugConfig::default();
    config.traffic.message_sending_average_delay = Duration::from_millis(1);
    let builder = quiet().debug_config(config).custom_gateway_transceiver(Box::new(Instead(gateway, Box::new(slowly))));
    let _client = network.connect(builder).await.unwrap();
    in_time(async {
        let mut before = 0;
        while before < 20 {
            tokio::time::sleep(Duration::from_millis(1)).await;
            let between = sent.load(Ordering::Relaxed) - before;
            assert!(between < 10, "{between} packets before the timer was looked at");
            before += between;
        }
    })
    .await;
}

#[tokio::test]
async fn large_packets_pass_without_mixnodes() {
    let (mut network, mut config) = (TestMixnet::start(1).await, quiet_config());
    network.nodes.drain(..3);
    (config.traffic.primary_packet_size, config.traffic.disable_mix_hops) = (PacketSize::ExtendedPacket32, true);
    answers_itself(&mut network.connect(quiet().debug_config(config)).await.unwrap(), 100_000).await;
}

#[tokio::test]
async fn an_overwritten_topology_holds_until_it_is_taken_back() {
    let network = TestMixnet::start(2).await;
    let all = nodes(&network).await;
    let at = |id| quiet().request_gateway(all.find_node(id).unwrap().identity().to_string());
    let (mut client, other) = (network.connect(at(4)).await.unwrap(), network.connect(at(5)).await.unwrap());
    let without = |id| {
        NymTopology::new(
            all.metadata(),
            all.rewarded_set().clone(),
            all.nodes().filter(|node| node.node_id != id).cloned().collect(),
        )
    };
    client.manually_overwrite_topology(without(5)).await;
    assert_eq!(client.network_status().confirmation, Confirmation::Program);
    assert!(matches!(
        client.send_plain_message(*other.nym_address(), "").await,
        Err(Error::ClientCoreError(nym_sdk::ClientCoreError::NoGatewayWithId(_)))
    ));
    client.restore_automatic_topology_refreshing();
    client.send_plain_message(*other.nym_address(), "").await.unwrap();
    client.manually_overwrite_topology(without(2)).await;
    assert_eq!(in_time(client.next()).await, None);
}

#[tokio::test]
async fn a_gateway_is_set_up_once_and_forgets_when_it_is_asked_to() {
    let (network, storage) = (TestMixnet::start(1).await, Ephemeral::new());
    let builder = || quiet().set_storage(storage.clone()).network_details(network.details().into());
    let key = async || {
        let active = storage.gateway_details_store().active_gateway().await.unwrap().registration.unwrap();
        active.details.shared_key().unwrap().to_bytes()
    };
    let mut client = builder().with_forget_me(ForgetMe::new_client()).build().unwrap();
    client.setup_gateway().await.unwrap();
    assert!(matches!(client.setup_gateway().await, Err(Error::ReregisteringGatewayNotSupported)));
    let agreed = key().await;
    let client = client.connect_to_mixnet().await.unwrap();
    assert_eq!(key().await, agreed);
    client.disconnect().await;
    // An authentication that is not of a later second would lead to a new registration, too.
    tokio::time::sleep(Duration::from_secs(2)).await;
    network.connect(builder()).await.unwrap();
    assert_ne!(key().await, agreed);
}

#[tokio::test]
async fn a_damaged_key_is_not_replaced() {
    let folder = tempfile::tempdir().unwrap();
    let paths = StoragePaths::new_from_dir(&folder).unwrap();
    std::fs::write(&paths.private_identity, "damaged").unwrap();
    let builder = quiet().set_storage(paths.initialise_default_persistent_storage().await.unwrap());
    let refused =
        builder.network_details(details("http://127.0.0.1:1").into()).build().unwrap().setup_client_keys().await;
    assert!(matches!(refused, Err(Error::KeyStorageError { .. })), "{refused:?}");
    assert_eq!(std::fs::read(&paths.private_identity).unwrap(), b"damaged");
}

#[tokio::test]
async fn hooks_give_the_identity_see_the_socket_and_end_the_client() {
    let (network, tracker, seen) = (TestMixnet::start(1).await, ShutdownTracker::default(), Arc::new(OnceLock::new()));
    let socket = seen.clone();
    let builder = quiet()
        .custom_shutdown(tracker.clone())
        .with_connection_fd_callback(Arc::new(move |fd| socket.set(fd).unwrap()));
    let material = DerivationMaterial::new("secret", 1, b"salt").next();
    let mut client = network.connect(builder.with_derivation_material(material)).await.unwrap();
    // By Python's hashlib and hmac.
    assert_eq!(client.identity_keypair().private_key().to_bytes()[..8], [114, 195, 69, 86, 124, 226, 5, 101]);
    assert_eq!(client.gateway_connection().gateway_ws_fd, Some(*seen.get().unwrap()));
    in_time(tracker.shutdown()).await;
    assert_eq!(futures::FutureExt::now_or_never(client.next()), Some(None));
}

#[tokio::test]
async fn nym_apis_are_told_the_user_agent() {
    let nym_api = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let builder = quiet().network_details(details(&format!("http://{}", nym_api.local_addr().unwrap())).into());
    tokio::spawn(
        builder.with_user_agent("shop/1.0/linux/0123456789".parse().unwrap()).build().unwrap().connect_to_mixnet(),
    );
    let ((mut connection, _), mut request) = (in_time(nym_api.accept()).await.unwrap(), String::new());
    while !request.ends_with("\r\n\r\n") {
        request.push(connection.read_u8().await.unwrap().into());
    }
    assert!(request.contains("user-agent: shop/1.0/linux/0123456\r\n"), "{request}");
}

#[tokio::test]
async fn a_sink_sends_what_is_written_and_lanes_show_what_waits() {
    let network = TestMixnet::start(1).await;
    let (visitor, mut server) = (network.connect(quiet()).await.unwrap(), network.connect(quiet()).await.unwrap());
    let mut sink =
        MixnetMessageSink::new_recipient_sink(visitor.split_sender(), *server.nym_address(), IncludedSurbs::new(4));
    sink.write_all(b"hello").await.unwrap();
    drop(sink);
    let (message, tag) = in_time(server.next()).await.unwrap().into_inner();
    assert_eq!(message, b"hello");
    visitor.disconnect().await;

    let mut sink = MixnetMessageSink::new_reply_sink(server.split_sender(), AnonymousSenderTag::from_bytes([0; 16]));
    sink.write_all(b"to nobody").await.unwrap();
    assert!(sink.flush().await.unwrap_err().to_string().contains("no reply blocks are left"));

    // Of ten packets two get reply blocks.
    let lengths = server.shared_lane_queue_lengths();
    server.send(InputMessage::new_reply(tag.unwrap(), numbered(16_000), LANE, None)).await.unwrap();
    in_time(lengths.wait_unacknowledged_below(LANE, 9)).await;
    assert_eq!(lengths.get(&LANE), Some(8));
    server.split_sender().drop_lane(LANE);
    in_time(lengths.wait_below(LANE, 1)).await;
    assert_eq!((lengths.get(&LANE), lengths.total()), (None, 0));
}

/// It only has to compile: programs buy and import in tasks.
fn _tickets_move_between_threads(
    client: nym_sdk::mixnet::DisconnectedMixnetClient,
    book: nym_sdk::bandwidth::IssuedTicketBook,
) {
    tokio::spawn(async move {
        client.begin_bandwidth_import().import_partial_ticketbook(&book, 0, 9).await?;
        client
            .create_bandwidth_client(String::new(), nym_sdk::bandwidth::TicketType::V1MixnetEntry)
            .await?
            .acquire()
            .await
    });
}

#[tokio::test]
async fn a_stranger_without_reply_blocks_does_not_end_a_service() {
    let network = TestMixnet::start(1).await;
    let (mut visitor, mut service) = (network.connect(quiet()).await.unwrap(), network.connect(quiet()).await.unwrap());
    for blocks in [0, 4] {
        visitor.send_message(*service.nym_address(), [blocks], IncludedSurbs::new(blocks.into())).await.unwrap();
        let question = in_time(service.next()).await.unwrap();
        service.send_reply(question.sender_tag.unwrap(), question.message).await.unwrap();
    }
    assert_eq!(in_time(visitor.next()).await.unwrap().message, [4]);
}

#[tokio::test]
async fn a_client_that_disconnects_ends_the_programs_tracker_unless_it_is_of_a_pool() {
    let (network, tracker) = (TestMixnet::start(1).await, ShutdownTracker::default());
    let builder = quiet().network_details(network.details().into()).custom_shutdown(tracker.clone());
    let pool = nym_sdk::client_pool::ClientPool::with_builder(1, builder.clone());
    let pooled = async {
        loop {
            match pool.get_mixnet_client().await {
                Some(client) => break client,
                None => tokio::time::sleep(std::time::Duration::from_millis(10)).await,
            }
        }
    };
    tokio::select! {
        client = in_time(pooled) => client.disconnect().await,
        ended = pool.start() => panic!("{ended:?}"),
    }
    assert!(!tracker.clone_shutdown_token().is_cancelled());
    network.connect(builder).await.unwrap().disconnect().await;
    assert!(tracker.clone_shutdown_token().is_cancelled());
}
