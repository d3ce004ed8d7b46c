//! A whole Nym network on one machine, in one process: a chain, the contracts on it at addresses
//! that never change, running nodes that are bonded and delegated to, and a quorum of signers that turns epochs so that nodes
//! earn. Every step is read back from the chain.
//!
//! It is not a test double: the chain executes the contract wasm, every step is a signed
//! transaction, and what it starts behaves as a network of many machines does.
//!
//! Tests and benches start a [`Localnet`]; the program is one with a walk, a report and a screen:
//!
//! ```no_run
//! use localnet::{Localnet, Setup};
//! use nym_ecash::TicketType;
//!
//! # async fn example() -> Result<(), localnet::LocalnetError> {
//! let network = Localnet::start(Setup { signers: 4, ..Setup::default() }).await?;
//! let user = network.user(&network.accounts.users[0], "somebody").await?;
//! let mut provider = network.provider(&network.accounts.providers[0])?;
//! user.buy(TicketType::V1MixnetEntry).await?;
//! let ticket = user.pay(TicketType::V1MixnetEntry, &provider.key()).await?;
//! assert!(provider.take(ticket).await?.is_ok());
//! network.stop().await;
//! # Ok(())
//! # }
//! ```

mod accounts;
mod artefacts;
mod chain;
mod contracts;
mod custodian;
mod deploy;
mod error;
mod floors;
mod funds;
mod governance;
mod home;
mod monitors;
mod network;
mod node;
mod nodes;
mod parameters;
mod process;
mod program;
mod prompt;
mod provider;
mod proxy;
mod rehearsal;
mod resume;
mod setup;
mod signer;
mod steps;
mod user;
mod words;

pub use accounts::{Account, Accounts};
pub use error::LocalnetError;
pub use monitors::NodeLoss;
pub use network::Localnet;
pub use node::{Node, PacketCounts};
pub use process::{Process, beside, command};
pub use program::{Options, appoint_rewarders, mixing, next_epoch, run, walked};
pub use prompt::Prompt;
pub use provider::{Provider, Refused};
pub use rehearsal::{Difference, Findings, Kind, Rehearsal, RehearsalCommand};
pub use setup::{Parameters, Setup};
pub use signer::{LocalSigner, free_port};
pub use steps::{Outcome, Step};
pub use user::User;
