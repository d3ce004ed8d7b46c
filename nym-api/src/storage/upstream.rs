//! Takes over from the database of upstream's nym-api, which is only read (`docs/protocol/signer-memory.md` §8).
//!
//! Ours is then a second file beside it. Importing again adds only what is new.

use std::collections::HashMap;
use std::path::{Path, PathBuf};

use nym_api_requests::filter::fingerprint;
use nym_api_requests::memory::request_digest;
use nym_ecash::{CredentialSpendingData, EcashDay, SerialNumber};
use nym_keyfiles::{copy_database, database_stamp, folder_of, write_private};
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{ConnectOptions, Connection, Row, SqliteConnection};

use super::deposits::{array, day, signed, ticket_type};
use super::{Result, Storage, StorageError, damaged, migration};

/// Our database in a folder of upstream's.
const OWN_FILE: &str = "signer.sqlite";
/// Holds the [`database_stamp`] of what was last imported.
const STAMP_FILE: &str = "signer.imported";
/// Days for which upstream keeps spent tickets, unless it is told otherwise.
const UPSTREAM_RETENTION: u32 = 8;
/// Rows that are in memory at a time.
const PAGE: u32 = 10_000;

/// Where our database is, for the one that is configured. If that is upstream's, it is imported first. `retention` is the
/// configured number of days for which spent tickets are kept.
pub(crate) async fn prepare(configured: &Path, retention: u32) -> Result<PathBuf> {
    let own = locate(configured).await;
    if own == configured {
        return Ok(own);
    }
    let failed = |reason: String| StorageError::Open {
        path: configured.to_owned(),
        reason: format!("cannot import it: {reason}"),
    };
    let stamp = database_stamp(configured).map_err(|error| failed(error.to_string()))?;
    let stamp_file = configured.with_file_name(STAMP_FILE);
    if own.exists() && std::fs::read_to_string(&stamp_file).is_ok_and(|known| known == stamp) {
        return Ok(own);
    }
    let scratch = tempfile::Builder::new().prefix(".import").tempdir_in(folder_of(configured));
    let scratch = scratch.map_err(|error| failed(error.to_string()))?;
    let copy = copy_database(configured, scratch.path()).map_err(|error| failed(error.to_string()))?;
    Storage::open(&own).await?.close().await;
    import(&copy, &own, retention.min(UPSTREAM_RETENTION)).await.map_err(|error| failed(error.to_string()))?;
    write_private(&stamp_file, stamp.as_bytes()).map_err(|error| failed(error.to_string()))?;
    Ok(own)
}

/// The same without importing.
pub(crate) async fn locate(configured: &Path) -> PathBuf {
    let own = configured.with_file_name(OWN_FILE);
    // After an import, upstream's file may be deleted.
    let was_imported = !configured.exists() && configured.with_file_name(STAMP_FILE).exists();
    if was_imported || migration::is_upstreams(configured).await { own } else { configured.to_owned() }
}

async fn import(copy: &Path, own: &Path, retention: u32) -> Result<()> {
    let mut connection = SqliteConnectOptions::new().filename(own).connect().await?;
    sqlx::query("ATTACH ? AS upstream").bind(copy.to_string_lossy().as_ref()).execute(&mut connection).await?;
    let mut transaction = connection.begin().await?;
    let (ticketbooks, tickets) = (ticketbooks(&mut transaction).await?, tickets(&mut transaction).await?);
    let closed = close_old_deposits(&mut transaction).await?;
    // A signer that has removed all its ticketbooks knows of no deposit, and has to ask others like a new one.
    sqlx::query(
        "UPDATE own_memory SET records = records + $1,
            is_older = NOT EXISTS (SELECT 1 FROM generation_memory) AND (EXISTS (SELECT 1 FROM upstream.issued_ticketbook)
                OR NOT EXISTS (SELECT 1 FROM upstream.issued_ticketbooks_count)),
            kept_from = MAX(COALESCE(kept_from, ''), date('now', -$2 || ' days'))",
    )
    .bind(signed(ticketbooks + tickets))
    .bind(retention)
    .execute(&mut *transaction)
    .await?;
    transaction.commit().await?;
    tracing::info!(ticketbooks, tickets, closed_deposits = closed, "imported the database of upstream's nym-api");
    Ok(connection.close().await?)
}

