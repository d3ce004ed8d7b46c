//! Clients that are slow, silent, too loud, too many, or wrong about the time.

use std::net::Ipv4Addr;
use std::time::Duration;

use futures::StreamExt;
use futures::future::join_all;
use mixnet_rig::{TestMixnet, quiet};
use nym_node::{DropReason, unix_time};
use nym_node_requests::GatewayMessage;
use nym_packets::{AckKey, Acknowledged, Frame, FrameVersion, HeaderPlan, KeyRotation, PacketSize, ReplyBlock};
use nym_sdk::mixnet::MixnetMessageSender;
use rand::rngs::OsRng;
use test_support::process::Signal;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_tungstenite::client_async;

use super::{GATEWAY, Mixnet, Traffic, eventually, in_time};
use crate::client::Client;
use crate::round_trip;

#[tokio::test]
async fn a_slow_client_fills_its_own_mailbox_only() {
    let mixnet = Mixnet::start(3, 1).await;
    let mut slow = Client::register(&mixnet.directory.nodes).await.connect().await;
    // 19 MB, straight to its gateway.
    let plan = HeaderPlan { route: &slow.client.route[GATEWAY..], ..slow.client.plan() };
    let mut plaintext = AckKey::generate(&mut OsRng).seal(Acknowledged::Cover, &plan, &mut OsRng).unwrap();
    plaintext.resize(32_000, 1);
    let mut link = TcpStream::connect(plan.route[0].address.socket_addr()).await.unwrap();
    for _ in 0..600 {
        let packet =
            ReplyBlock::new(&plan, &mut OsRng).unwrap().into_packet(&plaintext, PacketSize::Extended32).unwrap();
        let frame = Frame { rotation: KeyRotation::Unknown, packet: &packet.packet };
        link.write_all(&frame.to_bytes(FrameVersion::V8).unwrap()).await.unwrap();
    }
    eventually("a full mailbox", async || mixnet.dropped(GATEWAY, DropReason::MailboxFull).await > 0).await;
    in_time(round_trip(Client::register(&mixnet.directory.nodes).await)).await;

    // It has read nothing, so all that found room is still there.
    slow = slow.disconnect().connect().await;
    in_time(async {
        let mut pushed = 0;
        while pushed < 500 {
            pushed += slow.settle().await;
        }
    })
    .await;
}

#[test]
fn silent_callers_are_sent_away() {
    test_support::simulate(1, async |network| {
        let mixnet = TestMixnet::start(1).await;
        let gateway = (Ipv4Addr::LOCALHOST, mixnet.directory.nodes[GATEWAY].entry.as_ref().unwrap().ws_port).into();
        let connect = async |address| nym_io::net::TcpStream::connect(address).await.unwrap();
        let (mut websocket, _) = client_async("ws://gateway/", connect(gateway).await).await.unwrap();
        let streams =
            join_all([gateway, mixnet.nodes[0].mixnet_address(), mixnet.nodes[0].http_address()].map(connect)).await;
        let mut client = mixnet.connect(quiet()).await.unwrap();
        client.send_plain_message(*client.nym_address(), "served meanwhile").await.unwrap();
        assert_eq!(in_time(client.next()).await.unwrap().message, b"served meanwhile");
        while let Some(Ok(_)) = in_time(websocket.next()).await {}
        for mut stream in streams {
            // A reset is an end, too.
            let _ = in_time(stream.read_to_end(&mut Vec::new())).await;
        }
        assert!(network.elapsed() < Duration::from_secs(60), "{:?}", network.elapsed());
    });
}

#[tokio::test]
async fn a_flooding_client_stops_nobody() {
    let mixnet = Mixnet::start(3, 1).await;
    let mut flooder = Client::register(&mixnet.directory.nodes).await.connect().await;
    let mut traffic = Traffic::between(&mixnet, [GATEWAY; 2], Duration::from_secs(1)).await;
    let (_, packet) = flooder.client.packet(b"again and again");
    let flood = tokio::spawn(async move {
        loop {
            for _ in 0..500 {
                flooder.forward(packet.clone()).await;
            }
            flooder.settle().await;
        }
    });
    eventually("dropped replays", async || mixnet.dropped(0, DropReason::Replayed).await > 4000).await;
    traffic.send(0..20).await;
    traffic.receive(20).await;
    assert!(!flood.is_finished());
    assert_eq!(mixnet.dropped(GATEWAY, DropReason::QueueFull).await, 0);
}

