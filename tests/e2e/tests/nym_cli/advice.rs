//! Nothing is lost in silence: answers say what happens and when, refusals what to do.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::Stdio;
use std::time::Duration;

use nym_network::NymContracts;
use nyxlet::chain::Moment;

use crate::nym_cli::World;

#[tokio::test]
async fn a_delegator_is_told_what_happens_and_when() {
    let world = World::start();
    let (contract, identity) = (world.deploy_mixnet(), world.node_key());
    let node = |line: &str, code, words: &str| world.types(1, &format!("mixnet operators nymnode {line}"), code, words);
    let stake = |line: &str, code, words: &str| world.types(2, &format!("mixnet delegators {line}"), code, words);
    let waits = |words: &str| world.types(0, "mixnet query pending-events", 0, words);
    let bond = "bond --host node.example.org --amount 150nym";
    node(bond, 2, "--private-key, or --identity-key and --signature");
    node(&format!("{bond} --private-key node.pem"), 0, "node 1 is bonded");
    node(&format!("{bond} --private-key node.pem"), 0, "node 1 is bonded already");
    waits("no requests are pending");

    // A dry run warns of what a real run refuses.
    let cost = "settings update-cost-parameters --dry-run --interval-operating-cost";
    let said = node(&format!("{cost} 800000000"), 0, "so 800000000 is 800nym\n");
    assert!(!said.contains("warning") && !said.contains("800000000nym"), "{said}");
    node(&format!("{cost} 800000000nym"), 0, "an operating cost of 800000000 nym leaves its delegators nothing");
    let said = node(&format!("{cost} 800"), 0, "warning: a number without a unit is in unym, so 800 is 0.0008nym");
    assert!(!said.contains("800nym"), "{said}");
    for slip in ["800", "800000000nym"] {
        node(&format!("settings update-cost-parameters --interval-operating-cost {slip}"), 9, "pass --force");
    }
    node("settings update-config --host 0.0.0.0", 9, "pass --force");
    let host = "settings update-config --dry-run --host";
    node(&format!("{host} 0.0.0.0"), 0, "warning: nobody can reach 0.0.0.0");
    node(&format!("{host} 10.0.0.1 --nym-api-url https://api.example/"), 0, "only its own machine or network");
    assert!(!node(&format!("{host} 10.0.0.1"), 0, "").contains("warning"), "this network is local too");

    stake(&format!("delegate --mix-id 1 --identity-key {identity} --amount 2nym"), 0, "2 nym are delegated to node 1");
    stake("delegate --mix-id 1 --identity-key another --amount 2nym", 9, &format!("node 1 has {identity}"));
    for (amount, code, words) in
        [("3", 0, "2 nym becomes 3 nym"), ("3500000unym", 0, "3 nym becomes 3.5 nym"), ("4nyx", 9, "is in nym")]
    {
        fs::write(world.path("wanted.csv"), format!("1,{amount}\n")).unwrap();
        stake("delegate-multi --yes --input wanted.csv --output done.csv", code, words);
    }
    assert_eq!(fs::read_to_string(world.path("done.csv")).unwrap().lines().count(), 2);
    node("pledge decrease --amount 10nym", 0, "shrinks by 10 nym, returned at the end of the epoch, in ");
    node("settings update-cost-parameters --profit-margin-percent 30", 0, "at the end of the interval, in ");
    world.types(1, "mixnet query node", 0, "queued   the pledge shrinks by 10 nym at the end of the epoch, in ");
    let waiting = waits(&format!("{} delegates 3.5 nym to node 1\n", world.account(2)));
    assert!(waiting.contains("node 1 keeps 40 nym") && waiting.lines().all(|line| line.len() <= 80), "{waiting}");

    // A command that meets the turn of the epoch waits for its end.
    world.begin_turn(&contract).await;
    let mut delegate = world.typed(3, "mixnet delegators delegate --mix-id 1 --amount 1nym");
    let mut delegate = delegate.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let mut notes = BufReader::new(delegate.stderr.take().unwrap()).lines();
    assert!(notes.next().unwrap().unwrap().ends_with("margin 20 % -> 30 %"));
    assert_eq!(notes.next().unwrap().unwrap(), "the next epoch is being prepared: waiting until it has begun");
    world.finish_turn(&contract, &[], &[]);
    assert!(delegate.wait().unwrap().success(), "{:?}", notes.next());
    node("unbond", 0, "node 1 unbonds at the end of the epoch, in ");
    waits("node 1 unbonds");

    world.turn_epoch(&contract, &[], &[]).await;
    stake("list", 0, "node left: undelegate");
    stake("rewards claim --mix-id 1", 12, "`nym-cli mixnet delegators undelegate --mix-id 1` pays back");
    stake("undelegate --mix-id 1", 0, "is returned at the end of the epoch, in ");
    let before = world.balance(2);
    stake("undelegate --mix-id 1", 6, "is already undelegating");
    assert_eq!(world.balance(2), before);
}

