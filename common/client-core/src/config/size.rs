//! The sizes that a program can choose (1.1).

use std::cmp::Ordering;
use std::fmt;
use std::str::FromStr;

use nym_packets::PacketError;
use serde::de::IntoDeserializer;
use serde::{Deserialize, Serialize};

/// The sizes of packets with messages, with the numbers that they have between nodes. Nodes see the size: a client hides only
/// among those who use the same.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[repr(u8)]
pub enum PacketSize {
    /// 2 KiB.
    #[default]
    #[serde(rename = "regular")]
    RegularPacket = 1,
    /// 8 KiB.
    #[serde(rename = "extended8")]
    ExtendedPacket8 = 4,
    /// 16 KiB.
    #[serde(rename = "extended16")]
    ExtendedPacket16 = 5,
    /// 32 KiB.
    #[serde(rename = "extended32")]
    ExtendedPacket32 = 3,
}

impl PacketSize {
    const ALL: [Self; 4] = [Self::RegularPacket, Self::ExtendedPacket8, Self::ExtendedPacket16, Self::ExtendedPacket32];

    /// Bytes of a whole packet.
    pub const fn size(self) -> usize {
        self.of_packets().packet_len()
    }

    /// Bytes behind its header.
    pub const fn payload_size(self) -> usize {
        self.of_packets().payload_len()
    }

    /// Bytes that its last hop unwraps.
    pub const fn plaintext_size(self) -> usize {
        self.of_packets().plaintext_len()
    }

    /// Bytes of its header.
    pub const fn header_size(&self) -> usize {
        self.size() - self.payload_size()
    }

    /// Bytes of its payload that are no plaintext.
    pub const fn payload_overhead(&self) -> usize {
        self.payload_size() - self.plaintext_size()
    }

    /// Whether it is larger than the usual one.
    pub fn is_extended_size(&self) -> bool {
        *self != Self::RegularPacket
    }

    /// Itself, if it is.
    pub fn as_extended_size(self) -> Option<Self> {
        Some(self).filter(Self::is_extended_size)
    }

    const fn of_packets(self) -> nym_packets::PacketSize {
        match self {
            Self::RegularPacket => nym_packets::PacketSize::Regular,
            Self::ExtendedPacket8 => nym_packets::PacketSize::Extended8,
            Self::ExtendedPacket16 => nym_packets::PacketSize::Extended16,
            Self::ExtendedPacket32 => nym_packets::PacketSize::Extended32,
        }
    }
}

impl From<PacketSize> for nym_packets::PacketSize {
    fn from(size: PacketSize) -> Self {
        size.of_packets()
    }
}

impl TryFrom<u8> for PacketSize {
    type Error = PacketError;

    fn try_from(value: u8) -> Result<Self, PacketError> {
        let numbered = Self::ALL.into_iter().find(|size| *size as u8 == value);
        numbered.ok_or(PacketError::UnknownTag { what: "packet size for messages", value })
    }
}

/// The smallest first.
impl Ord for PacketSize {
    fn cmp(&self, other: &Self) -> Ordering {
        self.size().cmp(&other.size())
    }
}

impl PartialOrd for PacketSize {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// As in files of settings.
impl fmt::Display for PacketSize {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(formatter)
    }
}

impl FromStr for PacketSize {
    type Err = serde::de::value::Error;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::deserialize(text.into_deserializer())
    }
}
