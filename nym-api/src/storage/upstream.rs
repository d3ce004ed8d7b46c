//! Takes over from the database of upstream's nym-api, which the import only reads (`docs/protocol/signer-memory.md` §8).
//!
//! Ours is then a second file beside it. Importing again adds only what is new.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use nym_api_requests::memory::request_digest;
use nym_ecash::{CredentialSpendingData, EcashDay, SerialNumber};
use nym_files::{FileError, folder_of, write_private};
use nym_io::database::server_options;
use nym_server::{DatabaseCopy, database_stamp};
use nyxd_client::ecash::Ecash;
use nyxd_client::{ClientError, Ledger, QueryClient, machine_time};
use sqlx::{AssertSqlSafe, ConnectOptions, Connection, Row, SqliteConnection};

use super::deposits::{CLOSED, array, day, signed, ticket_type};
use super::tickets::{Encoded, store};
use super::{Result, Storage, StorageError, damaged, merge, migration};
use crate::config::Config;

/// Our database in a folder of upstream's.
const OWN_FILE: &str = "signer.sqlite";
/// Holds the [`database_stamp`] of what was last imported.
const STAMP_FILE: &str = "signer.imported";
/// The folder for the copy that is read.
const SCRATCH: &str = ".import";
/// Days for which upstream keeps spent tickets and expired ticketbooks, unless it is told otherwise.
const UPSTREAM_RETENTION: u32 = 8;
const UPSTREAM_BOOK_RETENTION: u32 = 2;
/// Seconds after which a node's latest block is too old to tell which deposits there are.
const STALLED: i64 = 600;
/// Rows that are in memory at a time.
const PAGE: u32 = 10_000;

#[derive(Debug, thiserror::Error)]
enum LookupError {
    #[error(transparent)]
    Chain(#[from] ClientError),
    #[error("the chain node's latest block is over ten minutes old: wait until it has caught up")]
    Behind,
}

/// Where the deposits are looked up that upstream may have forgotten.
pub(crate) struct Deposits<'a> {
    pub(crate) ecash: &'a Ecash<Arc<dyn Ledger>>,
    /// Knows when blocks were made.
    pub(crate) node: Option<&'a QueryClient>,
}

/// Where our database is, for the one that is configured. If that is upstream's, a signer imports it first.
pub(crate) async fn prepare(config: &Config, deposits: Deposits<'_>) -> Result<PathBuf> {
    let configured = &config.node_status_api.storage_paths.database_path;
    let own = locate(configured).await;
    if !is_due(config).await {
        return Ok(own);
    }
    let failed = |error: &dyn std::error::Error| StorageError::Open {
        path: configured.clone(),
        reason: format!("cannot import it: {error}"),
    };
    tracing::info!("copying and importing the database of upstream's nym-api; the port opens afterwards");
    let stamp = database_stamp(configured).map_err(|error| failed(&error))?;
    let copy = DatabaseCopy::new(configured, folder_of(configured).join(SCRATCH)).map_err(|error| failed(&error))?;
    let settings = &config.ecash_signer.debug;
    let kept = settings.issued_ticketbooks_retention_period_days.min(UPSTREAM_BOOK_RETENTION);
    let ends = deposits.ends(kept).await.map_err(|error| failed(&error))?;
    Storage::open(&own).await?.close().await;
    let retention = settings.verified_tickets_retention_period_days.min(UPSTREAM_RETENTION);
    let stamp_file = configured.with_file_name(STAMP_FILE);
    import(&copy.path(), &own, retention, ends, !stamp_file.exists()).await.map_err(|error| failed(&error))?;
    write_private(&stamp_file, stamp.as_bytes()).map_err(|error| failed(&error))?;
    Ok(own)
}

/// Whether this is a signer whose configured database is upstream's, and has changed since it was last imported.
pub(crate) async fn is_due(config: &Config) -> bool {
    let configured = &config.node_status_api.storage_paths.database_path;
    config.ecash_signer.enabled && !is_imported(configured) && migration::is_upstreams(configured).await
}

/// Whether our database has all that upstream's has now.
pub(super) fn is_imported(configured: &Path) -> bool {
    let known = std::fs::read_to_string(configured.with_file_name(STAMP_FILE)).ok();
    configured.with_file_name(OWN_FILE).exists() && known.is_some() && known == database_stamp(configured).ok()
}