#[tokio::test]
async fn stakers_claim_at_once_and_leave_a_network_whose_rewarder_has_stopped() {
    let world = World::start();
    let (contract, _) = (world.deploy_mixnet(), world.node_key());
    world.types(
        1,
        "mixnet operators nymnode bond --host a.example --amount 150nym --private-key node.pem",
        0,
        "bonded",
    );
    world.types(0, "mixnet operators identity-key generate --private-key second.pem", 0, "");
    world.types(
        3,
        "mixnet operators nymnode bond --host b.example --amount 150nym --private-key second.pem",
        0,
        "bonded",
    );
    let stake = |line: &str, code, words: &str| world.types(2, &format!("mixnet delegators {line}"), code, words);
    stake("rewards claim --all", 10, "operators claim with");
    stake("delegate --mix-id 1 --amount 400000nym", 0, "are delegated");
    stake("rewards claim --all", 6, "your delegation to node 1 begins at the end of the epoch");
    stake("delegate --mix-id 2 --amount 400000nym", 0, "are delegated");
    let roles: &[(&str, &[u32])] = &[("xg", &[1]), ("eg", &[2])];
    world.turn_epoch(&contract, &[], roles).await;
    stake("rewards claim --all", 14, "there is nothing to claim");
    stake("rewards claim --all --mix-id 1", 2, "cannot be used with");
    world.turn_epoch(&contract, &[1, 2], roles).await;
    let units = |coin: &serde_json::Value| coin["amount"].as_str().unwrap().parse::<u128>().unwrap();
    let listed = world.ok_as(2, &["mixnet", "delegators", "list"]);
    let earned = [0, 1].map(|index| units(&listed["delegations"][index]["pending_reward"]));
    let claimed = world.ok_as(2, &["mixnet", "delegators", "rewards", "claim", "--all"]);
    assert!(!earned.contains(&0) && units(&claimed["amount"]) == earned[0] + earned[1], "{listed} {claimed}");

    world.begin_turn(&contract).await;
    stake("undelegate --mix-id 1", 0, "is returned at the end of the epoch, which is only now beginning");
    world.types(
        1,
        "mixnet operators nymnode unbond",
        0,
        "unbonds at the end of the epoch, which is only now beginning",
    );
    world.types(0, "mixnet complete-exits", 10, "a queued undelegation, pledge reduction or unbonding");
    world.types(2, "mixnet complete-exits", 6, "can be completed in 7");
    world.chain.chain().warp(Moment::By(Duration::from_secs(7200))).await.unwrap();
    stake("list", 0, "`nym-cli mixnet complete-exits`");
    let before = world.balance(2);
    world.types(0, &format!("mixnet complete-exits {}", world.account(2)), 0, "completed 1 of 1");
    assert_eq!(world.balance(2) - before, 400_000_000_000);
    world.types(0, "mixnet complete-exits --all", 0, "completed 1 of 1");
}

