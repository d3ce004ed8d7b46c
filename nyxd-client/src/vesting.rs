//! The vesting contract: tokens that become their owner's over time, and can be staked before
//! (`docs/protocol/quorum-contracts.md §7`).
//!
//! [`Vesting`] asks and tells it. Messages and answers are the contract's own types.

mod queries;
mod transactions;

pub use nym_vesting_contract as contract;
use nym_vesting_contract::msg::{ExecuteMsg, QueryMsg};
pub use queries::Schedule;

use crate::{Administered, Contract, QueryClient};

/// The vesting contract, on any ledger.
pub type Vesting<L = QueryClient> = Contract<(QueryMsg, ExecuteMsg), L>;

impl Administered for QueryMsg {
    const ADMIN: Self = Self::Admin {};
}
