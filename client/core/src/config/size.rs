//! The sizes that a program can choose (1.1).

use std::fmt;
use std::str::FromStr;

use serde::de::IntoDeserializer;
use serde::{Deserialize, Serialize};

/// The sizes of packets with messages, the smallest first. Nodes see the size: a client hides only among those who use the same.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum PacketSize {
    /// 2 KiB.
    #[default]
    #[serde(rename = "regular")]
    RegularPacket,
    /// 8 KiB.
    #[serde(rename = "extended8")]
    ExtendedPacket8,
    /// 16 KiB.
    #[serde(rename = "extended16")]
    ExtendedPacket16,
    /// 32 KiB.
    #[serde(rename = "extended32")]
    ExtendedPacket32,
}

impl PacketSize {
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