#[test]
fn a_node_of_vesting_tokens_gets_the_same_care() {
    let world = World::start();
    let (mixnet, identity) = (world.deploy_mixnet(), world.node_key());
    let vesting = world.deploy("vesting_contract.wasm", "vesting");
    world.asks(&format!(
        r#"cosmwasm migrate {mixnet} --code-id 1 --init-message {{"vesting_contract_address":"{vesting}"}}"#
    ));
    world.write_network(NymContracts {
        mixnet_contract_address: Some(mixnet),
        vesting_contract_address: Some(vesting),
        ..NymContracts::default()
    });
    let create = format!("vesting-schedule create --address {} --amount 1000nym --pledge-cap 500nym", world.account(1));
    world.types(0, &create, 0, "1000 nym vests for ");
    let grant = |owner, terms: &str, code, words: &str| {
        let line = format!("vesting-schedule create --address {} --amount 400nym {terms}", world.account(owner));
        world.types(0, &line, code, words)
    };
    grant(3, "--start-time 20300101", 2, "with hyphens");
    grant(3, "--start-time 1971-01-01", 9, "--force");
    grant(3, "--pledge-cap 25", 9, "25%");
    let terms = "from 1971-01-01T00:00:00Z to 1972-12-21T00:00:00Z; up to 100 nym may be staked";
    grant(3, "--start-time 1971-01-01 --pledge-cap 25% --force", 0, terms);
    grant(4, &format!("--staking-address {}", world.account(5)), 0, "up to 40 nym");
    let node = |line: &str, code, words: &str| world.types(1, &format!("mixnet operators {line}"), code, words);
    let bond = format!("--identity-key {identity} --private-key node.pem --amount 200nym");
    for command in [
        format!("mixnode bond-vesting {bond}").as_str(),
        format!("gateway vesting-bond {bond}").as_str(),
        "mixnode settings vesting-update-config",
        "gateway settings vesting-update-config",
    ] {
        node(&format!("{command} --host https://node.example.org/"), 9, "give node.example.org alone");
    }
    let other_key = "--identity-key another --private-key node.pem --amount 200nym --host node.example.org";
    node(&format!("nymnode bond-vesting {other_key}"), 9, &format!("has identity {identity}"));
    node(&format!("mixnode bond-vesting {bond} --host node.example.org --interval-operating-cost 45nym"), 0, ", fee ");
    world.types(2, "mixnet delegators delegate-vesting --mix-id 1 --amount 5nym", 6, "--on-behalf-of");
    let (owner, custodian) = (world.account(4), world.account(5));
    world.types(5, "mixnet delegators delegate --mix-id 1 --amount 5nym", 0, &format!("own balance ({custodian})"));
    let for_owner = format!("mixnet delegators delegate-vesting --mix-id 1 --amount 5nym --on-behalf-of {owner}");
    world.types(5, &for_owner, 0, &format!("from the vesting account of {owner}"));
    world.types(4, "mixnet delegators list", 0, "1 (vesting)");
    for command in ["undelegate", "undelegate --amount 1nym", "redelegate --to-mix-id 2"] {
        world.types(4, &format!("mixnet delegators {command} --mix-id 1"), 10, "undelegate-vesting");
    }
    let costs = "mixnode settings vesting-update-cost-parameters";
    node(&format!("{costs} --profit-margin-percent 130"), 2, "from 0 to 100");
    node(&format!("{costs} --profit-margin-percent 30"), 0, "45 nym an interval first, then 30 %");
    node(&format!("{costs} --interval-operating-cost 50nym"), 0, "50 nym an interval first, then 30 %");
    node("mixnode pledge-more-vesting --amount 1.5nym", 0, "the pledge grows by 1.5 nym at the end of the epoch, in ");
}

