//! The relay of a gateway, between clients and servers on loopback.

use std::net::{Ipv4Addr, SocketAddr};

use futures::{FutureExt as _, SinkExt as _, StreamExt as _};
use mixnet_rig::directory;
use nym_admission::MAX_TUNNELS_PER_SERVER;
use nym_net::{MAX_RELAY_MESSAGE, RELAY_HEADER, RELAY_PATH, RelayOptions};
use nym_network::{ApiUrl, ListedGateway, Network, NymNetworkDetails};
use nym_node::{Config, Mode, Node, NodeKeys};
use nym_node_requests::{Announcement, Signed};
use nym_topology::Entries;
use rand::rngs::OsRng;
use test_support::{eventually, in_time};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio_tungstenite::tungstenite::client::IntoClientRequest as _;
use tokio_tungstenite::tungstenite::{Error, Message};
use tokio_tungstenite::{WebSocketStream, accept_async, client_async};
use url::Host;

type Socket = WebSocketStream<TcpStream>;

struct Gateway {
    node: Node,
    address: SocketAddr,
}

impl Gateway {
    async fn start(network: NymNetworkDetails) -> Self {
        Self::announcing(Ipv4Addr::LOCALHOST, network).await
    }

    async fn announcing(ip: Ipv4Addr, network: NymNetworkDetails) -> Self {
        let config =
            Config { public_ips: vec![ip.into()], network: Some(network), ..Config::local(Mode::EntryGateway) };
        let node = Node::start(config, NodeKeys::generate(&mut OsRng)).await.unwrap();
        let announcement: Signed<Announcement> = directory::ask(node.http_address(), "announcement").await;
        Self { node, address: (Ipv4Addr::LOCALHOST, announcement.data.websockets.ws_port).into() }
    }

