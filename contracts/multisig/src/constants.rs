//! The name and version that the contract stores, and what readers know of its own proposals.

/// The cw2 name of the stock contract, which clients know (`docs/protocol/quorum-contracts.md` §1.5).
pub const CONTRACT_NAME: &str = "crates.io:cw3-flex-multisig";
/// The cw2 version: the stock contract's, with this package's as build metadata. Migrations compare both parts.
pub const CONTRACT_VERSION: &str = concat!("2.0.0+nym.", env!("CARGO_PKG_VERSION"));
/// The title of every proposal that a member makes. No other title is the member's to choose, so none can pass for a contract's.
pub const GOVERNANCE_PROPOSAL_TITLE: &str = "Governance proposal";
/// So many open proposals of each proposer come before everybody's further ones, so that nobody can crowd out those of others.
pub const MAX_LEADING_PER_PROPOSER: usize = 10;
