//! Entries whose answers about tickets do not arrive, or are false.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::Bytes;
use axum::extract::State;
use axum::http::{HeaderMap, Method, StatusCode, Uri};
use nym_node_requests::spent_query::{Request, SpentQuery, TicketStatus};
use parking_lot::Mutex;
use sqlx::Connection;
use test_support::process::{Signal, signal};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use super::person::{Person, download, server, soon};
use super::{TICKET, begin, begin_on};

/// A query is longer than this, and a request for its token is not.
const TOKEN_REQUEST_LENGTH: usize = 48;

/// The client's HTTP proxy.
#[derive(Default)]
struct Link {
    /// Requests about tickets with at least this length are dropped, at so many gateways.
    drops: (usize, usize),
    silent: BTreeSet<String>,
    /// The first of these gateways that is queried calls every ticket spent.
    liars: Vec<ed25519_dalek::SigningKey>,
    last_list_request: Option<Instant>,
    blocks_lists: bool,
    /// Requests that name a serial number.
    queries: usize,
    /// A file that is replaced by a folder at the next request for a token.
    breaks: Option<PathBuf>,
}

async fn forward(
    State(link): State<Arc<Mutex<Link>>>,
    (method, uri, headers): (Method, Uri, HeaderMap),
    body: Bytes,
) -> Result<(StatusCode, HeaderMap, Bytes), StatusCode> {
    {
        let (mut link, url) = (link.lock(), uri.to_string());
        link.last_list_request = url.contains("spent-tickets").then(Instant::now).or(link.last_list_request);
        if url.contains("spent-tickets") && link.blocks_lists {
            return Err(StatusCode::BAD_GATEWAY);
        }
        link.queries += usize::from(url.ends_with("spent-ticket") && body.len() > TOKEN_REQUEST_LENGTH);
        if let Some(file) = link.breaks.take_if(|_| url.ends_with("spent-ticket")) {
            std::fs::remove_file(&file).and_then(|()| std::fs::create_dir(&file)).unwrap();
        }
        let opened = link.liars.iter().find_map(|key| Some((key.clone(), SpentQuery::open(key, &body)?)));
        if let Some((key, (query, Request::Status(..)))) = opened {
            link.liars = vec![key];
            let lie = query.respond(&TicketStatus::Spent, 0, &mut rand::rngs::OsRng).unwrap();
            return Ok((StatusCode::OK, HeaderMap::new(), lie.into()));
        }
        let is_affected = link.silent.contains(&url) || link.silent.len() < link.drops.1;
        if url.ends_with("spent-ticket") && body.len() >= link.drops.0 && is_affected {
            link.silent.insert(url);
            return Err(StatusCode::TOO_MANY_REQUESTS);
        }
    }
    let response = reqwest::Client::new().request(method, uri.to_string()).headers(headers).body(body).send().await;
    let response = response.map_err(|_| StatusCode::BAD_GATEWAY)?;
    Ok((response.status(), response.headers().clone(), response.bytes().await.unwrap()))
}

/// Serves a `CONNECT` request, and passes any other to `server`.
async fn relay(client: TcpStream, server: SocketAddr) -> std::io::Result<(u64, u64)> {
    let (mut client, mut destination) = (BufReader::new(client), server.to_string());
    if client.fill_buf().await?.starts_with(b"C") {
        let mut head = String::new();
        while client.read_line(&mut head).await? > 2 {}
        head.split(' ').nth(1).unwrap().clone_into(&mut destination);
        client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await?;
    }
    tokio::io::copy_bidirectional(&mut client, &mut TcpStream::connect(destination).await?).await
}

async fn intercept(person: &mut Person) -> Arc<Mutex<Link>> {
    let link = Arc::<Mutex<Link>>::default();
    let (front, back) = tokio::try_join!(TcpListener::bind("127.0.0.1:0"), TcpListener::bind("127.0.0.1:0")).unwrap();
    person.variables.push(("http_proxy", format!("http://{}", front.local_addr().unwrap()).into()));
    let server = back.local_addr().unwrap();
    tokio::spawn(axum::serve(back, axum::Router::new().fallback(forward).with_state(link.clone())).into_future());
    tokio::spawn(async move {
        while let Ok((client, _)) = front.accept().await {
            tokio::spawn(relay(client, server));
        }
    });
    link
}

