//! Services that clients offer through the mixnet (`docs/protocol/names.md`).
//!
//! Deposits, signatures, terms and storage are those of [`nym_leases`].

pub mod constants;
pub mod contract;
pub mod msg;
pub mod types;
