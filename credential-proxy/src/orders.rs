//! Orders in the database. One takes a unit of credit when it is placed, and gives it back if it fails. It holds one deposit at a time.

use nym_ecash::EcashDay;
use nyxd_client::{TimeBounds, machine_time};
use serde::de::DeserializeOwned;
use sqlx::sqlite::SqliteRow;
use sqlx::{AssertSqlSafe, FromRow, Row, SqliteConnection, query, query_as, query_scalar};

use crate::database::{DAY, Database};
use crate::error::{Error, Result};
use crate::messages::{Shares, TicketbookRequest};

/// Days for which an order is kept after its ticketbook has expired.
const KEPT_DAYS: i64 = 24;
/// Of any list.
const MOST_LISTED: u32 = 100;

#[derive(Clone, Debug)]
pub(crate) struct Order {
    pub(crate) id: i64,
    pub(crate) request: TicketbookRequest,
    pub(crate) owner: Owner,
    pub(crate) shares: Option<Shares>,
    pub(crate) failure: Option<Failure>,
    pub(crate) created: i64,
    pub(crate) updated: i64,
}

/// An account with its device; a backend that wants its webhook called; or a backend that waits.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Owner {
    pub(crate) account: Option<String>,
    pub(crate) device: Option<String>,
    pub(crate) credential: Option<String>,
    pub(crate) secret: Option<String>,
}

/// The numbers are stored, and are the HTTP statuses.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Failure {
    Blacklisted = 403,
    Expired = 410,
}

impl Failure {
    pub(crate) fn error(self) -> Error {
        let reason = match self {
            Self::Blacklisted => "the quorum has blacklisted this key for double spending",
            Self::Expired => "the order has expired before it was signed",
        };
        Error::refused(self as u16, format_args!("{reason}; no credit was taken"))
    }
}

impl FromRow<'_, SqliteRow> for Order {
    fn from_row(row: &SqliteRow) -> sqlx::Result<Self> {
        let text = |name| row.try_get::<Option<String>, _>(name);
        let failure =
            |status: u16| if status == Failure::Blacklisted as u16 { Failure::Blacklisted } else { Failure::Expired };
        Ok(Self {
            id: row.try_get("id")?,
            request: parse(row.try_get("request")?)?,
            owner: Owner {
                account: text("account")?,
                device: text("device")?,
                credential: text("credential")?,
                secret: text("secret")?,
            },
            shares: text("shares")?.as_deref().map(parse).transpose()?,
            failure: row.try_get::<Option<u16>, _>("failure")?.map(failure),
            created: row.try_get("created")?,
            updated: row.try_get("updated")?,
        })
    }
}

impl Database {
    pub(crate) async fn order(&self, id: i64) -> Result<Order> {
        found(query_as("SELECT * FROM book_order WHERE id = ?").bind(id).fetch_optional(&self.0).await?)
    }

    pub(crate) async fn order_named(&self, device: &str, credential: &str) -> Result<Order> {
        let order =
            query_as("SELECT * FROM book_order WHERE device = ? AND credential = ?").bind(device).bind(credential);
        found(order.fetch_optional(&self.0).await?)
    }

    /// The order that this request has placed before.
    pub(crate) async fn repeated(&self, request: &TicketbookRequest, owner: &Owner) -> Result<Option<Order>> {
        self.0.with_connection(|mut connection| async move { repeated(&mut connection, request, owner).await }).await
    }

    pub(crate) async fn place(&self, request: &TicketbookRequest, owner: &Owner) -> Result<Order> {
        self.0
            .with_transaction(|mut change| async move {
                if let Some(order) = repeated(&mut change, request, owner).await? {
                    return Ok(order);
                }
                if let Some(account) = &owner.account {
                    let charge =
                        query("UPDATE account SET credit = credit - 1 WHERE address = ? AND credit > 0").bind(account);
                    if charge.execute(&mut *change).await?.rows_affected() == 0 {
                        return Err(no_credit());
                    }
                }
                // A customer could count the orders of others by consecutive IDs. 52 bits are exact in every reader of JSON.
                let placed = query_as::<_, Order>(
            "INSERT INTO book_order (id, digest, request, expiration, account, device, credential, secret, created, updated)
             VALUES (IIF(?4 IS NULL, NULL, random() & 0xfffffffffffff), ?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?8)
             ON CONFLICT DO NOTHING RETURNING *",
        );
                let placed =
                    placed.bind(request.digest()).bind(json(request)).bind(request.expiration_date.timestamp());
                let placed =
                    placed.bind(&owner.account).bind(&owner.device).bind(&owner.credential).bind(&owner.secret);
                let order = placed.bind(machine_time()).fetch_all(&mut *change).await?.pop();
                let order = order
                    .ok_or_else(|| Error::refused(409, "this deviceId and credentialId belong to another request"))?;
                change.commit().await?;
                Ok(order)
            })
            .await
    }

    /// The number and key of a pending order's deposit. One that has none gets the oldest in stock, or counts as demand.
    pub(crate) async fn deposit_for(&self, order: i64) -> Result<Option<(u32, Vec<u8>)>> {
        let choosing =
            "UPDATE book_order SET updated = ?, deposit = coalesce(deposit, (SELECT min(id) FROM deposit WHERE is_free))
             WHERE id = ? AND shares IS NULL AND failure IS NULL";
        let taking =
            "UPDATE deposit SET is_free = 0 WHERE id = (SELECT deposit FROM book_order WHERE id = ?) RETURNING id, key";
        self.0
            .with_transaction(|mut change| async move {
                query(choosing).bind(machine_time()).bind(order).execute(&mut *change).await?;
                let deposit = query_as::<_, (u32, Vec<u8>)>(taking).bind(order).fetch_all(&mut *change).await?.pop();
                change.commit().await?;
                Ok(deposit)
            })
            .await
    }

