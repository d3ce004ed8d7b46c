//! The ecash contract: deposits for ticketbooks, the blacklist, withheld deposits and payments for spent tickets
//! (`docs/protocol/quorum-contracts.md §3`).
//!
//! [`Ecash`] asks and tells it. Messages and answers are the contract's own types.

mod queries;
mod transactions;

pub use nym_ecash_contract as contract;
use nym_ecash_contract::msg::{ExecuteMsg, QueryMsg};
pub use transactions::deposit_id_of;

use crate::{Administered, Contract, QueryClient};

/// The ecash contract, on any ledger.
pub type Ecash<L = QueryClient> = Contract<(QueryMsg, ExecuteMsg), L>;

impl Administered for QueryMsg {
    const ADMIN: Self = Self::Admin {};
}
