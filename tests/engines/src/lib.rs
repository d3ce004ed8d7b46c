//! One scenario suite on both engines. nyxd's application runs the scenarios of the contracts, in blocks that this program
//! makes; nyxlet then goes through them from the same genesis (same transactions at the same heights and times), and
//! everything that was answered is compared: code, codespace, log, data, events with their attributes in order, gas to the
//! unit, the answers of queries, raw contract state, balances, accounts. The blocks of a whole node are replayed as well.
//!
//! It is not a test of the contracts, which the scenarios are, and not the CosmJS scenario of `tests/conformance`, which
//! reaches what the contracts do not.
//!
//! ```no_run
//! use std::path::Path;
//! use engines::{engine::OnChain, nyxd::Nyxd, recording::Recording, replay, suite};
//!
//! # fn main() -> anyhow::Result<()> {
//! let genesis = Path::new("genesis.json");
//! let mut engine = OnChain::new(Nyxd::begin(Path::new("abci.sock"), genesis)?, Path::new("target/contracts"), &[1; 32]);
//! let scenarios = suite::run(&mut engine, &[])?;
//! let rows = replay::compare(genesis, &Recording { blocks: engine.into_chain().into_blocks(), scenarios })?;
//! # Ok(())
//! # }
//! ```

#![allow(
    clippy::panic,
    reason = "a scenario fails by panicking: its engine has no other way to say that a node is gone"
)]

pub mod ambiguity;
pub mod answers;
pub mod chain;
pub mod engine;
pub mod foreign;
mod genesis;
pub mod local;
pub mod messages;
pub mod nyxd;
pub mod recording;
pub mod replay;
pub mod report;
pub mod rpc;
pub mod signer;
pub mod state;
pub mod suite;
