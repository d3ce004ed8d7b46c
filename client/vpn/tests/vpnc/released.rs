//! A folder that `nym-vpnc` of 96829f30 wrote on a localnet, with the path of its env file made relative.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use flate2::read::GzDecoder;
use nym_network::Network;
use nym_ticketbooks::Store;
use nym_vpnc::gateways::{Choice, Wish};
use nym_vpnc::sessions::Sessions;
use nym_vpnc::{Account, Home, Kind, Settings, TICKETS, ticket_type};
use tempfile::TempDir;

fn fixture() -> TempDir {
    let (folder, released) =
        (tempfile::tempdir().unwrap(), Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/96829f30"));
    for name in ["config.toml", "mnemonic", "private_identity.pem", "sessions.json"] {
        fs::copy(released.join(name), folder.path().join(name)).unwrap();
    }
    let mut tickets = GzDecoder::new(File::open(released.join("tickets.db.gz")).unwrap());
    std::io::copy(&mut tickets, &mut File::create(folder.path().join("tickets.db")).unwrap()).unwrap();
    folder
}

fn files(folder: &TempDir) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    paths.map(|path| (path.clone(), fs::read(path).unwrap())).collect()
}

/// Exit code and standard error.
fn run(folder: &TempDir, line: &str) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_nym-vpnc"));
    let output = command.args(line.split(' ')).env_clear().arg("--folder").arg(folder.path()).output().unwrap();
    (output.status.code().unwrap(), String::from_utf8(output.stderr).unwrap())
}

fn recorded_settings() -> Settings {
    let [entry, exit] = ["DE", "JP"].map(|country| Wish::Country(country.to_owned()));
    let gateways = Choice { entry, exit, allow_related: false };
    Settings { env_file: Some("localnet.env".into()), gateways, ..Settings::default() }
}

#[tokio::test]
async fn settings_sessions_tickets_and_account_are_read_also_after_an_interrupted_upgrade() {
    let folder = fixture();
    let mut expected = files(&folder);
    fs::write(folder.path().join("vpnc.version.new"), "").unwrap();
    let home = Home::open(folder.path()).unwrap();
    assert_eq!(home.settings().unwrap(), recorded_settings());
    assert!(!home.path("vpnc.version").exists(), "reading must work on a read-only folder");
    home.store(&recorded_settings()).unwrap();
    expected.insert(home.path("vpnc.version"), b"1\n".to_vec());
    assert!(files(&folder) == expected);

    let (sessions, [entry, exit]) = (Sessions::load(&home).unwrap(), [Kind::Entry, Kind::Exit].map(ticket_type));
    let paid: Vec<_> =
        sessions.list().iter().map(|paid| (paid.ticket_type, paid.gateway.as_str(), paid.tickets)).collect();
    assert_eq!(
        paid,
        [
            (entry, "GZUKeMmxkL1dkugfKzN82HSpiLjNSwo2BKUYvwUjicSB", 1),
            (exit, "FigoEW4XBukiGCHE1jLDHp9wQD6qFLZteisxJC92TsSz", 1)
        ]
    );
    // This covers the private fields: keys and balances.
    assert_eq!(serde_json::to_vec(&sessions).unwrap(), expected[&home.path("sessions.json")]);

    let store = Store::open(&home.path(TICKETS)).await.unwrap();
    let left: Vec<_> = store.ticketbooks().await.unwrap().iter().map(|book| (book.ticket_type, book.left())).collect();
    assert_eq!(left, [(entry, 49), (exit, 49)]);
    store.close().await;

    let chain = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/", chain.local_addr().unwrap());
    let account = Account::open(home, Network::local(&url, &url).unwrap()).await.unwrap();
    assert_eq!(account.address().unwrap().to_string(), "n1deatz5fv99mvdhykf7w07m5zw7wmsjluj2350t");
}

#[test]
fn a_newer_folder_is_refused_unchanged() {
    let folder = fixture();
    fs::write(folder.path().join("vpnc.version"), "2\n").unwrap();
    let before = files(&folder);
    for line in ["connect", "account summary", "account forget --yes", "gateway pardon", "socks5 disable"] {
        let (code, error) = run(&folder, line);
        assert!(code == 9 && error.contains("format version 2"), "{line}: {error}");
    }
    assert!(files(&folder) == before);
}

#[test]
fn settings_of_a_later_release_are_ignored_and_misspelt_ones_refused() {
    let folder = fixture();
    let file = folder.path().join("config.toml");
    let released = fs::read_to_string(&file).unwrap();
    fs::write(&file, format!("network = 'sandbox'\nticket_bytes = 5\n{released}")).unwrap();
    assert_eq!(run(&folder, "gateway get"), (0, String::new()));

    let later = released.replace("[gateways]", "hops = 3\n[gateways]\nminimum_score = 80")
        + "user = 'a'\n[dns]\nblock = true\n";
    fs::write(&file, later).unwrap();
    assert_eq!(Home::open(folder.path()).unwrap().settings().unwrap(), recorded_settings());
    let (code, warnings) = run(&folder, "gateway get");
    for key in ["hops", "gateways.minimum_score", "proxy.user", "dns"] {
        assert!(code == 0 && warnings.contains(key), "{warnings}");
    }

    fs::write(&file, released.replace("env_file", "env_flie")).unwrap();
    let (code, error) = run(&folder, "gateway get");
    assert!(code == 9 && error.contains("env_file"), "{error}");
}
