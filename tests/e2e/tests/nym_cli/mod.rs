//! The program `nym-cli` itself, as an operator and a delegator use it: from nothing to paid rewards and back.

#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

mod advice;
mod bulk;
mod documented;
mod examples;
mod figures;
mod fleet;
mod founding;
mod gate;
mod interrupted;
mod keys;
mod leases;
mod moves;
mod offline;
mod rehearsal;
mod status;
mod typing;

use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::Duration;

use nym_network::{Network, NymContracts};
use nyxlet::chain::Moment;
use nyxlet::mnemonic::PUBLIC_MNEMONIC;
use nyxlet::{Config, Handle, Nyxlet};
use serde_json::{Value, json};

const TOKEN: u64 = 1_000_000;

/// A chain, a folder, and the program.
struct World {
    chain: Handle,
    folder: tempfile::TempDir,
}

impl World {
    fn start() -> Self {
        let world = Self { chain: Nyxlet::start(Config::default()).unwrap(), folder: tempfile::tempdir().unwrap() };
        world.write_network(NymContracts::default());
        let words = world.path("words");
        std::fs::write(&words, PUBLIC_MNEMONIC).unwrap();
        only_for_owner(&words);
        world
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn file(&self, name: &str) -> String {
        self.path(name).to_str().unwrap().to_owned()
    }

    fn write_network(&self, contracts: NymContracts) {
        let mut network = Network::local(&self.chain.rpc_url(), &self.chain.rpc_url()).unwrap();
        network.details.contracts = contracts;
        network.rewarding_validator_address = Some(self.account(0));
        network.write_env_file(&self.path("network.env")).unwrap();
    }

    fn account(&self, index: usize) -> String {
        self.chain.accounts()[index].address.clone()
    }

    /// Runs a command as an account of the chain's mnemonic.
    fn run_as(&self, index: u32, arguments: &[&str]) -> Output {
        let (network, words, index) = (self.file("network.env"), self.file("words"), index.to_string());
        let mut all = vec!["-c", &network, "--mnemonic-file", &words, "--account-index", &index, "-o", "json"];
        all.extend(arguments);
        nym_cli(&all).env("HOME", self.folder.path()).output().unwrap()
    }

    /// Runs a command that must succeed, and reads its JSON.
    fn ok_as(&self, index: u32, arguments: &[&str]) -> Value {
        let output = self.run_as(index, arguments);
        let (stdout, stderr) = (text(&output.stdout), text(&output.stderr));
        assert!(output.status.success(), "{arguments:?}: {stderr}");
        serde_json::from_str(&stdout).unwrap_or_else(|error| panic!("{arguments:?}: {error}: {stdout}"))
    }

    /// Runs a command that must fail with an exit code, and reads the error.
    fn fails_as(&self, index: u32, code: i32, arguments: &[&str]) -> Value {
        let output = self.run_as(index, arguments);
        let (stdout, stderr) = (text(&output.stdout), text(&output.stderr));
        assert_eq!(output.status.code(), Some(code), "{arguments:?}: {stdout}{stderr}");
        assert_eq!(stdout, "", "{arguments:?}");
        let error: Value = serde_json::from_str(stderr.lines().last().unwrap()).unwrap();
        assert_eq!(error["exit_code"], code);
        error
    }

    /// Uploads a contract with the program.
    fn upload(&self, contract: &str) -> Value {
        let wasm = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../target/contracts").join(contract);
        assert!(wasm.exists(), "{} is missing: run scripts/contracts first", wasm.display());
        self.ok_as(0, &["cosmwasm", "upload", "--wasm-path", wasm.to_str().unwrap()])["code_id"].clone()
    }

    /// Uploads and makes the mixnet contract with the program, and writes it into the network's file.
    fn deploy_mixnet(&self) -> String {
        let code_id = self.upload("mixnet_contract.wasm");
        let account = self.account(0);
        let message = self.ok_as(
            0,
            &[
                "--vesting-contract-address",
                &account,
                "cosmwasm",
                "generate-init-message",
                "mixnet",
                "--current-nym-node-version",
                "1.20.0",
                "--entry-gateways",
                "1",
                "--exit-gateways",
                "1",
                "--mixnodes",
                "3",
            ],
        );
        let made = self.ok_as(0, &["cosmwasm", "init", &code_id.to_string(), "--init-message", &message.to_string()]);
        let contract = made["contract_address"].as_str().unwrap().to_owned();
        self.write_network(NymContracts { mixnet_contract_address: Some(contract.clone()), ..NymContracts::default() });
        // Rewards are paid from what the contract holds.
        self.ok_as(0, &["account", "send", &contract, &(100_000 * TOKEN).to_string(), "--force"]);
        contract
    }

    /// Turns the epoch after its hour: rewards, reconciles, assigns.
    async fn turn_epoch(&self, contract: &str, rewarded: &[u32], next: &[(&str, &[u32])]) {
        self.begin_turn(contract).await;
        self.finish_turn(contract, rewarded, next);
    }

    async fn begin_turn(&self, contract: &str) {
        self.chain.chain().warp(Moment::By(Duration::from_secs(3601))).await.unwrap();
        self.ok_as(0, &["cosmwasm", "execute", contract, r#"{"begin_epoch_transition":{}}"#]);
    }

    fn finish_turn(&self, contract: &str, rewarded: &[u32], next: &[(&str, &[u32])]) {
        let execute = |message: Value| self.ok_as(0, &["cosmwasm", "execute", contract, &message.to_string()]);
        for node_id in rewarded {
            let params = json!({"performance": "1", "work_factor": "0.2"});
            execute(json!({"reward_node": {"node_id": node_id, "params": params}}));
        }
        execute(json!({"reconcile_epoch_events": {"limit": null}}));
        for role in ["xg", "eg", "l1", "l2", "l3", "stb"] {
            let nodes = next.iter().find(|(name, _)| *name == role).map_or(&[][..], |(_, nodes)| *nodes);
            execute(json!({"assign_roles": {"assignment": {"role": role, "nodes": nodes}}}));
        }
    }

    fn balance(&self, index: usize) -> u128 {
        let found = self.ok_as(0, &["account", "balance", &self.account(index), "--denom", "unym"]);
        found["balances"][0]["amount"].as_str().unwrap().parse().unwrap()
    }
}

/// The program in a clean environment.
fn nym_cli(arguments: &[&str]) -> Command {
    let mut command = localnet::command("nym-cli").unwrap();
    command.args(arguments).env("HOME", env!("CARGO_TARGET_TMPDIR"));
    command
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).unwrap()
}

fn only_for_owner(path: &Path) {
    use std::os::unix::fs::PermissionsExt;
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o600)).unwrap();
}

