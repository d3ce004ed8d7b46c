//! Applications, the SOCKS client, real nodes, and the requesters in them.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::Duration;

use futures::StreamExt;
use mixnet_rig::directory::{Directory, ask};
use mixnet_rig::{TestMixnet, quiet};
use nym_exits::{Counters, Exit};
use nym_io::net::{TcpListener, TcpStream};
use nym_node::{About, Config, Mode, Node, NodeKeys};
use nym_node_requests::{Announcement, Signed};
use nym_sdk::mixnet::{
    MixnetMessageSender, NetworkRequesterSelector, ReconstructedMessage, Socks5, Socks5MixnetClient, StoragePaths,
};
use nym_sdk::{ClientCoreError, Error};
use nym_service_providers_common::interface::ProviderInterfaceVersion::Legacy;
use nym_service_providers_common::interface::Serializable;
use nym_service_providers_common::socks5::{
    Failure, Greeting, Segment, Socks5Request, Socks5RequestContent, Socks5ResponseContent as Answer, Versions,
};
use rand::RngCore;
use rand::rngs::OsRng;
use test_support::{Network, simulate};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::rig::{Rig, bound, data, echo, endless, loopback, server, soon, until};

/// Three mixnodes, a gateway for the client, and an exit in each country, which all count together.
async fn network(countries: &[&str]) -> (TestMixnet, Counters) {
    let exit = Exit::network_requester(loopback());
    (network_of(countries.iter().map(|country| (*country, exit.clone()))).await, exit.counters)
}

pub async fn network_of(exits: impl IntoIterator<Item = (&str, Exit)>) -> TestMixnet {
    let mut directory = Directory::start().await;
    let exits = exits.into_iter().map(|(country, exit)| Config {
        exits: vec![exit],
        about: About { location: Some(country.to_owned()), ..About::default() },
        // The other nodes have no list of keys.
        encrypts_links: false,
        nym_apis: vec![directory.url.parse().unwrap()],
        ..Config::local(Mode::EntryGateway)
    });
    let mut nodes = Vec::new();
    for config in [Mode::Mixnode; 3].into_iter().chain([Mode::EntryGateway]).map(Config::local).chain(exits) {
        nodes.push(Node::start(config, NodeKeys::generate(&mut OsRng)).await.unwrap());
    }
    directory.describe(&nodes.iter().map(Node::http_address).collect::<Vec<_>>()).await;
    TestMixnet { nodes, directory }
}

pub async fn proxy(network: &TestMixnet, socks5: Socks5) -> Result<Socks5MixnetClient, Error> {
    let gateway = bs58::encode(network.nodes[3].identity()).into_string();
    let socks5 = Socks5 { bind_address: ([127, 0, 0, 1], 0).into(), ..socks5 };
    let builder = quiet().network_details(network.details().into()).request_gateway(gateway).socks5_config(socks5);
    builder.build()?.connect_to_mixnet_via_socks5().await
}

pub async fn say<const N: usize>(proxy: &Socks5MixnetClient, request: &[&[u8]]) -> (TcpStream, [u8; N]) {
    let (mut socket, mut answer) = (TcpStream::connect(proxy.local_address()).await.unwrap(), [0; N]);
    socket.write_all(&request.concat()).await.unwrap();
    soon(socket.read_exact(&mut answer)).await.unwrap();
    (socket, answer)
}

/// By SOCKS 5; the error is its code.
pub async fn connect(proxy: &Socks5MixnetClient, server: SocketAddr) -> Result<TcpStream, u8> {
    let SocketAddr::V4(server) = server else { panic!("{server}") };
    match say::<12>(proxy, &[&[5, 1, 0, 5, 1, 0, 1], &server.ip().octets(), &server.port().to_be_bytes()]).await {
        (socket, [5, 0, 5, 0, ..]) => Ok(socket),
        (_, answer) => Err(answer[3]),
    }
}

pub async fn echoes(mut socket: TcpStream, len: usize) {
    let (mut sent, mut received) = (vec![0; len], Vec::new());
    OsRng.fill_bytes(&mut sent);
    let (mut reader, mut writer) = socket.split();
    let writing = async { writer.write_all(&sent).await.and(writer.shutdown().await) };
    tokio::try_join!(soon(writing), soon(reader.read_to_end(&mut received))).unwrap();
    assert!(sent == received);
}

pub async fn is_reset(mut socket: TcpStream) {
    assert_eq!(soon(socket.read_to_end(&mut Vec::new())).await.unwrap_err().kind(), ErrorKind::ConnectionReset);
}

