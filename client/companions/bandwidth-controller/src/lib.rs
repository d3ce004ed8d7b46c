//! What programs written for the published SDK call of `nym-bandwidth-controller` (`docs/protocol/clients-and-exit.md` 2.8).

pub use nym_sdk::mixnet::transport::gateway_client::BandwidthController;

/// Why there is no payment.
pub mod error {
    pub use nym_sdk::BandwidthControllerError;
}