#[test]
fn amounts_and_fees_are_in_nym() {
    let world = World::start();
    let (bob, before) = (world.account(1), world.balance(0));
    let sent = world.types(0, &format!("account send {bob} 1 --denom nym"), 0, "sent 1 nym to ");
    let fee = format!("{:06}", before - world.balance(0) - 1_000_000);
    assert!(sent.ends_with(&format!(", fee 0.{} nym\n", fee.trim_end_matches('0'))), "{fee}: {sent}");
    world.types(0, &format!("account send {bob} 1.5nym"), 0, "sent 1.5 nym to ");
    world.types(1, "account balance --denom nym", 0, "1000000002.5 nym");
}

#[test]
fn options_without_effect_are_named() {
    let world = World::start();
    let (bob, url) = (world.account(1), world.chain.rpc_url());
    let options = format!("--dry-run --gas-prices 0.05unym --nyxd-url {url}");
    let unused = "did not use --dry-run, --gas-prices, --mnemonic-file, --account-index\n";
    world.types(2, &format!("account balance {bob} {options}"), 0, unused);
    let sent = world.typed(2, &format!("account send {bob} 1nym {options}")).output().unwrap();
    assert!(sent.status.success() && sent.stderr.is_empty(), "{sent:?}");
    let made =
        world.bare("-c network.env mixnet operators identity-key generate --private-key a.pem").output().unwrap();
    assert!(made.status.success() && !String::from_utf8_lossy(&made.stderr).contains("did not use"), "{made:?}");
}

#[test]
fn mistakes_are_named() {
    let world = World::start();
    let too_much = format!("account send {} 2000000000nym", world.account(1));
    let refusal = world.types(0, &too_much, 6, "insufficient funds; nothing was paid");
    assert!(refusal.starts_with("error: spendable balance "), "{refusal}");
    world.types(0, &format!("{too_much} --log nym_cli=debug"), 6, "rpc error: code = Unknown");
    world.types(0, &format!("account send {} 5nym --denom unyx", world.account(1)), 9, "two units");
    let mixnet = "cosmwasm generate-init-message mixnet --current-nym-node-version 1.0.0 --initial-reward-pool 7";
    world.types(0, &format!("{mixnet} --vesting-contract-address {}", world.account(0)), 0, "--funds 7unym");
    world.types(0, "tx get 0936F2C5", 9, "a hash has 64 hex digits, this has 8");
    world.types(0, "tx query nonsense", 9, "for instance message.sender=");
    world.types(0, "block current-height --nyxd-url http://127.0.0.1:1", 5, "Connection refused");
    world.types(77, "account pub-key", 10, "--from-mnemonic");
    let network = fs::read_to_string(world.path("network.env")).unwrap();
    for endpoint in ["localhost", "localhost:26657"] {
        fs::write(world.path("network.env"), format!("NYXD={endpoint}\n{network}")).unwrap();
        world.types(0, "block current-height", 3, "begins with http:// or https://");
    }
}

#[test]
fn messages_are_sent_as_written_and_answers_are_escaped() {
    let world = World::start();
    let group = world.deploy("cw4_group.wasm", &format!("group --admin {}", world.account(0)));
    let twice = r#"{"update_members":{"add":[],"\u0061dd":[],"remove":[]}}"#;
    world.types(0, &format!("cosmwasm execute {group} {twice}"), 9, r#""add" appears twice"#);

    let message = r#"{"update_members": {"remove": [], "add": []}}"#;
    fs::write(world.path("message.json"), format!("\u{feff}{message}\r\n")).unwrap();
    let sent = world.asks(&format!("cosmwasm execute {group} @{}", world.file("message.json")));
    let signed = world.asks(&format!("tx get {}", sent["transaction_hash"].as_str().unwrap()));
    let hex: Vec<_> = message.bytes().map(|byte| format!("{byte:02x}")).collect();
    assert!(signed["tx"].as_str().unwrap().to_lowercase().contains(&hex.concat()));

    let said = world.types(0, &format!(r#"cosmwasm query {group} {{"\u001b[31mx\ny\u202e":{{}}}}"#), 6, "[31mx");
    assert!(!said.trim_end().contains(['\u{1b}', '\n', '\u{202e}']), "{said}");
}
