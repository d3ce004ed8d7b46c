//! TCP through both ends of the proxy, and each end with the messages of a published other.

use std::io::ErrorKind;
use std::time::Duration;

use futures::StreamExt;
use mixnet_rig::{TestMixnet, quiet};
use nym_io::net::{TcpListener, TcpStream};
use nym_packets::{StreamFrame, StreamFrameKind};
use nym_sdk::mixnet::{MixnetClientBuilder, MixnetMessageSender, NodeIdentity, Recipient};
use nym_sdk::tcp_proxy::{MessageBuffer, NymProxyClient, NymProxyServer, Payload, ProxiedMessage};
use test_support::{Fault, Network, simulate};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::{in_time, numbered};

/// The gateways follow the three mixnodes.
fn at_gateway(network: &TestMixnet, gateway: usize) -> MixnetClientBuilder {
    let identity = NodeIdentity::from_bytes(&network.nodes[3 + gateway].identity()).unwrap();
    quiet().request_gateway(identity.to_string())
}

/// A service, and the address of the server before it.
async fn service(network: &TestMixnet) -> (TcpListener, Recipient) {
    let service = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut server = NymProxyServer::with_client(
        &service.local_addr().unwrap().to_string(),
        network.connect(at_gateway(network, 0)).await.unwrap(),
    );
    let address = *server.nym_address();
    tokio::spawn(async move { server.run_with_shutdown().await });
    (service, address)
}

/// It answers when a question has ended, with the same.
pub async fn echo(network: &TestMixnet) -> Recipient {
    let (service, address) = service(network).await;
    tokio::spawn(async move {
        while let Ok((mut connection, _)) = service.accept().await {
            tokio::spawn(async move {
                let question = all_of(&mut connection).await?;
                connection.write_all(&question).await
            });
        }
    });
    address
}

async fn connect(network: &TestMixnet, server: Recipient, close_timeout: u64) -> TcpStream {
    let (listener, builder) = (
        TcpListener::bind("127.0.0.1:0").await.unwrap(),
        at_gateway(network, 0).network_details(network.details().into()),
    );
    let proxy = NymProxyClient::with_any_listener(server, listener, Duration::from_secs(close_timeout), builder);
    let connection = TcpStream::connect(proxy.local_addr().unwrap()).await.unwrap();
    tokio::spawn(async move { proxy.run().await });
    connection
}

async fn all_of(connection: &mut TcpStream) -> std::io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    in_time(connection.read_to_end(&mut bytes)).await.map(|_| bytes)
}

/// As `docs/protocol/clients-and-exit.md` 2.7 has it.
fn published(data: Option<&[u8]>, session: [u8; 16], number: u16) -> Vec<u8> {
    let payload =
        data.map_or(vec![1, 0, 0, 0], |data| [[0; 4].as_slice(), &(data.len() as u64).to_le_bytes(), data].concat());
    [payload.as_slice(), &16u64.to_le_bytes(), &session, &number.to_le_bytes()].concat()
}

#[tokio::test]
async fn a_connection_carries_all_bytes_and_both_ends() {
    let network = TestMixnet::start(1).await;
    let (mut connection, bytes) = (connect(&network, echo(&network).await, 1800).await, numbered(200_000));
    connection.write_all(&bytes).await.unwrap();
    connection.shutdown().await.unwrap();
    assert!(all_of(&mut connection).await.unwrap() == bytes);
}

#[tokio::test]
async fn a_service_that_breaks_off_does_not_look_as_if_it_had_finished() {
    let network = TestMixnet::start(1).await;
    let (service, address) = service(&network).await;
    let mut connection = connect(&network, address, 1800).await;
    let (mut served, _) = in_time(service.accept()).await.unwrap();
    served.write_all(b"half").await.unwrap();
    in_time(connection.read_exact(&mut [0; 4])).await.unwrap();
    served.set_reset_on_drop(true).unwrap();
    drop(served);
    assert_eq!(all_of(&mut connection).await.unwrap_err().kind(), ErrorKind::ConnectionReset);
}

