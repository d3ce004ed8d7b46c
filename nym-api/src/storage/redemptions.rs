//! Batches of tickets that a vote was promised for. A ticket is claimed by one proposal at a time, for as long as that
//! proposal can still pay.

use std::collections::{BTreeMap, BTreeSet};

use nym_ecash::{EcashDay, SerialNumber};
use sqlx::{AssertSqlSafe, SqliteConnection};

use super::obstacles::{Obstacle, obstacle};
use super::payouts::IS_REVOKED;
use super::{PAGE, Result, Storage, Terms, deposits};

/// What a provider wants to be paid for.
#[derive(Clone, Debug)]
pub struct Batch {
    /// The provider's proposal.
    pub proposal_id: u64,
    /// The account that made the proposal.
    pub account: String,
    /// The tickets, each once.
    pub serials: Vec<SerialNumber>,
}

/// How far the promise of a vote has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Promise {
    /// The vote is to be cast.
    Given = 0,
    /// It is cast; the decision is awaited.
    Kept = 1,
    /// The proposal was executed: its tickets are paid.
    Paid = 2,
}

/// The serial numbers of a batch, which arrive as one string of bytes: ten thousand are no ten thousand questions.
pub(super) const SERIALS: &str = "WITH RECURSIVE place (n) AS (
        SELECT 0 UNION ALL SELECT n + 1 FROM place WHERE (n + 2) * 48 <= length(?1)
    ), asked (serial) AS (SELECT substr(?1, n * 48 + 1, 48) FROM place)";

impl Storage {
    /// What keeps a batch from being claimed, if anything does. Small batches count from `since` on.
    ///
    /// # Errors
    /// Of the database.
    pub async fn obstacle(&self, batch: &Batch, since: i64) -> Result<Option<Obstacle>> {
        self.obstacle_on(batch, &Terms::of(batch), since).await
    }

    pub(crate) async fn obstacle_on(&self, batch: &Batch, terms: &Terms, since: i64) -> Result<Option<Obstacle>> {
        self.pool
            .with_connection(|mut connection| async move { obstacle(&mut connection, batch, terms, since).await })
            .await
    }

    /// Claims the tickets of a batch and promises the vote, unless an [`Obstacle`] is found; all or nothing.
    ///
    /// # Errors
    /// Of the database.
    pub async fn claim(&self, batch: Batch, since: i64, now: i64) -> Result<Option<Obstacle>> {
        let terms = Terms::of(&batch);
        self.claim_on(batch, terms, since, now).await
    }

    pub(crate) async fn claim_on(&self, batch: Batch, terms: Terms, since: i64, now: i64) -> Result<Option<Obstacle>> {
        self.writer
            .write(move |connection| {
                Box::pin(async move {
                    let serials = batch.serials.concat();
                    // Looked at again: another request may have been faster.
                    if let Some(obstacle) = obstacle(connection, &batch, &terms, since).await? {
                        return Ok(Some(obstacle));
                    }
                    let proposal_id = deposits::signed(batch.proposal_id);
                    sqlx::query(AssertSqlSafe(format!(
                        "{SERIALS} UPDATE verified_tickets SET redemption = ?2 WHERE serial_number IN (SELECT serial FROM asked)"
                    )))
                    .bind(&serials)
                    .bind(proposal_id)
                    .execute(&mut *connection)
                    .await?;
                    sqlx::query(
                        "INSERT OR IGNORE INTO redemption (proposal_id, account, claimed_at, state, provider_id)
                         VALUES (?1, ?2, ?3, ?4, (SELECT provider_id FROM verified_tickets WHERE redemption = ?1))",
                    )
                    .bind(proposal_id)
                    .bind(&batch.account)
                    .bind(now)
                    .bind(Promise::Given as i64)
                    .execute(&mut *connection)
                    .await?;
                    sqlx::query(super::marks::COUNT_RECORD).execute(&mut *connection).await?;
                    Ok(None)
                })
            })
            .await
    }

    /// Whether a vote for an account's proposal was promised before.
    pub(crate) async fn is_promised(&self, proposal_id: u64, account: &str) -> Result<bool> {
        let known: Option<i64> = sqlx::query_scalar("SELECT 1 FROM redemption WHERE proposal_id = ? AND account = ?")
            .bind(deposits::signed(proposal_id))
            .bind(account)
            .fetch_optional(&self.pool)
            .await?;
        Ok(known.is_some())
    }

    /// A page of proposals whose promise has come so far, by their numbers, from the one after `after` on.
    ///
    /// # Errors
    /// Of the database.
    pub async fn promises(&self, promise: Promise, after: u64) -> Result<Vec<u64>> {
        let statement = format!(
            "SELECT proposal_id FROM redemption WHERE state = ? AND proposal_id > ? ORDER BY proposal_id LIMIT {PAGE}"
        );
        let rows = sqlx::query(AssertSqlSafe(statement))
            .bind(promise as i64)
            .bind(deposits::signed(after))
            .fetch_all(&self.pool)
            .await?;
        rows.iter().map(|row| deposits::unsigned(row, 0)).collect()
    }

