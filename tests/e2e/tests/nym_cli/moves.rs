//! Moving stake, and what a delegator sees of rising costs.

use std::fs;
use std::time::Duration;

use nyxlet::chain::Moment;
use serde_json::json;

use crate::nym_cli::World;
use crate::nym_cli::typing::answers;

/// Three nodes, and 1000 nym of account 4 on the first. Returns the contract too.
async fn staked() -> (World, String) {
    let world = World::start();
    let contract = world.deploy_mixnet();
    for node in 1..=3 {
        world.types(node, &format!("mixnet operators identity-key generate --private-key {node}.pem"), 0, "");
        let bond =
            format!("mixnet operators nymnode bond --host a.example --amount 500000nym --private-key {node}.pem");
        world.types(node, &bond, 0, "bonded");
    }
    world.types(4, "mixnet delegators delegate --mix-id 1 --amount 1000nym", 0, "");
    world.types(4, "mixnet delegators redelegate --mix-id 1 --to-mix-id 2", 6, "begins at the end of the epoch");
    world.turn_epoch(&contract, &[], &[("l1", &[1]), ("l2", &[2])]).await;
    (world, contract)
}

/// Node and nym of each delegation of account 4.
fn stakes(world: &World) -> Vec<(u64, u64)> {
    let list = world.ok_as(4, &["mixnet", "delegators", "list"]);
    let stakes = list["delegations"].as_array().unwrap().iter().map(|delegation| {
        let amount: u64 = delegation["amount"]["amount"].as_str().unwrap().parse().unwrap();
        (delegation["node_id"].as_u64().unwrap(), amount / crate::nym_cli::TOKEN)
    });
    stakes.collect()
}

#[tokio::test]
async fn stake_is_moved_and_withdrawn_in_parts() {
    let (world, contract) = staked().await;
    let stake = |line: &str, code, words: &str| world.types(4, &format!("mixnet delegators {line}"), code, words);
    stake("redelegate --mix-id 1 --to-mix-id 3", 0, "your delegation moves from node 1 to node 3");
    stake("undelegate --mix-id 1", 0, "");
    stake("cancel undelegate --mix-id 1", 0, "a queued redelegation moves all your stake from node 1 to node 3");
    stake("cancel redelegate --mix-id 1", 0, "in block");
    stake("cancel redelegate --mix-id 1", 10, "a queued redelegation");
    stake("undelegate --mix-id 1 --amount 1001nym", 6, "error: give an amount above 0 and up to 1000 nym");
    stake(
        "redelegate --mix-id 1 --to-mix-id 1",
        6,
        "error: the stake is already on that node: name another; nothing was paid",
    );
    stake("undelegate --mix-id 1 --amount 900nym", 0, "900 nym are returned");
    stake("cancel undelegate --mix-id 1", 0, "cancelled the queued partial undelegations from node 1");
    stake("redelegate --mix-id 1 --to-mix-id 2 --amount 300nym", 0, "300 nym move from node 1 to node 2");
    stake("list", 0, "moved to node 2 at the end of the epoch");
    world.types(0, "mixnet query pending-events", 0, "moves 300 nym from node 1 to node 2");
    world.turn_epoch(&contract, &[1, 2], &[]).await;
    assert_eq!(stakes(&world), [(1, 700), (2, 300)]);

    stake("undelegate --mix-id 2 --amount 100nym", 0, "");
    world.chain.chain().warp(Moment::By(Duration::from_secs(7200))).await.unwrap();
    stake("list", 0, "complete-exits");
    world.types(4, "mixnet complete-exits", 0, "completed 1 of 1");
    assert_eq!(stakes(&world), [(1, 700), (2, 200)]);
}

#[tokio::test]
async fn a_table_moves_freed_stake_before_it_uses_the_balance() {
    let (world, contract) = staked().await;
    let table = |rows: &str, words: &str| {
        fs::write(world.path("stake.csv"), rows).unwrap();
        world.types(4, "mixnet delegators delegate-multi --yes --input stake.csv", 0, words)
    };
    fs::write(world.path("stake.csv"), "1,200\n2,300").unwrap();
    let plan = "1000 nym becomes 200 nym, 500 nym return at the end of the epoch, 300 nym move to node 2";
    world.types(4, "mixnet delegators delegate-multi --input stake.csv --dry-run", 0, plan);
    let before = world.balance(4);
    for rows in ["1,0\n2,900\n3,100", "1,200\n2,300\n3,400"] {
        table(rows, "in block");
        table(rows, "already match");
    }
    assert!(before - world.balance(4) < 10_000_000, "only fees are paid");
    table("1,200\n2,300\n3,550", "400 nym becomes 550 nym");
    world.turn_epoch(&contract, &[1, 2], &[]).await;
    assert_eq!(stakes(&world), [(1, 200), (2, 300), (3, 550)]);
}

#[tokio::test]
async fn a_queued_rise_is_shown_and_tables_fit_the_terminal() {
    let (world, _) = staked().await;
    // The chain has no names or scores, so the list warns and goes on.
    let nodes = format!("mixnet query nodes --nym-api-url {}", world.chain.rpc_url());
    let yearly = || world.asks(&nodes)[0]["expected_yield"].as_str().unwrap().parse::<f64>().unwrap();
    let before = yearly();
    let change = "mixnet operators nymnode settings update-cost-parameters";
    world.types(1, &format!("{change} --profit-margin-percent 0 --interval-operating-cost 41nym"), 0, "");
    assert!(yearly() <= before, "a fall that comes with a rise does not count");
    world.types(1, &format!("{change} --profit-margin-percent 95"), 0, "");
    assert!(yearly() < before);
    let rise = "20 % -> 95 %";
    assert!(world.types(0, &nodes, 0, rise).contains("Identity Key"));
    world.types(5, "mixnet delegators delegate --mix-id 1 --amount 1nym", 0, rise);
    world.types(4, "mixnet delegators list", 0, rise);
    world.types(4, "mixnet query estimated-reward 1", 0, rise);
    assert_eq!(world.ok_as(4, &["mixnet", "delegators", "list"])["cost_rises"][0]["node_id"], json!(1));
    for (line, words) in [(nodes.as_str(), "columns hidden"), ("mixnet delegators list", "1000 nym")] {
        let shown = answers(world.typed(4, line).env("COLUMNS", "80"), 0, words);
        assert!(shown.lines().all(|line| line.starts_with("warning") || line.chars().count() <= 80), "{shown}");
    }
}
