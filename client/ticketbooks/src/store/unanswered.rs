//! Payments that their provider has not accepted yet. The ticket stays reserved for that provider: paying another one with it
//! would reveal the payer, and a new ticket would be money lost (`docs/protocol/spent-tickets.md` §9).
//!
//! A row's `provider` is the provider's identity followed by the name of the row's owner. Releases up to 0.3.0 have stored
//! the empty name. Its `ticket_type` names the hop that is paid, and need not be the type of the ticket.

use nym_ecash::{CredentialSpendingData, EcashDay, PayInfo, TicketType};
use rand::rngs::OsRng;
use sqlx::SqliteExecutor;
use sqlx::sqlite::SqliteRow;

use super::{HeldTicketbook, Store, integer, value};
use crate::payer::End;
use crate::spending::payment;
use crate::{Result, TicketbookError};

impl Store {
    /// The providers for which a ticket of this ticketbook is reserved. Such tickets are not among [`HeldTicketbook::left`].
    ///
    /// # Errors
    /// When the database fails or a row is unusable.
    pub async fn reserved_for(&self, held: &HeldTicketbook) -> Result<Vec<[u8; 32]>> {
        let rows = sqlx::query("SELECT data FROM unanswered WHERE day BETWEEN ? AND ? ORDER BY provider")
            .bind(i64::from(held.expiration.first_spending_day()?.timestamp()))
            .bind(i64::from(held.expiration.timestamp()))
            .fetch_all(&self.pool)
            .await
            .map_err(TicketbookError::database("list unanswered payments"))?;
        let payments = rows.iter().map(read).collect::<Result<Vec<_>>>()?;
        Ok(payments.iter().filter(|paid| held.index_in(paid).is_some()).map(|paid| *paid.pay_info.provider()).collect())
    }

    /// [`Self::usable`] for each type in turn.
    pub(crate) async fn usable_of(&self, types: &[TicketType], today: EcashDay) -> Result<Vec<HeldTicketbook>> {
        let mut books = Vec::new();
        for &ticket_type in types {
            books.extend(self.usable(ticket_type, today).await?);
        }
        Ok(books)
    }

    /// The ticketbook that has the ticket at this end of the store. `types` is from [`crate::types_for`].
    pub(crate) async fn next_book(&self, types: &[TicketType], end: End, today: EcashDay) -> Result<HeldTicketbook> {
        let mut usable = self.usable_of(types, today).await?.into_iter();
        let has_begun = |held: &HeldTicketbook| held.expiration.first_spending_day().is_ok_and(|first| first <= today);
        let held = if end == End::First { usable.next() } else { usable.rfind(has_begun) };
        held.ok_or(TicketbookError::NoTickets { ticket_type: types[0], wanted: 1, left: 0 })
    }

    /// Takes the ticket at one end of a ticketbook. `None` if somebody else has taken one meanwhile, which cannot go on for ever.
    pub(crate) async fn try_reserve(
        &self,
        held: &HeldTicketbook,
        end: End,
        hop: TicketType,
        provider: &[u8; 32],
        owner: &[u8],
        now: i64,
    ) -> Result<Option<CredentialSpendingData>> {
        let failed = || TicketbookError::database("count a ticket as spent");
        let (index, left) = match end {
            End::First => (held.used, held.used + 1..held.total),
            End::Last => (held.total - 1, held.used..held.total - 1),
        };
        let public = self.public_data(held.epoch_id, held.expiration).await?;
        let pay_info = PayInfo::new(provider, now, &mut OsRng);
        let built = payment(&held.book, &public, index, pay_info, EcashDay::containing(now)?)?;
        // The count and the payment are stored together, so no interruption loses the ticket.
        let mut change = self.pool.begin().await.map_err(failed())?;
        let count = sqlx::query("UPDATE ticketbook SET used = ?, total = ? WHERE id = ? AND used = ? AND total = ?")
            .bind(integer(left.start))
            .bind(integer(left.end))
            .bind(held.id)
            .bind(integer(held.used))
            .bind(integer(held.total));
        if count.execute(&mut *change).await.map_err(failed())?.rows_affected() == 0 {
            return Ok(None);
        }
        keep(&mut *change, hop, owner, &built).await?;
        self.commit_count(change).await.map_err(failed())?;
        Ok(Some(built))
    }

