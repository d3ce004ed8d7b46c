//! The frames around Noise messages between nodes (2.2), and the secret that goes into their handshake.

use sha2::{Digest, Sha256};

use crate::error::take;
use crate::{PacketError, PublicKey};

const PSK_CONTEXT: &[u8] = b"NYMTECH_NOISE_dQw4w9WgXcQ";

/// How the stream of packet frames is put into Noise messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum NoiseVersion {
    /// The published one: as it comes, so that lengths tell packets of different sizes apart.
    V1,
    /// The same in messages of one length.
    #[default]
    V1Uniform,
}

impl NoiseVersion {
    /// The number in headers and announcements.
    pub const fn to_byte(self) -> u8 {
        match self {
            Self::V1 => 1,
            Self::V1Uniform => 0x81,
        }
    }

    /// What to speak with a node that announces this number: versions that are not known are spoken to in the first.
    pub const fn announced(number: u8) -> Self {
        if number == Self::V1Uniform.to_byte() { Self::V1Uniform } else { Self::V1 }
    }
}

/// Which Noise protocol two nodes speak.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum NoisePattern {
    /// `Noise_XKpsk3_25519_AESGCM_SHA256`.
    #[default]
    XkPsk3,
    /// `Noise_IKpsk2_25519_ChaChaPoly_BLAKE2s`.
    IkPsk2,
}

/// The phase of the Noise protocol that a message belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoiseMessageKind {
    /// The handshake.
    Handshake,
    /// The stream of packet frames.
    Data,
}

/// The 8 bytes in front of a Noise message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NoiseHeader {
    /// The version; the same on all messages of a connection.
    pub version: NoiseVersion,
    /// The protocol; the same on all messages of a connection.
    pub pattern: NoisePattern,
    /// What the message belongs to.
    pub kind: NoiseMessageKind,
    /// Bytes of the message that follows.
    pub len: u16,
}

impl NoiseHeader {
    /// Bytes of a header.
    pub const LEN: usize = 8;

    /// The header's bytes.
    pub fn to_bytes(&self) -> [u8; Self::LEN] {
        let pattern = match self.pattern {
            NoisePattern::XkPsk3 => 1,
            NoisePattern::IkPsk2 => 2,
        };
        let kind = match self.kind {
            NoiseMessageKind::Handshake => 0,
            NoiseMessageKind::Data => 1,
        };
        let [high, low] = self.len.to_be_bytes();
        [self.version.to_byte(), pattern, kind, high, low, 0, 0, 0]
    }

    /// Reads the header at the start of a stream's bytes.
    ///
    /// # Errors
    /// Fewer than 8 bytes, unknown versions, patterns and kinds. The last three bytes are reserved and may be anything.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, PacketError> {
        let ([version, pattern, kind, high, low, ..], _) = take::<{ Self::LEN }>(bytes, "noise header")?;
        let version = match *version {
            1 => NoiseVersion::V1,
            0x81 => NoiseVersion::V1Uniform,
            value => return Err(PacketError::UnknownTag { what: "version of noise headers", value }),
        };
        let pattern = match *pattern {
            1 => NoisePattern::XkPsk3,
            2 => NoisePattern::IkPsk2,
            value => return Err(PacketError::UnknownTag { what: "noise pattern", value }),
        };
        let kind = match *kind {
            0 => NoiseMessageKind::Handshake,
            1 => NoiseMessageKind::Data,
            value => return Err(PacketError::UnknownTag { what: "kind of noise message", value }),
        };
        Ok(Self { version, pattern, kind, len: u16::from_be_bytes([*high, *low]) })
    }
}

/// The pre-shared key of connections to a node. Everybody can compute it: it separates networks and protocols, no more.
pub fn noise_psk(responder: &PublicKey) -> [u8; 32] {
    Sha256::new().chain_update(PSK_CONTEXT).chain_update(responder.to_bytes()).finalize().into()
}
