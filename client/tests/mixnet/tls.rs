//! A gateway behind a proxy that speaks TLS.

use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use futures::{FutureExt, StreamExt};
use mixnet_rig::{TestMixnet, quiet};
use nym_client_core::{Floors, NodeStake, Stakes};
use nym_net::Route;
use nym_sdk::mixnet::MixnetMessageSender;
use nym_sdk::{ClientCoreError, Error};
use nym_topology::Topology;
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::{HandshakeKind, ServerConfig};

/// The folder with the proxy's key and certificate.
const FOLDER: &str = "NYM_TEST_CERTIFICATES";

/// Whom a process trusts is said by its environment, so the test starts itself once more.
#[tokio::test]
async fn a_client_that_wants_tls_takes_nothing_less() {
    if let Some(folder) = std::env::var_os(FOLDER) {
        return with_certificate(folder.as_ref()).await;
    }
    let folder = tempfile::tempdir().unwrap();
    let request = "req -x509 -newkey ed25519 -nodes -keyout key.pem -out certificate.pem -subj /CN=localhost \
                   -addext subjectAltName=DNS:localhost,DNS:gateway.invalid,IP:127.0.0.2,IP:::1 -addext basicConstraints=critical,CA:FALSE";
    let made = Command::new("openssl").args(request.split(' ')).current_dir(&folder).output().expect("install openssl");
    assert!(made.status.success(), "{made:?}");
    let mut again = Command::new(std::env::current_exe().unwrap());
    again.arg("tls::").env(FOLDER, folder.path()).env("SSL_CERT_FILE", folder.path().join("certificate.pem"));
    let said = String::from_utf8(again.output().unwrap().stdout).unwrap();
    assert!(said.contains("ok. 1 passed"), "{said}");
}

async fn with_certificate(folder: &Path) {
    let mut network = TestMixnet::start(1).await;
    let error = network.connect(quiet().force_tls(true)).await.unwrap_err();
    assert!(matches!(error, Error::ClientCoreError(ClientCoreError::NoWssGateways)), "{error}");

    let port = proxy(folder, &network, "127.0.0.1").await;
    a_signed_port_is_the_only_one(&network, port).await;
    a_gateway_needs_no_name(&network, folder).await;
    let mut connect_to = async |hostname: &str| {
        let entry = network.directory.listed[3].basic.entry.as_mut().unwrap();
        (entry.hostname, entry.wss_port) = (Some(hostname.to_owned()), Some(port));
        network.directory.publish();
        network.connect(quiet().force_tls(true)).await
    };
    let error = connect_to("127.0.0.1").await.unwrap_err();
    assert!(error.to_string().contains("certificate"), "{error}");
    let mut client = connect_to("localhost").await.unwrap();
    client.send_plain_message(*client.nym_address(), "inside").await.unwrap();
    assert_eq!(client.next().await.unwrap().message, b"inside");

    // The gateway's HTTP routes are behind the same proxy, which drops a connection that resumes a session.
    let http = Route::direct().http().no_proxy().pool_max_idle_per_host(0).build().unwrap();
    for _ in 0..2 {
        let response = http.get(format!("https://localhost:{port}/api/v1/topology/proof")).send().await.unwrap();
        assert_eq!(response.status(), 404, "this network has no chain");
    }

    // Only `SSL_CERT_FILE` has the proxy's certificate.
    nym_sdk::mixnet::use_bundled_tls_roots();
    let error = connect_to("localhost").await.unwrap_err();
    assert!(error.to_string().contains("UnknownIssuer"), "{error}");
}

/// With default settings.
async fn a_signed_port_is_the_only_one(network: &TestMixnet, port: u16) {
    let listed = network.connect(quiet()).await.unwrap().network_nodes().unwrap();
    let plain = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let signed = |hostname: &str| {
        let mut nodes = (*listed).clone();
        let entry = nodes.nodes[3].entry.as_mut().unwrap();
        (entry.hostname, entry.wss_port) = (Some(hostname.to_owned()), Some(port));
        entry.ws_port = plain.local_addr().unwrap().port();
        sign(&mut nodes);
        quiet().follow_topology(tokio::sync::watch::channel(Some(Arc::new(nodes))).1)
    };
    network.connect(signed("localhost")).await.unwrap();
    for name in ["gateway.invalid", "127.0.0.2"] {
        network.connect(signed(name).no_hostname(true)).await.unwrap();
    }
    let error = network.connect(signed("127.0.0.1")).await.unwrap_err();
    assert!(error.to_string().contains("certificate"), "{error}");
    assert!(plain.accept().now_or_never().is_none());
}

/// The certificate is not for 127.0.0.1, and only there is the plain port open.
async fn a_gateway_needs_no_name(network: &TestMixnet, folder: &Path) {
    let listed = network.connect(quiet()).await.unwrap().network_nodes().unwrap();
    for (address, is_signed, is_forced, connects) in [
        ("127.0.0.2", true, false, true),
        ("::1", true, false, true),
        ("::1", false, true, true),
        ("127.0.0.2", false, false, true),
        ("127.0.0.1", false, false, true),
        ("127.0.0.1", true, false, false),
        ("127.0.0.1", false, true, false),
    ] {
        let mut nodes = (*listed).clone();
        nodes.nodes[3].entry.as_mut().unwrap().wss_port = Some(proxy(folder, network, address).await);
        nodes.nodes[3].ip_addresses = vec![address.parse().unwrap()];
        if is_signed {
            // A client goes on to the next address.
            nodes.nodes[3].ip_addresses.insert(0, [127, 0, 0, 3].into());
            sign(&mut nodes);
        }
        let nodes = tokio::sync::watch::channel(Some(Arc::new(nodes))).1;
        let error = network.connect(quiet().force_tls(is_forced).follow_topology(nodes)).await.err();
        let case = format!("{address}, signed {is_signed}, forced {is_forced}: {error:?}");
        assert_eq!(error.map(|error| error.to_string().contains("certificate")), (!connects).then_some(true), "{case}");
    }
}

fn sign(nodes: &mut Topology) {
    let stake = NodeStake { amount: 1, counts_in_layer: true, counts_as_entry: true, counts_as_exit: true };
    nodes.stakes =
        Arc::new(Stakes::committed(Floors::default(), nodes.nodes.iter().map(|node| (node.identity, stake))));
}

/// Returns its port.
async fn proxy(folder: &Path, network: &TestMixnet, address: &str) -> u16 {
    let gateway = network.directory.nodes[3].entry.as_ref().unwrap().ws_port;
    let certificate = CertificateDer::from_pem_file(folder.join("certificate.pem")).unwrap();
    let key = PrivateKeyDer::from_pem_file(folder.join("key.pem")).unwrap();
    let config = ServerConfig::builder().with_no_client_auth().with_single_cert(vec![certificate], key).unwrap();
    let (acceptor, listener) = (TlsAcceptor::from(Arc::new(config)), TcpListener::bind((address, 0)).await.unwrap());
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        loop {
            if let Ok(mut outside) = acceptor.accept(listener.accept().await.unwrap().0).await
                && outside.get_ref().1.handshake_kind() != Some(HandshakeKind::Resumed)
            {
                let mut inside = TcpStream::connect(("127.0.0.1", gateway)).await.unwrap();
                tokio::spawn(async move { tokio::io::copy_bidirectional(&mut outside, &mut inside).await });
            }
        }
    });
    port
}
