//! Who may test nodes from outside the quorum (`docs/protocol/nym-api.md` §6.4, `docs/protocol/scores.md` §5).
//!
//! The admin lists *orchestrators*, whose results nym-apis take. Each lists its *agents*, to which nodes forward packets. The contract
//! holds no coins and no results. It also has the ports that exits connect to (`docs/protocol/hops.md` §5).

pub mod constants;
pub mod contract;
mod error;
pub mod msg;
mod ports;
#[cfg(test)]
mod tests;

use cw_storage_plus::Item;
pub use error::ContractError;
pub use ports::Ports;

/// The exit policy; absent until the admin first changes it. Exits read this key with a proof.
pub const EXIT_POLICY: Item<Ports> = Item::new("exit_policy");
/// Ranges in a list of ports at most.
pub const MAX_PORT_RANGES: usize = 128;
/// Orchestrators at most: they are answered in one piece.
pub const MOST_ORCHESTRATORS: usize = 16;
/// Agents of one orchestrator at most: they leave with it in one transaction, and every node reads them all.
pub const MOST_AGENTS: usize = 64;
/// Agents in a page: usually, and at most.
pub const AGENTS_PAGE: (u32, u32) = (100, 200);