#[tokio::test]
async fn a_node_is_bonded_delegated_to_rewarded_and_left() {
    let world = World::start();
    let contract = world.deploy_mixnet();

    // One node in one command, the other in the separate steps.
    let key = world.file("one.pem");
    let one = world.ok_as(1, &["mixnet", "operators", "identity-key", "generate", "--private-key", &key]);
    let bonded = world.ok_as(
        1,
        &[
            "mixnet",
            "operators",
            "nymnode",
            "bond",
            "--host",
            "203.0.113.7",
            "--amount",
            "100000000",
            "--private-key",
            &key,
        ],
    );
    assert_eq!((&bonded["node_id"], &bonded["identity_key"]), (&json!(1), &one["identity_key"]));

    let second_key = world.file("two.pem");
    let two = world.ok_as(2, &["mixnet", "operators", "identity-key", "generate", "--private-key", &second_key]);
    let identity = two["identity_key"].as_str().unwrap();
    let arguments = [
        "--host",
        "node.example",
        "--http-api-port",
        "8081",
        "--identity-key",
        identity,
        "--profit-margin-percent",
        "35",
    ];
    let nymnode = |command: &'static str, amount: &'static str, more: &[&'static str]| {
        let mut all = vec!["mixnet", "operators", "nymnode", command, "--amount", amount];
        all.extend(arguments);
        all.extend(more);
        all.into_iter().map(str::to_owned).collect::<Vec<_>>()
    };
    let payload = nymnode("create-node-bonding-sign-payload", "150000000", &[]);
    let payload = world.ok_as(2, &payload.iter().map(String::as_str).collect::<Vec<_>>())["data"].clone();
    let signed = world.ok_as(
        2,
        &[
            "mixnet",
            "operators",
            "identity-key",
            "sign",
            "--private-key",
            &second_key,
            "--base58-msg",
            payload.as_str().unwrap(),
        ],
    );
    assert_eq!(signed["encoded_message"], payload);
    let signature = signed["encoded_signature"].as_str().unwrap();
    let before = world.balance(2);
    let mut other = nymnode("bond", "150000001", &[]);
    other.extend(["--signature".to_owned(), signature.to_owned()]);
    let refused = world.fails_as(2, 9, &other.iter().map(String::as_str).collect::<Vec<_>>());
    assert!(refused["error"].as_str().unwrap().contains("nonce 0"), "{refused}");
    assert_eq!(world.balance(2), before, "a changed amount is refused before anything is paid");
    let mut right = nymnode("bond", "150000000", &[]);
    right.extend(["--signature".to_owned(), format!("\"encoded_signature\": \"{signature}\"")]);
    assert_eq!(world.ok_as(2, &right.iter().map(String::as_str).collect::<Vec<_>>())["node_id"], 2);

    let nodes = world.ok_as(0, &["mixnet", "query", "nodes"]);
    assert_eq!(nodes.as_array().unwrap().len(), 2);
    assert_eq!(nodes[1]["bond_information"]["node"]["host"], "node.example");
    assert_eq!(nodes[1]["rewarding_details"]["cost_params"]["profit_margin_percent"], "0.35");
    let found = world.ok_as(0, &["mixnet", "query", "node", identity]);
    assert_eq!(found["bond_information"]["node_id"], 2);

    // Delegations, by number and by identity.
    world.ok_as(3, &["mixnet", "delegators", "delegate", "--mix-id", "1", "--amount", "500000000000"]);
    world.ok_as(3, &["mixnet", "delegators", "delegate", "--identity-key", identity, "--amount", "700000000000"]);
    let mine = world.ok_as(3, &["mixnet", "delegators", "list"]);
    assert_eq!((mine["delegations"].as_array().unwrap().len(), mine["pending"].as_array().unwrap().len()), (0, 2));
    let waiting = world.ok_as(0, &["mixnet", "query", "pending-events"]);
    assert_eq!(waiting["epoch_events"].as_array().unwrap().len(), 2);

    let roles: &[(&str, &[u32])] = &[("xg", &[1]), ("eg", &[2])];
    world.turn_epoch(&contract, &[], roles).await;
    let set = world.ok_as(0, &["mixnet", "query", "rewarded-set"]);
    assert_eq!(
        (&set["epoch_id"], &set["exit_gateways"], &set["entry_gateways"]),
        (&json!(1), &json!([1]), &json!([2]))
    );
    assert_eq!(world.ok_as(0, &["mixnet", "query", "gateways"]).as_array().unwrap().len(), 2);
    assert_eq!(world.ok_as(0, &["mixnet", "query", "mixnodes"]), json!([]));
    assert_eq!(
        world.ok_as(0, &["mixnet", "query", "delegations", "--node-id", "2"])[0]["amount"]["amount"],
        "700000000000"
    );
    let epoch = world.ok_as(0, &["mixnet", "query", "epoch"]);
    assert_eq!(
        (&epoch["interval"]["total_elapsed_epochs"], &epoch["status"]["state"]),
        (&json!(1), &json!("in_progress"))
    );
    assert_eq!(world.ok_as(0, &["mixnet", "query", "rewarding-params"])["rewarded_set"]["mixnodes"], 3);

    // A second epoch pays.
    world.turn_epoch(&contract, &[1, 2], roles).await;
    for (index, command) in [
        (1, &["mixnet", "operators", "nymnode", "rewards", "claim"][..]),
        (3, &["mixnet", "delegators", "rewards", "claim", "--mix-id", "1"][..]),
        (3, &["mixnet", "delegators", "rewards", "claim", "--identity-key", identity][..]),
    ] {
        let claimed = world.ok_as(index, command);
        let amount: u64 = claimed["amount"]["amount"].as_str().unwrap().parse().unwrap();
        assert!(amount > 0, "{command:?}: {claimed}");
    }

    // Pledges go up and really down.
    let pledge = |world: &World| {
        let node = world.ok_as(0, &["mixnet", "query", "node", "1"]);
        node["bond_information"]["original_pledge"]["amount"].as_str().unwrap().parse::<u64>().unwrap()
    };
    world.ok_as(1, &["mixnet", "operators", "nymnode", "pledge", "increase", "--amount", "50000000"]);
    world.turn_epoch(&contract, &[1, 2], roles).await;
    assert_eq!(pledge(&world), 150 * TOKEN);
    world.ok_as(1, &["mixnet", "operators", "nymnode", "pledge", "decrease", "--decrease-by", "20000000"]);
    let before = world.balance(1);
    world.turn_epoch(&contract, &[1, 2], roles).await;
    assert_eq!(pledge(&world), 130 * TOKEN);
    assert_eq!(world.balance(1), before + u128::from(20 * TOKEN));
    let too_much = ["mixnet", "operators", "nymnode", "pledge", "decrease", "--decrease-by", "100000000"];
    world.fails_as(1, 6, &too_much);

    // Settings.
    let update = ["mixnet", "operators", "nymnode", "settings", "update-config", "--host", "198.51.100.1"];
    world.ok_as(1, &update);
    let node = world.ok_as(0, &["mixnet", "query", "node", "1"]);
    assert_eq!(node["bond_information"]["node"]["host"], "198.51.100.1");
    let costs =
        ["mixnet", "operators", "nymnode", "settings", "update-cost-parameters", "--profit-margin-percent", "25"];
    world.ok_as(1, &costs);
    let waiting = world.ok_as(0, &["mixnet", "query", "pending-events"]);
    let change = &waiting["interval_events"][0]["event"]["kind"]["change_nym_node_cost_params"]["new_costs"];
    assert_eq!(change["profit_margin_percent"], "0.25");
    assert_eq!(change["interval_operating_cost"]["amount"], "40000000", "what is not given stays");

    // Many delegations at once: only the differences are sent.
    let table = world.path("wanted.csv");
    std::fs::write(&table, "node_id,amount\n1,500000\n2,100.5\n").unwrap();
    let multi = ["mixnet", "delegators", "delegate-multi", "--yes", "--input", table.to_str().unwrap()];
    let done = world.ok_as(3, &multi);
    assert_eq!(
        done["changes"].as_array().unwrap().iter().map(|change| &change["node_id"]).collect::<Vec<_>>(),
        [&json!(2)]
    );
    assert_eq!(world.ok_as(3, &multi)["changes"], json!([]));
    world.turn_epoch(&contract, &[1, 2], roles).await;
    assert_eq!(
        world.ok_as(0, &["mixnet", "query", "delegations", "--node-id", "2"])[0]["amount"]["amount"],
        "100500000"
    );

    // Leaving.
    world.ok_as(3, &["mixnet", "delegators", "undelegate", "--identity-key", identity]);
    world.ok_as(2, &["mixnet", "operators", "nymnode", "unbond"]);
    let before = world.balance(2);
    world.turn_epoch(&contract, &[1, 2], &[("xg", &[1])]).await;
    assert!(world.balance(2) >= before + u128::from(150 * TOKEN), "pledge and rewards come back");
    world.fails_as(0, 10, &["mixnet", "query", "node", identity]);
    world.fails_as(3, 10, &["mixnet", "delegators", "delegate", "--identity-key", identity, "--amount", "1"]);

    // All of it is found again on the chain.
    let query = format!("wasm-v2_nymnode_bonding._contract_address='{contract}'");
    let bonds = world.ok_as(0, &["tx", "query", &query]);
    assert_eq!(bonds.as_array().unwrap().len(), 2);
    let hash = bonds[0]["hash"].as_str().unwrap();
    let found = world.ok_as(0, &["tx", "get", hash]);
    assert_eq!(found, bonds[0]);
    let height = found["height"].to_string();
    assert_eq!(world.ok_as(0, &["block", "get", &height])["block"]["header"]["height"], json!(height));
    assert!(world.ok_as(0, &["block", "time", &height])["data"].as_str().unwrap().ends_with('Z'));
    let dump = world.ok_as(0, &["cosmwasm", "raw-contract-state", "--contract", &contract]);
    let first_bond = dump.as_array().unwrap().iter().find(|entry| entry["key"] == "00026e6e00000001");
    assert!(first_bond.is_some(), "the bond of node 1 stands under its published key");
}

