//! Key generations: this signer's part in making a key that nobody holds (`docs/protocol/nym-api.md` §7.8).
//!
//! | Module | What it is |
//! |---|---|
//! | [`facts`], `reader` | what the chain says, and how it is asked |
//! | `machine`, [`step`] | what to do next: a pure function of facts and holdings |
//! | `store`, `record` | what must survive a crash, on disk before the transaction that depends on it |
//! | `messages` | messages in as few transactions as they fit |
//! | `controller`, `driver` | one step at a time, and the task that takes the steps |
//! | `repair` | when this signer begins a resharing by itself |
//! | [`status`], [`doctor`] | progress of all signers, and what to check before a ceremony |
//!
//! The arithmetic is that of [`nym_dkg::Ceremony`]. What counts is the same for every signer, because it is computed from
//! what the chain fixed: registrations are closed before anybody deals, chunks are refused once the exchange is over, and a
//! dealer counts if and only if all its dealings are complete and valid then. Bad dealers are named and left out; nobody
//! waits for them.

pub(crate) mod controller;
pub mod doctor;
pub(crate) mod driver;
mod error;
pub mod facts;
pub(crate) mod machine;
mod memory;
pub(crate) mod messages;
#[cfg(test)]
mod models;
mod reader;
pub(crate) mod record;
pub(crate) mod repair;
pub mod status;
pub mod step;
pub(crate) mod store;

pub use controller::{Clock, Controller, Pass, Settings};
pub use driver::Pace;
pub use error::CeremonyError;
pub use reader::Reader;
pub use record::{Ballot, Outcome, Record, Verdict};
pub use status::{SignerStatus, Status};
pub use store::{ChainIdentity, Store};
