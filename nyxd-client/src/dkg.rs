//! The DKG contract: ceremonies, and which keys are in service (`docs/protocol/quorum-contracts.md §4`).
//!
//! [`Dkg`] asks and tells it. Messages and answers are the contract's own types.

mod lists;
mod queries;
mod transactions;

pub use nym_dkg_contract as contract;
use nym_dkg_contract::msg::{ExecuteMsg, QueryMsg};

use crate::{Administered, Contract, QueryClient};

/// The DKG contract, on any ledger.
pub type Dkg<L = QueryClient> = Contract<(QueryMsg, ExecuteMsg), L>;

impl Administered for QueryMsg {
    const ADMIN: Self = Self::Admin {};
}
