//! What a node does with packets (1.5), in the two steps between which it looks for replays.
//!
//! Both steps take one packet or many. Many are faster together: their multiplications and hashes are made side by side.

use std::fmt;
use std::time::Duration;

use curve25519_dalek::Scalar;
use subtle::ConstantTimeEq;
use zeroize::Zeroizing;

use super::keys::{HopSecrets, MAC_LEN, payload_key};
use super::lioness::{self, Keyed, MIN_BLOCK};
use super::{Destination, ELEMENT_LEN, FINAL, FORWARD, HEADER_LEN, HOP_LEN, ROUTING_LEN, Version, payload};
use crate::error::take;
use crate::x25519::{Factor, Point, multiply_all};
use crate::{NodeAddress, PacketError, SecretKey};

/// What tells a packet from all others that were made for a node's key (2.5).
pub type ReplayTag = [u8; 32];

/// The secrets that a node shares with the sender of one packet.
pub struct PacketSecrets {
    secrets: HopSecrets,
    /// The header's element, which is to be multiplied once more.
    element: Point,
    /// The packet's authentication code, to know it again.
    mac: [u8; MAC_LEN],
}

/// A processed packet: to be forwarded, or at its last hop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Processed<'p> {
    /// The bytes that were given now are the packet for the next hop.
    Forward {
        /// Where to send it.
        next_hop: NodeAddress,
        /// How long to keep it, from its arrival on.
        delay: Duration,
        /// The rules it follows.
        version: Version,
    },
    /// The way ends here.
    Deliver {
        /// Whom the plaintext is for.
        destination: Destination,
        /// What the sender put in.
        plaintext: &'p [u8],
        /// The rules it followed.
        version: Version,
    },
}

impl PacketSecrets {
    /// First step: authenticates the packet's header with the node's key.
    ///
    /// Then look up [`Self::replay_tag`], and only then [`Self::process`].
    ///
    /// # Errors
    /// [`PacketError::WrongMac`] if the packet was made for another key or changed, [`PacketError::TooShort`].
    pub fn derive(key: &SecretKey, packet: &[u8]) -> Result<Self, PacketError> {
        Self::derive_all(&[(key, packet)]).remove(0)
    }

    /// The first step for many packets, which may be for different keys.
    ///
    /// The results are those of [`Self::derive`], in the order of the packets.
    pub fn derive_all(packets: &[(&SecretKey, &[u8])]) -> Vec<Result<Self, PacketError>> {
        let headers: Vec<_> = packets.iter().map(|(_, packet)| parts(packet)).collect();
        // What is too short is multiplied as well, for its place in the list.
        let element =
            |header: &Result<Header<'_>, _>| Point::new(header.as_ref().map_or([0; 32], |header| *header.element));
        let elements: Vec<_> = headers.iter().map(element).collect();
        let products: Vec<_> =
            elements.iter().zip(packets).map(|(element, (key, _))| (element, key.factor())).collect();
        let shared = Zeroizing::new(multiply_all(&products));
        drop(products);
        let headers = headers.into_iter().zip(elements).zip(&*shared);
        headers.map(|((header, element), shared)| Self::authenticate(&header?, element, shared)).collect()
    }

    fn authenticate(header: &Header<'_>, element: Point, shared: &[u8; 32]) -> Result<Self, PacketError> {
        let secrets = HopSecrets::expand(shared);
        if !bool::from(secrets.mac(header.routing).ct_eq(header.mac)) {
            return Err(PacketError::WrongMac);
        }
        Ok(Self { secrets, element, mac: *header.mac })
    }

    /// The tag that must not be seen twice.
    pub fn replay_tag(&self) -> &ReplayTag {
        self.secrets.replay_tag()
    }

