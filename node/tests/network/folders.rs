//! Folders that are backed up, restored, damaged or used by root.

use std::fs;
use std::os::unix::fs::{MetadataExt, chown};
use std::path::Path;
use std::process::Command;

use nym_network::{Network, NymContracts};
use nym_node::Mode;

use crate::operator::{nym_node, ok};
use crate::process::Process;

const INIT: [&str; 5] = ["run", "--init-only", "--local", "--public-ips", "127.0.0.1"];
const PAYEE: &str = "n1cvzu90jh0wjmwxj7r54rdyk775way9effkhk3j";

/// A gateway with an account and a payee. Its env file is gone afterwards, and nothing listens at its endpoints.
fn create_gateway(folder: &Path) {
    let contract = Some("n1f627c5z3qetn5qkd7f0q0mf37tjqa9ath8wqcqe8lqkaj5eam9vsmykr9u".to_owned());
    let contracts = NymContracts {
        ecash_contract_address: contract.clone(),
        coconut_dkg_contract_address: contract.clone(),
        group_contract_address: contract.clone(),
        multisig_contract_address: contract,
        ..NymContracts::default()
    };
    let network = Network::local("http://127.0.0.1:1/", "http://127.0.0.1:1/").unwrap().with_contracts(contracts);
    let file = tempfile::NamedTempFile::new().unwrap();
    network.write_env_file(file.path()).unwrap();
    ok(folder, &[&INIT[..], &["-c", file.path().to_str().unwrap(), "--payee", PAYEE]].concat());
}

#[track_caller]
fn assert_refused(folder: &Path, arguments: &[&str], code: i32, words: &str) {
    let output = nym_node(folder, arguments);
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(code) && said.contains(words), "{arguments:?}: {output:?}");
}

#[test]
fn a_lost_file_is_not_replaced_and_a_restore_brings_back_the_same_node() {
    let root = tempfile::tempdir().unwrap();
    let [folder, backup, elsewhere] = ["node", "backup", "elsewhere"].map(|name| root.path().join(name));
    let backup = backup.to_str().unwrap();
    create_gateway(&folder);
    let details = ok(&folder, &["node-details"]);
    assert!(details.contains(PAYEE) && details.contains("\"account\""), "{details}");
    ok(&folder, &["backup", backup]);
    assert_refused(&folder, &["backup", backup], 9, "choose an empty folder");
    assert_refused(&folder, &["restore", backup], 9, "--replace");

    for (name, code) in
        [("config/config.toml", 9), ("data/ed25519_identity", 4), ("data/x25519_noise", 4), ("data/cosmos_mnemonic", 4)]
    {
        fs::remove_file(folder.join(name)).unwrap();
        assert_refused(&folder, &INIT, code, name);
        assert!(!folder.join(name).exists(), "{name}");
        ok(&folder, &["restore", "--replace", backup]);
        assert_eq!(ok(&folder, &["node-details"]), details, "{name}");
    }
    fs::write(folder.join("config/config.toml"), "").unwrap();
    assert_refused(&folder, &INIT, 9, "config.toml.lost");
    fs::write(folder.join("data/config.toml.lost"), "").unwrap();
    ok(&folder, &INIT);

    ok(&elsewhere, &["restore", backup]);
    assert_eq!(ok(&elsewhere, &["node-details"]), details);
    // Tickets need the network, which only the folder names now.
    ok(&elsewhere, &[&INIT[..], &["--enforce-zk-nyms"]].concat());

    fs::remove_file(Path::new(backup).join("data/cosmos_mnemonic")).unwrap();
    assert_refused(&elsewhere, &["restore", "--replace", backup], 9, "data/cosmos_mnemonic is missing");
    fs::remove_file(Path::new(backup).join("SHA256SUMS")).unwrap();
    ok(&elsewhere, &["restore", "--replace", backup]);
    assert_eq!(ok(&elsewhere, &["node-details"]), details, "an account that the backup lacks stays");
}