#[tokio::test]
async fn one_address_cannot_register_clients_without_end() {
    let mixnet = Mixnet::start(3, 1).await;
    let register = |last| Client::register_from(Ipv4Addr::new(127, 0, 0, last), &mixnet.directory.nodes);
    let results: Vec<_> = futures::stream::iter([2; 205]).map(register).buffered(8).collect().await;
    let refusals: Vec<_> = results.iter().filter_map(|result| result.as_ref().err()).collect();
    assert_eq!(refusals.len(), 5);
    assert!(refusals[0].contains("too many new clients have come from this address: wait"), "{refusals:?}");
    in_time(round_trip(register(3).await.unwrap())).await;

    in_time(results.into_iter().find_map(Result::ok).unwrap().forget_from(Ipv4Addr::new(127, 0, 0, 2))).await;
    assert!(register(2).await.is_ok() && register(2).await.is_err());
}

#[tokio::test]
async fn only_a_trusted_proxy_names_the_address_that_registers() {
    let folder = tempfile::tempdir().unwrap();
    let options = "run --init-only --local --public-ips 127.0.0.1 --trusted-proxies 127.0.0.8/30";
    crate::operator::ok(folder.path(), &options.split(' ').collect::<Vec<_>>());
    let gateway = crate::process::Process::start(folder.path(), nym_node::Mode::EntryGateway).await;
    let mut nodes = Mixnet::start(3, 1).await.directory.nodes.clone();
    let identity = crate::operator::ok(folder.path(), &["bonding-information", "-o", "json"]);
    let identity = serde_json::from_str::<serde_json::Value>(&identity).unwrap()["identity_key"].take();
    nodes[GATEWAY].ed25519_identity_pubkey = serde_json::from_value(identity).unwrap();
    nodes[GATEWAY].ip_addresses = vec![gateway.http_address.ip()];
    let refusals = async |own: u8, forwarded: fn(u8) -> String| {
        let register = |n| Client::register_for(Ipv4Addr::new(127, 0, 0, own), Some(forwarded(n)), &nodes);
        let results: Vec<_> = futures::stream::iter(0..203).map(register).buffered(8).collect().await;
        results.into_iter().filter(Result::is_err).count()
    };
    assert_eq!(refusals(9, |n| format!("198.51.100.{n}")).await, 0, "each client of a proxy has its own limit");
    assert_eq!(refusals(9, |n| format!("198.51.100.{n}, 203.0.113.9")).await, 3, "only the last entry counts");
    assert_eq!(refusals(1, |n| format!("198.51.100.{n}")).await, 3, "the setting replaces localhost");
}

#[tokio::test]
async fn a_client_whose_clock_is_ten_minutes_off_is_told_to_set_it() {
    let mixnet = Mixnet::start(3, 1).await;
    let client = Client::register(&mixnet.directory.nodes).await;
    for time in [unix_time() - 600, unix_time() + 600] {
        let (_, answer) = client.authenticate(time).await;
        let GatewayMessage::Error { message } = answer else { panic!("{answer:?}") };
        assert!(message.contains("s away from the gateway's time: set the clock"), "{message}");
    }
    // The request from the future does not lock it out.
    in_time(round_trip(client)).await;
}

#[tokio::test]
async fn mixes_whose_clocks_are_ten_minutes_off_go_on_and_such_a_gateway_says_why_it_refuses() {
    let mut mixnet = Mixnet::start(3, 1).await;
    mixnet.nodes[0].restart_with_clock(Signal::SIGKILL, 600).await;
    mixnet.nodes[1].restart_with_clock(Signal::SIGKILL, -600).await;
    in_time(round_trip(Client::register(&mixnet.directory.nodes).await)).await;

    mixnet.nodes[GATEWAY].restart_with_clock(Signal::SIGKILL, 600).await;
    let client = Client::register(&mixnet.directory.nodes).await;
    let (_, answer) = client.authenticate(unix_time()).await;
    let GatewayMessage::Error { message } = answer else { panic!("is faketime installed? {answer:?}") };
    assert!(message.contains("s away from the gateway's time"), "{message}");
    // Once it is set right, nothing of the wrong time stays.
    mixnet.nodes[GATEWAY].restart(Signal::SIGTERM).await;
    in_time(round_trip(client)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a load test that needs 6000 file descriptors: scripts/test --all"]
#[allow(clippy::print_stdout, reason = "the test reports the measured memory")]
async fn five_thousand_idle_clients_take_less_than_300_megabytes() {
    let mixnet = Mixnet::start(3, 1).await;
    let connect = async |_| Client::register(&mixnet.directory.nodes).await.connect().await;
    let mut idle: Vec<_> = futures::stream::iter(0..5000).map(connect).buffer_unordered(32).collect().await;
    in_time(round_trip(Client::register(&mixnet.directory.nodes).await)).await;
    for connection in &mut idle {
        // Each is still served.
        connection.settle().await;
    }
    let megabytes = mixnet.nodes[GATEWAY].peak_megabytes();
    println!("a gateway with 5000 idle clients: {megabytes:.0} MB");
    assert!(megabytes < 300.0);
}
