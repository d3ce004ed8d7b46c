//! Spent tickets, and the providers that they belong to.

use nym_api_requests::filter::fingerprint;
use nym_curve::{G1Affine, G2Affine, Scalar};
use nym_ecash::{
    CredentialSpendingData, EcashDay, PayInfo, Payment, SerialNumber, Signature, SpendProof, VALIDITY_DAYS,
};
use sqlx::sqlite::SqliteRow;
use sqlx::{AssertSqlSafe, Row, SqliteConnection};

use super::deposits::{array, day, signed};
use super::payees::{Payee, payee};
use super::redemptions::Promise;
use super::{Result, Storage, damaged};

/// Days without tickets after which a provider's payee statement is forgotten. Every provider here had a ticket.
const PROVIDERS_KEPT: u32 = 90;
/// Seconds for which a payment is kept as evidence: while its ticketbook can be spent, and a day for a second payment to arrive.
const PAYMENTS_KEPT: i64 = (VALIDITY_DAYS as i64 + 1) * 86_400;
/// The end of a payment's byte form, which is kept as long as its ticket: payment info, day and epoch.
pub(super) const LASTING: usize = PayInfo::LEN + 4 + 8;
/// Rows that are removed in one transaction. Each changes a page of an index, which the log has to hold.
const REMOVED_AT_ONCE: u64 = 5000;

/// The payment on record for the serial number `$1`, as [`spending`] reads it.
const FIND: &str = "SELECT p.account, p.issued_at, t.ticket_data, t.serial_number, t.spending_date FROM ticket t
    JOIN provider p ON p.id = t.provider_id WHERE t.serial_number = $1";

/// A verified ticket that is to be stored before it is confirmed.
#[derive(Clone, Debug)]
pub struct TicketRecord {
    /// The ticket's serial number.
    pub serial: SerialNumber,
    /// What was presented: a payment with that ticket.
    pub data: CredentialSpendingData,
    /// Unix seconds.
    pub now: i64,
}

/// A ticket on record.
#[derive(Clone, Debug)]
pub struct Spending {
    /// What was presented. Eight days after it was recorded, only the serial number is left of its `payment`.
    pub data: CredentialSpendingData,
    /// Who is paid for it, if its provider has said so.
    pub payee: Option<Payee>,
}

/// What came of storing a ticket.
#[derive(Clone, Debug)]
pub enum SpendOutcome {
    /// Stored.
    Stored {
        /// Position of its entry in the day's shard.
        position: usize,
        /// Who is paid for it, if its provider has said so.
        payee: Option<Payee>,
    },
    /// This one was there first.
    Earlier(Box<Spending>),
}

/// A ticket as it is written.
pub(super) struct Encoded {
    pub(super) serial: SerialNumber,
    pub(super) spent: EcashDay,
    /// [`CredentialSpendingData::to_bytes`].
    pub(super) bytes: Vec<u8>,
    pub(super) has_index_proof: bool,
    /// Unix seconds.
    pub(super) verified_at: i64,
    pub(super) presenter: Option<String>,
}

impl Storage {
    /// The ticket with a serial number.
    ///
    /// # Errors
    /// Of the database.
    pub async fn spending(&self, serial: &SerialNumber) -> Result<Option<Spending>> {
        sqlx::query(FIND).bind(&serial[..]).fetch_optional(&self.pool).await?.as_ref().map(spending).transpose()
    }

    /// Stores a verified ticket and its shard's entry, or returns the one that was there first. One transaction; durable
    /// on return.
    ///
    /// # Errors
    /// Of the database; the ticket is then not accepted.
    pub async fn store_spending(&self, record: TicketRecord) -> Result<SpendOutcome> {
        self.store_presented(record, None).await
    }

    /// The same, with the account that has had it verified.
    pub(crate) async fn store_presented(
        &self,
        record: TicketRecord,
        presenter: Option<String>,
    ) -> Result<SpendOutcome> {
        let TicketRecord { serial, data, now } = record;
        let ticket = Encoded {
            serial,
            spent: data.spend_date,
            bytes: data.to_bytes(),
            has_index_proof: !data.payment.zk_proof.responses_r_k.is_empty(),
            verified_at: now,
            presenter,
        };
        self.writer.write_unisolated(move |connection| Box::pin(store(connection, ticket))).await
    }

