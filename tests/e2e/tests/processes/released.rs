//! What the programs of each release stored on one localnet. `@ROOT@` in the text files stands for the folder that held them.
//! Backups with checksums keep the path that they were written with.
//! The chain's home, the contracts' state and the databases of the history and the credential proxy have separate fixtures.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use nym_api::config::HistorySettings;
use nym_api::keys::Generations;
use nym_api::storage::Storage;
use nym_api::{Config, QuorumKind, instance};
use nym_ecash::{ImportableTicketBook, Stored as _};
use nym_governance::founding::{Founding, Join, Plan};
use nym_network::TrustAnchor;
use nym_sdk::mixnet::{GatewaysDetailsStore, KeyStore, MixnetClientStorage, StoragePaths};
use nym_ticketbooks::Store;
use nym_vpnc::sessions::Sessions;
use nyxd_client::{LightClient, ProofError, QueryClient};
use serde_json::Value;
use tempfile::TempDir;

const USER: &str = "n1deatz5fv99mvdhykf7w07m5zw7wmsjluj2350t";

/// The values that differ between the releases' fixtures, as each release showed them.
struct Expected {
    commit: &'static str,
    signer: &'static str,
    /// How many key generations the signer has a share of.
    generations: u64,
    deposits: usize,
    spent_tickets: usize,
    node: &'static str,
    /// The folder of a gateway of the localnet.
    gateway: &'static str,
    /// By that gateway, which was paid for one of them.
    tickets_taken: u64,
    socks_address: &'static str,
    client: &'static str,
    client_gateway: &'static str,
    unfinished_payment: &'static str,
}

