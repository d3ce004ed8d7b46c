//! Data that releases wrote (`tests/released/COMMIT`) opens with the right values, and newer data is refused untouched.
//!
//! `signer` is the first signer of a localnet, with most epochs and reports removed; `backup` is what `nym-api backup` made of it.
//! `ceremony` holds DKG records from the middle of a key generation. `@ROOT@` replaces the folder that they were recorded in.

use std::collections::BTreeMap;
use std::fs;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::Command;

use flate2::read::GzDecoder;
use nym_api::dkg::{ChainIdentity, Store, Verdict};
use nym_api::keys::Generations;
use nym_api::storage::{self, Storage};
use nym_api::validator_rewarder::{Journal, Payment};
use nym_api::{Clock, Config, Service, identity, instance};
use nym_ecash::SerialNumber;
use nym_epochs::Archive;
use nym_epochs::scores::Report;
use nym_program::Exit;
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{AssertSqlSafe, ConnectOptions, Connection, SqliteConnection};
use tempfile::TempDir;

use crate::quorum::chain::{Chain, Dealer};
use crate::quorum::network::{NOON, config};

struct Release {
    commit: &'static str,
    identity: &'static str,
    signers: usize,
    ticketbooks: u32,
    tickets: usize,
}

const FIRST: Release = Release {
    commit: "ccd6d9b",
    identity: "9EpWnZWinA7WgfJwKASqsU4396n3nrWiZBuBwxuFRt5z",
    signers: 2,
    ticketbooks: 8,
    tickets: 5,
};
const SECOND: Release = Release {
    commit: "96829f30",
    identity: "HTA62ahNkDhMZ1NZvJk1shtuVaCZw7U52xz7AiTNwSu7",
    signers: 3,
    ticketbooks: 20,
    tickets: 16,
};

const DATABASE: &str = "data/db.sqlite";
const NEWER_SCHEMA: &str = "INSERT INTO _sqlx_migrations (version, description, success, checksum, execution_time)
    VALUES (99, 'newer', 1, x'00', 0)";