/// What people typed on their first day, and was taken without a word or refused without advice.
#[tokio::test]
async fn what_people_type_is_understood_or_refused_with_advice() {
    let world = World::start();
    let contract = world.deploy_mixnet();
    let (key, node) = (world.file("one.pem"), ["mixnet", "operators", "nymnode"]);
    world.ok_as(1, &["mixnet", "operators", "identity-key", "generate", "--private-key", &key]);
    let says = |index: u32, code: i32, words: &str, arguments: &[&str]| {
        let error = world.fails_as(index, code, arguments);
        assert!(error["error"].as_str().unwrap().contains(words), "{arguments:?}: {error}");
        error
    };
    let bond = |host: &'static str, amount: &'static str| {
        [&node[..], &["bond", "--host", host, "--amount", amount, "--private-key", &key]].concat()
    };
    for (host, advice) in [
        (
            "127.0.0.1:28080",
            "give 127.0.0.1 alone, and the port of the node's HTTP API separately (--http-api-port 28080)",
        ),
        ("https://node.example.org/", "give node.example.org alone"),
        ("", "give a host name or an IP address"),
    ] {
        says(1, 9, advice, &bond(host, "100nym"));
    }
    says(1, 9, "so 500 is 0.0005nym", &bond("node.example.org", "500"));
    says(1, 9, "write for instance 500nym", &bond("node.example.org", "500unym"));
    let refusal = says(
        1,
        6,
        "a node is bonded with at least 100000000unym, not 1000000unym; nothing was paid",
        &bond("node.example.org", "1nym"),
    );
    assert!(!refusal["error"].as_str().unwrap().contains("rpc error"), "{refusal}");
    assert!(refusal["chain"]["log"].as_str().unwrap().contains("wasm contract failed"), "{refusal}");
    let bonded = world.ok_as(1, &[&bond("node.example.org", "150 NYM")[..], &["--custom-http-port", "8081"]].concat());
    assert_eq!((&bonded["node_id"], &bonded["pledge"]["amount"]), (&json!(1), &json!("150000000")));
    let update = |argument: &'static str, value: &'static str| {
        [&node[..], &["settings", "update-config", argument, value]].concat()
    };
    says(1, 9, "give a host name or an IP address", &update("--host", "not a host"));
    assert!(world.ok_as(1, &update("--http-api-port", "8082"))["outcome"].as_str().unwrap().contains("port 8082"));

    // A delegation is not lost because it has not begun.
    let delegate = ["mixnet", "delegators", "delegate", "--mix-id", "1", "--amount"];
    let done = world.ok_as(3, &[&delegate[..], &["2.5nym"]].concat());
    let outcome = done["outcome"].as_str().unwrap();
    assert!(outcome.starts_with("2.5 nym are delegated to node 1 at the end of the epoch, in "), "{outcome}");
    says(3, 9, "so 500000 is 0.5nym: add the unit", &[&delegate[..], &["500000"]].concat());
    world.ok_as(3, &[&delegate[..], &["500000", "--force"]].concat());
    for command in [&["undelegate"][..], &["rewards", "claim"]] {
        let command = [&["mixnet", "delegators"], command, &["--mix-id", "1"]].concat();
        says(3, 6, "your delegation to node 1 begins at the end of the epoch, in ", &command);
        says(2, 10, "a delegation of ", &command);
    }
    says(1, 14, "there is nothing to claim", &[&node[..], &["rewards", "claim"]].concat());

    // The second change keeps the first.
    let costs = |argument: &'static str, value: &'static str| {
        [&node[..], &["settings", "update-cost-parameters", argument, value]].concat()
    };
    world.ok_as(1, &costs("--profit-margin-percent", "30"));
    let done = world.ok_as(1, &costs("--interval-operating-cost", "50nym"));
    let kept = "50 nym an interval first, then 30 % of the rest";
    assert!(done["outcome"].as_str().unwrap().contains(kept), "{done}");

    world.turn_epoch(&contract, &[], &[("l2", &[1])]).await;
    let (network, words) = (world.file("network.env"), world.file("words"));
    let own = ["-c", &network, "--mnemonic-file", &words, "--account-index", "1", "mixnet", "query", "node"];
    let own = text(&nym_cli(&own).output().unwrap().stdout);
    for line in [
        "node 1 at node.example.org:8082, identity ",
        "role     mix layer 2",
        "pledge   150 nym",
        "stake    153 ",
        "reward   nothing",
        kept,
    ] {
        assert!(own.contains(line), "{line}: {own}");
    }
    let owner = world.account(1);
    assert_eq!(world.ok_as(0, &["mixnet", "query", "node", &owner])["bond_information"]["node_id"], 1);
    says(2, 10, "bonded node of ", &["mixnet", "query", "node"]);
    let question = json!({"get_rewarding_validator_address": {}}).to_string();
    assert_eq!(world.ok_as(0, &["cosmwasm", "query", &contract, &question]), json!(world.account(0)));
}