const RELEASES: [Expected; 5] = [
    Expected {
        commit: "5f2fba63",
        signer: "5t8NHGTtdAisbDqbTUR4imumW4ozkQGSRCbGQVngUjFR",
        generations: 1,
        deposits: 3,
        spent_tickets: 3,
        node: "CjATWv8hdrBmqB1ioY2v39sGiNF9cLbJLB4ZzBMvm7rD",
        gateway: "node-2",
        tickets_taken: 1,
        socks_address: "71oUXRxKH9M9bPmTtodQ6AWeeHRgTykJUG6ZhZAdu3aP.JCoeaFmb1r4TQx5RMWkzZeu3iV2N3kkaHK777sak3Jtv\
                        @9QvtmHsh81vgxSE8eJj9TncHuzR9YRtya3CpyHWL5ZYy",
        client: "Gn1CiCQoNJYMUKx4YUeEQgCabipooXHC32vkhXMipmua",
        client_gateway: "CjATWv8hdrBmqB1ioY2v39sGiNF9cLbJLB4ZzBMvm7rD",
        unfinished_payment: "6AFAEAEC0A429A015E58F8BCA6A3011539CD6EB70AA149A43324D9E0360B1C7E",
    },
    Expected {
        commit: "7ca8ec3a",
        signer: "7rutsPbgSRtxmxZfvA18NgpE8KzaDaJ879q4j9t58TMt",
        generations: 2,
        deposits: 13,
        spent_tickets: 10,
        node: "4VjrC5a1c75xwbenZopCevJYGWSW6pa6v8r3uiMfF7Ka",
        gateway: "node-2",
        tickets_taken: 1,
        socks_address: "AkCWW3LQmDmHaDkYchpXD3qypLPBxwm4nHFrubo2E8Ro.vUu9JpbHEqEPVUVYYSiRdWEDPK8DG4Dt49XzWLqnLb7\
                        @GZUKeMmxkL1dkugfKzN82HSpiLjNSwo2BKUYvwUjicSB",
        client: "DqNfNifQAaABSiao4k1kyzwNxVaEy3wooH1oqLRMjj7U",
        client_gateway: "rdFMiP9g2kagxVNoBGtJKu6w4CHtGpCfg6FUYcxjiGr",
        unfinished_payment: "995B4EE1B6B378EC23BEFCCA2424167FEE922292E328713756588967EB33996C",
    },
    Expected {
        commit: "be36c966",
        signer: "8nzn1c4cDV944nEvmrAHeSsaw5V92WJmvbcL5jEzsfdy",
        generations: 2,
        deposits: 14,
        spent_tickets: 11,
        node: "EsCzJCfrxmkzc246RctC5iGWJZQQVayHVQnTV9Bn3WuT",
        gateway: "node-2",
        tickets_taken: 1,
        socks_address: "BVFchS44CEVWXuD6Kis6usJXf3tRKyeMjSSpmDeFBurA.8cMmAn5YPU24wSJwk8MEMpNUhB5wRdU6GkLNLYubRoTS\
                        @9QvtmHsh81vgxSE8eJj9TncHuzR9YRtya3CpyHWL5ZYy",
        client: "C5TxnRAHGNrCmJJ8dy2WM5hBL2tjw1NmRXaSpWjnTTZJ",
        client_gateway: "122zxQYP3QAdmo48Vn2RPLcbk3YTNWREqGMbHUsEemCX",
        unfinished_payment: "ACB2ED7644F06B336AFAB90C0DE4B165B1B9C662F5FA54B18509F0793CEF8E33",
    },
    Expected {
        commit: "89fce2d3",
        signer: "JBbJPcYMMBvAfksP2K6dhKgji8UnHBWu3SoTKZZ1bHz1",
        generations: 2,
        deposits: 13,
        spent_tickets: 10,
        node: "55vvVP5Md3E2YmvjVzd8o15rAXS11xwRh4mjtfEX3kWP",
        gateway: "node-3",
        tickets_taken: 3,
        socks_address: "En7xDALgvoqSFbSA5oDkqg9hU1DtmWq3abacGU8fr89U.2cZaAc6RY8fB81iquG8tBXCtXks93R5fGekEBF5ntAPm\
                        @9QvtmHsh81vgxSE8eJj9TncHuzR9YRtya3CpyHWL5ZYy",
        client: "8kU7FW9gJZ9tHeXEjRjPDbvmifWBJ9rrCHkD7XBohs8P",
        client_gateway: "GZUKeMmxkL1dkugfKzN82HSpiLjNSwo2BKUYvwUjicSB",
        unfinished_payment: "8BA88ECA1E1190BB529C281C670B4A402494C2BD40176192EC48CBACF6FE51A6",
    },
    Expected {
        commit: "f17ea1db",
        signer: "4An163nT6R5Na9jmYSmDpmqePyHrLeD1k36pp5iweizw",
        generations: 2,
        deposits: 13,
        spent_tickets: 10,
        node: "CnXwWawv94hXyQtaHMn75jqXutc7wAfC6r772BfaiZYX",
        gateway: "node-4",
        tickets_taken: 2,
        socks_address: "9s9oxfB5BzxQKsqS1zsWDeycHwZZbmEtavzV8a2v1pdD.2ieBL7LvVa7E94ehtjV3V1JWHRqLRRN77UnU2DWYewEx\
                        @rdFMiP9g2kagxVNoBGtJKu6w4CHtGpCfg6FUYcxjiGr",
        client: "3g6LAXuzT6W8VYo7qiaV7YVmULPcLcJZgeeF5a64MuD8",
        client_gateway: "9QvtmHsh81vgxSE8eJj9TncHuzR9YRtya3CpyHWL5ZYy",
        unfinished_payment: "69033A1B156A96ABEF9A7E8B3908E8A2AEA9E2B6ECE6B56FB19A32E567977384",
    },
];

struct Released(TempDir);

