//! Homes across releases and interruptions. A chain's database holds wasm, so these homes are made by the tests.

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use futures::{StreamExt, TryStreamExt};
use localnet::{Localnet, LocalnetError, Setup, next_epoch};
use nym_mixnet_contract::types::Interval;
use serde_json::{Value, json};

const HOUR: Duration = Duration::from_secs(3600);

pub fn copy_contracts(folder: &Path) {
    fs::create_dir_all(folder).unwrap();
    for file in files(&Setup::default().contracts) {
        fs::copy(&file, folder.join(file.file_name().unwrap())).unwrap();
    }
}

/// Appends an empty custom section.
pub fn change_code(file: &Path) {
    fs::write(file, [fs::read(file).unwrap(), b"\0\x02\x01x".to_vec()].concat()).unwrap();
}

fn files(folder: &Path) -> Vec<PathBuf> {
    fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).filter(|path| path.is_file()).collect()
}

fn contents(path: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    if path.is_file() {
        return [(path.to_owned(), fs::read(path).unwrap())].into();
    }
    fs::read_dir(path).unwrap().flat_map(|entry| contents(&entry.unwrap().path())).collect()
}

fn setup(folder: &Path) -> Setup {
    let (contracts, home) = (folder.join("contracts"), Some(folder.join("home")));
    copy_contracts(&contracts);
    Setup { contracts, home, nodes: Some(5), signers: 1, epoch: Some(HOUR), ..Setup::default() }
}

fn program(folder: &Path) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_localnet"));
    command.current_dir(folder).args(["--home=home", "--contracts=contracts", "--json=home/report.json", "--once"]);
    command.args(["--rpc=127.0.0.1:0", "--signer-port=0", "--nodes=5", "--signers=1"]);
    command
}

/// What a restart must not change.
async fn holdings(network: &Localnet) -> Value {
    let Localnet { accounts, mixnet, .. } = network;
    let mut balances = Vec::new();
    for address in
        accounts.users.iter().chain(&accounts.delegators).map(|account| &account.address).chain([mixnet.address()])
    {
        balances.push(network.queries().balance(address, "unym").await.unwrap());
    }
    let nodes: Vec<_> = mixnet.nodes().map_ok(|bond| (bond.node_id, bond.owner)).try_collect().await.unwrap();
    let queued: Vec<_> = mixnet.pending_epoch_events().try_collect().await.unwrap();
    json!([network.details().unwrap().contracts, balances, nodes, queued])
}

async fn interval(network: &Localnet) -> Interval {
    network.mixnet.current_interval().await.unwrap().interval
}

#[tokio::test(flavor = "multi_thread")]
async fn a_home_without_version_files_survives_a_killed_migration() {
    let folder = tempfile::tempdir().unwrap();
    let setup = setup(folder.path());
    let network = Localnet::deploy(setup.clone()).await.unwrap();
    for (place, node_id) in (1..=5).enumerate() {
        assert_eq!(network.place_of(node_id).await.unwrap(), place);
    }
    let before = holdings(&network).await;
    for name in ["localnet.version", "localnet-deployment.json"] {
        fs::remove_file(network.path(name)).unwrap();
    }
    let cached_nodes = network.signers[0].home.join("data/.cache/directory.json");
    nym_files::write_public(&cached_nodes, b"{}").unwrap();
    network.stop().await;

    files(&setup.contracts).iter().for_each(|file| change_code(file));
    // The last contract is unusable, so the migration is incomplete however late the kill comes.
    let last = setup.contracts.join("nym_coconut_dkg.wasm");
    let code = fs::read(&last).unwrap();
    fs::write(&last, &code[..code.len() / 2]).unwrap();
    let mut running = program(folder.path()).stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(running.stdout.take().unwrap()).lines();
    let has_begun = lines.any(|line| line.unwrap().contains("migrated"));
    running.kill().unwrap();
    running.wait().unwrap();
    assert!(has_begun);
    fs::write(&last, code).unwrap();

    let network = Localnet::deploy(setup).await.unwrap();
    assert_eq!(holdings(&network).await, before);
    assert!(!cached_nodes.exists(), "offline nodes would get roles");
    assert_eq!(network.queries().codes().count().await, 18);
    for contract in [network.mixnet.address(), network.quorum.multisig.address(), network.quorum.dkg.address()] {
        assert_eq!(network.queries().contract_history(contract).count().await, 2);
    }
    network.stop().await;
}