#[test]
fn accounts_sign_send_and_are_asked_about() {
    let world = World::start();
    let created = world.ok_as(0, &["account", "create"]);
    assert_eq!(created["mnemonic"].as_str().unwrap().split(' ').count(), 24);

    let bob = world.account(1);
    world.fails_as(0, 10, &["account", "pub-key"]);
    let sent = world.ok_as(0, &["account", "send", &bob, "1400000"]);
    assert_eq!(world.ok_as(0, &["tx", "get", sent["transaction_hash"].as_str().unwrap()])["code"], 0);
    assert_eq!(world.ok_as(0, &["account", "pub-key"]), world.ok_as(0, &["account", "pub-key", "--from-mnemonic"]));

    let signed = world.ok_as(0, &["signature", "sign", "hello"]);
    let signature = signed["signature_as_hex"].as_str().unwrap();
    for key in [world.account(0), signed["public_key"].to_string()] {
        assert_eq!(world.ok_as(1, &["signature", "verify", &key, signature, "hello"])["valid"], true);
        world.fails_as(1, 9, &["signature", "verify", &key, signature, "hallo"]);
    }

    let (table, receipts) = (world.path("transfers.csv"), world.file("receipts.csv"));
    std::fs::write(&table, format!("{bob},1.5,nym\n{},7,unyx\n", world.account(2))).unwrap();
    let many = ["account", "send-multiple", "--input", table.to_str().unwrap(), "--output-file", &receipts];
    world.fails_as(0, 2, &many);
    let before = world.balance(1);
    world.ok_as(0, &[&many[..], &["--yes"]].concat());
    assert_eq!(world.balance(1), before + 1_500_000);
    let receipts = std::fs::read_to_string(receipts).unwrap();
    assert!(receipts.starts_with(&format!("{bob},1500000,unym,20")) && receipts.lines().count() == 2, "{receipts}");

    // Text is for people.
    let (network, words) = (world.file("network.env"), world.file("words"));
    let balance = ["-c", &network, "--mnemonic-file", &words, "account", "balance", &bob, "--denom", "unyx"];
    assert_eq!(text(&nym_cli(&balance).output().unwrap().stdout), "1000000000 nyx\n");
}