impl Released {
    fn unpack(commit: &str) -> Self {
        eprintln!("release {commit}");
        let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/released/{commit}/data.tar.gz"));
        let folder = tempfile::tempdir().unwrap();
        let script = r#"tar --no-same-owner -xzf "$0" && grep -rlI @ROOT@ . | xargs sed -i "s|@ROOT@|$PWD|""#;
        assert!(Command::new("sh").args(["-c", script]).arg(archive).current_dir(&folder).status().unwrap().success());
        Self(folder)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    #[track_caller]
    fn run(&self, line: &str) -> Value {
        let (program, arguments) = line.split_once(' ').unwrap();
        let mut command = localnet::command(program).unwrap();
        command.args(arguments.split(' ')).args(["-o", "json"]).current_dir(&self.0);
        command.env("HOME", self.path("client-home")).env("NYM_CLI_FOLDER", self.path("nym-cli"));
        let output = command.env("NYM_KEY_PASSPHRASE", "test passphrase").output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
        serde_json::from_slice(&output.stdout).unwrap()
    }

    async fn tickets_left(&self, file: &str) -> Vec<u64> {
        let books = Store::open(&self.path(file)).await.unwrap().ticketbooks().await.unwrap();
        books.iter().map(|book| book.left()).collect()
    }
}

#[tokio::test]
async fn a_signer_and_its_backup_keep_identity_shares_deposits_and_tickets() {
    for expected in RELEASES {
        let released = Released::unpack(expected.commit);
        released.run("nym-api restore signer-backup --folder restored");
        for folder in ["localnet/signer-1", "restored"] {
            let shown = released.run(&format!("nym-api identity show --folder {folder}"));
            assert_eq!(shown["identity"], expected.signer);
            let config = Config::load(&instance::config_file(&released.path(folder))).unwrap();
            let cache = config.base.storage_paths.persistent_cache_directory.join("key_generations.json");
            let generations = Generations::open(&config.ecash_signer.storage_paths.ecash_key_path, &cache).unwrap();
            assert!(generations.in_service().unwrap().own.is_some(), "the secret share matches");
            assert!((0..expected.generations).all(|epoch| generations.secret(epoch).is_some()), "{folder}");

            let storage = Storage::open(&config.node_status_api.storage_paths.database_path).await.unwrap();
            let mut signed = 0;
            for deposit in 0..20 {
                signed += usize::from(storage.deposit_request(deposit, 0).await.unwrap().is_some());
            }
            let mut spent = 0;
            for day in storage.shard_days().await.unwrap() {
                spent += storage.shard(day).await.unwrap().len();
            }
            assert_eq!((signed, spent), (expected.deposits, expected.spent_tickets), "{folder}");
            assert_eq!(storage.memories().await.unwrap().len() as u64, expected.generations, "{folder}");
        }
    }
}

#[test]
fn nodes_keep_identity_description_and_earnings() {
    for expected in RELEASES {
        let released = Released::unpack(expected.commit);
        released.run("nym-node -c localnet/localnet.env run --init-only --folder mynode");
        let details = released.run("nym-node node-details --folder mynode");
        assert_eq!(
            [&details["ed25519_identity_key"], &details["description"]["moniker"]],
            [expected.node, "Alpine Relay"]
        );
        assert_eq!(details["x25519_primary_sphinx_key"]["rotation_id"], 0);
        let earnings = released.run(&format!("nym-node earnings --folder localnet/nodes/{}", expected.gateway));
        assert_eq!(
            [&earnings["taken"], &earnings["paid"], &earnings["income"]],
            [expected.tickets_taken, 1, 1_500_000]
        );
    }
}

#[tokio::test]
async fn clients_keep_their_addresses_and_tickets() {
    for expected in RELEASES {
        let released = Released::unpack(expected.commit);
        let gateways = released.run("nym-client socks5 list-gateways --id kept");
        assert_eq!(gateways[0]["address"], expected.socks_address);
        let paths = StoragePaths::new_from_dir(released.path("shop")).unwrap();
        let storage = paths.initialise_default_persistent_storage().await.unwrap();
        let identity = storage.key_store().load_keys().await.unwrap().identity_keypair().public_key().to_string();
        assert_eq!(identity, expected.client);
        let registration = storage.gateway_details_store().active_gateway().await.unwrap().registration.unwrap();
        assert_eq!(registration.gateway_id().to_string(), expected.client_gateway);
        assert_eq!(released.tickets_left("store.db").await, [49]);
        let book = ImportableTicketBook::unpack(&fs::read(released.path("book.bin")).unwrap(), 1).unwrap();
        assert_eq!(book.import().unwrap().ticketbook.epoch_id, expected.generations - 1);
    }
}

#[tokio::test]
async fn vpn_folders_keep_settings_sessions_and_tickets() {
    for expected in RELEASES {
        let released = Released::unpack(expected.commit);
        for (folder, exit) in [("vpnc", "JP"), ("vpnd", "FR")] {
            let settings = nym_vpnc::Home::open(&released.path(folder)).unwrap().settings().unwrap();
            assert_eq!(settings.gateways.exit, nym_vpnc::gateways::Wish::Country(exit.to_owned()));
        }
        assert_eq!(released.run("nym-vpnc tunnel get --folder vpnc")["mtu"], 1280);
        assert_eq!(Sessions::load(&nym_vpnc::Home::open(&released.path("vpnc")).unwrap()).unwrap().list().len(), 2);
        assert_eq!(released.tickets_left("vpnc/tickets.db").await, [49, 49]);
    }
}

#[test]
fn stored_keys_decrypt_and_an_unfinished_payment_is_listed() {
    for expected in RELEASES {
        let released = Released::unpack(expected.commit);
        let sign = "nym-cli -c localnet/localnet.env tx sign unsigned.json --from alice --offline --chain-id nyx-local-1 \
                    --account-number 25 --sequence 8";
        assert_eq!(released.run(sign)["body"]["messages"][0]["from_address"], USER);
        let unfinished = released.run("nym-cli tx unfinished");
        assert_eq!(unfinished[0]["transaction_hash"], expected.unfinished_payment);
    }
}

#[test]
fn join_files_still_verify_against_their_plan() {
    for expected in RELEASES {
        let released = Released::unpack(expected.commit);
        let folder = released.path("founding");
        let files = fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().path());
        let joins = files.filter(|file| file.extension().is_some_and(|extension| extension == "join"));
        let joins = joins.map(|file| Join::read(&file).unwrap()).collect();
        let founding = Founding::new(Plan::read(&folder.join("plan.toml")).unwrap(), joins).unwrap();
        assert_eq!(founding.roster().count(), 8);
    }
}