    /// Notes how far a promise has come. It never goes back.
    ///
    /// # Errors
    /// Of the database.
    pub async fn note_promise(&self, proposal_id: u64, promise: Promise) -> Result<()> {
        let note = sqlx::query("UPDATE redemption SET state = MAX(state, ?) WHERE proposal_id = ?")
            .bind(promise as i64)
            .bind(deposits::signed(proposal_id));
        self.writer.execute(note).await.map(drop)
    }

    /// Gives tickets back whose proposal can never pay any more: for every other one that would be a second payment. False if
    /// it has paid already, whatever is said of it now.
    ///
    /// # Errors
    /// Of the database.
    pub async fn release(&self, proposal_id: u64) -> Result<bool> {
        self.writer
            .write(move |connection| {
                Box::pin(async move {
                    let proposal_id = deposits::signed(proposal_id);
                    let has_paid: bool = sqlx::query_scalar(
                        "SELECT EXISTS (SELECT 1 FROM redemption WHERE proposal_id = ? AND state = ?)",
                    )
                    .bind(proposal_id)
                    .bind(Promise::Paid as i64)
                    .fetch_one(&mut *connection)
                    .await?;
                    if has_paid {
                        return Ok(false);
                    }
                    for statement in [
                        "UPDATE verified_tickets SET redemption = NULL WHERE redemption = ?",
                        "DELETE FROM redemption WHERE proposal_id = ?",
                    ] {
                        sqlx::query(statement).bind(proposal_id).execute(&mut *connection).await?;
                    }
                    Ok(true)
                })
            })
            .await
    }

    /// Notes that others may have voted in this signer's place for tickets that were spent up to a day.
    ///
    /// # Errors
    /// Of the database.
    pub async fn vote_after(&self, day: EcashDay) -> Result<()> {
        self.writer.write(move |connection| Box::pin(async move { vote_after(connection, day).await })).await
    }

    /// Forgets a day that cannot have been meant: this machine's clock was ahead when it was noted.
    pub(crate) async fn vote_after_at_most(&self, latest: EcashDay) -> Result<()> {
        let limit = sqlx::query("UPDATE own_memory SET votes_after = ?1 WHERE votes_after > ?1");
        self.writer.execute(limit.bind(latest.to_string())).await.map(drop)
    }

    /// Key generations that were ended before their time.
    pub(crate) async fn ended_generations(&self) -> Result<BTreeSet<u64>> {
        let rows = sqlx::query("SELECT epoch FROM ended_generation").fetch_all(&self.pool).await?;
        rows.iter().map(|row| Ok(u64::from_be_bytes(deposits::array(row, 0, "epoch")?))).collect()
    }

    /// Notes which key generations were ended before their time. For their tickets no vote is promised, and none is cast that
    /// was. Tickets that were recorded by the Unix time given with each generation are exempt. The first time noted stays.
    pub(crate) async fn revoke(&self, ended: BTreeMap<u64, u64>) -> Result<()> {
        let restored: Vec<u64> =
            self.ended_generations().await?.into_iter().filter(|id| !ended.contains_key(id)).collect();
        self.writer
            .write(move |connection| {
                Box::pin(async move {
                    for epoch_id in restored {
                        let restore = sqlx::query("DELETE FROM ended_generation WHERE epoch = ?");
                        restore.bind(epoch_id.to_be_bytes().to_vec()).execute(&mut *connection).await?;
                    }
                    for (epoch_id, payable_until) in ended {
                        sqlx::query("INSERT OR IGNORE INTO ended_generation (epoch, payable_until) VALUES (?, ?)")
                            .bind(epoch_id.to_be_bytes().to_vec())
                            .bind(deposits::signed(payable_until))
                            .execute(&mut *connection)
                            .await?;
                    }
                    // The other tickets of such a batch are free again when its proposal is rejected.
                    sqlx::query(AssertSqlSafe(format!(
                        "DELETE FROM redemption WHERE state = ? AND EXISTS (SELECT 1 FROM verified_tickets t
                         WHERE t.redemption = redemption.proposal_id AND {IS_REVOKED})"
                    )))
                    .bind(Promise::Given as i64)
                    .execute(connection)
                    .await?;
                    Ok(())
                })
            })
            .await
    }
}

/// Has this signer ask the others before it votes for tickets that were spent up to a day.
pub(super) async fn vote_after(connection: &mut SqliteConnection, day: EcashDay) -> Result<()> {
    sqlx::query("UPDATE own_memory SET votes_after = ?1 WHERE votes_after IS NULL OR votes_after < ?1")
        .bind(day.to_string())
        .execute(connection)
        .await?;
    Ok(())
}
