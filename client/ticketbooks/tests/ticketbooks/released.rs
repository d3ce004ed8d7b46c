//! Stores and ticketbook files as earlier releases wrote them.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

use flate2::read::GzDecoder;
use nym_ecash::{EcashDay, ImportableTicketBook, Stored, TicketType};
use nym_ticketbooks::{ALL_TICKETS, Store, TicketbookError};
use sqlx::{AssertSqlSafe, Connection, SqliteConnection};
use tempfile::{TempDir, tempdir};

const RELEASES: [&str; 2] = ["ccd6d9b", "96829f30"];
const TYPE: TicketType = TicketType::V1MixnetEntry;
/// 2026-12-28, when the recorded tickets were valid.
const NOW: i64 = 1_798_416_000;
const STORE: &str = "store.db";
const LOG: &str = "store.db-wal";

#[tokio::test]
async fn a_store_continues_at_its_next_ticket() {
    for release in RELEASES {
        let folder = unpack(release);
        let store = open_and_check(&folder).await;
        assert_eq!(store.pay(TYPE, 1, &[7; 32], NOW).await.unwrap()[0].index, 3);
        let again = import(&store, &fs::read(fixture(release, "book.bin")).unwrap()).await;
        assert!(matches!(again, Err(TicketbookError::AlreadyHeld)), "{release}: {again:?}");
    }
}

#[tokio::test]
async fn opening_a_migrated_store_writes_nothing() {
    let folder = unpack("96829f30");
    open_and_check(&folder).await.close().await;
    let mut expected = files(&folder);
    expected.insert(LOG, Vec::new());
    let _open = open_and_check(&folder).await;
    assert!(files(&folder) == expected, "the store or its log has changed");
}

#[tokio::test]
async fn a_ticketbook_file_imports_unless_its_revision_is_newer() {
    for release in RELEASES {
        let (store, file) = (Store::in_memory().await.unwrap(), fs::read(fixture(release, "book.bin")).unwrap());
        let mut newer = ImportableTicketBook::unpack(&file, ImportableTicketBook::REVISION).unwrap();
        newer.serialised_ticketbook.revision += 1;
        assert!(matches!(import(&store, &newer.pack().data).await, Err(TicketbookError::Import { .. })));
        assert!(store.is_worthless().await.unwrap() && store.master_key(1).await.unwrap().is_none());

        import(&store, &file).await.unwrap();
        assert_eq!(store.tickets_left(TYPE, today()).await.unwrap(), 50);
    }
}

/// A crash leaves a prefix of what the migration appends to the write-ahead log.
#[tokio::test]
async fn an_interrupted_migration_loses_nothing() {
    let folder = unpack("ccd6d9b");
    let before = files(&folder);
    let _still_open = open_and_check(&folder).await;
    let log = files(&folder).remove(LOG).unwrap();
    assert!(log.len() > before[LOG].len() && log.starts_with(&before[LOG]));
    for length in (before[LOG].len()..log.len()).step_by(3000).chain([log.len()]) {
        let crashed = unpack("ccd6d9b");
        fs::write(crashed.path().join(LOG), &log[..length]).unwrap();
        open_and_check(&crashed).await.close().await;
    }
}

#[tokio::test]
async fn a_newer_store_is_refused_unchanged() {
    for journal in ["WAL", "DELETE"] {
        let (closed, crashed) = (unpack("96829f30"), tempdir().unwrap());
        let mut newer = SqliteConnection::connect(closed.path().join(STORE).to_str().unwrap()).await.unwrap();
        let upgrade = format!("PRAGMA journal_mode = {journal}; PRAGMA user_version = 99");
        sqlx::raw_sql(AssertSqlSafe(upgrade)).execute(&mut newer).await.unwrap();
        for (name, content) in files(&closed) {
            fs::write(crashed.path().join(name), content).unwrap();
        }
        newer.close().await.unwrap();

        for folder in [closed, crashed] {
            let before = files(&folder);
            let refused = Store::open(&folder.path().join(STORE)).await;
            assert!(matches!(refused, Err(TicketbookError::StoreVersion { found: 99, .. })), "{refused:?}");
            assert!(files(&folder) == before, "{journal}: the files changed");
        }
    }
}

async fn open_and_check(folder: &TempDir) -> Store {
    let store = Store::open(&folder.path().join(STORE)).await.unwrap();
    let books = store.ticketbooks().await.unwrap();
    let books = books.iter().map(|book| (book.epoch_id, book.ticket_type, book.expiration.to_string(), book.left()));
    assert_eq!(Vec::from_iter(books), [(1, TYPE, "2027-01-02".to_owned(), 47)]);
    store
}

async fn import(store: &Store, file: &[u8]) -> Result<(), TicketbookError> {
    store.import_bundle(file, ImportableTicketBook::REVISION, ALL_TICKETS, today()).await.map(drop)
}

fn today() -> EcashDay {
    EcashDay::containing(NOW).unwrap()
}

fn fixture(release: &str, name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released").join(release).join(name)
}

fn unpack(release: &str) -> TempDir {
    let folder = tempdir().unwrap();
    for name in [STORE, LOG] {
        if let Ok(packed) = File::open(fixture(release, &format!("{name}.gz"))) {
            std::io::copy(&mut GzDecoder::new(packed), &mut File::create(folder.path().join(name)).unwrap()).unwrap();
        }
    }
    folder
}

/// Leaves out the `-shm` file, an index of the log that readers rebuild.
fn files(folder: &TempDir) -> BTreeMap<&'static str, Vec<u8>> {
    [STORE, LOG].into_iter().filter_map(|name| Some((name, fs::read(folder.path().join(name)).ok()?))).collect()
}
