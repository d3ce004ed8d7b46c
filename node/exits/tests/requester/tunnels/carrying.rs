//! What an honest client gets, and what it is charged.

use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use nym_exits::tunnels::Kind;
use nym_wireguard::{Entry, Exit, Health, METADATA, Path, Settings, Side};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::tunnels::wire::Wire;
use crate::tunnels::{Gateway, PLENTY, Pair, V4, V6, echo, in_time, key, next_datagram, peer, secret, socket, until};

#[tokio::test]
async fn full_packets_fit_a_link_of_1500_bytes_in_both_versions_of_ip() {
    // With 40 bytes of IPv6 and 8 of UDP the second is 1500. IPv4 inside has 20 less, of which padding takes 8.
    for (gateways, longest) in [(V4, 1440), (V6, 1452)] {
        for server in [V4, V6] {
            in_time(async {
                let pair = Pair::at(gateways);
                let wire = Wire::to(pair.outer.endpoint, usize::MAX).await;
                echo(&pair.path_by(wire.address), server, 30_000).await;
                assert_eq!(wire.longest(), [longest; 2], "to {server} by {gateways}");
            })
            .await;
        }
    }
}

#[tokio::test]
async fn open_and_new_connections_go_on_when_the_link_narrows_to_1280_bytes() {
    in_time(async {
        let pair = Pair::at(V6);
        let wire = Wire::to(pair.outer.endpoint, usize::MAX).await;
        let (path, server) = (pair.path_by(wire.address), tokio::net::TcpListener::bind((V4, 0)).await.unwrap());
        let mut near = path.tcp_connect(server.local_addr().unwrap()).await.unwrap();
        let (mut far, _) = server.accept().await.unwrap();
        wire.narrow_to(1280);
        let (sent, mut got) = ([7; 20_000], [[0; 20_000]; 2]);
        tokio::try_join!(near.write_all(&sent), far.write_all(&sent)).unwrap();
        let [up, down] = &mut got;
        tokio::try_join!(far.read_exact(up), near.read_exact(down)).unwrap();
        assert!(got == [sent; 2] && wire.lost().iter().all(|lost| *lost > 0));
        echo(&path, V6, 30_000).await;
    })
    .await;
}

#[tokio::test]
async fn bytes_are_exact_although_one_packet_in_a_hundred_is_lost() {
    in_time(async {
        let pair = Pair::at(V4);
        let wire = Wire::to(pair.outer.endpoint, 100).await;
        echo(&pair.path_by(wire.address), V4, 300_000).await;
        assert!(wire.lost().iter().all(|lost| *lost >= 2));
    })
    .await;
}

#[tokio::test]
async fn an_exit_keeps_to_its_policy_and_tells_no_address_of_its_own_network() {
    in_time(async {
        let pair = Pair::at(V4);
        let path = pair.path();
        assert_eq!(path.resolve("127-0-0-1").await.unwrap(), [V4]);
        assert_eq!(path.resolve("9-9-9-9").await.unwrap(), [IpAddr::from([9; 4])]);
        assert_eq!(path.resolve("192-168-0-1").await.unwrap_err().kind(), ErrorKind::NotFound);

        let closed = tokio::net::TcpListener::bind("127.0.0.2:0").await.unwrap();
        let refusal = async |to| path.tcp_connect(to).await.unwrap_err().kind();
        assert_eq!(refusal(closed.local_addr().unwrap()).await, ErrorKind::ConnectionRefused);
        assert_eq!(refusal(METADATA).await, ErrorKind::PermissionDenied);
    })
    .await;
}

#[tokio::test]
async fn client_and_gateways_count_the_same_bytes() {
    in_time(async {
        let pair = Pair::at(V4);
        let (path, (server, address)) = (pair.path(), socket(V4).await);
        path.up().await.unwrap();
        let client = path.udp_socket().unwrap();
        client.send_to(&[1; 1000], address).await.unwrap();
        server.send_to(&[2; 100], next_datagram(&server).await.1).await.unwrap();
        assert_eq!(client.recv_from(&mut [0; 200]).await.unwrap(), (100, address));

        // 28 bytes of IP and UDP, padding to 16, and 32 of WireGuard. Handshakes and pings are free.
        let at_exit = pair.exit.usage(&pair.inner);
        assert_eq!((at_exit.received, at_exit.sent, at_exit.balance), (1072, 160, PLENTY - 1232));
        for (gateway, hop, kind) in [(&pair.entry, &pair.outer, Kind::Entry), (&pair.exit, &pair.inner, Kind::Exit)] {
            until(|| {
                let (usage, traffic) = (gateway.usage(hop), path.traffic(kind));
                (usage.received, usage.sent) == (traffic.sent, traffic.received)
            })
            .await;
        }
    })
    .await;
}

