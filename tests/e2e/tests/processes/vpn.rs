//! The VPN with tickets that a quorum sells. Faults at exact places need no chain: `client/vpn/tests`.

mod buying;
mod outages;
#[path = "../../../../client/vpn/tests/vpnc/person.rs"]
mod person;
mod relay;
mod restored;
mod stakes;
mod wire;

use std::time::{Duration, Instant};

use cosmwasm_std::Coin;
use localnet::{Localnet, Process, Setup, beside};
use nym_ecash::EcashDay;
use nym_ticketbooks::{BUY_NOW, COMMON_TYPE, Store};
use nym_vpnc::{Account, Home, TICKETS};
use person::{Person, download, server, soon, tickets};
use test_support::process::{Signal, signal};

use crate::processes::proxy::{Proxy, TOKEN};

/// The nodes in CH and in JP.
const HOPS: [usize; 2] = [0, 3];
const TICKET: u64 = 1_000_000;
/// Of a ticketbook, in whole NYM.
const PRICE: u128 = 75;

#[tokio::test(flavor = "multi_thread")]
async fn the_price_that_is_shown_is_the_accounts_own() {
    let network = Localnet::deploy(Setup { nodes: Some(0), signers: 1, ..Setup::default() }).await.unwrap();
    let (user, ecash) = (&network.accounts.users[0], network.quorum_of(network.accounts.admin("ecash")).ecash);
    let description = nym_network::Network::read_env_file(&network.env_file()).unwrap();
    let account = Account::open(Home::open(&network.path("vpn")).unwrap(), description).await.unwrap();
    account.set(&user.mnemonic.to_string()).unwrap();
    assert_eq!(account.price().await.unwrap(), 75_000_000);
    ecash.set_reduced_deposit(&user.address, Coin::new(70_000_000_u128, "unym")).await.unwrap();
    network.quorum_of(user).ecash.pay_subsidy(&user.address, Coin::new(500_000_000_u128, "unym")).await.unwrap();
    assert_eq!(account.price().await.unwrap(), 70_000_000);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stranger_buys_tickets_runs_out_of_them_in_a_download_and_outlives_both_gateways() {
    let ((network, person), port) = (begin(Some(TICKET)).await, server().await);
    let coins = async || person.types("account balance").await["amount"].as_str().unwrap().parse::<u128>().unwrap();
    let before = coins().await;
    person.fails("connect --wait", 10, "obtain-ticketbooks").await;
    person.types("account obtain-ticketbooks").await;
    let status = person.connects().await;
    assert_eq!((person.left().await, (before - coins().await) / 1_000_000), ([0, 48], PRICE));

    let mut restarted = Vec::new();
    for node in HOPS.map(|hop| &network.nodes[hop]) {
        restarted.push(restart(node).await);
        person.gets_through(port).await;
    }
    assert_eq!(person.left().await, [0, 48]);

    // The book is used up, and the download needs three tickets.
    let store = Store::open(&person.home.path(TICKETS)).await.unwrap();
    let today = EcashDay::containing(nyxd_client::chain_time(network.queries()).await.unwrap()).unwrap();
    store.reserve(COMMON_TYPE, 48, today).await.unwrap();
    store.close().await;
    person.types("account auto-buy on").await;
    let (bytes, curl) = download(&status, port, 2 * TICKET).await;
    assert_eq!(bytes, 2 * TICKET, "{curl:?}");
    person.types("disconnect").await;
    assert_eq!((before - coins().await) / 1_000_000, 2 * PRICE);

    person.fails("account forget", 1, "--yes").await;
    person.types("account forget --yes").await;
    person.fails("account get", 4, "no account").await;
    assert_eq!(person.left().await, [0; 2]);
    futures::future::join_all(restarted.into_iter().map(Process::kill)).await;
    soon(network.discard()).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_voucher_is_enough_for_the_vpn_and_for_clients_of_the_mixnet() {
    let (network, _) = begin(None).await;
    let (person, proxy) =
        (Person::new(beside("nym-vpnc").unwrap(), |_| network.env_file(), None), Proxy::start(&network, "").await);
    person.fails("account proxy http://proxy.example", 9, "https").await;
    person.types(&format!("account proxy {}", proxy.url)).await;
    person.fails("account obtain-ticketbooks", 10, "account voucher").await;
    let voucher = proxy.voucher(3).await;
    person.types(&format!("account voucher {voucher}")).await;
    person.types("account proxy off").await;
    person.fails("account forget", 1, "credit").await;
    person.types(&format!("account proxy {}", proxy.url)).await;
    person.types("account obtain-ticketbooks").await;
    person.connects().await;
    person.gets_through(server().await).await;
    person.types("disconnect").await;

    let words = std::fs::read_to_string(person.home.path(nym_vpnc::WORDS)).unwrap();
    let builder =
        nym_sdk::mixnet::MixnetClientBuilder::new_ephemeral().network_details(network.details().unwrap().into());
    let client = builder.enable_credentials_mode().build().unwrap();
    let buyer = client.create_bandwidth_client(words.clone(), nym_ecash::TicketType::V1MixnetEntry).await.unwrap();
    buyer.acquire_from(&buyer.proxy(&proxy.url).unwrap()).await.unwrap();
    client.connect_to_mixnet().await.unwrap().disconnect().await;
    let order = format!("ecash order-ticket-book --id a --proxy {} --voucher {voucher}", proxy.url);
    for line in ["init --id a --enabled-credentials-mode", &order] {
        let mut command = localnet::command("nym-client").unwrap();
        command.arg("-c").arg(network.env_file()).arg("websocket").args(line.split(' '));
        let output = tokio::process::Command::from(command)
            .env("HOME", network.path(""))
            .env("MNEMONIC", &words)
            .output()
            .await
            .unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
    }
    let balance = person.types("account balance").await;
    assert_eq!((&balance["amount"], &balance["credit"], person.left().await), (&"0".into(), &0.into(), [0, 48]));
    drop(proxy);
    soon(network.discard()).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a package from npm: scripts/credential-proxy"]
async fn a_gateway_takes_a_ticket_that_upstreams_buyer_got_from_the_proxy() {
    let (network, _) = begin(None).await;
    let (proxy, mut node) = (Proxy::start(&network, "").await, tokio::process::Command::new("node"));
    node.args([concat!(env!("CARGO_MANIFEST_DIR"), "/../credential-proxy/buy.js"), &proxy.url, TOKEN]);
    let output = soon(node.output()).await.unwrap();
    assert!(output.status.success(), "{output:?}");
    let book = bs58::decode(output.stdout.trim_ascii()).into_vec().unwrap();
    let (file, today) = (network.path("npm.db"), EcashDay::containing(nyxd_client::machine_time()).unwrap());
    Store::open(&file).await.unwrap().import_bundle(&book, 1, nym_ticketbooks::ALL_TICKETS, today).await.unwrap();

    let builder =
        nym_sdk::mixnet::MixnetClientBuilder::new_ephemeral().network_details(network.details().unwrap().into());
    let client = builder.with_ticket_store(file.clone()).build().unwrap();
    // The gateway takes only clients that pay.
    client.connect_to_mixnet().await.unwrap().disconnect().await;
    assert_eq!(Store::open(&file).await.unwrap().ticketbooks().await.unwrap()[0].left(), 49);
    drop(proxy);
    soon(network.discard()).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "1.2 GB: scripts/test --all"]
async fn a_long_download_is_paid_on_its_way() {
    const BYTES: u64 = 1_200_000_000;
    let (network, person) = begin(None).await;
    person.types("account obtain-ticketbooks").await;
    let (status, began) = (person.connects().await, Instant::now());
    let (bytes, curl) = download(&status, server().await, BYTES).await;
    assert_eq!(bytes, BYTES, "{curl:?}");
    eprintln!("{BYTES} bytes in {:.1?}", began.elapsed());
    // Three are used; a fast client keeps up to two more at each gateway.
    let status = person.sees(|status| tickets(status).iter().all(|paid| *paid >= 3)).await;
    assert!(matches!(person.left().await, [0, 40..=44]), "{status}");
    eprintln!("{status}\ntickets: {:?}", tickets(&status));
    person.types("disconnect").await;
    soon(network.discard()).await.unwrap();
}

/// A network of processes, and somebody who has given the client a wallet.
async fn begin(vpn_ticket_bytes: Option<u64>) -> (Localnet, Person) {
    let chain = Setup { warp: true, ..Setup::default() };
    let setup = Setup { nodes: Some(5), signers: 1, processes: true, enforce_zk_nyms: true, vpn_ticket_bytes, ..chain };
    let network = tokio::time::timeout(Duration::from_secs(600), localnet::mixing(setup)).await.unwrap().unwrap();
    let person = with_wallet(&network, vpn_ticket_bytes).await;
    (network, person)
}

/// They buy without the random wait, which takes half an hour where epochs have an hour.
async fn with_wallet(network: &Localnet, vpn_ticket_bytes: Option<u64>) -> Person {
    let mut person = Person::new(beside("nym-vpnc").unwrap(), |_| network.env_file(), vpn_ticket_bytes);
    person.variables.push((BUY_NOW, "1".into()));
    let (user, words) = (&network.accounts.users[0], network.path("words"));
    std::fs::write(&words, format!("{}\n", user.mnemonic)).unwrap();
    soon(person.command("account set").stdin(std::fs::File::open(words).unwrap()).status()).await.unwrap();
    assert_eq!(person.types("account get").await["address"], user.address.to_string());
    person
}

async fn restart(node: &localnet::Node) -> Process {
    let (process, command) = (node.process().unwrap(), node.command().unwrap());
    signal(process.pid(), Signal::SIGKILL).unwrap();
    test_support::until(|| process.ended().is_some()).await;
    let arguments: Vec<_> = command[1..].iter().map(String::as_str).chain(["--until-stdin-ends"]).collect();
    Process::start(command[0].as_ref(), &arguments, process.log()).unwrap()
}
