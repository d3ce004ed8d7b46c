//! The exit's DNS service, before a name server of the test.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use nym_exits::Policy;
use nym_exits::requester::{Resolver, SystemResolver};
use nym_exits::tunnels::{Kind, Settings};
use nym_wireguard::{Path, RESOLVER};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, UdpSocket};

use crate::tunnels::{Gateway, PLENTY, POLICY, Pair, V4, in_time, next_datagram, secret, socket};

const A: u8 = 1;
const PTR: u8 = 12;
const MX: u8 = 15;
const TXT: u8 = 16;
const HTTPS: u8 = 65;
/// A public address, and also an HTTPS record without parameters.
const DATA: [u8; 4] = [9, 9, 0, 0];

/// The system knows no name, so that every question reaches the name servers.
#[derive(Debug)]
struct Forwarding(SystemResolver);

#[async_trait::async_trait]
impl Resolver for Forwarding {
    async fn resolve(&self, _: &str, _: tokio::sync::OwnedSemaphorePermit) -> Vec<IpAddr> {
        Vec::new()
    }

    async fn forward(&self, query: &[u8]) -> io::Result<Vec<u8>> {
        self.0.forward(query).await
    }
}

fn question(name: &str, kind: u8) -> Vec<u8> {
    let labels = name.split('.').flat_map(|label| [label.len().try_into().unwrap()].into_iter().chain(label.bytes()));
    [0, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0].into_iter().chain(labels).chain([0, 0, kind, 0, 1]).collect()
}

fn record(kind: u8, data: &[u8]) -> Vec<u8> {
    [&[0xc0, 12, 0, kind, 0, 1, 0, 0, 0, 9][..], &u16::try_from(data.len()).unwrap().to_be_bytes(), data].concat()
}

/// The first label says what it answers. Every response has a private address as an additional record.
fn respond(query: &[u8], is_udp: bool) -> Vec<u8> {
    let head = &query[..query.len() - 11];
    let kind = head[head.len() - 3];
    let (flags, answer) = match &head[13..][..head[12].into()] {
        b"missing" => ([0x81, 3], None),
        b"broken" => ([0x81, 2], None),
        b"empty" => ([0x81, 0], None),
        b"long" if is_udp => ([0x83, 0], None),
        b"long" => ([0x81, 0], Some(record(kind, &[5; 3000]))),
        b"private" => ([0x81, 0], Some(record(A, &[10, 0, 0, 1]))),
        b"hint" => ([0x81, 0], Some(record(HTTPS, &[0, 1, 1, b'x', 0, 0, 3, 0, 2, 1, 187, 0, 4, 0, 4, 10, 0, 0, 1]))),
        b"cname" => ([0x81, 0], Some(record(5, b"\x02db\x03lan\0"))),
        b"alias" => ([0x81, 0], Some([b"\x02db\x08internal\0", &record(kind, &DATA)[2..]].concat())),
        _ => ([0x81, 0], Some(record(kind, &DATA))),
    };
    let counts = [0, 1, 0, answer.is_some().into(), 0, 0, 0, 1];
    [&head[..2], &flags, &counts, &head[12..], &answer.unwrap_or_default(), &record(A, &[10, 0, 0, 2])].concat()
}

async fn name_server() -> SocketAddr {
    let own = [127, 201, rand::random(), rand::random()];
    let (udp, address): (UdpSocket, _) = socket(own.into()).await;
    let tcp = TcpListener::bind(address).await.unwrap();
    tokio::spawn(async move {
        loop {
            let (query, asker) = next_datagram(&udp).await;
            udp.send_to(&respond(&query, true), asker).await.unwrap();
        }
    });
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = tcp.accept().await {
            let mut query = vec![0; stream.read_u16().await.unwrap().into()];
            stream.read_exact(&mut query).await.unwrap();
            stream.write_all(&framed(&respond(&query, false))).await.unwrap();
        }
    });
    address
}

fn framed(message: &[u8]) -> Vec<u8> {
    [&u16::try_from(message.len()).unwrap().to_be_bytes(), message].concat()
}

/// The exit's first name server has a closed port.
async fn pair() -> Pair {
    let servers = vec![(V4, 1).into(), name_server().await];
    let (resolver, policy) = (Arc::new(Forwarding(SystemResolver::forwarding_to(servers))), POLICY.parse().unwrap());
    let exit =
        Gateway::with(Settings { resolver, ..Settings::new((V4, 0).into(), secret(), Some(Policy::new(policy))) });
    let pair = Pair { inner: exit.register(Kind::Exit, 2, PLENTY), exit, ..Pair::at(V4) };
    pair.entry.tunnels.set_listed([pair.inner.endpoint]);
    pair
}

async fn ask(path: &Path, question: &[u8]) -> Vec<u8> {
    let (socket, mut answer) = (path.udp_socket().unwrap(), [0; 1500]);
    socket.send_to(question, RESOLVER).await.unwrap();
    let (len, _) = socket.recv_from(&mut answer).await.unwrap();
    answer[..len].to_vec()
}

#[tokio::test]
async fn every_type_is_answered_with_its_true_code_and_nothing_local_is_told() {
    in_time(async {
        let pair = pair().await;
        let path = pair.path();
        for (name, kind, code, has_record) in [
            ("mail.example", MX, 0, true),
            ("_Service.example", HTTPS, 0, true),
            ("9.9.9.9.in-addr.arpa", PTR, 0, true),
            ("site.example", A, 0, true),
            ("empty.example", A, 0, false),
            ("missing.example", A, 3, false),
            ("broken.example", A, 2, false),
            ("broken.example", TXT, 2, false),
            ("private.example", A, 3, false),
            ("hint.example", HTTPS, 3, false),
            ("cname.example", MX, 3, false),
            ("alias.example", TXT, 3, false),
            ("hidden.onion", A, 3, false),
            ("hidden.Onion", HTTPS, 3, false),
            ("database.Internal", TXT, 3, false),
            ("1.0.0.10.in-addr.arpa", PTR, 3, false),
            ("1.0.0.d.f.ip6.arpa", PTR, 3, false),
            ("example", 252, 5, false),
        ] {
            let question = question(name, kind);
            let header = [0, 7, 0x81, 0x80 | code, 0, 1, 0, has_record.into(), 0, 0, 0, 0];
            let records = if has_record { record(kind, &DATA) } else { Vec::new() };
            assert_eq!(ask(&path, &question).await, [&header, &question[12..], &records].concat(), "{name}");
        }
    })
    .await;
}

#[tokio::test]
async fn a_long_answer_is_truncated_and_comes_whole_by_tcp() {
    in_time(async {
        let (pair, question) = (pair().await, question("long.example", TXT));
        let path = pair.path();
        assert_eq!(ask(&path, &question).await[2..8], [0x83, 0x80, 0, 1, 0, 0]);
        let mut stream = path.tcp_connect(RESOLVER).await.unwrap();
        stream.write_all(&framed(&question).repeat(2)).await.unwrap();
        for _ in 0..2 {
            let mut answer = vec![0; stream.read_u16().await.unwrap().into()];
            stream.read_exact(&mut answer).await.unwrap();
            assert!(answer[question.len()..] == record(TXT, &[5; 3000]));
        }
    })
    .await;
}
