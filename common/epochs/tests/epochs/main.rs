//! Drivers and audits on the real contracts.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

mod approvals;
mod chain;
mod faults;
mod funding;
mod hostile;
mod vectors;
mod world;
