//! Gateways of the VPN. What needs signers is in `localnet/tests/gateways.rs`.

mod authenticator;
mod hostile;
mod payments;
mod registry;

use std::net::SocketAddr;
use std::sync::LazyLock;
use std::time::Duration;

use mixnet_rig::directory::ask;
use mixnet_rig::vpn::{Gateway, Gateways, Mint, gateway, paid_gateway};
use nym_ecash::TicketType;
use nym_node_requests::{LewesDetails, ServiceProvider, Signed, Wireguard, WireguardStats};
use nym_vpn_requests::{Error, Refusal, metadata};
use nym_wireguard::{Hop, Path, Settings, Side};
use test_support::process::Signal;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use crate::process::Process;

const ENTRY: TicketType = TicketType::V1WireguardEntry;
const EXIT: TicketType = TicketType::V1WireguardExit;
/// Megabytes for a ticket.
const WORTH: u64 = 500;
/// For a whole test.
const PATIENCE: Duration = Duration::from_secs(120);

static MINT: LazyLock<Mint> = LazyLock::new(Mint::default);

#[tokio::test]
async fn bytes_pass_unpublished_through_two_gateways_that_serve_for_nothing_until_they_demand_tickets() {
    in_time(async {
        let mut configs = vec![gateway("CH"), gateway("DE")];
        configs[1].about.access_token = Some(nym_files::Secret::new("zebra"));
        let mut gateways = Gateways::start(configs).await;
        let (entry, exit) = (gateways.described[0].entry_peer(), gateways.described[1].exit_peer());
        let mut outer = entry.connect().await.unwrap();
        let mut inner = outer.nested(exit.gateway.control, &exit.gateway.keys(), &exit.secret).await.unwrap();
        let at_exit = inner.begin(exit.psk).await.unwrap().unwrap();
        let at_entry = outer.begin(entry.psk).await.unwrap().unwrap();
        let path = path(entry.hop(at_entry), exit.hop(at_exit));
        let ends = [0, 1].map(|index| gateways.configs[index].http_address);
        let public = async || [public_figures(ends[0]).await, public_figures(ends[1]).await];
        let live = format!("http://{}/api/v1/metrics/wireguard-stats", ends[1]);
        let bytes_sent = async |token: &str| {
            let answer = reqwest::Client::new().get(&live).bearer_auth(token).send().await.unwrap();
            answer.json::<WireguardStats>().await.unwrap().bytes_tx
        };
        let today = || nym_node::unix_time() / 86_400;
        let first_day = today();
        let before = public().await;
        download(&path, 200_000).await;
        while bytes_sent("zebra").await < 200_000 {
            pause().await;
        }
        assert_eq!(bytes_sent("horse").await, 0);
        let after = public().await;
        assert!(after == before || today() != first_day, "a download shows: {before:?} became {after:?}");
        drop(path);

        gateways.stop(0).await;
        gateways.configs[0].tickets = Some(MINT.tickets());
        gateways.configs[0].vpn.as_mut().unwrap().is_free = false;
        gateways.restart(0).await;
        assert_eq!(entry.balance().await, 0);
    })
    .await;
}

/// The answers of all routes with figures, as anybody gets them.
async fn public_figures(node: SocketAddr) -> Vec<(String, String)> {
    let document: serde_json::Value = ask(node, "openapi.json").await;
    let routes = document["paths"].as_object().unwrap().keys();
    let mut answers = Vec::new();
    for route in routes.filter(|route| route.contains("/metrics/") || route.ends_with("/load")) {
        let answer = reqwest::get(format!("http://{node}{route}")).await.unwrap();
        answers.push((route.clone(), answer.text().await.unwrap()));
    }
    assert!(answers.len() >= 7, "{answers:?}");
    answers
}

#[tokio::test]
async fn the_program_keeps_its_peers_through_a_kill_a_wrong_clock_and_a_full_disk() {
    in_time(async {
        let folder = tempfile::tempdir().unwrap();
        let settings = "host.location = 'PL'\n[wireguard]\nenabled = true\nfree = true\noperator = 'zebra'";
        nym_files::write_private(&folder.path().join("config/config.toml"), settings.as_bytes()).unwrap();
        nym_node::NodeKeys::load_or_create(&folder.path().join("data"), &mut rand::rngs::OsRng).unwrap();
        let mut node = Process::start_as(folder.path(), "entry-gateway").await;
        let (http, gateway) = (node.http_address, Gateway::at(node.http_address).await);
        let vpn = &gateway.vpn;
        assert_eq!((vpn.location.as_deref(), vpn.operator.as_deref(), vpn.is_exit), (Some("PL"), Some("zebra"), false));
        assert_eq!(ask::<Wireguard>(http, "gateway/client-interfaces/wireguard").await.tunnel_port, 21822);
        assert_eq!(ask::<ServiceProvider>(http, "authenticator").await.address, vpn.authenticator);
        let lewes: Signed<LewesDetails> = ask(http, "lewes-protocol").await;
        assert!(lewes.is_signed_by(&gateway.identity[..].try_into().unwrap()) && lewes.data.control_port == 21264);

        let peer = gateway.entry_peer();
        let registered = peer.register().await.unwrap().unwrap();
        for years in [1, -1] {
            node.restart_with_clock(Signal::SIGKILL, years * 365 * 86_400).await;
            // Without a new registration.
            let path = path(peer.hop(registered), peer.hop(registered));
            assert!(available::<nym_wireguard::Entry>(&path).await > 0);
            assert_eq!(peer.register().await.unwrap(), Some(registered));
        }

        node.set_disk_full(true).await;
        assert!(matches!(refusal(gateway.entry_peer().register().await), Refusal::Later(_)));
        assert_eq!(node.metric("nym_node_wireguard_dropped{reason=\"not_stored\"}").await, 1);
    })
    .await;
}

/// Two gateways that demand tickets.
async fn paid(ticket_bytes: Option<u64>) -> Gateways {
    Gateways::start(["CH", "DE"].map(|country| paid_gateway(country, MINT.tickets(), ticket_bytes)).into()).await
}

fn path(entry: Hop, exit: Hop) -> Path {
    Path::start(entry, exit, Settings { patience: PATIENCE, ..Settings::default() }).unwrap()
}

async fn download(path: &Path, length: usize) {
    let (server, sent) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), vec![7; length]);
    path.up().await.unwrap();
    let (mut stream, mut got) = (path.tcp_connect(server.local_addr().unwrap()).await.unwrap(), Vec::new());
    tokio::try_join!(async { server.accept().await?.0.write_all(&sent).await }, stream.read_to_end(&mut got)).unwrap();
    assert!(got == sent);
}

async fn available<S: Side>(path: &Path) -> u64 {
    metadata::available(path.metadata::<S>().connect().await.unwrap()).await.unwrap()
}

#[track_caller]
fn refusal<T>(answer: Result<T, Error>) -> Refusal {
    match answer.err() {
        Some(Error::Refused(refusal)) => refusal,
        other => panic!("no refusal: {other:?}"),
    }
}

/// Ends a test before WireGuard's next handshake could revive a tunnel that is stuck.
#[track_caller]
fn in_time(test: impl Future<Output = ()>) -> impl Future<Output = ()> {
    test_support::within(PATIENCE, "the test's end", test)
}

/// Between two looks.
async fn pause() {
    tokio::time::sleep(Duration::from_millis(50)).await;
}
