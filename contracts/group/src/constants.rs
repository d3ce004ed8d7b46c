//! The name and version that the contract stores.

/// The cw2 name of the stock contract, which clients know (`docs/protocol/quorum-contracts.md` §1.5).
pub const CONTRACT_NAME: &str = "crates.io:cw4-group";
/// The cw2 version: the stock contract's, with this package's as build metadata. Migrations compare both parts.
pub const CONTRACT_VERSION: &str = concat!("2.0.0+nym.", env!("CARGO_PKG_VERSION"));
