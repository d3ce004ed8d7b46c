//! The program in folders that are copied, damaged, restored, root's, or left by upstream. No chain answers.
#![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

use std::fs;
use std::os::unix::fs::{MetadataExt, chown};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use nym_api::{Config, identity, instance};
use nym_files::{FileLock, pem, write_private};
use nym_network::{Network, NymContracts};
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{ConnectOptions, Connection};
use tempfile::TempDir;

/// Nothing listens there.
const NOWHERE: &str = "http://127.0.0.1:1/";
const INIT: &str = "-c network.env init --bind-address 127.0.0.1:0 --metrics-address 127.0.0.1:0 --folder";
const RUN: &str = "run --until-stdin-ends --folder";

/// A working directory with `network.env`.
struct Machine(TempDir);

impl Machine {
    fn new() -> Self {
        let contract = Some("n1f627c5z3qetn5qkd7f0q0mf37tjqa9ath8wqcqe8lqkaj5eam9vsmykr9u".to_owned());
        let contracts = NymContracts {
            ecash_contract_address: contract.clone(),
            coconut_dkg_contract_address: contract.clone(),
            group_contract_address: contract.clone(),
            multisig_contract_address: contract,
            ..NymContracts::default()
        };
        let (machine, network) = (Self(TempDir::new().unwrap()), Network::local(NOWHERE, NOWHERE).unwrap());
        network.with_contracts(contracts).write_env_file(&machine.path("network.env")).unwrap();
        machine
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Returns all that the program has printed.
    #[track_caller]
    fn types(&self, line: &str, code: i32) -> String {
        let mut command = Command::new(env!("CARGO_BIN_EXE_nym-api"));
        command.args(line.split(' ')).env_clear().env("HOME", self.0.path()).current_dir(self.0.path());
        let output = command.stdin(Stdio::null()).output().unwrap();
        let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{line}: {said}");
        said
    }

    fn copy(&self, from: &str, to: &str) {
        assert!(Command::new("cp").arg("-a").args([self.path(from), self.path(to)]).status().unwrap().success());
    }
}

#[test]
fn a_copied_folder_uses_its_own_files_and_network() {
    let machine = Machine::new();
    machine.types(&format!("{INIT} old"), 0);
    let identity = machine.types("identity show --folder old", 0);
    machine.copy("old", "new");
    fs::remove_file(machine.path("network.env")).unwrap();
    machine.types(&format!("{RUN} new"), 0);
    assert!(machine.path("new/data/db.sqlite").exists() && !machine.path("old/data/db.sqlite").exists());
    // Earlier releases take the paths as they are written.
    assert!(!fs::read_to_string(machine.path("new/config/config.toml")).unwrap().contains("/old/"));

    fs::remove_dir_all(machine.path("old")).unwrap();
    fs::rename(machine.path("new"), machine.path("moved")).unwrap();
    assert_eq!(machine.types("identity show --folder moved", 0), identity);
    let _running = FileLock::try_new(&machine.path("moved/data/db.lock")).unwrap().unwrap();
    for line in [RUN, "restore --replace moved --folder"] {
        let said = machine.types(&format!("{line} moved"), if line == RUN { 1 } else { 9 });
        assert!(said.contains("another nym-api is running"), "{said}");
    }
}

/// The package's timer deletes earlier backups after a success.
#[test]
fn a_backup_that_cannot_be_restored_fails() {
    let machine = Machine::new();
    machine.types(&format!("{INIT} one"), 0);
    fs::write(machine.path("one/data/options.toml"), "[").unwrap();
    assert!(machine.types("backup saved --folder one", 9).contains("keep the earlier backups"));
    assert!(machine.path("saved/data/private_identity.pem").exists());
}

#[test]
fn a_lost_file_is_named_and_a_restore_brings_it_back() {
    let machine = Machine::new();
    machine.types(&format!("{INIT} one"), 0);
    let identity = machine.types("identity show --folder one", 0);
    fs::write(machine.path("one/data/trust.json"), "verified").unwrap();
    machine.types("backup saved --folder one", 0);
    assert_eq!(fs::read(machine.path("saved/data/trust.json")).unwrap(), b"verified");
    fs::remove_file(machine.path("one/data/trust.json")).unwrap();
    fs::remove_dir_all(machine.path("saved")).unwrap();
    machine.types("backup saved --folder one", 0);
    fs::write(machine.path("one/data/validator_rewards.json"), "owed").unwrap();
    for (name, code) in [("config/config.toml", 9), ("data/options.toml", 9), ("data/private_identity.pem", 4)] {
        fs::write(machine.path("one").join(name), "").unwrap();
        let said = machine.types(&format!("{RUN} one"), code);
        assert!(said.contains(name) && said.contains("restore it"), "{said}");
        machine.types("restore saved --folder one", 9);
        machine.types("restore --replace saved --folder one", 0);
    }
    assert_eq!(fs::read(machine.path("one/data/validator_rewards.json")).unwrap(), b"owed");
    assert_eq!(machine.types("identity show --folder one", 0), identity);

    fs::remove_dir_all(machine.path("one/data")).unwrap();
    assert!(machine.types(&format!("{RUN} one"), 4).contains("private_identity.pem is missing"));
    assert!(!machine.path("one/data").exists());
}

#[test]
fn a_backup_without_an_identity_key_is_restored_if_it_was_made_so() {
    let machine = Machine::new();
    machine.types(&format!("{INIT} one"), 0);
    machine.types(&format!("{RUN} one"), 0);
    fs::remove_file(machine.path("one/data/private_identity.pem")).unwrap();
    machine.types("backup saved --folder one", 0);
    assert!(machine.types("restore saved --folder two", 0).contains("identity replace"));
}

#[test]
fn a_relative_path_does_not_lead_into_the_backup() {
    let machine = Machine::new();
    machine.types(&format!("{INIT} one"), 0);
    machine.copy("one", "saved");
    let settings = |folder: &str| machine.path(folder).join("config/config.toml");
    let mut written: toml::Table = fs::read_to_string(settings("saved")).unwrap().parse().unwrap();
    written["network_monitor"].as_table_mut().unwrap().insert("ticketbooks".into(), "books.db".into());
    fs::write(settings("saved"), written.to_string()).unwrap();
    machine.types("restore saved --folder two", 0);
    assert_eq!(Config::load(&settings("two")).unwrap().network_monitor.ticketbooks, machine.path("two/books.db"));
}

#[test]
fn root_leaves_its_files_to_the_folders_owner() {
    let machine = Machine::new();
    fs::create_dir(machine.path("one")).unwrap();
    // Only root can give a folder away.
    if machine.path("one").metadata().unwrap().uid() != 0 || chown(machine.path("one"), Some(65534), None).is_err() {
        return;
    }
    for line in [INIT, RUN] {
        machine.types(&format!("{line} one"), 0);
        let found = Command::new("find").arg(machine.path("one")).args(["-uid", "0"]).output().unwrap();
        assert!(found.status.success() && found.stdout.is_empty(), "{line}: {found:?}");
    }
}

/// It was made by an early release of upstream's, in a home directory that this machine does not have.
#[tokio::test]
async fn an_aged_folder_of_upstreams_starts_and_writes_only_into_itself() {
    let machine = Machine::new();
    let (folder, data) = (machine.path("aged"), machine.path("former/.nym/nym-api/default/data"));
    let data = data.display();
    let text = format!(
        "# The operator's note.
        [base]\nid = 'default'\nlocal_validator = '{NOWHERE}'\nbind_address = '127.0.0.1:0'\nmnemonic = ''
        [base.storage_paths]
        private_identity_key_file = '{data}/private_identity.pem'\npublic_identity_key_file = '{data}/public_identity.pem'
        [network_monitor]\nenabled = false
        [network_monitor.storage_paths]\ncredentials_database_path = '{data}/credentials_database.db'
        [node_status_api.storage_paths]\ndatabase_path = '{data}/db.sqlite'
        [topology_cacher.debug]\ncaching_interval = '30s'\n[circulating_supply_cacher]\nenabled = true
        [coconut_signer]\nenabled = false\nannounce_address = ''
        [coconut_signer.storage_paths]
        dkg_persistent_state_path = '{data}/dkg_persistent_state.json'\ncoconut_key_path = '{data}/coconut.pem'
        decryption_key_path = '{data}/dkg_decryption_key.pem'
        public_key_with_proof_path = '{data}/dkg_public_key_with_proof.pem'\n"
    );
    let (file, usual) = (instance::config_file(&folder), Config::in_folder("default", &folder));
    write_private(&file, text.as_bytes()).unwrap();
    let key = identity::create(&usual.base.storage_paths).unwrap();
    fs::copy("tests/released/96829f30/signer/data/coconut.pem", folder.join("data/coconut.pem")).unwrap();
    let archived = pem::encode("COCONUT KEY WITH EPOCH", &[0; 200]);
    write_private(&folder.join("data/epoch-0-coconut.pem.archived"), archived.as_bytes()).unwrap();
    let options = SqliteConnectOptions::new().filename(folder.join("data/db.sqlite")).create_if_missing(true);
    let mut database = options.connect().await.unwrap();
    sqlx::query("CREATE TABLE _sqlx_migrations AS SELECT 20240708120000 AS version")
        .execute(&mut database)
        .await
        .unwrap();
    database.close().await.unwrap();

    let said = machine.types(&format!("-c network.env {RUN} aged"), 0);
    assert!(said.contains("epoch-0-coconut.pem.archived is a share of an obsolete kind"), "{said}");
    assert!(folder.join("data/signer.sqlite").exists());
    assert_eq!(fs::read_dir(machine.0.path()).unwrap().count(), 2, "only the folder and the env file");
    let config = Config::load(&file).unwrap();
    assert_eq!(config.base.storage_paths, usual.base.storage_paths);
    assert_eq!(config.ecash_signer.storage_paths, usual.ecash_signer.storage_paths);
    assert_eq!(identity::load(&config.base.storage_paths).unwrap(), key);
    let text = fs::read_to_string(&file).unwrap();
    assert!(text.starts_with("# The operator's note."));

    // Upstream's default RPC node is the operator's own, so the network's never takes its place. This makes no connection.
    fs::write(&file, text.replace(NOWHERE, "http://localhost:26657/")).unwrap();
    let (config, network) = (Config::load(&file).unwrap(), Network::local(NOWHERE, NOWHERE).unwrap());
    assert!(!config.base.local_validator_is_presumed);
    assert_eq!(nym_api::node::connect(&config, &network).unwrap().config().rpc_url.as_str(), "http://localhost:26657/");
}

/// With a read-only root, the folders that SQLite would choose do not exist or refuse its files.
#[test]
fn both_of_upstreams_variables_set_the_announce_address() {
    let address = "https://signer.example/";
    for variable in ["NYMAPI_ANNOUNCE_ADDRESS_ARG", "NYMAPI_ANNOUNCE_ADDRESS_NYM_ARG"] {
        let machine = Machine::new();
        let mut init = Command::new(env!("CARGO_BIN_EXE_nym-api"));
        init.args(INIT.split(' ')).arg("one").env_clear().env("HOME", machine.0.path()).env(variable, address);
        let output = init.current_dir(machine.0.path()).stdin(Stdio::null()).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        let config = Config::load(&machine.path("one/config/config.toml")).unwrap();
        assert_eq!(config.ecash_signer.announce_address.unwrap().as_str(), address);
    }
}

#[test]
fn sqlite_needs_no_temporary_folder_of_the_system() {
    let machine = Machine::new();
    machine.types(&format!("{INIT} one"), 0);
    let mut first_start = Command::new(env!("CARGO_BIN_EXE_nym-api"));
    first_start.args(RUN.split(' ')).arg(machine.path("one")).env_clear().env("HOME", machine.0.path());
    // Linux calls this folder writable, so SQLite chooses it, but no file can be created there.
    let output = first_start.env("SQLITE_TMPDIR", "/proc/self/fd").stdin(Stdio::null()).output().unwrap();
    assert!(output.status.success() && machine.path("one/data/db.sqlite").exists(), "{output:?}");
}
