//! What waits for its time: held purchases, ticketbooks before their first use, and transfers to proxies.
//!
//! Each wait is stored as `due`, in Unix milliseconds, and as its `length`, which bounds it if the clock is set back.

use std::time::{Duration, UNIX_EPOCH};

use nym_ecash::{IssuedTicketBook, TicketType};
use nym_io::clock;
use sqlx::SqliteConnection;
use sqlx::sqlite::SqliteRow;

use super::books::fingerprint;
use super::{Purchase, Stage, Store, integer, purchases, unsigned, value};
use crate::{Result, TicketbookError};

/// A purchase whose transaction signers broadcast.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    pub(crate) purchase: Purchase,
    /// The deposit is not collected until it is needed.
    pub(crate) is_kept: bool,
    /// The account and the sequence of its last transaction.
    pub(crate) signed: Option<(String, u64)>,
    /// The highest timeout height of its transactions.
    pub(crate) last_block: u64,
    /// The deposit comes after this one.
    pub(crate) latest_before: Option<u32>,
    /// How often it was signed.
    pub(crate) rounds: u32,
    /// Until the collection. `None` while it has to be paid for or topped up.
    pub(crate) left: Option<Duration>,
    /// Whether its times are from the long window.
    pub(crate) is_long: bool,
    /// From the collection to the first use.
    pub(crate) pause: Duration,
    /// As in [`Stage::Paid`].
    pub(crate) was_asked: bool,
    /// The deposit's number in the pending ticketbook that it comes from.
    pub(crate) placeholder: Option<u32>,
}

impl Plan {
    pub(crate) fn new(purchase: Purchase, latest_before: Option<u32>) -> Self {
        Self {
            purchase: Purchase { stage: Stage::Prepared, ..purchase },
            is_kept: false,
            signed: None,
            last_block: 0,
            latest_before,
            rounds: 0,
            left: None,
            is_long: false,
            pause: Duration::ZERO,
            was_asked: false,
            placeholder: None,
        }
    }

    pub(crate) fn deposit_id(&self) -> Option<u32> {
        match self.purchase.stage {
            Stage::Paid { deposit_id, .. } => Some(deposit_id),
            _ => None,
        }
    }

    /// Whether the chain may have a deposit whose number is not known.
    pub(crate) fn is_sought(&self) -> bool {
        matches!(self.purchase.stage, Stage::Broadcast(_))
    }

    pub(crate) fn ready_in(&self) -> Option<Duration> {
        self.left.filter(|_| !self.is_kept).map(|left| left + self.pause)
    }
}

/// An account's last transfer to a proxy.
#[derive(Clone, Debug, Default)]
pub(crate) struct Transfer {
    pub(crate) sequence: u64,
    /// Of all its copies. Empty once it is claimed.
    pub(crate) hashes: Vec<String>,
    /// Until the proxy is asked.
    pub(crate) left: Duration,
    /// From the order to the first use.
    pub(crate) pause: Duration,
}

/// A ticketbook that is on its way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Expected {
    /// What its tickets will pay for.
    pub ticket_type: TicketType,
    /// Whether it is a deposit that is kept until it is needed.
    pub is_kept: bool,
    /// In Unix seconds. `None` if it is kept, or its transaction has to be signed again.
    pub ready_by: Option<i64>,
}

impl Store {
    /// Held purchases, kept deposits, and ticketbooks before their first use.
    ///
    /// # Errors
    /// When the database fails or a row is unusable.
    pub async fn expected(&self) -> Result<Vec<Expected>> {
        let of_plan = |plan: &Plan| Expected {
            ticket_type: plan.purchase.ticket_type,
            is_kept: plan.is_kept,
            ready_by: plan.ready_in().map(time_in),
        };
        let mut expected: Vec<_> = self.plans().await?.iter().map(of_plan).collect();
        for ticket_type in TicketType::ALL {
            let waits = self.first_uses(Some(ticket_type)).await?.into_iter().filter(|left| !left.is_zero());
            expected.extend(waits.map(|left| Expected { ticket_type, is_kept: false, ready_by: Some(time_in(left)) }));
        }
        Ok(expected)
    }