    /// A reserved payment with today's date, or `None` if its ticketbook is no longer valid.
    pub(crate) async fn renew(
        &self,
        ticket_type: TicketType,
        owner: &[u8],
        earlier: &CredentialSpendingData,
        today: EcashDay,
    ) -> Result<Option<CredentialSpendingData>> {
        if earlier.spend_date == today {
            return Ok(Some(earlier.clone()));
        }
        let Some(redated) = self.redate(earlier, today).await? else { return Ok(None) };
        keep(&self.pool, ticket_type, owner, &redated).await?;
        Ok(Some(redated))
    }

    /// The names of those who have a payment for this provider, living or not.
    pub(crate) async fn owners(&self, ticket_type: TicketType, provider: &[u8; 32]) -> Result<Vec<Vec<u8>>> {
        let query = sqlx::query_scalar("SELECT provider FROM unanswered WHERE ticket_type = ? ORDER BY rowid")
            .bind(i64::from(ticket_type.number()));
        let keys: Vec<Vec<u8>> =
            query.fetch_all(&self.pool).await.map_err(TicketbookError::database("list unanswered payments"))?;
        Ok(keys.iter().filter_map(|key| Some(key.strip_prefix(provider)?.to_vec())).collect())
    }

    /// Gives the payment of the `former` owner to another. `None` if somebody else was faster.
    pub(crate) async fn take_over(
        &self,
        ticket_type: TicketType,
        provider: &[u8; 32],
        former: &[u8],
        owner: &[u8],
    ) -> Result<Option<CredentialSpendingData>> {
        // All rows are fetched, because the change is committed only when the statement ends.
        let rows =
            sqlx::query("UPDATE unanswered SET provider = ? WHERE provider = ? AND ticket_type = ? RETURNING data")
                .bind([provider.as_slice(), owner].concat())
                .bind([provider.as_slice(), former].concat())
                .bind(i64::from(ticket_type.number()))
                .fetch_all(&self.pool)
                .await
                .map_err(TicketbookError::database("take over an unanswered payment"))?;
        rows.first().map(read).transpose()
    }

    /// Removes a payment, whatever its owner and date, by the random payment info in its bytes.
    pub(crate) async fn forget(&self, payment: &CredentialSpendingData) -> Result<()> {
        let query = sqlx::query("DELETE FROM unanswered WHERE instr(data, ?) > 0").bind(payment.pay_info.0.as_slice());
        query.execute(&self.pool).await.map(drop).map_err(TicketbookError::database("forget a payment"))
    }

    /// `None` for a store in memory.
    pub(crate) fn file_beside(&self, name: &str) -> Option<std::path::PathBuf> {
        self.stamp_file.as_ref().map(|stamp| stamp.with_file_name(name))
    }
}

async fn keep(
    database: impl SqliteExecutor<'_>,
    ticket_type: TicketType,
    owner: &[u8],
    payment: &CredentialSpendingData,
) -> Result<()> {
    sqlx::query("INSERT OR REPLACE INTO unanswered (provider, ticket_type, day, data) VALUES (?, ?, ?, ?)")
        .bind([payment.pay_info.provider().as_slice(), owner].concat())
        .bind(i64::from(ticket_type.number()))
        .bind(i64::from(payment.spend_date.timestamp()))
        .bind(payment.to_bytes())
        .execute(database)
        .await
        .map_err(TicketbookError::database("save a payment"))?;
    Ok(())
}

fn read(row: &SqliteRow) -> Result<CredentialSpendingData> {
    CredentialSpendingData::from_bytes(value(row, "data")?).map_err(TicketbookError::corrupt("payment"))
}
