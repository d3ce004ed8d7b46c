//! What programs written for the published SDK call of `nym-gateway-client` (`docs/protocol/clients-and-exit.md` 2.8).
#![allow(missing_docs, reason = "the modules are only paths")]

pub use nym_sdk::mixnet::transport::gateway_client::{
    self as client, GatewayClient, GatewayClientConfig, GatewayConfig, SharedSymmetricKey,
};
pub use nym_sdk::mixnet::transport::{
    Batches as AcknowledgementSender, Batches as MixnetMessageSender, GatewayPacketRouter, PacketRouter,
};

pub mod error {
    pub use nym_sdk::mixnet::transport::GatewayClientError;
}

/// Where a [`PacketRouter`] puts parts of messages.
pub type MixnetMessageReceiver = futures::channel::mpsc::UnboundedReceiver<Vec<Vec<u8>>>;
/// Where it puts acks.
pub type AcknowledgementReceiver = MixnetMessageReceiver;
