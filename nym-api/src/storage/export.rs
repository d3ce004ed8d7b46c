//! The way back to upstream's nym-api (`docs/protocol/signer-memory.md` §8).

use std::path::{Path, PathBuf};
use std::time::Duration;

use futures::future::BoxFuture;
use nym_io::database::server_options;
use sqlx::sqlite::{SqliteConnectOptions, SqliteLockingMode};
use sqlx::{ConnectOptions, Connection, SqliteConnection};

use super::deposits::CLOSED;
use super::merge::{self, execute};
use super::tickets::LASTING;
use super::{Result, Storage, StorageError, migration, upstream};
use crate::config::Config;
use crate::dkg::Store;

/// A ticket from outside the upstream mode has no presenter. Upstream needs one, and only its redemptions use it.
const PRESENTER: &str = "COALESCE(t.presenter, '')";
const TIME: &str = "'%Y-%m-%dT%H:%M:%SZ'";

/// Brings upstream's database up to date with ours.
#[derive(Debug)]
pub(crate) struct Export {
    target: PathBuf,
    dkg_folder: PathBuf,
}

impl Export {
    pub(crate) fn of(config: &Config) -> Self {
        Self { target: config.node_status_api.storage_paths.database_path.clone(), dkg_folder: config.dkg_folder() }
    }

    /// For a service that has closed its database. It does nothing in a folder that was never upstream's.
    pub(crate) fn at_stop(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if !upstream::was_imported(&self.target) || !migration::is_upstreams(&self.target).await {
                return;
            }
            tracing::info!("updating the database of upstream's nym-api");
            match self.write(&upstream::locate(&self.target).await).await {
                Ok((ticketbooks, tickets)) => tracing::info!(ticketbooks, tickets, "exported"),
                Err(error) => tracing::error!(%error, "run `nym-api upstream export` before upstream's program starts"),
            }
        })
    }

    /// For a signer that is stopped. Returns how many ticketbooks and tickets were new.
    pub(crate) async fn run(&self) -> Result<(u64, u64)> {
        if !migration::is_upstreams(&self.target).await {
            return Err(self.refused(
                "it is missing or not upstream's database; the way back needs the one that upstream's program left",
            ));
        }
        let own = upstream::locate(&self.target).await;
        if !own.exists() {
            tracing::warn!("this program has never run on {}: check --id or --folder", self.target.display());
            return Ok((0, 0));
        }
        if is_open_elsewhere(&own).await {
            return Err(
                self.refused("the signer is still running, and what it does next would be missing: stop it first")
            );
        }
        Storage::open(&own).await?.close().await;
        self.write(&own).await
    }

    async fn write(&self, own: &Path) -> Result<(u64, u64)> {
        let is_imported = upstream::is_imported(&self.target);
        // Upstream's program reads its trees only once, and would give out the exported indices again.
        if is_open_elsewhere(&self.target).await {
            return Err(self.refused("it is read-only, or another program has it open: stop that first"));
        }
        let mut connection = server_options(&self.target).connect().await?;
        sqlx::query("ATTACH ? AS own").bind(own.to_string_lossy().as_ref()).execute(&mut connection).await?;
        let mut transaction = connection.begin().await?;
        // A row that was never imported is the only record of its deposit or ticket.
        if is_imported {
            remove_erased(&mut transaction).await?;
        }
        let new = (ticketbooks(&mut transaction).await?, tickets(&mut transaction).await?);
        transaction.commit().await?;
        connection.close().await?;
        // The next start then needs no import, and so no chain.
        if is_imported {
            upstream::note_import(&self.target).map_err(|error| self.refused(&error.to_string()))?;
        }
        if Store::at(&self.dkg_folder).has_leftovers().unwrap_or(false) {
            tracing::warn!("upstream's program cannot continue this DKG: keep this one running until it has ended");
        }
        Ok(new)
    }

    fn refused(&self, reason: &str) -> StorageError {
        StorageError::Open { path: self.target.clone(), reason: reason.to_owned() }
    }
}

/// Upstream's cleaner does not run meanwhile, so its database would grow with every export.
async fn remove_erased(connection: &mut SqliteConnection) -> Result<()> {
    let remove =
        "DELETE FROM main.issued_ticketbook WHERE expiration_date < (SELECT erased_before FROM own.own_memory);
        DELETE FROM main.verified_tickets WHERE spending_date < (SELECT erased_before FROM own.own_memory)";
    execute(connection, remove).await.map(drop)
}

async fn ticketbooks(connection: &mut SqliteConnection) -> Result<u64> {
    let new = merge::ticketbooks(connection, "own").await?;
    // Upstream's program drops a leaf whose index repeats, and all leaves after a gap.
    let renumber = "UPDATE main.issued_ticketbook SET merkle_index = position
        FROM (SELECT deposit_id AS id,
                ROW_NUMBER() OVER (PARTITION BY expiration_date ORDER BY merkle_index, deposit_id) - 1 AS position
            FROM main.issued_ticketbook)
        WHERE deposit_id = id AND merkle_index != position";
    execute(connection, renumber).await?;
    if merge::has_used_deposits(connection, "main").await? {
        let used = format!(
            "INSERT OR IGNORE INTO main.used_deposit (deposit_id)
             SELECT deposit_id FROM own.deposit_request WHERE expiration_date IS NOT {CLOSED}"
        );
        execute(connection, &used).await?;
    }
    Ok(new)
}

async fn tickets(connection: &mut SqliteConnection) -> Result<u64> {
    let providers = format!(
        "INSERT OR IGNORE INTO main.ticket_providers (gateway_address) SELECT DISTINCT {PRESENTER} FROM own.verified_tickets t;
         UPDATE main.ticket_providers SET last_batch_verification = strftime({TIME}, c.voted_at, 'unixepoch')
            FROM own.counted_redemption c
            WHERE c.account = gateway_address AND c.voted_at > COALESCE(unixepoch(last_batch_verification), 0)"
    );
    execute(connection, &providers).await?;
    // Upstream's program reads only whole payments. It would have deleted the others by now.
    let tickets = format!(
        "INSERT OR IGNORE INTO main.verified_tickets (ticket_data, serial_number, spending_date, verified_at, gateway_id)
         SELECT t.ticket_data, t.serial_number, t.spending_date, strftime({TIME}, t.verified_at, 'unixepoch'), p.id
         FROM own.ticket t JOIN main.ticket_providers p ON p.gateway_address = {PRESENTER}
         WHERE length(t.ticket_data) > {LASTING} ORDER BY t.id"
    );
    execute(connection, &tickets).await
}

/// Every open connection to a database with a write-ahead log holds a shared lock.
async fn is_open_elsewhere(database: &Path) -> bool {
    let options = SqliteConnectOptions::new().filename(database).locking_mode(SqliteLockingMode::Exclusive);
    let Ok(mut connection) = options.busy_timeout(Duration::from_secs(1)).connect().await else { return true };
    let is_locked = sqlx::query("BEGIN EXCLUSIVE; COMMIT").execute(&mut connection).await.is_err();
    connection.close().await.is_err() || is_locked
}