#[test]
fn a_relative_home_gives_signers_absolute_paths() {
    let folder = tempfile::tempdir().unwrap();
    setup(folder.path());
    let file = folder.path().join("home/signer-1/config/config.toml");
    let mut running = program(folder.path()).stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(running.stdout.take().unwrap()).lines();
    let is_written = lines.any(|_| file.exists());
    running.kill().unwrap();
    running.wait().unwrap();
    assert!(is_written);
    let database = nym_api::config::Config::load(&file).unwrap().node_status_api.storage_paths.database_path;
    assert!(database.is_absolute(), "commands would find {database:?} from only one directory");
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_contracts_are_added_and_replace_placeholder_accounts() {
    let folder = tempfile::tempdir().unwrap();
    let setup = setup(folder.path());
    let network = Localnet::deploy(Setup { no_quorum: true, ..setup.clone() }).await.unwrap();
    // As the first release left the mixnet contract.
    let (admin, mixnet) = (network.accounts.admin("mixnet"), network.mixnet.address());
    let code_id = network.queries().contract_info(mixnet).await.unwrap().code_id;
    let message = json!({"vesting_contract_address": network.accounts.users[0].address});
    network.client(admin).migrate(mixnet, code_id, &message, "").await.unwrap();
    network.mixnet_of(admin).update_multisig(None).await.unwrap();
    network.stop().await;

    let network = Localnet::deploy(setup).await.unwrap();
    let contracts = network.details().unwrap().contracts;
    let vesting = network.mixnet.state().await.unwrap().vesting_contract_address;
    assert_eq!(Some(vesting.to_string()), contracts.vesting_contract_address);
    assert_eq!(network.mixnet.multisig().await.unwrap(), contracts.multisig_contract_address);
    let config = network.queries().raw_query(network.quorum.multisig.address(), b"config").await.unwrap();
    let config: Value = serde_json::from_slice(&config).unwrap();
    assert_eq!(config["coconut_dkg_addr"], contracts.coconut_dkg_contract_address.unwrap());
    assert_eq!(config["coconut_bandwidth_addr"], contracts.ecash_contract_address.unwrap());
    network.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn downtime_becomes_one_epoch_wherever_the_last_run_stopped() {
    let folder = tempfile::tempdir().unwrap();
    let setup = Setup { no_quorum: true, ..setup(folder.path()) };
    let restart = async |network: Localnet| {
        network.stop().await;
        Localnet::deploy(setup.clone()).await.unwrap()
    };
    let network = Localnet::deploy(setup.clone()).await.unwrap();
    next_epoch(&network).await.unwrap();

    // Stopped for ten days, in the middle of a transition.
    let later = interval(&network).await.epoch_end_unix() + 10 * 86_400;
    network.warp_to(later).await.unwrap();
    network.mixnet_of(&network.accounts.rewarder).begin_epoch_transition().await.unwrap();
    let network = restart(network).await;
    let resumed = interval(&network).await;
    assert_eq!((resumed.current_epoch_absolute_id(), resumed.epoch_length()), (3, HOUR));
    assert!(resumed.epoch_start_unix() >= later);

    // Stopped before the epoch length was restored.
    fs::write(network.path("localnet-deployment.json"), r#"{"contract_versions": {}, "normal_epoch_secs": 3600}"#)
        .unwrap();
    network.mixnet_of(network.accounts.admin("mixnet")).update_interval_config(720, 864_000, true).await.unwrap();
    let network = restart(network).await;
    assert_eq!(interval(&network).await.epoch_length(), HOUR);

    // Stopped while the smoke test was unbonding a node.
    fs::write(network.path("localnet-deployment.json"), r#"{"contract_versions": {}, "last_node_returns": true}"#)
        .unwrap();
    network.mixnet_of(&network.accounts.delegators[1]).undelegate(5).await.unwrap();
    network.mixnet_of(&network.accounts.operators[4]).unbond_node().await.unwrap();
    let network = restart(network).await;
    assert!(network.steps().iter().any(|step| step.detail == "5 nodes, node-5 has id 6"));
    assert!(network.steps().iter().all(|step| step.name != "missed epochs"));
    network.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_newer_home_or_newer_contracts_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    let (setup, home) = (Setup { no_quorum: true, nodes: Some(0), ..setup(folder.path()) }, folder.path().join("home"));
    let group = setup.contracts.join("cw4_group.wasm");
    let version = nyxd_client::group::contract::constants::CONTRACT_VERSION.as_bytes();
    let mut newer = fs::read(&group).unwrap();
    while let Some(start) = newer.windows(version.len()).position(|bytes| bytes == version) {
        newer[start] = b'9';
    }
    fs::write(&group, newer).unwrap();
    Localnet::deploy(setup.clone()).await.unwrap().stop().await;
    copy_contracts(&setup.contracts);
    let refusal = Localnet::deploy(setup).await.err();
    assert!(matches!(refusal, Some(LocalnetError::NewerContract { name: "group", .. })), "{refusal:?}");

    fs::write(home.join("report.json"), "{}").unwrap();
    for (file, content, expected) in [
        ("localnet-deployment.json", r#"{"contract_versions": {"dkg": "99.0.0"}}"#, "dkg contract has version 99.0.0"),
        ("localnet-deployment.json", "{", "cannot read home/localnet-deployment.json"),
        ("localnet.version", "99", "format version 99"),
    ] {
        fs::write(home.join(file), content).unwrap();
        let before = contents(&home);
        let output = program(folder.path()).output().unwrap();
        assert_eq!(output.status.code(), Some(9), "{output:?}");
        assert!(String::from_utf8_lossy(&output.stderr).contains(expected), "{output:?}");
        assert!(contents(&home) == before, "the home has changed");
    }
}
