//! What the database says about paying for a ticket. Verdicts and votes apply the same rule.

use std::collections::{HashMap, HashSet};

use nym_api_requests::payouts::{
    Delay, LARGE_BATCH, MAX_BATCH, SMALL_BATCHES_PER_DAY, TicketVerdict, UnpaidTickets, Unpayable, is_payable,
};
use nym_ecash::{EcashDay, PayInfo, SerialNumber};
use sqlx::{AssertSqlSafe, Row, SqliteConnection};

use super::deposits::{array, signed, unsigned};
use super::redemptions::{Batch, Promise, SERIALS};
use super::{Result, Storage, damaged};

/// Seconds by which this signer's clock may be behind the chain's without dating a ticket too early.
const CLOCK_MARGIN: u64 = 60;
/// Whether the ticket `t` has a revoked key, and was recorded too late to be paid.
pub(super) const IS_REVOKED: &str = "EXISTS (SELECT 1 FROM ended_generation e
    WHERE e.epoch = substr(t.ticket_data, -8) AND (e.payable_until = 0 OR t.verified_at > e.payable_until))";

/// A ticket on record, without its proof.
#[derive(Clone, Debug)]
pub(crate) struct Recorded {
    pub(crate) pay_info: PayInfo,
    pub(crate) spent: EcashDay,
    /// The generation under which it was verified.
    pub(crate) epoch_id: u64,
    /// The proposal that claims it.
    pub(crate) proposal: Option<u64>,
    /// Unix seconds by which it had certainly been served.
    pub(crate) served_by: u64,
    is_paid: bool,
    /// Whether it came with the coin-index proof.
    pub(crate) is_proven: bool,
    is_revoked: bool,
    /// Others may have voted for it in this signer's place, or this signer may have forgotten its vote.
    predates_votes: bool,
    payee: Option<String>,
}

/// What tickets are judged against.
#[derive(Clone, Debug, Default)]
pub(crate) struct Terms {
    pub(crate) payee: String,
    /// The provider that they must belong to, if one signed the request.
    pub(crate) provider: Option<[u8; 32]>,
    /// The proposal that is voted on.
    pub(crate) proposal: Option<u64>,
    pub(crate) today: Option<EcashDay>,
    /// Unix seconds after which tickets were recorded without the bond that the network requires.
    pub(crate) bonded_until: Option<u64>,
    /// Tickets that other signers have confirmed to be unpaid.
    pub(crate) confirmed: HashSet<SerialNumber>,
}

#[cfg(test)]
impl Recorded {
    /// A valid ticket whose payee is that of the default [`Terms`].
    pub(crate) fn in_model(spent: EcashDay, proposal: Option<u64>, predates_votes: bool) -> Self {
        let (pay_info, payee) = (PayInfo([0; 72]), Some(String::new()));
        Self {
            pay_info,
            spent,
            epoch_id: 0,
            proposal,
            served_by: 0,
            is_paid: false,
            is_proven: true,
            is_revoked: false,
            predates_votes,
            payee,
        }
    }
}

impl Terms {
    /// For a batch that pays its requester.
    pub(crate) fn of(batch: &Batch) -> Self {
        Self { payee: batch.account.clone(), proposal: Some(batch.proposal_id), ..Self::default() }
    }

    pub(crate) fn verdict(&self, serial: &SerialNumber, records: &HashMap<SerialNumber, Recorded>) -> TicketVerdict {
        use TicketVerdict::{Claimed, Never, NotYet, Paid, Payable, Unknown};
        let Some(ticket) = records.get(serial) else { return Unknown };
        if self.provider.is_some_and(|provider| provider != *ticket.pay_info.provider()) {
            return Never(Unpayable::OtherProvider);
        }
        match (ticket.proposal, &ticket.payee) {
            (Some(id), _) if ticket.is_paid => Paid(id),
            _ if !ticket.is_proven => Never(Unpayable::NoCoinIndexProof),
            _ if ticket.is_revoked => Never(Unpayable::RevokedKey),
            (Some(id), _) if self.proposal != Some(id) => Claimed(id),
            _ if self.today.is_some_and(|today| !is_payable(ticket.spent, today)) => Never(Unpayable::Expired),
            (_, None) => NotYet(Delay::NoPayee),
            (_, Some(payee)) if *payee != self.payee => NotYet(Delay::OtherPayee),
            _ if self.bonded_until.is_some_and(|until| ticket.served_by > until) => NotYet(Delay::NotBonded),
            _ if ticket.predates_votes && !self.confirmed.contains(serial) => NotYet(Delay::Unconfirmed),
            _ => Payable,
        }
    }
}

impl Storage {
    /// Those of the tickets that are on record.
    pub(crate) async fn recorded(&self, serials: &[SerialNumber]) -> Result<HashMap<SerialNumber, Recorded>> {
        self.pool.with_connection(|mut connection| async move { recorded(&mut connection, serials).await }).await
    }

    /// Whether a provider has had fewer small batches since a time than it may.
    pub(crate) async fn takes_small_batch(&self, provider: [u8; 32], since: i64) -> Result<bool> {
        self.pool
            .with_connection(|mut connection| async move {
                Ok(last_allowed_batch(&mut connection, Some(provider), "", since, 0).await?.is_none())
            })
            .await
    }

