//! Figures mean what they say, nodes have names, and small losses are refused.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use axum::routing::get;
use axum::{Json, Router};
use nym_network::{Network, NymContracts};
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::nym_cli::typing::answers;
use crate::nym_cli::{TOKEN, World};

const ROLES: &[(&str, &[u32])] = &[("l1", &[1]), ("l2", &[2])];

/// Two active nodes of accounts 1 and 2, and 1000 nym of account 4 on the first. Returns the contract too.
async fn staked() -> (World, String) {
    let world = World::start();
    let contract = world.deploy_mixnet();
    for node in 1..=2 {
        world.types(node, &format!("mixnet operators identity-key generate --private-key {node}.pem"), 0, "");
        let bond = format!("mixnet operators nymnode bond --host a.example --amount 5000nym --private-key {node}.pem");
        world.types(node, &bond, 0, "bonded");
    }
    world.types(4, "mixnet delegators delegate --mix-id 1 --amount 1000nym", 0, "");
    world.turn_epoch(&contract, &[], ROLES).await;
    (world, contract)
}

fn use_api(world: &World, contract: &str, api: &str) {
    let mut network = Network::local(&world.chain.rpc_url(), api).unwrap();
    network.details.contracts =
        NymContracts { mixnet_contract_address: Some(contract.into()), ..NymContracts::default() };
    network.write_env_file(&world.path("network.env")).unwrap();
}

/// Stands in for a nym-api, and counts its requests. The commands of `docs/node.md` ask a real one.
async fn profiles_at(ip: &str) -> (String, Arc<AtomicUsize>) {
    let profiles = json!({"nodes": [
        {"node_id": 1, "name": "Alpha\u{1b}[2J", "score": 74, "performance": 74, "history": []},
        {"node_id": 2, "name": null, "score": null, "performance": 50, "history": []},
    ]});
    let (listener, requests) = (TcpListener::bind((ip, 0)).await.unwrap(), Arc::new(AtomicUsize::new(0)));
    let (url, counted) = (format!("http://{}/", listener.local_addr().unwrap()), requests.clone());
    let answer = move || {
        counted.fetch_add(1, Ordering::Relaxed);
        std::future::ready(Json(profiles.clone()))
    };
    tokio::spawn(axum::serve(listener, Router::new().route("/v1/nym-nodes/profiles", get(answer))).into_future());
    (url, requests)
}

