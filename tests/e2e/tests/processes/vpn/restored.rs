//! Backups of a VPN folder, of a client's store and of a ticketbook file, restored after tickets were spent.

use std::fs;
use std::io::Write;
use std::process::{Command, Output, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use axum::extract::State;
use axum::http::{Method, Uri};
use localnet::{Localnet, beside, command};
use nym_ecash::EcashDay;
use nym_net::Route;
use nym_network::{Network, NymNetworkDetails};
use nym_sdk::mixnet::{MixnetClient, MixnetClientBuilder};
use nym_ticketbooks::{Answer, Clock, Include, Payer, Store, Wallet};
use nym_vpnc::{Kind, TICKETS, ticket_type};
use nyxd_client::chain_time;
use serde_json::Value;
use test_support::process::{Signal, signal};

use super::person::{Person, soon};
use super::{HOPS, begin, restart};

/// The nodes in DE and in US.
const OTHER_HOPS: [usize; 2] = [1, 4];
const PROVIDER: &str = "11111111111111111111111111111111";

#[tokio::test(flavor = "multi_thread")]
async fn restored_stores_spend_no_ticket_twice() {
    let (network, person) = begin(None).await;
    let backup = a_vpn_folder(&network, &person).await;
    Box::pin(a_ticketbook_file(&network)).await;
    using_up_tickets_is_announced(&network);
    a_stopped_client_names_the_command_that_checks(&network, &person).await;
    let gateways = move_to_gateways_that_know_the_spent_tickets(&network, &person).await;
    Box::pin(clients_share_a_store(&network)).await;
    Box::pin(copies_connect_while_the_signer_is_down(&network, &person, &backup)).await;
    futures::future::join_all(gateways.into_iter().map(localnet::Process::kill)).await;
    soon(network.discard()).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "waits for longer than the timeout of a connection"]
async fn mixnet_mode_outlasts_a_slow_check_during_which_its_connection_is_closed() {
    let (network, person) = begin(None).await;
    person.types("account obtain-ticketbooks --type mixnet").await;
    person.types("tunnel set --two-hop off").await;
    restore(&person, &spend_after_backup(&network, &person, 1).await);
    fs::remove_dir_all(person.home.path("mixnet")).unwrap();

    let details = network.details().unwrap();
    let chain = details.endpoints[0].nyxd_url.clone();
    let dkg = cosmwasm_std::to_hex(details.contracts.coconut_dkg_contract_address.unwrap());
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let description = fs::read_to_string(network.env_file()).unwrap();
    let description = description.replace(chain.authority(), &listener.local_addr().unwrap().to_string());
    fs::write(network.path("slow.env"), description).unwrap();
    let env_file = Some(network.path("slow.env"));
    person.home.store(&nym_vpnc::Settings { env_file, ..person.home.settings().unwrap() }).unwrap();
    let queries = Arc::new(AtomicUsize::new(0));
    let relay = async move |State(queries): State<Arc<AtomicUsize>>, method: Method, uri: Uri, body: String| {
        if body.to_lowercase().contains(&dkg) && queries.fetch_add(1, Ordering::Relaxed) < 2 {
            tokio::time::sleep(Duration::from_secs(16)).await;
        }
        let request = reqwest::Client::new().request(method, chain.join(&uri.to_string()).unwrap());
        request.body(body).send().await.unwrap().text().await.unwrap()
    };
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(relay).with_state(queries.clone())).into_future());

    let closing = async {
        test_support::until(|| queries.load(Ordering::Relaxed) > 0).await;
        restart(&network.nodes[HOPS[0]]).await
    };
    let (entry, status) = tokio::join!(closing, person.types("connect --wait --timeout 30"));
    assert_eq!(status["avoided"], serde_json::json!({}));
    assert_eq!(person.types("account summary").await["ticketbooks"][0]["tickets_left"], 48);
    person.types("disconnect").await;
    entry.kill().await;
    soon(network.discard()).await.unwrap();
}

/// Returns a backup of the store from before a connection, which costs so many tickets.
pub(super) async fn spend_after_backup(network: &Localnet, person: &Person, tickets: u64) -> Vec<u8> {
    Store::open(&person.home.path(TICKETS)).await.unwrap().close().await;
    let backup = fs::read(person.home.path(TICKETS)).unwrap();
    person.connects().await;
    person.types("disconnect").await;
    listed(network, tickets).await;
    backup
}

