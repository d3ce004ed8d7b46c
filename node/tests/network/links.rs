//! Links between nodes, and who stands in their way.

use std::time::Duration;

use nym_api_requests::directory::SemiSkimmedNode;
use nym_node::DropReason;
use nym_node_links::{LinkKey, Sealer, dial};
use nym_packets::{Frame, FrameVersion, KeyRotation, NoiseVersion, PublicKey, SecretKey};
use rand::rngs::OsRng;
use test_support::{Interference, Relay, until};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

use crate::client::{Client, Connection};
use crate::{TestMixnet, dropped, listed_network, round_trip};

/// Sends a message until it arrives: links that fail lose packets.
async fn deliver(connection: &mut Connection, text: &[u8]) {
    loop {
        connection.send(text).await;
        // Copies of earlier messages may still come.
        if timeout(Duration::from_millis(100), connection.receive_message())
            .await
            .is_ok_and(|received| received == text)
        {
            return;
        }
    }
}

/// Calls the first node as somebody who is none.
async fn call(network: &TestMixnet) -> (TcpStream, Sealer) {
    call_as(network, &SecretKey::generate(&mut OsRng)).await
}

async fn call_as(network: &TestMixnet, own: &SecretKey) -> (TcpStream, Sealer) {
    let mut stream = TcpStream::connect(network.nodes[0].mixnet_address()).await.unwrap();
    let key = network.directory.listed[0].x25519_noise_versioned_key.unwrap();
    let version = NoiseVersion::announced(key.supported_version);
    assert_eq!(version, NoiseVersion::V1Uniform);
    let peer = LinkKey { version, key: PublicKey::from_bytes(key.x25519_pubkey) };
    let sealer = dial(&mut stream, own, &peer).await.unwrap();
    (stream, sealer)
}

async fn is_closed(mut stream: TcpStream) {
    assert!(matches!(stream.read(&mut [0]).await, Ok(0) | Err(_)));
}

#[tokio::test]
async fn who_encrypts_is_not_believed_without() {
    let network = listed_network(|_| {}).await;
    let client = round_trip(Client::register(&network.directory.nodes).await).await;
    // Somebody at the nodes' address, as if links were plain.
    let (_, packet) = client.packet(b"in clear");
    let frame = Frame { rotation: KeyRotation::Unknown, packet: &packet.packet }.to_bytes(FrameVersion::V7).unwrap();
    let mut stream = TcpStream::connect(network.nodes[0].mixnet_address()).await.unwrap();
    stream.write_all(&frame).await.unwrap();
    is_closed(stream).await;

    let (mut stream, mut sealer) = call(&network).await;
    let mut sealed = Vec::new();
    sealer.seal(&frame, &mut sealed).unwrap();
    stream.write_all(&sealed).await.unwrap();
    assert_eq!(client.connect().await.receive_message().await, b"in clear");
}

#[tokio::test]
async fn a_caller_that_is_listed_later_stays_no_stranger() {
    let (mut network, own) = (listed_network(|_| {}).await, SecretKey::generate(&mut OsRng));
    let client = Client::register(&network.directory.nodes).await;
    let ((mut stream, mut sealer), mut connection) = (call_as(&network, &own).await, client.connect().await);
    let mut gets_through = async |text: &[u8]| loop {
        let (packet, mut sealed) = (connection.client.packet(text).1.packet, Vec::new());
        let frame = Frame { rotation: KeyRotation::Unknown, packet: &packet }.to_bytes(FrameVersion::V7).unwrap();
        sealer.seal(&frame, &mut sealed).unwrap();
        stream.write_all(&sealed).await.unwrap();
        if timeout(Duration::from_millis(200), connection.receive_message()).await.is_ok_and(|got| got == text) {
            break;
        }
    };
    let test = async {
        network.nodes[0].loss().set(100, 0);
        gets_through(b"of a stranger").await;

        let mut newcomer = network.directory.listed[0].clone();
        (newcomer.basic.node_id, newcomer.basic.mix_port) = (99, 1);
        newcomer.x25519_noise_versioned_key.as_mut().unwrap().x25519_pubkey = own.public_key().to_bytes();
        network.directory.listed.push(newcomer);
        network.directory.publish();
        // The list changes within its epoch, so it takes an unknown caller to have it read.
        let _unknown = call_as(&network, &SecretKey::generate(&mut OsRng)).await;
        network.nodes[0].loss().set(0, 100);
        gets_through(b"of a node").await;
    };
    timeout(Duration::from_secs(120), test).await.unwrap();
}

#[tokio::test]
async fn nobody_between_two_nodes_talks_them_out_of_encryption() {
    let between = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = between.local_addr().unwrap().port();
    let network = listed_network(|nodes| nodes[0].basic.mix_port = port).await;
    let node = network.nodes[0].mixnet_address();
    let mut connection = Client::register(&network.directory.nodes).await.connect().await;
    let downgrade = async {
        // After a failure the caller tries again, and still encrypts.
        for _ in 0..2 {
            let (mut caller, _) = between.accept().await.unwrap();
            let mut first = [0; 56];
            caller.read_exact(&mut first).await.unwrap();
            assert_eq!(first[..3], [0x81, 1, 0]);
            first[0] = 1;
            let mut called = TcpStream::connect(node).await.unwrap();
            called.write_all(&first).await.unwrap();
            is_closed(called).await;
        }
    };
    tokio::select! {
        () = downgrade => {}
        () = deliver(&mut connection, b"read by others") => panic!("the message went past the one between"),
    }
    Relay::start(between, node, Interference::None).unwrap();
    deliver(&mut connection, b"read by nobody").await;
}

#[tokio::test]
async fn nobody_takes_a_nodes_place_by_naming_its_address() {
    let claim = |nodes: &mut Vec<SemiSkimmedNode>| {
        let mut other = nodes[0].clone();
        other.x25519_noise_versioned_key.as_mut().unwrap().x25519_pubkey = [9; 32];
        nodes.insert(0, other);
    };
    let network = listed_network(claim).await;
    let mut connection = Client::register(&network.directory.nodes).await.connect().await;
    deliver(&mut connection, b"for the real one").await;
}

#[tokio::test]
async fn silent_and_noisy_callers_stop_nobody() {
    let network = listed_network(|_| {}).await;
    let mut connection = Client::register(&network.directory.nodes).await.connect().await;

    let mut silent = TcpStream::connect(network.nodes[0].mixnet_address()).await.unwrap();
    silent.write_all(&[0x81, 1, 0, 0, 48]).await.unwrap();

    let (mut stream, mut sealer) = call(&network).await;
    let frame = Frame { rotation: KeyRotation::Odd, packet: &[0x5a; 2413] }.to_bytes(FrameVersion::V8).unwrap();
    let mut sealed = Vec::new();
    sealer.seal(&frame.repeat(3000), &mut sealed).unwrap();
    stream.write_all(&sealed).await.unwrap();
    deliver(&mut connection, b"past the flood").await;
    dropped(&network.nodes[0], DropReason::Malformed).await;

    // The connection that carried garbage packets goes on; one without any frames does not.
    sealed.clear();
    sealer.seal(b"GET / HTTP/1.1", &mut sealed).unwrap();
    stream.write_all(&sealed).await.unwrap();
    is_closed(stream).await;
    is_closed(silent).await;
    deliver(&mut connection, b"still here").await;
}

#[tokio::test]
async fn what_a_node_sends_to_itself_comes_back() {
    let network = listed_network(|_| {}).await;
    for node in &network.nodes {
        until(|| node.counters().loops().returned >= 3).await;
    }
}
