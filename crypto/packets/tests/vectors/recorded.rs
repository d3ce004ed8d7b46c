//! Two packets of an unmodified published client, from its websocket frame to what the recipient reads.

use std::time::Duration;

use nym_packets::{NodeAddress, Opened, PacketSecrets, Processed, Reassembler, SecretKey, SessionKey, open, split_ack};

use crate::common::{array, bytes, list, sha256, vectors};
use crate::vectors::sphinx::process;

#[test]
fn recorded_packets_are_followed_to_their_ends() {
    let all = vectors("recorded-client");
    let nodes: Vec<_> =
        list(&all["nodes"]).iter().map(|node| SecretKey::from_bytes(array(&node["sphinx_secret"]))).collect();
    let session = SessionKey::from_bytes(array(&all["handshake"]["session_key"]));
    let recipient = SecretKey::from_bytes(array(&all["recipient_encryption_secret"]));
    let [cover, message] = list(&all["packets"]) else { panic!("two packets") };

    for vector in [cover, message] {
        let request = session.open_request(&bytes(&vector["frame"])).unwrap();
        assert_eq!(request.packet.packet.len(), 2413);
        let plaintext = process(request.packet.packet, &nodes, list(&vector["processing_of_packet"]));

        let (ack, delivered) = split_ack(&plaintext).unwrap();
        assert_eq!(ack.next_hop, NodeAddress::split_from(&bytes(&vector["ack_first_hop"])).unwrap().0);
        let (ack_version, ack_plaintext) = last_plaintext(ack.packet, &nodes);
        assert_eq!(u64::from(ack_version), vector["ack_version"].as_u64().unwrap());
        assert_eq!(ack_plaintext, bytes(&vector["ack_plaintext"]));

        let Some(header) = vector.get("fragment_header") else { continue };
        let Opened::Fragment(fragment) = open(delivered, &recipient, |_| None).unwrap() else { panic!("no cover") };
        assert_eq!(fragment[..7], bytes(header));
        assert_eq!(sha256(&fragment), array(&vector["fragment_sha256"]));
        // It is the first of three.
        assert_eq!(Reassembler::default().insert(&fragment, Duration::ZERO), Ok(None));
    }
}

fn last_plaintext(mut packet: Vec<u8>, nodes: &[SecretKey]) -> (u16, Vec<u8>) {
    for node in nodes {
        let secrets = PacketSecrets::derive(node, &packet).unwrap();
        if let Processed::Deliver { plaintext, version, .. } = secrets.process(&mut packet).unwrap() {
            return (version.number(), plaintext.to_vec());
        }
    }
    panic!("nobody delivered the ack");
}