#[tokio::test]
async fn the_quorum_votes_a_node_out_and_sweeps_old_deposits() {
    let world = World::start();
    let (mixnet, admin) = (world.deploy_mixnet(), world.account(0));
    let run = |index, line: &str| world.ok_as(index, &line.split(' ').collect::<Vec<_>>());
    let make = |code: &Value, message: Value| {
        let made = run(0, &format!("cosmwasm init {code} --admin {admin} --init-message {message}"));
        made["contract_address"].as_str().unwrap().to_owned()
    };
    let codes = ["cw4_group.wasm", "cw3_flex_multisig.wasm", "nym_ecash.wasm"].map(|file| world.upload(file));
    let group = make(&codes[0], json!({"members": [{"addr": admin, "weight": 1}]}));
    let rules = json!({
        "group_addr": group, "mixnet_contract_address": mixnet,
        "coconut_bandwidth_contract_address": admin, "coconut_dkg_contract_address": admin,
        "threshold": {"absolute_count": {"weight": 1}}, "max_voting_period": {"time": 3600},
    });
    let (multisig, price) = (make(&codes[1], rules), json!({"denom": "unym", "amount": "75"}));
    let ecash = make(
        &codes[2],
        json!({"holding_account": admin, "multisig_addr": multisig, "group_addr": group, "deposit_amount": price}),
    );
    let wiring = json!({"coconut_bandwidth_address": ecash, "coconut_dkg_address": admin});
    run(0, &format!("cosmwasm migrate {multisig} --code-id {} --init-message {wiring}", codes[1]));
    run(0, &format!("mixnet admin update-multisig {multisig}"));
    world.write_network(NymContracts {
        mixnet_contract_address: Some(mixnet.clone()),
        ecash_contract_address: Some(ecash.clone()),
        group_contract_address: Some(group),
        multisig_contract_address: Some(multisig),
        coconut_dkg_contract_address: Some(admin),
        ..NymContracts::default()
    });
    world.types(0, "quorum vote 88 yes", 10, "there is no proposal 88");
    world.types(0, "quorum execute 88", 10, "there is no proposal 88");
    world.types(0, "quorum propose migrate group", 6, "not the wasm admin of the group contract");
    let pass = |proposal: &Value| {
        world.types(0, &format!("quorum vote {proposal} yes"), 0, "has passed");
        run(1, &format!("quorum execute {proposal}"));
    };
    let decide = |matter: &str| pass(&run(0, &format!("quorum propose {matter}"))["proposal_id"]);

    let pem = world.file("node.pem");
    let key = run(1, &format!("mixnet operators identity-key generate --private-key {pem}"))["identity_key"].clone();
    run(1, &format!("mixnet operators nymnode bond --host 203.0.113.7 --private-key {pem} --amount 100nym"));
    run(2, "mixnet delegators delegate --mix-id 1 --amount 5nym");
    world.turn_epoch(&mixnet, &[], &[("l1", &[1])]).await;
    assert_eq!(run(0, "mixnet query totals")["delegates"], "5000000");
    assert_ne!(run(1, "mixnet query estimated-reward")["operator"].as_str().unwrap(), "0");
    run(0, "mixnet admin update-key-validity 12");
    assert_eq!(run(0, "mixnet query key-validity"), json!({"epochs": 12, "next_rotation_start": 24}));
    decide("remove-node --mix-id 1 --reason lossy");
    assert_eq!(run(0, "quorum proposals")[0]["description"], "node 1: lossy");
    let before = world.balance(2);
    world.turn_epoch(&mixnet, &[1], &[]).await;
    assert!(world.balance(2) >= before + 5_000_000);

    // After a removal by the admin somebody has to ask.
    run(1, &format!("mixnet operators nymnode bond --host 203.0.113.7 --private-key {pem} --amount 100nym"));
    run(2, "mixnet delegators delegate --mix-id 2 --amount 5nym");
    world.turn_epoch(&mixnet, &[], &[]).await;
    world.types(0, "mixnet admin remove-node --mix-id 2", 6, "a day's removals are limited");
    world.chain.chain().warp(Moment::By(Duration::from_secs(86_400))).await.unwrap();
    run(0, "mixnet admin remove-node --mix-id 2");
    world.turn_epoch(&mixnet, &[], &[]).await;
    let before = world.balance(2);
    run(0, "mixnet delegators return-all --mix-id 2");
    assert_eq!(world.balance(2), before + 5_000_000);

    let user = bs58::encode([1; 48]).into_string();
    let accusation =
        json!({"propose_blacklisting": {"public_key": user, "evidence": {"first": "AQ==", "second": "Ag=="}}});
    run(0, &format!("cosmwasm execute {ecash} {accusation}"));
    pass(&json!(2));
    decide(&format!("pardon {user}"));
    world.fails_as(0, 9, &["quorum", "propose", "pardon", &user]);

    run(1, &format!("cosmwasm execute {ecash} {} 75unym", json!({"deposit_ticket_book_funds": {"identity_key": key}})));
    let refusal = world.fails_as(0, 6, &["quorum", "propose", "release-deposit", "0"]);
    assert!(refusal.to_string().contains("is not withheld"), "{refusal}");
    decide(&format!("sweep --to {}", world.account(1)));
    decide("no-sweep");
    assert_eq!(run(1, "quorum sweep")["sweep"], Value::Null);
    decide(&format!("sweep --to {}", world.account(2)));
    world.chain.chain().warp(Moment::By(Duration::from_secs(43 * 86_400))).await.unwrap();
    run(1, "quorum finish-sweep");
    assert_eq!(run(1, "quorum sweep")["total_swept"], price);
}

