//! What can be wrong with registration and authentication.

use nym_packets::PacketError;
use thiserror::Error;

/// Why a gateway and a client do not come together.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum GatewayProtocolError {
    /// A handshake message that no peer of this protocol sends.
    #[error("registration message {number} must have {expected} bytes, not {got}")]
    HandshakeLength {
        /// Which of its messages.
        number: u8,
        /// Bytes that it has.
        expected: usize,
        /// Bytes that came.
        got: usize,
    },
    /// An identity that is no ed25519 public key.
    #[error("the identity is not a valid ed25519 public key")]
    Identity,
    /// Proof by another key than that of the peer that was meant.
    #[error("the signature does not match the expected identity key")]
    Signature,
    /// A ciphertext that the session key does not open.
    #[error("the shared key does not decrypt the message: register again")]
    Ciphertext(#[from] PacketError),
    /// A protocol that this side does not speak.
    #[error("gateway protocol {got} is not supported: use {oldest} to {newest}")]
    Version {
        /// What was asked for.
        got: u8,
        /// The oldest that would do.
        oldest: u8,
        /// The newest that would do.
        newest: u8,
    },
    /// An authentication made at another time, or by a clock that is wrong.
    #[error("the request was made {0} s away from the gateway's time: set the clock")]
    Clock(u64),
}