impl Release {
    fn path(&self, fixture: &str) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(self.commit).join(fixture)
    }

    fn unpack(&self, fixture: &str) -> TempDir {
        let (from, folder) = (self.path(fixture), TempDir::new().unwrap());
        for (path, mut bytes) in files(&from) {
            let mut to = folder.path().join(path.strip_prefix(&from).unwrap());
            if to.extension().is_some_and(|extension| extension == "gz") {
                GzDecoder::new(&std::mem::take(&mut bytes)[..]).read_to_end(&mut bytes).unwrap();
                to.set_extension("");
            } else if to.ends_with("config.toml") {
                let text = String::from_utf8(bytes).unwrap();
                bytes = text.replace("@ROOT@/localnet/signer-1", folder.path().to_str().unwrap()).into();
            }
            nym_files::write_private(&to, &bytes).unwrap();
        }
        folder
    }

    async fn assert_signer(&self, folder: &Path) {
        let config = Config::load(&instance::config_file(folder)).unwrap();
        config.check().unwrap();
        instance::check_formats(&config).await.unwrap();
        assert_eq!(config.base.id, "signer-1");
        assert!(config.ecash_signer.enabled && config.base.chain_time);
        let key = identity::load(&config.base.storage_paths).unwrap().verifying_key();
        assert_eq!(bs58::encode(key).into_string(), self.identity);

        let cache = config.base.storage_paths.persistent_cache_directory.join("key_generations.json");
        let generations = Generations::open(&config.ecash_signer.storage_paths.ecash_key_path, &cache).unwrap();
        let active = generations.in_service().unwrap();
        assert_eq!((generations.epochs(), active.epoch_id()), (vec![0, 1], 1));
        assert_eq!((active.public.threshold, active.public.signers.len()), (2, self.signers));
        assert!(generations.all().iter().all(|generation| generation.own.is_some()), "both secret shares match");

        let chain = fs::read(config.dkg_folder().join("chain.json")).unwrap();
        let chain: ChainIdentity = serde_json::from_slice(&chain).unwrap();
        assert_eq!(chain.account, "n1lv2wftjh2wm2fnwu60mwset35lt0jgr0w93wa9");
        let store = Store::open(&config.dkg_folder(), &chain).unwrap();
        let record = store.record(1).unwrap();
        assert_eq!(record.keys().unwrap().master[0], active.public.master().key().alpha);
        assert_eq!(record.ballots.len(), self.signers);
        assert!(store.encryption_key(1).unwrap().is_some());

        self.assert_database(&config.node_status_api.storage_paths.database_path).await;
    }

    async fn assert_database(&self, path: &Path) {
        let storage = Storage::open(path).await.unwrap();
        let deposits: Vec<u32> = (0..self.ticketbooks).collect();
        for deposit in &deposits {
            let stored = storage.deposit_request(*deposit, u64::from(*deposit >= 6)).await.unwrap().unwrap();
            assert!(stored.request.is_some() && stored.answer.is_some(), "deposit {deposit}");
        }
        assert!(storage.deposit_request(self.ticketbooks, 1).await.unwrap().is_none());
        let issued = storage.issued_ticketbooks("2027-01-02".parse().unwrap(), &deposits).await.unwrap();
        assert_eq!(issued.len(), deposits.len());

        let mut connection = connect(path).await;
        let serials: Vec<Vec<u8>> =
            sqlx::query_scalar("SELECT serial_number FROM verified_tickets").fetch_all(&mut connection).await.unwrap();
        connection.close().await.unwrap();
        assert_eq!(serials.len(), self.tickets);
        for serial in serials {
            let serial: SerialNumber = serial.try_into().unwrap();
            assert_eq!(storage.spending(&serial).await.unwrap().unwrap().data.payment.serial_numbers()[0], serial);
        }
        assert_eq!(storage.shard("2026-12-27".parse().unwrap()).await.unwrap().len(), self.tickets);
        assert_eq!(storage.all_double_spends("").await.unwrap().len(), 1);
        storage.close().await;
    }
}

/// All files below a folder, with their contents.
fn files(folder: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    paths
        .flat_map(|path| if path.is_dir() { files(&path) } else { [(path.clone(), fs::read(path).unwrap())].into() })
        .collect()
}

async fn connect(database: &Path) -> SqliteConnection {
    SqliteConnectOptions::new().filename(database).connect().await.unwrap()
}

async fn execute(database: &Path, statement: &str) {
    let mut connection = connect(database).await;
    sqlx::query(AssertSqlSafe(statement)).execute(&mut connection).await.unwrap();
    connection.close().await.unwrap();
}

async fn schema_version(database: &Path) -> i64 {
    let mut connection = connect(database).await;
    let version = sqlx::query_scalar("SELECT MAX(version) FROM _sqlx_migrations").fetch_one(&mut connection).await;
    connection.close().await.unwrap();
    version.unwrap()
}

#[tokio::test]
async fn signers_open_in_place_and_after_a_backup() {
    for release in [FIRST, SECOND] {
        let (signer, backup) = (release.unpack("signer"), TempDir::new().unwrap());
        let config = Config::load(&instance::config_file(signer.path())).unwrap();
        instance::copy(&config, backup.path()).await.unwrap();
        for file in ["config/nym-api-config.version", "data/nym-api.version"] {
            assert_eq!(fs::read_to_string(backup.path().join(file)).unwrap(), "1\n");
        }
        release.assert_signer(signer.path()).await;
        release.assert_signer(backup.path()).await;
    }
}

#[tokio::test]
async fn the_service_records_its_format_and_refuses_a_newer_one() {
    let (chain, folder) = (Chain::new().await, TempDir::new().unwrap());
    let contracts = || chain.told_to(&Dealer::new("signer").account);
    let start = || Service::start_over(config(&folder, 1), contracts(), Clock::manual(NOON));
    let version = folder.path().join("data/nym-api.version");
    nym_files::write_public(&version, b"99\n").unwrap();
    assert!(start().await.unwrap_err().to_string().contains("format version 99"));
    assert_eq!(files(folder.path()).len(), 1);
    fs::remove_file(&version).unwrap();
    start().await.unwrap().stop().await;
    assert_eq!(fs::read_to_string(version).unwrap(), "1\n");
}

