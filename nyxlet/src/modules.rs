//! The native modules: accounts, balances, and the small parts of other modules that transactions touch.

pub(crate) mod auth;
pub mod bank;
pub(crate) mod circuit;
pub mod coins;
pub(crate) mod distribution;
pub(crate) mod paging;
pub(crate) mod tx_service;
