//! A file of the published client, which has the same name as ours and other tables (`docs/protocol/crypto.md` §6.3).
//!
//! All that it holds becomes ours in the transaction that makes our tables. Its own stay in the file under other names, so that the
//! published client cannot spend the same tickets, and nothing is lost that we cannot read.

use nym_ecash::{IssuanceTicketBook, IssuedTicketBook};
use sqlx::sqlite::SqliteRow;
use sqlx::{AssertSqlSafe, SqliteConnection};

use super::globals::unpack;
use super::{Purchase, books, purchases, unsigned};
use crate::{Result, TicketbookError};

/// Its tables, each with a column that ours of the same name does not have.
const TABLES: [(&str, &str); 6] = [
    ("ecash_ticketbook", "ticketbook_data"),
    ("pending_issuance", "pending_ticketbook_data"),
    ("master_verification_key", "serialised_key"),
    ("coin_indices_signatures", "serialised_signatures"),
    ("expiration_date_signatures", "serialised_signatures"),
    ("emergency_credential", "expiration"),
];

/// Signatures are verified when they are first used. The key is trusted as an imported one is. What has the
/// first revision is fetched anew when it is needed.
const PUBLIC_DATA: &str = "
INSERT OR IGNORE INTO master_verification_key (epoch, data, revision)
    SELECT epoch_id, serialised_key, serialization_revision FROM published_master_verification_key
    WHERE serialization_revision = 2;
INSERT OR IGNORE INTO coin_index_signatures (epoch, data, revision, verified)
    SELECT epoch_id, serialised_signatures, serialization_revision, 0 FROM published_coin_indices_signatures
    WHERE serialization_revision = 2;
INSERT OR IGNORE INTO expiration_date_signatures (epoch, expiration, data, revision, verified)
    SELECT epoch_id, unixepoch(expiration_date), serialised_signatures, serialization_revision, 0
    FROM published_expiration_date_signatures WHERE serialization_revision = 2;
";
const EMERGENCIES: &str = "INSERT OR IGNORE INTO emergency_credential (kind, content, expiry)
    SELECT type, content, unixepoch(expiration) FROM published_emergency_credential ORDER BY id";
/// It can have a ticketbook twice, with two counts. The higher one has to win.
const TICKETBOOKS: &str =
    "SELECT ticketbook_data AS data, serialization_revision AS revision, total_tickets, used_tickets
    FROM published_ecash_ticketbook ORDER BY used_tickets DESC, total_tickets";
/// It has given up those that have expired, and never removes them.
const PURCHASES: &str =
    "SELECT pending_ticketbook_data AS data, serialization_revision AS revision FROM published_pending_issuance
    WHERE expiration_date >= date('now')";

/// Whether this is such a file.
pub(super) async fn is_there(file: &mut SqliteConnection) -> Result<bool> {
    has(file, TABLES[0].0, TABLES[0].1).await
}

/// Makes room for our tables.
pub(super) async fn set_aside(file: &mut SqliteConnection) -> Result<()> {
    for (table, column) in TABLES {
        if has(file, table, column).await? {
            sqlx::query(AssertSqlSafe(format!("ALTER TABLE {table} RENAME TO published_{table}")))
                .execute(&mut *file)
                .await
                .map_err(failed())?;
        }
    }
    Ok(())
}

/// Fills our tables from those that were set aside.
pub(super) async fn take_over(file: &mut SqliteConnection) -> Result<()> {
    sqlx::raw_sql(PUBLIC_DATA).execute(&mut *file).await.map_err(failed())?;
    // Releases before November 2025 have none.
    if has(file, "published_emergency_credential", "expiration").await? {
        sqlx::query(EMERGENCIES).execute(&mut *file).await.map_err(failed())?;
    }
    for row in sqlx::query(TICKETBOOKS).fetch_all(&mut *file).await.map_err(failed())? {
        if let Some((book, end)) = readable(ticketbook(&row))
            && !books::insert(file, &book, end).await?
        {
            tracing::warn!("the upstream client stored a ticketbook twice: using the higher count of spent tickets");
        }
    }
    for row in sqlx::query(PURCHASES).fetch_all(&mut *file).await.map_err(failed())? {
        if let Some(pending) = readable(unpack::<IssuanceTicketBook>(&row, "purchase")) {
            let id = purchases::insert(&mut *file, &Purchase::of(&pending)).await?;
            // That client has asked the signers, and has not kept its request.
            let paid = sqlx::query("UPDATE purchase SET deposit_id = ?, second = 1 WHERE id = ?");
            paid.bind(pending.deposit_id).bind(id).execute(&mut *file).await.map_err(failed())?;
        }
    }
    tracing::warn!("converted the upstream client's ticketbook store: that client can no longer use it");
    Ok(())
}

/// With where its tickets end. The count in its bytes is that of the day on which it was stored.
fn ticketbook(row: &SqliteRow) -> Result<(IssuedTicketBook, u64)> {
    let mut book: IssuedTicketBook = unpack(row, "ticketbook")?;
    book.spent_tickets = book.spent_tickets.max(unsigned(row, "used_tickets")?);
    Ok((book, unsigned(row, "total_tickets")?))
}

/// One bad row does not keep the others from being used.
fn readable<T>(read: Result<T>) -> Option<T> {
    read.inspect_err(|error| tracing::warn!(%error, "skipped an unreadable row of the upstream client's store")).ok()
}

async fn has(file: &mut SqliteConnection, table: &str, column: &str) -> Result<bool> {
    let question = sqlx::query_scalar("SELECT EXISTS (SELECT 1 FROM pragma_table_info(?) WHERE name = ?)");
    question.bind(table).bind(column).fetch_one(file).await.map_err(failed())
}

fn failed() -> impl FnOnce(sqlx::Error) -> TicketbookError {
    TicketbookError::database("convert the upstream client's database")
}
