//! The mixnet contract: the network's registry of nodes, delegations, epochs and rewards
//! (`docs/protocol/mixnet-contract.md §3, §4`).
//!
//! [`Mixnet`] asks and tells it. Messages and answers are the contract's own types.

mod bonding;
mod lists;
mod queries;
mod rewarded_set;
mod rewarders;
mod stakes;
mod transactions;

pub use bonding::{Bonding, UnsignedBonding, check_host, cost_params};
pub use nym_mixnet_contract as contract;
use nym_mixnet_contract::msg::{ExecuteMsg, QueryMsg};
pub use queries::ContractVersion;
pub use rewarded_set::RewardedSet;

use crate::{Administered, Contract, QueryClient};

/// The mixnet contract, on any ledger.
pub type Mixnet<L = QueryClient> = Contract<(QueryMsg, ExecuteMsg), L>;

impl Administered for QueryMsg {
    const ADMIN: Self = Self::Admin {};
}
