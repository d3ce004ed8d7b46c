//! What a client of the mixnet decides, without sockets and clocks. `nym-sdk` drives it in programs, `client/typescript` in
//! browsers: nothing here may need more than `wasm32-unknown-unknown` has, which has no clock, file or thread.
//!
//! Section numbers are those of `docs/protocol/data-plane.md`.

mod address;
pub mod config;
mod derived;
pub mod ed25519;
pub mod engine;
pub mod entries;
mod error;
#[cfg(not(target_arch = "wasm32"))]
pub mod gateways;
mod hops;
mod key_forms;
#[cfg(not(target_arch = "wasm32"))]
pub mod key_sources;
mod keys;
mod messages;
pub mod sphinx;
pub mod streams;
pub mod topology;
pub mod x25519;

pub use address::{AnonymousSenderTag, ClientIdentity, NodeIdentity, Recipient, RecipientFormattingError};
pub use config::DebugConfig;
pub use derived::{encryption_at, identity_at};
pub use error::{Error, Result};
pub use hops::{Floors, NodeStake, Pool, Stakes};
pub use keys::ClientKeys;
pub use messages::{IncludedSurbs, InputMessage, MixPacket, PacketType, ReconstructedMessage, TransmissionLane};