#[test]
fn a_signer_keeps_its_history_role_and_its_kind_of_quorum() {
    for (commit, kind) in
        [("7ca8ec3a", QuorumKind::Upstream), ("be36c966", QuorumKind::Upstream), ("89fce2d3", QuorumKind::Own)]
    {
        let released = Released::unpack(commit);
        let config = Config::load(&instance::config_file(&released.path("localnet/signer-1"))).unwrap();
        assert!(HistorySettings::load(&config).unwrap().enabled);
        assert_eq!(QuorumKind::of(&config), kind);
    }
}

#[test]
fn a_share_backup_and_a_nodes_backup_keep_their_keys() {
    for expected in &RELEASES[2..] {
        let released = Released::unpack(expected.commit);
        let [share, cache] = ["share-backups/signer-1/coconut.pem", "signer-1/data/.cache/key_generations.json"]
            .map(|file| released.path("localnet").join(file));
        assert!(Generations::open(&share, &cache).unwrap().in_service().unwrap().own.is_some());
        released.run("nym-node restore node-backup --folder restored");
        assert_eq!(released.run("nym-node node-details --folder restored")["ed25519_identity_key"], expected.node);
    }
}

#[test]
fn a_client_keeps_the_address_that_it_derived_for_its_second_gateway() {
    let address = "6VD4zwBzEphNsyV4mTYJgV719XjFHwPdeMbT6y2zC45j.91NfFbEK343vYorxt9AvcQ4fGsci5a2jW3yEQhPHpQLA\
                   @122zxQYP3QAdmo48Vn2RPLcbk3YTNWREqGMbHUsEemCX";
    let gateways = Released::unpack("be36c966").run("nym-client socks5 list-gateways --id kept");
    assert_eq!(gateways[1]["address"], address);
}