#[tokio::test]
async fn a_backup_is_restored() {
    let (backup, signer) = (SECOND.unpack("backup"), TempDir::new().unwrap());
    Box::pin(instance::restore(backup.path(), signer.path(), nym_server::Mode::New)).await.unwrap();
    SECOND.assert_signer(signer.path()).await;
}

#[tokio::test]
async fn reports_and_epoch_files_keep_their_hashes() {
    let reports = files(&SECOND.path("signer/data/scores/reports"));
    assert_eq!(reports.len(), 3);
    for (path, bytes) in reports {
        let report = Report::read(&bytes).unwrap();
        assert_eq!((report.epoch, report.nodes.len()), (22, 6));
        assert!(path.ends_with(report.entry().file_name()));
    }
    let archive = Archive::at(SECOND.path("signer/data/epochs"));
    let audit = archive.audit(22).await.unwrap();
    assert!(audit.holds());
    assert_eq!(audit.rewards.len(), 6);
    assert_eq!(archive.sheet(22, &audit.sheets[0]).await.unwrap().hash(), audit.sheets[0]);
}

#[test]
fn records_of_an_unfinished_key_generation_open() {
    let store = Store::at(&SECOND.path("ceremony"));
    let public = store.encryption_key(0).unwrap().unwrap();
    assert!(store.decryption_key(0).unwrap().unwrap().belongs_to(&public.key()));
    assert_eq!(store.dealings(0).unwrap().unwrap().len(), 5);
    assert!(matches!(store.verdicts(0).unwrap()[&1], Verdict::Accepted(_)));
}

#[test]
fn the_rewards_journal_keeps_what_was_paid() {
    let file = SECOND.path("validator_rewards.json");
    let journal = Journal::read(&file).unwrap();
    assert_eq!(journal.payments.len(), 7);
    assert!(!journal.payments.iter().any(Payment::is_open), "nothing is paid twice");
    assert!(journal.payments[6].amounts.values().map(|amount| amount.u128()).eq([1_000_000; 2]));
    assert_eq!(serde_json::to_vec(&journal).unwrap(), fs::read(file).unwrap());
}

#[tokio::test]
async fn a_failed_migration_keeps_the_old_version() {
    let signer = FIRST.unpack("signer");
    let database = signer.path().join(DATABASE);
    // Version 5 creates this table, so versions 3 and 4 succeed first.
    execute(&database, "CREATE TABLE ended_generation (epoch)").await;
    assert!(Storage::open(&database).await.is_err());
    assert_eq!(schema_version(&database).await, 2);
    execute(&database, "DROP TABLE ended_generation").await;
    FIRST.assert_database(&database).await;
}

/// A killed process leaves the database and some prefix of the write-ahead log.
#[tokio::test]
async fn a_killed_migration_loses_nothing() {
    let signer = FIRST.unpack("signer");
    let storage = Storage::open(&signer.path().join(DATABASE)).await.unwrap();
    // It has its new pages by now, and the migration is only in the log.
    let original = fs::read(signer.path().join(DATABASE)).unwrap();
    let log = fs::read(signer.path().join("data/db.sqlite-wal")).unwrap();
    storage.close().await;
    for eighths in 0..=8 {
        let folder = TempDir::new().unwrap();
        let database = folder.path().join("db.sqlite");
        fs::write(&database, &original).unwrap();
        fs::write(folder.path().join("db.sqlite-wal"), &log[..log.len() * eighths / 8]).unwrap();
        assert_eq!(schema_version(&database).await == 2, eighths < 8, "{eighths} eighths");
        FIRST.assert_database(&database).await;
    }
}