#[tokio::test]
async fn an_answer_arrives_whose_service_has_not_waited_for_the_question() {
    let network = TestMixnet::start(1).await;
    let (service, address) = service(&network).await;
    let mut connection = connect(&network, address, 1800).await;
    let (mut served, _) = in_time(service.accept()).await.unwrap();
    // So little that the system has passed it on, with its end, before the question comes.
    let (answer, mut received) = (numbered(30_000), vec![0; 30_000]);
    // Parts of it have to be repeated, when the question has long been refused.
    network.nodes[1].loss().set(5, 0);
    served.write_all(&answer).await.unwrap();
    drop(served);
    // The visitor is told that nobody reads.
    in_time(async {
        while connection.write_all(b"question").await.is_ok() {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    })
    .await;
    in_time(connection.read_exact(&mut received)).await.unwrap();
    assert!(received == answer);
}

#[tokio::test]
async fn connections_to_a_server_that_has_stopped_are_reset() {
    let (network, service) = (TestMixnet::start(1).await, TcpListener::bind("127.0.0.1:0").await.unwrap());
    let upstream = service.local_addr().unwrap().to_string();
    let mut server = NymProxyServer::with_client(&upstream, network.connect(quiet()).await.unwrap());
    let first = connect(&network, *server.nym_address(), 4).await;
    let serving = tokio::spawn(async move { server.run_with_shutdown().await });
    let (mut served, _) = in_time(service.accept()).await.unwrap();
    served.write_all(b"!").await.unwrap();
    in_time(first.peek(&mut [0])).await.unwrap();
    serving.abort();
    serving.await.unwrap_err();

    let mut second = TcpStream::connect(first.as_system().unwrap().peer_addr().unwrap()).await.unwrap();
    second.write_all(b"anybody?").await.unwrap();
    assert_eq!(all_of(&mut second).await.unwrap_err().kind(), ErrorKind::ConnectionReset);
}

#[test]
fn a_killed_or_absent_server_is_an_error_and_a_quiet_one_is_not() {
    simulate(1, kill_a_server);
}

async fn kill_a_server(lines: &Network) {
    let (network, service) = (TestMixnet::start(2).await, TcpListener::bind("127.0.0.1:0").await.unwrap());
    let upstream = service.local_addr().unwrap().to_string();
    let mut idle = connect(&network, echo(&network).await, 4).await;
    let mut server = NymProxyServer::with_client(&upstream, network.connect(at_gateway(&network, 1)).await.unwrap());
    let (address, mut killed) = (*server.nym_address(), connect(&network, *server.nym_address(), 4).await);
    tokio::spawn(async move { server.run_with_shutdown().await });
    let (mut served, _) = in_time(service.accept()).await.unwrap();
    served.write_all(b"!").await.unwrap();
    in_time(killed.read_u8()).await.unwrap();
    // To everybody else, this is the same as a server whose process is killed.
    let port = network.directory.nodes[4].entry.as_ref().unwrap().ws_port;
    lines.partition(port, Duration::from_secs(3600));
    lines.break_connections(port, Fault::Reset);

    let mut absent = connect(&network, address, 4).await;
    absent.write_all(b"anybody?").await.unwrap();
    for connection in [&mut absent, &mut killed] {
        assert_eq!(all_of(connection).await.unwrap_err().kind(), ErrorKind::ConnectionReset);
    }
    idle.write_all(b"still here").await.unwrap();
    idle.shutdown().await.unwrap();
    assert_eq!(all_of(&mut idle).await.unwrap(), b"still here");
}

#[tokio::test]
async fn the_server_takes_the_messages_of_a_published_client_in_any_order() {
    let network = TestMixnet::start(1).await;
    let (server, client) = (echo(&network).await, network.connect(quiet()).await.unwrap());
    for (data, number) in [(None, 3), (Some(b"two".as_slice()), 2), (Some(b"one ".as_slice()), 1)] {
        client.send_plain_message(server, published(data, [5; 16], number)).await.unwrap();
    }
    let mut answers: Vec<_> = in_time(client.take(2).map(|answer| answer.message).collect()).await;
    answers.sort();
    assert_eq!(answers, [published(Some(b"one two"), [5; 16], 0), published(None, [5; 16], 1)]);

    let application = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (_, mut writer) = tokio::net::TcpStream::connect(application.local_addr().unwrap()).await.unwrap().into_split();
    let mut buffer = MessageBuffer::new();
    for (answer, ends) in answers.iter().rev().zip([false, true]) {
        buffer.push(bincode::deserialize(answer).unwrap());
        assert_eq!(buffer.tick(&mut writer).await.unwrap(), ends);
    }
    drop(writer);
    assert_eq!(all_of(&mut application.accept().await.unwrap().0).await.unwrap(), b"one two");
}

#[tokio::test]
async fn the_client_falls_back_for_a_published_server() {
    let network = TestMixnet::start(1).await;
    let mut server = network.connect(quiet()).await.unwrap();
    let mut connection = connect(&network, *server.nym_address(), 1).await;
    connection.write_all(b"ping").await.unwrap();
    let (question, tag) = loop {
        let (bytes, tag) = in_time(server.next()).await.unwrap().into_inner();
        if let Ok(question) = bincode::deserialize::<ProxiedMessage>(&bytes) {
            break (question, tag.unwrap());
        }
    };
    assert_eq!((question.message_id, question.message), (1, Payload::Data(b"ping".to_vec())));
    for (data, number) in [(None, 1), (Some(b"pong".as_slice()), 0)] {
        server.send_reply(tag, published(data, question.session_id.into_bytes(), number)).await.unwrap();
    }
    assert_eq!(all_of(&mut connection).await.unwrap(), b"pong");
}

#[tokio::test]
async fn one_sender_does_not_get_all_places() {
    let network = TestMixnet::start(1).await;
    let (server, mut greedy, mut reads) =
        (echo(&network).await, network.connect(quiet()).await.unwrap(), tokio::task::JoinSet::new());
    for _ in 0..17 {
        let mut stream = greedy.open_stream(server, Some(3)).await.unwrap();
        reads.spawn(async move { stream.read_u8().await.unwrap_err().kind() });
    }
    assert_eq!(in_time(reads.join_next()).await.unwrap().unwrap(), ErrorKind::ConnectionReset);
}

#[tokio::test]
async fn a_service_that_speaks_first_is_heard_though_its_server_is_late() {
    let network = TestMixnet::start(1).await;
    let mut server = network.connect(quiet()).await.unwrap();
    let mut connection = connect(&network, *server.nym_address(), 1).await;
    let (opening, tag) = in_time(server.next()).await.unwrap().into_inner();
    let stream = StreamFrame::from_bytes(&opening).unwrap().stream;
    // The lateness itself: the client's patience has begun before, and any longer will do.
    tokio::time::sleep(Duration::from_secs(2)).await;
    let acknowledgement = [[3u8, 0x80].as_slice(), &stream.to_be_bytes(), &[0; 9]].concat();
    let greeting = StreamFrame { stream, kind: StreamFrameKind::Data, sequence: 0, data: b"!" }.to_bytes();
    for message in [acknowledgement, greeting] {
        server.send_reply(tag.unwrap(), message).await.unwrap();
    }
    assert_eq!(in_time(connection.read_u8()).await.unwrap(), b'!');
}

#[tokio::test]
async fn a_proxy_that_has_ended_lets_go_of_its_port() {
    let (network, listener) = (TestMixnet::start(1).await, tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap());
    let builder = quiet().network_details(network.details().into());
    let proxy = NymProxyClient::with_builder(echo(&network).await, listener, Duration::from_secs(60), builder, 0);
    // It waits in the system's queue, which ends with the port. Binding the port anew could meet another test.
    let mut waiting = TcpStream::connect(proxy.local_addr().unwrap()).await.unwrap();
    proxy.disconnect().await;
    assert!(all_of(&mut waiting).await.is_err());
    in_time(proxy.run()).await.unwrap();
}
