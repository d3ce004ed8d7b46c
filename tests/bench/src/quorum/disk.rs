//! The size of a signer's database in the steady state, and what it writes, scaled to a million tickets a day.
//!
//! Copies of one payment go through the signer's storage under random serial numbers. They are claimed for payouts and removed
//! as the signer does it, so that the pages are as full as after long service.

use anyhow::{Context, Result, ensure};
use ed25519_dalek::SigningKey;
use futures::future::try_join_all;
use nym_api::storage::{Batch, IssuedRecord, Promise, RequestIdentity, Storage, TicketRecord};
use nym_api_requests::PayeeStatement;
use nym_api_requests::filter::fingerprint;
use nym_api_requests::payouts::{PAYABLE_DAYS, RETENTION_DAYS};
use nym_ecash::{BlindedSignature, CredentialSpendingData, EcashDay, SerialNumber, TicketType};
use rand::RngCore;
use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{AssertSqlSafe, ConnectOptions, SqliteConnection};

use crate::row::{Goal, Row};

/// Every ticket of the first half is replaced in the second.
const DAYS: u32 = 2 * (RETENTION_DAYS + 1);
/// The cleaner runs every two hours.
const CLEANINGS_A_DAY: u32 = 12;
const TICKETS_PER_CLEANING: u8 = 250;
const TICKETS_PER_BOOK: u8 = 50;
const TICKETS_A_DAY: f64 = CLEANINGS_A_DAY as f64 * TICKETS_PER_CLEANING as f64;
/// Their tickets share commits, so the database fills quickly. While writes are counted, each ticket has a commit of its own.
const FEW_PROVIDERS: u8 = 5;
const ACCOUNT: &str = "n1deatz5fv99mvdhykf7w07m5zw7wmsjluj2350t";
/// SQLite stores large numbers in more bytes, so rows are numbered as after a year. This one goes with the first cleaning.
const AFTER_A_YEAR: &str = "INSERT INTO verified_tickets
    (id, ticket_data, serial_number, spending_date, verified_at, provider_id, coin_index_proof)
    VALUES (365000000, x'', x'', '', 0, 0, 0)";
const FIRST_DEPOSIT: u32 = 7_300_000;
/// What the database holds, with a pattern for the names of its tables and indices.
const PARTS: [(&str, &str); 5] = [
    ("records of tickets", "*verified_tickets*"),
    ("whole payments", "payment*"),
    ("spent-ticket lists", "spent_*"),
    ("issued ticketbooks", "issued_*"),
    ("used deposits of 44 days", "deposit_*"),
];

/// A signer's storage, and a second connection that measures it.
struct Signer {
    storage: Storage,
    database: SqliteConnection,
    payment: CredentialSpendingData,
    deposit: u32,
    proposal_id: u64,
}

/// The file at its largest, which is before a day's tickets are removed, its parts, and what a further day writes. Nothing else in
/// this process may write meanwhile.
pub async fn measure(payment: CredentialSpendingData) -> Result<Vec<Row>> {
    let folder = tempfile::tempdir()?;
    let path = folder.path().join("db.sqlite");
    let storage = Storage::open(&path).await?;
    let mut database = SqliteConnectOptions::new().filename(&path).connect().await?;
    sqlx::query(AFTER_A_YEAR).execute(&mut database).await?;
    let (mut signer, mut largest) =
        (Signer { storage, database, payment, deposit: FIRST_DEPOSIT, proposal_id: 0 }, 0.0_f64);
    for day in 0..DAYS {
        largest = largest.max(signer.pass_day(day, FEW_PROVIDERS).await?);
    }
    let mut rows = vec![Row::new("database at a million tickets a day", largest, "GB", Goal::AtMost(20.0))];
    for (part, names) in PARTS {
        let size = format!("SELECT SUM(pgsize) FROM dbstat WHERE name GLOB '{names}'");
        rows.push(Row::figure(format!("of that, {part}"), gigabytes(&mut signer.database, &size).await?, "GB"));
    }
    let before = written()?;
    signer.pass_day(DAYS, TICKETS_PER_CLEANING).await?;
    for (work, (after, before)) in
        ["written in a day", "the same, in the disk's blocks"].into_iter().zip(written()?.into_iter().zip(before))
    {
        rows.push(Row::figure(work, (after - before) / TICKETS_A_DAY / 1e3, "GB"));
    }
    signer.storage.close().await;
    Ok(rows)
}

