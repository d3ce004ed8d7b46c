//! Folders that 96829f30 wrote. Its node had received `packet.bin`; `node-details.json` and `metrics.txt` are its output.
//! The client database is tested in `src/gateway/store/released.rs`.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use mixnet_rig::TestMixnet;
use nym_node::{Mode, NodeKeys};
use nym_packets::{Frame, FrameVersion, KeyRotation};
use serde_json::Value;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use crate::operator::{nym_node, ok};
use crate::process::Process;

fn fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/96829f30").join(name)
}

/// All files below a folder, by relative path.
pub fn files(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(folder).unwrap().map(Result::unwrap) {
        let name = PathBuf::from(entry.file_name());
        if entry.path().is_dir() {
            found.extend(files(&entry.path()).into_iter().map(|(path, content)| (name.join(path), content)));
        } else {
            found.insert(name, fs::read(entry.path()).unwrap());
        }
    }
    found
}

fn install(name: &str, folder: &Path) {
    for (path, content) in files(&fixture(name)) {
        nym_files::write_private(&folder.join(path), &content).unwrap();
    }
}

#[test]
fn a_node_keeps_its_keys_and_settings_also_after_an_interrupted_upgrade() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    install("node", folder);
    let mut expected = files(folder);
    fs::write(folder.join("data/node.version.new"), "").unwrap();
    // A setting that was not understood would be named.
    let log = nym_node(folder, &["run", "--init-only", "--write-changes"]);
    assert!(log.status.success() && !String::from_utf8_lossy(&log.stderr).contains("no effect"), "{log:?}");
    expected.extend([("data/lock".into(), Vec::new()), ("data/node.version".into(), b"2\n".to_vec())]);
    let inventory = b"config.toml\ncosmos_mnemonic\ned25519_identity\nx25519_noise\n";
    expected
        .extend(["config/config.inventory", "data/inventory"].map(|name| (PathBuf::from(name), inventory.to_vec())));
    let mut found = files(folder);
    assert!(found.remove(Path::new("data/chosen-settings")).is_some());
    assert_eq!(found, expected);

    let details: Value = serde_json::from_str(&ok(folder, &["node-details"])).unwrap();
    let recorded: Value = serde_json::from_slice(&fs::read(fixture("node-details.json")).unwrap()).unwrap();
    for (key, value) in recorded.as_object().unwrap() {
        assert_eq!(details[key], *value, "{key}");
    }
}

#[tokio::test]
async fn a_packet_from_before_the_upgrade_is_a_replay_and_counted_under_the_same_names() {
    let folder = tempfile::tempdir().unwrap();
    install("node", folder.path());
    let node = Process::start(folder.path(), Mode::Mixnode).await;
    let packet = fs::read(fixture("packet.bin")).unwrap();
    let frame = Frame { rotation: KeyRotation::Unknown, packet: &packet }.to_bytes(FrameVersion::V7).unwrap();
    let mut stream = TcpStream::connect(node.mixnet_address).await.unwrap();
    stream.write_all(&frame).await.unwrap();
    let dropped = async |reason| node.metric(&format!("nym_node_packets_dropped{{reason=\"{reason}\"}}")).await;
    // Only its header is valid, so a node that has forgotten the packet finds it malformed.
    test_support::eventually("the drop", async || dropped("replayed").await + dropped("malformed").await > 0).await;
    assert_eq!(dropped("replayed").await, 1);

    let (metrics, recorded) = (node.metrics().await, fs::read_to_string(fixture("metrics.txt")).unwrap());
    for line in recorded.lines().filter(|line| !line.starts_with("nym_node_process_uptime")) {
        assert!(metrics.lines().any(|found| found == line), "{line} is missing in {metrics}");
    }
}

#[test]
fn every_command_refuses_a_newer_folder_and_leaves_it_unchanged() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    install("node", folder);
    fs::write(folder.join("data/node.version"), "99\n").unwrap();
    let before = files(folder);
    for line in [
        "run --init-only -w --location DE",
        "node-details",
        "bonding-information",
        "sign --text a",
        "doctor",
        "earnings",
        "maintenance",
    ] {
        let output = nym_node(folder, &line.split(' ').collect::<Vec<_>>());
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(9) && error.contains("format version 99"), "{line}: {output:?}");
    }
    assert!(NodeKeys::load_or_create(&folder.join("data"), &mut rand::rngs::OsRng).is_err());
    assert_eq!(files(folder), before);
}