/// Two weeks after a rise signers take a deposit from before it only with the difference.
#[tokio::test]
async fn a_deposit_from_before_a_rise_of_the_price_is_topped_up() {
    let world = World::start();
    let (code_id, admin) = (world.upload("nym_ecash.wasm"), world.account(0));
    let price = |amount: u64| json!({"denom": "unym", "amount": (amount * TOKEN).to_string()});
    let message =
        json!({"holding_account": admin, "multisig_addr": admin, "group_addr": admin, "deposit_amount": price(75)});
    let made = world.ok_as(0, &["cosmwasm", "init", &code_id.to_string(), "--init-message", &message.to_string()]);
    let ecash = made["contract_address"].as_str().unwrap().to_owned();
    world.write_network(NymContracts {
        ecash_contract_address: Some(ecash.clone()),
        coconut_dkg_contract_address: Some(admin),
        ..NymContracts::default()
    });
    let pem = world.file("deposit.pem");
    let key = world.ok_as(1, &["mixnet", "operators", "identity-key", "generate", "--private-key", &pem]);
    let deposit = json!({"deposit_ticket_book_funds": {"identity_key": key["identity_key"]}}).to_string();
    world.ok_as(1, &["cosmwasm", "execute", &ecash, &deposit, &(75 * TOKEN).to_string()]);

    let top_up = ["ecash", "top-up-deposit", "--now", "--deposit-id", "0"];
    world.fails_as(1, 9, &top_up);
    let rise = json!({"update_default_deposit_value": {"new_deposit": price(100)}}).to_string();
    world.ok_as(0, &["cosmwasm", "execute", &ecash, &rise]);
    world.chain.chain().warp(Moment::By(Duration::from_secs(15 * 86_400))).await.unwrap();

    let before = world.balance(2);
    let paid = world.run_as(2, &top_up);
    let said = text(&paid.stderr);
    assert!(paid.status.success() && said.contains("paying 25 nym on top of deposit 0"), "{said}");
    let spent = before - world.balance(2);
    assert!((25_000_000..26_000_000).contains(&spent), "25 NYM and the fee, not {spent}");
    let again = world.fails_as(2, 9, &top_up);
    assert!(again["error"].as_str().unwrap().contains("already paid in full"), "{again}");
}

