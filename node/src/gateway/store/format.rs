//! The format version of the client database. The file holds unredeemed tickets and can be moved without its folder, so it
//! carries its own.

use std::path::Path;

use redb::{Database, DatabaseError, ReadableDatabase, TableDefinition, TableError};

use super::overlay::Overlay;
use super::{BANDWIDTH, CACHE, CLIENTS, MESSAGES, PEERS, TICKETS};

/// The version that this release writes, and the newest that it reads. Raise [`crate::FOLDER_FORMAT`] with it.
pub(super) const VERSION: u32 = 1;

/// The version. A database without it has version 1. The name and types of this table must never change.
pub(super) const FORMAT: TableDefinition<'_, (), u32> = TableDefinition::new("format_version");

/// Reads the version without changing the file, which opening it for writing would.
pub(super) fn stored_version(path: &Path) -> Result<u32, redb::Error> {
    if !path.try_exists()? {
        return Ok(VERSION);
    }
    let mut builder = Database::builder();
    builder.set_cache_size(CACHE);
    match builder.open_read_only(path) {
        Ok(database) => version(&database),
        Err(error @ DatabaseError::DatabaseAlreadyOpen) => Err(error.into()),
        // After a crash redb reads a file only once it has repaired or initialised it.
        Err(_) => version(&builder.create_with_backend(Overlay::open(path)?)?),
    }
}

fn version(database: &impl ReadableDatabase) -> Result<u32, redb::Error> {
    match database.begin_read()?.open_table(FORMAT) {
        Err(TableError::TableDoesNotExist(_)) => Ok(1),
        table => Ok(table?.get(())?.map_or(1, |version| version.value())),
    }
}

/// Brings a new or older database to [`VERSION`] in one transaction.
pub(super) fn migrate(database: &Database) -> Result<(), redb::Error> {
    let transaction = database.begin_write()?;
    transaction.open_table(CLIENTS)?;
    transaction.open_table(BANDWIDTH)?;
    transaction.open_table(TICKETS)?;
    transaction.open_table(MESSAGES)?;
    transaction.open_table(PEERS)?;
    transaction.open_table(FORMAT)?.insert((), VERSION)?;
    Ok(transaction.commit()?)
}
