//! The way back to upstream's nym-api (`docs/protocol/signer-memory.md` §8).

use std::path::Path;
use std::time::Duration;

use sqlx::sqlite::{SqliteConnectOptions, SqliteLockingMode};
use sqlx::{ConnectOptions, Connection};

use super::{Result, Storage, StorageError, migration, upstream};
use crate::config::Config;

/// A ticket from outside the upstream mode has no presenter. Upstream needs one, and only its redemptions use it.
const PRESENTER: &str = "COALESCE(t.presenter, '')";
const TIME: &str = "'%Y-%m-%dT%H:%M:%SZ'";

/// Adds to upstream's database in one transaction, and returns how many ticketbooks and tickets were new.
pub(crate) async fn to_upstream(config: &Config) -> Result<(u64, u64)> {
    let target = &config.node_status_api.storage_paths.database_path;
    let (own, refused) = (upstream::locate(target).await, |reason: &str| StorageError::Open {
        path: target.clone(),
        reason: reason.to_owned(),
    });
    if !migration::is_upstreams(target).await {
        return Err(refused(
            "it is missing or not upstream's database; the way back needs the one that upstream's program left",
        ));
    }
    if !own.exists() {
        return Ok((0, 0));
    }
    if is_open_elsewhere(&own).await {
        return Err(refused("the signer is still running, and what it does next would be missing: stop it first"));
    }
    Storage::open(&own).await?.close().await;
    let mut connection = SqliteConnectOptions::new().filename(target).connect().await?;
    sqlx::query("ATTACH ? AS own").bind(own.to_string_lossy().as_ref()).execute(&mut connection).await?;
    let mut transaction = connection.begin().await?;
    let mut run = async |statement: &str| {
        sqlx::query(statement).execute(&mut *transaction).await.map(|done| done.rows_affected())
    };
    let columns = "deposit_id, dkg_epoch_id, blinded_partial_credential, joined_private_commitments, expiration_date,
        ticketbook_type_repr, merkle_leaf, merkle_index";
    let ticketbooks = run(&format!(
        "INSERT OR IGNORE INTO main.issued_ticketbook ({columns}) SELECT {columns} FROM own.issued_ticketbook"
    ))
    .await?;
    run(&format!(
        "INSERT INTO main.issued_ticketbooks_count (issuance_date, expiration_date, count)
            SELECT issuance_date, expiration_date, count FROM own.issued_ticketbooks_count WHERE true
            ON CONFLICT (issuance_date, expiration_date) DO UPDATE SET count = MAX(count, excluded.count);
         INSERT OR IGNORE INTO main.ticket_providers (gateway_address) SELECT DISTINCT {PRESENTER} FROM own.verified_tickets t;
         UPDATE main.ticket_providers SET last_batch_verification = strftime({TIME}, c.voted_at, 'unixepoch')
            FROM own.counted_redemption c
            WHERE c.account = gateway_address AND c.voted_at > COALESCE(unixepoch(last_batch_verification), 0)"
    ))
    .await?;
    let tickets = run(&format!(
        "INSERT OR IGNORE INTO main.verified_tickets (ticket_data, serial_number, spending_date, verified_at, gateway_id)
         SELECT t.ticket_data, t.serial_number, t.spending_date, strftime({TIME}, t.verified_at, 'unixepoch'), p.id
         FROM own.verified_tickets t JOIN main.ticket_providers p ON p.gateway_address = {PRESENTER} ORDER BY t.id"
    ))
    .await?;
    transaction.commit().await?;
    connection.close().await?;
    Ok((ticketbooks, tickets))
}

/// Every open connection to a database with a write-ahead log holds a shared lock.
async fn is_open_elsewhere(database: &Path) -> bool {
    let options = SqliteConnectOptions::new().filename(database).locking_mode(SqliteLockingMode::Exclusive);
    let Ok(mut connection) = options.busy_timeout(Duration::from_secs(1)).connect().await else { return true };
    let is_locked = sqlx::query("BEGIN EXCLUSIVE; COMMIT").execute(&mut connection).await.is_err();
    connection.close().await.is_err() || is_locked
}