#[tokio::test]
async fn earnings_are_shown_before_the_upgrade_while_the_node_runs_and_after_a_crash() {
    const ACCOUNT: &str = "n1s9wg6u5swwyejfxwac3c6gg025m3ke73r2kw7y";
    const PAYEE: &str = "n1cvzu90jh0wjmwxj7r54rdyk775way9effkhk3j";
    let folder = tempfile::tempdir().unwrap();
    let (folder, database) = (folder.path(), folder.path().join("data/clients.redb"));
    ok(folder, &["run", "--init-only", "--local", "--public-ips", "127.0.0.1"]);
    assert!(ok(folder, &["earnings"]).contains("takes no tickets"));
    fs::copy(fixture("node/data/cosmos_mnemonic"), folder.join("data/cosmos_mnemonic")).unwrap();
    let mut released = flate2::read::GzDecoder::new(fs::File::open(fixture("clients.redb.gz")).unwrap());
    std::io::copy(&mut released, &mut fs::File::create(&database).unwrap()).unwrap();
    for said in [ok(folder, &["run", "--init-only", "-w", "--payee", PAYEE]), ok(folder, &["node-details"])] {
        assert!(said.contains(ACCOUNT) && said.contains(PAYEE), "{said}");
    }
    let assert_shown = || {
        let shown: nym_node::Earnings = serde_json::from_str(&ok(folder, &["earnings", "-o", "json"])).unwrap();
        assert_eq!((shown.taken, shown.waiting, shown.paid, shown.lost), (4, 3, 1, 0));
        assert_eq!([shown.account, shown.payee], [ACCOUNT, PAYEE]);
    };
    let before = files(folder);
    let mistyped = nym_node(folder, &["run", "--init-only", "-w", "--payee", &PAYEE.replace('7', "8")]);
    assert_eq!(mistyped.status.code(), Some(9), "{mistyped:?}");
    assert_shown();
    assert!(files(folder) == before);
    let node = Process::start(folder, Mode::EntryGateway).await;
    assert_shown();
    assert_eq!(node.metric("nym_node_tickets_waiting").await, 3);
    node.kill().await;
    assert_shown();

    let newer = redb::Database::open(&database).unwrap();
    let transaction = newer.begin_write().unwrap();
    transaction.open_table(redb::TableDefinition::<(), u32>::new("format_version")).unwrap().insert((), 99).unwrap();
    transaction.commit().unwrap();
    drop(newer);
    let ports = ["mixnet", "http", "entry"].map(|name| format!("--{name}-bind-address=127.0.0.1:0")).join(" ");
    for line in ["earnings", &format!("run --until-stdin-ends {ports}")] {
        let output = nym_node(folder, &line.split(' ').collect::<Vec<_>>());
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.code() == Some(9) && error.contains("format version 99"), "{line}: {output:?}");
    }
}

/// An exit's folder is that of an SDK client.
#[tokio::test]
async fn a_stand_alone_exit_keeps_its_keys_and_refuses_a_newer_folder() {
    let (network, folder) = (TestMixnet::start(1).await, tempfile::tempdir().unwrap());
    let folder = folder.path();
    install("exit", &folder.join("data/network_requester"));
    let mut exit = tokio::process::Command::new(env!("CARGO_BIN_EXE_nym-node"));
    exit.args(["network-requester", "--open-proxy", "--until-stdin-ends", "--folder"]).arg(folder);
    exit.envs(network.variables()).stdin(std::process::Stdio::null());
    for file in ["data/node.version", "data/network_requester/client.version"] {
        fs::write(folder.join(file), "99\n").unwrap();
        let before = files(folder);
        let output = exit.output().await.unwrap();
        assert!(
            !output.status.success() && String::from_utf8_lossy(&output.stderr).contains("format version 99"),
            "{output:?}"
        );
        assert_eq!(files(folder), before);
        fs::remove_file(folder.join(file)).unwrap();
    }
    let output = exit.output().await.unwrap();
    let keys = "9JY5pVuPhcULiHS71bYQL5wddEdszMpWFhxD3s65vvvP.8uC9gW9hbgTQkJ9oB8XFUXxPHsHW3zbxuDEziJQoz7ev@";
    assert!(String::from_utf8_lossy(&output.stdout).contains(keys), "{output:?}");
}
