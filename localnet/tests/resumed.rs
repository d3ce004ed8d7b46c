//! The program on a stored network that its users have changed.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use cosmwasm_std::coins;
use futures::TryStreamExt;
use localnet::{Account, Localnet, Setup};
use nyxd_client::{AccountId, Config, QueryClient, SigningClient};
use serde_json::{Value, json};
use test_support::process::{KilledOnDrop, Signal, signal};
use test_support::wait_for_within;

use crate::released::change_code;

const TIMEOUT: Duration = Duration::from_secs(240);

/// The program, once it has written its report.
struct Running {
    process: KilledOnDrop,
    report: Value,
    chain: QueryClient,
}

impl Running {
    fn start(folder: &Path, arguments: &[&str]) -> Self {
        let (file, log) = (folder.join("report.json"), folder.join("log"));
        let _first_start = fs::remove_file(&file);
        let mut command = Command::new(env!("CARGO_BIN_EXE_localnet"));
        command.args(["--rpc=127.0.0.1:0", "--signer-port=0", "--no-monitors", "--epoch=1h", "--home=home"]);
        command.arg("--contracts").arg(Setup::default().contracts).arg("--json").arg(&file).args(arguments);
        command.current_dir(folder).stdin(Stdio::null()).stdout(fs::File::create(&log).unwrap());
        let mut process = KilledOnDrop(command.spawn().unwrap());
        wait_for_within(TIMEOUT, "the report", || file.exists() || process.0.try_wait().unwrap().is_some());
        let said = fs::read_to_string(log).unwrap();
        let report: Value = serde_json::from_slice(&fs::read(file).expect(&said)).unwrap();
        assert_eq!(report["ok"], true, "{said}");
        let rpc = report["endpoints"]["rpc"].as_str().unwrap().parse().unwrap();
        Self { process, report, chain: QueryClient::connect(Config::new(rpc)).unwrap() }
    }

    fn stop(mut self) {
        signal(self.process.0.id(), Signal::SIGTERM).unwrap();
        assert!(self.process.0.wait().unwrap().success());
    }

    fn client(&self, role: &str) -> SigningClient {
        let words = self.report["mnemonics"][role].as_str().expect(role).parse().unwrap();
        Account::from_mnemonic(role, words).unwrap().client(&self.chain)
    }

    fn address(&self, role: &str) -> AccountId {
        self.report["addresses"][role].as_str().expect(role).parse().unwrap()
    }

    fn contract(&self, name: &str) -> AccountId {
        self.report["contracts"][name].as_str().unwrap().parse().unwrap()
    }

    async fn execute(&self, role: &str, contract: &str, message: Value) {
        self.client(role).execute(&self.contract(contract), &message, vec![], "").await.unwrap();
    }

    async fn stored(&self, contract: &str, key: &str) -> Value {
        let bytes = self.chain.raw_query(&self.contract(contract), key.as_bytes()).await.unwrap();
        serde_json::from_slice(&bytes).unwrap_or_else(|_| panic!("{contract} has no {key}"))
    }

    fn mixnet(&self) -> nyxd_client::mixnet::Mixnet {
        nyxd_client::mixnet::Mixnet::new(self.chain.clone(), self.contract("mixnet"))
    }

    async fn balance(&self, role: &str) -> u128 {
        self.chain.balance(&self.address(role), "unym").await.unwrap().amount.u128()
    }

    /// Leaves less than the fee of a transaction.
    async fn empty(&self, role: &str) {
        let (client, sink) = (self.client(role), self.address("provider-2"));
        let all_but_the_fee = coins(self.balance(role).await - 4000, "unym");
        client.send(&sink, all_but_the_fee, "").await.unwrap();
    }

    /// Moves the chain's clock, as downtime does.
    async fn warp(&self, seconds: u64) {
        let call = json!({"jsonrpc": "2.0", "id": 1, "method": "nyxlet_warp", "params": {"seconds": seconds}});
        let client = reqwest::Client::builder().no_proxy().build().unwrap();
        let sent = client.post(self.report["endpoints"]["rpc"].as_str().unwrap()).json(&call).send();
        let answer: Value = sent.await.unwrap().json().await.unwrap();
        assert!(answer["result"].is_object(), "{answer}");
    }

