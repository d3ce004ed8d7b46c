//! Options and files as operators type and save them.

use std::fs;
use std::path::Path;

use nym_node::Mode;
use serde_json::Value;
use tempfile::TempDir;

use crate::operator::{nym_node, ok};
use crate::process::Process;

const INIT: [&str; 5] = ["run", "--init-only", "--local", "--public-ips", "127.0.0.1"];

/// Returns standard error.
fn init(folder: &Path, options: &[&str], exit_code: i32) -> String {
    let output = nym_node(folder, &[&INIT, options].concat());
    let log = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(exit_code), "{options:?}: {log}");
    log
}

fn new_node() -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    init(folder.path(), &[], 0);
    folder
}

#[test]
fn a_location_is_stored_as_its_code_and_only_on_request() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    assert!(init(folder, &["--location", "ZZ"], 2).contains("unknown country"));
    assert!(init(folder, &["--hostname", "https://node.example/"], 2).contains("give node.example alone"));
    assert!(!folder.join("data").exists());
    for (options, code, warns) in [
        (&["--location", "Germany"][..], "DE", false),
        (&["--location", "DEU"], "DE", false),
        (&["--location", "UK"], "DE", true),
        (&["--location", "UK", "-w"], "GB", false),
    ] {
        assert_eq!(init(folder, options, 0).contains("were not saved"), warns, "{options:?}");
        let stored = fs::read_to_string(folder.join("config/config.toml")).unwrap();
        assert!(stored.contains(&format!("location = \"{code}\"")), "{stored}");
    }
}

#[tokio::test]
async fn a_node_with_an_invalid_stored_location_or_hostname_starts_with_a_warning() {
    let folder = new_node();
    let folder = folder.path();
    for (location, announced) in [("Switzerland", Some("CH")), ("ZZ", None)] {
        let settings = format!("[host]\nlocation = '{location}'\nhostname = 'my node; echo hi'\n");
        fs::write(folder.join("config/config.toml"), settings).unwrap();
        let log = init(folder, &[], 0);
        assert!(log.contains("invalid hostname") && log.contains("invalid location") == announced.is_none(), "{log}");
        assert!(ok(folder, &["bonding-information"]).contains("its host 'my node; echo hi'\n"));
        let node = Process::start(folder, Mode::Mixnode).await;
        let details: Value = mixnet_rig::directory::ask(node.http_address, "auxiliary-details").await;
        assert_eq!(details["location"].as_str(), announced);
        node.kill().await;
    }
}

#[test]
fn files_saved_as_utf16_give_the_same_node() {
    let folder = new_node();
    let folder = folder.path();
    fs::write(folder.join("data/description.toml"), "moniker = 'Zürich'\n").unwrap();
    let clean = ok(folder, &["node-details"]);
    for name in ["config/config.toml", "data/description.toml", "data/ed25519_identity"] {
        let text = format!("\u{feff}{}", fs::read_to_string(folder.join(name)).unwrap().replace('\n', "\r\n"));
        fs::write(folder.join(name), Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes))).unwrap();
    }
    assert_eq!(ok(folder, &["node-details"]), clean);
}

#[test]
fn mistakes_in_files_are_named_with_their_line() {
    let folder = new_node();
    let folder = folder.path();
    let (env, policy) = (folder.join("network.env"), folder.join("policy"));
    let network = nym_network::Network::local("http://127.0.0.1:1", "http://127.0.0.1:2/").unwrap().to_env_text();
    fs::write(&env, format!("\u{feff}A=1\t# note\nA=1\nA=zebra\n{network}")).unwrap();
    fs::write(&policy, "ExitPolicy reject6 198.51.100.7:*\nExitPolicy accept *:0\n").unwrap();
    fs::write(folder.join("data/description.toml"), "Moniker = 'a'\nsecurity-contact = 'b'\n").unwrap();
    let log =
        init(folder, &["-c", env.to_str().unwrap(), "--mode", "exit", "--exit-policy", policy.to_str().unwrap()], 0);
    for warning in [
        "line 3 is ignored: line 1 already gives A another value",
        "IPv6 rule with an IPv4 address",
        "line 1: there is no key Moniker: write moniker",
        "line 2: there is no key security-contact: write security_contact",
    ] {
        assert!(log.contains(warning), "{warning}: {log}");
    }
    assert!(!log.contains("line 2 is ignored") && !log.contains("zebra"), "{log}");
    for (text, error) in [
        ("[host]\r\nlocation = 'DE'\r\nlocation = 'FR'\r\n", "(line 3)"),
        ("[host]\nlocation = “DE”\n", "replace U+201C with a plain quote, space or letter (line 2)"),
    ] {
        fs::write(folder.join("config/config.toml"), text).unwrap();
        let log = init(folder, &[], 9);
        assert!(log.contains(error), "{log}");
    }
}

#[test]
fn oversized_files_are_refused() {
    for (name, exit_code) in [("config/config.toml", 9), ("data/description.toml", 9), ("data/ed25519_identity", 4)] {
        let folder = new_node();
        let file = folder.path().join(name);
        fs::File::create(&file).unwrap().set_len(2 << 20).unwrap();
        assert!(init(folder.path(), &[], exit_code).contains("the limit is 1 MiB"), "{name}");
    }
}

#[test]
fn logs_errors_and_results_are_escaped() {
    let folder = new_node();
    let key = r#""\u001b[31mx\ny\u202e" = 1"#;
    for text in [format!("{key}\nhost.hostname = \"a\\u202e\""), format!("{key}\n{key}")] {
        fs::write(folder.path().join("config/config.toml"), text).unwrap();
        // `run` logs JSON, and ends because it has no network.
        for command in [&["bonding-information"][..], &["bonding-information", "-o", "json"], &["run"]] {
            let output = nym_node(folder.path(), command);
            let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
            assert!(printed.contains("202e"), "{printed:?}");
            assert!(!printed.contains(['\x1b', '\u{202e}']) && !printed.contains("x\ny"), "{printed:?}");
        }
    }
}

#[tokio::test]
async fn a_name_and_a_contact_are_stored_on_request_and_announced() {
    let folder = tempfile::tempdir().unwrap();
    let (folder, file) = (folder.path(), folder.path().join("data/description.toml"));
    for name in ["two\nlines", &"n".repeat(65)] {
        assert!(init(folder, &["--name", name], 2).contains("one line of at most 64 characters"));
    }
    let name = "Zoë's \"node\"";
    init(folder, &["--name", name, "--contact", "me@example.org"], 0);
    let edited = fs::read_to_string(&file).unwrap() + "# mine\nwebsite = 'https://example.org'\n";
    fs::write(&file, &edited).unwrap();
    assert!(!init(folder, &["--name", name], 0).contains("were not saved"));
    assert!(init(folder, &["--contact", "new@example.org"], 0).contains("were not saved"));
    assert_eq!(fs::read_to_string(&file).unwrap(), edited);
    init(folder, &["--contact", "new@example.org", "-w"], 0);
    assert!(fs::read_to_string(&file).unwrap().contains("# mine\n"));

    let node = Process::start(folder, Mode::Mixnode).await;
    let said: Value = mixnet_rig::directory::ask(node.http_address, "description").await;
    let said = ["moniker", "security_contact", "website"].map(|key| said[key].as_str().unwrap());
    assert_eq!(said, [name, "new@example.org", "https://example.org"]);
    node.kill().await;

    let earnings = nym_node(folder, &["earnings"]);
    assert!(String::from_utf8_lossy(&earnings.stderr).contains("tickets only; `nym-cli mixnet query node"));
}