    /// Makes a kept deposit a purchase that is under way. One whose time of collection has passed waits no more.
    ///
    /// # Errors
    /// When the database fails.
    pub async fn release_kept(&self, ticket_type: TicketType) -> Result<()> {
        for plan in self.plans().await? {
            if plan.is_kept && plan.purchase.ticket_type == ticket_type {
                let is_over = plan.left.is_some_and(|left| left.is_zero() || plan.deposit_id().is_some());
                let release = sqlx::query(
                    "UPDATE plan SET is_kept = 0, due = iif(?1, 0, due), pause = iif(?1, 0, pause) WHERE purchase = ?2",
                );
                release.bind(is_over).bind(plan.purchase.id).execute(&self.pool).await.map_err(failed())?;
            }
        }
        Ok(())
    }

    pub(crate) async fn plans(&self) -> Result<Vec<Plan>> {
        let rows = sqlx::query("SELECT * FROM purchase JOIN plan ON plan.purchase = id ORDER BY id");
        let read = |row: &SqliteRow| {
            let sender: Option<String> = value(row, "sender")?;
            Ok(Plan {
                purchase: purchases::read(row)?,
                is_kept: value(row, "is_kept")?,
                signed: sender.zip(value(row, "sequence")?),
                last_block: unsigned(row, "last_block")?,
                latest_before: value(row, "latest_deposit_before")?,
                rounds: value(row, "rounds")?,
                left: self.left(row)?.map(|(by_clock, by_timer)| by_clock.min(by_timer)),
                is_long: value(row, "is_long")?,
                pause: Duration::from_millis(unsigned(row, "pause")?),
                was_asked: value(row, "asked")?,
                placeholder: value(row, "placeholder")?,
            })
        };
        rows.fetch_all(&self.pool).await.map_err(failed())?.iter().map(read).collect()
    }

    /// Adds the new ones. One that another program has finished or released meanwhile stays as it is.
    pub(crate) async fn save_plans(&self, plans: &mut [Plan]) -> Result<()> {
        let mut change = self.pool.begin_with("BEGIN IMMEDIATE").await.map_err(failed())?;
        for plan in plans {
            if plan.purchase.id == 0 {
                plan.purchase.id = purchases::insert(&mut *change, &plan.purchase).await?;
                let stamp = self.renew_stamp(&mut change).await.map_err(failed())?;
                // One that comes from another store may have been collected there.
                let insert =
                    sqlx::query("INSERT INTO plan (purchase, is_kept, stamp, placeholder) VALUES (?, ?, ?, ?)");
                let insert = insert.bind(plan.purchase.id).bind(plan.is_kept).bind(stamp.filter(|_| !plan.was_asked));
                insert.bind(plan.placeholder).execute(&mut *change).await.map_err(failed())?;
            }
            let purchase = sqlx::query(
                "UPDATE purchase SET last_block = max(coalesce(last_block, 0), ?), latest_deposit_before = ?,
                 missed_at = NULL, asked = max(asked, ?) WHERE id = ? AND deposit_id IS NULL",
            );
            let purchase = purchase.bind(integer(plan.last_block)).bind(plan.latest_before).bind(plan.was_asked);
            purchase.bind(plan.purchase.id).execute(&mut *change).await.map_err(failed())?;
            let (sender, sequence) = plan.signed.clone().unzip();
            sqlx::query(
                "UPDATE plan SET sender = ?, sequence = ?, rounds = ?, due = ?, length = ?, is_long = ?, pause = ?
                 WHERE purchase = ? AND is_kept = ?",
            )
            .bind(sender)
            .bind(sequence.map(integer))
            .bind(plan.rounds)
            .bind(plan.left.map(due_in))
            .bind(plan.left.map(millis))
            .bind(plan.is_long)
            .bind(millis(plan.pause))
            .bind(plan.purchase.id)
            .bind(plan.is_kept)
            .execute(&mut *change)
            .await
            .map_err(failed())?;
        }
        change.commit().await.map_err(failed())?;
        self.checkpoint().await;
        Ok(())
    }

    /// True once in a run.
    pub(crate) fn is_first_look(&self, id: i64) -> bool {
        self.looked_for.lock().insert(id)
    }

    /// The purchase stays, as an interrupted one.
    pub(crate) async fn drop_plan(&self, id: i64) -> Result<()> {
        self.drop_where("DELETE FROM plan WHERE purchase = ?", id).await
    }

