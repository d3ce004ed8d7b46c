//! Deposits on a chain alone: what users of the original complained about, each as a test named after its report.

use std::collections::BTreeSet;

use ed25519_dalek::SigningKey;
use nyxd_client::SigningClient;
use nyxd_client::ecash::Ecash;
use rand::rngs::OsRng;
use serde_json::json;

use crate::processes::network::Processes;

async fn deposit(payer: Ecash<SigningClient>) -> (u32, String) {
    let key = bs58::encode(SigningKey::generate(&mut OsRng).verifying_key()).into_string();
    let price = payer.default_deposit().await.unwrap();
    let (deposit, sent) = payer.deposit(&key, price).await.unwrap();
    (deposit, sent.hash.to_string())
}

/// Deposits ran into each other's account sequence.
#[tokio::test(flavor = "multi_thread")]
async fn nym_5187_deposits_of_two_programs_with_one_account_all_succeed() {
    let network = Processes::start(1).await;
    let programs = [0, 1].map(|_| network.quorum_of(&network.accounts.users[0]).ecash);
    let deposits = (0..12).map(|number| tokio::spawn(deposit(programs[number % 2].clone())));
    let mut numbers = BTreeSet::new();
    for made in deposits.collect::<Vec<_>>() {
        assert!(numbers.insert(made.await.unwrap().0));
    }
    assert_eq!(numbers.into_iter().collect::<Vec<_>>(), (0..12).collect::<Vec<_>>());
    let (ecash, price) = (&network.quorum.ecash, network.quorum.ecash.default_deposit().await.unwrap());
    let held = network.queries().balance(ecash.address(), "unym").await.unwrap();
    assert_eq!(held.amount.u128(), 12 * price.amount.u128());
}

/// What transactions did vanished from their logs.
#[tokio::test(flavor = "multi_thread")]
async fn nym_4764_the_number_of_a_deposit_is_read_from_events() {
    let network = Processes::start(1).await;
    let (number, hash) = deposit(network.quorum_of(&network.accounts.users[0]).ecash).await;
    assert_eq!(number, 0);
    let found = network.chain.call("tx_search", json!({"query": format!("tx.hash='{hash}'")})).await;
    let result = &found["txs"][0]["tx_result"];
    assert_eq!((&result["code"], &result["log"]), (&json!(0), &json!("")), "{found}");
    let events = result["events"].as_array().unwrap();
    assert!(events.iter().any(|event| event["type"] == "wasm-deposited-funds"), "{result}");
}
