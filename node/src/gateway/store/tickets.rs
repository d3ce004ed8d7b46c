//! The ledger's tables.

use std::collections::{BTreeMap, BTreeSet};

use nym_ecash::{EcashDay, PayInfo, SerialNumber};
use redb::{Key, ReadOnlyTable, ReadTransaction, ReadableTable, TableDefinition, TableError, Value, WriteTransaction};
use serde::Deserialize;

use crate::gateway::ledger::{
    Batch, Changes, Document, Ledger, Loss, Opinion, Receipt, Sale, SignerId, Stage, Ticket, Waiting,
};

/// By serial number: the [`Ticket`] in bincode.
pub(super) const LEDGER: TableDefinition<'_, &SerialNumber, &[u8]> = TableDefinition::new("ledger");
/// By serial number: the payment of a waiting ticket, as its client sent it.
pub(super) const PAYMENTS: TableDefinition<'_, &SerialNumber, &[u8]> = TableDefinition::new("payments");
/// When the batch was formed, and its concatenated serial numbers, whose SHA-256 is the commitment.
const BATCH: TableDefinition<'_, (), (i64, &[u8])> = TableDefinition::new("batch");
/// The deferred batches in the same form, by their first serial number.
const DEFERRED: TableDefinition<'_, &SerialNumber, (i64, &[u8])> = TableDefinition::new("deferred_batches");
/// The ledger's [`Document`].
const TOTALS: TableDefinition<'_, (), &[u8]> = TableDefinition::new("totals");
/// The quorum's key generations as JSON.
pub(super) const KEYS: TableDefinition<'_, (), &[u8]> = TableDefinition::new("verification_keys");
/// Format version 1, by serial number: the [`TicketV1`] in bincode.
pub(super) const TICKETS_V1: TableDefinition<'_, &SerialNumber, &[u8]> = TableDefinition::new("tickets");

#[derive(Deserialize)]
#[cfg_attr(test, derive(serde::Serialize))]
pub(super) struct TicketV1 {
    client: [u8; 32],
    payment: Vec<u8>,
    bytes: i64,
    epoch: u64,
    spent: EcashDay,
    accepted: BTreeSet<String>,
    refused: BTreeSet<String>,
    pub(super) stage: StageV1,
    is_peer: bool,
}

#[derive(Clone, Copy, Deserialize)]
#[cfg_attr(test, derive(serde::Serialize))]
pub(super) enum StageV1 {
    Taken,
    Confirmed,
    Void,
    Asked(i64),
    Paid(i64),
}

/// Reads a database of any format version. Tickets of version 1 become changes that are not written yet.
pub(super) fn read(transaction: &ReadTransaction) -> Result<Ledger, redb::Error> {
    let mut document = Document::default();
    if let Some(table) = optional(transaction, TOTALS)?
        && let Some(row) = table.get(())?
    {
        document = serde_json::from_slice(row.value()).map_err(damaged)?;
    }
    let batches = optional(transaction, BATCH)?;
    let batch = batches.as_ref().map(|table| table.get(())).transpose()?.flatten();
    let batch = batch.as_ref().map(|row| row.value()).map(|(formed_at, serials)| (formed_at, serials.as_chunks().0));
    let mut ledger = Ledger::restore(document, batch);
    if let Some(table) = optional(transaction, DEFERRED)? {
        for row in table.iter()? {
            let (_, batch) = row?;
            let (formed_at, serials) = batch.value();
            ledger.restore_deferred(formed_at, serials.as_chunks().0);
        }
    }
    if let Some(table) = optional(transaction, LEDGER)? {
        for row in table.iter()? {
            let (serial, ticket) = row?;
            ledger.restore_ticket(*serial.value(), bincode::deserialize(ticket.value()).map_err(damaged)?);
        }
    }
    // Both tables exist after a rollback to a release that does not check the version.
    if let Some(table) = optional(transaction, TICKETS_V1)? {
        let mut tickets = Vec::new();
        for row in table.iter()? {
            let (serial, ticket) = row?;
            // The earliest files end before `is_peer`.
            tickets.push((*serial.value(), bincode::deserialize(&[ticket.value(), &[0]].concat()).map_err(damaged)?));
        }
        import(&mut ledger, tickets)?;
    }
    Ok(ledger)
}

