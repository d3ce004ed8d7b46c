//! What programs written for the published SDK call of `nym-gateway-requests` (`docs/protocol/clients-and-exit.md` 2.8).
#![allow(missing_docs, reason = "the modules are only paths")]

pub use nym_sdk::mixnet::ClientRequest;
pub use shared_key::SharedSymmetricKey;

pub mod shared_key {
    pub use nym_sdk::mixnet::transport::gateway_client::SharedSymmetricKey;
}
