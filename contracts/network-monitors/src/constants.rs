//! The name and version that the contract stores.

/// The cw2 name of the contract.
pub const CONTRACT_NAME: &str = "nym-network-monitors-contract";
/// Version of the contract and of its package.
pub const CONTRACT_VERSION: &str = env!("CARGO_PKG_VERSION");
