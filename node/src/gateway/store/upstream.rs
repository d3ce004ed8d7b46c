//! Imports upstream's `clients.sqlite`, which is only read (6.5).
//!
//! An operator may go back to upstream's program and return. So the database remembers each row that it has imported, and a later
//! import applies only what upstream's program has changed since.

mod rows;
#[cfg(test)]
mod tests;

use std::collections::HashSet;
use std::fmt;
use std::path::Path;

use nym_ecash::{CredentialSpendingData, EcashDay, PayInfo};
use nym_files::folder_of;
use nym_server::{DatabaseCopy, database_stamp};
use redb::{Database, ReadableDatabase, ReadableTable, Table, TableDefinition, WriteTransaction};
use sha2::{Digest, Sha256};

use self::rows::{Balance, Rows, valid};
use super::{BANDWIDTH, CLIENTS, MESSAGES, PEERS, Record, open_current, tickets, unusable};
use crate::NodeError;
use crate::gateway::clients::{Bandwidth, SECONDS_PER_DAY};
use crate::gateway::ledger::{Receipt, Sale, Stage, Ticket, Waiting};
use crate::vpn::registry::PLACES;

/// The folder for the copy that is read.
const SCRATCH: &str = ".import";
/// By [`name`]: the balance of a client or peer as upstream had it; zeros for anything else.
const IMPORTED: TableDefinition<'_, &[u8; 32], Balance> = TableDefinition::new("imported");

/// What is still of use in upstream's client database.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Import {
    /// Registered clients.
    pub clients: usize,
    /// Bytes that clients and peers may still send.
    pub bandwidth: u64,
    /// Messages that wait for clients.
    pub messages: usize,
    /// VPN peers with a balance.
    pub peers: usize,
    /// Tickets that are neither redeemed nor too old for it.
    pub tickets: usize,
    /// Rows that are damaged, and messages beyond the gateway's limit.
    pub left_out: usize,
}

struct Imported<'t>(Table<'t, &'static [u8; 32], Balance>);

impl Import {
    /// Counts what a start would import from `source`. It reads a copy in the system's temporary folder, or beside `source`
    /// if that is read-only.
    ///
    /// # Errors
    /// [`NodeError::Clients`].
    pub async fn preview(source: &Path) -> Result<Self, NodeError> {
        let now = crate::unix_time();
        let scratch = tempfile::tempdir().or_else(|_| tempfile::tempdir_in(folder_of(source)));
        let scratch = scratch.map_err(|error| unreadable(source, &error))?;
        Ok(Self::count(&read(source, scratch.path(), now).await?, now))
    }

    /// Imports all or nothing into the database `file`. `now` is in Unix seconds.
    pub(crate) async fn run(source: &Path, file: &Path, now: u64) -> Result<(), NodeError> {
        let stamp = database_stamp(source).map_err(|error| unreadable(source, &error))?;
        let stamp = name("file", &[stamp.as_bytes()]);
        let database = open_current(file).map_err(unusable(file))?;
        if is_imported(&database, &stamp).map_err(unusable(file))? {
            return Ok(());
        }
        let rows = read(source, folder_of(file), now).await?;
        let found = Self::count(&rows, now);
        write(&database, rows, stamp, now).map_err(unusable(file))?;
        tracing::info!("imported {}, which has {found}", source.display());
        Ok(())
    }

    fn count(rows: &Rows, now: u64) -> Self {
        let balances =
            rows.clients.iter().map(|client| client.balance).chain(rows.peers.iter().map(|peer| peer.balance));
        Self {
            clients: rows.clients.len(),
            bandwidth: balances.map(|balance| valid(balance, now).max(0).cast_unsigned()).fold(0, u64::saturating_add),
            messages: rows.messages.len(),
            peers: rows.peers.iter().filter(|peer| valid(peer.balance, now) > 0).count(),
            tickets: rows.tickets.iter().filter(|ticket| !ticket.is_redeemed).count(),
            left_out: rows.unreadable,
        }
    }
}

impl fmt::Display for Import {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { clients, bandwidth, messages, peers, tickets, left_out } = self;
        let megabytes = bandwidth / 1_000_000;
        write!(
            formatter,
            "{clients} clients and {peers} VPN peers with {megabytes} MB of bandwidth, {messages} stored messages and \
             {tickets} unredeemed tickets"
        )?;
        if *left_out > 0 { write!(formatter, "; {left_out} damaged or excess rows are left out") } else { Ok(()) }
    }
}

async fn read(source: &Path, scratch: &Path, now: u64) -> Result<Rows, NodeError> {
    let folder = scratch.join(SCRATCH);
    let copy = DatabaseCopy::new(source, folder).map_err(|error| unreadable(source, &error))?;
    Rows::read(&copy.path(), now).await.map_err(|error| unreadable(source, &error))
}

fn unreadable(source: &Path, error: &dyn fmt::Display) -> NodeError {
    let reason = format!("{error}; to start without its clients, bandwidth and tickets, move the file away");
    NodeError::Clients { path: source.to_owned(), reason }
}

fn name(kind: &str, parts: &[&[u8]]) -> [u8; 32] {
    parts.iter().fold(Sha256::new_with_prefix(kind), Digest::chain_update).finalize().into()
}

fn is_imported(database: &Database, stamp: &[u8; 32]) -> Result<bool, redb::Error> {
    let Some(table) = tickets::optional(&database.begin_read()?, IMPORTED)? else { return Ok(false) };
    Ok(table.get(stamp)?.is_some())
}

