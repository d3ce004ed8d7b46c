//! Tests on whole networks.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

mod directory;
mod exit_policy;
mod gateways;
mod history;
mod hostile;
mod installed;
mod library;
mod moving;
mod names;
mod options;
mod rehearsal;
mod released;
mod resumed;
mod scores;
mod topology;
mod upstream;
mod walk;
mod watcher;
