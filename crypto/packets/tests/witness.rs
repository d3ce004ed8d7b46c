//! The published crate as an independent witness: both build and process the same packets, damaged ones too.
//!
//! The long run is `cargo test --release -p nym-packets --test packets -- --ignored witness::`.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::time::Duration;

use nym_packets::{
    Destination, HeaderPlan, Hop, NodeAddress, OutgoingPacket, PacketSecrets, PacketSize, Processed, ReplyBlock,
    SecretKey, Version,
};
use rand::{Rng, RngCore, SeedableRng};
use rand_chacha::ChaCha20Rng;
use sphinx_packet::header::delays::Delay;
use sphinx_packet::route::{DestinationAddressBytes, Node, NodeAddressBytes};
use sphinx_packet::version::Version as PeerVersion;
use sphinx_packet::{ProcessedPacketData, SphinxPacket, SphinxPacketBuilder};

const CASES: u64 = 1000;
const MANY: u64 = 100_000;

const VERSIONS: [Version; 3] = [Version::LEGACY, Version::FULL_KEYS, Version::SEEDED_KEYS];

/// What a hop does with a packet, by either implementation.
#[derive(Debug, PartialEq, Eq)]
enum Step {
    Forward { next_hop: Vec<u8>, delay: Duration, packet: Vec<u8> },
    Deliver { address: [u8; 32], identifier: [u8; 16], plaintext: Vec<u8> },
}

fn ours(node: &SecretKey, packet: &[u8]) -> Option<(u16, Step)> {
    let mut bytes = packet.to_vec();
    let secrets = PacketSecrets::derive(node, packet).ok()?;
    let (version, step) = match secrets.process(&mut bytes).ok()? {
        Processed::Forward { next_hop, delay, version } => {
            (version, Step::Forward { next_hop: next_hop.to_bytes(), delay, packet: bytes })
        }
        Processed::Deliver { destination: Destination { address, identifier }, plaintext, version } => {
            (version, Step::Deliver { address, identifier, plaintext: plaintext.to_vec() })
        }
    };
    Some((version.number(), step))
}

fn peers(node: &SecretKey, packet: &[u8]) -> Option<(u16, Step)> {
    let processed = SphinxPacket::from_bytes(packet).ok()?.process(&(*node.as_bytes()).into()).ok()?;
    let step = match processed.data {
        ProcessedPacketData::ForwardHop { next_hop_packet, next_hop_address, delay } => {
            let next_hop = NodeAddress::split_from(next_hop_address.as_bytes()).unwrap().0.to_bytes();
            Step::Forward { next_hop, delay: delay.to_duration(), packet: next_hop_packet.to_bytes() }
        }
        ProcessedPacketData::FinalHop { destination, identifier, payload } => {
            let plaintext = payload.recover_plaintext().ok()?;
            Step::Deliver { address: destination.as_bytes(), identifier, plaintext }
        }
    };
    Some((processed.version.value(), step))
}

/// Both must say the same; returns what they say.
fn agreed(node: &SecretKey, packet: &[u8]) -> Option<(u16, Step)> {
    let step = ours(node, packet);
    assert_eq!(step, peers(node, packet));
    step
}

struct Case {
    nodes: Vec<SecretKey>,
    route: Vec<Hop>,
    destination: Destination,
    version: Version,
    size: PacketSize,
    plaintext: Vec<u8>,
}