/// Records that it has.
pub(super) fn note_import(configured: &Path) -> std::result::Result<(), FileError> {
    write_private(&configured.with_file_name(STAMP_FILE), database_stamp(configured)?.as_bytes())
}

/// Whether there has ever been an import.
pub(super) fn was_imported(configured: &Path) -> bool {
    configured.with_file_name(STAMP_FILE).exists()
}

/// Where our database is, without importing.
pub(crate) async fn locate(configured: &Path) -> PathBuf {
    let own = configured.with_file_name(OWN_FILE);
    // After an import, upstream's file may be deleted.
    let is_deleted = !configured.exists() && was_imported(configured);
    if is_deleted || migration::is_upstreams(configured).await { own } else { configured.to_owned() }
}

impl Deposits<'_> {
    /// How many deposits there were `days` ago, and now. Where the node lacks that state, its oldest one counts.
    async fn ends(&self, days: u32) -> std::result::Result<[u64; 2], LookupError> {
        let count = async |ecash: &Ecash<Arc<dyn Ledger>>| {
            ecash.latest_deposit().await.map(|last| last.map_or(0, |last| u64::from(last.id) + 1))
        };
        let (latest, now) = (self.ecash.ledger().latest_block().await?, count(self.ecash).await?);
        if self.node.is_some() && latest.time.cast_signed() < machine_time() - STALLED {
            return Err(LookupError::Behind);
        }
        let since = latest.time.saturating_sub(u64::from(days) * 86_400).cast_signed();
        let at = async |height| {
            self.node?.block_time(Some(height)).await.ok().filter(|time| time.unix_timestamp() >= since)?;
            count(&Ecash::new(self.ecash.ledger().pinned(height)?, self.ecash.address().clone())).await.ok()
        };
        let (mut low, mut high, mut then) = (1, latest.height, now);
        while low < high {
            let middle = low.midpoint(high);
            let mut found = at(middle).await;
            // A passing failure would close deposits that are paid for, so a node that answers has to refuse twice.
            if found.is_none() {
                count(self.ecash).await?;
                found = at(middle).await;
                count(self.ecash).await?;
            }
            match found {
                Some(found) => (high, then) = (middle, found),
                None => low = middle + 1,
            }
        }
        Ok([then, now])
    }
}

/// `retention` is the number of days for which upstream has kept spent tickets, and `ends` is from [`Deposits::ends`].
async fn import(copy: &Path, own: &Path, retention: u32, ends: [u64; 2], is_first: bool) -> Result<()> {
    let mut connection = server_options(own).connect().await?;
    sqlx::query("ATTACH ? AS upstream").bind(copy.to_string_lossy().as_ref()).execute(&mut connection).await?;
    let mut transaction = connection.begin().await?;
    // Upstream keeps counting the ticketbooks that it has deleted. Our earlier releases deleted the oldest counts, so those are no news.
    let has_counted: bool = sqlx::query_scalar(
        "SELECT EXISTS (SELECT 1 FROM upstream.issued_ticketbooks_count theirs
            LEFT JOIN main.issued_ticketbooks_count ours USING (issuance_date, expiration_date)
            WHERE theirs.count > COALESCE(ours.count, 0)
                AND theirs.issuance_date >= (SELECT COALESCE(MIN(issuance_date), '') FROM main.issued_ticketbooks_count))",
    )
    .fetch_one(&mut *transaction)
    .await?;
    let (ticketbooks, tickets) = (ticketbooks(&mut transaction).await?, tickets(&mut transaction).await?);
    sqlx::query(
        "INSERT INTO counted_redemption SELECT gateway_address, unixepoch(last_batch_verification)
            FROM upstream.ticket_providers WHERE unixepoch(last_batch_verification) IS NOT NULL
         ON CONFLICT DO UPDATE SET voted_at = MAX(voted_at, excluded.voted_at)",
    )
    .execute(&mut *transaction)
    .await?;
    let is_empty: bool =
        sqlx::query_scalar("SELECT NOT EXISTS (SELECT 1 FROM deposit_request)").fetch_one(&mut *transaction).await?;
    if merge::has_used_deposits(&mut transaction, "upstream").await? {
        let used = format!(
            "INSERT INTO deposit_request (deposit_id) SELECT deposit_id FROM upstream.used_deposit WHERE true
             ON CONFLICT DO UPDATE SET expiration_date = NULL WHERE expiration_date = {CLOSED}"
        );
        merge::execute(&mut transaction, &used).await?;
    }
    let has_issued = has_counted || ticketbooks > 0;
    // A file that was only touched says nothing new about deposits.
    let closed = if is_first || is_empty || has_issued { close_old_deposits(&mut transaction, ends).await? } else { 0 };
    sqlx::query(
        "UPDATE own_memory SET records = records + $1, is_older = $3 AND NOT EXISTS (SELECT 1 FROM generation_memory),
            kept_from = MAX(COALESCE(kept_from, ''), date('now', -$2 || ' days'))",
    )
    .bind(signed(ticketbooks))
    .bind(retention)
    .bind(is_first)
    .execute(&mut *transaction)
    .await?;
    transaction.commit().await?;
    tracing::info!(ticketbooks, tickets, closed_deposits = closed, "imported the database of upstream's nym-api");
    Ok(connection.close().await?)
}

