//! Networks in virtual time.

mod day;
mod model;
mod quorum;
mod system;