    /// Second step: takes the node's layer off, in place.
    ///
    /// # Errors
    /// Instructions that no sender writes, a payload that was changed on the way. The packet's bytes are then garbage.
    pub fn process<'p>(&self, packet: &'p mut [u8]) -> Result<Processed<'p>, PacketError> {
        Self::process_all(vec![(self, packet)]).remove(0)
    }

    /// The second step for many packets, each with the secrets that were derived from it.
    ///
    /// The results are those of [`Self::process`], in the order of the packets.
    pub fn process_all<'p>(packets: Vec<(&Self, &'p mut [u8])>) -> Vec<Result<Processed<'p>, PacketError>> {
        let mut instructions: Vec<_> =
            packets.iter().map(|(secrets, packet)| secrets.read_instructions(packet)).collect();
        let mut packets: Vec<_> = packets;
        forward_headers(&mut packets, &instructions);
        let payloads = packets.iter_mut().zip(&instructions);
        let payloads = payloads.filter_map(|((secrets, packet), instructions)| {
            let version = instructions.as_ref().ok()?.version;
            Some(Keyed { key: secrets.payload_key(version), block: &mut packet[HEADER_LEN..] })
        });
        lioness::decrypt(&mut payloads.collect::<Vec<_>>());
        let packets = packets.into_iter().zip(instructions.drain(..));
        packets.map(|((_, packet), instructions)| instructions?.follow(packet)).collect()
    }

    fn read_instructions(&self, packet: &[u8]) -> Result<Instructions, PacketError> {
        let header = parts(packet)?;
        if *header.mac != self.mac {
            return Err(PacketError::OtherPacket);
        }
        let mut bytes = [0; ROUTING_LEN + HOP_LEN];
        bytes[..ROUTING_LEN].copy_from_slice(header.routing);
        self.secrets.apply_stream(&mut bytes);
        let action = match bytes[0] {
            FORWARD => Action::Forward {
                next_hop: NodeAddress::from_padded(&part::<32>(&bytes, 4))?,
                delay: Duration::from_nanos(u64::from_be_bytes(part(&bytes, 36))),
                header: Box::new(part(&bytes, HOP_LEN - MAC_LEN)),
            },
            FINAL => Action::Deliver(Destination { address: part(&bytes, 4), identifier: part(&bytes, 36) }),
            value => return Err(PacketError::UnknownTag { what: "kind of hop", value }),
        };
        Ok(Instructions { version: Version::from_bytes(part(&bytes, 1)), action })
    }

    /// What the element is multiplied by on its way to the next hop.
    fn blinding(&self, version: Version) -> Factor {
        let factor = *self.secrets.blinding();
        if version.blinds_modulo_order() {
            Factor::Reduced(Scalar::from_bytes_mod_order(factor))
        } else {
            Factor::Clamped(factor)
        }
    }

    fn payload_key(&self, version: Version) -> Zeroizing<super::keys::PayloadKey> {
        if version.has_seeds() {
            payload_key(self.secrets.payload_seed())
        } else {
            Zeroizing::new(*self.secrets.full_payload_key())
        }
    }
}

impl fmt::Debug for PacketSecrets {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("PacketSecrets(..)")
    }
}

/// What a packet's sender tells a hop.
struct Instructions {
    version: Version,
    action: Action,
}

enum Action {
    Forward {
        next_hop: NodeAddress,
        delay: Duration,
        /// The next header behind its element.
        header: Box<[u8; MAC_LEN + ROUTING_LEN]>,
    },
    Deliver(Destination),
}

impl Instructions {
    /// The result for a packet whose header and payload are ready.
    fn follow(self, packet: &mut [u8]) -> Result<Processed<'_>, PacketError> {
        let version = self.version;
        match self.action {
            Action::Forward { next_hop, delay, .. } => Ok(Processed::Forward { next_hop, delay, version }),
            Action::Deliver(destination) => {
                let payload = &packet[HEADER_LEN..];
                let plaintext = &payload[payload::plaintext(payload)?];
                Ok(Processed::Deliver { destination, plaintext, version })
            }
        }
    }
}

/// Writes the next hop's header into each packet that is to be forwarded.
fn forward_headers(packets: &mut [(&PacketSecrets, &mut [u8])], instructions: &[Result<Instructions, PacketError>]) {
    let forwarded: Vec<_> = packets
        .iter_mut()
        .zip(instructions)
        .filter_map(|((secrets, packet), instructions)| match instructions {
            Ok(Instructions { version, action: Action::Forward { header, .. } }) => {
                packet[ELEMENT_LEN..HEADER_LEN].copy_from_slice(header.as_slice());
                Some(((&secrets.element, secrets.blinding(*version)), &mut packet[..ELEMENT_LEN]))
            }
            _ => None,
        })
        .collect();
    let (products, places): (Vec<_>, Vec<_>) = forwarded.into_iter().unzip();
    places.into_iter().zip(multiply_all(&products)).for_each(|(place, element)| place.copy_from_slice(&element));
}

struct Header<'p> {
    element: &'p [u8; ELEMENT_LEN],
    mac: &'p [u8; MAC_LEN],
    routing: &'p [u8; ROUTING_LEN],
}

/// A packet's header, if a payload follows that can be decrypted.
fn parts(packet: &[u8]) -> Result<Header<'_>, PacketError> {
    const NEEDED: usize = HEADER_LEN + MIN_BLOCK;
    if packet.len() < NEEDED {
        return Err(PacketError::TooShort { what: "packet", needed: NEEDED, got: packet.len() });
    }
    let (element, rest) = take(packet, "packet")?;
    let (mac, rest) = take(rest, "packet")?;
    let (routing, _) = take(rest, "packet")?;
    Ok(Header { element, mac, routing })
}

fn part<const N: usize>(instructions: &[u8], at: usize) -> [u8; N] {
    *instructions[at..].first_chunk().expect("instructions are longer than their parts")
}