/// This test starts itself to open the database, and strace kills it at ever later writes.
#[tokio::test]
async fn a_killed_rewrite_with_smaller_pages_loses_nothing() {
    const TO_OPEN: &str = "NYM_DATABASE_TO_OPEN";
    if let Some(database) = std::env::var_os(TO_OPEN) {
        return Storage::open(database.as_ref()).await.unwrap().close().await;
    }
    let mut half_written = 0;
    for write in (1..).step_by(13) {
        let signer = FIRST.unpack("signer");
        let database = signer.path().join(DATABASE);
        let original = fs::read(&database).unwrap();
        let mut strace = Command::new("strace");
        strace.args(["-f", "-e", "trace=pwrite64", "-e", &format!("inject=pwrite64:signal=KILL:when={write}")]);
        strace.arg(std::env::current_exe().unwrap()).arg("a_killed_rewrite_with_smaller_pages_loses_nothing");
        let output = strace.env(TO_OPEN, &database).output().unwrap();
        let has_journal = signer.path().join("data/db.sqlite-journal").exists();
        half_written += usize::from(has_journal && fs::read(&database).unwrap()[100..] != original[100..]);
        FIRST.assert_database(&database).await;
        if !String::from_utf8_lossy(&output.stderr).contains("killed by SIGKILL") {
            assert!(output.status.success(), "{output:?}");
            break;
        }
    }
    assert!(half_written > 0, "no kill has interrupted the rewrite");
}

#[tokio::test]
async fn every_command_refuses_a_newer_format_and_changes_nothing() {
    for newer in ["config/nym-api-config.version", "data/nym-api.version", DATABASE] {
        let (signer, other) = (SECOND.unpack("signer"), TempDir::new().unwrap());
        let (signer, other) = (signer.path(), other.path());
        if newer == DATABASE {
            execute(&signer.join(newer), NEWER_SCHEMA).await;
        } else {
            fs::write(signer.join(newer), "99\n").unwrap();
        }
        let assert_refused = |arguments: &str, backup: Option<&Path>, folder: &Path| {
            let before = files(signer);
            let mut command = Command::new(env!("CARGO_BIN_EXE_nym-api"));
            command.env_clear().args(arguments.split(' ')).args(backup).arg("--folder").arg(folder);
            let output = command.output().unwrap();
            let error = String::from_utf8_lossy(&output.stderr);
            assert!(error.contains("format version 99"), "{newer}, {arguments}: {error}");
            assert_eq!(output.status.code(), Some(Exit::Input as i32), "{newer}, {arguments}");
            assert!(files(signer) == before && files(other).is_empty(), "{newer}, {arguments}: files changed");
        };
        for arguments in [
            "run",
            "doctor",
            "config show",
            "config check",
            "dkg status",
            "identity show",
            "identity register",
            "identity replace",
            "transfer --to n1other",
        ] {
            assert_refused(arguments, None, signer);
        }
        assert_refused("backup", Some(other), signer);
        assert_refused("restore", Some(signer), other);
        fs::remove_file(instance::config_file(signer)).unwrap();
        fs::remove_file(signer.join("data/private_identity.pem")).unwrap();
        assert_refused("init", None, signer);
    }
}

#[tokio::test]
async fn a_newer_version_that_is_only_in_the_write_ahead_log_is_refused() {
    let (signer, crashed) = (SECOND.unpack("signer"), TempDir::new().unwrap());
    let mut connection = connect(&signer.path().join(DATABASE)).await;
    sqlx::query(NEWER_SCHEMA).execute(&mut connection).await.unwrap();
    for name in ["db.sqlite", "db.sqlite-wal"] {
        fs::copy(signer.path().join("data").join(name), crashed.path().join(name)).unwrap();
    }
    let (before, database) = (files(crashed.path()), crashed.path().join("db.sqlite"));
    let opened = Storage::open(&database).await.unwrap_err();
    let copied = storage::copy(&database, &crashed.path().join("copy")).await.unwrap_err();
    assert!([opened, copied].iter().all(|error| error.to_string().contains("format version 99")));
    // SQLite cannot read a log without building this index of it.
    fs::remove_file(crashed.path().join("db.sqlite-shm")).unwrap();
    assert!(files(crashed.path()) == before);
}