/// Binds each deposit to the request that was signed for it, and returns how many were new.
async fn ticketbooks(connection: &mut SqliteConnection) -> Result<u64> {
    let bind = format!(
        "INSERT INTO deposit_request (deposit_id, request, expiration_date) VALUES (?, ?, ?)
         ON CONFLICT DO UPDATE SET request = excluded.request, expiration_date = excluded.expiration_date
            WHERE expiration_date = {CLOSED}"
    );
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
            let bound =
                sqlx::query(AssertSqlSafe(bind.as_str())).bind(after).bind(&request[..]).bind(day(row, 3)?.to_string());
            new += bound.execute(&mut *connection).await?.rows_affected();
        }
    }
    merge::ticketbooks(connection, "upstream").await?;
    Ok(new)
}

/// Counts the deposits as used that may have bought a ticketbook of which upstream has no record, and returns how many they are.
///
/// It forgets a ticketbook some days after it expires, which none of a later deposit has. A signer that has not run for so long
/// knows all deposits only if it has signed with the first keys.
async fn close_old_deposits(connection: &mut SqliteConnection, [then, now]: [u64; 2]) -> Result<u64> {
    let close = format!(
        "WITH RECURSIVE
            boundary AS (SELECT CASE
                WHEN (SELECT SUM(count) FROM upstream.issued_ticketbooks_count) > COUNT(*) THEN $1
                WHEN MIN(dkg_epoch_id) = 0 THEN 0
                ELSE $2 END AS first_free FROM upstream.issued_ticketbook),
            old (id) AS (SELECT first_free - 1 FROM boundary WHERE first_free > 0 UNION ALL SELECT id - 1 FROM old WHERE id > 0)
         INSERT OR IGNORE INTO deposit_request (deposit_id, expiration_date) SELECT id, {CLOSED} FROM old"
    );
    Ok(sqlx::query(AssertSqlSafe(close))
        .bind(signed(then))
        .bind(signed(now))
        .execute(connection)
        .await?
        .rows_affected())
}

/// Records each spent ticket for the provider that its payment names, and returns how many were new.
async fn tickets(connection: &mut SqliteConnection) -> Result<u64> {
    // Payments of one length have the same parts, and decoding each would take hours.
    let (mut has_proof, mut after, mut new) = (HashMap::new(), -1, 0);
    loop {
        let rows = sqlx::query(
            "SELECT id, serial_number, spending_date, ticket_data, COALESCE(unixepoch(verified_at), unixepoch()),
                (SELECT gateway_address FROM upstream.ticket_providers p WHERE p.id = gateway_id)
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
            let ticket = Encoded {
                serial,
                spent,
                bytes: payment.to_vec(),
                has_index_proof: has_proof[&payment.len()],
                verified_at: row.try_get(4)?,
                presenter: row.try_get(5)?,
            };
            store(connection, ticket).await?;
            (after, new) = (row.try_get::<i64, _>(0)?, new + 1);
        }
    }
}
