//! The command line of operators, delegators and custodians, as a library: every command is a function with a typed
//! result, and the program `nym-cli` only reads arguments and prints.
//!
//! Only [`run`] and [`run_with`] keep state: named keys, and a journal of payments, so that an interrupted command
//! can be repeated without paying twice. Nothing runs in the background. Results go to standard output as text or JSON,
//! everything else to standard error, and every failure has an exit code ([`Exit`]). Secrets are read from a file, the
//! environment or a prompt; they are never logged.
//!
//! ```
//! use nyxd_client::{mixnet::Bonding, parse_address};
//!
//! let bonding = Bonding {
//!     host: "203.0.113.7".into(),
//!     custom_http_port: None,
//!     profit_margin_percent: 20,
//!     interval_operating_cost: 40_000_000,
//!     pledge: 100_000_000,
//! };
//! let owner = parse_address("n1qqqsyqcyq5rqwzqfpg9scrgwpugpzysn3jxcwu", "n")?;
//! let key = nym_cli::identity_key::from_seed([7; 32]);
//! let identity = nym_cli::identity_key::public_text(&key);
//! let payload = bonding.unsigned(&owner, 0, &identity, "unym")?.to_base58()?;
//! let signed = nym_cli::identity_key::sign_contract_message(&key, &payload)?;
//! assert_eq!(signed.encoded_message, payload);
//! # Ok::<(), nym_cli::CliError>(())
//! ```

pub mod account;
mod amount;
mod args;
pub mod block;
mod bulk;
pub mod cosmwasm;
pub mod ecash;
mod error;
mod help;
pub mod identity_key;
pub mod init_messages;
mod invocation;
mod journal;
mod keys;
pub mod leases;
mod message;
pub mod mixnet;
mod output;
mod plausibility;
mod secrets;
mod session;
pub mod signature;
mod status;
mod table;
pub mod tx;
mod unused;
pub mod vesting;

pub use amount::Amount;
pub use args::{Cli, run, run_with};
pub use error::CliError;
pub use nym_program::{Exit, Format};
pub use output::{Done, Receipt};
pub use secrets::SecretSource;
pub use session::Session;
