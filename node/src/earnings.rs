//! What has become of a gateway's tickets.

use std::collections::BTreeMap;
use std::path::Path;

use cosmwasm_std::Coin;
use serde::{Deserialize, Serialize};

use crate::NodeError;

/// A gateway's tickets since its client database was created. `taken` is the sum of `waiting`, `paid` and `lost`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Earnings {
    /// All tickets.
    pub taken: u64,
    /// Tickets that can still be paid.
    pub waiting: u64,
    /// Waiting tickets that too few signers have accepted so far.
    pub unconfirmed: u64,
    /// Waiting tickets whose payout is under way.
    pub requested: u64,
    /// Tickets that were paid.
    pub paid: u64,
    /// Tickets that will never be paid.
    pub lost: u64,
    /// The lost tickets by cause: `double_spent`, `expired` and `unpayable`.
    pub lost_by_reason: BTreeMap<String, u64>,
    /// Taken tickets that were missing from the database, and that the signers listed as unpaid.
    pub recovered: u64,
    /// The sum of the payouts that this database has recorded, in base units.
    pub income: u128,
    /// Days since the ticket that has waited longest was spent.
    pub oldest_waiting_days: u32,
    /// The node's own account, which needs no funds. Empty if the node has never been set up for tickets.
    pub account: String,
    /// The account that receives payouts.
    pub payee: String,
    /// Why the payee may not be the one that the operator expects.
    pub payee_warning: Option<String>,
    /// The last known balance of `account`.
    pub fee_balance: Option<Coin>,
    /// What currently holds up payouts.
    pub problem: Option<String>,
}

impl Earnings {
    /// Reads them from a gateway's [`clients_file`](crate::Config::clients_file), whether the gateway runs or not. Writes nothing.
    ///
    /// # Errors
    /// [`NodeError::Clients`] if the file is unreadable, damaged or in a newer format.
    pub fn read(clients_file: &Path) -> Result<Self, NodeError> {
        crate::gateway::store::earnings(clients_file)
    }
}