    /// A tunnel, or the status of the refusal.
    async fn open(&self, to: impl std::fmt::Display, header: Option<(&'static str, &str)>) -> Result<Socket, u16> {
        let mut request = format!("ws://{}{RELAY_PATH}?to={to}", self.address).into_client_request().unwrap();
        if let Some((name, value)) = header {
            request.headers_mut().insert(name, value.parse().unwrap());
        }
        let (opened, headers) = match client_async(request, TcpStream::connect(self.address).await.unwrap()).await {
            Ok((socket, response)) => (Ok(socket), response.headers().clone()),
            Err(Error::Http(response)) => (Err(response.status().as_u16()), response.headers().clone()),
            Err(error) => panic!("{error}"),
        };
        assert_eq!(headers[RELAY_HEADER], "1");
        opened
    }
}

/// A test network with these servers. Nobody contacts the gateway that it lists.
fn network(servers: &[SocketAddr]) -> NymNetworkDetails {
    let urls: Vec<_> = servers.iter().map(|server| format!("http://{server}/")).collect();
    let nym_apis = urls.iter().map(|url| ApiUrl::plain(url.parse().unwrap())).collect();
    let details = Network::local(&urls[0], &urls[0]).unwrap().details;
    details.with_nym_api_urls(nym_apis).with_gateways(&[listed([0; 32], servers[0])])
}

fn listed(identity: [u8; 32], address: SocketAddr) -> ListedGateway {
    ListedGateway::new(identity, Host::Ipv4(Ipv4Addr::LOCALHOST), address.port(), false)
}

async fn listen() -> (TcpListener, SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    (listener, address)
}

/// A port that refuses connections, and that no other test can take.
fn closed_port() -> (TcpSocket, SocketAddr) {
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
    let address = socket.local_addr().unwrap();
    (socket, address)
}

#[tokio::test]
async fn what_one_side_sends_before_it_closes_is_delivered() {
    let ((server, address), bytes) = (listen().await, vec![7_u8; 40 * MAX_RELAY_MESSAGE]);
    let gateway = Gateway::start(network(&[address])).await;

    let mut client = gateway.open(address, None).await.unwrap();
    let send = async { server.accept().await.unwrap().0.write_all(&bytes).await.unwrap() };
    let receive = async {
        let mut received = Vec::new();
        while let Some(Ok(Message::Binary(part))) = client.next().await {
            assert!(part.len() <= MAX_RELAY_MESSAGE);
            received.extend_from_slice(&part);
        }
        received
    };
    assert!(in_time(futures::future::join(send, receive)).await.1 == bytes);

    let (mut client, mut received) = (gateway.open(address, None).await.unwrap(), Vec::new());
    let send = async {
        for part in bytes.chunks(MAX_RELAY_MESSAGE) {
            client.send(Message::binary(part.to_vec())).await.unwrap();
        }
        drop(client);
    };
    let receive = async { server.accept().await.unwrap().0.read_to_end(&mut received).await.unwrap() };
    in_time(futures::future::join(send, receive)).await;
    assert!(received == bytes);
}

#[tokio::test]
async fn a_refused_tunnel_reaches_no_server() {
    let ((server, address), (other, unlisted), (_port, down)) = (listen().await, listen().await, closed_port());
    let gateway = Gateway::start(network(&[address, down])).await;
    assert_eq!(gateway.open("nowhere", None).await.err(), Some(400));
    assert_eq!(gateway.open(unlisted, None).await.err(), Some(403));
    assert_eq!(gateway.open(address, Some(("origin", "https://site.example"))).await.err(), Some(403));
    assert_eq!(gateway.open(down, None).await.err(), Some(502));
    let public = Gateway::announcing([203, 0, 113, 7].into(), network(&[address]).with_gateways(&[])).await;
    assert_eq!(public.open(address, None).await.err(), Some(403), "loopback, outside a test network");

    let client_network = network(&[address]).with_gateways(&[listed(gateway.node.identity(), gateway.address)]);
    let http = Entries::default().route(&client_network, RelayOptions::default()).http().build().unwrap();
    let error = nyxd_client::innermost(&http.get(format!("http://{unlisted}/")).send().await.unwrap_err());
    assert!(error.contains("not one of the network's servers"), "{error}");
    assert!(server.accept().now_or_never().is_none() && other.accept().now_or_never().is_none());
}

#[tokio::test]
async fn a_gateway_that_is_down_or_too_old_is_passed_over() {
    let ((server, address), (old, old_address), (_port, down)) = (listen().await, listen().await, closed_port());
    tokio::spawn(axum::serve(server, axum::Router::new().fallback(async || "answer")).into_future());
    let old = tokio::spawn(async move { accept_async(old.accept().await.unwrap().0).await.is_ok() });
    let gateway = Gateway::start(network(&[address])).await;
    let network = network(&[address]).with_gateways(&[listed(gateway.node.identity(), gateway.address)]);
    let relay = Entries::default().route(&network, RelayOptions::default());
    relay.set_entry(&[listed([1; 32], down), listed([2; 32], old_address)]);

    let http = relay.http().build().unwrap();
    assert_eq!(http.get(format!("http://{address}/")).send().await.unwrap().text().await.unwrap(), "answer");
    assert!(in_time(old).await.unwrap());
    assert_eq!(relay.gateway(), Some(listed(gateway.node.identity(), gateway.address)));
}

#[tokio::test]
async fn an_address_that_holds_all_tunnels_to_a_server_loses_its_oldest_to_another() {
    let ((server, first), (_other, second)) = (listen().await, listen().await);
    let gateway = Gateway::start(network(&[first, second])).await;
    let [greedy, modest] = ["203.0.113.1", "203.0.113.2"].map(|address| Some(("x-forwarded-for", address)));
    let mut held = Vec::new();
    for _ in 0..MAX_TUNNELS_PER_SERVER {
        held.push((gateway.open(first, greedy).await.unwrap(), server.accept().await.unwrap().0));
    }
    assert_eq!(gateway.open(first, greedy).await.err(), Some(429));
    assert!(gateway.open(second, greedy).await.is_ok());

    let _modest = gateway.open(first, modest).await.unwrap();
    assert_eq!(in_time(held[0].1.read(&mut [0])).await.unwrap(), 0);
    assert_eq!(gateway.open(first, greedy).await.err(), Some(429));
    held.pop();
    eventually("a free place", async || gateway.open(first, greedy).await.is_ok()).await;
}

/// `deploy/check` tests that nginx counts these ports apart.
#[tokio::test]
async fn tunnels_come_from_ports_61000_and_above_also_when_many_of_those_are_taken() {
    let (server, address) = listen().await;
    let gateway = Gateway::start(network(&[address])).await;
    let mut listeners = Vec::new();
    for port in 61000..61500 {
        listeners.push(TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await);
    }
    for _ in 0..100 {
        let _client = gateway.open(address, None).await.unwrap();
        let port = server.accept().await.unwrap().1.port();
        assert!(port >= 61000, "{port}");
    }
}
