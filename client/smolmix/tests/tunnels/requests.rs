//! What a router makes of single messages and packets.

use std::io::ErrorKind;
use std::time::Duration;

use nym_exits::packet_router::Settings;
use nym_ip_packet_requests::IpPair;
use nym_ip_packet_requests::codec::MultiIpPacketCodec;
use nym_ip_packet_requests::response_helpers::{MixnetMessageOutcome, handle_ipr_response, parse_connect_response};
use nym_ip_packet_requests::session::{End, Event};
use nym_ip_packet_requests::v8::request::IpPacketRequest;
use nym_ip_packet_requests::v8::response::{
    ConnectFailureReason, InfoResponseReply, IpPacketResponse, UnrequestedDisconnectReason,
};
use nym_netstack::packet::{Content, Packet, datagram};
use nym_packets::StreamFrame;
use smoltcp::wire::Ipv4Packet;
use tokio::net::UdpSocket;

use crate::direct::{LOOPBACK, Router};
use crate::servers::{self, V4};
use crate::wire::{framed, vector};
use crate::{soon, until};

#[tokio::test]
async fn every_version_is_answered_in_its_own_way() {
    let (router, server) = (Router::new(), servers::udp(V4, |data| vec![data.to_vec()]).await);
    let (client, mut addresses) = (router.direct.client(), Vec::new());
    // One client, which comes by a new stream each time.
    for version in [8, 10, 9] {
        let mut sequences = 0..;
        let mut ask = async |request: IpPacketRequest| {
            let (bytes, sequence) = (request.in_version(version).to_bytes().unwrap(), sequences.next().unwrap());
            client.send(if version == 8 { bytes } else { framed(version.into(), sequence, &bytes) }).await;
            let mut answer = soon(client.receive()).await;
            if version > 8 {
                let frame = StreamFrame::from_bytes(&answer).unwrap();
                assert_eq!((frame.stream, frame.sequence), (version.into(), sequence));
                answer = frame.data.to_vec();
            }
            assert_eq!(answer[0], version);
            answer
        };
        let connected = ask(IpPacketRequest::new_connect_request(Some(u64::MAX)).0).await;
        let ips = parse_connect_response(IpPacketResponse::from_bytes(&connected).unwrap()).unwrap();
        addresses.push(ips);
        for (request, id) in [IpPacketRequest::new_ping(), IpPacketRequest::new_health_request()] {
            assert_eq!(IpPacketResponse::from_bytes(&ask(request).await).unwrap().id(), Some(id));
        }
        let own = (ips.ipv4, 9).into();
        let bundle = MultiIpPacketCodec::bundle_one_packet(datagram(own, server, b"hi").unwrap().into());
        let answer = handle_ipr_response(&ask(IpPacketRequest::new_data_request(bundle)).await);
        assert_eq!(answer, Some(MixnetMessageOutcome::IpPackets(vec![datagram(server, own, b"hi").unwrap().into()])));
    }
    assert_eq!(addresses, [addresses[0]; 3]);
}

#[tokio::test]
async fn malformed_requests_of_every_version_are_counted_and_harm_nobody() {
    let router = Router::new();
    let (client, mut malformed) = (router.direct.client(), 0);
    let in_version = |version: u8, bytes: &[u8]| [&[version], &bytes[1..]].concat();
    let connect = vector("connect_request_v9");
    let mut bad: Vec<_> = (1..connect.len()).map(|len| connect[..len].to_vec()).collect();
    bad.push([&connect[..], &[0]].concat());
    // A length that no machine has, unknown variants, another service.
    bad.extend(["090100fd7fffffffffffffff", "090102", "09010104", "09020000"].map(|text| hex::decode(text).unwrap()));
    for bytes in bad {
        for message in
            [in_version(8, &bytes), framed(1, 0, &in_version(9, &bytes)), framed(1, 0, &in_version(10, &bytes))]
        {
            client.send(message).await;
            malformed += 1;
        }
    }
    client.send(in_version(8, &vec![1; 100_000])).await;
    for (version, is_framed, spoken) in [(7, false, 8), (9, false, 8), (8, true, 10), (11, true, 10)] {
        let bytes = in_version(version, &connect);
        client.send(if is_framed { framed(1, 0, &bytes) } else { bytes }).await;
        assert!(soon(client.receive()).await.ends_with(&[spoken, 1, 5, 0, 1, version, spoken, 2]));
    }
    let dropped = ["malformed", "too_long", "unknown_version"].map(|reason| router.counters.dropped(reason));
    assert_eq!((dropped, router.counters.get("clients")), ([malformed, 1, 4], 0));
    router.client().await;
}

