//! `smolmix`, the examples and a published client, on real nodes with routers inside.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::{SinkExt, StreamExt};
use mixnet_rig::directory::Directory;
use mixnet_rig::{TestMixnet, quiet};
use nym_exits::{Counters, Exit, Policy};
use nym_node::{Config, Mode, Node, NodeKeys};
use nym_sdk::ip_packet_client::discovery::{create_nym_api_client, get_best_ipr};
use nym_sdk::mixnet::{ApiUrl, NodeIdentity};
use nym_sdk::{ClientCoreError, Error};
use smolmix::{Patience, Recipient, SmolmixError, Tunnel, TunnelBuilder};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::process::Command;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};

use crate::direct::{LOOPBACK, PATIENT};
use crate::servers::{self, V4, assert_echoes, echo, endless, loopbacks};
use crate::{counting, soon, until};

/// The place of the clients' gateway among the nodes. Those after it have routers.
const GATEWAY: usize = 3;

async fn network(routers: usize) -> (TestMixnet, Vec<Counters>) {
    let (mut directory, mut nodes) = (Directory::start().await, Vec::new());
    let exits: Vec<_> = (0..routers).map(|_| Exit::ip_packet_router(Policy::new(LOOPBACK.parse().unwrap()))).collect();
    let gateway = Config {
        encrypts_links: false,
        nym_apis: vec![directory.url.parse().unwrap()],
        ..Config::local(Mode::EntryGateway)
    };
    let with_routers = exits.iter().map(|exit| Config { exits: vec![exit.clone()], ..gateway.clone() });
    for config in [Mode::Mixnode; 3].into_iter().chain([Mode::EntryGateway]).map(Config::local).chain(with_routers) {
        nodes.push(Node::start(config, NodeKeys::generate(&mut rand::rngs::OsRng)).await.unwrap());
    }
    directory.describe(&nodes.iter().map(Node::http_address).collect::<Vec<_>>()).await;
    (TestMixnet { nodes, directory }, exits.into_iter().map(|exit| exit.counters).collect())
}

async fn builder(network: &TestMixnet) -> TunnelBuilder {
    let gateway = NodeIdentity::from_bytes(&network.nodes[GATEWAY].identity()).unwrap().to_string();
    Tunnel::builder().client(network.connect(quiet().request_gateway(gateway)).await.unwrap()).patience(PATIENT)
}

async fn listed_router(network: &TestMixnet) -> Recipient {
    get_best_ipr(create_nym_api_client(vec![ApiUrl { url: network.directory.url.clone(), front_hosts: None }]).unwrap())
        .await
        .unwrap()
}

#[tokio::test]
async fn a_tunnel_finds_its_router_and_delivers_what_was_written_before_its_end() {
    let (network, counters) = network(1).await;
    let tunnel = tokio::spawn(builder(&network).await.build()).await.unwrap().unwrap();
    for at in loopbacks() {
        assert_echoes(tunnel.tcp_connect(servers::tcp(at, echo).await).await.unwrap(), 70_000).await;
    }
    let (server, socket) = (TcpListener::bind(V4).await.unwrap(), tunnel.udp_socket().await.unwrap());
    tunnel.tcp_connect(server.local_addr().unwrap()).await.unwrap().write_all(&counting(5000)).await.unwrap();
    tunnel.clone().shutdown().await;
    let mut last = Vec::new();
    soon(server.accept().await.unwrap().0.read_to_end(&mut last)).await.unwrap();
    assert!(last == counting(5000));

    until(|| counters[0].get("clients") == 0).await;
    assert!(socket.recv_from(&mut []).await.unwrap_err().to_string().contains("shut down"));
    assert!(matches!(tunnel.udp_socket().await, Err(SmolmixError::Io(_))));
    tunnel.shutdown().await;
}

#[tokio::test]
async fn a_router_that_dies_fails_the_download_and_the_next_request_takes_another() {
    let (mut network, counters) = network(2).await;
    let tunnel = builder(&network).await.patience(Patience::default()).build().await.unwrap();
    let mut download = tunnel.tcp_connect(servers::tcp(V4, endless).await).await.unwrap();
    download.read_exact(&mut [0; 10_000]).await.unwrap();
    let used = counters.iter().position(|counters| counters.get("connections") == 1).unwrap();
    drop(network.nodes.remove(GATEWAY + 1 + used));

    let error = soon(download.read_to_end(&mut Vec::new())).await.unwrap_err();
    assert_eq!(error.to_string(), ClientCoreError::IprSilent.to_string());
    assert_echoes(tunnel.tcp_connect(servers::tcp(V4, echo).await).await.unwrap(), 1000).await;
    assert_eq!(counters[1 - used].get("clients"), 1);
    drop(tunnel);
    until(|| counters[1 - used].get("clients") == 0).await;
}

