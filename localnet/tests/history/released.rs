//! The history that a release stored on a localnet. `history.json` has the rows that its routes returned.

use std::fs;
use std::path::Path;

use nym_history::{Contracts, Period, Store};
use nym_network::Network;
use serde_json::{Value, json};

use crate::history::servers::whole_statement;

const USER: &str = "n1deatz5fv99mvdhykf7w07m5zw7wmsjluj2350t";

#[tokio::test]
async fn a_database_keeps_statements_days_and_epochs() {
    assert_keeps("7ca8ec3a", false).await;
    assert_keeps("be36c966", true).await;
    assert_keeps("89fce2d3", true).await;
    assert_keeps("f17ea1db", true).await;
}

async fn assert_keeps(release: &str, has_costs: bool) {
    let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(release);
    let read = |name| fs::read_to_string(fixtures.join(name)).unwrap();
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("history.sqlite");
    fs::copy(fixtures.join("history.sqlite"), &file).unwrap();
    let network = Network::from_env_text(&read("localnet.env")).unwrap();
    let store = Store::new(None, &file, Contracts::of(&network.details).unwrap()).unwrap();
    // The first adds the tables that are missing, and the second finds them.
    store.load().await.unwrap();
    store.load().await.unwrap();
    assert_eq!(store.yields().await.unwrap().costs_since.is_some(), has_costs, "{release}");

    let all = Period::default();
    let mut days = json!(store.node_days(1, &all).await.unwrap().rows);
    for day in days.as_array_mut().unwrap() {
        let added = ["tickets", "ticket_income"].map(|field| day.as_object_mut().unwrap().remove(field));
        assert_eq!(added, [Some(Value::Null), Some(Value::Null)], "{release} does not know the tickets of node 1");
    }
    let mut rows = json!({
        "statement": whole_statement(&store, &USER.parse().unwrap()).await.rows,
        "node_days": days,
        "node_epochs": store.node_epochs(1, &all).await.unwrap().rows,
        "network_days": store.network_days(&all).await.unwrap().rows,
        "network_epochs": store.network_epochs(&all).await.unwrap().rows,
    });
    // Releases before 0.5.0 have recorded none.
    if let Ok(incomes) = store.ticket_incomes().await {
        rows["tickets"] = json!(incomes.nodes);
    }
    assert_eq!(rows, read("history.json").parse::<Value>().unwrap());
}
