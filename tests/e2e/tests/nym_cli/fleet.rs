//! Commands for a set of accounts, and their repetition.

use std::fs;
use std::process::{Command, Stdio};

use nym_network::Network;
use nyxd_client::QueryClient;
use nyxd_client::mixnet::Mixnet;
use serde_json::{Value, json};

use crate::nym_cli::interrupted::kill;
use crate::nym_cli::typing::answers;
use crate::nym_cli::{World, text};

const NYMNODE: &str = "mixnet operators nymnode";
const ROLES: &[(&str, &[u32])] = &[("l1", &[1]), ("l2", &[2]), ("l3", &[3])];

impl World {
    /// A line for some accounts of the mnemonic.
    fn for_set(&self, indexes: &str, line: &str) -> Command {
        self.bare(&format!("-c network.env --mnemonic-file words --account-index {indexes} {line}"))
    }

    fn queries(&self) -> QueryClient {
        QueryClient::from_network(&Network::local(&self.chain.rpc_url(), &self.chain.rpc_url()).unwrap()).unwrap()
    }

    /// How many transactions each account has made.
    async fn sequences(&self, accounts: &[String]) -> Vec<u64> {
        let (queries, mut sequences) = (self.queries(), Vec::new());
        for account in accounts {
            sequences.push(queries.existing_account(&account.parse().unwrap()).await.unwrap().sequence);
        }
        sequences
    }

    /// Makes a key for each owner's node, and writes the table `nodes.csv`.
    fn write_nodes(&self, owners: &[String]) {
        let mut table = "Owner;host;amount;private_key;note\n".to_owned();
        for (number, owner) in owners.iter().enumerate() {
            self.types(0, &format!("mixnet operators identity-key generate --private-key {number}.pem"), 0, "");
            table += &format!("{owner};node{number}.example;5000 nym;{number}.pem;rack 1\n");
        }
        fs::write(self.path("nodes.csv"), table).unwrap();
    }
}

/// The rows of a command that has to end with this code.
#[track_caller]
fn rows(command: &mut Command, code: i32) -> Vec<Value> {
    let output = command.args(["-o", "json"]).output().unwrap();
    assert_eq!(output.status.code(), Some(code), "{}{}", text(&output.stdout), text(&output.stderr));
    serde_json::from_slice::<Value>(&output.stdout).unwrap()["accounts"].as_array().unwrap().clone()
}

