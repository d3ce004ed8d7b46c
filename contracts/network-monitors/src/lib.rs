//! Who may test nodes from outside the quorum (`docs/protocol/nym-api.md` §6.4, `docs/protocol/scores.md` §5).
//!
//! The admin lists *orchestrators*, whose results nym-apis take. Each lists its *agents*, to which nodes forward packets. The contract
//! holds no coins and no results.

pub mod constants;
pub mod contract;
mod error;
pub mod msg;
#[cfg(test)]
mod tests;

pub use error::ContractError;

/// Orchestrators at most: they are answered in one piece.
pub const MOST_ORCHESTRATORS: usize = 16;
/// Agents of one orchestrator at most: they leave with it in one transaction, and every node reads them all.
pub const MOST_AGENTS: usize = 64;
/// Agents in a page: usually, and at most.
pub const AGENTS_PAGE: (u32, u32) = (100, 200);
