//! Complete packets and a reply block, hop by hop.

use nym_packets::{
    HeaderPlan, KeyedReplyBlock, NodeAddress, PacketSecrets, PacketSize, Processed, ReplyBlock, ReplyKey, SecretKey,
    Version,
};
use serde_json::Value;

use crate::common::{Prescribed, Route, array, bytes, list, number, sha256, text, vectors};

/// Lets the nodes process a packet as the vector says and returns what the last one delivers.
pub fn process(mut packet: Vec<u8>, nodes: &[SecretKey], steps: &[Value]) -> Vec<u8> {
    for (node, step) in nodes.iter().zip(steps) {
        let secrets = PacketSecrets::derive(node, &packet).unwrap();
        assert_eq!(secrets.replay_tag(), &array(&step["replay_tag"]));
        match secrets.process(&mut packet).unwrap() {
            Processed::Forward { next_hop, delay, version } => {
                assert_eq!(number(&step["version"]), usize::from(version.number()));
                let expected = step.get("next_address").or_else(|| step.get("next")).expect("a step that forwards");
                assert_eq!(next_hop, NodeAddress::split_from(&bytes(expected)).unwrap().0);
                assert_eq!(delay.as_nanos(), number(&step["delay_ns"]) as u128);
                assert_eq!(sha256(&packet), array(&step["forwarded_sha256"]));
            }
            Processed::Deliver { destination, plaintext, version } => {
                assert_eq!(number(&step["version"]), usize::from(version.number()));
                assert_eq!(destination.address, array(&step["destination"]));
                assert_eq!(destination.identifier, array(&step["identifier"]));
                assert_eq!(sha256(plaintext), array(&step["plaintext_sha256"]));
                return plaintext.to_vec();
            }
        }
    }
    panic!("nobody delivered the packet");
}

fn plaintext(description: &str) -> Vec<u8> {
    match description {
        "bytes 00..ff repeated, 2048 bytes" => (0u32..2048).map(|index| index as u8).collect(),
        "byte i = 7*i mod 256, 2048 bytes" => (0u32..2048).map(|index| (7 * index) as u8).collect(),
        hex => hex::decode(hex).unwrap(),
    }
}

#[test]
fn packets_are_built_and_processed_as_the_vectors_say() {
    let route = Route::of_vectors();
    let packets = vectors("sphinx");
    for vector in list(&packets["packets"]) {
        let version = [Version::FULL_KEYS, Version::SEEDED_KEYS]
            .into_iter()
            .find(|version| number(&vector["version"]) == usize::from(version.number()));
        let size = PacketSize::ALL.into_iter().find(|size| size.payload_len() == number(&vector["payload_size"]));
        let hops = number(&vector["hops"]);
        let mut rng = Prescribed::new(&[&route.randomness(hops, &vector["initial_secret"])]);

        let block = ReplyBlock::new(&route.plan(hops, version.unwrap()), &mut rng).unwrap();
        let plaintext = plaintext(text(&vector["plaintext"]));
        let outgoing = block.into_packet(&plaintext, size.unwrap()).unwrap();
        assert_eq!(outgoing.next_hop, route.hops[0].address);
        assert_eq!(outgoing.packet[..348], bytes(&vector["header"]));
        assert_eq!(sha256(&outgoing.packet[348..]), array(&vector["payload_sha256"]));
        assert_eq!(sha256(&outgoing.packet), array(&vector["packet_sha256"]));

        assert_eq!(process(outgoing.packet, &route.secrets, list(&vector["processing"])), plaintext);
    }
}

#[test]
fn a_reply_block_is_written_read_and_used() {
    let route = Route::of_vectors();
    let vector = vectors("surb");
    let mut rng = Prescribed::new(&[&route.randomness(4, &vector["initial_secret"])]);
    let key = ReplyKey::from_bytes(array(&vector["reply_key"]));
    assert_eq!(key.digest(), array(&vector["reply_key_digest"]));
    let plan: HeaderPlan<'_> = route.plan(4, Version::default());
    let keyed = KeyedReplyBlock { key, block: ReplyBlock::new(&plan, &mut rng).unwrap() };

    let serialised = bytes(&vector["serialised"]);
    assert_eq!(serialised.len(), number(&vector["serialised_len"]));
    assert_eq!([keyed.key.as_bytes().as_slice(), &keyed.block.to_bytes()].concat(), serialised);
    let block = ReplyBlock::from_bytes(&serialised[16..]).unwrap();
    assert_eq!(block, keyed.block);

    let usage = &vector["use"];
    let plaintext = plaintext(text(&usage["plaintext"]));
    let outgoing = block.into_packet(&plaintext, PacketSize::Regular).unwrap();
    assert_eq!(outgoing.next_hop, NodeAddress::split_from(&bytes(&usage["first_hop"])).unwrap().0);
    assert_eq!(sha256(&outgoing.packet), array(&usage["packet_sha256"]));
    assert_eq!(process(outgoing.packet, &route.secrets, list(&usage["processing"])), plaintext);
}