#[tokio::test]
async fn every_version_of_socks_connects_or_says_why_not() {
    let (network, counters) = network(&["CH"]).await;
    let proxy = proxy(&network, Socks5::new("any")).await.unwrap();
    let port = echo().port().to_be_bytes();
    for target in [&b"\x7f\0\0\x01me\0"[..], b"\0\0\0\x01\0localhost\0"] {
        let (socket, [0, 0x5a, ..]) = say::<8>(&proxy, &[&[4, 1], &port, target]).await else { panic!("refused") };
        echoes(socket, 10).await;
    }
    echoes(say::<12>(&proxy, &[&[5, 2, 2, 0, 5, 1, 0, 3, 9], b"localhost", &port]).await.0, 10).await;

    let (_closed, address) = bound();
    assert_eq!(connect(&proxy, address).await.unwrap_err(), 5);
    assert_eq!(say::<12>(&proxy, &[&[5, 1, 0, 5, 1, 0, 4], &[0xfd; 16], &port]).await.1[3], 2);
    assert_eq!(say::<8>(&proxy, &[&[4, 1, 0, 80, 10, 0, 0, 1, 0]]).await.1[1], 0x5b);
    assert_eq!(say::<12>(&proxy, &[&[5, 1, 0, 5, 3, 0, 1], &[0; 6]]).await.1[3], 7);
    assert_eq!(say(&proxy, &[&[5, 1, 2]]).await.1, [5, 0xff]);
    assert_eq!(say::<12>(&proxy, &[&[5, 1, 0, 5, 1, 0, 9]]).await.1[3], 8);

    // Another protocol; of each version a name without an end or that is no text, and a request that is cut short.
    let endless_name = [&[4, 1, 0, 80, 127, 0, 0, 1][..], &[b'a'; 256]].concat();
    let malformed: [(&[u8], &[u8]); 6] = [
        (b"G", &[]),
        (&endless_name, &[]),
        (&[4, 1, 0, 80, 0, 0, 0, 1, 0, 0xff, 0], &[]),
        (&[4, 1, 0], &[]),
        (&[5, 1, 0, 5, 1, 0, 3, 1, 0xff, 0, 80], &[5, 0]),
        (&[5, 1, 0, 5, 1, 0, 3, 9, b'l'], &[5, 0]),
    ];
    for (request, expected) in malformed {
        let ((mut socket, []), mut answer) = (say(&proxy, &[request]).await, Vec::new());
        socket.shutdown().await.unwrap();
        soon(socket.read_to_end(&mut answer)).await.unwrap();
        assert_eq!(answer, expected, "to {request:?}");
    }

    // Neither an application nor a client that leaves is waited for.
    connect(&proxy, endless()).await.unwrap().read_u8().await.unwrap();
    until(|| counters.get("connections") == 0).await;
    let open = connect(&proxy, echo()).await.unwrap();
    proxy.disconnect().await;
    is_reset(open).await;
    until(|| counters.get("connections") == 0).await;
    assert_eq!(counters.dropped("silent_client"), 0);
}

/// A web page can do this: it asks a server of its own, which never ends a connection, and gives up.
#[tokio::test]
async fn connections_that_applications_have_left_keep_nobody_out() {
    let (network, _) = network(&["CH"]).await;
    let proxy = proxy(&network, Socks5::new("any")).await.unwrap();
    let mute = server(|socket| async move {
        let _held = socket;
        std::future::pending::<()>().await;
    });
    let only_quiet = connect(&proxy, echo()).await.unwrap();
    for _ in 0..17 {
        futures::future::try_join_all((0..15).map(|_| connect(&proxy, mute))).await.unwrap();
    }
    echoes(connect(&proxy, echo()).await.unwrap(), 10).await;
    echoes(only_quiet, 10).await;
}

#[tokio::test]
async fn more_than_a_window_goes_each_way_through_a_mix_that_loses_packets() {
    let (network, _) = network(&["CH"]).await;
    let proxy = proxy(&network, Socks5::new("any")).await.unwrap();
    let socket = connect(&proxy, echo()).await.unwrap();
    network.nodes[1].loss().set(1, 1);
    echoes(socket, 1_100_000).await;
}

#[tokio::test]
async fn a_legacy_client_that_names_its_address_is_served() {
    let (network, _) = network(&["CH"]).await;
    let said: Signed<Announcement> = ask(network.nodes[4].http_address(), "announcement").await;
    let mut socks5 = Socks5::new(said.data.exits.network_requester.unwrap());
    (socks5.provider_interface_version, socks5.socks5_protocol_version, socks5.send_anonymously) =
        (Legacy, Legacy, false);
    let proxy = proxy(&network, socks5).await.unwrap();
    echoes(connect(&proxy, echo()).await.unwrap(), 40_000).await;
}

