//! Purchases, the store and payments, with real keys: every signer of [`quorum`] verifies and signs as a signer does.
//! The contracts run in this process, and HTTP is stood in for, so that each can be stopped at each step; `tests/e2e` has
//! a real chain and real signers.
#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

mod exchange;
mod held;
mod interruptions;
mod own_store;
mod payer;
mod published;
mod purchase_keys;
mod purchases;
mod purse;
mod quorum;
mod released;
mod reported_issues;
mod restored;
mod sharing;
mod spending;