fn column(rows: &[Value], key: &str) -> Value {
    rows.iter().map(|row| row[key].clone()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_command_for_a_set_that_is_killed_halfway_and_repeated_does_each_thing_once() {
    /// Two more than are sent side by side.
    const OWNERS: &str = "10-21";
    let world = World::start();
    let contract = world.deploy_mixnet();
    let (queries, treasury) = (world.queries(), world.account(9));
    let mixnet = Mixnet::new(queries.clone(), contract.parse().unwrap());
    let sweep = format!("account send {treasury} all");
    let owners = column(&rows(&mut world.for_set(OWNERS, &sweep), 0), "address");
    let owners: Vec<String> = serde_json::from_value(owners).unwrap();
    fs::write(world.path("pay.csv"), owners.iter().map(|owner| format!("{owner},5010nym\n")).collect::<String>())
        .unwrap();
    world.types(0, "account send-multiple --input pay.csv --yes", 0, "sent");
    world.write_nodes(&owners);

    let interrupt = async |line: &str, senders: usize| {
        let line = format!("{line} --yes");
        let before = world.sequences(&owners).await;
        let mut first = world.pending(&mut world.for_set(OWNERS, &line));
        world.wait_for_mempool(&mut first, senders.min(10));
        kill(first);
        // The second run meets the transactions of the first in the mempool.
        let mut second = world.for_set(OWNERS, &line).stdout(Stdio::null()).spawn().unwrap();
        rows(&mut world.for_set("1-9", &format!("{sweep} --dry-run")), 0);
        assert_eq!(second.try_wait().unwrap(), None, "{line}");
        world.resume_blocks().await;
        assert!(second.wait().unwrap().success(), "{line}");
        assert_eq!(column(&rows(&mut world.for_set(OWNERS, &line), 0), "sent"), json!(vec![false; 12]), "{line}");
        let after = world.sequences(&owners).await;
        let mut made: Vec<u64> = after.iter().zip(before).map(|(after, before)| after - before).collect();
        made.retain(|transactions| *transactions > 0);
        assert_eq!(made, vec![1; senders], "{line}");
    };
    interrupt(&format!("{NYMNODE} bond-multi --input nodes.csv"), 12).await;
    interrupt(&format!("{NYMNODE} settings update-cost-parameters --profit-margin-percent 11"), 12).await;
    assert_eq!(mixnet.number_of_pending_events().await.unwrap().interval_events, 12);

    world.turn_epoch(&contract, &[], ROLES).await;
    world.turn_epoch(&contract, &[1, 2, 3], &[]).await;
    let (held, mut earned) = (world.balance(9), 0);
    for (number, owner) in owners.iter().enumerate() {
        let owner = owner.parse().unwrap();
        let bond = mixnet.owned_node(&owner).await.unwrap().unwrap().bond_information;
        assert_eq!(bond.node.host, format!("node{number}.example"));
        earned += mixnet.pending_operator_reward(&owner).await.unwrap().amount_earned.unwrap().amount.u128();
    }
    interrupt(&format!("{NYMNODE} rewards claim --to {treasury}"), 3).await;
    assert!(earned > 0 && world.balance(9) == held + earned, "{earned}");

    interrupt(&format!("{NYMNODE} unbond"), 12).await;
    world.turn_epoch(&contract, &[], &[]).await;
    answers(&mut world.for_set(OWNERS, &format!("{NYMNODE} unbond")), 0, "node 12 unbonded in block");
    interrupt(&sweep, 12).await;
    for owner in &owners {
        assert!(queries.balance(&owner.parse().unwrap(), "unym").await.unwrap().amount.is_zero());
    }
    assert!(world.balance(9) > held + earned + 12 * 5_009_000_000, "the fees are below 1 nym each");
}

#[tokio::test]
async fn a_set_has_one_plan_and_an_account_that_fails_does_not_stop_the_others() {
    let world = World::start();
    let contract = world.deploy_mixnet();
    let add = |rest: &str| world.unlocked(&format!("keys add {rest} --recover --mnemonic-file words"));
    answers(&mut add("owner --account-index 1-2"), 0, "owner-2");
    answers(&mut add("owner --account-index 1-3"), 0, "owner-3");
    answers(&mut add("other-2 --account-index 7"), 0, "other-2");
    answers(&mut add("other --account-index 1-2"), 9, "a key has it already");
    let owners = [1, 2, 3].map(|index| world.account(index));
    let line = |words: &str| format!("-c network.env {NYMNODE} {words}");
    let set = |words: &str| world.unlocked(&line(&format!("{words} --from owner-*")));
    world.write_nodes(&["owner-1".to_owned(), world.account(2)]);

    // Nothing is sent without a confirmation and the passphrase, and a dry run needs neither.
    let bond = line("bond-multi --input nodes.csv");
    let plan = "plan: 2 accounts, 2 transactions, in all 10000 nym, fee about ";
    answers(&mut world.bare(&format!("{bond} --dry-run")), 0, plan);
    assert!(answers(&mut world.unlocked(&bond), 2, "pass --yes").contains("owner-2: bond node1.example"));
    answers(&mut world.bare(&format!("{bond} --yes")), 4, "it needs a passphrase");
    answers(&mut world.bare(&format!("{bond} --generate-only")), 2, "name one account");
    let table = fs::read_to_string(world.path("nodes.csv")).unwrap();
    for (wrong, reason) in [
        (table.replace("note", "skip"), "line 1 of wrong.csv: there is no column `skip`: use "),
        (table.replace("5000 nym;1", "5000;1"), "line 3 of wrong.csv: a number without a unit"),
        (table.replace("1.pem", "0.pem"), "an earlier row has it"),
        (table.replace(&owners[1], &owners[0]), "has an earlier row"),
        (table.replace("Owner", "account"), "the column `owner`"),
    ] {
        fs::write(world.path("wrong.csv"), wrong).unwrap();
        answers(&mut world.unlocked(&line("bond-multi --input wrong.csv --yes")), 9, reason);
    }
    assert_eq!(world.sequences(&owners).await, [0, 0, 0]);
    let bonded = rows(&mut world.unlocked(&format!("{bond} --yes")), 0);
    let nodes: Vec<u32> = serde_json::from_value(column(&bonded, "node_id")).unwrap();
    let other_pledge = line("bond --host node0.example --amount 6000nym --private-key 0.pem --from owner-1");
    answers(&mut world.unlocked(&other_pledge), 6, "is bonded already, but with a pledge of 5000 nym");

    // The gate's doubts hold, and the third account has no node.
    world.types(1, &format!("account send {} all", owners[2]), 9, "could pay no fee");
    let doubted = rows(&mut set("settings update-config --host 0.0.0.0 --yes"), 13);
    assert_eq!(column(&doubted, "exit_code"), json!([9, 9, 10]));
    fs::write(
        world.path("hosts.csv"),
        "owner,host,http-api-port,restore-default-http-port\nowner-1,node0.example,,true\nowner-2,b.example,81\n",
    )
    .unwrap();
    let moved = rows(&mut world.unlocked(&line("settings update-config-multi --input hosts.csv --yes")), 0);
    assert_eq!(column(&moved, "sent"), json!([false, true]));
    let node = &world.asks(&format!("mixnet query node {}", nodes[1]))["bond_information"]["node"];
    assert_eq!((&node["host"], &node["custom_http_port"]), (&json!("b.example"), &json!(81)));
    let costs = rows(&mut set("settings update-cost-parameters --profit-margin-percent 5 --yes"), 13);
    assert_eq!(column(&costs, "sent"), json!([true, true, null]));

    // A reward below the fee is left in a set, and refused for one account.
    world.turn_epoch(&contract, &[], &[("l1", &nodes[..1])]).await;
    world.begin_turn(&contract).await;
    let tiny = json!({"reward_node": {"node_id": nodes[0], "params": {"performance": "0.002", "work_factor": "0.2"}}});
    world.asks(&format!("cosmwasm execute {contract} {tiny}"));
    world.finish_turn(&contract, &[], &[]);
    answers(&mut world.bare(&line("rewards claim --from owner-1,owner-2")), 0, "less than the fee");
    world.types(1, &format!("{NYMNODE} rewards claim --to owner-3"), 9, "this claim pays");

    // Each cause has its code.
    let claim = format!("{NYMNODE} rewards claim");
    world.types(2, &claim, 14, "nothing to claim");
    world.types(3, &claim, 10, "was not found");
    world.types(2, &format!("{NYMNODE} unbond"), 0, "transaction ");
    world.types(2, &claim, 12, "is leaving");
    world.types(2, &format!("account send {} all --dry-run", owners[2]), 0, "note: stake returns to ");
    answers(&mut world.for_set("3-4", &claim), 10, "index 4: FAILS");
    answers(&mut set("pledge increase --amount 1nym"), 2, "takes one account");
    answers(&mut world.bare(&line("unbond --from nobody-*")), 9, "no stored key matches");
    assert_eq!(world.sequences(&owners).await, [2, 4, 0]);
}
