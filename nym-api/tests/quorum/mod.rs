//! Several signers on loopback, over real HTTP, with real cryptography and keys of a trusted dealer.

#![allow(clippy::unwrap_used, reason = "tests may fail loudly")]
#![allow(clippy::cast_possible_truncation, reason = "indices of a handful of signers")]

mod accusations;
mod chain;
mod departures;
mod directory;
mod evidence;
mod faults;
mod generations;
mod hostile;
mod issuance;
mod lists;
mod network;
mod operation;
mod payment;
mod published;
mod refusals;
mod released;
mod repairs;
mod reported_issues;
mod resharing;
mod restart;
mod restored;
mod rules;
mod spending;
mod spent_tickets;
mod turnover;
mod upstream;
mod verdicts;
