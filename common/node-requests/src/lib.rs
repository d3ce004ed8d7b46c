//! What a node says of itself, and what a gateway and its clients say to each other (`docs/protocol/data-plane.md` 3 and 5;
//! section numbers in this crate's comments are of that document).
//!
//! What it is: the bodies of the node's HTTP routes, the control messages on a client's websocket, and both sides of
//! registration and authentication. What it is not: a connection. Packets and the frames around them are `nym-packets`.
//!
//! ```
//! use nym_node_requests::{ClientRegistration, GatewayRegistration};
//! # use ed25519_dalek::SigningKey;
//! # fn main() -> Result<(), nym_node_requests::GatewayProtocolError> {
//! let rng = &mut rand::rngs::OsRng;
//! let (client, gateway) = (SigningKey::from_bytes(&[1; 32]), SigningKey::from_bytes(&[2; 32]));
//!
//! let (at_client, hello) = ClientRegistration::begin(&client, gateway.verifying_key(), rng);
//! let (at_gateway, answer) = GatewayRegistration::answer(&gateway, &hello, rng)?;
//! let (key, proof) = at_client.finish(&answer, rng)?;
//! let (registered, same_key) = at_gateway.finish(&proof)?;
//! assert_eq!(registered.to_bytes(), client.verifying_key().to_bytes());
//! assert_eq!(key.as_bytes(), same_key.as_bytes());
//! # Ok(())
//! # }
//! ```

mod announcement;
mod authentication;
mod control;
mod description;
mod encoding;
mod error;
mod features;
mod machine;
mod registration;
mod services;
mod statistics;
mod vpn;

pub use announcement::{Announcement, Exits, SignedDescription, USUAL_MIX_PORT, USUAL_WS_PORT};
pub use authentication::Authentication;
pub use control::{
    ClientMessage, EncryptedRequest, EncryptedResponse, GatewayMessage, HandshakePayload, Sealed, TypedError,
};
pub use description::{
    AnnouncedPorts, AuxiliaryDetails, BuildInformation, Health, HostInformation, HostKeys, NodeDescription, NoiseKey,
    Roles, Signed, SignedHostInformation, SphinxPublicKey, Websockets,
};
pub use encoding::unread;
pub use error::GatewayProtocolError;
pub use features::{Bridge, BridgeParameters, Declaration, GatewayFeatures};
pub use machine::{Cpu, CryptoHardware, Hardware, LoadLevel, NodeLoad, SystemInfo};
pub use registration::{ClientRegistration, GatewayRegistration, REGISTERED};
pub use services::{ClientInterfaces, Gateway, ServiceProvider, UsedExitPolicy, Wireguard};
pub use statistics::{EgressStats, IngressStats, MixingStats, PacketStats, VerlocResult, VerlocStats, WireguardStats};
pub use vpn::{Digest, Kem, LewesDetails, LewesProtocol, Vpn};

/// The protocol between clients and gateways that this crate speaks (3.2).
pub const PROTOCOL: u8 = 6;
/// The oldest one that clients may authenticate with.
pub(crate) const OLDEST_PROTOCOL: u8 = 4;