    /// Passes a plan's pause and stamp on to its ticketbook. Says whether the purchase has a plan.
    pub(super) async fn end_plan(change: &mut SqliteConnection, id: i64, book: &IssuedTicketBook) -> Result<bool> {
        let pause = sqlx::query_scalar::<_, u64>("SELECT pause FROM plan WHERE purchase = ?").bind(id);
        let Some(pause) = pause.fetch_optional(&mut *change).await.map_err(failed())? else { return Ok(false) };
        Self::delay_first_use(change, book, Duration::from_millis(pause)).await?;
        let stamp = sqlx::query(
            "INSERT OR IGNORE INTO stamp SELECT id, total, stamp FROM ticketbook, plan WHERE fingerprint = ? AND purchase = ?",
        );
        stamp.bind(fingerprint(book).as_slice()).bind(id).execute(change).await.map_err(failed())?;
        Ok(true)
    }

    /// The pause counts from the actual collection, however late that is.
    pub(super) async fn delay_first_use(
        change: &mut SqliteConnection,
        book: &IssuedTicketBook,
        pause: Duration,
    ) -> Result<()> {
        let delay =
            sqlx::query("INSERT OR REPLACE INTO first_use SELECT id, ?, ? FROM ticketbook WHERE fingerprint = ?");
        let delay = delay.bind(due_in(pause)).bind(millis(pause)).bind(fingerprint(book).as_slice());
        delay.execute(change).await.map(drop).map_err(failed())
    }

    /// The waits of new ticketbooks that no call has reported yet. They may be over.
    pub(crate) async fn first_uses(&self, ticket_type: Option<TicketType>) -> Result<Vec<Duration>> {
        self.first_use_rows(ticket_type).await?.iter().map(|row| self.until_first_use(row)).collect()
    }

    /// Ends those that are over, or `all`.
    pub(crate) async fn end_first_uses(&self, ticket_type: Option<TicketType>, all: bool) -> Result<()> {
        for row in self.first_use_rows(ticket_type).await? {
            if all || self.until_first_use(&row)?.is_zero() {
                self.drop_where("DELETE FROM first_use WHERE ticketbook = ?", value(&row, "id")?).await?;
            }
        }
        Ok(())
    }

    async fn first_use_rows(&self, ticket_type: Option<TicketType>) -> Result<Vec<SqliteRow>> {
        let rows = sqlx::query(
            "SELECT id, due, length FROM ticketbook JOIN first_use ON first_use.ticketbook = id
             WHERE used = 0 AND ticket_type = coalesce(?, ticket_type)",
        );
        rows.bind(ticket_type.map(TicketType::number)).fetch_all(&self.pool).await.map_err(failed())
    }

    /// [`TicketbookError::NotYetUsable`] before a ticketbook's first use.
    pub(crate) async fn require_usable(&self, id: i64) -> Result<()> {
        let row = sqlx::query("SELECT * FROM first_use WHERE ticketbook = ?").bind(id).fetch_optional(&self.pool);
        match row.await.map_err(failed())?.map(|row| self.until_first_use(&row)).transpose()? {
            Some(left) if !left.is_zero() => Err(TicketbookError::NotYetUsable { ready_by: time_in(left) }),
            _ => Ok(()),
        }
    }

    /// By the timer, so that a clock that jumps ahead does not put the first use right after the collection.
    pub(super) fn until_first_use(&self, row: &SqliteRow) -> Result<Duration> {
        Ok(self.left(row)?.map_or(Duration::ZERO, |(_, by_timer)| by_timer))
    }

    /// What is left of a row's wait by the clock, and by a monotonic timer that starts when this program first reads the row.
    fn left(&self, row: &SqliteRow) -> Result<Option<(Duration, Duration)>> {
        let Some(due) = value::<Option<i64>>(row, "due")? else { return Ok(None) };
        let by_clock = due.saturating_sub(due_in(Duration::ZERO)).min(value(row, "length")?);
        let by_clock = Duration::from_millis(by_clock.max(0).cast_unsigned());
        let end = *self.timers.lock().entry(due).or_insert_with(|| clock::now() + by_clock);
        Ok(Some((by_clock, end.saturating_duration_since(clock::now()))))
    }

    pub(crate) async fn transfer(&self, account: &str) -> Result<Option<Transfer>> {
        let row = sqlx::query("SELECT * FROM transfer WHERE account = ?").bind(account).fetch_optional(&self.pool);
        let Some(row) = row.await.map_err(failed())? else { return Ok(None) };
        Ok(Some(Transfer {
            sequence: unsigned(&row, "sequence")?,
            hashes: value::<&str>(&row, "hashes")?.split_whitespace().map(str::to_owned).collect(),
            left: self.left(&row)?.map_or(Duration::ZERO, |(by_clock, by_timer)| by_clock.min(by_timer)),
            pause: Duration::from_millis(unsigned(&row, "pause")?),
        }))
    }