#[test]
fn every_failure_has_its_exit_code_and_says_what_to_do() {
    let world = World::start();
    let bob = world.account(1);
    let (network, words) = (world.file("network.env"), world.file("words"));
    let fails = |code: i32, hint: &str, arguments: &[&str]| {
        let output = nym_cli(arguments).output().unwrap();
        let stderr = text(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{arguments:?}: {stderr}");
        assert!(stderr.contains(hint), "{arguments:?}: {stderr}");
        assert_eq!(text(&output.stdout), "", "{arguments:?}");
    };
    // No network was named: never mainnet.
    fails(3, "--network mainnet", &["block", "current-height"]);
    fails(3, "known names are mainnet and sandbox", &["--network", "moonnet", "block", "current-height"]);
    let incomplete = world.file("incomplete.env");
    std::fs::write(&incomplete, "NETWORK_NAME=mine\nNYXD=http://127.0.0.1:1\n").unwrap();
    fails(3, "BECH32_PREFIX, MIX_DENOM", &["-c", &incomplete, "block", "current-height"]);
    fails(3, "MIXNET_CONTRACT_ADDRESS", &["-c", &network, "mixnet", "query", "nodes"]);
    let other = world.file("other.env");
    let text = std::fs::read_to_string(&network).unwrap().replace("NYXD_CHAIN_ID=\n", "NYXD_CHAIN_ID=nyx\n");
    std::fs::write(&other, text).unwrap();
    let hint = "belongs to chain \"nyx-local-1\", not to \"nyx\": nothing was signed";
    fails(3, hint, &["-c", &other, "--mnemonic-file", &words, "account", "send", &bob, "1unym"]);
    fails(2, "cannot be used with", &["-c", &network, "--network", "mainnet", "block", "current-height"]);
    fails(2, "unrecognized subcommand", &["-c", &network, "blocks"]);
    fails(4, "--mnemonic-file", &["-c", &network, "account", "send", &bob, "1"]);
    let short = "test ".repeat(13);
    fails(4, "13 words", &["-c", &network, "--mnemonic", &short, "account", "send", &bob, "1"]);
    fails(5, "check that the node runs", &["--nyxd-url", "http://127.0.0.1:1", "block", "current-height"]);
    let as_alice = |arguments: &[&'static str]| {
        let mut all = vec!["-c".to_owned(), network.clone(), "--mnemonic-file".to_owned(), words.clone()];
        all.extend(arguments.iter().map(|argument| (*argument).to_owned()));
        all
    };
    let run = |code: i32, hint: &str, arguments: Vec<String>| {
        fails(code, hint, &arguments.iter().map(String::as_str).collect::<Vec<_>>());
    };
    let mut too_much = as_alice(&["account", "send"]);
    too_much.extend([bob.clone(), "2000000000000000".into()]);
    run(6, "insufficient funds", too_much);
    run(9, "not valid bech32", as_alice(&["account", "send", "n1nowhere", "1"]));
    run(9, "64 hex digits", as_alice(&["tx", "get", "zz"]));
    run(
        10,
        "may not be in a block yet",
        as_alice(&["tx", "get", "00000000000000000000000000000000000000000000000000000000000000AA"]),
    );
    run(10, "block 999999", as_alice(&["block", "get", "999999"]));
}

#[test]
fn secrets_stay_out_of_every_output() {
    let world = World::start();
    let (network, bob) = (world.file("network.env"), world.account(1));
    let arguments = ["-c", &network, "account", "send", &bob, "1unym"];
    let output = nym_cli(&arguments).env("MNEMONIC", PUBLIC_MNEMONIC).env("RUST_LOG", "trace").output().unwrap();
    assert!(output.status.success(), "{}", text(&output.stderr));
    let all = text(&output.stdout) + &text(&output.stderr);
    assert!(all.contains("starting new connection"), "the logs are as loud as they can be");
    assert!(!all.contains("junk"), "a word of the mnemonic is in the output");

    // A file that others can read is used, with a warning.
    let words = world.path("words");
    std::fs::set_permissions(&words, std::os::unix::fs::PermissionsExt::from_mode(0o644)).unwrap();
    let output =
        nym_cli(&["-c", &network, "--mnemonic-file", words.to_str().unwrap(), "account", "send", &bob, "2unym"])
            .output()
            .unwrap();
    assert!(output.status.success());
    assert!(text(&output.stderr).contains("chmod 600"), "{}", text(&output.stderr));

    let key = world.file("key.pem");
    world.ok_as(0, &["mixnet", "operators", "identity-key", "generate", "--private-key", &key]);
    let mode = std::os::unix::fs::PermissionsExt::mode(&std::fs::metadata(&key).unwrap().permissions());
    assert_eq!(mode & 0o777, 0o600);
}
