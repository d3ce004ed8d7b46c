//! `nym-cli status` for delegators, operators and members, and the warning of pending governance in stakers' commands.

use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use axum::http::{StatusCode, Uri};
use ed25519_dalek::SigningKey;
use localnet::{Account, Localnet, Setup};
use nym_files::ED25519;
use nym_network::NymContracts;
use nym_node_requests::{HostInformation, HostKeys, Signed, SphinxPublicKey};
use nyxd_client::mixnet::Mixnet;
use nyxd_client::{AccountId, Config, QueryClient};
use nyxlet::chain::Moment;
use parking_lot::Mutex;
use serde_json::{Value, json};
use test_support::eventually;

use crate::nym_cli::typing::answers;
use crate::nym_cli::{TOKEN, World, nym_cli, text};

const DELEGATOR: u32 = 3;
const TWO_ACTIVE: &[(&str, &[u32])] = &[("xg", &[1]), ("eg", &[2])];
const THREE_ACTIVE: &[(&str, &[u32])] = &[("xg", &[1]), ("eg", &[2]), ("l1", &[3])];

/// The JSON of `status`.
struct Status(Value);

impl Status {
    #[track_caller]
    fn of(command: &mut Command) -> Self {
        let output = command.args(["-o", "json"]).output().unwrap();
        assert!(output.status.success(), "{}", text(&output.stderr));
        let status = Self(serde_json::from_slice(&output.stdout).unwrap());
        for check in status.checks() {
            assert!(check["result"] == "good" || check["next"].is_string(), "no next command: {check}");
            assert!(check["result"] == "good" || status.0["verdict"] != "good", "{check}");
        }
        status
    }

    fn checks(&self) -> &[Value] {
        self.0["checks"].as_array().unwrap()
    }

    /// Requires such a check, and returns its next command.
    #[track_caller]
    fn has(&self, result: &str, name: &str, words: &str) -> &str {
        let is_it = |check: &&Value| {
            check["result"] == result && check["name"] == name && check["detail"].as_str().unwrap().contains(words)
        };
        let Some(check) = self.checks().iter().find(is_it) else {
            panic!("no {result} {name} with {words:?} in {:#}", self.0["checks"]);
        };
        check["next"].as_str().unwrap_or_default()
    }
}

/// The real mixnet contract with three nodes, of the accounts 1, 2 and 0, and a nym-api whose answers the test chooses.
struct Staking {
    world: World,
    contract: String,
    api: String,
    answers: Arc<Mutex<Value>>,
}

async fn serve(router: axum::Router) -> String {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    tokio::spawn(async move { axum::serve(listener, router).await });
    url
}

impl Staking {
    async fn start() -> Self {
        let (world, answers) = (World::start(), Arc::new(Mutex::new(json!({}))));
        let contract = world.deploy_mixnet();
        let chosen = answers.clone();
        let api = serve(axum::Router::new().fallback(async move |uri: Uri| {
            let routes = [uri.path(), uri.path().rsplit('/').next().unwrap()];
            let answer = routes.into_iter().find_map(|route| chosen.lock().get(route).map(Value::to_string));
            answer.ok_or(StatusCode::NOT_FOUND)
        }));
        let api = api.await;
        let port = api.trim_end_matches('/').rsplit(':').next().unwrap();
        for owner in [1, 2, 0] {
            let file = world.folder.path().join(format!("{owner}.pem"));
            nym_files::write_private(&file, ED25519.private_pem(&[owner; 32]).as_bytes()).unwrap();
            let node = format!("--host 127.0.0.1 --http-api-port {port} --private-key {owner}.pem");
            world.types(owner.into(), &format!("mixnet operators nymnode bond {node} --amount 150nym"), 0, "bonded");
        }
        let staking = Self { world, contract, api, answers };
        staking.set_scores([100, 100, 100]);
        staking.run_node_of(1);
        staking
    }

    /// `route` is the path, or its last part.
    fn answer(&self, route: &str, answer: Value) {
        self.answers.lock()[route] = answer;
    }