#[tokio::test]
async fn exits_are_chosen_by_country() {
    let (network, _) = network(&["CH", "PL"]).await;
    let of = |country| Socks5::with_selector(&NetworkRequesterSelector::in_countries(["is", country]).unwrap());
    for (country, node) in ["ch", "PL"].into_iter().zip(&network.nodes[4..]) {
        assert_eq!(
            proxy(&network, of(country)).await.unwrap().network_requester().gateway().to_bytes(),
            node.identity()
        );
    }
    assert!(matches!(
        proxy(&network, of("DE")).await,
        Err(Error::ClientCoreError(ClientCoreError::NoNetworkRequester(_)))
    ));
    assert!(NetworkRequesterSelector::in_countries(["Narnia"]).is_err());
}

#[tokio::test]
async fn a_killed_exit_resets_the_download_and_another_takes_the_next() {
    let (mut network, _) = network(&["CH", "PL"]).await;
    let proxy = proxy(&network, Socks5::new("any")).await.unwrap();
    let mut download = connect(&proxy, endless()).await.unwrap();
    download.read_exact(&mut [0; 20_000]).await.unwrap();
    let first = proxy.network_requester();
    network.nodes.retain(|node| node.identity() != first.gateway().to_bytes());
    let killed = std::time::Instant::now();
    is_reset(download).await;
    #[allow(clippy::print_stdout, reason = "a measurement")]
    {
        println!("reset {:.1?} after the kill", killed.elapsed());
    }
    echoes(connect(&proxy, echo()).await.unwrap(), 10).await;
    assert_ne!(proxy.network_requester(), first);
}

/// Nothing passes between the client and its gateway for so long, in the middle of an exchange.
async fn a_connection_outlasts(lines: &Network, outage: Duration) {
    let ((network, _), server) = (network(&["CH"]).await, TcpListener::bind("127.0.0.1:0").await.unwrap());
    let (proxy, address) = (proxy(&network, Socks5::new("any")).await.unwrap(), server.local_addr().unwrap());
    tokio::spawn(async move {
        let (mut socket, _) = server.accept().await?;
        let (mut reader, mut writer) = socket.split();
        tokio::io::copy(&mut reader, &mut writer).await
    });
    let mut socket = connect(&proxy, address).await.unwrap();
    socket.write_all(&[7; 60_000]).await.unwrap();
    soon(socket.read_exact(&mut [0; 1])).await.unwrap();
    lines.partition(network.directory.nodes[3].entry.as_ref().unwrap().ws_port, outage);
    tokio::time::sleep(outage).await;
    soon(socket.read_exact(&mut vec![0; 59_999])).await.unwrap();
    echoes(socket, 10).await;
}

#[test]
fn an_outage_of_the_clients_line_is_not_held_against_the_exit() {
    simulate(1, async |lines| a_connection_outlasts(lines, Duration::from_secs(12)).await);
}

#[test]
fn a_connection_outlasts_a_minute_without_a_line() {
    simulate(1, async |lines| a_connection_outlasts(lines, Duration::from_secs(60)).await);
}

#[tokio::test]
async fn an_exit_on_its_own_outlasts_a_quiet_server_and_its_restart_is_noticed() {
    let (network, folder) = (TestMixnet::start(1).await, tempfile::tempdir().unwrap());
    let exit = Exit::network_requester(loopback());
    let start = async || loop {
        // The files are free once the tasks of the earlier run have ended.
        let paths = StoragePaths::new_from_dir(folder.path()).unwrap();
        if let Ok(storage) = paths.initialise_default_persistent_storage().await {
            let client =
                network.connect(quiet().debug_config(Exit::client_config()).set_storage(storage)).await.unwrap();
            break (*client.nym_address(), tokio::spawn(exit.clone().serve(client)));
        }
        tokio::task::yield_now().await;
    };
    let (address, serving) = start().await;
    let proxy = proxy(&network, Socks5::new(address.to_string())).await.unwrap();
    let (waiting, forgotten) = (connect(&proxy, echo()).await.unwrap(), connect(&proxy, echo()).await.unwrap());
    // As many greetings as silences after which an exit is given up.
    let requests = exit.counters.get("requests");
    until(|| exit.counters.get("requests") >= requests + 5).await;
    echoes(waiting, 10).await;
    serving.abort();
    start().await;
    echoes(connect(&proxy, echo()).await.unwrap(), 10).await;
    is_reset(forgotten).await;
}