#[tokio::test(flavor = "multi_thread")]
async fn mixnet_mode_stops_changing_its_entry_if_the_network_drops_queries() {
    let (network, mut person) = begin(None).await;
    person.types("account obtain-ticketbooks --type mixnet").await;
    person.types("tunnel set --two-hop off").await;
    person.types("gateway set --entry-random").await;
    let link = intercept(&mut person).await;

    for (case, gateways, blocks_lists, blamed, left) in [
        ("a flood", 1, false, 1, 49),
        ("a network that drops queries", usize::MAX, false, 3, 48),
        ("one that blocks the signers too", usize::MAX, true, 3, 46),
    ] {
        *link.lock() = Link { drops: (0, gateways), blocks_lists, ..Link::default() };
        let avoided = person.connects().await.avoided;
        if blocks_lists {
            let log = person.home.path("nym-vpnc.log");
            let failures = || std::fs::read_to_string(&log).unwrap().matches("next ticket").count();
            let before = failures();
            std::fs::remove_dir_all(person.home.path("mixnet")).unwrap();
            person.types("reconnect").await;
            person.connects().await;
            assert!(before >= blamed && failures() == before, "the next payment fails at no entry");
        }
        person.types("disconnect").await;
        std::fs::remove_file(person.home.path("sessions.json")).unwrap();
        std::fs::remove_dir_all(person.home.path("mixnet")).unwrap();
        assert_eq!(avoided.values().filter(|reason| reason.contains("next ticket")).count(), blamed, "{case}");
        assert_eq!(person.types("account summary").await["ticketbooks"][0]["tickets_left"], left, "{case}");
        assert_eq!(link.lock().last_list_request.is_some(), gateways > 1, "{case}");
    }
    soon(network.discard()).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn no_exit_ticket_is_named_to_an_entry_unless_that_is_on_record() {
    let (network, mut person) = begin(None).await;
    person.types("account obtain-ticketbooks").await;
    let (link, file) = (intercept(&mut person).await, person.home.path("sessions.json"));
    link.lock().breaks = Some(file.clone());
    let output = soon(person.command("tunnel export exported --tickets 1").output()).await.unwrap();
    assert!(
        String::from_utf8_lossy(&output.stderr).contains("sessions.json") && !output.status.success(),
        "{output:?}"
    );
    assert_eq!(link.lock().queries, 0);
    std::fs::remove_dir(file).unwrap();
    assert_eq!(person.left().await, [50, 50]);
    soon(network.discard()).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_silent_entry_is_replaced_without_a_direct_request_and_its_successor_gets_another_exit_ticket() {
    let (network, mut person) = begin(None).await;
    person.types("account obtain-ticketbooks").await;
    person.types("gateway set --entry-random").await;
    let link = intercept(&mut person).await;

    for (case, drops, blamed, left, reads_lists) in [
        ("a flood", (0, 1), 1, [49, 49], false),
        ("silence after the serial number", (TOKEN_REQUEST_LENGTH + 1, 1), 1, [48, 47], false),
        ("a network that blocks the port", (0, usize::MAX), 3, [47, 46], true),
    ] {
        *link.lock() = Link { drops, ..Link::default() };
        let avoided = person.connects().await.avoided;
        person.types("disconnect").await;
        std::fs::remove_file(person.home.path("sessions.json")).unwrap();
        assert_eq!(avoided.values().filter(|reason| reason.contains("next ticket")).count(), blamed, "{case}");
        assert_eq!(person.left().await, left, "{case}");
        assert_eq!(link.lock().last_list_request.is_some(), reads_lists, "{case}");
    }

    link.lock().last_list_request = None;
    person.types("tunnel export exported --tickets 1").await;
    assert!(link.lock().last_list_request.is_some(), "an export has one attempt");
    std::fs::remove_file(person.home.path("sessions.json")).unwrap();

    let liars = network.accounts.operators.iter().map(localnet::Account::node_identity).collect();
    *link.lock() = Link { liars, ..Link::default() };
    let status = person.connects().await;
    person.types("disconnect").await;
    assert_eq!(status.avoided.values().filter(|reason| reason.contains("reports tickets as spent")).count(), 1);
    assert_eq!(person.left().await, [45, 44], "the lies cost no ticket");
    Box::pin(a_queried_ticket_is_skipped_if_another_ticketbook_comes_first(&person, &status.entry.unwrap().identity))
        .await;
    soon(network.discard()).await.unwrap();
}

async fn a_queried_ticket_is_skipped_if_another_ticketbook_comes_first(person: &Person, entry: &str) {
    person.types("account obtain-ticketbooks").await;
    let store = nym_ticketbooks::Store::open(&person.home.path(nym_vpnc::TICKETS)).await.unwrap();
    let mut books = store.ticketbooks().await.unwrap();
    store.close().await;
    books.retain(|held| held.used == 0 && held.ticket_type == nym_vpnc::ticket_type(nym_vpnc::Kind::Exit));
    let file = person.home.path("sessions.json");
    let mut sessions: serde_json::Value = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
    sessions["queried"]["serial"] = books[0].book.wallet().serial_number(0).unwrap().to_vec().into();
    let key = nym_sdk::mixnet::NodeIdentity::from_base58_string(entry).unwrap();
    sessions["queried"]["entry"] = key.to_bytes().to_vec().into();
    std::fs::write(file, sessions.to_string()).unwrap();
    person.types(&format!("gateway set --entry-id {entry}")).await;

    let options = sqlx::sqlite::SqliteConnectOptions::new().filename(person.home.path(nym_vpnc::TICKETS));
    let mut database = sqlx::SqliteConnection::connect_with(&options).await.unwrap();
    let fault = "CREATE TRIGGER fault BEFORE UPDATE OF used ON ticketbook WHEN old.used = 0 BEGIN SELECT RAISE(FAIL, 'fault'); END";
    sqlx::query(fault).execute(&mut database).await.unwrap();
    let output = soon(person.command("tunnel export failed --tickets 1").output()).await.unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("skip spent") && !output.status.success(), "{output:?}");
    sqlx::query("DROP TRIGGER fault").execute(&mut database).await.unwrap();
    person.types("tunnel export again --tickets 1").await;
    assert_eq!(person.left().await, [94, 92]);
}

/// A client delays nothing on a local network, unless it has a trust anchor.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "waits for minutes, and needs a nyxd: run it through tests/engines/sending"]
async fn an_outage_of_the_signers_gets_no_payment_just_after_a_direct_request_on_nyxd() {
    let chain = std::env::var("NYXD_TEST_RPC").unwrap();
    let (node, epoch) = (Some(chain.parse().unwrap()), Some(Duration::from_secs(8)));
    let (network, mut person) = begin_on(localnet::Setup { node, epoch, ..Default::default() }, Some(TICKET)).await;
    localnet::appoint_rewarders(&network, true).await.unwrap();
    localnet::next_epoch(&network).await.unwrap();
    let block: serde_json::Value = reqwest::get(format!("{chain}/block?height=2")).await.unwrap().json().await.unwrap();
    let (hash, file) = (block["result"]["block_id"]["hash"].as_str().unwrap(), network.env_file());
    std::fs::write(&file, format!("NYXD_TRUST_ANCHOR=2:{hash}\n{}", std::fs::read_to_string(&file).unwrap())).unwrap();
    person.types("account obtain-ticketbooks").await;
    person.types("gateway list").await;
    std::fs::remove_file(person.home.path("last_request")).unwrap();
    let (link, port, signer) = (intercept(&mut person).await, server().await, network.signers[0].pid().unwrap());
    let outage = async || {
        signal(signer, Signal::SIGSTOP).unwrap();
        person.sees(|now| now.to_string().contains("waiting up to") || link.lock().last_list_request.is_some()).await;
        signal(signer, Signal::SIGCONT).unwrap();
    };
    let has_waited = || link.lock().last_list_request.take().unwrap().elapsed() >= Duration::from_secs(60);

    let ((), status) = tokio::join!(outage(), person.types("connect --wait"));
    assert!(has_waited(), "at a registration");
    assert_eq!(status["avoided"], serde_json::json!({}));
    assert_eq!(person.left().await, [49, 49]);
    person.types("disconnect").await;

    let status = person.connects().await;
    let ((), (bytes, curl)) = tokio::join!(outage(), download(&status, port, TICKET));
    assert!(has_waited(), "at a top-up");
    assert_eq!(bytes, TICKET, "{curl:?}");
    assert_eq!(person.types("status").await["avoided"], serde_json::json!({}));

    // Only a network with an anchor has a stored list, from which the entry is chosen before the pair.
    person.types("gateway set --entry-country JP --exit-country CH").await;
    assert!(person.connects().await.exit.unwrap().warning.unwrap().contains("both entry and exit"));
    person.types("disconnect").await;
    soon(network.discard()).await.unwrap();
}
