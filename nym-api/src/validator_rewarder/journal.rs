//! How far the rewarder has come and what it owes, in one file: the two change together or not at all.

use std::collections::BTreeMap;
use std::path::Path;

use cosmwasm_std::Uint128;
use nym_files::{FileError, read, write_public};
use nyxd_client::{AccountId, SignedTransaction};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::blocks::Tally;
use super::{DAY, RewarderError};

/// Seconds for which a payment that is done stays.
const KEPT: u64 = 30 * DAY;

/// All that the rewarder remembers. Without it, it begins with what has not begun yet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Journal {
    /// The period whose blocks are being counted.
    #[schema(value_type = Option<Object>)]
    pub(super) blocks: Option<Tally>,
    /// The expiration date that is paid next, in days since 1970.
    pub(super) next_expiration: Option<u64>,
    /// The oldest first.
    pub payments: Vec<Payment>,
    /// The transactions of the payments in the state `sent`, by memo.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schema(value_type = Object)]
    pub(super) transactions: BTreeMap<String, SignedTransaction>,
}

/// One transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = ValidatorPayment)]
pub struct Payment {
    /// What it is for; no two have the same.
    pub memo: String,
    /// The end of the time that it is for, in Unix seconds.
    pub until: u64,
    /// Base units by account.
    #[schema(value_type = BTreeMap<String, String>)]
    pub amounts: BTreeMap<AccountId, Uint128>,
    /// Who gets nothing, and why.
    pub left_out: BTreeMap<String, String>,
    /// How far it has come.
    pub state: PaymentState,
}

/// How far a payment has come.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs, reason = "the variants say what their members are")]
pub enum PaymentState {
    /// It was only worked out, and is never paid.
    MonitorOnly,
    /// No transaction for it can take effect.
    Due,
    /// A transaction of this account may stand in one of these blocks, and in no other.
    Sent {
        #[schema(value_type = String)]
        from: AccountId,
        first_block: u64,
        last_block: u64,
    },
    /// The transaction with this hash has taken effect.
    Paid { transaction: String },
}

impl Journal {
    /// An empty one if there is no file.
    ///
    /// # Errors
    /// [`RewarderError::File`], [`RewarderError::Damaged`].
    pub fn read(file: &Path) -> Result<Self, RewarderError> {
        let Some(json) = read(file)? else { return Ok(Self::default()) };
        serde_json::from_slice(&json).map_err(|_| RewarderError::Damaged(file.to_owned()))
    }

    /// Replaces the file whole.
    ///
    /// # Errors
    /// Of the disk.
    pub fn write(&self, file: &Path) -> Result<(), FileError> {
        write_public(file, &serde_json::to_vec(self).expect("a journal is a plain structure"))
    }

    /// Notes the transaction that is about to be broadcast for a payment.
    pub(super) fn sending(&mut self, index: usize, signed: &SignedTransaction) {
        let (payment, from) = (&mut self.payments[index], signed.sender.clone());
        payment.state = PaymentState::Sent { from, first_block: signed.first_block, last_block: signed.last_block };
        self.transactions.insert(payment.memo.clone(), signed.clone());
    }

    /// Adds a payment, which pushes out those that were done long before.
    pub(super) fn owe(&mut self, mut payment: Payment) {
        payment.amounts.retain(|_, amount| !amount.is_zero());
        self.payments.retain(|old| old.is_open() || old.until + KEPT > payment.until);
        self.payments.push(payment);
    }
}

impl Payment {
    /// Whether somebody waits for it.
    pub fn is_open(&self) -> bool {
        !self.amounts.is_empty() && matches!(self.state, PaymentState::Due | PaymentState::Sent { .. })
    }

    pub(super) fn total(&self) -> u128 {
        self.amounts.values().map(Uint128::u128).sum()
    }
}
