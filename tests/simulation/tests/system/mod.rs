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
mod threads;

pub use entropy::seed_this_thread;
pub use threads::{Machine, START, enter, now, reseed, skip, unmetered};
