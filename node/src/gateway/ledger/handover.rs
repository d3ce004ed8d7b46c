//! A change of the node's bond or identity key. The tickets from before it are paid at once, and as before it
//! (`docs/protocol/payouts.md` §3.2).

use std::fmt;

use nym_api_requests::payouts::Bond;
use serde::{Deserialize, Serialize};

use super::{Ledger, Totals};

/// Seconds after which later tickets wait no longer. It outlasts a pause of payouts, and leaves them half of their life.
const MAX_HANDOVER: i64 = 7 * 86_400;

/// Stored as JSON.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Tenure {
    /// The key that new tickets name. The operator may overwrite its file, and only it can approve their payout.
    key: Option<Seed>,
    /// As it was last read.
    bond: Option<Bond>,
    /// The bond's owner, which outlasts the bond and a handover.
    owner: Option<String>,
    /// While the bond has another owner than `owner`.
    transfer: Option<Handover>,
    /// While tickets name this earlier key.
    former_key: Option<(Seed, Handover)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Handover {
    /// Tickets with a lower number are from before the change.
    below: u64,
    /// When the payout task first saw it, in Unix seconds.
    since: Option<i64>,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Seed([u8; 32]);

impl fmt::Debug for Seed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("<secret>")
    }
}

impl Ledger {
    /// Notes the private identity key at a start. Returns the former one while tickets that name it are to be paid.
    pub(crate) fn note_key(&mut self, key: [u8; 32]) -> Option<[u8; 32]> {
        let Totals { tenure, next_number, due_below, .. } = &mut self.totals;
        if let Some(earlier) = tenure.key.replace(Seed(key)).filter(|earlier| earlier.0 != key) {
            *due_below = *next_number;
            tenure.former_key.get_or_insert((earlier, Handover { below: *next_number, since: None }));
        }
        tenure.former_key.map(|(seed, _)| seed.0)
    }

    /// Notes the bond that the chain has at its time `now`, and ends the handovers whose payouts have passed.
    pub(crate) fn note_bond(&mut self, bond: Option<Bond>, now: i64) {
        let oldest = self.waiting.iter().find(|(_, serial)| self.is_unbatched(serial)).map(|(number, _)| *number);
        let has_batch = self.batch.is_some();
        let has_ended = |handover: &mut Handover| {
            let is_over = now.saturating_sub(*handover.since.get_or_insert(now)) >= MAX_HANDOVER;
            !has_batch && (is_over || oldest.is_none_or(|oldest| oldest >= handover.below))
        };
        let Totals { tenure, next_number, due_below, .. } = &mut self.totals;
        if tenure.owner.is_some() && tenure.bond != bond {
            *due_below = *next_number;
            if bond.as_ref().is_some_and(|bond| tenure.owner.as_ref() != Some(&bond.owner)) {
                tenure.transfer.get_or_insert(Handover { below: *next_number, since: None });
            }
        }
        tenure.transfer.take_if(has_ended);
        tenure.former_key.take_if(|(_, handover)| has_ended(handover));
        if let Some(bond) = bond.as_ref().filter(|_| tenure.transfer.is_none()) {
            tenure.owner = Some(bond.owner.clone());
        }
        tenure.bond = bond;
    }

    /// The default payee of the next batch, on a network that pays only bonded nodes.
    pub(crate) fn owner(&self) -> Option<String> {
        self.totals.tenure.owner.clone()
    }

    /// Whether the tickets of the next batch name the former key.
    pub(crate) fn has_former_key(&self) -> bool {
        self.totals.tenure.former_key.is_some()
    }

    /// The number of the first ticket that has to wait for the end of a handover.
    pub(super) fn held_from(&self) -> u64 {
        let Tenure { transfer, former_key, .. } = &self.totals.tenure;
        let handovers = transfer.iter().chain(former_key.iter().map(|(_, handover)| handover));
        handovers.map(|handover| handover.below).min().unwrap_or(u64::MAX)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use nym_ecash::EcashDay;

    use super::super::{Stage, Ticket};
    use super::*;

    fn take(ledger: &mut Ledger, serial: u8) {
        let spent = EcashDay::containing(86_400).unwrap();
        ledger.add([serial; 48], Ticket { spent, receipt: None, stage: Stage::Waiting(Box::default()) }, None);
    }

    fn bond(owner: &str) -> Option<Bond> {
        Some(Bond { owner: owner.into(), is_unbonding: false })
    }

    /// A bonded gateway that has just been paid, and has one further ticket.
    fn serving() -> Ledger {
        let mut ledger = Ledger::default();
        assert_eq!(ledger.note_key([1; 32]), None);
        ledger.note_bond(bond("seller"), 0);
        ledger.note_payout_time(0);
        take(&mut ledger, 1);
        assert!(!ledger.schedule(0));
        ledger
    }

    /// Lets the next batch pass, and returns the first bytes of its tickets.
    fn pass(ledger: &mut Ledger) -> Vec<u8> {
        let serials: Vec<_> = ledger.unbatched(0).map(|(_, serial)| *serial).collect();
        ledger.begin_batch(serials.clone(), 0);
        ledger.defer_batch();
        serials.iter().map(|serial| serial[0]).collect()
    }

    #[test]
    fn tickets_from_before_a_transfer_are_due_at_once_for_the_former_owner() {
        let mut ledger = serving();
        ledger.note_bond(bond("buyer"), 1);
        take(&mut ledger, 2);
        ledger.note_bond(bond("buyer"), 2);
        assert!(ledger.schedule(2));
        assert_eq!(ledger.note_key([2; 32]), Some([1; 32]));
        assert_eq!(ledger.owner().unwrap(), "seller");
        assert_eq!(pass(&mut ledger), [1]);
        ledger.note_bond(bond("buyer"), 3);
        assert_eq!(ledger.owner().unwrap(), "buyer");
        assert!(ledger.has_former_key());
        assert_eq!(pass(&mut ledger), [2]);
    }

    #[test]
    fn tickets_are_due_at_the_start_and_the_end_of_an_unbonding_for_the_last_owner() {
        let mut ledger = serving();
        for (serial, changed) in [(1, Some(Bond { owner: "seller".into(), is_unbonding: true })), (2, None)] {
            ledger.note_bond(changed, 1);
            assert!(ledger.schedule(1));
            assert_eq!(ledger.owner().unwrap(), "seller");
            assert_eq!(pass(&mut ledger), [serial]);
            take(&mut ledger, serial + 1);
            assert!(!ledger.schedule(1));
        }
    }

    #[test]
    fn a_former_key_is_kept_until_its_payout_has_passed_or_for_a_week() {
        for is_paid in [true, false] {
            let mut ledger = serving();
            for _restart in 0..2 {
                assert_eq!(ledger.note_key([2; 32]), Some([1; 32]));
                ledger.note_bond(bond("seller"), 1);
            }
            take(&mut ledger, 2);
            assert!(ledger.schedule(1));
            if is_paid {
                assert_eq!(pass(&mut ledger), [1]);
            }
            ledger.note_bond(bond("seller"), if is_paid { 2 } else { 1 + MAX_HANDOVER });
            assert_eq!(ledger.note_key([2; 32]), None);
            assert_eq!(pass(&mut ledger).last(), Some(&2));
        }
    }
}