pub(super) fn restore(person: &Person, backup: &[u8]) {
    for name in ["sessions.json", TICKETS, "tickets.db-wal", "tickets.db-shm"] {
        let _absent = fs::remove_file(person.home.path(name));
    }
    fs::write(person.home.path(TICKETS), backup).unwrap();
}

/// Returns a backup of the store from before its first payment.
async fn a_vpn_folder(network: &Localnet, person: &Person) -> Vec<u8> {
    person.types("account obtain-ticketbooks").await;
    let backup = spend_after_backup(network, person, 2).await;
    restore(person, &backup);
    assert_eq!(person.left().await, [0, 50]);
    assert!(person.connects().await.avoided.is_empty());
    person.types("disconnect").await;
    assert_eq!(person.left().await, [0, 46]);
    listed(network, 4).await;
    backup
}

async fn a_ticketbook_file(network: &Localnet) {
    ecash(network, &format!("issue-ticket-book --now --output-file book --bs58-encoded-client-secret {PROVIDER}"));
    for store in ["first.db", "sdk.db", "cli.db", "failover.db", "shared.db", "outage.db"] {
        let mut offline = command("nym-cli").unwrap();
        offline.args(["ecash", "import-ticket-book", "--credential-path", "book", "--credentials-store", store]);
        succeeds(offline.env_clear().current_dir(network.path("")));
    }
    for (store, spent) in [("first.db", 1), ("sdk.db", 2)] {
        let details = Network::read_env_file(&network.env_file()).unwrap().details;
        let builder = MixnetClientBuilder::new_ephemeral().network_details(details.into());
        let client = builder.with_ticket_store(network.path(store)).build().unwrap();
        soon(client.connect_to_mixnet()).await.unwrap().disconnect().await;
        assert_eq!(left(network, store), 50 - spent);
        listed(network, 4 + spent).await;
    }

    a_stalled_endpoint_does_not_prevent_the_check(network).await;

    // Earlier releases wrote files without the public data.
    let store = Store::open(&network.path("cli.db")).await.unwrap();
    let bare = store.bundle(&store.ticketbooks().await.unwrap()[0], Include::default()).await.unwrap();
    store.close().await;
    fs::write(network.path("bare"), bare).unwrap();
    assert_eq!(
        ecash(network, "import-ticket-book --credential-path bare --credentials-store again.db").0["tickets"],
        48
    );
}

async fn a_stalled_endpoint_does_not_prevent_the_check(network: &Localnet) {
    let stalled = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let mut description = Network::read_env_file(&network.env_file()).unwrap();
    let endpoints = &mut description.details.endpoints;
    endpoints.push(endpoints[0].clone());
    endpoints[0].nyxd_url = format!("http://{}", stalled.local_addr().unwrap()).parse().unwrap();
    let store = Store::open(&network.path("failover.db")).await.unwrap();
    let today = EcashDay::containing(chain_time(network.queries()).await.unwrap()).unwrap();
    let wallet = Wallet::new(store, description, &Route::direct());
    assert_eq!(wallet.buyer().unwrap().skip_spent_tickets(today).await.unwrap().skipped, 2);
}

async fn a_stopped_client_names_the_command_that_checks(network: &Localnet, person: &Person) {
    let store = Store::open(&person.home.path(TICKETS)).await.unwrap();
    let mut wallet = Wallet::new(store, NymNetworkDetails::new("offline").into(), &Route::direct());
    wallet.clock = Clock::Fixed(chain_time(network.queries()).await.unwrap());
    let exit = network.nodes[HOPS[1]].identity();
    let mut payer = Payer::new(ticket_type(Kind::Exit), exit, [0; 32]);
    for _ in 0..3 {
        payer.prepare(&wallet, true).await.unwrap();
        payer.payment(&wallet).await.unwrap();
        payer.settle(&wallet, Answer::Spent).await.unwrap();
    }
    wallet.store.close().await;
    fs::remove_file(person.home.path("sessions.json")).unwrap();
    person.fails("connect --wait", 6, "nym-vpnc account check-tickets").await;
    assert_eq!(person.types("account check-tickets").await["is_complete"], true);
    person.connects().await;
    person.types("disconnect").await;
    assert_eq!(person.left().await, [0, 41]);
}