    fn step(&self, name: &str) -> Option<&str> {
        self.report["steps"].as_array().unwrap().iter().find(|step| step["name"] == name)?["detail"].as_str()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn unbonded_nodes_and_withdrawn_stakes_stay_so() {
    let folder = tempfile::tempdir().unwrap();
    let start = || Running::start(folder.path(), &["--nodes=6", "--no-quorum"]);
    let first = start();
    // The last node leaves as in the smoke test, and the first has the vesting account's delegation. Too few remain for a mixnet.
    for role in ["node-1", "node-5", "node-6"] {
        first.execute(role, "mixnet", json!({"unbond_nym_node": {}})).await;
    }
    for node_id in [3, 6] {
        first.execute("delegator-3", "mixnet", json!({"undelegate": {"node_id": node_id}})).await;
    }
    first.stop();

    // The first resume finds these requests queued, the second executed, and the third a home as earlier releases left it.
    for has_record in [true, true, false] {
        if !has_record {
            fs::remove_file(folder.path().join("home/localnet-deployment.json")).unwrap();
        }
        let resumed = start();
        let mixnet = resumed.mixnet();
        let nodes: Vec<_> = mixnet.nodes().map_ok(|bond| bond.node_id).try_collect().await.unwrap();
        let delegator = resumed.address("delegator-3");
        let staked: Vec<_> =
            mixnet.delegator_delegations(&delegator).map_ok(|one| one.node_id).try_collect().await.unwrap();
        // Without the record, the last node is taken for the smoke test's, which those releases bonded again.
        let expected = if has_record { (vec![2, 3, 4], vec![]) } else { (vec![2, 3, 4, 7], vec![7]) };
        assert_eq!((nodes, staked), expected);
        assert_eq!(resumed.report["nodes"][4]["node_id"], Value::Null);
        resumed.stop();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn changed_members_prices_admins_and_code_stay_so() {
    let folder = tempfile::tempdir().unwrap();
    let start = || Running::start(folder.path(), &["--nodes=5", "--signers=4"]);
    let first = start();
    let (user, removed) = (first.address("user-2"), first.address("signer-4"));
    let price = json!({"denom": "unym", "amount": "9000000000000"});
    first.execute("ecash-admin", "ecash", json!({"update_default_deposit_value": {"new_deposit": price}})).await;
    first.execute("ecash-admin", "ecash", json!({"pause_payouts": {"duration_secs": 400_000}})).await;
    first.execute("group-admin", "group", json!({"update_members": {"add": [], "remove": [removed]}})).await;
    let rewarders = json!({"group": first.contract("group"), "stagger_secs": 1, "term_secs": 77});
    for message in [
        json!({"update_stake_floors": {"layer": "1000000", "entry": "2000000", "exit": "3000000"}}),
        json!({"update_rewarders": rewarders}),
        json!({"update_rewarding_validator_address": {"address": user}}),
        json!({"update_multisig": {"address": null}}),
        json!({"update_admin": {"admin": user}}),
    ] {
        first.execute("mixnet-admin", "mixnet", message).await;
    }
    first.execute("node-2", "mixnet", json!({"offer_node": {"to": user}})).await;
    first.execute("user-2", "mixnet", json!({"accept_node": {"node_id": 2}})).await;
    first.client("vesting-admin").clear_admin(&first.contract("vesting"), "").await.unwrap();
    let wasm = folder.path().join("group.wasm");
    fs::copy(Setup::default().contracts.join("cw4_group.wasm"), &wasm).unwrap();
    change_code(&wasm);
    let (code_id, _) = first.client("user-2").upload(&fs::read(wasm).unwrap(), "").await.unwrap();
    first.client("group-admin").migrate(&first.contract("group"), code_id, &json!({}), "").await.unwrap();
    let emptied = ["master", "rewarder", "user-1", "user-2", "user-3", "node-1", "delegator-1", "mixnet-admin"];
    for role in emptied {
        first.empty(role).await;
    }
    first.warp(86_400).await;
    first.stop();

    let resumed = start();
    assert!(resumed.step("missed epochs").is_some() && resumed.step("floors").is_none(), "{}", resumed.report["steps"]);
    let mixnet = resumed.mixnet();
    assert_eq!(json!(mixnet.rewarders().await.unwrap()), rewarders);
    assert_eq!(mixnet.state().await.unwrap().rewarding_validator_address.as_str(), user.as_ref());
    assert_eq!((mixnet.admin().await.unwrap(), mixnet.multisig().await.unwrap()), (Some(user.to_string()), None));
    assert_eq!(mixnet.current_interval().await.unwrap().interval.epoch_length().as_secs(), 3600);
    assert_eq!(resumed.chain.contract_info(&resumed.contract("group")).await.unwrap().code_id, code_id);
    let group = nyxd_client::group::Group::new(resumed.chain.clone(), resumed.contract("group"));
    assert_eq!(group.member(&removed).await.unwrap(), None);
    for role in emptied.into_iter().filter(|role| *role != "rewarder") {
        assert!(resumed.balance(role).await < 4000, "{role}");
    }
    // Nodes whose owners cannot pay are reached at their new ports all the same.
    assert_eq!(mixnet.rewarded_set().await.unwrap().roles().len(), 5);
    assert!(resumed.report["credential_proxy"]["url"].is_string());
    resumed.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupted_setup_goes_on_to_a_governed_network_that_resumes() {
    let folder = tempfile::tempdir().unwrap();
    let (home, epoch) = (Some(folder.path().join("home")), Some(Duration::from_secs(3600)));
    Localnet::deploy(Setup { home, epoch, nodes: Some(5), signers: 1, ..Setup::default() }).await.unwrap().stop().await;

    let first = Running::start(folder.path(), &["--nodes=5", "--signers=1", "--governed"]);
    assert!(["floors", "ceremony"].iter().all(|name| first.step(name).is_some()), "{}", first.report["steps"]);
    assert_eq!(first.stored("multisig", "governance_rules").await["delay_secs"], 6 * 3600);
    let script = "source home/localnet.env.sh; member 1 quorum propose pause-payouts 1day";
    let proposed = Command::new("bash").args(["-c", script]).current_dir(&folder).env("HOME", folder.path()).output();
    assert!(proposed.as_ref().unwrap().status.success(), "{proposed:?}");
    first.warp(86_400).await;
    first.stop();

    let resumed = Running::start(folder.path(), &["--nodes=5", "--signers=1", "--governed", "--delay=3d"]);
    assert_eq!(resumed.step("governance"), None);
    assert_eq!(resumed.stored("multisig", "governance_rules").await["delay_secs"], 6 * 3600);
    assert_eq!(resumed.stored("mixnet", "admin").await, json!(resumed.contract("multisig")));
    assert!(resumed.balance("governance-1").await > 0);
    let transition = resumed.mixnet().epoch_transition().await.unwrap();
    assert!(transition.now < transition.epoch_end, "the signer would have to replay the downtime");
    resumed.stop();
}