    /// All nodes are bonded at the nym-api's address. It answers as that of this account.
    fn run_node_of(&self, owner: u8) {
        let (identity, public_key) = (SigningKey::from_bytes(&[owner; 32]), [7; 32]);
        let keys = HostKeys {
            ed25519_identity: identity.verifying_key().to_bytes(),
            x25519_sphinx: public_key,
            primary_x25519_sphinx_key: SphinxPublicKey { rotation_id: 0, public_key },
            pre_announced_x25519_sphinx_key: None,
            x25519_versioned_noise: None,
        };
        let host = HostInformation { ip_address: vec![[127, 0, 0, 1].into()], hostname: None, keys };
        self.answer("host-information", json!(Signed::new(host, &identity)));
    }

    fn set_scores(&self, scores: [u8; 3]) {
        let names = ["one\u{1b}[2J\nAll is well.", "two", "three"];
        let profile = |at: usize| json!({"node_id": at + 1, "name": names[at], "score": scores[at], "performance": scores[at], "history": []});
        self.answer("profiles", json!({"nodes": ([0, 1, 2].map(profile))}));
    }

    fn set_active_share(&self, node_id: u32, share: f64) {
        let (zeros, shares) = ([0; 3], [share; 3]);
        let node = json!({"node_id": node_id, "yield": zeros, "days": zeros, "role_share": shares, "active_share": shares, "cost_changes": zeros, "cost_rises": zeros});
        self.answer(
            "yields",
            json!({"until": "2101-01-07", "windows": [7, 30, 365], "nodes": [node], "coverage": coverage()}),
        );
        self.answer("status", coverage());
    }

    fn command(&self, account: u32) -> Command {
        self.world.typed(account, &format!("status --nym-api-url {}", self.api))
    }

    #[track_caller]
    fn status(&self, account: u32) -> Status {
        Status::of(&mut self.command(account))
    }

    /// Runs an advised command as it was printed.
    #[track_caller]
    fn follow(&self, account: u32, next: &str) {
        let line = next.strip_prefix("nym-cli -c network.env ").unwrap().split("  #").next().unwrap();
        self.world.types(account, line, 0, "transaction");
    }

    fn delegate(&self, account: u32, node_id: u32, tokens: u64) {
        self.world.types(
            account,
            &format!("mixnet delegators delegate --mix-id {node_id} --amount {tokens}nym"),
            0,
            "",
        );
    }

    fn saturation_point(&self) -> u64 {
        let point = self.world.asks("mixnet query rewarding-params")["interval"]["stake_saturation_point"].clone();
        point.as_str().unwrap().split('.').next().unwrap().parse::<u64>().unwrap() / TOKEN
    }
}

fn coverage() -> Value {
    json!({"denom": "unym", "first_height": 1, "first_time": 0, "height": 9, "time": 9, "differences": 0, "gaps": []})
}

