//! What the store has to write. It takes all changes at once, so the file always holds a state that the ledger has had.

use std::collections::BTreeSet;

use nym_ecash::SerialNumber;
use serde::{Deserialize, Serialize};

use super::{Account, Batch, Ledger, Ticket, Totals};

/// Forgotten tickets that one write removes. A whole day's would hold up the acks that wait for the same write.
const REMOVED_AT_ONCE: usize = 1000;

/// The ledger apart from tickets and batch. Stored as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Document {
    totals: Totals,
    account: Account,
}

/// The content of one write.
pub(crate) struct Changes {
    /// `None` removes the ticket.
    pub(crate) tickets: Vec<(SerialNumber, Option<Ticket>)>,
    pub(crate) payments: Vec<(SerialNumber, Vec<u8>)>,
    pub(crate) is_batch_changed: bool,
    pub(crate) batch: Option<Batch>,
    pub(crate) deferred: Vec<Batch>,
    pub(crate) document: Document,
}

#[derive(Debug, Default)]
pub(super) struct Unwritten {
    tickets: BTreeSet<SerialNumber>,
    pub(super) forgotten: Vec<SerialNumber>,
    is_batch_changed: bool,
    /// As it is on disk.
    document: Document,
}

impl Ledger {
    /// A ledger that tracks its changes. `batch` is the time and the tickets of the stored one.
    pub(crate) fn restore(document: Document, batch: Option<(i64, &[SerialNumber])>) -> Self {
        let Document { totals, account } = document.clone();
        let batch = batch.map(|(formed_at, serials)| Batch { serials: serials.into(), formed_at, proposal: None });
        Self {
            totals,
            account,
            batch,
            unwritten: Some(Unwritten { document, ..Unwritten::default() }),
            ..Self::default()
        }
    }

    pub(crate) fn restore_deferred(&mut self, formed_at: i64, serials: &[SerialNumber]) {
        let index = self.deferred.partition_point(|batch| batch.formed_at <= formed_at);
        self.deferred.insert(index, Batch { serials: serials.into(), formed_at, proposal: None });
    }

    pub(crate) fn restore_ticket(&mut self, serial: SerialNumber, ticket: Ticket) {
        if let Some(waiting) = ticket.waiting() {
            self.waiting.insert(waiting.number, serial);
            self.unconfirmed += u64::from(!waiting.is_confirmed);
        }
        self.tickets.insert(serial, ticket);
    }

    /// A waiting ticket's payment, unless it is on disk.
    pub(crate) fn unwritten_payment(&self, serial: &SerialNumber) -> Option<Vec<u8>> {
        self.payments.get(serial).cloned()
    }

    /// What has changed, if anything. The caller reports the result to [`Self::end_write`].
    pub(crate) fn begin_write(&mut self) -> Option<Changes> {
        let unwritten = self.unwritten.as_mut()?;
        let mut serials = std::mem::take(&mut unwritten.tickets);
        serials.extend(unwritten.forgotten.drain(unwritten.forgotten.len().saturating_sub(REMOVED_AT_ONCE)..));
        let is_batch_changed = std::mem::take(&mut unwritten.is_batch_changed);
        let document = Document { totals: self.totals.clone(), account: self.account.clone() };
        if serials.is_empty() && !is_batch_changed && document == unwritten.document {
            return None;
        }
        Some(Changes {
            tickets: serials.into_iter().map(|serial| (serial, self.tickets.get(&serial).cloned())).collect(),
            payments: self.payments.iter().map(|(serial, payment)| (*serial, payment.clone())).collect(),
            is_batch_changed,
            batch: self.batch.clone(),
            deferred: self.deferred.clone(),
            document,
        })
    }

    pub(crate) fn end_write(&mut self, changes: Changes, is_stored: bool) {
        let Some(unwritten) = &mut self.unwritten else { return };
        if is_stored {
            unwritten.document = changes.document;
            for (serial, _) in changes.payments {
                self.payments.remove(&serial);
            }
        } else {
            unwritten.tickets.extend(changes.tickets.into_iter().map(|(serial, _)| serial));
            unwritten.is_batch_changed |= changes.is_batch_changed;
        }
    }

    pub(super) fn touch(&mut self, serial: SerialNumber) {
        if let Some(unwritten) = &mut self.unwritten {
            unwritten.tickets.insert(serial);
        }
    }

    pub(super) fn set_batch(&mut self, batch: Option<Batch>) {
        self.batch = batch;
        self.touch_batches();
    }

    pub(super) fn touch_batches(&mut self) {
        if let Some(unwritten) = &mut self.unwritten {
            unwritten.is_batch_changed = true;
        }
    }
}
