//! Networks in virtual time.

mod day;
mod hops;
mod model;
mod quorum;
mod system;
