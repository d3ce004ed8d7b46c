//! A replacement for the operating system's threads, clocks, random bytes and disks, under programs that run unchanged.
//!
//! The programs have no switch for that, which would endanger their keys. Instead this test program defines the C functions through
//! which Rust's libraries and SQLite reach the kernel. On threads that are not simulated, they pass each call on.
#![cfg(target_os = "linux")]
#![allow(
    unsafe_code,
    clippy::unwrap_used,
    reason = "it defines and calls C functions, and a failed unwrap fails the test"
)]

mod calls;
mod disk;
mod entropy;
mod tests;
mod threads;

use std::process::Command;

pub use entropy::seed_this_thread;
pub use threads::{Machine, Moment, START, enter, now, reach, reseed, skip, unmetered};

/// A simulation takes its process over, so it is an ignored test, which another test starts with this.
pub fn child(test: &str) -> Command {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args([test, "--exact", "--ignored", "--nocapture"]).env_remove("RUST_LOG");
    command
}
