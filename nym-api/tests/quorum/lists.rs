//! Lists of spent tickets that grow while they are read, or whose signers are slow or were restored from a backup.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use axum::extract::{Path, Query};
use axum::routing::get;
use axum::{Json, Router};
use ed25519_dalek::{SigningKey, VerifyingKey};
use nym_api_requests::filter::{MergedAggregates, ShardKind, ShardLog, SpentTicketsDay, SpentTicketsStatus, VERSION};
use nym_ecash::{EcashDay, SecretKeyUser, TicketType};
use rand::rngs::OsRng;
use serde::Deserialize;

use crate::quorum::network::{DealtQuorum, config, ticket};

const TYPE: TicketType = TicketType::V1MixnetEntry;
/// Entries that a stand-in announces for each of its lists.
const ENTRIES: u64 = 200;

#[derive(Deserialize)]
struct Position {
    from: u64,
}

/// A signer with lists of a week, which have `grown` entries more than it announces. It gives up to `at_once` of them after
/// each `pause`. Returns where it serves, and how many segments it gave.
async fn stand_in(
    key: SigningKey,
    today: EcashDay,
    grown: u64,
    at_once: usize,
    pause: Duration,
) -> (url::Url, Arc<AtomicU64>) {
    let given = Arc::new(AtomicU64::new(0));
    let days = (0..7).map(|back| today.minus_days(back).unwrap());
    let lists: HashMap<String, ShardLog> = days
        .map(|day| {
            let mut log = ShardLog::new(ShardKind::Signer, day, &key.verifying_key());
            (0..ENTRIES + grown).for_each(|entry| log.append(entry));
            (day.to_string(), log)
        })
        .collect();
    let days = (0..7).map(|back| SpentTicketsDay {
        spend_date: today.minus_days(back).unwrap(),
        shard_entries: ENTRIES,
        aggregate_entries: 0,
    });
    let status = SpentTicketsStatus { version: VERSION, identity: String::new(), threshold: 2, days: days.collect() };
    let counter = given.clone();
    let shard = async move |Path(day): Path<String>, Query(Position { from }): Query<Position>| {
        tokio::time::sleep(pause).await;
        counter.fetch_add(1, Ordering::SeqCst);
        lists[&day].segment(from, at_once, &key).unwrap()
    };
    let router = Router::new()
        .route("/v1/ecash/spent-tickets", get(async move || Json(status)))
        .route("/v1/ecash/spent-tickets/{day}/shard", get(shard));
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap()).parse().unwrap();
    tokio::spawn(async move { axum::serve(listener, router).await });
    (url, given)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slow_signer_holds_up_nobodys_aggregate() {
    let mut network = DealtQuorum::start(3).await;
    let user = SecretKeyUser::random(&mut OsRng);
    let spent = ticket(&network.buy(&user, TYPE).await.spend(network.today()));
    network.stop_signer(1).await;
    let often = Duration::from_secs(1);
    network.start_signer_with(1, |config| config.ecash_signer.debug.spent_tickets_polling_rate = often).await;
    for index in 1..=2 {
        network.api(index).verify_ecash_ticket(&spent).await.unwrap().verified.unwrap();
    }
    network.stop_signer(3).await;
    let key = nym_api::identity::load_or_create(&config(&network.folders[2], 3).base.storage_paths).unwrap();
    let (url, given) = stand_in(key, network.today(), 0, 1, Duration::from_millis(300)).await;
    network.dealers[2].api = url;
    network.announce().await;
    network.signer(1).spent_tickets().aggregate().await.unwrap();
    let status = network.api(1).spent_tickets().await.unwrap();
    assert_eq!(status.days.iter().map(|day| day.aggregate_entries).sum::<u64>(), 1);
    let given = given.load(Ordering::SeqCst);
    assert!(
        given > 0 && given < 3 * ENTRIES,
        "{given} entries were read of the slow one, and nothing published before"
    );
}

/// The segments that a signer fetches in so many rounds, of lists that have `grown` entries more than were announced.
async fn segments_fetched(grown: u64, rounds: usize) -> u64 {
    let mut network = DealtQuorum::start(3).await;
    network.stop_signer(1).await;
    let never = Duration::from_secs(3600);
    network.start_signer_with(1, |config| config.ecash_signer.debug.spent_tickets_polling_rate = never).await;
    network.stop_signer(2).await;
    network.stop_signer(3).await;
    let key = nym_api::identity::load_or_create(&config(&network.folders[2], 3).base.storage_paths).unwrap();
    let (url, given) = stand_in(key, network.today(), grown, 1000, Duration::ZERO).await;
    network.dealers[2].api = url;
    network.announce().await;
    for _ in 0..rounds {
        network.signer(1).spent_tickets().aggregate().await.unwrap();
    }
    given.load(Ordering::SeqCst)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_list_that_grows_while_it_is_read_is_not_read_again() {
    assert_eq!(segments_fetched(5, 1).await, 7, "one segment holds a day's list");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_list_that_has_not_changed_is_not_read_again() {
    assert_eq!(segments_fetched(0, 2).await, 7);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_lists_of_a_restored_signer_are_read_anew() {
    let mut network = DealtQuorum::start(3).await;
    let user = SecretKeyUser::random(&mut OsRng);
    let mut book = network.buy(&user, TYPE).await;
    let today = network.today();
    let mut spend = async |network: &DealtQuorum, signers: &[usize]| {
        let spent = book.spend(today);
        for index in signers {
            network.api(*index).verify_ecash_ticket(&ticket(&spent)).await.unwrap().verified.unwrap();
        }
        spent.payment.serial_numbers()[0]
    };
    let aggregate = async |network: &DealtQuorum, index: usize| {
        // A list that turns out to be another is read with the next round.
        for _ in 0..2 {
            network.signer(index).spent_tickets().aggregate().await.unwrap();
        }
    };
    let identity: [u8; 32] = bs58::decode(network.signer(1).identity()).into_vec().unwrap().try_into().unwrap();
    let identity = VerifyingKey::from_bytes(&identity).unwrap();
    let mut provider = MergedAggregates::default();

    spend(&network, &[1, 2]).await;
    network.stop_signer(1).await;
    let database = network.database(1);
    let copy = network.folders[0].path().join("copy.sqlite");
    std::fs::copy(&database, &copy).unwrap();
    network.start_signer(1).await;
    network.announce().await;
    let forgotten = [spend(&network, &[1, 2]).await, spend(&network, &[1, 2]).await];
    for index in [1, 2] {
        aggregate(&network, index).await;
    }
    provider.refresh(&[(identity, network.api(1))], today).await.unwrap();
    assert!(forgotten.iter().all(|serial| provider.is_suspect(serial)));

    network.stop_signer(1).await;
    std::fs::copy(&copy, &database).unwrap();
    network.start_signer(1).await;
    network.announce().await;
    // Its list has as many entries as before, and then one more, but others.
    let later = [spend(&network, &[1, 3]).await, spend(&network, &[1, 3]).await, spend(&network, &[1, 3]).await];
    for index in [2, 1] {
        aggregate(&network, index).await;
    }
    let counted = network.api(2).spent_tickets().await.unwrap().days[0].aggregate_entries;
    assert_eq!(counted, 6, "what it reports now is counted, and what it had reported stays");
    provider.refresh(&[(identity, network.api(1))], today).await.unwrap();
    assert!(forgotten.iter().chain(&later).all(|serial| provider.is_suspect(serial)));
}
