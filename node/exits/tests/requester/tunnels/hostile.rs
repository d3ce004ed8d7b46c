//! Peers and strangers who send what no client would. A port takes datagrams in their order, so what is first to come
//! out of it shows that all before it was dropped.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use nym_exits::flows::Limits;
use nym_exits::requester::Resolver;
use nym_exits::tunnels::{AddressTaken, Kind, Peer, Settings};
use nym_exits::{Counters, Policy};
use nym_netstack::packet::{Content, Packet, datagram};
use nym_wireguard::peers::Peers;
use nym_wireguard::tunnel::{Header, Opened, Scratch, Tunnel};
use nym_wireguard::{GATEWAY_IPV4, Hop, INNER_MTU, OUTER_MTU, RESOLVER};
use tokio::net::UdpSocket;

use crate::tunnels::{
    Gateway, PLENTY, POLICY, Pair, V4, V6, echo, in_time, next_datagram, peer, secret, socket, until,
};

/// A peer that writes its packets by hand.
struct Sender {
    hop: Hop,
    tunnel: Tunnel,
    socket: UdpSocket,
}

impl Sender {
    async fn new(hop: Hop) -> Self {
        let (socket, _) = socket(hop.endpoint.ip()).await;
        let mut sender = Self { tunnel: tunnel(&hop), hop, socket };
        let initiation = initiation(&mut sender.tunnel);
        sender.send_raw(&initiation).await;
        sender.tunnel.open(&next_datagram(&sender.socket).await.0, &mut Scratch::default()).unwrap();
        sender
    }

    fn seal(&mut self, from: impl Into<IpAddr>, to: SocketAddr, data: &[u8]) -> Vec<u8> {
        let mut packet = datagram((from.into(), 4000).into(), to, data).unwrap();
        self.tunnel.seal(&mut packet, &mut Scratch::default()).unwrap().to_vec()
    }

    async fn send(&mut self, from: impl Into<IpAddr>, to: SocketAddr, data: &[u8]) {
        let message = self.seal(from, to, data);
        self.send_raw(&message).await;
    }

    async fn send_raw(&self, message: &[u8]) {
        self.socket.send_to(message, self.hop.endpoint).await.unwrap();
    }

    async fn next_packet(&mut self) -> Vec<u8> {
        loop {
            let (message, mut scratch) = (next_datagram(&self.socket).await.0, Scratch::default());
            if let Ok(Opened::Data(packet @ [_, ..])) = self.tunnel.open(&message, &mut scratch) {
                return packet.to_vec();
            }
        }
    }

    async fn hears(&mut self, data: &[u8]) {
        assert_eq!(Packet::parse(&self.next_packet().await).unwrap().content, Content::Udp(data));
    }
}

#[tokio::test]
async fn a_peer_cannot_send_from_the_address_of_another() {
    in_time(async {
        let Pair { exit, inner: victim, .. } = Pair::at(V4);
        let mut thief = Sender::new(exit.register(Kind::Exit, 3, PLENTY)).await;
        let sources: [(IpAddr, IpAddr); 2] =
            [(victim.ipv4.into(), thief.hop.ipv4.into()), (victim.ipv6.into(), thief.hop.ipv6.into())];
        for ((stolen, own), ip) in sources.into_iter().zip([V4, V6]) {
            let (server, address) = socket(ip).await;
            thief.send(stolen, address, b"spoofed").await;
            thief.send(own, address, b"honest").await;
            assert_eq!(next_datagram(&server).await.0, b"honest");
        }
        assert_eq!((exit.counters.dropped("spoofed_source"), exit.usage(&victim).balance), (2, PLENTY));

        let newcomer = peer(&exit.hop(4), Kind::Exit);
        for ipv4 in [victim.ipv4, GATEWAY_IPV4] {
            assert_eq!(exit.tunnels.add(Peer { ipv4, ..newcomer.clone() }, 0), Err(AddressTaken(ipv4.into())));
        }
    })
    .await;
}

