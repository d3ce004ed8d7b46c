//! An application that has its own database on sqlx 0.8, and so links our stores with an old SQLite.

use std::fs;

use nym_credential_storage::error::StorageError;
use nym_credential_storage::models::{BasicTicketbookInformation, EmergencyCredential, StoredIssuedTicketbook};
use nym_ticketbooks::Store;
use sqlx::{Connection, SqliteConnection};

#[tokio::test]
async fn its_own_store_reads_our_models_and_returns_our_error() -> Result<(), StorageError> {
    let mut database = SqliteConnection::connect("sqlite::memory:").await?;
    let book = "SELECT 1 AS id, 2 AS serialization_revision, 'entry' AS ticketbook_type, x'03' AS ticketbook_data,
        '2027-01-02' AS expiration_date, 4 AS epoch_id, 50 AS total_tickets, 6 AS used_tickets";
    let basic: BasicTicketbookInformation = sqlx::query_as(book).fetch_one(&mut database).await?;
    assert_eq!((basic.id, basic.epoch_id, basic.total_tickets, basic.used_tickets), (1, 4, 50, 6));
    assert_eq!((basic.ticketbook_type.as_str(), basic.expiration_date.to_string().as_str()), ("entry", "2027-01-02"));
    let stored: StoredIssuedTicketbook = sqlx::query_as(book).fetch_one(&mut database).await?;
    assert_eq!((stored.id, stored.epoch_id, stored.total_tickets, stored.used_tickets), (1, 4, 50, 6));
    assert_eq!((stored.serialization_revision, &stored.ticketbook_data[..]), (2, &[3][..]));
    assert_eq!((&stored.ticketbook_type, stored.expiration_date), (&basic.ticketbook_type, basic.expiration_date));

    let emergency = "SELECT 7 AS id, 'upgrade' AS type, x'08' AS content, '1970-01-01T00:00:09Z' AS expiration";
    let EmergencyCredential { id, data } = sqlx::query_as(emergency).fetch_one(&mut database).await?;
    let expiration = data.expiration.map(|time| time.unix_timestamp());
    assert_eq!((id, data.typ.as_str(), data.content, expiration), (7, "upgrade", vec![8], Some(9)));

    let migration = StorageError::from(sqlx::migrate::MigrateError::Dirty(1));
    assert!(matches!(migration, StorageError::MigrationError(_)));
    Ok(())
}

#[tokio::test]
async fn our_store_writes_through_one_connection() {
    let mut database = SqliteConnection::connect("sqlite::memory:").await.unwrap();
    let version: String = sqlx::query_scalar("SELECT sqlite_version()").fetch_one(&mut database).await.unwrap();
    assert_eq!(version, "3.46.0");

    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().canonicalize().unwrap().join("store.db");
    let store = Store::open(&file).await.unwrap();
    let contents: Vec<[u8; 1]> = (0..16).map(|number| [number]).collect();
    let writes = contents.iter().map(|content| store.keep_emergency("upgrade", content, None));
    futures::future::try_join_all(writes).await.unwrap();
    let open = fs::read_dir("/proc/self/fd").unwrap().filter_map(|entry| fs::read_link(entry.ok()?.path()).ok());
    assert_eq!(open.filter(|path| *path == file).count(), 1);
}