#[tokio::test]
async fn who_gets_no_tunnel_is_told_why() {
    let (network, _) = network(0).await;
    assert!(matches!(builder(&network).await.build().await, Err(SmolmixError::NymSdk(Error::NoGatewayAvailable))));
    let nobody = *network.connect(quiet()).await.unwrap().nym_address();
    let hasty = builder(&network).await.patience(Patience { connect: Duration::from_millis(50), ..PATIENT });
    assert!(matches!(
        hasty.ipr_address(nobody).build().await,
        Err(SmolmixError::NymSdk(Error::IPRConnectResponseTimeout))
    ));
}

/// `cargo test --workspace` builds them.
#[tokio::test]
async fn the_examples_run() {
    let (folder, (network, _)) = (tempfile::tempdir().unwrap(), network(1).await);
    let tls = certify(folder.path()).await;
    let (also, dns, router) = (tls.clone(), servers::dns().await, listed_router(&network).await);
    let https = servers::tcp(V4, move |stream| pages(tls.clone(), stream)).await.port();
    let wss = servers::tcp(V4, move |stream| websocket(also.clone(), stream)).await.port();
    let runs = [
        ("ipr_tunnel", String::new(), "answers with a packet of 73 bytes"),
        ("udp", format!("--ipr {router} six.test"), "six.test is at [::1]"),
        ("tcp", format!("https://web.test:{https}/5"), "\r\n\r\nxxxxx"),
        ("tcp_download", format!("https://web.test:{https}/"), "100000 bytes in"),
        ("websocket", format!("wss://web.test:{wss}/"), "The server says: hello from nowhere"),
    ];
    let examples = std::env::current_exe().unwrap().parent().unwrap().with_file_name("examples");
    // Each sends cover traffic, so one at a time.
    for (name, arguments, expected) in runs {
        let mut example = Command::new(examples.join(name));
        example.args(format!("--dns {dns} {arguments}").split_whitespace()).envs(network.variables());
        let said = output(example.env("SSL_CERT_FILE", folder.path().join("certificate.pem"))).await;
        assert!(said.contains(expected), "{name}: {said}");
    }
}

#[tokio::test]
#[ignore = "needs packages from npm: scripts/mixnet-client"]
async fn a_published_client_resolves_a_name_and_fetches_a_page() {
    let (network, _) = network(1).await;
    let program = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/mixnet-client/exit.mjs");
    output(
        Command::new("node").arg(program).arg(&network.directory.url).arg(listed_router(&network).await.to_string()),
    )
    .await;
}

async fn output(command: &mut Command) -> String {
    let output = soon(command.kill_on_drop(true).output()).await.unwrap_or_else(|error| panic!("{command:?}: {error}"));
    assert!(output.status.success(), "{:?}: {output:?}", command.as_std().get_program());
    String::from_utf8(output.stdout).unwrap()
}

async fn certify(folder: &Path) -> TlsAcceptor {
    let request = "req -x509 -newkey ed25519 -nodes -keyout key.pem -out certificate.pem -subj /CN=web.test \
                   -addext subjectAltName=DNS:web.test -addext basicConstraints=critical,CA:FALSE";
    output(Command::new("openssl").args(request.split(' ')).current_dir(folder)).await;
    let certificate = CertificateDer::from_pem_file(folder.join("certificate.pem")).unwrap();
    let key = PrivateKeyDer::from_pem_file(folder.join("key.pem")).unwrap();
    Arc::new(ServerConfig::builder().with_no_client_auth().with_single_cert(vec![certificate], key).unwrap()).into()
}

/// `/N` has N bytes.
async fn pages(tls: TlsAcceptor, stream: TcpStream) -> anyhow::Result<()> {
    let mut stream = BufReader::new(tls.accept(stream).await?);
    loop {
        let mut head = String::new();
        while stream.read_line(&mut head).await? > 2 {}
        let len = head.split(['/', ' ']).nth(2).unwrap_or_default().parse()?;
        stream
            .write_all(format!("HTTP/1.1 200 OK\r\nContent-Length: {len}\r\n\r\n{}", "x".repeat(len)).as_bytes())
            .await?;
        stream.flush().await?;
        if head.contains("Connection: close") {
            return Ok(stream.shutdown().await?);
        }
    }
}

async fn websocket(tls: TlsAcceptor, stream: TcpStream) -> anyhow::Result<()> {
    let mut socket = tokio_tungstenite::accept_async(tls.accept(stream).await?).await?;
    while let Some(message) = socket.next().await {
        socket.send(message?).await?;
    }
    Ok(())
}
