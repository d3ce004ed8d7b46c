//! The client, its builder, and what they take and give.
//!
//! [`MixnetClientBuilder`] connects; [`MixnetClient`] receives and, as [`MixnetMessageSender`], sends. What they decide is
//! in [`engine`], which opens no connection and keeps no time; the driver around it carries frames between the engine
//! and the gateway.

mod address;
mod bandwidth;
mod builder;
mod client;
mod directory;
mod driver;
pub mod ed25519;
pub mod engine;
mod gateway;
mod inbox;
mod keys;
mod messages;
mod names;
pub mod probe;
mod registrations;
mod sender;
mod storage;
pub mod stream;
pub mod topology;
mod wallet;
pub mod x25519;

pub use address::{AnonymousSenderTag, ClientIdentity, NodeIdentity, Recipient, RecipientFormattingError};
pub use builder::{DisconnectedMixnetClient, MixnetClientBuilder};
pub use client::MixnetClient;
pub use keys::{ClientKeys, KeyFormatError};
pub use messages::{IncludedSurbs, InputMessage, PacketType, ReconstructedMessage, TransmissionLane};
pub use nym_network::{ApiUrl, NymNetworkDetails};
pub use sender::{MixnetClientSender, MixnetMessageSender};
pub use storage::{Ephemeral, MixnetClientStorage, OnDiskPersistent, StoragePaths};
pub use stream::{MixnetListener, MixnetStream, StreamId};
