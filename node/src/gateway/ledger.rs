//! The state of every ticket, from the client's payment to the gateway's payout (`docs/protocol/payouts.md`). No I/O, no clock.
//!
//! An event costs time logarithmic in the number of tickets. All of them are visited only once a day and when the signers change.

mod batches;
mod changes;
mod handover;
mod signers;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use cosmwasm_std::Coin;
use nym_api_requests::payouts::{PayeeRecord, Proposed, is_payable};
use nym_ecash::{EcashDay, PayInfo, SerialNumber};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

pub(crate) use self::batches::{Batch, Candidates, Offer, choose_of_equal_worth};
pub(crate) use self::changes::{Changes, Document};
pub(crate) use self::signers::{Committee, Opinion, SignerId};
use crate::Earnings;

/// Days after a payment on which its ticket can be offered again: the rest of its ticketbook's week, and the following night.
const SPENDABLE_DAYS: u32 = 7;

/// The ledger as tasks and the store share it.
pub(crate) type SharedLedger = std::sync::Arc<parking_lot::Mutex<Ledger>>;

/// All tickets that can still be paid or offered again.
#[derive(Debug, Default)]
pub(crate) struct Ledger {
    tickets: BTreeMap<SerialNumber, Ticket>,
    /// The waiting tickets by number, which is the order of arrival.
    waiting: BTreeMap<u64, SerialNumber>,
    unconfirmed: u64,
    /// Payments that are not on disk.
    payments: BTreeMap<SerialNumber, Vec<u8>>,
    signers: signers::Signers,
    batch: Option<Batch>,
    /// Batches whose proposals have passed and wait for the chain.
    deferred: Vec<Batch>,
    totals: Totals,
    /// `None` without a database.
    unwritten: Option<changes::Unwritten>,
    pub(crate) account: Account,
}

/// Stored in bincode, with the types in it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Ticket {
    pub(crate) spent: EcashDay,
    /// `None` if, as far as this ledger knows, nobody has had bandwidth for it.
    pub(crate) receipt: Option<Receipt>,
    pub(crate) stage: Stage,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Stage {
    Waiting(Box<Waiting>),
    Paid,
    Lost(Loss),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Waiting {
    pub(crate) number: u64,
    /// `None` for a ticket that was recovered from the signers.
    pub(crate) sale: Option<Sale>,
    pub(crate) opinions: Vec<(SignerId, Opinion)>,
    /// A threshold of its own signers has accepted it, so no other payment with it can win.
    pub(crate) is_confirmed: bool,
    pub(crate) is_in_batch: bool,
}

/// Who got what for a ticket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Sale {
    pub(crate) client: [u8; 32],
    /// Whether `client` is the key of a VPN peer.
    pub(crate) is_peer: bool,
    pub(crate) bytes: i64,
    /// The key generation that the payment names.
    pub(crate) epoch: u64,
}

/// A hash of payer and pay info. It recognises a repeated payment, also with a new proof and date.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Receipt([u8; 16]);

/// Why a ticket is never paid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Loss {
    DoubleSpent,
    Expired,
    /// Its key was revoked, or it has no coin-index proof.
    Unpayable,
}

/// What the payout task last knew about the gateway's accounts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Account {
    pub(crate) address: String,
    pub(crate) payee_setting: Option<String>,
    pub(crate) payee: Option<PayeeRecord>,
    pub(crate) balance: Option<Coin>,
    pub(crate) problem: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
struct Totals {
    next_number: u64,
    /// Tickets with a lower number are due for payout.
    due_below: u64,
    /// When the last batch that was paid had been formed, in Unix seconds.
    last_payout: Option<i64>,
    today: Option<EcashDay>,
    paid: u64,
    /// In the order of [`Loss::NAMES`].
    lost: [u64; 3],
    recovered: u64,
    income: u128,
    /// The one proposal that is approved for a batch, by the base58 of its first serial number.
    approved: BTreeMap<String, Proposed>,
    tenure: handover::Tenure,
}

impl Ledger {
    pub(crate) fn ticket(&self, serial: &SerialNumber) -> Option<&Ticket> {
        self.tickets.get(serial)
    }

    /// Records that bandwidth was given for a ticket that has no receipt yet. Returns whether the ticket is new.
    pub(crate) fn take(
        &mut self,
        serial: SerialNumber,
        spent: EcashDay,
        receipt: Receipt,
        sale: Sale,
        payment: Vec<u8>,
    ) -> bool {
        if let Some(recovered) = self.tickets.get_mut(&serial) {
            recovered.receipt = Some(receipt);
            self.touch(serial);
            return false;
        }
        let stage = Stage::Waiting(Box::new(Waiting { sale: Some(sale), ..Waiting::default() }));
        self.add(serial, Ticket { spent, receipt: Some(receipt), stage }, Some(payment));
        true
    }

    /// Undoes [`Self::take`] after a failed write.
    pub(crate) fn give_back(&mut self, serial: SerialNumber, was_new: bool) {
        let Some(ticket) = self.tickets.get_mut(&serial) else { return };
        ticket.receipt = None;
        if was_new && ticket.waiting().is_some_and(|waiting| !waiting.is_in_batch) {
            self.stop_waiting(serial);
            self.tickets.remove(&serial);
        }
        self.touch(serial);
    }

