//! The history of accounts, nodes and the network (`docs/protocol/history.md`).
//!
//! A [`Follower`] reads blocks and gives them to a [`Replay`], which repeats the mixnet contract's arithmetic without any I/O. A
//! [`Store`] commits the resulting rows to SQLite or PostgreSQL, and answers queries. [`nodes`] and [`export`] have the
//! table of nodes and the tax file, for `nym-cli` and the nym-api alike.
//!
//! This crate is for this project's programs alone, and may change in any release. Its routes and tables are stable.
#![deny(unreachable_pub)]

mod batch;
mod block;
mod error;
pub mod export;
mod follower;
mod kind;
pub mod nodes;
mod period;
mod replay;
mod source;
mod stakes;
mod store;
mod types;
mod yields;

pub use block::{Block, Call, Event, Transaction};
pub use error::HistoryError;
pub use follower::{Follower, GapPolicy, Health};
pub use period::{Period, RowOrder, parse_date};
pub use replay::{Contracts, Replay};
pub use source::block as read_block;
pub use store::Store;
pub use types::*;
pub use yields::{NodeYield, WINDOWS, Yields};

type Result<T, E = HistoryError> = std::result::Result<T, E>;