    /// A page of a provider's tickets, spent from a day on, that were not seen paid.
    pub(crate) async fn unpaid(&self, provider: &[u8; 32], from: EcashDay, after: u64) -> Result<UnpaidTickets> {
        let rows = sqlx::query(AssertSqlSafe(format!(
            "SELECT id, serial_number, spending_date FROM verified_tickets t INDEXED BY verified_tickets_provider
             WHERE provider_id = (SELECT id FROM provider WHERE identity = ?) AND id > ? AND spending_date >= ?
                AND NOT EXISTS (SELECT 1 FROM redemption r WHERE r.proposal_id = t.redemption AND r.state = ?)
             ORDER BY id LIMIT {MAX_BATCH}"
        )))
        .bind(&provider[..])
        .bind(signed(after))
        .bind(from.to_string())
        .bind(Promise::Paid as i64)
        .fetch_all(&self.pool)
        .await?;
        let next = rows.get(MAX_BATCH - 1).map(|row| unsigned(row, 0)).transpose()?;
        let tickets = rows.iter().map(|row| Ok((array(row, 1, "serial number")?, day(row.try_get(2)?)?)));
        Ok(UnpaidTickets::new(tickets.collect::<Result<_>>()?, next))
    }

    /// The day before which an earlier release may have removed tickets; `None` if none used this database.
    pub(crate) async fn kept_from(&self) -> Result<Option<EcashDay>> {
        let kept: Option<String> = sqlx::query_scalar("SELECT kept_from FROM own_memory").fetch_one(&self.pool).await?;
        kept.as_deref().map(day).transpose()
    }

    /// The day before which this release has erased tickets.
    pub(crate) async fn erased_before(&self) -> Result<Option<EcashDay>> {
        let erased: Option<String> =
            sqlx::query_scalar("SELECT erased_before FROM own_memory").fetch_one(&self.pool).await?;
        erased.as_deref().map(day).transpose()
    }

    /// Lowers the day of [`Self::kept_from`].
    pub(crate) async fn kept_from_at_latest(&self, day: EcashDay) -> Result<()> {
        self.writer
            .write(move |connection| {
                Box::pin(async move {
                    let lower = sqlx::query("UPDATE own_memory SET kept_from = ?1 WHERE kept_from > ?1");
                    lower.bind(day.to_string()).execute(connection).await?;
                    Ok(())
                })
            })
            .await
    }
}

pub(super) async fn recorded(
    connection: &mut SqliteConnection,
    serials: &[SerialNumber],
) -> Result<HashMap<SerialNumber, Recorded>> {
    // ticket_data ends with the payment info (72 bytes), the day (4) and the epoch (8).
    let rows = sqlx::query(AssertSqlSafe(format!(
        "{SERIALS} SELECT serial, substr(t.ticket_data, -84, 72), t.spending_date, t.redemption, r.state IS ?2,
            t.coin_index_proof, {IS_REVOKED},
            COALESCE(t.spending_date <= (SELECT votes_after FROM own_memory), 0), p.account, t.verified_at,
            substr(t.ticket_data, -8)
         FROM asked CROSS JOIN verified_tickets t ON t.serial_number = serial
         LEFT JOIN provider p ON p.id = t.provider_id LEFT JOIN redemption r ON r.proposal_id = t.redemption"
    )))
    .bind(serials.concat())
    .bind(Promise::Paid as i64)
    .fetch_all(connection)
    .await?;
    let mut records = HashMap::with_capacity(rows.len());
    for row in &rows {
        let ticket = Recorded {
            pay_info: PayInfo(array(row, 1, "payment info")?),
            spent: day(row.try_get(2)?)?,
            epoch_id: u64::from_be_bytes(array(row, 10, "epoch of a ticket")?),
            proposal: row.try_get::<Option<i64>, _>(3)?.map(i64::unsigned_abs),
            served_by: unsigned(row, 9)?.saturating_add(CLOCK_MARGIN),
            is_paid: row.try_get(4)?,
            is_proven: row.try_get(5)?,
            is_revoked: row.try_get(6)?,
            predates_votes: row.try_get(7)?,
            payee: row.try_get(8)?,
        };
        records.insert(array(row, 0, "serial number")?, ticket);
    }
    Ok(records)
}

/// The proposal of a provider's latest small batch, if it has had as many since a time as it may, besides `except`. A request
/// that no provider has signed counts by its account.
pub(super) async fn last_allowed_batch(
    connection: &mut SqliteConnection,
    provider: Option<[u8; 32]>,
    account: &str,
    since: i64,
    except: u64,
) -> Result<Option<u64>> {
    let owner =
        if provider.is_some() { "provider_id = (SELECT id FROM provider WHERE identity = ?1)" } else { "account = ?2" };
    let small: Vec<i64> = sqlx::query_scalar(AssertSqlSafe(format!(
        "SELECT proposal_id FROM redemption r WHERE {owner} AND claimed_at > ?3 AND proposal_id <> ?4
            AND (SELECT COUNT(*) FROM verified_tickets t WHERE t.redemption = r.proposal_id) < {LARGE_BATCH}
         ORDER BY proposal_id DESC LIMIT {SMALL_BATCHES_PER_DAY}"
    )))
    .bind(provider.map(Vec::from))
    .bind(account)
    .bind(since)
    .bind(signed(except))
    .fetch_all(connection)
    .await?;
    Ok(small.first().filter(|_| small.len() == SMALL_BATCHES_PER_DAY).map(|id| id.unsigned_abs()))
}

fn day(text: &str) -> Result<EcashDay> {
    text.parse::<EcashDay>().map_err(|error| damaged("spend date")(error.to_string()))
}
