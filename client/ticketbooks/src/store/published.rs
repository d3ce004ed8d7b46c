//! A file of the published client, which has the same name as ours and other tables.

use sqlx::SqliteConnection;

use crate::{Result, TicketbookError};

/// Its tables that have the names of ours.
const NAMESAKES: [&str; 3] = ["emergency_credential", "expiration_date_signatures", "master_verification_key"];
/// Ticketbooks that can still be spent, and purchases that can still be finished.
const VALUABLE: &str = "SELECT
    (SELECT count(*) FROM ecash_ticketbook WHERE used_tickets < total_tickets AND expiration_date >= date('now')) +
    (SELECT count(*) FROM pending_issuance WHERE expiration_date >= date('now'))";

/// Makes room for our tables if this is such a file, unless that would hide money from both programs.
pub(super) async fn set_aside(file: &mut SqliteConnection) -> Result<()> {
    let failed = || TicketbookError::database("take over the file of a published client");
    let tables = sqlx::query_scalar("SELECT name FROM sqlite_master WHERE type = 'table'");
    let tables: Vec<String> = tables.fetch_all(&mut *file).await.map_err(failed())?;
    if !tables.iter().any(|name| name == "ecash_ticketbook") {
        return Ok(());
    }
    let ticketbooks = sqlx::query_scalar(VALUABLE).fetch_one(&mut *file).await.map_err(failed())?;
    if ticketbooks > 0 {
        return Err(TicketbookError::PublishedStore { ticketbooks });
    }
    tracing::warn!("the store was the published client's, without tickets; that client cannot use it any more");
    for name in tables.iter().filter(|name| NAMESAKES.contains(&name.as_str())) {
        let renaming = format!("ALTER TABLE {name} RENAME TO published_{name}");
        sqlx::query(&renaming).execute(&mut *file).await.map_err(failed())?;
    }
    Ok(())
}