pub(super) fn write(transaction: &WriteTransaction, changes: &Changes) -> Result<(), redb::Error> {
    let (mut tickets, mut payments) = (transaction.open_table(LEDGER)?, transaction.open_table(PAYMENTS)?);
    for (serial, payment) in &changes.payments {
        payments.insert(serial, payment.as_slice())?;
    }
    for (serial, ticket) in &changes.tickets {
        match ticket {
            Some(ticket) => {
                tickets.insert(serial, bincode::serialize(ticket).expect("a ticket is plain data").as_slice())?
            }
            None => tickets.remove(serial)?,
        };
        if ticket.as_ref().and_then(Ticket::waiting).is_none() {
            payments.remove(serial)?;
        }
    }
    if changes.is_batch_changed {
        let mut table = transaction.open_table(BATCH)?;
        match &changes.batch {
            Some(batch) => table.insert((), (batch.formed_at, batch.serials.as_flattened()))?,
            None => table.remove(())?,
        };
        write_deferred(transaction, &changes.deferred)?;
    }
    let document = serde_json::to_vec(&changes.document).expect("the totals are plain data");
    transaction.open_table(TOTALS)?.insert((), document.as_slice())?;
    Ok(())
}

/// A batch has up to 480 kB, so those that are stored are not written again.
fn write_deferred(transaction: &WriteTransaction, batches: &[Batch]) -> Result<(), redb::Error> {
    let mut missing: BTreeMap<&SerialNumber, (i64, &[u8])> = batches
        .iter()
        .filter_map(|batch| Some((batch.serials.first()?, (batch.formed_at, batch.serials.as_flattened()))))
        .collect();
    let mut table = transaction.open_table(DEFERRED)?;
    table.retain(|first, stored| missing.get(first) == Some(&stored) && missing.remove(first).is_some())?;
    for (first, batch) in missing {
        table.insert(first, batch)?;
    }
    Ok(())
}

pub(super) fn optional<K: Key + 'static, V: Value + 'static>(
    transaction: &ReadTransaction,
    table: TableDefinition<'_, K, V>,
) -> Result<Option<ReadOnlyTable<K, V>>, redb::Error> {
    match transaction.open_table(table) {
        Err(TableError::TableDoesNotExist(_)) => Ok(None),
        table => Ok(Some(table?)),
    }
}

fn import(ledger: &mut Ledger, mut tickets: Vec<(SerialNumber, TicketV1)>) -> Result<(), redb::Error> {
    tickets.retain(|(serial, _)| ledger.ticket(serial).is_none());
    tickets.sort_by_key(|(_, ticket)| ticket.spent);
    let (mut asked, mut asked_at, mut paid_at) = (Vec::new(), 0, None);
    for (serial, TicketV1 { client, payment, bytes, epoch, spent, accepted, refused, stage, is_peer }) in tickets {
        // Pay info, date and epoch end a payment. Decoding the curve points before them would make the upgrade slow.
        let pay_info = payment.split_last_chunk::<12>().and_then(|(start, _)| start.last_chunk());
        let pay_info = PayInfo(*pay_info.ok_or_else(|| damaged("a payment is too short"))?);
        let waiting = |is_confirmed| {
            let opinions = accepted.iter().map(|signer| (SignerId::of(signer), Opinion::Accepted)).collect();
            let sale = Some(Sale { client, is_peer, bytes, epoch });
            Stage::Waiting(Box::new(Waiting { sale, opinions, is_confirmed, ..Waiting::default() }))
        };
        let stage = match stage {
            StageV1::Void if !refused.is_empty() => Stage::Lost(Loss::DoubleSpent),
            // Version 1 gave a ticket up after a day without confirmation. It may still be paid.
            StageV1::Void | StageV1::Taken => waiting(false),
            StageV1::Confirmed => waiting(true),
            StageV1::Asked(time) => {
                asked.push(serial);
                asked_at = time;
                waiting(true)
            }
            StageV1::Paid(time) => {
                paid_at = paid_at.max(Some(time));
                Stage::Paid
            }
        };
        let receipt = Some(Receipt::new(&client, is_peer, &pay_info));
        ledger.add(serial, Ticket { spent, receipt, stage }, Some(payment));
    }
    // Version 1 committed to them in this order.
    asked.sort_unstable();
    ledger.begin_batch(asked, asked_at);
    if let Some(time) = paid_at {
        ledger.note_payout_time(time);
    }
    Ok(())
}

