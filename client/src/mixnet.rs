//! The client, its builder, and what they take and give.
//!
//! [`MixnetClientBuilder`] connects; [`MixnetClient`] receives and, as [`MixnetMessageSender`], sends. What they decide is
//! in [`engine`], which opens no connection and keeps no time; the driver around it carries frames between the engine
//! and the gateway.

mod bandwidth;
mod builder;
mod client;
mod directory;
mod driver;
mod gateway;
mod inbox;
mod names;
pub mod probe;
mod registrations;
mod sender;
mod storage;
pub mod stream;
pub mod topology;
mod wallet;

pub use builder::{DisconnectedMixnetClient, MixnetClientBuilder};
pub use client::MixnetClient;
pub use names::resolve_recipient;
pub use nym_client_core::{
    AnonymousSenderTag, ClientIdentity, ClientKeys, IncludedSurbs, InputMessage, KeyFormatError, NodeIdentity,
    PacketType, Recipient, RecipientFormattingError, ReconstructedMessage, TransmissionLane, ed25519, engine, x25519,
};
pub use nym_network::{ApiUrl, NymNetworkDetails};
pub use sender::{MixnetClientSender, MixnetMessageSender};
pub use storage::{Ephemeral, MixnetClientStorage, OnDiskPersistent, StoragePaths};
pub use stream::{MixnetListener, MixnetStream, StreamId};