impl Signer {
    /// The providers take turns, and the tickets of one turn arrive together. Returns the file's largest size.
    async fn pass_day(&mut self, day: u32, providers: u8) -> Result<f64> {
        let (storage, today) = (&self.storage, self.payment.spend_date.plus_days(day)?);
        let (mut unpaid, mut listed, mut largest) = (vec![Vec::new(); providers.into()], 0, 0.0_f64);
        for cleaning in 0..CLEANINGS_A_DAY {
            let now = i64::from(today.timestamp() + cleaning * 86_400 / CLEANINGS_A_DAY);
            for _ in 0..TICKETS_PER_CLEANING / TICKETS_PER_BOOK {
                issue(storage, &self.payment, self.deposit, today).await?;
                self.deposit += 1;
            }
            let mut entries = Vec::new();
            for (provider, unpaid) in (0..).zip(&mut unpaid) {
                let serials = spend(storage, &self.payment, provider, TICKETS_PER_CLEANING / providers, now).await?;
                entries.extend(serials.iter().map(fingerprint));
                unpaid.extend(serials);
            }
            storage.append_aggregate(today, listed, entries).await?;
            listed += usize::from(TICKETS_PER_CLEANING);
            let file = "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size";
            largest = largest.max(gigabytes(&mut self.database, file).await?);
            clean(storage, now).await?;
        }
        for (provider, serials) in (0..).zip(unpaid) {
            let now = i64::from(today.timestamp());
            storage.state_payee(PayeeStatement::sign(&identity(provider), "nyx", ACCOUNT, now)).await?;
            self.proposal_id += 1;
            let batch = Batch { proposal_id: self.proposal_id, account: ACCOUNT.into(), serials };
            let obstacle = storage.claim(batch, now, now).await?;
            ensure!(obstacle.is_none(), "tickets were not claimed: {obstacle:?}");
            storage.note_promise(self.proposal_id, Promise::Paid).await?;
        }
        Ok(largest)
    }
}

/// The bytes that this process has passed to the kernel, and those that the kernel has had to write for them.
fn written() -> Result<[f64; 2]> {
    let counters = std::fs::read_to_string("/proc/self/io")?;
    let counter = |name: &str| -> Result<f64> {
        Ok(counters
            .lines()
            .find_map(|line| line.strip_prefix(name))
            .context("the kernel does not count writes")?
            .parse()?)
    };
    Ok([counter("wchar: ")?, counter("write_bytes: ")?])
}

fn identity(provider: u8) -> SigningKey {
    SigningKey::from_bytes(&[provider; 32])
}

fn random<const N: usize>() -> [u8; N] {
    let mut bytes = [0; N];
    rand::thread_rng().fill_bytes(&mut bytes);
    bytes
}

async fn issue(storage: &Storage, payment: &CredentialSpendingData, deposit_id: u32, today: EcashDay) -> Result<()> {
    let (expiration, ticket_type) = (today.default_expiration()?, TicketType::V1MixnetEntry);
    let request = RequestIdentity { hash: random(), commitments: random(), expiration, ticket_type };
    let answer = BlindedSignature { h: payment.payment.sig.h, c: payment.payment.sig.s };
    storage
        .store_issued(IssuedRecord { deposit_id, request, user: random(), epoch_id: 1, answer, today }, |_| true)
        .await?;
    Ok(())
}

async fn spend(
    storage: &Storage,
    payment: &CredentialSpendingData,
    provider: u8,
    tickets: u8,
    now: i64,
) -> Result<Vec<SerialNumber>> {
    let mut data = CredentialSpendingData { spend_date: EcashDay::containing(now)?, ..payment.clone() };
    data.pay_info.0[40..].copy_from_slice(identity(provider).verifying_key().as_bytes());
    let serials: Vec<SerialNumber> = (0..tickets).map(|_| random()).collect();
    try_join_all(
        serials.iter().map(|&serial| storage.store_spending(TicketRecord { serial, data: data.clone(), now })),
    )
    .await?;
    Ok(serials)
}

/// What the signer's cleaner does with the default settings.
async fn clean(storage: &Storage, now: i64) -> Result<()> {
    let today = EcashDay::containing(now)?;
    storage.remove_answers_before(today.minus_days(2)?).await?;
    storage.remove_spent_before(today.minus_days(RETENTION_DAYS)?).await?;
    storage.remove_payments(now).await?;
    storage.forget_buyers_before(today.minus_days(PAYABLE_DAYS)?).await?;
    storage.give_back_space().await?;
    Ok(())
}

/// The bytes that a query returns, as they would be at a million tickets a day.
#[allow(clippy::cast_precision_loss, reason = "far below 2^52")]
async fn gigabytes(database: &mut SqliteConnection, query: &str) -> Result<f64> {
    let bytes: i64 = sqlx::query_scalar(AssertSqlSafe(query)).fetch_one(database).await?;
    Ok(bytes as f64 / TICKETS_A_DAY / 1e3)
}
