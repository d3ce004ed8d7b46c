//! What all programs do alike (`docs/programs.md`): `--output`, `--log`, errors and their exit codes, completions, stopping.
//!
//! ```no_run
//! use nym_program::{Common, Exit};
//!
//! /// Counts the bytes of a file.
//! #[derive(clap::Parser)]
//! struct Cli {
//!     file: std::path::PathBuf,
//!     #[command(flatten)]
//!     common: Common,
//! }
//!
//! fn main() -> std::process::ExitCode {
//!     let Cli { file, common } = nym_program::parse();
//!     common.start_log("warn");
//!     match std::fs::read(file) {
//!         Ok(bytes) => common.output.print(bytes.len(), &serde_json::json!({"bytes": bytes.len()})),
//!         Err(error) => return common.output.fail(&error, Exit::Input),
//!     }
//!     std::process::ExitCode::SUCCESS
//! }
//! ```

mod arguments;
mod check;
mod completions;
mod exit;
mod flag_groups;
mod format;
pub mod heap;
mod journal;
mod json;
mod log;
mod man;
#[cfg(unix)]
mod ready;
mod repeats;
mod stop;

pub use arguments::{Common, GLOBAL_OPTIONS, command, parse, parse_from};
pub use check::{Check, Verdict};
pub use exit::Exit;
pub use flag_groups::{FlagGroup, group_flags};
pub use format::{Format, quoted, sentence};
pub use json::plain_value;
pub use log::KeptLog;
#[cfg(unix)]
pub use ready::notify_systemd;
pub use stop::{end_of_stdin, hangup, stop_signal};

/// The commit that this program was built from, or `unknown`.
pub const COMMIT: &str = env!("NYM_PROGRAM_COMMIT");

/// Version and commit, as `--version` prints them.
pub const VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), " (", env!("NYM_PROGRAM_COMMIT"), ")");
