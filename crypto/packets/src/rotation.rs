//! Which of a node's two keys a packet was made for.

use crate::PacketError;

/// The parity of the key rotation that a packet's or reply block's keys belong to (1.10, 2.6).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum KeyRotation {
    /// Not told: the receiving node tries its primary key, then its secondary.
    #[default]
    Unknown,
    /// A rotation with an odd id.
    Odd,
    /// A rotation with an even id.
    Even,
}

impl KeyRotation {
    /// The rotation with this id. Ids 0 and 2³²−1 stand for keys from before there were rotations.
    pub const fn from_id(id: u32) -> Self {
        match id {
            0 | u32::MAX => Self::Unknown,
            _ if id.is_multiple_of(2) => Self::Even,
            _ => Self::Odd,
        }
    }

    /// The byte in frames and in lists of reply blocks.
    pub const fn to_byte(self) -> u8 {
        match self {
            Self::Unknown => 0,
            Self::Odd => 1,
            Self::Even => 2,
        }
    }

    /// Reads that byte.
    ///
    /// # Errors
    /// Bytes above 2.
    pub const fn from_byte(byte: u8) -> Result<Self, PacketError> {
        match byte {
            0 => Ok(Self::Unknown),
            1 => Ok(Self::Odd),
            2 => Ok(Self::Even),
            value => Err(PacketError::UnknownTag { what: "key rotation", value }),
        }
    }
}
