//! Every usual spelling gives the clean input's value, and ambiguous ones are refused.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

mod text;
mod values;
