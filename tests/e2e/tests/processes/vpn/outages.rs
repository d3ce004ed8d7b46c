//! Clients buy into one store and pay from it, while gateways hang, go mute and lie. The programs and their timeouts are the real ones.
//!
//! `NYM_SEED` chooses who meets which fault, and at which request.

use std::process::Stdio;
use std::time::Duration;

use futures::future::join_all;
use localnet::{Account, Localnet, free_port};
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use rand::{Rng as _, SeedableRng as _};
use test_support::eventually_within;
use tokio::process::Command;

use super::begin;
use super::person::{server, soon};
use super::wire::{Fault, Wire, client_ports};

const FAULTS: [Fault; 4] = [Fault::Hang, Fault::Mute, Fault::Unreachable, Fault::Garbage];
const STORE: &str = "shared.db";
/// A purchase makes about thirty requests.
const LATEST_FAULT: usize = 20;

fn command(network: &Localnet, wire: &Wire, program: &str, line: &str) -> Command {
    let mut command = Command::from(localnet::command(program).unwrap());
    command.arg("-c").arg(network.env_file()).args(line.split(' ')).current_dir(network.path("")).kill_on_drop(true);
    command.env("HOME", network.path("")).env("http_proxy", &wire.url).env_remove("no_proxy").env_remove("NO_PROXY");
    command
}

/// One command must be enough, and must pay once.
async fn buy(network: &Localnet, wire: &Wire, buyer: &Account, number: usize) {
    let run = async |line: String| {
        let mut command = command(network, wire, "nym-cli", &line);
        let output = soon(command.env("MNEMONIC", buyer.mnemonic.to_string()).output()).await.unwrap();
        assert!(output.status.success(), "{line}, with {:?}: {output:?}", wire.books.lock().fault);
    };
    let price = network.quorum_of(buyer).ecash.default_deposit().await.unwrap().amount.u128();
    let balance = async || network.queries().balance(&buyer.address, "unym").await.unwrap().amount.u128();
    let before = balance().await;
    let secret = bs58::encode([u8::try_from(number).unwrap(); 32]).into_string();
    run(format!("ecash issue-ticket-book --now --output-file book-{number} --bs58-encoded-client-secret {secret}"))
        .await;
    assert_eq!((before - balance().await) / price, 1);
    run(format!("ecash import-ticket-book --credential-path book-{number} --credentials-store {STORE}")).await;
}

/// Starts a client, and sends one request through it.
async fn send(network: &Localnet, wire: &Wire, gateway: &str, echo: u16) {
    let port = free_port().unwrap();
    let line = format!("socks5 run --port {port} --no-cover --credentials-store {STORE} --gateway {gateway}");
    let mut client = command(network, wire, "nym-client", &line).stdout(Stdio::null()).spawn().unwrap();
    eventually_within(Duration::from_secs(300), "the client's port", async || {
        assert_eq!(client.try_wait().unwrap(), None, "the client has ended, with {:?}", wire.books.lock().fault);
        tokio::net::TcpStream::connect(("127.0.0.1", port)).await.is_ok()
    })
    .await;
    let mut curl = Command::new("curl");
    curl.args(["-qsS", "--noproxy", "", "--proxy", &format!("socks5h://127.0.0.1:{port}")]);
    let output = soon(curl.arg(format!("http://localhost:{echo}/from-{port}")).output()).await.unwrap();
    assert!(output.stdout.starts_with(format!("GET /from-{port} ").as_bytes()), "{output:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn clients_of_one_store_buy_and_pay_while_gateways_fail() {
    let mut rng = StdRng::seed_from_u64(std::env::var("NYM_SEED").map_or(1, |seed| seed.parse().unwrap()));
    let ((mut network, _), echo) = (begin(None).await, server().await);
    network.list_gateways().unwrap();
    let mut draw = |latest: usize| {
        let mut faults = FAULTS.map(|fault| Some((fault, rng.gen_range(0..=latest))));
        faults.shuffle(&mut rng);
        faults
    };
    // Each fault meets one purchase on its way, and one client's start at once.
    let buyers = join_all(draw(LATEST_FAULT).map(Wire::start)).await;
    let clients = join_all(draw(0).into_iter().chain([None; 4]).map(Wire::start)).await;

    let accounts = network.accounts.users.iter().chain(&network.accounts.providers);
    let purchases: Vec<_> = buyers
        .iter()
        .zip(accounts)
        .zip(1..)
        .map(|((wire, buyer), number)| buy(&network, wire, buyer, number))
        .collect();
    assert_eq!(join_all(purchases).await.len(), buyers.len());
    // Clients that pay one gateway at one time compete for the same reservation.
    let listed = network.details().unwrap().gateways();
    let gateway = bs58::encode(listed.choose(&mut rng).unwrap().identity).into_string();
    join_all(clients.iter().map(|wire| send(&network, wire, &gateway, echo))).await;

    let gateways = client_ports(&network).await;
    for books in buyers.iter().chain(&clients).map(|wire| wire.books.lock()) {
        assert!(books.contacts.is_subset(&gateways), "only gateways are contacted: {:?}", books.contacts);
        assert_eq!(books.disturbed > 0, books.fault.is_some(), "{:?} has met nothing", books.fault);
    }
    for books in clients.iter().map(|wire| wire.books.lock()) {
        assert_eq!((books.accepted, books.called_spent), (1, 0), "each client shows a payment of its own");
    }
    soon(network.discard()).await.unwrap();
}
