//! What this signer remembers of deposits, from which one on, and what it took over from others
//! (`docs/protocol/signer-memory.md`).

use std::collections::{BTreeMap, HashMap};

use futures::TryStreamExt as _;
use nym_api_requests::memory::{DEPOSITS_PER_PAGE, DepositMemory};
use nym_ecash::EcashDay;
use sqlx::sqlite::SqliteRow;
use sqlx::{AssertSqlSafe, Row, SqliteConnection};

use super::deposits::{array, signed, unsigned};
use super::redemptions::vote_after;
use super::{Result, Storage, damaged};

/// Generations whose memory is kept: others may still have to ask for it.
const REMEMBERED: i64 = 16;
/// Deposits written in one transaction: tickets and ticketbooks wait for it.
const WRITTEN_AT_ONCE: usize = 512;

/// What this signer remembers as one of a key generation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GenerationMemory {
    /// The generation.
    pub epoch_id: u64,
    /// The first deposit that this signer's own memory covers.
    pub first_deposit: u32,
    /// When it was noticed that memory was lost since, unix seconds.
    pub lost_at: Option<i64>,
}

/// What is known of a deposit that this signer's own memory does not cover.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recollection {
    /// Nothing was taken over yet.
    Missing,
    /// Too few signers could tell.
    Undecided,
    /// As if it had been this signer's own.
    Complete,
}

/// What other signers' lists say of a page.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Inheritance {
    /// Deposits that are used: by this request, or by one that nobody can present any more.
    pub used: BTreeMap<u32, Option<[u8; 32]>>,
    /// Deposits of which too few could tell.
    pub undecided: Vec<u32>,
}

impl Storage {
    /// What is remembered of each key generation that this signer signed for, oldest first.
    ///
    /// # Errors
    /// Of the database.
    pub async fn memories(&self) -> Result<Vec<GenerationMemory>> {
        let rows = sqlx::query("SELECT epoch_id, first_deposit, lost_at FROM generation_memory ORDER BY epoch_id")
            .fetch_all(&self.pool)
            .await?;
        rows.iter().map(memory).collect()
    }

    /// Notes that this signer signs for a generation from now on, and votes for tickets that were spent after a day. What was
    /// noted before stays. A database that an earlier release kept covers everything.
    pub(crate) async fn begin_memory(
        &self,
        epoch_id: u64,
        first_deposit: u32,
        votes_after: Option<EcashDay>,
    ) -> Result<GenerationMemory> {
        self.writer
            .write(move |connection| {
                Box::pin(async move {
                    let is_older: bool =
                        sqlx::query_scalar("SELECT is_older FROM own_memory").fetch_one(&mut *connection).await?;
                    let noted = sqlx::query(
                        "INSERT OR IGNORE INTO generation_memory (epoch_id, first_deposit)
                         SELECT ?, CASE WHEN is_older THEN 0 ELSE ? END FROM own_memory",
                    )
                    .bind(signed(epoch_id))
                    .bind(first_deposit)
                    .execute(&mut *connection)
                    .await?;
                    if let Some(day) = votes_after.filter(|_| !is_older && noted.rows_affected() == 1) {
                        vote_after(connection, day).await?;
                    }
                    sqlx::query("UPDATE own_memory SET is_older = 0 WHERE is_older").execute(&mut *connection).await?;
                    // The time of a loss matters for longer than so many generations may take.
                    for rows in [
                        "inherited_page WHERE",
                        "undecided_deposit WHERE",
                        "generation_memory WHERE lost_at IS NULL AND",
                    ] {
                        sqlx::query(AssertSqlSafe(format!(
                            "DELETE FROM {rows} epoch_id <=
                                (SELECT epoch_id FROM generation_memory ORDER BY epoch_id DESC LIMIT 1 OFFSET ?)"
                        )))
                        .bind(REMEMBERED)
                        .execute(&mut *connection)
                        .await?;
                    }
                    let row = sqlx::query(
                        "SELECT epoch_id, first_deposit, lost_at FROM generation_memory WHERE epoch_id = ?",
                    )
                    .bind(signed(epoch_id))
                    .fetch_one(connection)
                    .await?;
                    memory(&row)
                })
            })
            .await
    }

