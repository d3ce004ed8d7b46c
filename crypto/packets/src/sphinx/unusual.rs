//! Keys and elements that honest programs never make: points of small order, points of the curve's twist, numbers that
//! are not reduced. Whatever the 32 bytes are, they are multiplied as RFC 7748 says.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use curve25519_dalek::MontgomeryPoint;
use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha20Rng;
use sphinx_packet::{ProcessedPacketData, SphinxPacket};

use super::keys::HopSecrets;
use super::schedule::Schedule;
use super::{
    Destination, ELEMENT_LEN, FORWARD, HeaderPlan, Hop, PacketSecrets, Processed, SphinxKey, Version,
    packet_with_instructions,
};
use crate::{NodeAddress, PublicKey, SecretKey};

/// Numbers that are taken for u-coordinates.
pub(crate) fn numbers(rng: &mut ChaCha20Rng) -> Vec<[u8; 32]> {
    let mut found = Vec::new();
    // Around 0, the prime and 2²⁵⁶: points of order 1, 2 and 4, some on the curve and some on the twist, and other names
    // of the same numbers.
    for low in [0, 1, 2, 3, 9, 0xec, 0xed, 0xee, 0xef, 0xff] {
        for (fill, high) in [(0, 0), (0, 0x80), (0xff, 0x7f), (0xff, 0xff)] {
            let mut bytes = [fill; 32];
            (bytes[0], bytes[31]) = (low, high);
            found.push(bytes);
        }
    }
    // The two numbers that belong to points of order 8.
    for text in [
        "e0eb7a7c3b41b8ae1656e3faf19fc46ada098deb9c32b1fd866205165f49b800",
        "5f9c95bca3508c24b1d0b1559c83ef5b04445cc4581c8e86d8224eddd09f1157",
    ] {
        found.push(hex::decode(text).expect("hex").try_into().expect("32 bytes"));
    }
    // Half of all numbers belong to the twist, and most points of the curve have a part of small order.
    found.extend((0..30).map(|_| rng.r#gen::<[u8; 32]>()));
    found
}

fn hop(key: PublicKey) -> Hop {
    let address = NodeAddress::from(SocketAddr::from((Ipv4Addr::LOCALHOST, 1)));
    Hop { address, key: SphinxKey::from(key), delay: Duration::ZERO }
}

#[test]
fn senders_share_with_unusual_keys_what_the_definition_says() {
    let rng = &mut ChaCha20Rng::from_seed([1; 32]);
    let keys = numbers(rng);
    let on_the_twist = keys.iter().filter(|key| hop(PublicKey::from_bytes(**key)).key.times_eight.is_none()).count();
    assert!((10..keys.len() - 10).contains(&on_the_twist));
    for keys in keys.windows(4) {
        let secret = SecretKey::generate(rng);
        let route: Vec<_> = keys.iter().map(|key| hop(PublicKey::from_bytes(*key))).collect();
        let destination = Destination { address: [0; 32], identifier: [0; 16] };
        let plan = [HeaderPlan { route: &route, destination, version: Version::SEEDED_KEYS }];
        let schedule = Schedule::all(&plan, std::slice::from_ref(&secret)).remove(0);
        let mut factors = vec![*secret.as_bytes()];
        for (key, secrets) in keys.iter().zip(&schedule.secrets) {
            let shared = factors.iter().fold(MontgomeryPoint(*key), |point, factor| point.mul_clamped(*factor));
            let expected = HopSecrets::expand(&shared.to_bytes());
            assert_eq!(secrets.replay_tag(), expected.replay_tag(), "{keys:x?}");
            factors.push(*expected.blinding());
        }
    }
}

#[test]
fn nodes_pass_unusual_elements_on_as_the_published_crate_does() {
    let rng = &mut ChaCha20Rng::from_seed([2; 32]);
    for element in numbers(rng) {
        for version in [Version::LEGACY, Version::FULL_KEYS, Version::SEEDED_KEYS] {
            let node = SecretKey::generate(rng);
            let packet = packet_with(element, &node, version);
            let peers = SphinxPacket::from_bytes(&packet).expect("a packet").process(&(*node.as_bytes()).into());
            let ProcessedPacketData::ForwardHop { next_hop_packet, .. } = peers.expect("it authenticates").data else {
                panic!("it is to be forwarded")
            };
            let mut ours = packet;
            let secrets = PacketSecrets::derive(&node, &ours).expect("it authenticates");
            assert!(matches!(secrets.process(&mut ours), Ok(Processed::Forward { .. })));
            assert_eq!(ours, next_hop_packet.to_bytes(), "{element:x?}, version {}", version.number());
        }
    }
}

/// A packet with this element that tells the node to forward it.
fn packet_with(element: [u8; ELEMENT_LEN], node: &SecretKey, version: Version) -> Vec<u8> {
    let address = hop(node.public_key()).address.padded::<32>();
    let instructions = [&[FORWARD], version.to_bytes().as_slice(), &address, &[7; 264]].concat();
    packet_with_instructions(element, node, &instructions)
}
