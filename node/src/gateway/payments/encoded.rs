//! The latest payments as JSON. Each would otherwise be read from the database, and have its 13 points checked and encoded, for every signer.

use std::collections::VecDeque;
use std::sync::Arc;

use nym_ecash::{CredentialSpendingData, SerialNumber};
use parking_lot::Mutex;
use serde_json::value::{RawValue, to_raw_value};
use tokio::sync::OnceCell;

/// About 4 kB each. A signer that lags by more has its payments decoded again.
const MAX_PAYMENTS: usize = 512;

type Slot = Arc<OnceCell<Box<RawValue>>>;

#[derive(Default)]
pub(super) struct Encoded(Mutex<VecDeque<(SerialNumber, Slot)>>);

impl Encoded {
    /// Call it for each payment that the ledger takes, and for no other. It supersedes an earlier one with this ticket.
    pub(super) fn insert(&self, serial: SerialNumber, payment: &CredentialSpendingData) {
        let cell = OnceCell::new_with(to_raw_value(payment).ok());
        push(&mut self.0.lock(), serial, cell);
    }

    /// All callers with this ticket share it. If it is empty, they fill it from the database.
    pub(super) fn slot(&self, serial: SerialNumber) -> Slot {
        let mut latest = self.0.lock();
        let known = latest.iter().find(|(known, _)| *known == serial).map(|(_, slot)| slot.clone());
        known.unwrap_or_else(|| push(&mut latest, serial, OnceCell::new()))
    }
}

fn push(latest: &mut VecDeque<(SerialNumber, Slot)>, serial: SerialNumber, cell: OnceCell<Box<RawValue>>) -> Slot {
    let slot = Arc::new(cell);
    latest.truncate(MAX_PAYMENTS - 1);
    latest.push_front((serial, slot.clone()));
    slot
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ticket_has_its_newest_slot_until_others_displace_it() {
        let encoded = Encoded::default();
        let is_current = |slot| Arc::ptr_eq(slot, &encoded.slot([1; 48]));
        let first = encoded.slot([1; 48]);
        assert!(is_current(&first));
        let second = push(&mut encoded.0.lock(), [1; 48], OnceCell::new());
        for _ in 0..MAX_PAYMENTS {
            assert!(is_current(&second));
            push(&mut encoded.0.lock(), [2; 48], OnceCell::new());
        }
        assert!(!is_current(&first) && !is_current(&second));
    }
}