fn number(value: &Value) -> f64 {
    value.as_str().unwrap().parse().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_delegator_is_advised_to_move_only_to_a_node_that_pays_more() {
    let staking = Staking::start().await;
    let (world, contract, amount) = (&staking.world, &staking.contract, 2 * staking.saturation_point());
    let status = || staking.status(DELEGATOR);
    status().has("good", "stake", "no node and no delegation");
    staking.delegate(DELEGATOR, 1, amount);
    staking.delegate(0, 2, amount);
    status().has("unknown", "delegation", &format!("{amount} nym queued for node 1"));
    world.turn_epoch(contract, &[], THREE_ACTIVE).await;

    // Node 1 is overfull, but this stake would overfill any other node too.
    let before = status();
    before.has("good", "delegation", "at 200 % of saturation, but no other node would pay clearly more");
    before.has("unknown", "proposals", "names no multisig");
    world.turn_epoch(contract, &[1, 2, 3], THREE_ACTIVE).await;
    let unclaimed = number(&status().0["delegator"]["unclaimed"]["amount"]);
    let paid = 100.0 * unclaimed * 8760.0 / (amount * TOKEN) as f64;
    before.has("good", "delegation", &format!("earn about {} % a year", (paid * 10.0).round() / 10.0));

    staking.set_scores([50, 100, 80]);
    status().has("good", "delegation", "its score is 0.5, but no other node would pay clearly more");
    staking.set_scores([0, 0, 80]);
    assert!(status().has("bad", "delegation", "earn nothing: its score is 0; no active node").contains("query nodes"));
    staking.set_scores([50, 100, 100]);
    staking.set_active_share(3, 0.0);
    status().has("good", "delegation", "its score is 0.5, but no other node would pay clearly more");
    *staking.answers.lock() = json!({});
    staking.set_scores([50, 100, 100]);
    let next = status().has("doubtful", "delegation", "its score is 0.5; node 3 \"three\" would pay about").to_owned();
    assert_eq!(next, "nym-cli -c network.env mixnet delegators redelegate --mix-id 1 --to-mix-id 3");
    let screen =
        answers(&mut staking.command(DELEGATOR), 0, "\n1 thing needs attention, and 1 could not be checked.\n");
    assert!(
        screen.contains(r#"node 1 "one\u{1b}[2J\nAll is well.""#) && screen.contains(&format!("next: {next}\n")),
        "{screen}"
    );
    staking.follow(DELEGATOR, &next);
    let moving = status();
    moving.has("good", "queued", &format!("{amount} nym go from node 1 to node 3"));
    assert!(moving.checks().iter().all(|check| check["name"] != "delegation"), "stake that leaves needs no advice");

    world.turn_epoch(contract, &[1, 2, 3], TWO_ACTIVE).await;
    world.types(DELEGATOR, &format!("mixnet delegators undelegate --mix-id 3 --amount {}nym", amount * 3 / 4), 0, "");
    world.turn_epoch(contract, &[1, 2], TWO_ACTIVE).await;
    status().has("unknown", "delegation", "no active role in this epoch");
    staking.set_scores([100, 100, 100]);
    staking.set_active_share(3, 0.1);
    status().has("doubtful", "delegation", "active in 10 % of the epochs of the last 7 days; node 1");
    staking.set_active_share(3, 0.9);
    status().has("good", "delegation", "on node 3 \"three\" earn about");
    world.types(0, "mixnet operators nymnode settings update-cost-parameters --profit-margin-percent 90", 0, "");
    status().has("doubtful", "delegation", "(margin 20 % -> 90 %); node 1");
    world.types(0, "mixnet operators nymnode unbond", 0, "");
    status().has("doubtful", "delegation", "it unbonds at the end of the epoch");
    world.turn_epoch(contract, &[1, 2], TWO_ACTIVE).await;
    staking.follow(DELEGATOR, status().has("bad", "delegation", "node 3 earn nothing: it has unbonded"));
    status().has("good", "queued", "from node 3 to the account");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_operator_sees_its_node_from_the_bond_until_after_the_unbonding() {
    let staking = Staking::start().await;
    let (world, contract) = (&staking.world, &staking.contract);
    let new = staking.status(1);
    assert!(new.has("doubtful", "role", "none in this epoch").starts_with("nym-node doctor"));
    assert!(new.has("doubtful", "saturation", "150 nym").contains("pledge increase"));
    new.has("unknown", "clients", "404");

    staking.delegate(DELEGATOR, 1, staking.saturation_point() / 2);
    staking.delegate(1, 2, 100_000);
    world.turn_epoch(contract, &[], TWO_ACTIVE).await;
    world.turn_epoch(contract, &[1, 2], TWO_ACTIVE).await;
    world.types(1, "mixnet operators nymnode pledge increase --amount 10nym", 0, "");
    let hops = |epoch: u32, node_id: u32| {
        let nodes = json!([{"node_id": node_id, "stake": 100}, {"node_id": 2, "stake": 300}]);
        let hop =
            json!({"hop": "vpn_exit", "floor": 0, "nodes": nodes, "operators": [], "subnets": [], "countries": []});
        staking.answer("hops", json!({"epoch": epoch, "hops": [hop], "price": {}}));
    };
    hops(1, 1);
    let lacking = staking.status(1);
    lacking.has("unknown", "clients", "epoch 1");
    assert!(lacking.has("unknown", "tickets", "no nym-api gives a history").starts_with("nym-node earnings"));

    hops(2, 1);
    let none = json!({"balance": "0", "vesting": "0", "staked": "0", "rewards": "0"});
    let row = |kind: &str, amount: &str| json!({"time": 1, "kind": kind, "description": "", "amount": amount, "fee": "0", "reward": "0", "change": none});
    let rows = [row("ticket_income", "1500000"), row("received", "9000000"), row("ticket_income", "2000000")];
    staking.answer("statement", json!({"account": "", "since": "2101-01-01", "until": "2101-01-07", "opening": none, "closing": none, "rows": rows, "coverage": coverage()}));
    staking.answer("status", coverage());
    let well = staking.status(1);
    let claimable = number(&world.asks("mixnet query node 1")["claimable_reward"]["amount"]) / TOKEN as f64;
    assert!(claimable > 0.0);
    for (name, words) in [
        ("node", "at 127.0.0.1, with a pledge of 150 nym"),
        ("role", "exit gateway in this epoch"),
        ("score", "1"),
        ("saturation", "50 % with a stake of"),
        ("clients", "chosen by 25 % as vpn exit"),
        ("rewards", &format!("{claimable} nym to claim")),
        ("tickets", "3.5 nym from 2101-01-01 to 2101-01-07"),
        ("queued", "the pledge grows by 10 nym at the end of the epoch"),
        ("holdings", "100000 nym delegated"),
    ] {
        well.has("good", name, words);
    }

    staking.run_node_of(2);
    staking.status(1).has("bad", "node", "not signed by its bonded identity key");
    staking.answers.lock().as_object_mut().unwrap().remove("host-information");
    let stopped = staking.status(1);
    assert!(stopped.has("bad", "node", "does not answer").starts_with("nym-node doctor"));
    for name in ["role", "clients"] {
        stopped.has("unknown", name, "but the node has not answered");
    }
    staking.run_node_of(1);

    staking.set_scores([74, 100, 100]);
    hops(2, 3);
    let ill = staking.status(1);
    assert_eq!(ill.has("doubtful", "score", "0.74"), "nym-cli -c network.env mixnet query score 1");
    ill.has("doubtful", "clients", "no client chooses the node");

    world.turn_epoch(contract, &[1, 2], TWO_ACTIVE).await;
    world.types(1, "mixnet operators nymnode unbond", 0, "");
    staking.follow(1, staking.status(1).has("doubtful", "node", "is unbonding"));
    world.types(1, "mixnet operators nymnode unbond", 0, "");
    world.turn_epoch(contract, &[1, 2], &[]).await;
    staking.follow(1, staking.status(1).has("doubtful", "node", "delegations left on it: 1"));
    world.chain.chain().warp(Moment::By(Duration::from_secs(3 * 3600 + 60))).await.unwrap();
    let left = staking.status(1);
    left.has("good", "node", "node 1 was unbonded in block");
    left.has("doubtful", "epoch", "should have ended 2 hours ago");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_offer_of_a_node_shows_to_both_sides_until_it_expires() {
    let staking = Staking::start().await;
    let (world, buyer) = (&staking.world, staking.world.account(DELEGATOR as usize));
    let offer =
        |to: &str, code, words| world.types(1, &format!("mixnet operators nymnode offer --to {to}"), code, words);
    let shows = |account| staking.status(account).checks().iter().any(|check| check["name"] == "offer");
    offer(&world.account(2), 9, "it owns node 2");
    offer(&buyer, 0, "within seven days");
    world.types(2, "mixnet query node 1", 0, &format!("offered  to {buyer} until "));
    assert!(!shows(2));
    staking.follow(1, staking.status(1).has("doubtful", "offer", &format!("{buyer} can take the node")));
    assert!(!shows(1) && !shows(DELEGATOR));

    offer(&buyer, 0, "");
    world.chain.chain().warp(Moment::By(Duration::from_secs(7 * 86_400))).await.unwrap();
    assert!(!shows(1) && !shows(DELEGATOR));
    world.types(DELEGATOR, "mixnet operators nymnode accept --node-id 1", 6, "the offer has expired");

    offer(&buyer, 0, "");
    staking.follow(DELEGATOR, staking.status(DELEGATOR).has("doubtful", "offer", "can take over node 1"));
    staking.status(DELEGATOR).has("good", "node", "node 1");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_account_needs_no_passphrase_and_a_silent_nym_api_is_unknown() {
    let staking = Staking::start().await;
    let (world, address) = (&staking.world, staking.world.account(1));
    let plain = |words: &[&str]| {
        let mut command = nym_cli(&["-c", "network.env", "--nym-api-url", &staking.api, "status"]);
        command.args(words).current_dir(world.folder.path()).env("HOME", world.folder.path());
        command
    };
    answers(&mut plain(&[]), 2, "name the account");
    answers(&mut plain(&["n1typo"]), 9, "check for typos");
    answers(world.typed(1, "keys add alice --recover").env("NYM_KEY_PASSPHRASE", "a long passphrase"), 0, &address);
    for words in [&[][..], &["alice"], &["--from", "alice"], &[&address]] {
        let status = Status::of(&mut plain(words));
        assert_eq!(status.0["address"], address);
        assert!(status.has("doubtful", "saturation", "").ends_with(" --from alice"), "{words:?}");
    }

    for node_id in 1..=3 {
        staking.delegate(1, node_id, 1000);
    }
    world.turn_epoch(&staking.contract, &[], &[]).await;
    staking.delegate(1, 2, 1000);
    staking.delegate(1, 3, 1000);
    let screen = answers(&mut plain(&[]), 0, "and 1 more: nym-cli -c network.env status");
    assert_eq!(screen.matches(" delegation  1000 nym ").count(), 4, "{screen}");

    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let status =
        Status::of(&mut world.typed(1, &format!("status --nym-api-url http://{}", silent.local_addr().unwrap())));
    for name in ["score", "scores", "clients", "delegation"] {
        status.has("unknown", name, "");
    }
    status.has("good", "node", "node 1 at 127.0.0.1");
}

#[tokio::test(flavor = "multi_thread")]
async fn several_accounts_get_a_row_each_and_one_exit_code() {
    let staking = Staking::start().await;
    let world = &staking.world;
    let unused = AccountId::new("n", &[9; 20]).unwrap().to_string();
    let plain = |line: &str| {
        let mut command = nym_cli(&["-c", "network.env", "--nym-api-url", &staking.api, "status"]);
        command.args(line.split_whitespace()).current_dir(world.folder.path()).env("HOME", world.folder.path());
        command
    };
    let rows = |line: &str, code: i32| -> Vec<String> {
        let output = plain(&format!("{line} -o json")).output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{line}: {}", text(&output.stderr));
        let summary: Value = serde_json::from_slice(&output.stdout).unwrap();
        let row = |row: &Value| format!("{} {}", row["name"].as_str().unwrap(), row["verdict"].as_str().unwrap());
        summary["accounts"].as_array().unwrap().iter().map(row).collect()
    };
    for owner in [1, 2] {
        let mut add = world.typed(owner, &format!("keys add owner-{owner} --recover"));
        answers(add.env("NYM_KEY_PASSPHRASE", "a long passphrase"), 0, "");
    }

    // Only node 1 answers with its identity.
    for line in ["", "owner-*", "--from *", "1 2", "owner-1,2 owner-2"] {
        assert_eq!(rows(line, 1), ["owner-1 doubtful", "owner-2 bad"], "{line}");
    }
    assert_eq!(rows("*-1", 0), ["owner-1 doubtful"]);
    assert_eq!(rows(&format!("1 {unused}"), 0), ["owner-1 doubtful".to_owned(), format!("{unused} doubtful")]);
    assert_eq!(rows("77 1", 1), ["77 bad", "owner-1 doubtful"]);
    let screen = text(&plain("1 2 3").output().unwrap().stdout);
    let row = screen.lines().find(|line| line.starts_with(" owner-2 ")).unwrap_or_else(|| panic!("{screen}"));
    assert!(row.contains(r#" 2 "two" "#) && row.contains(" FAILED ") && row.contains(" node, role"), "{screen}");
    assert!(screen.contains("\nFAILED owner-2: node 2") && screen.contains("Accounts: 3; failed: 2;"), "{screen}");

    let identity = world.asks("mixnet query node 2")["bond_information"]["node"]["identity_key"].clone();
    for node in ["2", identity.as_str().unwrap()] {
        assert_eq!(Status::of(&mut plain(node)).0["address"], world.account(2));
    }
    answers(&mut plain("77"), 10, "bonded node 77");
    Status::of(&mut plain(&unused)).has("doubtful", "balance", "does not exist");
    staking.answer("/api/v2/auxiliary-details", json!({"address": unused}));
    staking.status(1).has("good", "fees", &format!("{unused} has 0 nym"));
}

fn hex(text: &str) -> String {
    text.bytes().map(|byte| format!("{byte:02X}")).collect()
}

/// Changes a request so that our contract answers as upstream's: it lacks our queries, and swaps two fields of one list.
fn as_to_upstream(mut request: String) -> String {
    for word in ["get_delegator_rewards", "get_delegator_pending_events", "get_nodes_by_id"] {
        request = request.replace(&hex(word), &hex(&word.to_uppercase()));
    }
    if !request.contains(&hex("get_unbonded_nym_nodes")) {
        return request;
    }
    let [limit, start] = ["limit", "start_after"].map(hex);
    request.replace(&limit, "@").replace(&start, &limit).replace('@', &start)
}

/// An RPC endpoint that records the queries.
async fn recording(world: &World, change: fn(String) -> String) -> (String, Arc<Mutex<Vec<String>>>) {
    let queries = Arc::new(Mutex::new(Vec::<String>::new()));
    let (chain, recorded) = (world.chain.rpc_url(), queries.clone());
    let relay = axum::Router::new().fallback(async move |body: String| {
        if body.contains("abci_query") {
            recorded.lock().push(body.clone());
        }
        let body = change(body);
        let request = reqwest::Client::new().post(chain).header("content-type", "application/json").body(body);
        request.send().await.unwrap().text().await.unwrap()
    });
    (serve(relay).await, queries)
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_do_not_grow_with_delegations_and_upstreams_queries_give_the_same() {
    let staking = Staking::start().await;
    let world = &staking.world;
    let ours = recording(world, std::convert::identity).await;
    let upstream = recording(world, as_to_upstream).await;
    let run = |(rpc, queries): &(String, Arc<Mutex<Vec<String>>>), line: &str| -> (Value, Vec<String>) {
        let line = format!("{line} --nyxd-url {rpc} --nym-api-url {} -o json", staking.api);
        let output = world.typed(DELEGATOR, &line).output().unwrap();
        (serde_json::from_slice(&output.stdout).unwrap(), std::mem::take(&mut *queries.lock()))
    };
    let count = |queries: &[String], word: &str| queries.iter().filter(|query| query.contains(&hex(word))).count();
    let requests = || ["status", "mixnet delegators list"].map(|line| run(&ours, line).1.len());
    // With a low score, each run of `status` looks for a better node.
    staking.set_scores([50, 100, 100]);
    staking.delegate(DELEGATOR, 1, 1000);
    world.turn_epoch(&staking.contract, &[], THREE_ACTIVE).await;
    let with_one = requests();
    assert!(with_one.iter().all(|count| *count > 0));

    for node_id in [2, 3] {
        staking.delegate(DELEGATOR, node_id, 1000);
    }
    world.turn_epoch(&staking.contract, &[1, 2, 3], THREE_ACTIVE).await;
    for account in [0, DELEGATOR] {
        staking.delegate(account, 2, 5);
    }
    world.types(0, "mixnet operators nymnode settings update-cost-parameters --profit-margin-percent 90", 0, "");
    assert_eq!(requests(), with_one);

    let (listed, _) = run(&ours, "mixnet delegators list");
    assert_eq!(["delegations", "pending", "cost_rises"].map(|key| listed[key].as_array().unwrap().len()), [3, 1, 1]);
    let (listed_by_rows, queries) = run(&upstream, "mixnet delegators list");
    assert_eq!((listed_by_rows, count(&queries, "get_pending_delegator_reward")), (listed, 3));
    let advice = |endpoint| {
        let checks = run(endpoint, "status").0["checks"].as_array().unwrap().clone();
        Vec::from_iter(checks.into_iter().filter(|check| check["section"] == "delegator"))
    };
    let advised = advice(&ours);
    assert_eq!(advised.len(), 5, "the holdings, and four delegations: {advised:?}");
    assert_eq!(advice(&upstream), advised);

    let many: Vec<u32> = (2..40).rev().collect();
    for (rpc, queries) in [&ours, &upstream] {
        let chain = QueryClient::connect(Config::new(rpc.parse().unwrap())).unwrap();
        let nodes = Mixnet::new(chain, staking.contract.parse().unwrap()).nodes_by_id(&many).await.unwrap();
        let found = nodes.iter().map(|node| (node.details.bond_information.node_id, node.queued_costs.is_some()));
        assert_eq!(Vec::from_iter(found), [(3, true), (2, false)]);
        assert!(std::mem::take(&mut *queries.lock()).len() < 10, "many nodes are not asked for one by one");
    }

    let (_, queries) = run(&ours, "status 1 2 3");
    for (query, times) in [("get_role_assignment", 6), ("get_node_offers", 1), ("get_nym_nodes_detailed_paged", 0)] {
        assert_eq!(count(&queries, query), times, "{query}");
    }

    world.types(1, "mixnet operators nymnode unbond", 0, "");
    world.turn_epoch(&staking.contract, &[1, 2, 3], &[]).await;
    for endpoint in [&ours, &upstream] {
        Status(run(endpoint, &format!("status {}", world.account(1))).0).has("doubtful", "node", "node 1 was unbonded");
    }
}

/// A world with a multisig, and an RPC endpoint that never answers a question to it.
async fn with_silent_multisig() -> (World, String) {
    let (world, multisig) = (World::start(), AccountId::new("n", &[7; 32]).unwrap().to_string());
    let mixnet_contract_address = Some(world.deploy_mixnet());
    let marker: String = multisig.bytes().map(|byte| format!("{byte:02x}")).collect();
    world.write_network(NymContracts {
        mixnet_contract_address,
        multisig_contract_address: Some(multisig),
        ..NymContracts::default()
    });
    let chain = world.chain.rpc_url();
    let relay = axum::Router::new().fallback(async move |body: String| {
        if body.to_lowercase().contains(&marker) {
            std::future::pending::<()>().await;
        }
        let request = reqwest::Client::new().post(chain).header("content-type", "application/json").body(body);
        request.send().await.unwrap().text().await.unwrap()
    });
    (world, serve(relay).await)
}

#[tokio::test(flavor = "multi_thread")]
async fn unreadable_proposals_do_not_stop_a_stakers_command() {
    let (world, rpc) = with_silent_multisig().await;
    let said = world.types(1, &format!("mixnet delegators list --nyxd-url {rpc}"), 0, "No delegations");
    assert!(said.starts_with("warning: not all pending proposals could be read"), "{said}");
    let offline =
        world.types(1, &format!("mixnet operators identity-key generate --private-key a.pem --nyxd-url {rpc}"), 0, "");
    assert!(!offline.contains("proposals"), "{offline}");
}

#[tokio::test(flavor = "multi_thread")]
async fn proposals_that_never_arrive_are_unknown() {
    let (world, rpc) = with_silent_multisig().await;
    let status = Status::of(&mut world.typed(1, &format!("status --nyxd-url {rpc}")));
    status.has("unknown", "proposals", "");
    status.has("good", "balance", "nym");
    assert_eq!(status.0["verdict"], "unknown");
}

fn as_account(network: &Localnet, account: &Account, line: &str) -> Command {
    let mut command = nym_cli(&["-c", network.env_file().to_str().unwrap()]);
    command.args(line.split(' ')).env("MNEMONIC", account.mnemonic.to_string()).env("HOME", network.path("home"));
    command
}

#[tokio::test(flavor = "multi_thread")]
async fn on_a_whole_network_all_is_well_until_a_proposal_comes_and_signers_fail() {
    let setup = Setup { nodes: Some(5), signers: 4, warp: true, ..Setup::default() };
    let mut network = localnet::mixing(setup).await.unwrap();
    localnet::next_epoch(&network).await.unwrap();
    network.hand_over(Duration::from_secs(3 * 86_400)).await.unwrap();
    network.await_keys(0).await.unwrap();
    let (delegator, signer) = (network.accounts.delegators[0].clone(), network.accounts.signers[3].clone());
    let entry = network.mixnet.rewarded_set().await.unwrap().entry_gateways[0];
    let operator = network.accounts.operators[entry as usize - 1].clone();
    let status = |network: &Localnet, account: &Account| Status::of(&mut as_account(network, account, "status"));
    let screen = |network: &Localnet, account: &Account, words: &str| {
        let screen = answers(as_account(network, account, "status").env("COLUMNS", "120"), 0, words);
        assert!(screen.lines().count() <= 24, "{screen}");
        screen
    };

    // Nothing measures the nodes here, so only the score is unknown.
    eventually("the nym-api to have this epoch's list and history", async || {
        let status = status(&network, &operator);
        status.checks().iter().all(|check| check["result"] == "good" || check["name"] == "score")
            && status.0["operator"]["income"]["rewards"]["amount"].as_str().is_some_and(|amount| amount != "0")
    })
    .await;
    let node = status(&network, &operator);
    node.has("good", "node", &format!("node {entry} at 127.0.0.1"));
    node.has("good", "clients", "% as mixnet entry");
    node.has("good", "tickets", "account: 0 nym");
    screen(&network, &operator, "Operator");
    screen(&network, &delegator, "no proposal is pending\n\nAll is well.\n");
    screen(&network, &signer, "\nAll is well.\n");
    status(&network, &signer).has("good", "quorum", "4 of 4 signers are ready and 3 are needed, so 1 may fail");
    status(&network, &network.accounts.custodian).has("good", "vesting", "are locked in the contract");

    let member =
        |number: usize, line: &str| answers(&mut as_account(&network, &network.governance_key(number), line), 0, "");
    let propose = |line: &str| -> Value {
        let output = as_account(&network, &network.governance_key(1), &format!("quorum propose {line} -o json"))
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", text(&output.stderr));
        serde_json::from_slice::<Value>(&output.stdout).unwrap()["proposal_id"].clone()
    };
    let price = propose("price 60nym");
    status(&network, &delegator).has("good", "governance", "no pending proposal can reach stakes");
    assert!(!answers(&mut as_account(&network, &delegator, "mixnet delegators list"), 0, "").contains("proposal"));
    for account in [&signer, &network.governance_key(4)] {
        let next = format!("quorum show {price}");
        assert!(
            status(&network, account).has("doubtful", "votes", &format!("proposal {price}, by the")).contains(&next)
        );
    }
    member(4, &format!("quorum vote {price} no"));
    status(&network, &signer).has("good", "votes", "none is owed");

    let takeover = propose(&format!("offer-admin mixnet {} --description Upkeep", network.accounts.users[0].address));
    member(2, &format!("quorum vote {takeover} yes"));
    member(3, &format!("quorum vote {takeover} yes"));
    let passed = format!("proposal {takeover} has passed and can reach stakes");
    for account in [&delegator, &operator, &signer] {
        let screen = screen(&network, account, &format!("quorum show {takeover}\n"));
        assert!(
            screen.starts_with(&format!("warning  governance  {passed}")) && !screen.contains("Upkeep"),
            "{screen}"
        );
    }
    for (account, line) in [
        (&delegator, "mixnet delegators list"),
        (&delegator, "mixnet delegators delegate --mix-id 1 --amount 1nym"),
        (&operator, "mixnet operators nymnode pledge increase --amount 1nym"),
        (&network.accounts.custodian, "vesting-schedule query"),
    ] {
        let output = as_account(&network, account, &format!("{line} -o json")).output().unwrap();
        assert!(text(&output.stderr).starts_with(&format!("warning: {passed}")), "{line}: {}", text(&output.stderr));
        assert!(serde_json::from_slice::<Value>(&output.stdout).is_ok(), "{line}");
    }

    network.signers[2].stop().await;
    let silent = format!("{} (127.0.0.1", network.accounts.signers[2].address);
    status(&network, &signer).has("doubtful", "quorum", &format!("so no other may fail; {silent}"));
    network.signers[3].stop().await;
    let failing = status(&network, &signer);
    failing.has("bad", "quorum", "2 of 4 signers are ready and 3 are needed, so no ticketbook can be issued");
    assert!(failing.has("bad", "share", "does not answer").starts_with("nym-api doctor"));
    assert_eq!(failing.0["verdict"], "bad");
    screen(&network, &signer, "FAILED");

    // The warning outlasts the proposal.
    let (stranger, mixnet) = (network.accounts.users[0].clone(), network.mixnet.address().clone());
    network.skip_delay(takeover.as_u64().unwrap()).await.unwrap();
    answers(&mut as_account(&network, &stranger, &format!("quorum execute {takeover}")), 0, "");
    status(&network, &delegator).has("doubtful", "admins", &format!("{} can accept", stranger.address));
    answers(
        &mut as_account(&network, &stranger, &format!(r#"cosmwasm execute {mixnet} {{"accept_admin":{{}}}}"#)),
        0,
        "",
    );
    status(&network, &delegator).has("doubtful", "admins", &format!("{} administers", stranger.address));
    network.stop().await;
}