fn write(database: &Database, rows: Rows, stamp: [u8; 32], now: u64) -> Result<(), redb::Error> {
    let mut ledger = tickets::read(&database.begin_read()?)?;
    let transaction = database.begin_write()?;
    let mut imported = Imported(transaction.open_table(IMPORTED)?);
    imported.clients(&transaction, &rows, now)?;
    imported.messages(&transaction, &rows)?;
    imported.peers(&transaction, &rows, now)?;
    for row in rows.tickets {
        if imported.is_new(name("ticket", &[&row.serial]))? && ledger.ticket(&row.serial).is_none() {
            ticket(&row).into_iter().for_each(|ticket| ledger.add(row.serial, ticket, row.payment.clone()));
        }
    }
    if let Some(changes) = ledger.begin_write() {
        tickets::write(&transaction, &changes)?;
    }
    imported.is_new(stamp)?;
    drop(imported);
    Ok(transaction.commit()?)
}

/// A ticket without its payment waits until the signers list it as unpaid.
fn ticket(row: &rows::Ticket) -> Option<Ticket> {
    let (client, is_peer) = row.payer.unwrap_or_default();
    let data = row.payment.as_ref().and_then(|payment| CredentialSpendingData::from_bytes(payment).ok());
    let sale = data.as_ref().and_then(|data| {
        let bytes = data.payment.ticket_type().ok()?.bandwidth().try_into().ok()?;
        Some(Sale { client, is_peer, bytes, epoch: data.epoch_id })
    });
    let waiting = Waiting { sale, is_confirmed: row.payment.is_none(), ..Waiting::default() };
    Some(Ticket {
        spent: data.as_ref().map(|data| data.spend_date).or(EcashDay::containing(row.received_at).ok())?,
        // With any receipt, the ticket buys no bandwidth again.
        receipt: Some(Receipt::new(&client, is_peer, &data.map_or(PayInfo([0; 72]), |data| data.pay_info))),
        stage: if row.is_redeemed { Stage::Paid } else { Stage::Waiting(Box::new(waiting)) },
    })
}

impl Imported<'_> {
    fn is_new(&mut self, name: [u8; 32]) -> Result<bool, redb::Error> {
        Ok(self.0.insert(&name, (0, 0))?.is_none())
    }

    /// By how many bytes upstream has changed a balance since the last import.
    fn growth(&mut self, name: [u8; 32], balance: Balance, now: u64) -> Result<i64, redb::Error> {
        let before = self.0.insert(&name, balance)?.map_or(0, |before| valid(before.value(), now));
        Ok(valid(balance, now).saturating_sub(before))
    }

    fn clients(&mut self, transaction: &WriteTransaction, rows: &Rows, now: u64) -> Result<(), redb::Error> {
        let (mut clients, mut balances) = (transaction.open_table(CLIENTS)?, transaction.open_table(BANDWIDTH)?);
        for row in &rows.clients {
            let known =
                clients.get(&row.identity)?.map(|record| Record::from_bytes(record.value(), Bandwidth::default()));
            let has_new_key = self.is_new(name("key", &[&row.identity, &row.key]))?;
            let growth = self.growth(name("client", &[&row.identity]), row.balance, now)?;
            // This gateway has forgotten it since.
            if known.is_none() && !has_new_key && growth <= 0 {
                continue;
            }
            let authenticated = row.authenticated.unwrap_or(now.saturating_sub(SECONDS_PER_DAY)).min(now);
            let record = Record {
                key: known.filter(|_| !has_new_key).map_or(row.key, |known| known.key),
                authenticated: known.map_or(authenticated, |known| known.authenticated.max(authenticated)),
                bandwidth: Bandwidth::default(),
            };
            clients.insert(&row.identity, &record.to_bytes())?;
            let own = balances.get(&row.identity)?.map(|balance| balance.value()).unwrap_or_default();
            balances
                .insert(&row.identity, (valid(own, now).saturating_add(growth).max(0), own.1.max(row.balance.1)))?;
        }
        Ok(())
    }

    fn messages(&mut self, transaction: &WriteTransaction, rows: &Rows) -> Result<(), redb::Error> {
        let mut messages = transaction.open_table(MESSAGES)?;
        let first = messages.last()?.map_or(0, |(number, _)| number.value() + 1);
        for (number, row) in (first..).zip(&rows.messages) {
            if self.is_new(name("message", &[&row.client, &row.content]))? {
                messages.insert(number, (&row.client, row.expires, row.content.as_slice()))?;
            }
        }
        Ok(())
    }

    fn peers(&mut self, transaction: &WriteTransaction, rows: &Rows, now: u64) -> Result<(), redb::Error> {
        let mut peers = transaction.open_table(PEERS)?;
        let mut taken = peers.iter()?.map(|row| Ok(row?.1.value().3)).collect::<Result<HashSet<u16>, redb::Error>>()?;
        let mut free = PLACES.rev();
        for row in &rows.peers {
            let growth = self.growth(name("peer", &[&row.key]), row.balance, now)?;
            let known = peers.get(&row.key)?.map(|record| record.value());
            let record = match known {
                Some((psk, is_proven, is_exit, place, bytes, absence)) => {
                    (psk, is_proven, is_exit, place, bytes.saturating_add_signed(growth), absence)
                }
                None if growth > 0 => {
                    // A peer that gets other addresses learns them when it registers again.
                    let own =
                        row.place.map(|place| place.0).filter(|place| PLACES.contains(place) && taken.insert(*place));
                    let Some(place) = own.or_else(|| free.find(|place| taken.insert(*place))) else { continue };
                    (row.psk, false, row.is_exit, place, growth.cast_unsigned(), 0)
                }
                None => continue,
            };
            peers.insert(&row.key, record)?;
        }
        Ok(())
    }
}
