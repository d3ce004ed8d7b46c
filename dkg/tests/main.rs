//! The integration tests of key generation.

mod ceremony;
mod common;
mod dealings;
mod decoders;
mod vectors;