    /// Notes that this signer has lost what it recorded, at least up to `records`: nothing that it took over counts any
    /// more, its own memory covers deposits from `first_deposit` on, and it votes for tickets that were spent after a day. The
    /// database is kept under `identity` from now on.
    pub(crate) async fn lose_memory(
        &self,
        memory: GenerationMemory,
        records: u64,
        votes_after: EcashDay,
        identity: [u8; 32],
    ) -> Result<()> {
        self.writer
            .write(move |connection| {
                Box::pin(async move {
                    for table in ["inherited_page", "undecided_deposit", "generation_memory"] {
                        sqlx::query(AssertSqlSafe(format!("DELETE FROM {table}"))).execute(&mut *connection).await?;
                    }
                    sqlx::query("INSERT INTO generation_memory (epoch_id, first_deposit, lost_at) VALUES (?, ?, ?)")
                        .bind(signed(memory.epoch_id))
                        .bind(memory.first_deposit)
                        .bind(memory.lost_at)
                        .execute(&mut *connection)
                        .await?;
                    let raise = "UPDATE own_memory
                        SET records = MAX(records, ? - (SELECT entries FROM shard_entries)) + 1, is_older = 0, identity = ?";
                    sqlx::query(raise)
                        .bind(signed(records))
                        .bind(&identity[..])
                        .execute(&mut *connection)
                        .await?;
                    vote_after(connection, votes_after).await
                })
            })
            .await
    }

    /// Whether it is known what a deposit before this signer's own memory was used for.
    pub(crate) async fn recollection(&self, epoch_id: u64, deposit_id: u32) -> Result<Recollection> {
        let (is_inherited, is_undecided): (bool, bool) = sqlx::query_as(
            "SELECT EXISTS (SELECT 1 FROM inherited_page WHERE epoch_id = ?1 AND page = ?2),
                    EXISTS (SELECT 1 FROM undecided_deposit WHERE epoch_id = ?1 AND deposit_id = ?3)",
        )
        .bind(signed(epoch_id))
        .bind(deposit_id / DEPOSITS_PER_PAGE)
        .bind(deposit_id)
        .fetch_one(&self.pool)
        .await?;
        Ok(match (is_inherited, is_undecided) {
            (false, _) => Recollection::Missing,
            (true, true) => Recollection::Undecided,
            (true, false) => Recollection::Complete,
        })
    }

    /// Pages that were taken over completely.
    pub(crate) async fn complete_pages(&self, epoch_id: u64) -> Result<Vec<u32>> {
        Ok(sqlx::query_scalar(
            "SELECT page FROM inherited_page p WHERE epoch_id = ?1 AND NOT EXISTS
                (SELECT 1 FROM undecided_deposit u WHERE u.epoch_id = ?1
                 AND u.deposit_id >= p.page * ?2 AND u.deposit_id < (p.page + 1) * ?2)",
        )
        .bind(signed(epoch_id))
        .bind(DEPOSITS_PER_PAGE)
        .fetch_all(&self.pool)
        .await?)
    }