#[test]
fn options_replace_lost_settings_unless_they_would_reset_one() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    let mut run = vec!["run", "--local", "--public-ips=127.0.0.1", "--mode=mixnode", "--until-stdin-ends"];
    run.extend(["--mixnet-bind-address=127.0.0.1:0", "--http-bind-address=127.0.0.1:0"]);
    // As in a container that keeps only `data`.
    for _ in 0..2 {
        ok(folder, &[&run[..], &["--hostname=node.example.org"]].concat());
        fs::remove_dir_all(folder.join("config")).unwrap();
    }
    assert_refused(folder, &run, 9, "would reset host.hostname");
}

#[tokio::test]
async fn a_running_gateway_is_backed_up_only_without_its_clients_and_is_not_restored() {
    let (folder, backup) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (folder, copy, backup) = (folder.path(), backup.path().join("data"), backup.path().to_str().unwrap());
    let node = Process::start(folder, Mode::EntryGateway).await;
    assert_refused(folder, &["backup", backup], 1, "--without-clients");
    ok(folder, &["backup", "--without-clients", backup]);
    assert!(copy.join("ed25519_identity").exists() && !copy.join("clients.redb").exists());
    assert_refused(folder, &["restore", "--replace", backup], 1, "another nym-node is using");
    node.kill().await;

    let database = || folder.join("data/clients.redb").metadata().unwrap().ino();
    let before = database();
    ok(folder, &["restore", "--replace", backup]);
    assert_eq!(database(), before);

    let names = fs::read_dir(folder.join("data")).unwrap().map(|entry| entry.unwrap().file_name());
    let key = names.filter(|name| name.to_str().unwrap().starts_with("x25519_sphinx_")).min().unwrap();
    for damaged in [folder.join("data").join(key), folder.join("data/clients.redb")] {
        fs::write(&damaged, "damaged").unwrap();
        ok(folder, &["restore", "--replace", backup]);
        assert!(!damaged.exists(), "{damaged:?}");
    }
    Process::start(folder, Mode::EntryGateway).await.kill().await;
}

#[test]
fn root_leaves_its_files_to_the_folders_owner() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    // Only root can give a folder away.
    if folder.metadata().unwrap().uid() != 0 || chown(folder, Some(65534), None).is_err() {
        return;
    }
    let mut run = vec!["run", "--local", "--public-ips=127.0.0.1", "--mode=mixnode", "--until-stdin-ends"];
    run.extend(["--mixnet-bind-address=127.0.0.1:0", "--http-bind-address=127.0.0.1:0"]);
    ok(folder, &run);
    let found = Command::new("find").arg(folder).args(["-uid", "0"]).output().unwrap();
    assert!(found.status.success() && found.stdout.is_empty(), "{found:?}");
}

#[test]
fn later_commands_find_the_network_in_the_folder() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    create_gateway(folder);
    ok(folder, &[&INIT[..], &["--wireguard-enabled", "--enforce-zk-nyms", "--write-changes"]].concat());
    ok(folder, &INIT);
    // It gets as far as asking that network's chain.
    let output = nym_node(folder, &["maintenance"]);
    assert!(String::from_utf8_lossy(&output.stderr).contains("127.0.0.1:1"), "{output:?}");
}

#[test]
fn keys_without_settings_are_warned_of() {
    let folder = tempfile::tempdir().unwrap();
    let warnings = |options: &[&str]| {
        let output = nym_node(folder.path(), &[&INIT[..], options].concat());
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stderr).unwrap()
    };
    assert!(!warnings(&["--announce-wss-port=9001"]).contains("wss"), "it needs no host name");
    fs::remove_dir_all(folder.path().join("config")).unwrap();
    let said = warnings(&[]);
    assert!(
        said.contains("config.toml is missing") && said.contains("reset: gateway_tasks.announce_wss_port"),
        "{said}"
    );
}