    /// Removes the payments that are no longer kept as evidence at a Unix time. Their tickets stay on record.
    pub async fn remove_payments(&self, now: i64) -> Result<u64> {
        // Rows are numbered as they are recorded, so the oldest come first.
        self.remove_in_parts(format!(
            "DELETE FROM payment WHERE id IN (
                SELECT id FROM (SELECT id FROM payment ORDER BY id LIMIT {REMOVED_AT_ONCE})
                CROSS JOIN verified_tickets USING (id) WHERE verified_at < {})",
            now.saturating_sub(PAYMENTS_KEPT)
        ))
        .await
    }

    /// Removes tickets spent before a day with what belongs to them, and providers that had none for long; returns how
    /// many tickets.
    ///
    /// # Errors
    /// Of the database.
    pub async fn remove_spent_before(&self, day: EcashDay) -> Result<u64> {
        let (date, julian) = (day.to_string(), day.julian_day());
        let long_ago = day.minus_days(PROVIDERS_KEPT).unwrap_or(day);
        let long_ago_time = long_ago.timestamp();
        // Noted first, because the removal may be interrupted.
        let note =
            format!("UPDATE own_memory SET erased_before = '{date}' WHERE COALESCE(erased_before, '') < '{date}'");
        self.change(note).await?;
        // A payout can wait behind the daily limit for weeks. Its tickets stay until the chain has ended it.
        let tickets = format!(
            "SELECT id FROM verified_tickets t WHERE spending_date < '{date}' AND NOT EXISTS
                (SELECT 1 FROM redemption r WHERE r.proposal_id = t.redemption AND r.state <> {}) LIMIT {REMOVED_AT_ONCE}",
            Promise::Paid as i64
        );
        let removed = self.remove_in_parts(format!("DELETE FROM verified_tickets WHERE id IN ({tickets})")).await?;
        // The tickets of so old a redemption are gone as well, so nothing can be claimed again.
        self.change(format!(
            "DELETE FROM spent_shard WHERE spending_day < {julian};
             DELETE FROM spent_aggregate WHERE spending_day < {julian};
             DELETE FROM contested_ticket WHERE spending_date < '{date}';
             DELETE FROM provider WHERE last_spent < '{long_ago}';
             DELETE FROM bond WHERE ended_at < {long_ago_time};
             DELETE FROM payout_request WHERE first_sent_at < {};
             DELETE FROM redemption WHERE claimed_at < {long_ago_time}",
            day.timestamp()
        ))
        .await?;
        Ok(removed)
    }

    /// Repeats a statement until it removes nothing, so that other writes have their turn in between. Returns how many rows went.
    async fn remove_in_parts(&self, statement: String) -> Result<u64> {
        let mut removed = 0;
        loop {
            match self.change(statement.clone()).await? {
                0 => return Ok(removed),
                rows => removed += rows,
            }
        }
    }

    /// Runs statements in one transaction, and returns how many rows they changed.
    async fn change(&self, statements: String) -> Result<u64> {
        self.writer.execute(sqlx::query(AssertSqlSafe(statements)).persistent(false)).await
    }
}

fn spending(row: &SqliteRow) -> Result<Spending> {
    let bytes: &[u8] = row.try_get(2)?;
    let data = if bytes.len() == LASTING {
        without_payment(row)?
    } else {
        CredentialSpendingData::from_bytes(bytes).map_err(|error| damaged("ticket")(error.to_string()))?
    };
    Ok(Spending { data, payee: payee(row)? })
}

/// A ticket whose payment is erased. It still tells a replay from a double spend, but identifies nobody.
fn without_payment(row: &SqliteRow) -> Result<CredentialSpendingData> {
    let lasting: [u8; LASTING] = array(row, 2, "ticket")?;
    let serial = G1Affine::from_bytes(&array(row, 3, "serial number")?);
    let signature = Signature { h: G1Affine::identity(), s: G1Affine::identity() };
    let payment = Payment {
        kappa: G2Affine::identity(),
        kappa_e: G2Affine::identity(),
        sig: signature,
        sig_exp: signature,
        kappa_k: Vec::new(),
        omega: Vec::new(),
        ss: vec![serial.map_err(|error| damaged("serial number")(error.to_string()))?],
        tt: Vec::new(),
        aa: Vec::new(),
        spend_value: 1,
        cc: G1Affine::identity(),
        t_type: 0,
        zk_proof: SpendProof {
            challenge: Scalar::ZERO,
            response_r: Scalar::ZERO,
            response_r_e: Scalar::ZERO,
            responses_r_k: Vec::new(),
            responses_l: Vec::new(),
            responses_o_a: Vec::new(),
            response_o_c: Scalar::ZERO,
            responses_mu: Vec::new(),
            responses_o_mu: Vec::new(),
            responses_attributes: Vec::new(),
        },
    };
    Ok(CredentialSpendingData {
        payment,
        pay_info: PayInfo(*lasting.first_chunk().expect("the payment info comes first")),
        spend_date: day(row, 4)?,
        epoch_id: u64::from_be_bytes(*lasting.last_chunk().expect("the epoch comes last")),
    })
}