    /// Takes over a page. What was signed under this very generation stays as it is, and so does what an earlier call has decided
    /// for this generation or a later one.
    ///
    /// # Errors
    /// Of the database; what was written until then is written again with the next attempt.
    pub(crate) async fn inherit(
        &self,
        epoch_id: u64,
        page: u32,
        expiration: EcashDay,
        mut list: Inheritance,
    ) -> Result<()> {
        if self.recollection(epoch_id, page.saturating_mul(DEPOSITS_PER_PAGE)).await? != Recollection::Missing {
            let open = self.undecided(epoch_id, page).await?;
            list.used.retain(|deposit, _| open.binary_search(deposit).is_ok());
            list.undecided.retain(|deposit| open.binary_search(deposit).is_ok());
        }
        let known = self.requests(page).await?;
        let news: Vec<_> = list.used.into_iter().filter(|(deposit, used)| known.get(deposit) != Some(used)).collect();
        for part in news.chunks(WRITTEN_AT_ONCE) {
            let part = part.to_vec();
            self.writer
                .write(move |connection| {
                    Box::pin(async move { take_over(connection, epoch_id, expiration, part).await })
                })
                .await?;
        }
        let undecided = list.undecided;
        self.writer
            .write(move |connection| {
                Box::pin(async move {
                    sqlx::query("DELETE FROM undecided_deposit WHERE epoch_id = ? AND deposit_id / ? = ?")
                        .bind(signed(epoch_id))
                        .bind(DEPOSITS_PER_PAGE)
                        .bind(page)
                        .execute(&mut *connection)
                        .await?;
                    for deposit in undecided {
                        sqlx::query("INSERT INTO undecided_deposit (epoch_id, deposit_id) VALUES (?, ?)")
                            .bind(signed(epoch_id))
                            .bind(deposit)
                            .execute(&mut *connection)
                            .await?;
                    }
                    sqlx::query("INSERT OR IGNORE INTO inherited_page (epoch_id, page) VALUES (?, ?)")
                        .bind(signed(epoch_id))
                        .bind(page)
                        .execute(connection)
                        .await?;
                    Ok(())
                })
            })
            .await
    }

    /// What this signer tells others of a page, as a signer of a generation. Deposits that its records do not cover are unknown.
    pub(crate) async fn deposit_list(&self, epoch_id: u64, page: u32) -> Result<Vec<DepositMemory>> {
        let (first, first_known) =
            (page.saturating_mul(DEPOSITS_PER_PAGE), self.first_known_deposit(epoch_id, page).await?);
        // Before the requests: a deposit's request is stored before it stops being undecided.
        let undecided = self.undecided(epoch_id, page).await?;
        let requests = self.requests(page).await?;
        let mut deposits = vec![DepositMemory::Unused; DEPOSITS_PER_PAGE as usize];
        deposits
            .iter_mut()
            .take(first_known.saturating_sub(first) as usize)
            .for_each(|entry| *entry = DepositMemory::Unknown);
        for deposit in requests.keys().chain(&undecided).copied() {
            let is_covered = deposit >= first_known && undecided.binary_search(&deposit).is_err();
            if let Some(entry) = deposits.get_mut((deposit - first) as usize) {
                *entry = list_entry(is_covered, requests.get(&deposit).copied());
            }
        }
        Ok(deposits)
    }

    /// The undecided deposits of a page, in order.
    async fn undecided(&self, epoch_id: u64, page: u32) -> Result<Vec<u32>> {
        let (first, statement) = (
            i64::from(page) * i64::from(DEPOSITS_PER_PAGE),
            "SELECT deposit_id FROM undecided_deposit WHERE epoch_id = ? AND deposit_id >= ? AND deposit_id < ? ORDER BY deposit_id",
        );
        let query =
            sqlx::query_scalar(statement).bind(signed(epoch_id)).bind(first).bind(first + i64::from(DEPOSITS_PER_PAGE));
        Ok(query.fetch_all(&self.pool).await?)
    }

    /// From which deposit on the records of a generation cover a page.
    async fn first_known_deposit(&self, epoch_id: u64, page: u32) -> Result<u32> {
        let memory = self.memories().await?.into_iter().find(|memory| memory.epoch_id == epoch_id);
        let Some(memory) = memory else { return Ok(u32::MAX) };
        let recollection = self.recollection(epoch_id, page.saturating_mul(DEPOSITS_PER_PAGE)).await?;
        Ok(if recollection == Recollection::Missing { memory.first_deposit } else { 0 })
    }

