//! Networks in virtual time.

mod day;
mod model;
