//! What one client can cost.

use nym_exits::requester::Settings;
use nym_sdk::mixnet::socks5::relay::DOWNLOAD_WINDOW;
use nym_sdk::mixnet::{Recipient, ed25519, x25519};
use nym_service_providers_common::socks5::{
    Connect, Failure, Segment, Socks5RequestContent, Socks5ResponseContent as Answer, Versions,
};

use crate::rig::{Rig, data, echo, endless, mute, until};

#[tokio::test]
async fn servers_that_send_forever_fill_one_lane_and_no_more() {
    let (rig, server) = (Rig::start(Settings::default()), endless());
    let client = rig.client();
    for number in 0..20 {
        client.connect(number, server, false).await;
    }
    until(|| rig.counters.get("connections_opened") == 20 && rig.direct.backlog() >= 128).await;
    rig.serves_others().await;
    assert!(rig.direct.backlog() < 128 + 8, "{}", rig.direct.backlog());
    let mut served = std::collections::HashSet::new();
    while served.len() < 20 {
        let Answer::Segment(number, _) = client.answer().await else { panic!("no data") };
        served.insert(number);
    }
}

#[tokio::test]
async fn an_application_that_does_not_read_gets_one_window() {
    let rig = Rig::start(Settings::default());
    let client = rig.client();
    client.open(1, endless()).await;
    let mut received = 0;
    for windows in 1..=2 {
        while received <= windows * DOWNLOAD_WINDOW {
            let Answer::Segment(1, Segment::Data { data, .. }) = client.answer().await else { panic!("no data") };
            received += data.len().max(1024) as u64;
        }
        rig.serves_others().await;
        assert_eq!(rig.direct.backlog(), 0);
        client.send(1, Segment::Window(DOWNLOAD_WINDOW)).await;
    }
    client.send(1, Segment::Reset { sequence: 0, failure: Failure::Reset }).await;
    until(|| rig.counters.get("connections") == 0).await;
}

#[tokio::test]
async fn ten_thousand_connections_of_one_client_leave_room_for_others() {
    let settings = Settings { most_connections: 64, most_connections_per_client: 48, ..Settings::default() };
    let (rig, server) = (Rig::start(settings), mute());
    for (client, in_all) in [(rig.client(), 48), (rig.client(), 64)] {
        for number in 0..10_000 {
            client.connect(number, server, true).await;
        }
        rig.catch_up().await;
        until(|| rig.counters.get("connections") == in_all).await;
    }
    // The second has taken 16 from the first.
    assert_eq!(
        ["too_many_connections", "displaced"].map(|reason| rig.counters.dropped(reason)),
        [20_000 - 48 - 32, 16]
    );
    assert!(rig.direct.backlog() <= 2 * 2048);
    rig.serves_others().await;
}

#[tokio::test]
async fn addresses_that_acknowledge_nothing_leave_room_for_others() {
    let rig = Rig::start(Settings::default());
    let (client, node) = (rig.client(), *ed25519::KeyPair::new(&mut rand::rngs::OsRng).public_key());
    for connection in 0..20_000 {
        let address = Recipient::new(node, x25519::PublicKey::from_bytes(&rand::random::<[u8; 32]>()).unwrap(), node);
        let return_address = Some(Box::new(address.into()));
        // Each is refused in two packets.
        let connect = Connect { connection, target: "10.0.0.1:80".into(), return_address, is_extended: false };
        client.0.send(Versions::CURRENT.request(Socks5RequestContent::Connect(connect))).await;
    }
    rig.serves_others().await;
    until(|| rig.counters.get("connections") == 0).await;
    assert!((32_768..33_000).contains(&rig.direct.backlog()), "{}", rig.direct.backlog());
}

#[tokio::test]
async fn when_each_has_one_place_the_idlest_gives_way() {
    let rig = Rig::start(Settings { most_connections: 2, ..Settings::default() });
    let (busy, idle) = (rig.client(), rig.client());
    busy.open(1, echo()).await;
    idle.open(1, mute()).await;
    busy.send(1, data(0, b"a", false)).await;
    busy.answer().await;
    rig.serves_others().await;
    busy.send(1, data(1, b"b", true)).await;
    assert_eq!(busy.read_to_end().await.unwrap(), b"b");
    assert_eq!(idle.read_to_end().await, Err(Failure::Overloaded));
}

#[tokio::test]
async fn an_operator_can_refuse_return_addresses() {
    let rig = Rig::start(Settings { anonymous_only: true, ..Settings::default() });
    rig.client().0.send(crate::vectors::bytes("connect_with_return_address")).await;
    rig.serves_others().await;
    assert_eq!(rig.counters.dropped("return_address"), 1);
}

#[tokio::test]
async fn bytes_that_no_server_takes_are_bounded() {
    let rig = Rig::start(Settings { most_bytes: 4 << 20, most_bytes_per_client: 1 << 20, ..Settings::default() });
    let client = rig.client();
    client.open(1, mute()).await;
    for sequence in 0..48 {
        client.send(1, data(sequence, &[0; 1 << 16], false)).await;
    }
    assert_eq!(client.read_to_end().await, Err(Failure::Overloaded));
    for number in 2..102 {
        client.send(number, data(0, &[0; 1 << 16], false)).await;
    }
    rig.serves_others().await;
    assert!(rig.counters.dropped("too_many_bytes") > 100 - 64);
}

#[tokio::test]
#[ignore = "needs 2,000 files, and the process to itself: scripts/test --all"]
#[allow(clippy::print_stdout, reason = "a measurement")]
async fn a_thousand_clients_with_endless_servers_take_less_than_400_mb() {
    let (rig, server) = (Rig::start(Settings::default()), endless());
    let clients: Vec<_> = (0..1000).map(|_| rig.client()).collect();
    for client in &clients {
        client.open(1, server).await;
    }
    // Each takes a little, and sends what its server does not read.
    for sequence in 0..8 {
        for client in &clients {
            client.send(1, data(sequence, &[0; 1 << 15], false)).await;
            assert!(matches!(client.answer().await, Answer::Segment(1, Segment::Data { .. } | Segment::Window(_))));
        }
    }
    assert_eq!(rig.counters.get("clients"), 1000);
    rig.serves_others().await;
    let megabytes = test_support::process::peak_megabytes(std::process::id()).unwrap();
    println!("1000 clients: {megabytes:.0} MB at most, their servers included; {} packets wait", rig.direct.backlog());
    assert!(megabytes < 400.0);
}
