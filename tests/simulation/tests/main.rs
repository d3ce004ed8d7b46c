//! Networks in virtual time.

mod day;
mod entries;
mod hops;
mod model;
mod quorum;
mod system;