#[tokio::test]
async fn spoofed_and_malformed_packets_reach_no_server() {
    let (router, server) = (Router::new(), UdpSocket::bind(V4).await.unwrap());
    let (victim, mut client, to) = (router.client().await, router.client().await, server.local_addr().unwrap());
    let own = (client.ips.ipv4, 9).into();
    let spoofed = [
        datagram((victim.ips.ipv4, 9).into(), to, b"spoofed"),
        datagram((victim.ips.ipv6, 9).into(), "[::1]:9".parse().unwrap(), b"spoofed"),
        datagram(to, to, b"spoofed"),
    ];
    client.send(spoofed.map(Option::unwrap)).await;
    assert!(matches!(client.event().await, Event::Notice(notice) if notice.to_string().contains("source")));

    let whole = datagram(own, to, b"spoilt").unwrap();
    for len in 0..whole.len() {
        // The first one spoils its bundle.
        client.send(vec![whole[..len].to_vec(); 10]).await;
    }
    // A first fragment, a later one, options, another protocol.
    for (place, byte) in [(6, 0x20), (7, 1), (0, 0x46), (9, 47)] {
        let mut packet = whole.clone();
        packet[place] = byte;
        Ipv4Packet::new_unchecked(&mut packet).fill_checksum();
        client.send([packet]).await;
    }
    client.send([datagram(own, to, &[0; 1473]).unwrap(), datagram(own, to, b"honest").unwrap()]).await;

    let mut first = [0; 6];
    let (_, exit) = soon(server.recv_from(&mut first)).await.unwrap();
    assert_eq!(&first, b"honest");
    let reasons = ["spoofed_source", "malformed_packet", "unsupported_packet", "too_long"];
    assert_eq!(reasons.map(|reason| router.counters.dropped(reason)), [3, 34, 4, 1]);

    UdpSocket::bind(V4).await.unwrap().send_to(b"unasked", exit).await.unwrap();
    server.send_to(b"answer", exit).await.unwrap();
    assert_eq!(Packet::parse(&client.packet().await).unwrap().content, Content::Udp(b"answer"));
}

#[tokio::test]
async fn local_destinations_are_closed_unless_the_policy_names_them() {
    let router = Router::with("ExitPolicy reject *:25\nExitPolicy accept *:*", Settings::default());
    let closed = "127.0.0.1:80 10.0.0.1:80 169.254.169.254:80 0.0.0.0:80 224.0.0.1:80 1.1.1.1:25 [::1]:80 [fe80::1]:80 [::ffff:127.0.0.1]:80";
    for text in closed.split(' ') {
        let (mut client, to) = (router.client().await, text.parse().unwrap());
        let IpPair { ipv4, ipv6 } = client.ips;
        client.send(datagram((ipv4, 9).into(), to, b"").or(datagram((ipv6, 9).into(), to, b""))).await;
        assert_eq!(
            client.event().await,
            Event::Notice(InfoResponseReply::ExitPolicyFilterCheckFailed { dst: text.into() })
        );
    }
    let server = servers::tcp(V4, servers::echo).await;
    assert_eq!(router.sockets().await.tcp_connect(server).await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
}

#[tokio::test]
async fn a_full_router_keeps_the_tunnels_that_are_used() {
    let router = Router::with(LOOPBACK, Settings { most_clients: 1, ..Settings::default() });
    let mut squatter = router.client().await;
    squatter.send([Vec::new()]).await;
    assert!(matches!(squatter.event().await, Event::Notice(_)));
    let (mut first, server) = (router.client().await, servers::udp(V4, |data| vec![data.to_vec()]).await);
    assert!(matches!(squatter.event().await, Event::Ended(End::Dismissed(_))));
    first.send(datagram((first.ips.ipv4, 9).into(), server, b"in use")).await;
    first.packet().await;
    assert_eq!(router.stranger().event().await, Event::Ended(End::Denied(ConnectFailureReason::NoAvailableIp)));
    first.line.send(first.session.disconnect(Duration::ZERO).message).await;
    assert_eq!(first.event().await, Event::Ended(End::Closed));
    until(|| router.counters.get("clients") == 0).await;
    assert_ne!(router.client().await.ips, first.ips);
}

#[tokio::test]
async fn a_client_learns_that_it_has_no_tunnel_any_more() {
    let router = Router::with(LOOPBACK, Settings { idle_timeout: Duration::from_millis(300), ..Settings::default() });
    let idle = End::Dismissed(UnrequestedDisconnectReason::ClientMixnetTrafficTimeout);
    assert_eq!(router.client().await.event().await, Event::Ended(idle));

    let mut client = router.client().await;
    // As after a restart.
    client.line = Router::new().direct.client();
    client.send([vec![0; 40]]).await;
    assert!(matches!(client.event().await, Event::Ended(End::Dismissed(UnrequestedDisconnectReason::Other(_)))));
}