#[tokio::test]
async fn an_entry_relays_wireguard_to_listed_ports_and_brings_back_only_what_was_asked_for() {
    in_time(async {
        let entry = Gateway::at((V4, 0), secret());
        let ((exit, listed), (stranger, unlisted)) = (socket(V4).await, socket(V4).await);
        entry.tunnels.set_listed([listed]);
        let mut client = Sender::new(entry.register(Kind::Entry, 2, PLENTY)).await;
        let (own, hello) = (client.hop.ipv4, initiation(&mut tunnel(&entry.hop(9))));

        // Its policy would let an exit's peer go there.
        client.send(own, unlisted, &hello).await;
        client.send(own, listed, b"no message of WireGuard").await;
        client.send(own, listed, &hello).await;
        let (relayed, relay) = next_datagram(&exit).await;
        assert_eq!(relayed, hello);
        assert_eq!(["unlisted_destination", "not_wireguard"].map(|reason| entry.counters.dropped(reason)), [1, 1]);

        let Some(Header::Initiation { sender }) = Header::parse(&hello) else { panic!("no initiation") };
        let data_for = |index: u32, mark| [&[4, 0, 0, 0][..], &index.to_le_bytes(), &[0; 8], &[mark; 16]].concat();
        stranger.send_to(&data_for(sender, 1), relay).await.unwrap();
        exit.send_to(&data_for(!sender, 2), relay).await.unwrap();
        exit.send_to(&data_for(sender, 3), relay).await.unwrap();
        client.hears(&data_for(sender, 3)).await;
        assert_eq!(entry.counters.dropped("unasked"), 2);
    })
    .await;
}

#[tokio::test]
async fn an_entry_peer_has_the_exit_policy_only_while_the_gateway_is_open_to_it() {
    in_time(async {
        let (entry, (server, address)) = (Gateway::at((V4, 0), secret()), socket(V4).await);
        let mut client = Sender::new(entry.register(Kind::Entry, 2, PLENTY)).await;
        let own = client.hop.ipv4;
        entry.tunnels.set_open_to_entry_peers(true);
        let (closed, closed_address) = socket([127, 0, 0, 2].into()).await;
        client.send(own, closed_address, b"against the policy").await;
        client.send(own, address, b"question").await;
        let (question, flow) = next_datagram(&server).await;
        assert_eq!(question, b"question");
        server.send_to(b"answer", flow).await.unwrap();
        client.hears(b"answer").await;
        assert!(closed.try_recv(&mut [0; 32]).is_err());

        entry.tunnels.set_open_to_entry_peers(false);
        client.send(own, address, b"question").await;
        entry.drops("unlisted_destination", 1).await;
    })
    .await;
}

#[tokio::test]
async fn copies_and_forgeries_cost_a_peer_nothing_and_do_not_turn_its_packets_away() {
    in_time(async {
        let Pair { exit, inner, .. } = Pair::at(V4);
        let (mut client, (server, address), (observer, _)) =
            (Sender::new(inner.clone()).await, socket(V4).await, socket(V4).await);
        let seen = client.seal(inner.ipv4, address, b"question");
        client.send_raw(&seen).await;
        let (flow, balance) = (next_datagram(&server).await.1, exit.usage(&inner).balance);

        let mut forged = client.seal(inner.ipv4, address, b"never sent");
        forged[20] ^= 1;
        // A counter at the end of 64 bits, at which the library's sums overflow.
        let endless = [&seen[..8], &[0xff; 8], &seen[16..]].concat();
        for (message, reason) in [(&seen, "replayed"), (&forged, "forged"), (&endless, "garbage")] {
            observer.send_to(message, inner.endpoint).await.unwrap();
            exit.drops(reason, 1).await;
        }
        assert_eq!(exit.usage(&inner).balance, balance);
        server.send_to(b"answer", flow).await.unwrap();
        client.hears(b"answer").await;
    })
    .await;
}

#[tokio::test]
async fn a_packet_that_is_too_long_is_answered_with_the_mtu() {
    in_time(async {
        let Pair { exit, inner, .. } = Pair::at(V4);
        let (mut client, (server, address)) = (Sender::new(inner.clone()).await, socket(V6).await);
        let fitting = vec![1; usize::from(INNER_MTU) - 48];
        client.send(inner.ipv6, address, &[&fitting[..], &[1]].concat()).await;
        client.send(inner.ipv6, address, &fitting).await;
        assert_eq!((next_datagram(&server).await.0, exit.counters.dropped("too_long")), (fitting, 1));
        // RFC 4443, 3.2, behind the header of IPv6.
        let answer = client.next_packet().await;
        assert_eq!((answer[40], &answer[44..48]), (2, &u32::from(INNER_MTU).to_be_bytes()[..]));
    })
    .await;
}

#[tokio::test]
async fn a_client_connects_during_a_flood_of_handshakes() {
    in_time(async {
        let pair = Pair::at(V4);
        let (flooder, _) = socket([127, 0, 0, 2].into()).await;
        let hello = initiation(&mut tunnel(&pair.entry.hop(9)));
        let flood = async {
            loop {
                for _ in 0..50 {
                    flooder.send_to(&hello, pair.outer.endpoint).await.unwrap();
                }
                tokio::time::sleep(std::time::Duration::from_millis(5)).await;
            }
        };
        let connect = async {
            pair.entry.drops("too_many_handshakes", 1).await;
            echo(&pair.path(), V4, 1).await;
        };
        tokio::select! {
            () = flood => {}
            () = connect => {}
        }
    })
    .await;
}

