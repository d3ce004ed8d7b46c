//! What programs written for the published SDK call of `nym-mixnet-client` (`docs/protocol/clients-and-exit.md` 2.8).

pub use nym_sdk::mixnet::transport::forwarder;
