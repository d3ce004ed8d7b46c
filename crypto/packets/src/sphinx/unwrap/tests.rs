//! Routes whose hops alternate between the backends.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use std::collections::HashSet;
use std::net::SocketAddr;

use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha20Rng;

use super::*;
use crate::sphinx::{FORWARD, packet_with_instructions};
use crate::{AckKey, Acknowledged, HeaderPlan, Hop, PacketSize, ReplyBlock, split_ack};

const DESTINATION: Destination = Destination { address: [7; 32], identifier: [8; 16] };

type Unwrap = for<'p> fn(&SecretKey, &'p mut [u8], &mut HashSet<ReplayTag>) -> Result<Processed<'p>, Dropped>;
const BACKENDS: [Unwrap; 2] = [unwrap_with::<builtin::Secrets>, unwrap_with::<upstream::Secrets>];

#[derive(Debug, PartialEq)]
enum Dropped {
    Replayed,
    Invalid(PacketError),
}

fn unwrap_with<'p, B: Backend>(
    key: &SecretKey,
    packet: &'p mut [u8],
    seen: &mut HashSet<ReplayTag>,
) -> Result<Processed<'p>, Dropped> {
    let secrets = B::derive_all(&[(key, packet)]).remove(0).map_err(Dropped::Invalid)?;
    if !seen.insert(*secrets.replay_tag()) {
        return Err(Dropped::Replayed);
    }
    B::process_all(vec![(&secrets, packet)]).remove(0).map_err(Dropped::Invalid)
}

struct Route {
    keys: Vec<SecretKey>,
    hops: Vec<Hop>,
    version: Version,
    seen: HashSet<ReplayTag>,
}

impl Route {
    fn new(length: u16, version: Version, rng: &mut ChaCha20Rng) -> Self {
        let keys: Vec<_> = (0..length).map(|_| SecretKey::generate(rng)).collect();
        let hops = (1..).zip(&keys).map(|(port, key)| Hop {
            address: SocketAddr::from(([127, 0, 0, 1], port)).into(),
            key: key.public_key().into(),
            delay: Duration::from_nanos(rng.r#gen()),
        });
        Self { hops: hops.collect(), keys, version, seen: HashSet::new() }
    }

    fn plan(&self) -> HeaderPlan<'_> {
        HeaderPlan { route: &self.hops, destination: DESTINATION, version: self.version }
    }

    fn packet(&self, plaintext: &[u8], size: PacketSize, rng: &mut ChaCha20Rng) -> Vec<u8> {
        ReplyBlock::new(&self.plan(), rng).unwrap().into_packet(plaintext, size).unwrap().packet
    }

    /// The delivered plaintext, or the hop that dropped the packet. `first` is the backend of the first hop.
    fn send(&mut self, first: usize, mut packet: Vec<u8>) -> Result<Vec<u8>, (usize, Dropped)> {
        for (hop, key) in self.keys.iter().enumerate() {
            match BACKENDS[(first + hop) % 2](key, &mut packet, &mut self.seen).map_err(|reason| (hop, reason))? {
                Processed::Forward { next_hop, delay, version } => {
                    assert_eq!(
                        (next_hop, delay, version),
                        (self.hops[hop + 1].address, self.hops[hop].delay, self.version)
                    );
                }
                Processed::Deliver { destination, plaintext, version } => {
                    assert_eq!((hop + 1, destination, version), (self.hops.len(), DESTINATION, self.version));
                    return Ok(plaintext.to_vec());
                }
            }
        }
        panic!("the last hop forwarded the packet")
    }
}

#[test]
fn the_feature_selects_the_backend() {
    assert_eq!(BACKEND, if cfg!(feature = "sphinx-packet") { "sphinx-packet" } else { "builtin" });
}