    pub(crate) async fn save_transfer(&self, account: &str, transfer: &Transfer) -> Result<()> {
        let save = sqlx::query("INSERT OR REPLACE INTO transfer VALUES (?, ?, ?, ?, ?, ?)").bind(account);
        let save = save.bind(integer(transfer.sequence)).bind(transfer.hashes.join(" "));
        let save = save.bind(due_in(transfer.left)).bind(millis(transfer.left)).bind(millis(transfer.pause));
        save.execute(&self.pool).await.map(drop).map_err(failed())
    }

    pub(crate) async fn drop_transfer(&self, account: &str) -> Result<()> {
        let dropped = sqlx::query("DELETE FROM transfer WHERE account = ?").bind(account).execute(&self.pool).await;
        dropped.map(drop).map_err(failed())
    }

    pub(super) async fn has_unclaimed_transfer(&self) -> Result<bool> {
        let row = sqlx::query("SELECT 1 FROM transfer WHERE hashes != ''").fetch_optional(&self.pool).await;
        Ok(row.map_err(failed())?.is_some())
    }
}

/// The Unix second by which `left` has passed.
pub(crate) fn time_in(left: Duration) -> i64 {
    due_in(left) / 1000 + 1
}

fn due_in(left: Duration) -> i64 {
    millis(clock::system_time().duration_since(UNIX_EPOCH).unwrap_or_default() + left)
}

fn millis(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}

fn failed() -> impl FnOnce(sqlx::Error) -> TicketbookError {
    TicketbookError::database("keep the times of a purchase")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use std::fs::File;

    use tempfile::TempDir;

    use super::*;

    /// `nym-vpnc` wrote these stores. What is left of their waits depends on the date.
    async fn released(name: &str) -> (TempDir, Store) {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join(name);
        let packed = File::open(format!("tests/released/f17ea1db/{name}.gz")).unwrap();
        std::io::copy(&mut flate2::read::GzDecoder::new(packed), &mut File::create(&path).unwrap()).unwrap();
        (folder, Store::open(&path).await.unwrap())
    }

    #[tokio::test]
    async fn a_released_store_keeps_its_waiting_purchase_and_its_contract() {
        let (_folder, store) = released("planned.db").await;
        let [plan]: [Plan; 1] = store.plans().await.unwrap().try_into().unwrap();
        assert_eq!(plan.purchase.deposit_public_key(), "2Qp9WAjL98tBR3aFYEdNxRnQCoHoSJwmz9tbKcJLCz7s");
        assert_eq!(plan.signed, Some(("n1all4lu42cm3meyuu9kjnyf4gysx98sc7lj973u".to_owned(), 3)));
        assert_eq!((plan.last_block, plan.latest_before, plan.rounds), (100_000, Some(10), 1));
        assert_eq!(plan.pause, Duration::from_millis(2586));
        assert!(plan.is_long && plan.is_sought() && plan.ready_in().is_some());

        let ecash = "n16l7wmkj45wxkjktn60pg8c7grmthc3fnr9eke4dufaqa3v7zsj4qx2srxv".parse().unwrap();
        assert!(store.has_shared_key(&ecash).await.unwrap());
        // The shared key alone would make the contract ours.
        sqlx::query("DELETE FROM shared_key").execute(&store.pool).await.unwrap();
        assert!(store.is_own_contract(&ecash).await.unwrap());
    }

    #[tokio::test]
    async fn a_released_store_keeps_its_unclaimed_transfer_and_a_first_use() {
        let (_folder, store) = released("transferring.db").await;
        let account = "http://127.0.0.1:8091/api/public/v1/account/n1yl5xm5hk9gmmtm3znd62mpayhzwz8kf5s6ukr8";
        let transfer = store.transfer(account).await.unwrap().unwrap();
        assert_eq!(transfer.hashes, ["96CC888D486E1B8C2CFC10B9204B9BBE330BEBF9CA3C8ECCAE08BF17F25FB7D5"]);
        assert_eq!((transfer.sequence, transfer.pause), (3, Duration::from_millis(1059)));
        assert_eq!(store.first_uses(Some(TicketType::V1WireguardExit)).await.unwrap().len(), 1);
    }
}
