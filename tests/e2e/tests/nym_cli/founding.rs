//! A network is founded and governed with the program, on nyxlet. `scripts/testnet` does it on nyxd, with signers and nodes.

mod proposals;
mod votes;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use nym_network::Network;
use nyxlet::chain::Moment;
use nyxlet::mnemonic::PUBLIC_MNEMONIC;
use nyxlet::{Config, Handle, Nyxlet};
use serde_json::{Value, json};

use crate::nym_cli::{nym_cli, only_for_owner, text};

const DEPLOYER: u32 = 0;
const SIGNERS: [u32; 3] = [2, 3, 4];
/// The signers' governance keys.
const COLD: [u32; 3] = [11, 12, 13];
const LARGER_POOL: &str =
    r#"{"update_rewarding_params":{"updated_params":{"reward_pool":"260000000000000"},"force_immediately":true}}"#;
const ALL_THREE: &str = r#"{"update_rules":{"threshold":{"absolute_percentage":{"percentage":"0.67"}}}}"#;
const JOINS: &str = "1.join 2.join 3.join 4.join 5.join 6.join 7.join 8.join 9.join";

/// The founders are accounts of one mnemonic: the deployer, a validator, three signers and five nodes.
struct Founders(tempfile::TempDir);

impl Founders {
    fn new() -> Self {
        Self::with_delay("3days")
    }

