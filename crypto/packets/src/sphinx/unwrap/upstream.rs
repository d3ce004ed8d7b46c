//! The backend that unwraps with upstream's `sphinx-packet` crate, one packet at a time.
//!
//! That crate has a `debug_assert!` on a version byte that the sender chooses, so a node must be built without debug
//! assertions, as it is in all profiles of this workspace.

use sphinx_packet::header::SphinxHeader;
use sphinx_packet::header::shared_secret::ExpandedSharedSecret;
use sphinx_packet::{ErrorKind, ProcessedPacketData, SphinxPacket};

use super::{Backend, Processed, ReplayTag, parts};
use crate::sphinx::{Destination, HEADER_LEN, Version, payload};
use crate::{NodeAddress, PacketError, SecretKey};

/// The secrets that a node shares with the sender of one packet.
pub(super) struct Secrets(ExpandedSharedSecret);

impl Backend for Secrets {
    const NAME: &str = "sphinx-packet";

    fn derive_all(packets: &[(&SecretKey, &[u8])]) -> Vec<Result<Self, PacketError>> {
        packets.iter().map(|(key, packet)| Self::derive(key, packet)).collect()
    }

    fn replay_tag(&self) -> &ReplayTag {
        self.0.replay_tag()
    }

    fn process_all<'p>(packets: Vec<(&Self, &'p mut [u8])>) -> Vec<Result<Processed<'p>, PacketError>> {
        packets.into_iter().map(|(secrets, packet)| secrets.process(packet)).collect()
    }
}

impl Secrets {
    fn derive(key: &SecretKey, packet: &[u8]) -> Result<Self, PacketError> {
        parts(packet)?;
        let header = SphinxHeader::from_bytes(&packet[..HEADER_LEN]).expect("any bytes of this length are a header");
        let secrets = header.compute_expanded_shared_secret(&(*key.as_bytes()).into());
        // Verified before the replay tag is recorded, or a forged copy could get the real packet dropped.
        header.ensure_header_integrity(&secrets).map_err(|_| PacketError::WrongMac)?;
        Ok(Self(secrets))
    }

    fn process<'p>(&self, packet: &'p mut [u8]) -> Result<Processed<'p>, PacketError> {
        parts(packet)?;
        let processed = SphinxPacket::from_bytes(packet)
            .and_then(|packet| packet.process_with_expanded_secret(&self.0))
            .map_err(|error| match error.kind() {
                ErrorKind::InvalidHeader => PacketError::OtherPacket,
                // The crate does not expose the unknown routing flag that `UnknownTag` would need.
                ErrorKind::InvalidRouting => PacketError::WrongMac,
                _ => PacketError::WrongPayload,
            })?;
        let version = Version(processed.version.value());
        match processed.data {
            ProcessedPacketData::ForwardHop { next_hop_packet, next_hop_address, delay } => {
                let next_hop = NodeAddress::from_padded(next_hop_address.as_bytes())?;
                packet.copy_from_slice(&next_hop_packet.to_bytes());
                Ok(Processed::Forward { next_hop, delay: delay.to_duration(), version })
            }
            ProcessedPacketData::FinalHop { destination, identifier, payload: decrypted } => {
                let padded = &mut packet[HEADER_LEN..];
                padded.copy_from_slice(decrypted.as_bytes());
                // The crate's own check would also accept padding that is not zero.
                let plaintext = &padded[payload::plaintext(padded)?];
                let destination = Destination { address: destination.as_bytes(), identifier };
                Ok(Processed::Deliver { destination, plaintext, version })
            }
        }
    }
}