fn damaged(error: impl std::fmt::Display) -> redb::Error {
    redb::Error::Corrupted(format!("the ticket ledger: {error}"))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use std::io;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use cosmwasm_std::Coin;
    use nym_api_requests::payouts::BatchStatus;
    use nyxd_client::ecash::contract::types::Payment;
    use redb::backends::InMemoryBackend;
    use redb::{Database, StorageBackend};
    use sha2::{Digest, Sha384};

    use super::*;

    /// Counts the bytes that are read and written.
    #[derive(Debug)]
    struct Counting(InMemoryBackend, Arc<AtomicUsize>);

    impl StorageBackend for Counting {
        fn len(&self) -> io::Result<u64> {
            self.0.len()
        }

        fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
            self.1.fetch_add(out.len(), Ordering::Relaxed);
            self.0.read(offset, out)
        }

        fn set_len(&self, len: u64) -> io::Result<()> {
            self.0.set_len(len)
        }

        fn sync_data(&self) -> io::Result<()> {
            Ok(())
        }

        fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
            self.1.fetch_add(data.len(), Ordering::Relaxed);
            self.0.write(offset, data)
        }
    }

    /// The bytes that a database without a cache moves to take 20 tickets and have them paid, while so many others wait.
    fn traffic(waiting: usize) -> usize {
        let bytes = Arc::new(AtomicUsize::new(0));
        let backend = Counting(InMemoryBackend::new(), bytes.clone());
        let database = Database::builder().set_cache_size(0).create_with_backend(backend).unwrap();
        let commit = |ledger: &mut Ledger| {
            let (transaction, changes) = (database.begin_write().unwrap(), ledger.begin_write().unwrap());
            write(&transaction, &changes).unwrap();
            transaction.commit().unwrap();
            ledger.end_write(changes, true);
        };
        let take = |ledger: &mut Ledger, number: usize| {
            let serial: SerialNumber = Sha384::digest(number.to_be_bytes()).into();
            let (spent, stage) = (EcashDay::containing(86_400).unwrap(), Stage::Waiting(Box::default()));
            ledger.add(serial, Ticket { spent, receipt: None, stage }, Some(vec![7; 1278]));
            serial
        };
        let mut ledger = Ledger::restore(Document::default(), None);
        (0..waiting).for_each(|number| _ = take(&mut ledger, number));
        commit(&mut ledger);

        bytes.store(0, Ordering::Relaxed);
        let mut batch = Vec::new();
        for number in waiting..waiting + 20 {
            let serial = take(&mut ledger, number);
            commit(&mut ledger);
            ledger.note(serial, SignerId::of("signer"), Opinion::Accepted);
            batch.push(serial);
        }
        ledger.begin_batch(batch, 0);
        commit(&mut ledger);
        ledger.note_status(&BatchStatus::Paid(Payment { amount: Coin::new(1_u128, "unym"), height: 1 }), 0);
        commit(&mut ledger);
        assert_eq!(ledger.earnings().paid, 20);
        bytes.load(Ordering::Relaxed)
    }

    #[test]
    fn other_tickets_add_to_the_work_for_one_only_by_the_depth_of_the_trees() {
        let (few, many) = (traffic(500), traffic(10_000));
        assert!(many < 2 * few, "{few} bytes among 500 tickets, and {many} among 10,000");
    }
}