#[test]
fn a_mixed_route_carries_a_message_its_ack_and_a_reply_once() {
    let rng = &mut ChaCha20Rng::seed_from_u64(1);
    for version in [Version::LEGACY, Version::FULL_KEYS, Version::SEEDED_KEYS] {
        for (length, first) in (1..=5).flat_map(|length| [(length, 0), (length, 1)]) {
            let [mut there, mut back] = [length; 2].map(|length| Route::new(length, version, rng));
            let ack_key = AckKey::generate(rng);
            let mut message = ack_key.seal(Acknowledged::Cover, &back.plan(), rng).unwrap();
            message.extend(ReplyBlock::new(&back.plan(), rng).unwrap().to_bytes());
            let packet = there.packet(&message, PacketSize::Regular, rng);
            let delivered = there.send(first, packet.clone()).unwrap();
            assert_eq!(delivered, message);

            let (ack, reply_block) = split_ack(&delivered).unwrap();
            assert_eq!(ack_key.open(&back.send(first, ack.packet).unwrap()), Ok(Acknowledged::Cover));
            let reply =
                |text| ReplyBlock::from_bytes(reply_block).unwrap().into_packet(text, PacketSize::Extended8).unwrap();
            assert_eq!(back.send(first, reply(b"reply").packet).unwrap(), b"reply");
            // A node that switches backends keeps its replay journal.
            for backend in 0..2 {
                assert_eq!(there.send(backend, packet.clone()), Err((0, Dropped::Replayed)));
                assert_eq!(back.send(backend, reply(b"again").packet), Err((0, Dropped::Replayed)));
            }
        }
    }
}

#[test]
fn a_mixed_route_drops_damaged_packets() {
    let rng = &mut ChaCha20Rng::seed_from_u64(2);
    let mut route = Route::new(4, Version::default(), rng);
    for (at, first) in (0..PacketSize::Ack.packet_len()).flat_map(|at| [(at, 0), (at, 1)]) {
        let packet = route.packet(b"hello", PacketSize::Ack, rng);
        let mut damaged = packet.clone();
        damaged[at] ^= 1;
        if at < HEADER_LEN {
            assert_eq!(route.send(first, damaged), Err((0, Dropped::Invalid(PacketError::WrongMac))));
            assert_eq!(route.send(first, packet).unwrap(), b"hello");
        } else {
            assert_eq!(route.send(first, damaged), Err((3, Dropped::Invalid(PacketError::WrongPayload))));
        }

        let truncated = route.packet(b"hello", PacketSize::Ack, rng)[..at].to_vec();
        let needed = HEADER_LEN + MIN_BLOCK;
        let (hop, error) = if at < needed {
            (0, PacketError::TooShort { what: "packet", needed, got: at })
        } else {
            (3, PacketError::WrongPayload)
        };
        assert_eq!(route.send(first, truncated), Err((hop, Dropped::Invalid(error))));
    }
}

#[test]
fn backends_agree_on_unknown_flags_versions_and_addresses() {
    let route = Route::new(1, Version::default(), &mut ChaCha20Rng::seed_from_u64(3));
    let (key, address) = (&route.keys[0], route.hops[0].address.padded::<32>());
    for version in [[0, 0, 0], [0, 0, 1], [0, 1, 3], [0, 255, 255], [9, 1, 3]] {
        for (flag, next_hop) in (0..4).flat_map(|flag| [(flag, address), (flag, [9; 32])]) {
            let instructions = [&[flag], version.as_slice(), &next_hop, &[255; 8]].concat();
            let [mut ours, mut theirs] = [(); 2].map(|()| packet_with_instructions([9; 32], key, &instructions));
            let expected = BACKENDS[0](key, &mut ours, &mut HashSet::new()).ok();
            assert_eq!(BACKENDS[1](key, &mut theirs, &mut HashSet::new()).ok(), expected);
            assert_eq!(expected.is_some(), flag == FORWARD && next_hop == address);
            assert!(expected.is_none() || ours == theirs);
        }
    }
}

#[test]
fn batches_keep_their_order_and_refuse_the_secrets_of_another_packet() {
    fn check<B: Backend>() {
        let rng = &mut ChaCha20Rng::seed_from_u64(4);
        let route = Route::new(1, Version::default(), rng);
        let [mut one, mut two] = [b"one", b"two"].map(|text| route.packet(text, PacketSize::Ack, rng));
        let secrets = B::derive_all(&[(&route.keys[0], &[]), (&route.keys[0], &two)]);
        let [Err(_), Ok(secrets)] = secrets.as_slice() else { panic!("only the second packet is valid") };
        let delivered = Processed::Deliver { destination: DESTINATION, plaintext: b"two", version: route.version };
        let batch = vec![(secrets, one.as_mut_slice()), (secrets, two.as_mut_slice())];
        assert_eq!(B::process_all(batch), [Err(PacketError::OtherPacket), Ok(delivered)]);
    }
    check::<builtin::Secrets>();
    check::<upstream::Secrets>();
}