/// The published requester is no crate. This is ours behind a filter that knows the published messages only.
#[tokio::test]
async fn a_requester_that_overlooks_the_greeting_hears_nothing_of_ours() {
    let (network, requester) = (TestMixnet::start(1).await, Rig::start(Default::default()).client().0);
    let (mut front, mut tag) = (network.connect(quiet()).await.unwrap(), None);
    let proxy = proxy(&network, Socks5::new(front.nym_address().to_string())).await.unwrap();
    let filter = async {
        loop {
            tokio::select! {
                Some(request) = front.next() => {
                    tag = request.sender_tag;
                    match request.message[..] {
                        [3, 0, question, ..] => requester.send(vec![3, 0, question]).await,
                        [3, 1, 3, 0 | 1, ..] => requester.send(request.message).await,
                        _ => panic!("not published: {request:?}"),
                    }
                }
                answer = requester.receive() => front.send_reply(tag.unwrap(), answer).await.unwrap(),
            }
        }
    };
    tokio::select! {
        () = filter => {}
        () = async { echoes(connect(&proxy, echo()).await.unwrap(), 70_000).await } => {}
    }
}

#[tokio::test]
async fn first_data_does_not_wait_for_the_confirmation_and_a_refusal_keeps_its_code() {
    let network = TestMixnet::start(1).await;
    let mut exit = network.connect(quiet()).await.unwrap();
    let proxy = proxy(&network, Socks5::new(exit.nym_address().to_string())).await.unwrap();
    // It answers the request only once it has the data.
    let refusing = async {
        while let Some(ReconstructedMessage { message, sender_tag }) = exit.next().await {
            let answer = match (Greeting::from_bytes(&message), Socks5Request::try_from_bytes(&message[2..])) {
                (Some(Greeting(number)), _) => Answer::Confirmed { number, run: 1 },
                (_, Ok(Socks5Request { content: Socks5RequestContent::Segment(number, segment), .. })) => {
                    assert_eq!(segment, data(0, b"hello", false));
                    Answer::Segment(number, Segment::Reset { sequence: 0, failure: Failure::Refused })
                }
                _ => continue,
            };
            exit.send_reply(sender_tag.unwrap(), Versions::CURRENT.response(answer)).await.unwrap();
        }
    };
    tokio::select! {
        () = refusing => panic!("the exit has ended"),
        (_, answer) = say::<12>(&proxy, &[&[5, 1, 0, 5, 1, 0, 1, 127, 0, 0, 1, 0, 80], b"hello"]) => assert_eq!(answer[3], 5),
    }
}

/// `cargo test --workspace` builds them.
#[tokio::test]
async fn the_examples_find_an_exit_and_curl_gets_a_page() {
    let (network, _) = network(&["CH"]).await;
    let web = server(|mut socket| async move {
        assert!(socket.read(&mut [0; 1024]).await.unwrap() > 0);
        socket.write_all(b"HTTP/1.0 200 OK\r\n\r\na page").await.unwrap();
    });
    let (built, url) = (
        std::env::current_exe().unwrap().parent().unwrap().with_file_name("examples"),
        format!("http://localhost:{}/", web.port()),
    );
    for (name, argument, said) in [("socks5", Some(url), "a page"), ("control_requests", None, "nym-network-requester")]
    {
        let output = tokio::process::Command::new(built.join(name)).args(argument).envs(network.variables()).output();
        let output = soon(output).await.expect("`scripts/quick build --examples` makes it");
        assert!(output.status.success() && String::from_utf8_lossy(&output.stdout).contains(said), "{output:?}");
    }
}

#[tokio::test]
async fn foreign_web_pages_do_not_get_to_the_exits_of_a_local_network() {
    let network = TestMixnet::start(1).await;
    let port = network.directory.nodes[3].entry.as_ref().unwrap().ws_port;
    for (origin, status) in [("http://localhost:81", b"101"), ("https://localhost.example", b"403"), ("null", b"403")] {
        let (mut socket, mut answer) = (TcpStream::connect(("127.0.0.1", port)).await.unwrap(), [0; 12]);
        let request = format!(
            "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n\
             Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nOrigin: {origin}\r\n\r\n"
        );
        socket.write_all(request.as_bytes()).await.unwrap();
        socket.read_exact(&mut answer).await.unwrap();
        assert!(answer.ends_with(status), "{origin}");
    }
}
