//! The command line of operators, delegators and custodians.
//!
//! It stores named keys, and a journal of payments, so that an interrupted command can be repeated without paying twice.
//! Every transaction passes one gate, which refuses likely mistakes before anything is signed.
//! Nothing runs in the background. Results go to standard output as text or JSON, everything else to standard error, and
//! every failure has an exit code. Secrets are read from a file, the environment or a prompt; they are never logged.

mod account;
mod amount;
mod args;
mod block;
mod bulk;
mod cosmwasm;
mod ecash;
mod error;
mod fleet;
mod gate;
mod help;
mod identity_key;
mod init_messages;
mod journal;
mod keys;
mod leases;
mod message;
mod mixnet;
mod output;
mod secrets;
mod session;
mod signature;
mod status;
mod table;
mod tx;
mod unused;
mod vesting;

use amount::Amount;
pub use args::{Cli, run};
use error::CliError;
use nym_program::{Exit, Format};
use output::{Done, Receipt};
use secrets::SecretSource;
use session::{Mode, Session};