fn number(value: &Value) -> f64 {
    value.as_str().unwrap().parse().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn estimates_use_the_score_and_lists_have_names() {
    let (world, contract) = staked().await;
    let shows =
        |line: &str, words: &str| answers(world.typed(4, &format!("mixnet {line}")).env("COLUMNS", "300"), 0, words);
    shows("query estimated-reward 1", "\nscore: unknown, so 1 is assumed (");
    shows("query node 1", "\nscore    unknown, so 1 is assumed (");
    let full = world.asks("mixnet query estimated-reward 1");
    assert_eq!(full["performance_source"], "unknown");

    use_api(&world, &contract, &profiles_at("127.0.0.1").await.0);
    shows("query estimated-reward 1", "for its delegators\nscore: 0.74\n");
    shows("query estimated-reward 2", "score: none yet, so the node is paid as for 0.5\n");
    shows("query estimated-reward 1 --performance 0.9", "score: 0.9, as given\n");
    let scored = world.asks("mixnet query estimated-reward 1");
    let total = |reward: &Value| number(&reward["operator"]) + number(&reward["delegates"]);
    assert!((total(&scored) / total(&full) - 0.74).abs() < 1e-6, "{scored} {full}");
    assert_eq!((&scored["performance"], &scored["performance_source"]), (&json!("0.74"), &json!("measured")));

    let (node, listed) = (world.asks("mixnet query node 1"), world.asks("mixnet query nodes"));
    let point = number(&world.asks("mixnet query rewarding-params")["interval"]["stake_saturation_point"]);
    assert!((number(&node["saturation"]) * point - (6000 * TOKEN) as f64).abs() < 1.0, "{node}");
    assert_eq!((&node["score"], &node["expected_yield"]), (&json!("0.74"), &listed[0]["expected_yield"]));
    let shown = shows("query node 1", "\nscore    0.74\n");
    assert!(shown.contains(" % saturation\nyield    "), "{shown}");

    let name = r#""Alpha\u{1b}[2J""#;
    shows("delegators delegate --mix-id 1 --amount 1nym", "");
    shows("query node 1", name);
    for list in ["query rewarded-set", "query delegations", "query pending-events", "delegators list"] {
        shows(list, &format!("1 {name}"));
        assert!(!world.types(4, &format!("mixnet {list}"), 0, "").contains("Alpha"), "a pipe keeps its columns");
    }

    // A command that asks only the chain tells no further host of it.
    let (elsewhere, requests) = profiles_at("127.0.0.2").await;
    use_api(&world, &contract, &elsewhere);
    assert!(!shows("delegators list", "1000 nym").contains("Alpha") && requests.load(Ordering::Relaxed) == 0);
    shows(&format!("delegators list --nym-api-url {elsewhere}"), name);

    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    use_api(&world, &contract, &format!("http://{}/", silent.local_addr().unwrap()));
    assert!(!shows("query rewarded-set", "mix layer 1").contains("warning"));

    let epoch = shows("query epoch", "; each lasts 60 minutes\nthe interval ends in 29 days, at 20");
    assert!(!epoch.contains("advanc"), "{epoch}");
    shows("query key-validity", "then every 24 epochs (24 hours)");
    let parameters = shows("query rewarding-params", "reward pool");
    assert_eq!(parameters.matches(" nym").count(), 4, "{parameters}");
    world.begin_turn(&contract).await;
    shows("query epoch", &format!("{} is advancing the epoch: rewarding nodes", world.account(0)));
}

#[tokio::test]
async fn small_losses_are_named_and_a_node_that_has_left_is_unbonded() {
    let (world, contract) = staked().await;
    let node = |owner, line: &str, code, words: &str| {
        world.types(owner, &format!("mixnet operators nymnode {line}"), code, words)
    };
    let held = world.balance(1);
    for spending in [
        "mixnet operators nymnode pledge increase --amount".to_owned(),
        "mixnet delegators delegate --mix-id 2 --amount".to_owned(),
        format!("account send {}", world.account(2)),
    ] {
        world.types(1, &format!("{spending} {held}unym"), 6, &format!("smaller than {held}unym plus a fee of "));
    }
    assert_eq!(world.balance(1), held);
    let fee = world.ok_as(3, &["account", "send", &world.account(2), "1nym", "--dry-run"])["fee"]["amount"].clone();
    let nearly_all = world.balance(3) - 2 * fee.as_str().unwrap().parse::<u128>().unwrap();
    world.types(3, &format!("account send {} {nearly_all}unym", world.account(2)), 0, "in block");

    world.begin_turn(&contract).await;
    let tiny = json!({"reward_node": {"node_id": 1, "params": {"performance": "0.002", "work_factor": "0.2"}}});
    world.asks(&format!("cosmwasm execute {contract} {tiny}"));
    world.finish_turn(&contract, &[2], ROLES);
    node(2, "rewards claim", 0, "claimed");
    let before = [world.balance(1), world.balance(4)];
    node(1, "rewards claim", 9, "error: this claim pays ");
    world.types(4, "mixnet delegators rewards claim --all", 9, "pass --force");
    assert_eq!([world.balance(1), world.balance(4)], before);
    node(1, "rewards claim --force", 0, "claimed");
    world.types(4, "mixnet delegators rewards claim --all --force", 0, "claimed");

    assert!(!node(2, "unbond", 0, "unbonds").contains(" loses "));
    node(1, "unbond --dry-run", 0, " nym in 1 delegation: after the unbonding");
    node(1, "unbond", 0, "the rewarders return them");
    let identity = world.asks("mixnet query node 1")["bond_information"]["node"]["identity_key"].clone();
    world.turn_epoch(&contract, &[1, 2], &[]).await;
    let unbonded = format!("node 1 of {} unbonded in block ", world.account(1));
    for line in ["node 1", "node", &format!("node {}", identity.as_str().unwrap())] {
        assert!(!world.types(1, &format!("mixnet query {line}"), 10, &unbonded).contains("not found"));
    }
    world.types(1, "mixnet query estimated-reward 1", 0, &unbonded);
    node(1, "unbond", 0, "node 1 unbonded in block ");
    node(1, "rewards claim", 10, &unbonded);
    world.types(1, "mixnet query node 3", 10, "bonded node 3 was not found");
}
