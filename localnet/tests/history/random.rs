//! Random staking over many epochs, while the servers are killed.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use futures::TryStreamExt as _;
use nym_files::format_date;
use nym_history::{MovementKind, NetworkDay, NetworkEpoch, NodeDay, NodeEpoch, Series, Statement};
use nyxd_client::mixnet::contract::types::Delegation;
use nyxd_client::{Execution, Gas, Ledger, SigningClient};
use nyxlet::mnemonic::PUBLIC_MNEMONIC;
use rand::rngs::StdRng;
use rand::seq::SliceRandom as _;
use rand::{Rng as _, SeedableRng as _};
use serde_json::{Value, json};

use super::contracts::{Deployed, NYM, unym};
use super::servers::{Server, backfill, postgres, reconciled, whole_statement};
use super::taxes::Exports;
use super::yields::compared_with_days;
use super::{Chain, our_contracts, rewriting};

#[tokio::test(flavor = "multi_thread")]
async fn every_statement_equals_the_chain_after_random_staking_and_kills() {
    let chain = Chain::start();
    let kinds = run(&chain.rpc(), Some(&chain), &our_contracts(), 61, 14).await;
    let expected = "Bonded Claimed Compounded Converted Delegated EarnedAsDelegator EarnedAsOperator Failed Fee HandedOver Opening PaymentHeld \
        PaymentReleased PledgeDecreased PledgeIncreased Received RedelegatedFrom RedelegatedTo Refunded Sent Unbonded Undelegated \
        VestingGranted VestingTransferred VestingWithdrawn";
    assert_eq!(kinds, expected.split(' ').map(str::to_owned).collect());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs a nyxd: run it through tests/engines/sending"]
async fn every_statement_equals_the_chain_on_nyxd() {
    let kinds = run(&std::env::var("NYXD_TEST_RPC").unwrap(), None, &our_contracts(), 62, 14).await;
    assert!(kinds.contains("Undelegated"), "{kinds:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs NYM_UPSTREAM, a folder with upstream's contracts or those of an earlier release"]
async fn every_statement_equals_the_chain_with_upstreams_programs() {
    let (chain, folder) = (Chain::start(), std::env::var("NYM_UPSTREAM").unwrap());
    let kinds = run(&chain.rpc(), Some(&chain), folder.as_ref(), 63, 30).await;
    assert!(
        ["Undelegated", "Unbonded", "Compounded", "Refunded"].iter().all(|kind| kinds.contains(*kind)),
        "{kinds:?}"
    );
}

/// Returns the kinds of rows that have occurred. With a `clock`, a day has two epochs.
async fn run(rpc: &str, clock: Option<&Chain>, contracts: &Path, seed: u64, epochs: u32) -> BTreeSet<String> {
    let (folder, mut rng) = (tempfile::tempdir().unwrap(), StdRng::seed_from_u64(seed));
    let deployed = Deployed::new(rpc, PUBLIC_MNEMONIC, contracts, 6).await;
    let (database, url) = postgres(folder.path()).await;
    let mut servers = [
        Server::start(&deployed, folder.path().join("a"), "").await,
        Server::start(&deployed, folder.path().join("b"), &url).await,
    ];
    let mut exports = None;
    prepare(&deployed).await;
    if let Some(clock) = clock {
        exports = Some(Exports::start(&deployed, folder.path()).await);
        clock.pass(1).await;
    }
    let users = deployed.users.iter().chain([&deployed.admin]).map(SigningClient::address);
    let accounts: Vec<_> = users.chain([deployed.mixnet.address(), deployed.vesting.address()]).collect();
    let mut truth = BTreeMap::new();
    for epoch in 0..epochs {
        let (victim, delay) = (rng.gen_range(0..2), Duration::from_millis(rng.gen_range(0..1000)));
        let kill = async {
            tokio::time::sleep(delay).await;
            servers[victim].kill_and_start().await;
        };
        let staking = async {
            end_epoch(&deployed, epoch % 3 == 2).await;
            for _ in 0..30 {
                act(&deployed, &mut rng).await;
            }
        };
        tokio::join!(kill, staking);
        if let Some(exports) = &mut exports {
            exports.after_epoch(&deployed, epoch).await;
        }
        if epoch % 2 == 1 && clock.is_some() {
            let date = format_date(deployed.chain().block_time(None).await.unwrap().unix_timestamp());
            for account in &accounts {
                truth.insert((date.clone(), account.to_string()), deployed.holdings(account).await);
            }
        }
        if let Some(clock) = clock {
            clock.pass(if epoch % 2 == 1 { 86_400 } else { 1 }).await;
        }
    }
    deployed.end_epoch().await;

    for server in &servers {
        server.catch_up(deployed.chain()).await;
        for ((date, account), held) in &truth {
            let day: Statement =
                server.get(&format!("/v1/history/accounts/{account}/statement?since={date}&until={date}")).await;
            assert_eq!(reconciled(day).closing, *held, "{account} on {date}");
        }
        check_figures(server, &deployed, epochs).await;
        compared_with_days(server).await;
    }
    if let Some(exports) = exports {
        exports.check(&deployed, &truth, &servers[0]).await;
    }
    let late = backfill(&deployed, &rewriting(rpc, remove_additions).await, &folder.path().join("late"), 0).await;
    let mut kinds = BTreeSet::new();
    for account in accounts {
        // A day's earnings have the time of the last block.
        let rows = |statement: &Statement| {
            let mut rows = Vec::from_iter(
                statement.rows.iter().map(|row| (row.height, row.description.clone(), row.change.parts())),
            );
            rows.sort();
            rows
        };
        let statement = whole_statement(&late, account).await;
        assert_eq!(statement.closing, deployed.holdings(account).await);
        for server in &servers {
            assert_eq!(
                rows(&reconciled(server.get(&format!("/v1/history/accounts/{account}/statement")).await)),
                rows(&statement)
            );
        }
        let is_listed = |kind: MovementKind| {
            use MovementKind::{Compounded, HandedOver, VestingWithdrawn};
            !kind.is_earning() && !matches!(kind, Compounded | HandedOver | VestingWithdrawn)
        };
        let amounts = statement.rows.iter().map(|row| i128::from(is_listed(row.kind)) * row.amount - row.fee);
        assert_eq!(amounts.sum::<i128>(), statement.closing.balance + statement.closing.vesting);
        for row in statement.rows {
            assert!(row.kind != MovementKind::Opening || row.amount == 1_000_000_000_000_000, "{row:?}");
            assert!(!row.kind.is_earning() || row.amount > 0, "{row:?}");
            if row.kind == MovementKind::HandedOver {
                assert!(row.counterparty.as_ref().is_some_and(|other| *other != statement.account), "{row:?}");
            }
            kinds.insert(format!("{:?}", row.kind));
        }
    }
    assert_eq!(late.coverage().await.unwrap().differences, 0);
    drop(servers);
    database.stop().await;
    kinds
}

async fn check_figures(server: &Server, deployed: &Deployed, epochs: u32) {
    let (days, by_epoch): (Series<NetworkDay>, Series<NetworkEpoch>) =
        (server.get("/v1/history/network/days").await, server.get("/v1/history/network/epochs").await);
    assert!(by_epoch.rows.iter().map(|row| row.epoch).eq(0..=epochs.into()));
    let paid: i128 = by_epoch.rows.iter().map(|row| row.figures.sums.delegator_reward).sum();
    assert!(paid > 0 && paid == days.rows.iter().map(|row| row.figures.sums.delegator_reward).sum::<i128>());
    let nodes: Vec<_> = deployed.mixnet.nodes_detailed().try_collect().await.unwrap();
    assert_eq!(usize::try_from(days.rows.last().unwrap().figures.nodes), Ok(nodes.len()));
    for node in nodes {
        let route = format!("/v1/history/nodes/{}", node.bond_information.node_id);
        let (days, epochs): (Series<NodeDay>, Series<NodeEpoch>) =
            (server.get(&format!("{route}/days")).await, server.get(&format!("{route}/epochs")).await);
        assert_eq!(
            days.rows.last().unwrap().figures.delegated.unsigned_abs(),
            node.rewarding_details.delegates.to_uint_floor().u128()
        );
        assert_eq!(
            usize::try_from(days.rows.iter().flat_map(|day| day.roles.values()).sum::<i64>()),
            Ok(epochs.rows.len())
        );
        assert!(epochs.rows.iter().all(|epoch| epoch.role != "unknown"));
    }
}

/// Makes events look as they did before mixnet contract 1.7.0. Moves are as new as the attributes.
fn remove_additions(result: &mut Value) {
    for transaction in result.get_mut("txs_results").and_then(Value::as_array_mut).into_iter().flatten() {
        let events = transaction["events"].as_array_mut().unwrap();
        events.retain(|event| event["type"] != "wasm-v2_refund" && event["type"] != "wasm-v2_vested_stake_migration");
        for event in events
            .iter_mut()
            .filter(|event| event["type"] != "wasm-v2_redelegation" && event["type"] != "wasm-v2_partial_undelegation")
        {
            let is_added = |attribute: &Value| {
                ["account", "node", "principal", "reward", "proxy"].iter().any(|key| attribute["key"] == *key)
            };
            event["attributes"].as_array_mut().unwrap().retain(|attribute| !is_added(attribute));
        }
    }
}

async fn prepare(deployed: &Deployed) {
    let (users, vesting) = (&deployed.users, deployed.vesting.address());
    for user in &users[..4] {
        let schedule = json!({"start_time": 1, "period_seconds": 1, "num_periods": 1});
        let grant = json!({"create_account": {"owner_address": user.address(), "vesting_spec": schedule, "cap": {"percent": "1"}}});
        drop(deployed.admin.execute(vesting, &grant, vec![unym(900_000 * NYM)], "").await);
    }
    drop(
        users[0].execute(vesting, &json!({"transfer_ownership": {"to_address": users[4].address()}}), vec![], "").await,
    );
    for (key, user) in (0..3).zip(users) {
        assert!(
            deployed.bond(user, [key; 32], 9000 * NYM, true).await
                || deployed.bond(user, [key; 32], 7000 * NYM, false).await
        );
    }
}

/// If payments `fail`, the vesting contract has other code until the epoch has ended, which refuses them.
async fn end_epoch(deployed: &Deployed, fail: bool) {
    let (admin, mixnet, vesting) = (&deployed.admin, deployed.mixnet.address(), deployed.vesting.address());
    let own_code = admin.queries().contract_info(vesting).await.unwrap().code_id;
    if fail {
        let probe =
            std::fs::read(concat!(env!("CARGO_MANIFEST_DIR"), "/../target/contracts/foreign/probe.wasm")).unwrap();
        let (other_code, _) = admin.upload(&probe, "").await.unwrap();
        admin.migrate(vesting, other_code, &json!({"steps": []}), "").await.unwrap();
    }
    deployed.end_epoch().await;
    if fail {
        admin.migrate(vesting, own_code, &json!({}), "").await.unwrap();
        for user in &deployed.users {
            drop(admin.execute(mixnet, &json!({"withdraw_unpaid": {"owner": user.address()}}), vec![], "").await);
        }
    }
}

/// Sends one message, which the contract may refuse.
pub async fn act(deployed: &Deployed, rng: &mut StdRng) {
    let [user, other] = [(); 2].map(|()| deployed.users.choose(rng).unwrap());
    let (mixnet, vesting) = (deployed.mixnet.address(), deployed.vesting.address());
    let nodes: Vec<u32> = deployed.mixnet.nodes().map_ok(|bond| bond.node_id).try_collect().await.unwrap();
    let held: Vec<Delegation> = deployed.mixnet.delegator_delegations(user.address()).try_collect().await.unwrap();
    let any = nodes.choose(rng).copied().unwrap_or(1);
    let node = held.choose(rng).map_or(any, |delegation| delegation.node_id);
    // Equal amounts are the hardest to tell apart.
    let amount = unym(if rng.gen_bool(0.4) { 500 * NYM } else { rng.gen_range(100 * NYM..5000 * NYM) });
    let send = async |contract, message: Value, pays: bool| {
        user.execute(contract, &message, Vec::from_iter(pays.then(|| amount.clone())), "").await.is_ok()
    };
    let either =
        async |own: Value, pays, vested: Value| send(mixnet, own, pays).await | send(vesting, vested, false).await;
    let _is_accepted = match rng.gen_range(0..30) {
        0..=3 => send(mixnet, json!({"delegate": {"node_id": any}}), true).await,
        4..=6 => send(vesting, json!({"delegate_to_mixnode": {"mix_id": any, "amount": amount}}), false).await,
        7 => send(mixnet, json!({"undelegate": {"node_id": node}}), false).await,
        8 | 9 => send(vesting, json!({"undelegate_from_mixnode": {"mix_id": node}}), false).await,
        10 => {
            either(
                json!({"withdraw_delegator_reward": {"node_id": node}}),
                false,
                json!({"claim_delegator_reward": {"mix_id": node}}),
            )
            .await
        }
        11 => send(mixnet, json!({"undelegate_part": {"node_id": node, "amount": unym(123 * NYM)}}), false).await,
        12 | 13 => {
            let amount = rng.gen_bool(0.5).then(|| unym(77 * NYM));
            send(mixnet, json!({"redelegate": {"node_id": node, "to_node_id": any, "amount": amount}}), false).await
        }
        14 | 15 => deployed.bond(user, rng.r#gen(), 6000 * NYM, rng.gen_bool(0.5)).await,
        16 => either(json!({"unbond_nym_node": {}}), false, json!({"unbond_mixnode": {}})).await,
        17 => either(json!({"pledge_more": {}}), true, json!({"pledge_more": {"amount": amount}})).await,
        18 => {
            either(
                json!({"decrease_pledge": {"decrease_by": amount}}),
                false,
                json!({"decrease_pledge": {"amount": amount}}),
            )
            .await
        }
        19 => either(json!({"withdraw_operator_reward": {}}), false, json!({"claim_operator_reward": {}})).await,
        20 => {
            send(mixnet, json!({"delegate": {"node_id": any}}), true).await
                && send(mixnet, json!({"cancel_request": {"request": {"delegation": {"node_id": any}}}}), false).await
        }
        21 => {
            send(mixnet, json!({"pledge_more": {}}), true).await
                && send(mixnet, json!({"cancel_request": {"request": "pledge_change"}}), false).await
        }
        22 => send(mixnet, json!({"migrate_vested_delegation": {"mix_id": node}}), false).await,
        23 => send(mixnet, json!({"migrate_vested_mix_node": {}}), false).await,
        24 | 25 => {
            let own =
                deployed.mixnet.owned_node(user.address()).await.unwrap().map(|node| node.bond_information.node_id);
            send(mixnet, json!({"offer_node": {"to": other.address()}}), false).await
                && other.execute(mixnet, &json!({"accept_node": {"node_id": own}}), vec![], "").await.is_ok()
        }
        26 => {
            send(vesting, json!({"withdraw_vested_coins": {"amount": amount}}), false).await
                && send(vesting, json!({"update_staking_address": {"to_address": other.address()}}), false).await
        }
        27 => send(mixnet, json!({"return_delegations": {"node_id": node}}), false).await,
        28 => user.send(other.address(), vec![amount.clone()], "rent\0'); --").await.is_ok(),
        _ => {
            let failing = Execution {
                contract: mixnet.clone(),
                message: br#"{"delegate":{"node_id":999}}"#.into(),
                funds: vec![amount.clone()],
            };
            Ledger::execute(user, vec![failing], "", Gas::Limit(400_000).into()).await.is_ok()
        }
    };
}
