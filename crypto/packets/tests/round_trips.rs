//! Whatever is written is read again, for values that the vectors do not have.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use std::net::IpAddr;
use std::time::Duration;

use nym_packets::{
    Destination, HeaderPlan, Hop, KeyRotation, KeyedReplyBlock, Message, NodeAddress, PacketError, PacketSecrets,
    PacketSize, Processed, PublicKey, Repliable, ReplyBlock, ReplyBlocks, ReplyKey, SecretKey, SenderTag, SessionKey,
    StreamFrame, StreamFrameKind, Version,
};
use proptest::prelude::*;
use rand::SeedableRng;
use rand_chacha::ChaCha20Rng;

fn rotation() -> impl Strategy<Value = KeyRotation> {
    prop_oneof![Just(KeyRotation::Unknown), Just(KeyRotation::Odd), Just(KeyRotation::Even)]
}

fn content() -> impl Strategy<Value = Repliable> {
    let data = proptest::collection::vec(any::<u8>(), 0..100).prop_map(Repliable::Data);
    prop_oneof![data, Just(Repliable::MoreReplyBlocks), Just(Repliable::Heartbeat)]
}

fn block(hops: usize, version: Version, rng: &mut ChaCha20Rng) -> KeyedReplyBlock {
    let address = NodeAddress::new(IpAddr::from([1, 2, 3, 4]), 5);
    let hop = Hop { address, key: PublicKey::from_bytes([9; 32]).into(), delay: Duration::ZERO };
    let destination = Destination { address: [1; 32], identifier: [2; 16] };
    let route = vec![hop; hops];
    let plan = HeaderPlan { route: &route, destination, version };
    KeyedReplyBlock { key: ReplyKey::generate(rng), block: ReplyBlock::new(&plan, rng).unwrap() }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn repliable_messages(
        sender: [u8; 16], content in content(), rotation in rotation(), hops in 1usize..=5, count in 0usize..4,
        old: bool, seed: u64,
    ) {
        let rng = &mut ChaCha20Rng::seed_from_u64(seed);
        // The old form knows four hops and no rotation.
        let (hops, version, rotation) =
            if old { (4, Version::FULL_KEYS, KeyRotation::Unknown) } else { (hops, Version::SEEDED_KEYS, rotation) };
        let blocks = (0..count).map(|_| block(hops, version, rng)).collect();
        let reply_blocks = ReplyBlocks::new(rotation, blocks).unwrap();
        let message = Message::Repliable { sender: SenderTag(sender), content, reply_blocks };
        prop_assert_eq!(Message::from_bytes(&message.to_bytes()), Ok(message));
    }

    #[test]
    fn addresses_frames_and_pushes(
        ip: IpAddr, port: u16, stream: u64, sequence: u32, data in proptest::collection::vec(any::<u8>(), 0..100),
    ) {
        let address = NodeAddress::new(ip, port);
        let bytes = address.to_bytes();
        prop_assert_eq!(NodeAddress::split_from(&bytes), Ok((address, [].as_slice())));
        prop_assert_eq!((address.addr_type_as_u8(), address.bytes_min_len()), (bytes[0], bytes.len()));
        prop_assert_eq!(address.as_zero_padded_bytes(32), [bytes.clone(), vec![0; 32 - bytes.len()]].concat());
        prop_assert_eq!(address.as_zero_padded_bytes(3), bytes);
        let frame = StreamFrame { stream, kind: StreamFrameKind::Data, sequence, data: &data };
        let bytes = frame.to_bytes();
        prop_assert_eq!(StreamFrame::from_bytes(&bytes), Ok(frame));
        let key = SessionKey::from_bytes([1; 32]);
        let pushed = key.seal_push(&data, &mut rand::thread_rng());
        prop_assert_eq!(key.open_push(&pushed), Ok(data));
        prop_assert_eq!(SessionKey::from_bytes([2; 32]).open_push(&pushed), Err(PacketError::WrongSessionKey));
    }
}

#[test]
fn reply_blocks_of_one_message_are_alike() {
    let rng = &mut ChaCha20Rng::from_seed([1; 32]);
    for (hops, versions) in [
        ([4, 3], [Version::SEEDED_KEYS; 2]),
        ([4, 4], [Version::SEEDED_KEYS, Version::FULL_KEYS]),
        ([3, 3], [Version::FULL_KEYS; 2]),
    ] {
        let blocks = (0..2).map(|index| block(hops[index], versions[index], rng)).collect();
        assert_eq!(ReplyBlocks::new(KeyRotation::Unknown, blocks), Err(PacketError::MixedReplyBlocks));
    }
}

/// Many packets at once, of which some are damaged, for another node, or given with another packet's secrets.
#[test]
fn results_of_many_packets_are_in_their_order() {
    let rng = &mut ChaCha20Rng::from_seed([2; 32]);
    let nodes = [SecretKey::generate(rng), SecretKey::generate(rng)];
    let address = NodeAddress::new(IpAddr::from([1, 2, 3, 4]), 5);
    let route = nodes.each_ref().map(|node| Hop { address, key: node.public_key().into(), delay: Duration::ZERO });
    let destination = Destination { address: [1; 32], identifier: [2; 16] };
    let mut packets: Vec<Vec<u8>> = (0..20u8)
        .map(|index| {
            // Every third packet ends at the first node.
            let route = &route[..if index % 3 == 0 { 1 } else { 2 }];
            let plan = HeaderPlan { route, destination, version: Version::default() };
            ReplyBlock::new(&plan, rng).unwrap().into_packet(&[index], PacketSize::Ack).unwrap().packet
        })
        .collect();
    packets[4].truncate(300);
    packets[5][40] ^= 1;

    let keyed: Vec<_> = packets.iter().map(|packet| (&nodes[0], packet.as_slice())).collect();
    let mut secrets = PacketSecrets::derive_all(&keyed);
    assert!(matches!(secrets[4], Err(PacketError::TooShort { got: 300, .. })));
    assert!(matches!(secrets[5], Err(PacketError::WrongMac)));
    assert!(matches!(PacketSecrets::derive(&nodes[1], &packets[6]), Err(PacketError::WrongMac)));
    secrets.drain(4..6);
    packets.drain(4..6);
    let mut secrets: Vec<_> = secrets.into_iter().map(Result::unwrap).collect();
    secrets.swap(0, 1);

    let given = secrets.iter().zip(packets.iter_mut().map(Vec::as_mut_slice)).collect();
    let processed = PacketSecrets::process_all(given);
    assert_eq!(processed[..2], [Err(PacketError::OtherPacket), Err(PacketError::OtherPacket)]);
    for (index, processed) in (0..20u8).filter(|index| !matches!(index, 4 | 5)).zip(processed).skip(2) {
        match processed.unwrap() {
            Processed::Deliver { plaintext, .. } => assert_eq!((index % 3, plaintext), (0, [index].as_slice())),
            Processed::Forward { next_hop, .. } => assert!(index % 3 != 0 && next_hop == address),
        }
    }
}