#[tokio::test]
async fn without_a_balance_only_the_way_to_pay_is_open() {
    in_time(async {
        let mut pair = Pair::at(V4);
        let path = pair.path();
        path.up().await.unwrap();

        pair.entry.tunnels.debit(&key(&pair.outer), PLENTY);
        speak::<Entry>(&path, &mut pair.entry).await;
        pair.entry.tunnels.credit(&key(&pair.outer), PLENTY);

        pair.exit.tunnels.debit(&key(&pair.inner), PLENTY - 10_000);
        let top_up = async {
            pair.exit.drops("exhausted", 1).await;
            speak::<Exit>(&path, &mut pair.exit).await;
            assert_eq!(pair.exit.tunnels.credit(&key(&pair.inner), PLENTY), Some(PLENTY));
        };
        tokio::join!(echo(&path, V4, 50_000), top_up);
        assert!(pair.entry.metadata.is_empty() && pair.exit.metadata.is_empty());
    })
    .await;
}

/// Both gateways have the service at one address, and this one has to be reached.
async fn speak<S: Side>(path: &Path, gateway: &mut Gateway) {
    let mut client = path.metadata::<S>().connect().await.unwrap();
    client.write_u8(7).await.unwrap();
    let mut caller = gateway.metadata.recv().await.unwrap();
    assert_eq!((caller.kind, caller.stream.read_u8().await.unwrap()), (S::KIND, 7));
}

#[tokio::test]
async fn a_silent_exit_is_named_and_taken_up_again_when_it_is_back() {
    in_time(async {
        let pair = Pair::at(V4);
        // At an address of its own nobody takes its port meanwhile.
        let (own, keys) = (Ipv4Addr::new(127, 200, rand::random(), rand::random()), secret());
        let exit = Gateway::at((own, 0), keys.clone());
        let inner = exit.register(Kind::Exit, 2, PLENTY);
        pair.entry.tunnels.set_listed([inner.endpoint]);
        let settings = Settings { patience: Duration::from_secs(2), ..Settings::default() };
        let path = Path::start(pair.outer.clone(), inner.clone(), settings).unwrap();
        echo(&path, V4, 1).await;

        exit.tunnels.stop().await;
        path.health().wait_for(|health| *health == Health::Silent(Kind::Exit)).await.unwrap();
        let exit = Gateway::at(inner.endpoint, keys);
        exit.tunnels.add(peer(&inner, Kind::Exit), PLENTY).unwrap();
        path.health().wait_for(|health| *health == Health::Up).await.unwrap();
        echo(&path, V4, 1).await;
    })
    .await;
}

#[tokio::test]
async fn a_kept_stack_repeats_on_the_next_path_what_the_last_one_has_lost() {
    in_time(async {
        let (pair, age) = (Pair::at(V4), Duration::from_secs(3600));
        let stack = nym_netstack::Stack::new(pair.inner.ipv4, pair.inner.ipv6, Default::default(), [0; 32]).wide();
        let server = tokio::net::TcpListener::bind((V4, 0)).await.unwrap();
        let next_path = async {
            stack.changed().await;
            let _lost = stack.transmit(age).unwrap();
            let transport = nym_wireguard::Transport::Decoys(std::net::UdpSocket::bind((V4, 0)).unwrap());
            let kept = (stack.clone(), tokio::time::Instant::now() - age);
            let settings = Settings { transport: Some(transport), stack: Some(kept), ..Settings::default() };
            Path::start(pair.outer.clone(), pair.inner.clone(), settings).unwrap()
        };
        let (connected, path) = tokio::join!(stack.tcp_connect(server.local_addr().unwrap()), next_path);
        connected.unwrap();
        path.close();
        path.silent().await;
        assert!(!stack.is_closed());
    })
    .await;
}
