//! The clients of a gateway (3), and what they pay with (6).

pub(crate) mod acks;
pub(crate) mod clients;
pub(crate) mod connection;
pub(crate) mod keys;
pub(crate) mod ledger;
pub(crate) mod payer;
pub(crate) mod payments;
pub(crate) mod relay;
mod requests;
pub(crate) mod session;
pub(crate) mod store;