/// These fields have defaults, so a file would still load if one of them were no longer read.
#[test]
fn a_vpn_folder_keeps_its_sessions_and_the_roles_of_its_gateways() {
    for (commit, defaulted) in [("7ca8ec3a", "roles"), ("f17ea1db", "draws")] {
        let released = Released::unpack(commit);
        let stored: Value = serde_json::from_slice(&fs::read(released.path("vpnc/sessions.json")).unwrap()).unwrap();
        let sessions = Sessions::load(&nym_vpnc::Home::open(&released.path("vpnc")).unwrap()).unwrap();
        let loaded = serde_json::to_value(sessions).unwrap();
        for key in ["sessions", defaulted] {
            assert_eq!(stored.get(key), Some(&loaded[key]), "{key}");
        }
    }
}

/// The setting is off by default, so the file would still load if it were no longer read.
#[test]
fn a_vpn_folder_still_requires_stake_floors() {
    let released = Released::unpack("89fce2d3");
    assert_eq!(released.run("nym-vpnc gateway get --folder vpnc")["require_stake_floors"], true);
}

/// The client prints no settings, but warns of each one that it does not read.
#[test]
fn a_clients_folder_still_requires_stake_floors() {
    let released = Released::unpack("89fce2d3");
    let warnings = || {
        let mut command = localnet::command("nym-client").unwrap();
        command.args(["socks5", "list-gateways", "--id", "kept"]).env("HOME", released.path("client-home"));
        let output = command.output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stderr).unwrap()
    };
    assert_eq!(warnings(), "");
    let file = released.path("client-home/.nym/socks5-clients/kept/config/config.toml");
    fs::write(&file, fs::read_to_string(&file).unwrap().replace("require_stake_floors = true", "unread = true"))
        .unwrap();
    assert!(warnings().contains("unread"));
}

/// The node was started in the folder that holds `page`, and the test runs in another.
#[test]
fn a_relative_path_leads_where_it_did_at_the_first_start() {
    let released = Released::unpack("89fce2d3");
    let mut command = localnet::command("nym-node").unwrap();
    let output = command.args(["node-details", "--folder"]).arg(released.path("mynode")).output().unwrap();
    let warning = String::from_utf8(output.stderr).unwrap();
    assert!(warning.contains(&format!("is taken as {:?}", released.path("page"))), "{warning}");
}

/// A node wrote this file on a second localnet, because only `nyxd` gives proofs.
#[tokio::test]
async fn a_light_client_keeps_its_last_verified_block() {
    let released = Released::unpack("7ca8ec3a");
    let anchor: TrustAnchor = "29:79C3C0E3D6276CD93423DC1F5DCBF81DF7D633B1E5B4C3239410EC96388FCD9E".parse().unwrap();
    let url = format!("http://127.0.0.1:{}", localnet::free_port().unwrap());
    let node = QueryClient::connect(nyxd_client::Config::new(url.parse().unwrap())).unwrap();
    let error = async |file| LightClient::new(anchor, file).state_after(&node, 1).await.err().unwrap();
    assert!(matches!(error(None).await, ProofError::Invalid(_)));
    // Depending on the date, the block has expired, or it is still trusted and the request to the absent node fails.
    let error = error(Some(released.path("topology.trust.json"))).await;
    assert!(matches!(error, ProofError::Expired { height: 38, .. } | ProofError::Node(_)), "{error}");
}