impl Case {
    fn random(rng: &mut ChaCha20Rng) -> Self {
        let nodes: Vec<_> = (0..rng.gen_range(1..=5)).map(|_| SecretKey::generate(rng)).collect();
        let route = nodes.iter().map(|node| Hop {
            address: NodeAddress::new(address(rng), rng.r#gen()),
            key: node.public_key().into(),
            delay: Duration::from_nanos(rng.r#gen()),
        });
        let route = route.collect();
        // Large packets differ by their length alone.
        let size = [PacketSize::Ack, PacketSize::Regular, PacketSize::Extended8][rng.gen_range(0..3)];
        let mut plaintext = vec![0; rng.gen_range(0..=size.plaintext_len())];
        rng.fill_bytes(&mut plaintext);
        let destination = Destination { address: rng.r#gen(), identifier: rng.r#gen() };
        Self { nodes, route, destination, version: VERSIONS[rng.gen_range(0..3)], size, plaintext }
    }

    fn build(&self, rng: &mut ChaCha20Rng) -> Vec<u8> {
        let plan = HeaderPlan { route: &self.route, destination: self.destination, version: self.version };
        let OutgoingPacket { packet, .. } =
            ReplyBlock::new(&plan, rng).unwrap().into_packet(&self.plaintext, self.size).unwrap();
        packet
    }

    fn build_by_peer(&self) -> Vec<u8> {
        let node = |hop: &Hop| {
            let mut address = [0; 32];
            address[..hop.address.to_bytes().len()].copy_from_slice(&hop.address.to_bytes());
            Node::new(NodeAddressBytes::from_bytes(address), hop.key.public_key().to_bytes().into())
        };
        let route: Vec<_> = self.route.iter().map(node).collect();
        let delays: Vec<_> =
            self.route.iter().map(|hop| Delay::new_from_nanos(u64::try_from(hop.delay.as_nanos()).unwrap())).collect();
        let address = DestinationAddressBytes::from_bytes(self.destination.address);
        let destination = sphinx_packet::route::Destination::new(address, self.destination.identifier);
        SphinxPacketBuilder::new()
            .with_version(PeerVersion::new(self.version.number()))
            .with_payload_size(self.size.payload_len())
            .build_packet(&self.plaintext, &route, &destination, &delays)
            .unwrap()
            .to_bytes()
    }

    /// Follows a packet by both implementations to its end.
    fn follow(&self, mut packet: Vec<u8>) {
        let last = self.nodes.len() - 1;
        for (index, node) in self.nodes.iter().enumerate() {
            let (version, step) = agreed(node, &packet).expect("the packet was made for this node");
            assert_eq!(version, self.version.number());
            match step {
                Step::Forward { next_hop, delay, packet: next } => {
                    assert_eq!(next_hop, self.route[index + 1].address.to_bytes());
                    assert_eq!(delay, self.route[index].delay);
                    packet = next;
                }
                Step::Deliver { address, identifier, plaintext } => {
                    assert_eq!(index, last);
                    assert_eq!(Destination { address, identifier }, self.destination);
                    assert_eq!(plaintext, self.plaintext);
                }
            }
        }
    }
}

fn address(rng: &mut ChaCha20Rng) -> IpAddr {
    if rng.r#gen() {
        Ipv4Addr::from(rng.r#gen::<[u8; 4]>()).into()
    } else {
        Ipv6Addr::from(rng.r#gen::<[u8; 16]>()).into()
    }
}

fn both_build_what_both_process(cases: u64) {
    for seed in 0..cases {
        let rng = &mut ChaCha20Rng::seed_from_u64(seed);
        let case = Case::random(rng);
        let packet = if seed % 2 == 0 { case.build(rng) } else { case.build_by_peer() };
        case.follow(packet);
    }
}

fn both_refuse_or_garble_the_same(cases: u64) {
    let mut processed = 0;
    for seed in 0..cases {
        let rng = &mut ChaCha20Rng::seed_from_u64(seed);
        let case = Case::random(rng);
        let mut packet = case.build(rng);
        match rng.gen_range(0..4) {
            0 => packet.truncate(rng.gen_range(0..packet.len())),
            // The headers are a small part of the packets, and what is checked first.
            1 => packet[rng.gen_range(0..348)] ^= 1 << rng.gen_range(0..8),
            2 => packet[rng.gen_range(348..386)] ^= 1 << rng.gen_range(0..8),
            _ => {
                let at = rng.gen_range(348..packet.len());
                packet[at] ^= 1 << rng.gen_range(0..8);
            }
        }
        processed += u64::from(agreed(&case.nodes[0], &packet).is_some());
    }
    // Of a damaged payload only the last hop can know.
    assert!(
        processed > cases / 4 && processed < cases * 3 / 4,
        "{processed} of {cases} damaged packets were processed"
    );
}

#[test]
fn built_by_one_and_processed_by_both() {
    both_build_what_both_process(CASES);
}

#[test]
fn damaged_packets() {
    both_refuse_or_garble_the_same(CASES);
}

#[test]
#[ignore = "minutes of processor time"]
fn many_built_by_one_and_processed_by_both() {
    both_build_what_both_process(MANY);
}

#[test]
#[ignore = "minutes of processor time"]
fn many_damaged_packets() {
    both_refuse_or_garble_the_same(MANY);
}
