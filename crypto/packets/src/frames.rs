//! Packets between two programs: from node to node (1.10) and from a client to its gateway (1.11).

use crate::{KeyRotation, NodeAddress, OutgoingPacket, PacketError, PacketSize};

/// The one type of packet there is today.
const MIX: u8 = 0;

/// The version of a frame between nodes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FrameVersion {
    /// Without the key rotation, so that the receiver has to try its keys. Published nodes send it unless told not to.
    V7,
    /// With the key rotation.
    #[default]
    V8,
}

/// A packet as nodes send it to each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Frame<'p> {
    /// The rotation of the key that the packet was made for.
    pub rotation: KeyRotation,
    /// The packet.
    pub packet: &'p [u8],
}

impl<'p> Frame<'p> {
    /// Header and packet. Version 7 leaves the rotation out.
    ///
    /// # Errors
    /// Lengths that no packet has.
    pub fn to_bytes(&self, version: FrameVersion) -> Result<Vec<u8>, PacketError> {
        let size = PacketSize::from_packet_len(self.packet.len())?.tag();
        Ok(match version {
            FrameVersion::V7 => [&[7, size, MIX], self.packet].concat(),
            FrameVersion::V8 => [&[8, size, MIX, self.rotation.to_byte()], self.packet].concat(),
        })
    }

    /// Reads the frame at the start of a stream's bytes and returns it with what follows, or nothing as long as bytes
    /// are missing. Keep 33,137 bytes at most while waiting for the rest.
    ///
    /// # Errors
    /// Unknown versions, sizes, types and rotations: close the connection, for nobody knows where the next frame begins.
    pub fn split_from(stream: &'p [u8]) -> Result<Option<(Self, &'p [u8])>, PacketError> {
        let [version, size, kind, rest @ ..] = stream else {
            return stream.first().map_or(Ok(None), |version| check_version(*version).map(|_| None));
        };
        let version = check_version(*version)?;
        let size = PacketSize::from_tag(*size)?;
        if *kind != MIX {
            return Err(PacketError::UnknownTag { what: "type of packet", value: *kind });
        }
        let (rotation, rest) = match (version, rest) {
            (FrameVersion::V7, rest) => (KeyRotation::Unknown, rest),
            (FrameVersion::V8, [rotation, rest @ ..]) => (KeyRotation::from_byte(*rotation)?, rest),
            (FrameVersion::V8, []) => return Ok(None),
        };
        let packet = rest.split_at_checked(size.packet_len());
        Ok(packet.map(|(packet, rest)| (Self { rotation, packet }, rest)))
    }
}

fn check_version(version: u8) -> Result<FrameVersion, PacketError> {
    match version {
        7 => Ok(FrameVersion::V7),
        8 => Ok(FrameVersion::V8),
        value => Err(PacketError::UnknownTag { what: "version of packet frames", value }),
    }
}

/// A packet that a client asks its gateway to send (MixPacket).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ForwardRequest {
    /// The rotation of the keys that the packet was made for. The old form has no room for it.
    pub rotation: KeyRotation,
    /// The packet and its first hop.
    pub packet: OutgoingPacket,
}

/// The two forms of a [`ForwardRequest`]; the frame around it tells which one it is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ForwardForm {
    /// Without the key rotation.
    V1,
    /// With the key rotation: for gateways that speak protocol 5 or later.
    #[default]
    V2,
}

impl ForwardRequest {
    /// The request's bytes.
    pub fn to_bytes(&self, form: ForwardForm) -> Vec<u8> {
        let rotation = [self.rotation.to_byte()];
        let rotation = if form == ForwardForm::V1 { [].as_slice() } else { &rotation };
        [&[MIX], rotation, &self.packet.next_hop.to_bytes(), &self.packet.packet].concat()
    }

    /// Reads a request.
    ///
    /// # Errors
    /// Unknown types, rotations and address types, lengths that no packet has.
    pub fn from_bytes(bytes: &[u8], form: ForwardForm) -> Result<Self, PacketError> {
        const WHAT: &str = "request to forward a packet";
        let ([kind], rest) = crate::error::take(bytes, WHAT)?;
        if *kind != MIX {
            return Err(PacketError::UnknownTag { what: "type of packet", value: *kind });
        }
        let (rotation, rest) = match form {
            ForwardForm::V1 => (KeyRotation::Unknown, rest),
            ForwardForm::V2 => {
                let ([rotation], rest) = crate::error::take(rest, WHAT)?;
                (KeyRotation::from_byte(*rotation)?, rest)
            }
        };
        let (next_hop, packet) = NodeAddress::split_from(rest)?;
        PacketSize::from_packet_len(packet.len())?;
        Ok(Self { rotation, packet: OutgoingPacket { next_hop, packet: packet.to_vec() } })
    }
}