/// Binds each deposit to the request that was signed for it, and returns how many were new.
async fn ticketbooks(connection: &mut SqliteConnection) -> Result<u64> {
    let (mut after, mut new) = (-1, 0);
    loop {
        let rows = sqlx::query(
            "SELECT deposit_id, substr(blinded_partial_credential, 1, 48), joined_private_commitments, expiration_date,
                ticketbook_type_repr
             FROM upstream.issued_ticketbook WHERE deposit_id > ? ORDER BY deposit_id LIMIT ?",
        );
        let rows = rows.bind(after).bind(PAGE).fetch_all(&mut *connection).await?;
        if rows.is_empty() {
            break;
        }
        for row in &rows {
            // A blinded signature begins with the base point of its request.
            let (hash, commitments) = (array(row, 1, "blinded signature")?, array(row, 2, "request")?);
            let request = request_digest(&hash, &commitments, day(row, 3)?, ticket_type(row, 4)?);
            after = row.try_get::<i64, _>(0)?;
            let bound = sqlx::query(
                "INSERT OR IGNORE INTO deposit_request (deposit_id, request, expiration_date) VALUES (?, ?, ?)",
            );
            let bound = bound.bind(after).bind(&request[..]).bind(day(row, 3)?.to_string());
            new += bound.execute(&mut *connection).await?.rows_affected();
        }
    }
    sqlx::query(
        "INSERT OR IGNORE INTO main.issued_ticketbook
            SELECT deposit_id, dkg_epoch_id, blinded_partial_credential, joined_private_commitments, expiration_date,
                ticketbook_type_repr, merkle_leaf, merkle_index FROM upstream.issued_ticketbook;
         INSERT OR IGNORE INTO main.issued_ticketbooks_count
            SELECT issuance_date, expiration_date, count FROM upstream.issued_ticketbooks_count",
    )
    .execute(connection)
    .await?;
    Ok(new)
}

/// Upstream forgets a ticketbook two days after it expires, and a signer that joined later never knew the earlier ones. In either
/// case every deposit counts as used that is older than those of the last three days. Returns how many had no record.
async fn close_old_deposits(connection: &mut SqliteConnection) -> Result<u64> {
    let closed = sqlx::query(
        "WITH RECURSIVE
            kept AS (SELECT MIN(deposit_id) AS first, MIN(expiration_date) AS earliest, MAX(expiration_date) AS latest,
                MAX(dkg_epoch_id) AS epoch FROM upstream.issued_ticketbook),
            boundary AS (SELECT COALESCE((SELECT MAX(deposit_id) FROM upstream.issued_ticketbook
                    WHERE expiration_date <= date(latest, '-3 days')), first - 1) AS last
                FROM kept
                WHERE epoch > 0 OR EXISTS (SELECT 1 FROM upstream.issued_ticketbooks_count WHERE expiration_date < earliest)),
            old (id) AS (SELECT last FROM boundary WHERE last >= 0 UNION ALL SELECT id - 1 FROM old WHERE id > 0)
         INSERT OR IGNORE INTO deposit_request (deposit_id) SELECT id FROM old",
    );
    Ok(closed.execute(connection).await?.rows_affected())
}

/// Records each spent ticket for the provider that its payment names, and returns how many were new.
async fn tickets(connection: &mut SqliteConnection) -> Result<u64> {
    // Payments of one length have the same parts, and decoding each would take hours.
    let (mut has_proof, mut after, mut new) = (HashMap::new(), -1, 0);
    loop {
        let rows = sqlx::query(
            "SELECT id, serial_number, spending_date, ticket_data, COALESCE(unixepoch(verified_at), unixepoch())
             FROM upstream.verified_tickets WHERE id > ?
                AND serial_number NOT IN (SELECT serial_number FROM main.verified_tickets) ORDER BY id LIMIT ?",
        );
        let rows = rows.bind(after).bind(PAGE).fetch_all(&mut *connection).await?;
        if rows.is_empty() {
            return Ok(new);
        }
        for row in &rows {
            let (serial, spent, payment): (SerialNumber, EcashDay, &[u8]) =
                (array(row, 1, "serial number")?, day(row, 2)?, row.try_get(3)?);
            if let std::collections::hash_map::Entry::Vacant(length) = has_proof.entry(payment.len()) {
                let data = CredentialSpendingData::from_bytes(payment)
                    .map_err(|error| damaged("ticket")(error.to_string()))?;
                length.insert(!data.payment.zk_proof.responses_r_k.is_empty());
            }
            // A payment ends with the provider's identity and 12 bytes for day and epoch.
            sqlx::query(
                "INSERT INTO provider (identity, last_spent) VALUES (substr($3, -44, 32), $2)
                 ON CONFLICT (identity) DO UPDATE SET last_spent = $2 WHERE last_spent < $2;
                 INSERT INTO main.verified_tickets
                    (serial_number, provider_id, spending_date, ticket_data, verified_at, coin_index_proof)
                 VALUES ($1, (SELECT id FROM provider WHERE identity = substr($3, -44, 32)), $2, $3, $4, $5);
                 INSERT INTO spent_shard (spending_day, position, fingerprint)
                 SELECT $6, COALESCE(MAX(position) + 1, 0), $7 FROM spent_shard WHERE spending_day = $6",
            )
            .bind(&serial[..])
            .bind(spent.to_string())
            .bind(payment)
            .bind(row.try_get::<i64, _>(4)?)
            .bind(has_proof[&payment.len()])
            .bind(spent.julian_day())
            .bind(signed(fingerprint(&serial)))
            .execute(&mut *connection)
            .await?;
            (after, new) = (row.try_get::<i64, _>(0)?, new + 1);
        }
    }
}
