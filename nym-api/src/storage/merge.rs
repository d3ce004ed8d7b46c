//! Merges the ticketbooks of an attached database into `main`. The import and the export both do so, because after a crash each
//! database can hold ticketbooks that the other lacks, at the same Merkle indices.

use sqlx::{AssertSqlSafe, SqliteConnection};

use super::Result;

/// The columns that both schemas have, except `merkle_index`.
const COLUMNS: &str =
    "deposit_id, dkg_epoch_id, blinded_partial_credential, joined_private_commitments, expiration_date,
    ticketbook_type_repr, merkle_leaf";

/// Appends the ticketbooks that `main` lacks to the trees of their dates, counts them, and returns how many they are.
pub(super) async fn ticketbooks(connection: &mut SqliteConnection, source: &str) -> Result<u64> {
    let append = format!(
        "WITH tree (day, size) AS MATERIALIZED
            (SELECT expiration_date, MAX(merkle_index) + 1 FROM main.issued_ticketbook GROUP BY expiration_date)
         INSERT OR IGNORE INTO main.issued_ticketbook ({COLUMNS}, merkle_index)
         SELECT {COLUMNS},
            COALESCE(size, 0) + ROW_NUMBER() OVER (PARTITION BY expiration_date ORDER BY merkle_index, deposit_id) - 1
         FROM {source}.issued_ticketbook LEFT JOIN tree ON day = expiration_date
         WHERE merkle_index IS NOT NULL AND deposit_id NOT IN (SELECT deposit_id FROM main.issued_ticketbook)"
    );
    let new = execute(connection, &append).await?;
    // Counts also cover deleted ticketbooks. The higher of two is too low only if both programs have issued on that day, and a
    // ticketbook does not record that day, so the difference goes to the last day with issuance for its date.
    let count = format!(
        "INSERT INTO main.issued_ticketbooks_count (issuance_date, expiration_date, count)
            SELECT issuance_date, expiration_date, count FROM {source}.issued_ticketbooks_count WHERE true
         ON CONFLICT (issuance_date, expiration_date) DO UPDATE SET count = excluded.count WHERE count < excluded.count;
         WITH held (day, leaves) AS MATERIALIZED
                (SELECT expiration_date, COUNT(merkle_index) FROM main.issued_ticketbook GROUP BY expiration_date),
            counted (day, total, latest) AS MATERIALIZED
                (SELECT expiration_date, SUM(count), MAX(issuance_date) FROM main.issued_ticketbooks_count GROUP BY expiration_date)
         UPDATE main.issued_ticketbooks_count SET count = count + leaves - total FROM held, counted
         WHERE held.day = expiration_date AND counted.day = expiration_date AND issuance_date = latest AND leaves > total"
    );
    execute(connection, &count).await?;
    Ok(new)
}

/// Whether upstream's database has the table in which its later releases keep used deposits for ever.
pub(super) async fn has_used_deposits(connection: &mut SqliteConnection, schema: &str) -> Result<bool> {
    let query = format!("SELECT EXISTS (SELECT 1 FROM {schema}.sqlite_master WHERE name = 'used_deposit')");
    Ok(sqlx::query_scalar(AssertSqlSafe(query)).fetch_one(connection).await?)
}

/// Returns how many rows have changed.
pub(super) async fn execute(connection: &mut SqliteConnection, statements: &str) -> Result<u64> {
    Ok(sqlx::query(AssertSqlSafe(statements)).execute(connection).await?.rows_affected())
}
