//! Tests of the built programs and contracts.

mod contract_scenarios;
mod nym_cli;
mod processes;