    fn with_delay(delay: &str) -> Self {
        let founders = Self(tempfile::tempdir().unwrap());
        founders.write("words", PUBLIC_MNEMONIC);
        only_for_owner(&founders.path("words"));
        let contracts = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../target/contracts");
        fs::create_dir(founders.path("target")).unwrap();
        std::os::unix::fs::symlink(contracts, founders.path("target/contracts")).unwrap();
        let plan = "network plan --name test --validators 1 --signers 3 --nodes 5 --contracts target/contracts";
        let plan = founders.types(DEPLOYER, plan, 0, "[funds]");
        founders.write("plan.toml", &plan.replace("delay = \"3days\"", &format!("delay = \"{delay}\"")));
        for index in 1..=9 {
            let role = match index {
                1 => "--validator v.test --home home --rpc http://127.0.0.1:1/".to_owned(),
                2..=4 => {
                    let key = founders.address(COLD[index as usize - 2]);
                    format!("--signer http://127.0.0.1:{index}/ --governance-key {key}")
                }
                _ => "--node".to_owned(),
            };
            let join = founders.types(index, &format!("network join plan.toml --name o{index} {role}"), 0, "signature");
            founders.write(&format!("{index}.join"), &join);
        }
        founders
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    fn write(&self, name: &str, content: &str) {
        fs::write(self.path(name), content).unwrap();
    }

    /// Runs a line as an account, expects an exit code and words, and returns standard output.
    #[track_caller]
    fn types(&self, index: u32, line: &str, code: i32, words: &str) -> String {
        let line = format!("--mnemonic-file words --account-index {index} {line}");
        let mut command = nym_cli(&line.split(' ').collect::<Vec<_>>());
        let output = command.current_dir(self.0.path()).env("HOME", self.0.path()).output().unwrap();
        let all = text(&output.stdout) + &text(&output.stderr);
        assert!(output.status.code() == Some(code) && all.contains(words), "{line}: {}\n{all}", output.status);
        text(&output.stdout)
    }

    #[track_caller]
    fn genesis(&self, arguments: &str, code: i32, words: &str) -> String {
        self.types(DEPLOYER, &format!("network genesis {arguments} --contracts target/contracts"), code, words)
    }

    fn address(&self, index: u32) -> String {
        nyxd_client::AccountKey::from_mnemonic(PUBLIC_MNEMONIC, index, "n").unwrap().address().to_string()
    }

    /// Starts a chain from the genesis, and points the env file at it.
    fn start_chain(&self) -> Handle {
        self.genesis(&format!("plan.toml {JOINS}"), 0, "genesis hash");
        let config = Config { load_state: Some(self.path("genesis.json")), accounts: 0, ..Config::default() };
        let chain = Nyxlet::start(config).unwrap();
        self.write("network.env", &self.read("network.env").replace("http://127.0.0.1:1/", &chain.rpc_url()));
        chain
    }

    #[track_caller]
    fn on_chain(&self, index: u32, line: &str, code: i32, words: &str) -> String {
        self.types(index, &format!("-c network.env {line}"), code, words)
    }

    /// Proposes and seconds a change. Returns the command that executes it.
    #[track_caller]
    fn pass(&self, change: &str, shown: &str) -> String {
        let made = self.on_chain(COLD[0], &format!("-o json quorum propose {change}"), 0, shown);
        let id = &serde_json::from_str::<Value>(&made).unwrap()["proposal_id"];
        let force = if change.ends_with(" --force") { " --force" } else { "" };
        self.on_chain(COLD[1], &format!("quorum vote {id} yes{force}"), 0, shown);
        format!("quorum execute {id}")
    }

    /// The names of the checks that fail, besides those that need running nodes and signers.
    fn failures(&self, genesis: &str) -> Vec<String> {
        let mut command =
            nym_cli(&format!("-c network.env network check {genesis}").split_whitespace().collect::<Vec<_>>());
        let output = command.current_dir(self.0.path()).output().unwrap();
        assert_eq!(output.status.code(), Some(11), "{output:?}");
        let report = text(&output.stderr);
        let failed =
            report.lines().filter_map(|line| Some(line.strip_prefix("FAILED")?.trim_start()[..14].trim().to_owned()));
        failed.filter(|name| !["roles", "signers"].contains(&name.as_str())).collect()
    }
}

#[test]
fn everybody_derives_one_genesis_and_bad_input_is_named() {
    let founders = Founders::new();
    let hash = |printed: String| printed.split_whitespace().last().unwrap().to_owned();
    let first = hash(founders.genesis(&format!("plan.toml {JOINS} --home home"), 0, "home of the validator o1"));
    let (plan, join) = (founders.read("plan.toml"), founders.read("2.join"));
    founders.write("retyped.toml", &format!("# mine\n{plan}").replace("\"1h\"", "\"60m\"").replace('\n', "\r\n"));
    let reversed: Vec<_> = JOINS.split(' ').rev().collect();
    assert_eq!(hash(founders.genesis(&format!("retyped.toml {} --out other", reversed.join(" ")), 0, "")), first);
    assert!(founders.read("home/config/config.toml").contains(r#"moniker = "o1""#));
    let secret: Value = serde_json::from_str(&founders.read("home/config/priv_validator_key.json")).unwrap();
    assert!(founders.read("genesis.json").contains(secret["pub_key"]["value"].as_str().unwrap()));
    assert!(!founders.read("genesis.json").contains(secret["priv_key"]["value"].as_str().unwrap()));

    founders.types(0, &format!("network env genesis.json --hash {first} --out newcomer"), 0, "o9");
    assert_eq!(founders.read("newcomer/network.env"), founders.read("network.env"));
    founders.types(0, &format!("network env genesis.json --hash {} --out x", "0".repeat(64)), 9, "not have this hash");

    for (from, to, words) in [
        ("\"0.666666666\"", "\"0.67\"", "\"quorum.threshold\" cannot be used: it needs 3 of 3 votes"),
        ("mixnodes = 3", "mixnodes = 4", "\"mixnet.mixnodes\""),
        ("node = 100000", "node = 100", "\"funds.node\""),
        ("delay = \"3days\"", "delay = \"1h\"", "\"quorum.delay\""),
        ("nodes = 5", "nodes = 4", "\"operators.nodes\""),
        ("id = \"test-1\"", "id = \"nyx\"", "\"chain.id\""),
        ("\"4days\"", "\"3days\"", "it must be longer than quorum.delay"),
        (
            "[funds.accounts]",
            "[funds.accounts]\nn10d07y265gmmuvt4z0w9aw880jnsr700jgxy8fk = 5",
            "the chain's gov module",
        ),
        ("exit_ports =", "exit_policy = \"example.org:443\" #", "write a URL"),
        ("exit_ports =", "exit_policy = \"https://example.org\"\nexit_ports =", "remove one of them"),
        ("exit_ports = \"", "exit_ports = \"0,", "within 1-65535"),
        ("standby", "stand_by", "unknown field `stand_by`"),
        ("ticketbook_price = 75", "ticketbook_price = 76", "\"o1\" cannot be used: it has joined another plan"),
    ] {
        founders.write("bad.toml", &plan.replace(from, to));
        founders.genesis(&format!("bad.toml {JOINS} --out x"), 9, words);
    }
    founders.write("bad.join", &join.replace("127.0.0.1:2", "127.0.0.9:2"));
    founders.genesis(
        &format!("plan.toml {} --out x", JOINS.replace("2.join", "bad.join")),
        9,
        "\"o2\" cannot be used: its signature",
    );
    founders.genesis(&format!("plan.toml {JOINS} 5.join --out x"), 9, "the same account as o5");
    let lacking = format!("plan.toml {} --out x", JOINS.replace("3.join ", ""));
    founders.genesis(&lacking, 9, "it is 3, but 2 have joined");
    founders.genesis(&lacking, 9, "check the list of join files");
    founders.types(DEPLOYER, "network join plan.toml --name me --node", 9, "the deployer's");
    founders.types(5, "network join plan.toml --name o5", 9, "it has no role");
    founders.types(5, "network join plan.toml --name o5 --validator a,b --home x", 9, "write HOST");
    assert!(!founders.path("x").exists());

    founders.types(5, "network join plan.toml --name o5 --validator a:+1 --home x", 9, "write HOST");

    // The same genesis keeps what the operator has changed. One with another operator replaces the endpoints.
    let settings = founders.read("home/config/config.toml").replace("pex = true", "pex = false");
    founders.write("home/config/config.toml", &settings);
    founders.genesis(&format!("plan.toml {JOINS} --home home"), 0, "kept ./network.env");
    assert_eq!(founders.read("home/config/config.toml"), settings);
    let moved = format!("--signer https://moved.test/ --governance-key {}", founders.address(COLD[0]));
    founders.write("2.join", &founders.types(2, &format!("network join plan.toml --name o2 {moved}"), 0, ""));
    founders.genesis(&format!("plan.toml {JOINS}"), 0, "wrote ./network.env");
    assert!(founders.read("network.env").contains("moved.test"));

    fs::create_dir(founders.path("home/data/blockstore.db")).unwrap();
    founders.write("home/config/genesis.json", "{}");
    founders.genesis(&format!("plan.toml {JOINS} --home home"), 9, "it has run with another genesis");
}

#[test]
fn a_founder_is_shown_the_mnemonic_of_a_new_key() {
    let founders = Founders::new();
    let mut join = nym_cli(&["network", "join", "plan.toml", "--name", "new", "--node", "--new-key"]);
    join.current_dir(founders.0.path()).env("HOME", founders.0.path()).env("NYM_KEY_PASSPHRASE", "a long passphrase");
    let output = join.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let said = text(&output.stderr);
    let words = said.lines().skip_while(|line| !line.ends_with("not shown again:")).nth(1).expect(&said);
    let key = nyxd_client::AccountKey::from_mnemonic(words, 0, "n").unwrap();
    assert!(text(&output.stdout).contains(&key.address().to_string()));
}

#[test]
fn slips_in_a_founding_are_refused_or_warned_of() {
    let founders = Founders::new();
    let join = |role: &str, code, words: &str| {
        founders.types(5, &format!("network join plan.toml --name o5 {role}"), code, words)
    };
    for host in ["203.0.113.256", "26656", "0.0.0.0"] {
        join(&format!("--validator {host} --home x"), 9, "write HOST");
    }
    let signer = |url: &str| format!("--signer {url} --governance-key {}", founders.address(14));
    for role in ["--rpc https://$HOST/", &signer("http://0.0.0.0:8000/"), "--rpc https://a.test/,https://b.test/"] {
        join(role, 9, "nobody can reach it");
    }
    join("--signer https://a.test/", 2, "--governance-key");
    join(&signer("http://a.test/"), 9, "write an https:// URL");
    join(&signer("http://192.168.1.20/"), 0, "is a local address");
    founders.genesis(&format!("plan.toml {JOINS} --home rpc"), 0, "of o2 is a local address");
    assert!(founders.read("rpc/config/config.toml").contains(r#"cors_allowed_origins = ["*"]"#));
    assert!(founders.read("rpc/config/app.toml").contains(r#"query-gas-limit = "10000000""#));

    let (plan, signed) = (founders.read("plan.toml"), founders.read("9.join"));
    for (before, advice) in [("```\n", "send it as a file"), ("Write down the mnemonic\n", "it holds a mnemonic")] {
        founders.write("9.join", &format!("{before}{signed}"));
        founders.genesis(&format!("plan.toml {JOINS}"), 9, advice);
    }
    fs::File::create(founders.path("huge.json")).unwrap().set_len(2 << 30).unwrap();
    founders.types(0, "network check huge.json", 9, "the limit is 64 MiB");
    let large = founders.types(0, "network plan --name a --nodes 300 --contracts target/contracts", 0, "");
    assert!(large.contains("entry_gateways = 67\nexit_gateways = 67"), "{large}");
    founders.write("plan.toml", &plan.replace("signers = 3", "signers = 7").replace("0.666666666", "51%"));
    join("--node", 0, "4 of 7 members can take all funds");
    founders.write("plan.toml", &plan.replace("format = 3", "format = 1"));
    join("--node", 0, "write format = 3");
    join(&signer("https://a.test/"), 9, "make a new plan");
}

#[tokio::test]
async fn a_proposal_shows_what_it_replaces_and_slips_are_refused() {
    let founders = Founders::with_delay("2h");
    let chain = founders.start_chain();
    founders.on_chain(DEPLOYER, "network deploy", 0, "in block");
    let contracts = Network::read_env_file(&founders.path("network.env")).unwrap().details.contracts;
    let raw = json!({"update_members": {"add": [{"addr": founders.address(6), "weight": 1}], "remove": []}});
    let raw = format!("message group {raw}");
    let keyless = format!("add-member {}", founders.address(6));
    let member =
        format!("add-member {} --governance-key {}", contracts.mixnet_contract_address.unwrap(), founders.address(7));
    for (change, code, words) in [
        ("parameters --epoch 1M", 6, "epoch"),
        ("parameters --epoch 2days", 6, "an epoch would last 2days"),
        ("parameters --epoch 1s", 6, "must last 20s to 1day"),
        ("parameters --epoch 2H", 6, "but the delay is 2h"),
        ("parameters --reward-pool 250000000", 6, "from 250000000 nym to 250 nym"),
        ("parameters --staking-supply 1nym", 6, "check the amount's unit"),
        ("parameters --emission 1", 0, "WARNING: each interval would pay out 100%"),
        ("parameters --emission 3%", 0, "the emission becomes 3% (now 2%)"),
        ("price 60000000nym", 6, "check the amount's unit"),
        ("price 750nym", 0, "WARNING: the price of a ticketbook would go from 75 nym to 750 nym"),
        ("places --mixnodes 3000", 6, "more than the 1000"),
        ("node-version 2026.4.0", 0, "this cannot be undone"),
        ("threshold 51%", 0, "the threshold becomes 51% (now 66.6666666%)"),
        (&member, 9, "it is a contract"),
        (&raw, 9, "a new member needs a governance key"),
        (&keyless, 2, "--governance-key"),
    ] {
        founders.on_chain(COLD[0], &format!("quorum propose {change} --dry-run"), code, words);
    }
    // Voters see the warning, also if the proposer has avoided the refusal.
    let slip = r#"{"update_default_deposit_value":{"new_deposit":{"denom":"unym","amount":"60000000000000"}}}"#;
    let execute = founders.pass(&format!("message ecash {slip}"), "check the amount's unit");
    founders.on_chain(5, &execute.replace("execute", "show"), 0, "becomes 60000000 nym (now 75 nym)");

    let execute = founders.pass("places --exit-gateways 20", "exit gateways becomes 20 (now 1)");
    chain.chain().warp(Moment::By(Duration::from_secs(7200))).await.unwrap();
    chain.chain().mine(720, None).await.unwrap();
    founders.on_chain(5, &execute, 0, "");
    founders.pass("places --mixnodes 30", "exit gateways: 20");
    for words in ["exit gateways becomes 1 (now 1, queued 20)", "a queued change replaces these places"] {
        founders.on_chain(COLD[0], "quorum propose places --mixnodes 30 --immediately --dry-run", 0, words);
    }
    for (name, code, words) in [("Number", 0, "its effect is not shown"), ("RawValue", 9, "cannot be used")] {
        let hidden = format!(r#"{{"update_rules":{{"delay_secs":60,"x":{{"$serde_json::private::{name}":"!"}}}}}}"#);
        founders.on_chain(COLD[0], &format!("quorum propose message multisig {hidden} --dry-run"), code, words);
    }
}

#[tokio::test]
async fn the_quorum_takes_over_and_governs_and_the_check_sees_its_mistakes() {
    let founders = Founders::with_delay("5h");
    let chain = founders.start_chain();
    assert_eq!(founders.failures("genesis.json"), ["contracts"]);
    founders.on_chain(5, "network deploy", 9, "the plan's deployer is");
    founders.on_chain(DEPLOYER, "network deploy --dry-run", 0, "fee");
    founders.on_chain(DEPLOYER, "network deploy", 0, "in block");
    assert!(!founders.on_chain(DEPLOYER, "network deploy", 0, "are deployed").contains("in block"));
    assert_eq!(founders.failures("genesis.json"), [""; 0]);
    let compared = founders.on_chain(5, "network code --contracts target/contracts", 0, "");
    assert_eq!(compared.lines().filter(|line| line.starts_with("same ")).count(), 9, "{compared}");
    founders.on_chain(DEPLOYER, "quorum propose price 1nym", 6, "not a voting member");

    founders.on_chain(COLD[0], "quorum propose places --mixnodes 0", 6, "could not execute");
    founders.on_chain(COLD[0], "quorum propose periods --delay 1m", 9, "stakers need two epochs");
    founders.write("unsigned.json", &founders.on_chain(COLD[0], "quorum propose price 50nym --generate-only", 0, ""));
    founders.on_chain(COLD[0], "tx sign unsigned.json", 0, r#""amount":"50000000""#);
    founders.on_chain(COLD[0], "quorum propose threshold 0.67", 9, "it needs 3 of 3 votes");
    founders.on_chain(COLD[0], "quorum propose parameters --reward-pool 250000001nym", 6, "first send 1000000unym");
    let mut code = fs::read(founders.path("target/contracts/cw4_group.wasm")).unwrap();
    code.extend(b"\0\x02\x01x");
    fs::write(founders.path("cw4_group.wasm"), code).unwrap();
    let delayed = [
        founders.pass("migrate group --contracts . --force", "group: replace its code by code 10, which DIFFERS"),
        founders.pass("price 60nym --description cheaper", "set the price of a ticketbook (new deposit: 60 nym)"),
        founders.pass("payouts anyone", "pay anyone for tickets"),
        founders.pass("places --standby 7 --immediately", "standby: 7"),
        founders.pass("node-version 1.32.0", "current version: 1.32.0"),
        founders.pass(
            "parameters --key-validity 12 --minimum-pledge 200nym --emission 0.01 --epoch 2h",
            "epoch duration: 2h",
        ),
        founders.pass(&format!("offer-admin names {}", founders.address(5)), "names: offer its administration"),
        founders.pass(r#"message mixnet {"update_multisig":{"address":null}}"#, "whose votes can remove nodes"),
        founders.pass(&format!("message mixnet {LARGER_POOL}"), "reward pool: 260000000 nym"),
        founders.pass("periods --delay 2h", "delay: 2h"),
        founders.pass(r#"message multisig {"update_rules":{"delay_secs":60}}"#, "delay: 1m"),
        founders.pass(&format!("message multisig {ALL_THREE}"), "percentage: 0.67"),
    ];
    founders.on_chain(5, &delayed[0], 6, "after the delay");
    founders.on_chain(5, "network code --proposal 2 --contracts .", 0, "same     group     code 10");
    founders.on_chain(5, "network code --proposal 2 --contracts target/contracts", 11, "DIFFERS  group");
    founders.on_chain(5, "network code --proposal 3 --contracts .", 9, "it migrates no contract");
    founders.on_chain(5, "quorum proposals --governance --limit 1", 0, "proposal 3: passed, can be executed from");
    founders.on_chain(COLD[0], "quorum propose price 70nym --dry-run", 0, "proposal 3 is about the same");
    let contracts = Network::read_env_file(&founders.path("network.env")).unwrap().details.contracts;
    let multisig = contracts.multisig_contract_address.unwrap();
    let future_code = json!({"wasm": {"migrate": {"contract_addr": multisig, "new_code_id": 11, "msg": "e30="}}});
    let payment =
        json!({"bank": {"send": {"to_address": founders.address(5), "amount": [{"denom": "unym", "amount": "1"}]}}});
    let proposal = json!({"propose_governance": {"description": "", "msgs": [future_code, payment]}});
    founders.on_chain(COLD[0], &format!("cosmwasm execute {multisig} {proposal} --force"), 0, "");
    founders.on_chain(COLD[1], &format!("quorum vote {} yes", delayed.len() + 2), 6, "does not exist yet");
    let premature = format!("network code --proposal {} --contracts target/contracts", delayed.len() + 2);
    founders.on_chain(5, &premature, 11, "code 11: does not exist yet\nnot compared: message 2");
    founders.on_chain(5, "network code --proposal 99 --contracts target/contracts", 10, "there is no proposal 99");
    founders.on_chain(5, "quorum show 3", 0, "the proposer says: cheaper");
    founders.on_chain(5, &founders.pass("ceremony cancel", "end the running ceremony"), 0, "");
    let [old, new, key] = [SIGNERS[2], 6, 7].map(|index| founders.address(index));
    let replacement = format!("replace-member {old} {new} --governance-key {key}");
    founders.on_chain(5, &founders.pass(&replacement, "change the members"), 0, "");
    founders.on_chain(COLD[2], "quorum propose ceremony", 6, "not a voting member");

    chain.chain().warp(Moment::By(Duration::from_secs(3 * 86_400))).await.unwrap();
    // To the multisig that was a halt. It wants a block for every 10 s of the delay.
    let halted = "the chain has not run for long enough since this proposal passed";
    founders.on_chain(5, &delayed[0], 6, halted);
    founders.on_chain(5, "quorum show 2", 0, halted);
    chain.chain().mine(5 * 360, None).await.unwrap();
    assert!(!founders.on_chain(5, "quorum show 2", 0, "can be executed").contains("would fail"));
    for execute in &delayed {
        founders.on_chain(5, execute, 0, "");
    }
    let [ecash, names] =
        [contracts.ecash_contract_address, contracts.name_service_contract_address].map(Option::unwrap);
    founders.on_chain(5, &format!(r#"cosmwasm query {ecash} {{"get_default_deposit_amount":{{}}}}"#), 0, "60000000");
    founders.on_chain(5, &format!(r#"cosmwasm execute {names} {{"accept_admin":{{}}}}"#), 0, "");
    founders.on_chain(5, "network code --contracts target/contracts", 11, "DIFFERS  group");
    assert_eq!(founders.failures(""), ["links", "admins", "governance", "threshold", "reward pool", "epochs"]);
    founders.on_chain(5, "mixnet advance-epoch", 0, "epoch 0 has ended");
}

#[tokio::test]
async fn floors_wait_for_the_delay_and_certain_mistakes_are_refused() {
    let founders = Founders::with_delay("2h");
    let chain = founders.start_chain();
    founders.on_chain(DEPLOYER, "network deploy", 0, "in block");
    founders.on_chain(5, "network check", 11, "warning  stakes ");
    founders.types(5, "mixnet operators identity-key generate --private-key id.pem", 0, "");
    founders.on_chain(
        5,
        "mixnet operators nymnode bond --host 127.0.0.1 --http-api-port 1 --amount 120nym --private-key id.pem",
        0,
        "",
    );
    let end_epoch = async || {
        chain.chain().warp(Moment::By(Duration::from_secs(3 * 3600))).await.unwrap();
        chain.chain().mine(1080, None).await.unwrap();
        founders.on_chain(5, "mixnet advance-epoch", 0, "has ended");
    };
    end_epoch().await;
    let propose = |options: &str, code: i32, words: &str| {
        founders.on_chain(COLD[0], &format!("quorum propose floors {options} --dry-run"), code, words);
    };
    propose("--layer 30nym", 2, "--entry");
    propose("--layer 0.5nym --entry 0 --exit 0", 6, "check the amount's unit");
    propose("--layer 41nym --entry 0 --exit 0", 6, "all nodes' stake of 120 nym cannot fill");
    propose("--layer 40nym --entry 0 --exit 0", 0, "WARNING: a layer has only 0 nym in this epoch");
    propose("--layer 0 --entry 0 --exit 121nym", 6, "the floor of the exits would be 121 nym");

    let shown = "the floor of the entries becomes 80 nym (now derived from the stakes)";
    let execute = founders.pass("floors --layer 40nym --entry 80nym --exit 70nym", shown);
    founders.on_chain(5, &execute.replace("execute", "show"), 0, "set the least stake that clients demand");
    founders.on_chain(5, &execute, 6, "after the delay");
    end_epoch().await;
    founders.on_chain(5, &execute, 0, "");
    end_epoch().await;
    propose("--layer 40nym --entry 80nym --exit 60nym", 0, "the floor of the exits becomes 60 nym (now 70 nym)");
    propose("--layer 30nym --entry 80nym --exit 70nym", 0, "WARNING: lowering the floor of a layer");
    // Its one node does not answer, and no lower floor would help.
    founders.on_chain(5, "network check", 11, "check again when those hops have lasting stake");
}

#[test]
fn the_registry_and_keplr_get_the_founded_chain() {
    let founders = Founders::new();
    founders.genesis(&format!("plan.toml {JOINS}"), 0, "");
    founders.types(0, "network registry --rest https://me:secret@rpc.test/", 9, "no credentials");
    founders.types(0, "network registry --rest https://rpc.test/rest/ --testnet --out wallets", 0, "keplr.json");
    let [chain, assets, keplr] = ["chain", "assetlist", "keplr"].map(|name| {
        let text = founders.read(&format!("wallets/{name}.json"));
        assert!(!text.contains("local") && !text.contains("this machine"), "{text}");
        serde_json::from_str::<Value>(&text).unwrap()
    });
    assert_eq!([&chain["chain_id"], &keplr["chainId"]], ["test-1"; 2]);
    assert_eq!([&chain["chain_name"], &assets["chain_name"]], ["testtestnet"; 2]);
    assert_eq!([&chain["apis"]["rpc"][0]["address"], &keplr["rpc"]], ["http://127.0.0.1:1"; 2]);
    assert_eq!([&chain["apis"]["rest"][0]["address"], &keplr["rest"]], ["https://rpc.test/rest"; 2]);
}

#[test]
fn a_deployer_that_sends_more_than_was_planned_is_found_out() {
    let founders = Founders::new();
    let _chain = founders.start_chain();
    let mut transaction: Value =
        serde_json::from_str(&founders.on_chain(DEPLOYER, "network deploy --generate-only", 0, "")).unwrap();
    let messages = transaction["body"]["messages"].as_array_mut().unwrap();
    let place = messages.iter().position(|message| message["msg"].get("restrict_payouts").is_some()).unwrap();
    messages[place]["msg"] =
        json!({"update_default_deposit_value": {"new_deposit": {"denom": "unym", "amount": "74000000"}}});
    founders.write("unsigned.json", &transaction.to_string());
    founders.write("signed.json", &founders.on_chain(DEPLOYER, "tx sign unsigned.json", 0, ""));
    founders.on_chain(DEPLOYER, "tx broadcast signed.json", 0, "in block");
    assert_eq!(founders.failures("genesis.json"), ["founding"]);
}

#[test]
fn a_validator_joins_with_public_keys_and_programs_start_from_the_genesis() {
    let founders = Founders::new();
    let validator = serde_json::from_str::<Value>(&founders.read("1.join")).unwrap()["operator"]["validator"].take();
    let (key, id) = (validator["consensus_key"].as_str().unwrap(), &validator["peer"].as_str().unwrap()[..40]);
    let join = |keys: &str, code, words: &str| {
        let line = format!("network join plan.toml --name o1 --validator v.test --rpc https://rpc.test/ {keys}");
        founders.types(1, &line, code, words)
    };
    join(&format!("--consensus-key {key}"), 2, "--node-id");
    join(&format!("--consensus-key {key} --node-id {id} --home home"), 2, "cannot be used with");
    join(&format!("--consensus-key {id} --node-id {id}"), 9, "show-validator");
    join(&format!("--consensus-key {key} --node-id {key}"), 9, "show-node-id");
    let printed = json!({"@type": "/cosmos.crypto.ed25519.PubKey", "key": key});
    let joined = join(&format!("--consensus-key {printed} --node-id {id}"), 0, "");
    assert_eq!(joined, join("--home home", 0, ""));
    founders.write("1.join", &joined);

    fs::remove_file(founders.path("home/config/priv_validator_key.json")).unwrap();
    founders.genesis(&format!("plan.toml {JOINS} --home home"), 0, "it needs a remote signer");
    assert!(founders.read("home/config/config.toml").contains("cors_allowed_origins = []"));
    assert!(founders.read("network.env").contains("NYXD_TRUST_ANCHOR=genesis:"));
}

#[tokio::test]
async fn governance_keys_govern_and_emergencies_do_not_wait() {
    let founders = Founders::new();
    let join = |signer: u32, key: &str, code, words: &str| {
        let role = format!("--signer http://127.0.0.1:{signer}/ --governance-key {key}");
        founders.types(signer, &format!("network join plan.toml --name o{signer} {role}"), code, words)
    };
    join(SIGNERS[0], &founders.address(SIGNERS[0]), 9, "must be another account");
    founders.write("2.join", &join(SIGNERS[0], &founders.address(5), 0, ""));
    founders.genesis(&format!("plan.toml {JOINS}"), 9, "the same account");
    for (signer, cold) in SIGNERS.into_iter().zip(COLD) {
        founders.write(&format!("{signer}.join"), &join(signer, &founders.address(cold), 0, ""));
    }
    let _chain = founders.start_chain();
    founders.on_chain(DEPLOYER, "network deploy", 0, "in block");
    assert_eq!(founders.failures("genesis.json"), [""; 0]);
    // As a member that joined before keys were required.
    let contracts = Network::read_env_file(&founders.path("network.env")).unwrap().details.contracts;
    let multisig = contracts.multisig_contract_address.unwrap();
    let removal = json!({"set_governance_key": {"member": founders.address(SIGNERS[2]), "key": null}});
    founders.on_chain(COLD[2], &format!("cosmwasm execute {multisig} {removal}"), 0, "");
    let exposed = format!("governance     {} govern with the keys on their servers", founders.address(SIGNERS[2]));
    founders.on_chain(5, "network check", 11, &exposed);

    let last = founders.address(14);
    founders.on_chain(SIGNERS[2], &format!("quorum governance-key {last}"), 9, "send it NYM first");
    founders.on_chain(5, &format!("account send {last} 5nym"), 0, "");
    founders.on_chain(SIGNERS[2], &format!("quorum governance-key {last}"), 2, "--yes");
    founders.on_chain(SIGNERS[2], &format!("quorum governance-key {last} --yes"), 0, "now casts the manual votes");
    founders.on_chain(5, "network check", 11, "migrations and changes to money wait");
    founders.on_chain(COLD[0], "quorum propose shared-key", 6, "the shared key is already adopted");

    let pass = |change: &str, shown: &str| {
        founders.on_chain(SIGNERS[0], &format!("quorum propose {change}"), 6, "casts only automatic votes");
        let made = founders.on_chain(COLD[0], &format!("-o json quorum propose {change}"), 0, shown);
        let id = serde_json::from_str::<Value>(&made).unwrap()["proposal_id"].take();
        founders.on_chain(SIGNERS[1], &format!("quorum vote {id} yes"), 6, "send this from its governance key");
        founders.on_chain(COLD[1], &format!("quorum vote {id} yes"), 0, "passed");
        format!("quorum execute {id}")
    };
    founders.on_chain(5, &pass("pause-payouts 2days", "pause the payouts for tickets (duration: 2days)"), 0, "");
    founders.on_chain(COLD[0], "quorum propose pause-payouts 12h --dry-run", 0, "this ends the pause earlier");
    founders.on_chain(COLD[0], "quorum propose endpoints http://127.0.0.1:1/ --dry-run", 0, "does not answer");
    let replace = format!("governance-key {} {}", founders.address(SIGNERS[2]), founders.address(6));
    founders.on_chain(5, &pass(&replace, "give a member's manual votes to this key"), 0, "");
    let taken = format!("quorum propose governance-key {} {}", founders.address(SIGNERS[2]), founders.address(COLD[1]));
    founders.on_chain(COLD[0], &taken, 9, "it is that of the member");
    founders.on_chain(14, "quorum propose price 60nym", 6, "not a voting member");
    founders.on_chain(5, &pass("endpoints http://127.0.0.1:1/", "need three endpoints"), 6, "after the delay");
    founders.on_chain(COLD[0], "quorum propose endpoints http://0.0.0.0/", 6, "nobody can reach it");

    // No key has been replaced yet, so only the raw message gets past the dry run.
    founders.on_chain(COLD[0], "quorum propose revoke-key 0", 6, "could not execute");
    let dkg = contracts.coconut_dkg_contract_address.unwrap();
    let revoke = cosmwasm_std::wasm_execute(dkg, &json!({"end_key_generation": {"epoch_id": 0}}), vec![]).unwrap();
    let proposal = json!({"propose_governance": {"description": "", "msgs": [{"wasm": revoke}]}});
    founders.on_chain(COLD[0], &format!("cosmwasm execute {multisig} {proposal}"), 0, "");
    founders.on_chain(5, "quorum show 5", 0, "waits 0s after it passes");
    founders.on_chain(SIGNERS[0], &format!("quorum propose sweep --to {multisig}"), 0, "waits for votes");
    founders.on_chain(SIGNERS[0], "quorum vote 6 yes", 6, "send this from its governance key");

    let send = format!("-o json account send {last} 1nym --dry-run");
    let dry_run = founders.on_chain(5, &format!("{send} --gas-prices 1unym"), 0, "");
    let dry_run: Value = serde_json::from_str(&dry_run).unwrap();
    assert_eq!(dry_run["fee"]["amount"], dry_run["gas_limit"].to_string());
    founders.on_chain(5, &format!("{send} --gas-prices 5000unym"), 9, "not the fee");
    founders.on_chain(5, &format!("{send} --gas-prices 0.01unym"), 6, "demands a gas price of 0.025unym");
}

#[tokio::test]
async fn neither_a_stranger_nor_one_signer_can_take_deposits() {
    let founders = Founders::new();
    let _chain = founders.start_chain();
    founders.on_chain(DEPLOYER, "network deploy", 0, "in block");
    let contracts = Network::read_env_file(&founders.path("network.env")).unwrap().details.contracts;
    let ecash = contracts.ecash_contract_address.unwrap();
    let execute = |sender, message: Value, funds: &str, code, words: &str| {
        founders.on_chain(sender, &format!("cosmwasm execute {ecash} {message}{funds}"), code, words)
    };
    let (thief, commitment) = (founders.address(SIGNERS[0]), "1".repeat(32));
    let deposit = json!({"deposit_ticket_book_funds": {"identity_key": commitment}});
    execute(5, deposit.clone(), " 74nym", 6, "75000000");
    execute(5, deposit, " 75nym", 0, "");

    let payment = json!({"pay_for_tickets": {"n": 50, "gw": thief, "commitment_bs58": commitment}});
    for sender in [6, SIGNERS[0]] {
        execute(sender, payment.clone(), "", 6, "not admin");
    }
    let request = |tickets| json!({"request_payout": {"commitment_bs58": commitment, "number_of_tickets": tickets}});
    execute(SIGNERS[0], request(50), "", 6, "pays only owners of bonded nodes");
    founders.types(SIGNERS[0], "mixnet operators identity-key generate --private-key id.pem", 0, "");
    let bond = "mixnet operators nymnode bond --host node.test --amount 100nym --private-key id.pem";
    founders.on_chain(SIGNERS[0], bond, 0, "");
    execute(SIGNERS[0], request(51), "", 6, "tickets");
    execute(SIGNERS[0], request(50), "", 0, "");
    let multisig = contracts.multisig_contract_address.unwrap();
    let vote = json!({"vote": {"proposal_id": 2, "vote": "yes"}});
    founders.on_chain(SIGNERS[0], &format!("cosmwasm execute {multisig} {vote}"), 0, "");
    founders.on_chain(SIGNERS[0], "quorum execute 2", 6, "passed");
    founders.on_chain(5, &format!("account balance {ecash}"), 0, "75 nym");

    founders.write("mainnet.env", &founders.read("network.env").replace("NYXD_CHAIN_ID=test-1", "NYXD_CHAIN_ID=nyx"));
    founders.types(5, &format!("-c mainnet.env account send {thief} 1nym"), 3, "test-1");
}