    /// The signers will never sign for this deposit.
    pub(crate) async fn discard(&self, deposit: u32) -> Result<()> {
        let discarding =
            query("UPDATE book_order SET deposit = NULL WHERE deposit = ? AND shares IS NULL").bind(deposit);
        Ok(discarding.execute(&self.0).await.map(drop)?)
    }

    pub(crate) async fn issued(&self, order: i64, shares: &Shares) -> Result<()> {
        let issuing =
            query("UPDATE book_order SET shares = ?, updated = ? WHERE id = ? AND shares IS NULL AND failure IS NULL");
        Ok(issuing.bind(json(shares)).bind(machine_time()).bind(order).execute(&self.0).await.map(drop)?)
    }

    /// Ends a pending order. Its credit goes back to the account, and its deposit into the stock.
    pub(crate) async fn fail(&self, order: i64, failure: Failure) -> Result<()> {
        let pending = "book_order WHERE id = ?1 AND shares IS NULL AND failure IS NULL";
        self.0
            .with_transaction(|mut change| async move {
                for statement in [
                    format!("UPDATE account SET credit = credit + 1 WHERE address = (SELECT account FROM {pending})"),
                    format!("UPDATE deposit SET is_free = 1 WHERE id = (SELECT deposit FROM {pending})"),
                    format!(
                        "UPDATE book_order SET deposit = NULL, failure = {} WHERE id = (SELECT id FROM {pending})",
                        failure as u16
                    ),
                ] {
                    query(AssertSqlSafe(statement)).bind(order).execute(&mut *change).await?;
                }
                Ok(change.commit().await?)
            })
            .await
    }

    pub(crate) async fn note_delivery(&self, order: i64, is_delivered: bool) -> Result<()> {
        let noting = query("UPDATE book_order SET is_delivered = ?, updated = ? WHERE id = ?").bind(is_delivered);
        Ok(noting.bind(machine_time()).bind(order).execute(&self.0).await.map(drop)?)
    }

    /// The signed orders that a device has not confirmed.
    pub(crate) async fn available(&self, account: &str, device: &str) -> Result<Vec<Order>> {
        let orders = "SELECT * FROM book_order WHERE account = ? AND device = ? AND shares IS NOT NULL AND NOT is_delivered LIMIT ?";
        Ok(query_as(orders).bind(account).bind(device).bind(MOST_LISTED).fetch_all(&self.0).await?)
    }

    /// The orders that go on although nobody asks: those that signers may have seen, and those for a webhook.
    pub(crate) async fn unattended(&self, untouched_since: i64) -> Result<Vec<Order>> {
        let orders = query_as(
            "SELECT * FROM book_order WHERE shares IS NULL AND failure IS NULL AND (deposit IS NOT NULL OR secret IS NOT NULL)
             AND updated <= ? ORDER BY updated LIMIT ?",
        );
        Ok(orders.bind(untouched_since).bind(MOST_LISTED).fetch_all(&self.0).await?)
    }

    pub(crate) async fn undelivered(&self) -> Result<Vec<Order>> {
        let orders = query_as(
            "SELECT * FROM book_order WHERE secret IS NOT NULL AND NOT is_delivered AND (shares IS NOT NULL OR failure IS NOT NULL)
             ORDER BY updated LIMIT ?",
        );
        Ok(orders.bind(MOST_LISTED).fetch_all(&self.0).await?)
    }

    /// Fails the pending orders whose date has passed, and removes old records.
    pub(crate) async fn expire(&self, now: TimeBounds) -> Result<()> {
        let today = EcashDay::containing(now.earliest())?;
        let expired =
            query_scalar("SELECT id FROM book_order WHERE shares IS NULL AND failure IS NULL AND expiration < ?");
        for order in expired.bind(today.timestamp()).fetch_all(&self.0).await? {
            self.fail(order, Failure::Expired).await?;
        }
        let old = i64::from(today.timestamp()) - KEPT_DAYS * DAY;
        query("DELETE FROM book_order WHERE expiration < ?").bind(old).execute(&self.0).await?;
        query("DELETE FROM expense WHERE at < ?").bind(old).execute(&self.0).await?;
        Ok(())
    }
}

pub(crate) fn no_credit() -> Error {
    Error::refused(402, "the account has no credit: redeem a voucher, or pay the proxy's operator")
}

pub(crate) fn found(order: Option<Order>) -> Result<Order> {
    order.ok_or_else(|| Error::refused(404, "there is no such order"))
}

async fn repeated(file: &mut SqliteConnection, request: &TicketbookRequest, owner: &Owner) -> Result<Option<Order>> {
    let order = query_as::<_, Order>("SELECT * FROM book_order WHERE digest = ?").bind(request.digest());
    match order.fetch_optional(file).await? {
        Some(order) if order.owner != *owner => Err(Error::refused(409, "this request belongs to another order")),
        order => Ok(order),
    }
}

fn parse<T: DeserializeOwned>(text: &str) -> sqlx::Result<T> {
    serde_json::from_str(text).map_err(|error| sqlx::Error::Decode(error.into()))
}

fn json(value: &impl serde::Serialize) -> String {
    serde_json::to_string(value).expect("it is a plain structure")
}