    /// Numbers and counts a ticket that the ledger does not have.
    pub(crate) fn add(&mut self, serial: SerialNumber, mut ticket: Ticket, payment: Option<Vec<u8>>) {
        if let Stage::Waiting(waiting) = &mut ticket.stage {
            waiting.number = self.totals.next_number;
            self.totals.next_number += 1;
            self.payments.extend(payment.map(|payment| (serial, payment)));
        }
        self.totals.count(&ticket.stage);
        self.restore_ticket(serial, ticket);
        self.touch(serial);
    }

    /// The last day given to [`Self::advance_to`].
    pub(crate) fn today(&self) -> Option<EcashDay> {
        self.totals.today
    }

    /// On a new day, gives up the tickets that are too old to be paid and forgets those that no longer matter.
    pub(crate) fn advance_to(&mut self, today: EcashDay) {
        if self.totals.today.replace(today) == Some(today) {
            return;
        }
        self.signers.listed.clear();
        for serial in self.waiting.values().copied().collect::<Vec<_>>() {
            self.review(serial);
        }
        self.tickets.retain(|serial, ticket| {
            let is_needed = match ticket.stage {
                Stage::Waiting(_) => true,
                Stage::Paid => ticket.age(today) <= SPENDABLE_DAYS,
                // Signers may list it as unpaid until then.
                Stage::Lost(_) => is_payable(ticket.spent, today),
            };
            if !is_needed && let Some(unwritten) = &mut self.unwritten {
                unwritten.forgotten.push(*serial);
            }
            is_needed
        });
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(crate) fn earnings(&self) -> Earnings {
        let Totals { paid, lost: losses, recovered, income, today, .. } = self.totals;
        let Account { address, payee_setting, payee, balance, problem } = &self.account;
        let (waiting, lost) = (self.waiting.len() as u64, losses.iter().sum::<u64>());
        let oldest = self.waiting.values().next().and_then(|serial| self.tickets.get(serial));
        let stated = payee.as_ref().map(|record| &record.statement.account);
        Earnings {
            taken: waiting + paid + lost,
            waiting,
            unconfirmed: self.unconfirmed,
            requested: self.requested() as u64,
            paid,
            lost,
            lost_by_reason: Loss::NAMES.into_iter().map(str::to_owned).zip(losses).collect(),
            recovered,
            income,
            oldest_waiting_days: oldest.zip(today).map_or(0, |(ticket, today)| ticket.age(today)),
            account: address.clone(),
            payee: stated.or(payee_setting.as_ref()).unwrap_or(address).clone(),
            payee_warning: self.account.payee_warning(),
            fee_balance: balance.clone(),
            problem: problem.clone(),
        }
    }

    fn waiting_mut(&mut self, serial: &SerialNumber) -> Option<&mut Waiting> {
        match &mut self.tickets.get_mut(serial)?.stage {
            Stage::Waiting(waiting) => Some(waiting),
            Stage::Paid | Stage::Lost(_) => None,
        }
    }

    /// Makes a waiting ticket paid or lost.
    fn finish(&mut self, serial: SerialNumber, stage: Stage) {
        if self.stop_waiting(serial)
            && let Some(ticket) = self.tickets.get_mut(&serial)
        {
            self.totals.count(&stage);
            ticket.stage = stage;
            self.touch(serial);
        }
    }

    /// Returns whether it was waiting.
    fn stop_waiting(&mut self, serial: SerialNumber) -> bool {
        let Some(waiting) = self.tickets.get(&serial).and_then(Ticket::waiting) else { return false };
        self.waiting.remove(&waiting.number);
        self.unconfirmed -= u64::from(!waiting.is_confirmed);
        self.payments.remove(&serial);
        true
    }
}

impl Ticket {
    pub(crate) fn waiting(&self) -> Option<&Waiting> {
        match &self.stage {
            Stage::Waiting(waiting) => Some(waiting),
            Stage::Paid | Stage::Lost(_) => None,
        }
    }

    /// Days since it was spent.
    fn age(&self, today: EcashDay) -> u32 {
        u32::try_from(today.julian_day() - self.spent.julian_day()).unwrap_or(0)
    }
}

impl Receipt {
    pub(crate) fn new(client: &[u8; 32], is_peer: bool, pay_info: &PayInfo) -> Self {
        let hash =
            Sha256::new_with_prefix([u8::from(is_peer)]).chain_update(client).chain_update(pay_info.0).finalize();
        Self(std::array::from_fn(|index| hash[index]))
    }
}

impl Loss {
    const NAMES: [&str; 3] = ["double_spent", "expired", "unpayable"];
}

impl Account {
    fn payee_warning(&self) -> Option<String> {
        let PayeeRecord { statement, replaced, .. } = self.payee.as_ref()?;
        let paid = &statement.account;
        match (&self.payee_setting, replaced) {
            (Some(setting), _) if setting != paid => Some(format!(
                "payouts go to {paid} instead of the configured {setting}: `nym-cli ecash state-payee` changes that"
            )),
            (None, Some(earlier)) if earlier != paid => {
                Some(format!("payouts go to {paid}, but the signers had {earlier} on record: choose with --payee"))
            }
            _ => None,
        }
    }
}

impl Totals {
    fn count(&mut self, stage: &Stage) {
        match stage {
            Stage::Waiting(_) => {}
            Stage::Paid => self.paid += 1,
            Stage::Lost(loss) => self.lost[*loss as usize] += 1,
        }
    }
}
