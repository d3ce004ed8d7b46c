//! A requester whose messages are handed to it, and servers on loopback.

use std::net::SocketAddr;

use nym_exits::requester::Settings;
use nym_exits::{Counters, Direct, DirectClient, Exit, Link, Policy, Service};
use nym_service_providers_common::interface::{Response, ResponseContent};
use nym_service_providers_common::socks5::{
    Connect, Failure, Greeting, Segment, Socks5Request, Socks5RequestContent, Socks5ResponseContent as Answer, Versions,
};
pub use test_support::{in_time as soon, until};
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpSocket, TcpStream};

pub struct Rig {
    pub direct: Direct,
    pub counters: Counters,
}

pub struct Client(pub DirectClient);

impl Rig {
    pub fn start(settings: Settings) -> Self {
        Self::with_policy(settings, loopback())
    }

    pub fn with_policy(settings: Settings, policy: Policy) -> Self {
        let (exit, (link, direct)) = (Exit::new(Service::NetworkRequester(settings), policy), Link::direct());
        let counters = exit.counters.clone();
        tokio::spawn(exit.serve_link(link));
        Self { direct, counters }
    }

    pub fn client(&self) -> Client {
        Client(self.direct.client())
    }

    /// Returns when the requester has read all that was sent before.
    pub async fn catch_up(&self) {
        let client = self.client();
        client.0.send(Greeting(9).into_bytes()).await;
        assert!(matches!(client.answer().await, Answer::Confirmed { number: 9, .. }));
    }

    /// A new client gets an echo.
    pub async fn serves_others(&self) {
        let client = self.client();
        client.open(1, echo()).await;
        client.send(1, data(0, b"still there", true)).await;
        assert_eq!(client.read_to_end().await.unwrap(), b"still there");
    }
}

impl Client {
    pub async fn connect(&self, connection: u64, target: impl ToString, is_extended: bool) {
        let connect = Connect { connection, target: target.to_string(), return_address: None, is_extended };
        self.0.send(Versions::CURRENT.request(Socks5RequestContent::Connect(connect))).await;
    }

    pub async fn open(&self, connection: u64, target: impl ToString) {
        self.connect(connection, target, true).await;
        let answer = self.answer().await;
        assert!(matches!(answer, Answer::Confirmed { number, .. } if number == connection), "{answer:?}");
    }

    pub async fn refusal(&self, target: impl ToString) -> Failure {
        self.connect(rand::random(), target, true).await;
        self.read_to_end().await.unwrap_err()
    }

    pub async fn send(&self, connection: u64, segment: Segment) {
        self.0.send(Versions::CURRENT.request(Socks5RequestContent::Segment(connection, segment))).await;
    }

    pub async fn answer(&self) -> Answer {
        match Response::<Socks5Request>::try_from_bytes(&soon(self.0.receive()).await).unwrap().content {
            ResponseContent::ProviderData(response) => response.content,
            other => panic!("{other:?}"),
        }
    }

    pub async fn read_to_end(&self) -> Result<Vec<u8>, Failure> {
        let mut all = Vec::new();
        loop {
            match self.answer().await {
                Answer::Segment(_, Segment::Data { data, is_last: true, .. }) => return Ok([all, data].concat()),
                Answer::Segment(_, Segment::Data { data, .. }) => all.extend(data),
                Answer::Segment(_, Segment::Window(_)) => {}
                Answer::Segment(_, Segment::Reset { failure, .. }) => return Err(failure),
                other => panic!("{other:?}"),
            }
        }
    }
}

pub fn data(sequence: u64, data: &[u8], is_last: bool) -> Segment {
    Segment::Data { sequence, is_last, data: data.to_vec() }
}

/// Of the local addresses only those of `localhost` are open.
pub fn loopback() -> Policy {
    Policy::new("ExitPolicy accept 127.0.0.1:*\nExitPolicy accept [::1]:*\nExitPolicy accept *:*".parse().unwrap())
}

/// Its port refuses connections until it listens.
pub fn bound() -> (TcpSocket, SocketAddr) {
    let socket = TcpSocket::new_v4().unwrap();
    socket.set_send_buffer_size(64 << 10).unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let address = socket.local_addr().unwrap();
    (socket, address)
}

pub fn server<F: Future<Output = ()> + Send + 'static>(serve: fn(TcpStream) -> F) -> SocketAddr {
    let (socket, address) = bound();
    let listener = socket.listen(1024).unwrap();
    tokio::spawn(async move {
        loop {
            tokio::spawn(serve(listener.accept().await.unwrap().0));
        }
    });
    address
}

pub fn echo() -> SocketAddr {
    server(|mut socket| async move {
        let (mut reader, mut writer) = socket.split();
        let _ = tokio::io::copy(&mut reader, &mut writer).await;
    })
}

pub fn endless() -> SocketAddr {
    server(|mut socket| async move { while socket.write_all(&[7; 1 << 16]).await.is_ok() {} })
}

/// Neither reads nor writes.
pub fn mute() -> SocketAddr {
    server(|socket| async move {
        let _open = socket;
        std::future::pending().await
    })
}
