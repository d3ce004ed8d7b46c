//! The published suites, against our contracts.

mod group;
mod multisig;