#[tokio::test]
async fn a_peer_with_many_exits_leaves_relays_for_others() {
    in_time(async {
        let limits = Limits { most_datagram_flows: 4, ..Limits::default() };
        let entry = Gateway::with(Settings { limits, ..Settings::new((V4, 0).into(), secret(), None) });
        let ((exit, wanted), hello) = (socket(V4).await, initiation(&mut tunnel(&entry.hop(9))));
        let others = [1, 2, 3, 4].map(|port| SocketAddr::new(V4, port));
        entry.tunnels.set_listed(others.into_iter().chain([wanted]));
        for (place, exits) in [(2, &others[..]), (3, &[wanted]), (4, &[wanted])] {
            let mut peer = Sender::new(entry.register(Kind::Entry, place, PLENTY)).await;
            for exit in exits {
                peer.send(peer.hop.ipv4, *exit, &hello).await;
            }
        }
        assert_ne!(next_datagram(&exit).await.1, next_datagram(&exit).await.1);
    })
    .await;
}

/// Counts the questions for each of two names, and never ends a lookup.
#[derive(Debug)]
struct Stuck(Counters);

#[async_trait::async_trait]
impl Resolver for Stuck {
    async fn resolve(&self, name: &str, place: tokio::sync::OwnedSemaphorePermit) -> Vec<IpAddr> {
        std::mem::forget(place);
        self.0.add(if name == "a" { "a" } else { "b" }, 1);
        std::future::pending().await
    }
}

#[tokio::test]
async fn registering_again_gives_no_more_places_at_the_resolver() {
    in_time(async {
        let (asked, policy) = (Counters::default(), Some(Policy::new(POLICY.parse().unwrap())));
        let resolver = Arc::new(Stuck(asked.clone()));
        let exit = Gateway::with(Settings { resolver, ..Settings::new((V4, 0).into(), secret(), policy) });
        let (greedy, other) = (exit.hop(2), exit.hop(3));
        for (hop, name, total) in [(&greedy, "a", 8), (&greedy, "a", 8), (&other, "b", 8)] {
            exit.tunnels.add(peer(hop, Kind::Exit), PLENTY).unwrap();
            let (mut sender, before) = (Sender::new(hop.clone()).await, exit.usage(hop).received);
            let question = [&[0, 0, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 1], name.as_bytes(), &[0, 0, 1, 0, 1]].concat();
            for _ in 0..8 {
                sender.send(hop.ipv4, RESOLVER, &question).await;
            }
            until(|| exit.usage(hop).received == before + 8 * 80 && asked.get(name) >= total).await;
        }
        assert_eq!(asked.get("a"), 8);
    })
    .await;
}

#[tokio::test]
async fn the_link_of_an_exits_peer_outlasts_a_new_registration_by_ten_minutes() {
    let gateway = Gateway::at((V4, 0), secret());
    let (hop, now, mut scratch) = (gateway.hop(2), Duration::ZERO, Scratch::default());
    for (kind, ticks, kept) in [(Kind::Exit, 599, Some("flows")), (Kind::Exit, 600, None), (Kind::Entry, 0, None)] {
        let mut peers = Peers::<&str>::new(gateway.secret.clone()).for_router();
        for expected in [None, kept] {
            peers.add(peer(&hop, kind), PLENTY, now).unwrap();
            (0..ticks).for_each(|_| peers.tick(|_, _| {}));
            let (mut client, route, mut response) = (tunnel(&hop), hop.endpoint.into(), Vec::new());
            let hello = initiation(&mut client);
            peers.receive((route, &hello[..]), now, &mut scratch, |answer| response.extend_from_slice(answer)).unwrap();
            client.open(&response, &mut scratch).unwrap();
            let mut packet = datagram((hop.ipv4, 4000).into(), hop.endpoint, b"data").unwrap();
            let message = client.seal(&mut packet, &mut scratch).unwrap().to_vec();
            let arrival = peers.receive((route, &message[..]), now, &mut scratch, |_| {}).unwrap().unwrap();
            assert_eq!(arrival.link.replace("flows"), expected, "after {ticks} ticks");
        }
    }
}

fn tunnel(hop: &Hop) -> Tunnel {
    Tunnel::new(&hop.secret, hop.gateway, hop.psk, rand::random(), OUTER_MTU)
}

fn initiation(tunnel: &mut Tunnel) -> Vec<u8> {
    tunnel.initiate(true, &mut Scratch::default()).unwrap().to_vec()
}