/// Records a ticket for the provider that its payment names, unless it is on record.
pub(super) async fn store(connection: &mut SqliteConnection, ticket: Encoded) -> Result<SpendOutcome> {
    let (payment, lasting) =
        ticket.bytes.split_last_chunk::<LASTING>().ok_or_else(|| damaged("ticket")("it is too short".into()))?;
    let pay_info = PayInfo(*lasting.first_chunk().expect("the payment info comes first"));
    // In one call, like a ticketbook. Nothing runs after the first row, which is the earlier payment or else comes of the last
    // statement. And a second payment could not be inserted: serial numbers are unique.
    let row = sqlx::query(AssertSqlSafe(format!(
        "{FIND};
         INSERT INTO provider (identity, last_spent) VALUES ($2, $3)
         ON CONFLICT (identity) DO UPDATE SET last_spent = $3 WHERE last_spent < $3;
         INSERT INTO verified_tickets
            (serial_number, provider_id, spending_date, ticket_data, verified_at, coin_index_proof, presenter)
         VALUES ($1, (SELECT id FROM provider WHERE identity = $2), $3, $4, $5, $6, $9);
         INSERT INTO payment VALUES (last_insert_rowid(), $10);
         INSERT INTO spent_shard (spending_day, position, fingerprint)
         SELECT $7, COALESCE(MAX(position) + 1, 0), $8 FROM spent_shard WHERE spending_day = $7
         RETURNING (SELECT account FROM provider WHERE identity = $2), (SELECT issued_at FROM provider WHERE identity = $2),
             position"
    )))
    .bind(&ticket.serial[..])
    .bind(&pay_info.provider()[..])
    .bind(ticket.spent.to_string())
    .bind(&lasting[..])
    .bind(ticket.verified_at)
    .bind(ticket.has_index_proof)
    .bind(ticket.spent.julian_day())
    .bind(signed(fingerprint(&ticket.serial)))
    .bind(ticket.presenter)
    .bind(payment)
    .fetch_one(connection)
    .await?;
    if row.try_column("position").is_err() {
        return Ok(SpendOutcome::Earlier(Box::new(spending(&row)?)));
    }
    let position =
        usize::try_from(row.try_get::<i64, _>(2)?).map_err(|error| damaged("shard position")(error.to_string()))?;
    Ok(SpendOutcome::Stored { position, payee: payee(&row)? })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests may fail loudly")]

    use super::*;
    use crate::storage::Stated;

    #[tokio::test]
    async fn payments_fill_their_pages_and_are_removed_in_the_order_of_their_age() {
        let folder = tempfile::tempdir().unwrap();
        let storage = Storage::open(&folder.path().join("db.sqlite")).await.unwrap();
        let data = crate::test_ticket();
        let real = data.payment.serial_numbers()[0];
        for (now, serial) in (0..).zip([real].into_iter().chain((1..40).map(|number| [number; 48]))) {
            storage.store_spending(TicketRecord { serial, data: data.clone(), now }).await.unwrap();
        }
        let pages = "SELECT COUNT(*) FROM dbstat WHERE name = 'payment' AND pagetype <> 'internal'";
        assert_eq!(sqlx::query_scalar::<_, i64>(pages).fetch_one(&storage.pool).await.unwrap(), 40 + 40 / 5);

        assert_eq!(storage.remove_payments(PAYMENTS_KEPT).await.unwrap(), 0);
        assert_eq!(storage.spending(&real).await.unwrap().unwrap().data, data);
        assert_eq!(storage.remove_payments(PAYMENTS_KEPT + 10).await.unwrap(), 10);
        let left = storage.spending(&real).await.unwrap().unwrap().data;
        assert!(left.payment.serial_numbers() == [real] && left.payment.tt.is_empty());
        assert_eq!(CredentialSpendingData { payment: data.payment.clone(), ..left }, data);

        assert_eq!(storage.remove_spent_before(data.spend_date.plus_days(1).unwrap()).await.unwrap(), 40);
        let rows = sqlx::query_scalar::<_, i64>("SELECT COUNT(*) FROM payment").fetch_one(&storage.pool).await;
        assert_eq!(rows.unwrap(), 0, "a payment has outlived its ticket");
        storage.close().await;
    }

    #[tokio::test]
    async fn a_ticket_that_comes_alone_adds_less_than_eight_times_its_size_to_the_log() {
        let folder = tempfile::tempdir().unwrap();
        let storage = Storage::open(&folder.path().join("db.sqlite")).await.unwrap();
        let sizes = async || {
            let pages = "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size";
            let stored: u64 = sqlx::query_scalar(pages).fetch_one(&storage.pool).await.unwrap();
            (stored, folder.path().join("db.sqlite-wal").metadata().unwrap().len())
        };
        let (data, before) = (crate::test_ticket(), sizes().await);
        // Too few for a checkpoint, after which the log would begin again.
        for number in 0..60_u8 {
            let serial = [number.wrapping_mul(37); 48];
            storage.store_spending(TicketRecord { serial, data: data.clone(), now: 0 }).await.unwrap();
        }
        let after = sizes().await;
        let (stored, logged) = (after.0 - before.0, after.1 - before.1);
        assert!((stored..8 * stored).contains(&logged), "{logged} bytes were logged for {stored}");
        storage.close().await;
    }

    #[tokio::test]
    async fn the_tickets_of_a_payout_are_kept_until_the_chain_has_ended_it() {
        let folder = tempfile::tempdir().unwrap();
        let storage = Storage::open(&folder.path().join("db.sqlite")).await.unwrap();
        let data = crate::test_ticket();
        for serial in 1..=3 {
            storage.store_spending(TicketRecord { serial: [serial; 48], data: data.clone(), now: 0 }).await.unwrap();
        }
        let claimed_at = data.spend_date.timestamp();
        let claims = format!(
            "INSERT INTO redemption (proposal_id, account, state, claimed_at) VALUES (1, '', 1, {claimed_at}), (2, '', 1, {claimed_at});
             UPDATE verified_tickets SET redemption = id WHERE id < 3"
        );
        storage.change(claims).await.unwrap();
        let later = data.spend_date.plus_days(30).unwrap();
        assert_eq!(storage.remove_spent_before(later).await.unwrap(), 1);
        storage.note_promise(1, Promise::Paid).await.unwrap();
        assert_eq!(storage.remove_spent_before(later).await.unwrap(), 1);
        assert!(storage.release(2).await.unwrap());
        assert_eq!(storage.remove_spent_before(later).await.unwrap(), 1);
        storage.close().await;
    }

    #[tokio::test]
    async fn a_second_payment_with_a_ticket_leaves_nothing_and_a_provider_is_kept_from_its_latest_day() {
        let folder = tempfile::tempdir().unwrap();
        let storage = Storage::open(&folder.path().join("db.sqlite")).await.unwrap();
        let first = crate::test_ticket();
        let store = async |serial: u8, provider: u8, days_later: u32| {
            let mut data = first.clone();
            data.pay_info.0[40..].fill(provider);
            data.spend_date = data.spend_date.plus_days(days_later).unwrap();
            storage.store_spending(TicketRecord { serial: [serial; 48], data, now: 0 }).await.unwrap()
        };
        assert!(matches!(store(1, 1, 0).await, SpendOutcome::Stored { position: 0, payee: None }));
        let SpendOutcome::Earlier(earlier) = store(1, 2, 0).await else { panic!("it is stored twice") };
        assert_eq!(earlier.data.pay_info.provider(), &[1; 32]);
        assert_eq!(storage.stated_payee(&[2; 32]).await.unwrap(), Stated::Unknown);

        assert!(matches!(store(2, 1, 1).await, SpendOutcome::Stored { position: 0, .. }));
        assert!(matches!(store(3, 1, 0).await, SpendOutcome::Stored { position: 1, .. }));
        assert_eq!(storage.records().await.unwrap(), 3);
        storage.remove_spent_before(first.spend_date.plus_days(1).unwrap()).await.unwrap();
        assert_eq!(storage.records().await.unwrap(), 3, "erased tickets still count");
        for (days_later, known) in [(PROVIDERS_KEPT + 1, Stated::Nothing), (PROVIDERS_KEPT + 2, Stated::Unknown)] {
            storage.remove_spent_before(first.spend_date.plus_days(days_later).unwrap()).await.unwrap();
            assert_eq!(storage.stated_payee(&[1; 32]).await.unwrap(), known);
        }
        storage.close().await;
    }
}
