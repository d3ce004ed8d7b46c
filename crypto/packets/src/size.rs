//! The lengths that packets come in.

use crate::{ACK_PREFIX_LEN, HEADER_LEN, PAYLOAD_OVERHEAD, PacketError, X25519_LEN};

/// The size of a packet (1.1). All packets of a size look alike from outside.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum PacketSize {
    /// 2413 bytes: all normal traffic.
    #[default]
    Regular,
    /// 386 bytes: acknowledgements, never messages.
    Ack,
    /// 8557 bytes.
    Extended8,
    /// 16,749 bytes.
    Extended16,
    /// 33,133 bytes.
    Extended32,
}

impl PacketSize {
    /// Every size.
    pub const ALL: [Self; 5] = [Self::Regular, Self::Ack, Self::Extended8, Self::Extended16, Self::Extended32];

    /// Bytes of a plaintext at the last hop.
    pub const fn plaintext_len(self) -> usize {
        match self {
            Self::Regular => 2048,
            Self::Ack => 21,
            Self::Extended8 => 8192,
            Self::Extended16 => 16_384,
            Self::Extended32 => 32_768,
        }
    }

    /// Bytes of the encrypted payload.
    pub const fn payload_len(self) -> usize {
        self.plaintext_len() + PAYLOAD_OVERHEAD
    }

    /// Bytes of the whole packet.
    pub const fn packet_len(self) -> usize {
        HEADER_LEN + self.payload_len()
    }

    /// Bytes that a fragment with its header has (4.2): the plaintext without ack and key.
    ///
    /// # Errors
    /// Ack packets carry no fragments.
    pub const fn fragment_len(self) -> Result<usize, PacketError> {
        match self {
            Self::Ack => Err(PacketError::NoRoomForMessages),
            _ => Ok(self.plaintext_len() - ACK_PREFIX_LEN - X25519_LEN),
        }
    }

    /// The size that has this tag in a frame (1.10).
    ///
    /// # Errors
    /// Unknown tags, those of the abandoned Outfox packets among them.
    pub fn from_tag(tag: u8) -> Result<Self, PacketError> {
        let found = Self::ALL.into_iter().find(|size| size.tag() == tag);
        found.ok_or(PacketError::UnknownTag { what: "packet size", value: tag })
    }

    /// The size of packets with so many bytes in all.
    ///
    /// # Errors
    /// Other lengths than those of [`Self::packet_len`].
    pub fn from_packet_len(len: usize) -> Result<Self, PacketError> {
        Self::ALL.into_iter().find(|size| size.packet_len() == len).ok_or(PacketError::UnknownPacketLength(len))
    }

    /// The tag in a frame (1.10).
    pub const fn tag(self) -> u8 {
        match self {
            Self::Regular => 1,
            Self::Ack => 2,
            Self::Extended32 => 3,
            Self::Extended8 => 4,
            Self::Extended16 => 5,
        }
    }
}