/// A gateway reads the signers' lists when it starts, and before it takes a payment.
async fn move_to_gateways_that_know_the_spent_tickets(network: &Localnet, person: &Person) -> Vec<localnet::Process> {
    let days = async || network.signers[0].api().spent_tickets().await.unwrap().days;
    let are_published = async || days().await.iter().all(|day| day.aggregate_entries == day.shard_entries);
    test_support::eventually("the aggregate", are_published).await;
    let gateways = futures::future::join_all(OTHER_HOPS.map(|hop| restart(&network.nodes[hop]))).await;
    person.types("gateway set --entry-country DE --exit-country US").await;
    person.connects().await;
    person.types("disconnect").await;
    gateways
}

async fn clients_share_a_store(network: &Localnet) {
    let clients = futures::future::join_all((0..10).map(|_| mixnet_client(network, "shared.db"))).await;
    assert_eq!(left(network, "shared.db"), 38);
    futures::future::join_all(clients.into_iter().map(MixnetClient::disconnect)).await;
}

/// Each gives up its first ticket, which the gateway finds in its filter, and pays with its last.
async fn copies_connect_while_the_signer_is_down(network: &Localnet, person: &Person, backup: &[u8]) {
    signal(network.signers[0].process().unwrap().pid(), Signal::SIGKILL).unwrap();
    restore(person, backup);
    assert!(person.connects().await.avoided.is_empty());
    person.types("disconnect").await;
    assert_eq!(person.left().await, [0, 46]);
    mixnet_client(network, "outage.db").await.disconnect().await;
    assert_eq!(left(network, "outage.db"), 48);
}

async fn mixnet_client(network: &Localnet, store: &str) -> MixnetClient {
    let details = Network::read_env_file(&network.env_file()).unwrap().details;
    let builder = MixnetClientBuilder::new_ephemeral().network_details(details.into());
    let builder = builder.request_gateway(bs58::encode(network.nodes[OTHER_HOPS[0]].identity()).into_string());
    soon(builder.with_ticket_store(network.path(store)).build().unwrap().connect_to_mixnet()).await.unwrap()
}

fn using_up_tickets_is_announced(network: &Localnet) {
    let generate = format!("generate-ticket --credentials-store cli.db --provider {PROVIDER}");
    assert_eq!(ecash(network, &format!("{generate} --next")).0[0]["ticket_index"], 2);
    let (_, notes) = ecash(network, &format!("{generate} --ticket-index 46 --yes"));
    assert!(notes.contains("gives up the 43 unspent"), "{notes}");

    for (answer, tickets) in [("n", 3), ("y", 0)] {
        // `script` provides the terminal. With job control, a shell runs commands as an interactive one does.
        let mut terminal = Command::new("script");
        terminal.args([
            "-qec",
            &format!(r#"set -m; "$CLI" -c "$NETWORK" ecash {generate} --full; exit $?"#),
            "/dev/null",
        ]);
        terminal
            .env("CLI", beside("nym-cli").unwrap())
            .env("NETWORK", network.env_file())
            .current_dir(network.path(""));
        let mut terminal = terminal.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let mut keyboard = terminal.stdin.take().unwrap();
        writeln!(keyboard, "{answer}").unwrap();
        let screen = String::from_utf8(terminal.wait_with_output().unwrap().stdout).unwrap();
        assert!(screen.contains("all 3 remaining tickets") && screen.contains("[y/N]"), "{screen}");
        assert_eq!(left(network, "cli.db"), tickets);
    }
}

/// Waits until the signer has recorded so many different tickets.
async fn listed(network: &Localnet, tickets: u64) {
    let days = async || network.signers[0].api().spent_tickets().await.unwrap().days;
    let are_recorded = async || days().await.iter().map(|day| day.shard_entries).sum::<u64>() >= tickets;
    test_support::eventually("the spent tickets", are_recorded).await;
}

fn left(network: &Localnet, store: &str) -> Value {
    ecash(network, &format!("list-ticket-books --credentials-store {store}")).0["ticketbooks"][0]["tickets_left"].take()
}

/// The result and the standard error of a command.
fn ecash(network: &Localnet, line: &str) -> (Value, String) {
    let mut cli = command("nym-cli").unwrap();
    cli.arg("-c").arg(network.env_file()).args(["--mnemonic-file", "words", "-o", "json", "ecash"]);
    cli.env("NYM_CLI_FOLDER", network.path("cli")).current_dir(network.path(""));
    let output = succeeds(cli.args(line.split(' ')));
    (serde_json::from_slice(&output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
}

fn succeeds(command: &mut Command) -> Output {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    output
}
