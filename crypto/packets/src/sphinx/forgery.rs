//! Packets that authenticate although no sender makes such, for tests and fuzzing.

use super::keys::HopSecrets;
use super::{ELEMENT_LEN, HEADER_LEN, ROUTING_LEN};
use crate::{PublicKey, SecretKey};

/// A packet that tells `node` what stands in `instructions`, of which the first 300 bytes count.
pub(crate) fn packet_with_instructions(element: [u8; ELEMENT_LEN], node: &SecretKey, instructions: &[u8]) -> Vec<u8> {
    let secrets = HopSecrets::expand(&node.shared_with(&PublicKey::from_bytes(element)));
    let mut routing = [0; ROUTING_LEN];
    routing.iter_mut().zip(instructions).for_each(|(byte, given)| *byte = *given);
    secrets.apply_stream(&mut routing);
    let mut packet = [element.as_slice(), &secrets.mac(&routing), &routing].concat();
    packet.resize(HEADER_LEN + 100, 9);
    packet
}
