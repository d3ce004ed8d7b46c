//! The integration tests of the development chain.

mod bad_input;
mod clients;
mod control;
mod restart;
mod services;
mod support;