    /// Moves the time of a loss back to `latest`, if the clock was ahead when it was noted.
    pub(crate) async fn lost_at_latest(&self, latest: i64) -> Result<()> {
        let limit = sqlx::query("UPDATE generation_memory SET lost_at = ?1 WHERE lost_at > ?1");
        self.writer.execute(limit.bind(latest)).await.map(drop)
    }

    /// Returns when everything that was to be written before is on disk or given up.
    ///
    /// # Errors
    /// Of the database.
    pub async fn settle(&self) -> Result<()> {
        self.writer.write(|_| Box::pin(async { Ok(()) })).await
    }

    /// Used deposits of a page, with their requests as long as those can be presented.
    async fn requests(&self, page: u32) -> Result<HashMap<u32, Option<[u8; 32]>>> {
        let first = i64::from(page) * i64::from(DEPOSITS_PER_PAGE);
        let rows =
            sqlx::query("SELECT deposit_id, request FROM deposit_request WHERE deposit_id >= ? AND deposit_id < ?")
                .bind(first)
                .bind(first + i64::from(DEPOSITS_PER_PAGE))
                .fetch(&self.pool);
        // A whole page of rows would take megabytes.
        rows.err_into().and_then(|row| async move { Ok((row.try_get(0)?, request(&row, 1)?)) }).try_collect().await
    }
}

/// What a signer says of a deposit. `record` is its request, which is `None` once that has expired.
pub(crate) fn list_entry(is_covered: bool, record: Option<Option<[u8; 32]>>) -> DepositMemory {
    match record {
        _ if !is_covered => DepositMemory::Unknown,
        None => DepositMemory::Unused,
        Some(request) => request.map_or(DepositMemory::Used, DepositMemory::Request),
    }
}

async fn take_over(
    connection: &mut SqliteConnection,
    epoch_id: u64,
    expiration: EcashDay,
    used: Vec<(u32, Option<[u8; 32]>)>,
) -> Result<()> {
    for (deposit, request) in used {
        let expiration = request.map(|_| expiration.to_string());
        sqlx::query("INSERT OR IGNORE INTO deposit_request (deposit_id, request, expiration_date) VALUES (?, ?, ?)")
            .bind(deposit)
            .bind(request.map(|request| request.to_vec()))
            .bind(&expiration)
            .execute(&mut *connection)
            .await?;
        sqlx::query(
            "UPDATE deposit_request SET request = ?2, expiration_date = ?3 WHERE deposit_id = ?1 AND request IS NOT ?2
             AND NOT EXISTS (SELECT 1 FROM issued_ticketbook WHERE deposit_id = ?1 AND dkg_epoch_id >= ?4)
             AND NOT EXISTS (SELECT 1 FROM inherited_page later WHERE later.epoch_id > ?4 AND later.page = ?5 AND NOT EXISTS
                 (SELECT 1 FROM undecided_deposit WHERE epoch_id = later.epoch_id AND deposit_id = ?1))",
        )
        .bind(deposit)
        .bind(request.map(|request| request.to_vec()))
        .bind(&expiration)
        .bind(signed(epoch_id))
        .bind(deposit / DEPOSITS_PER_PAGE)
        .execute(&mut *connection)
        .await?;
    }
    Ok(())
}

/// The hash of a request, unless its date has passed.
pub(super) fn request(row: &SqliteRow, column: usize) -> Result<Option<[u8; 32]>> {
    match row.try_get::<Option<&[u8]>, _>(column)? {
        Some(_) => Ok(Some(array(row, column, "hash of a request")?)),
        None => Ok(None),
    }
}

fn memory(row: &SqliteRow) -> Result<GenerationMemory> {
    let first: i64 = row.try_get(1)?;
    Ok(GenerationMemory {
        epoch_id: unsigned(row, 0)?,
        first_deposit: u32::try_from(first).map_err(|error| damaged("number of a deposit")(error.to_string()))?,
        lost_at: row.try_get(2)?,
    })
}
