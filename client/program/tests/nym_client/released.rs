//! Folders of `nym-client` and of the SDK, as earlier releases wrote them. A proxy server's folder is the SDK's.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use nym_sdk::mixnet::{GatewaysDetailsStore, KeyStore, MixnetClientStorage, ReplyStorageBackend, StoragePaths};
use serde_json::json;

use super::User;

const SOCKS5: &str = ".nym/socks5-clients/kept";
const SOCKS5_KEYS: &str = "Am1KaHsXw3R9119jEPfddxVm8GaqULC7HquKBzNwrXW3.258qcbpveXec89cANwQtA7gvNFfTUsPb2oGEgoSJZcGr";
const SOCKS5_GATEWAY: &str = "9QvtmHsh81vgxSE8eJj9TncHuzR9YRtya3CpyHWL5ZYy";
const SERVER: &str = ".nym/proxy-servers/shop";

#[tokio::test]
async fn a_socks5_client_keeps_its_address_and_configuration() {
    let user = User::new(1).await;
    let folder = user.home.path().join(SOCKS5);
    let mut expected = install("socks5-clients/kept", &folder);
    // What a crash while recording the version leaves.
    fs::write(folder.join("data/client.version.new"), "").unwrap();
    let address = format!("{SOCKS5_KEYS}@{SOCKS5_GATEWAY}");
    let gateways = json!([{"identity": SOCKS5_GATEWAY, "active": true, "address": address}]);
    assert_eq!(user.succeeds("nym-client socks5 list-gateways --id kept").await, gateways);

    // This rewrites the configuration from the values that were read.
    user.succeeds(&format!("nym-client socks5 switch-gateway --id kept --gateway {SOCKS5_GATEWAY}")).await;
    for (name, content) in [
        ("config/client-config.version", "1\n"),
        ("data/client.version", "1\n"),
        ("data/gateway_registration.json.lock", ""),
    ] {
        expected.insert(folder.join(name), content.into());
    }
    let mut written = files(&folder);
    let config = written.get_mut(&folder.join("config/config.toml")).unwrap();
    for default in ["allow_related = false\n", "optimistic = false\n", "require_stake_floors = false\n"] {
        *config = String::from_utf8_lossy(config).replace(default, "").into_bytes();
    }
    assert_eq!(written, expected);

    // A new gateway gets other keys, and the folder stays one that earlier releases open.
    let both = user.succeeds("nym-client -c network.env socks5 add-gateway --id kept").await;
    assert_eq!(both[1], gateways[0]);
    assert!(SOCKS5_KEYS.split('.').all(|key| !both[0]["address"].as_str().unwrap().contains(key)), "{both}");
    assert_eq!(fs::read(folder.join("data/client.version")).unwrap(), b"1\n");
}

#[tokio::test]
async fn an_sdk_folder_keeps_its_keys_registration_and_reply_blocks() {
    let folder = tempfile::tempdir().unwrap();
    let (before, paths) = (install("sdk", folder.path()), StoragePaths::new_from_dir(&folder).unwrap());
    let storage = paths.initialise_default_persistent_storage().await.unwrap();

    let keys = storage.key_store().load_keys().await.unwrap();
    assert_eq!(keys.identity_keypair().public_key().to_string(), "9JY5pVuPhcULiHS71bYQL5wddEdszMpWFhxD3s65vvvP");
    assert_eq!(keys.encryption_keypair().public_key().to_string(), "8uC9gW9hbgTQkJ9oB8XFUXxPHsHW3zbxuDEziJQoz7ev");

    let registration = storage.gateway_details_store().active_gateway().await.unwrap().registration.unwrap();
    assert_eq!(registration.gateway_id().to_string(), "5hcT6jtrsad6pYcof7ReKqsq12yy2sLDv9wCni1rsLrn");
    storage.gateway_details_store().store_gateway_details(&registration).await.unwrap();

    let replies = storage.reply_store().load_surb_storage(UNIX_EPOCH.into()).await.unwrap();
    assert_eq!(replies.key_storage_ref().as_raw_iter().count(), 10);
    assert_eq!(replies.to_bytes().len(), before[&paths.reply_surb_database_path].len());

    for (file, content) in before {
        assert_eq!(fs::read(&file).unwrap(), content, "{file:?}");
    }
}

#[tokio::test]
async fn newer_folders_are_refused_unchanged() {
    let user = User::new(1).await;
    let home = user.home.path();
    install("socks5-clients/kept", &home.join(SOCKS5));
    install("sdk", &home.join(SERVER));
    let service = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let server = [format!("proxy-server --id shop --upstream {}", service.local_addr().unwrap())];
    let socks5 = ["init", "run --port 0", "list-gateways", "ecash show-ticket-books"]
        .map(|command| format!("socks5 {command} --id kept"));
    for (folder, file, commands) in [
        (SOCKS5, "config/client-config.version", &socks5[..]),
        (SOCKS5, "data/client.version", &socks5[..]),
        (SERVER, "client.version", &server[..]),
    ] {
        let file = home.join(folder).join(file);
        fs::write(&file, "99\n").unwrap();
        let before = files(home);
        for command in commands {
            user.fails(&format!("nym-client -c network.env {command}"), 9, "format version 99").await;
            assert!(files(home) == before, "{command} changed files");
        }
        fs::remove_file(file).unwrap();
    }
}

#[tokio::test]
async fn the_individual_stores_refuse_a_newer_folder() {
    let folder = tempfile::tempdir().unwrap();
    install("sdk", folder.path());
    let paths = StoragePaths::new_from_dir(&folder).unwrap();
    fs::write(folder.path().join("client.version"), "99\n").unwrap();
    // Loading the keys would otherwise create it again.
    fs::remove_file(&paths.ack_key).unwrap();
    let before = files(folder.path());
    for error in [
        paths.on_disk_key_storage_spec().load_keys().await.err(),
        paths.on_disk_gateway_details_storage().await.err(),
        paths.default_persistent_fs_reply_backend().await.err(),
        paths.persistent_credential_storage().await.err(),
    ] {
        assert!(error.unwrap().to_string().contains("format version 99"));
    }
    assert_eq!(files(folder.path()), before);
}

#[tokio::test]
async fn build_info_keeps_its_keys_and_adds_the_commit() {
    let expected = json!({"binary_name": "nym-client", "build_version": env!("CARGO_PKG_VERSION"), "commit_sha": nym_program::COMMIT});
    assert_eq!(User::new(1).await.succeeds("nym-client socks5 build-info").await, expected);
}

/// Copies a fixture, and returns the copied files.
fn install(name: &str, folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let fixture = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released/96829f30").join(name);
    for (file, content) in files(&fixture) {
        let copy = folder.join(file.strip_prefix(&fixture).unwrap());
        fs::create_dir_all(copy.parent().unwrap()).unwrap();
        nym_files::write_private(&copy, &content).unwrap();
    }
    files(folder)
}

fn files(path: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    if path.is_file() {
        return [(path.to_owned(), fs::read(path).unwrap())].into();
    }
    fs::read_dir(path).unwrap().flat_map(|entry| files(&entry.unwrap().path())).collect()
}
