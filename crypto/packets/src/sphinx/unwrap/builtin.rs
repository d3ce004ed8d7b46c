//! The default backend. It computes the multiplications and hashes of a batch side by side.

use std::time::Duration;

use curve25519_dalek::Scalar;
use subtle::ConstantTimeEq;
use zeroize::Zeroizing;

use super::{Backend, Header, Processed, ReplayTag, parts};
use crate::sphinx::keys::{HopSecrets, MAC_LEN, PayloadKey, payload_key};
use crate::sphinx::lioness::{self, Keyed};
use crate::sphinx::{Destination, ELEMENT_LEN, FINAL, FORWARD, HEADER_LEN, HOP_LEN, ROUTING_LEN, Version, payload};
use crate::x25519::{Factor, Point, multiply_all};
use crate::{NodeAddress, PacketError, SecretKey};

/// The secrets that a node shares with the sender of one packet.
pub(super) struct Secrets {
    secrets: HopSecrets,
    /// The header's element, which is to be multiplied once more.
    element: Point,
    /// The packet's authentication code, to know it again.
    mac: [u8; MAC_LEN],
}

impl Backend for Secrets {
    const NAME: &str = "builtin";

    fn derive_all(packets: &[(&SecretKey, &[u8])]) -> Vec<Result<Self, PacketError>> {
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

    fn replay_tag(&self) -> &ReplayTag {
        self.secrets.replay_tag()
    }

    fn process_all<'p>(mut packets: Vec<(&Self, &'p mut [u8])>) -> Vec<Result<Processed<'p>, PacketError>> {
        let mut instructions: Vec<_> =
            packets.iter().map(|(secrets, packet)| secrets.read_instructions(packet)).collect();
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
}

impl Secrets {
    fn authenticate(header: &Header<'_>, element: Point, shared: &[u8; 32]) -> Result<Self, PacketError> {
        let secrets = HopSecrets::expand(shared);
        if !bool::from(secrets.mac(header.routing).ct_eq(header.mac)) {
            return Err(PacketError::WrongMac);
        }
        Ok(Self { secrets, element, mac: *header.mac })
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

    fn payload_key(&self, version: Version) -> Zeroizing<PayloadKey> {
        if version.has_seeds() {
            payload_key(self.secrets.payload_seed())
        } else {
            Zeroizing::new(*self.secrets.full_payload_key())
        }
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
fn forward_headers(packets: &mut [(&Secrets, &mut [u8])], instructions: &[Result<Instructions, PacketError>]) {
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

fn part<const N: usize>(instructions: &[u8], at: usize) -> [u8; N] {
    *instructions[at..].first_chunk().expect("instructions are longer than their parts")
}
