//! A whole quorum as separate processes (the chain with the compiled contracts, signers, the command line), and what goes
//! wrong with them.

#![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]
#![allow(clippy::print_stderr, reason = "a failed test shows the last words of its processes")]

mod chain;
mod network;
mod user;

mod ceremonies;
mod damage;
mod deposits;
mod developers;
mod disks;
mod faults;
mod flag_groups;
mod hostile;
mod node_doctor;
mod notices;
mod operators;
mod payouts;
mod programs;
mod proxy;
mod readme;
mod released;
mod secrets;
mod services;
mod starts;
mod tickets;
mod vpn;
