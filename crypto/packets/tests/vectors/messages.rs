//! What clients put into packets.

use nym_packets::{
    AckKey, Acknowledged, Fragments, KeyRotation, KeyedReplyBlock, Message, PacketSize, PublicKey, Recipient,
    Repliable, Reply, ReplyBlock, ReplyBlocks, ReplyKey, SecretKey, SenderTag, StreamFrame, StreamFrameKind, Version,
    seal, split_ack,
};
use serde_json::Value;

use crate::common::{Prescribed, Route, array, bytes, list, number, sha256, text, vectors};

/// Reply blocks of a message over the vectors' route.
fn reply_blocks(route: &Route, secrets: &[Value], keys: &[Value], rotation: KeyRotation) -> ReplyBlocks {
    let blocks = secrets.iter().zip(keys).map(|(secret, key)| {
        let mut rng = Prescribed::new(&[&route.randomness(4, secret)]);
        let block = ReplyBlock::new(&route.plan(4, Version::default()), &mut rng).unwrap();
        KeyedReplyBlock { key: ReplyKey::from_bytes(array(key)), block }
    });
    ReplyBlocks::new(rotation, blocks.collect()).unwrap()
}

fn both_ways(message: &Message, bytes: &[u8]) {
    assert_eq!(message.to_bytes(), bytes);
    assert_eq!(Message::from_bytes(bytes).as_ref(), Ok(message));
}

#[test]
fn a_plain_message_becomes_the_plaintext_of_a_packet() {
    let (all, route) = (vectors("messages"), Route::of_vectors());
    let (keys, ack, plain) = (&all["fragment_key"], &all["surb_ack"], &all["plain_message"]);

    let message = Message::Plain(bytes(&plain["application_bytes"]));
    both_ways(&message, &bytes(&plain["nym_message"]));
    let set = u32::try_from(number(&plain["set_id"])).unwrap();
    let message = message.to_bytes();
    let mut fragments =
        Fragments::new(&message, PacketSize::Regular, &mut Prescribed::new(&[&set.to_le_bytes()])).unwrap();
    assert_eq!(fragments.len(), number(&plain["fragments"]));
    let fragment = fragments.next().unwrap();
    assert_eq!(fragment.bytes[..16], bytes(&plain["fragment_first_16"]));
    assert_eq!(fragment.bytes.len(), number(&plain["fragment_len"]));
    assert_eq!(sha256(&fragment.bytes), array(&plain["fragment_sha256"]));

    let ack_key = AckKey::from_bytes(array(&ack["ack_key"]));
    let mut rng = Prescribed::new(&[&route.randomness(4, &ack["initial_secret"]), &bytes(&ack["iv"])]);
    let acknowledged = Acknowledged::Fragment(fragment.id);
    let sealed_ack = ack_key.seal(acknowledged, &route.plan(4, Version::default()), &mut rng).unwrap();
    assert_eq!(sealed_ack, bytes(&ack["serialised"]));
    assert_eq!(sealed_ack.len(), number(&ack["serialised_len"]));
    assert_eq!(ack_key.open(&bytes(&ack["encrypted_id"])), Ok(acknowledged));
    assert_eq!(ack["encrypted_id"].as_str().unwrap().len(), 2 * 21);

    let recipient = SecretKey::from_bytes(array(&keys["recipient_encryption_secret"]));
    let public = PublicKey::from_bytes(array(&keys["recipient_encryption_public"]));
    assert_eq!(recipient.public_key(), public);
    let sealed = seal(&fragment.bytes, &public, &mut Prescribed::new(&[&bytes(&keys["ephemeral_secret"])]));
    assert_eq!(sealed[..32], bytes(&keys["ephemeral_public"]));
    // The same key, however it came about, gives the same ciphertext.
    assert_eq!(sealed[32..], ReplyKey::from_bytes(array(&keys["key"])).seal(&fragment.bytes)[32..]);

    let plaintext = [sealed_ack, sealed].concat();
    assert_eq!(plaintext.len(), number(&plain["packet_plaintext_len"]));
    assert_eq!(sha256(&plaintext), array(&plain["packet_plaintext_sha256"]));
    let (ack, message) = split_ack(&plaintext).unwrap();
    assert_eq!((ack.next_hop, ack.packet.len(), message.len()), (route.hops[0].address, 386, 1643));
}

#[test]
fn repliable_messages_carry_reply_blocks() {
    let (all, route) = (vectors("messages"), Route::of_vectors());
    let vector = &all["repliable_message"];
    let sender = SenderTag(array(&vector["sender_tag"]));
    assert_eq!(sender.to_string(), text(&vector["sender_tag_text"]));
    assert_eq!(text(&vector["sender_tag_text"]).parse(), Ok(sender));
    let rotation = KeyRotation::from_byte(number(&vector["rotation_byte"]) as u8).unwrap();
    let (secrets, keys) = (list(&vector["surb_initial_secrets"]), list(&vector["surb_reply_keys"]));
    let message = |content, reply_blocks| Message::Repliable { sender, content, reply_blocks };

    let hi = message(Repliable::Data(b"hi".to_vec()), reply_blocks(&route, secrets, keys, rotation));
    both_ways(&hi, &bytes(&vector["nym_message"]));

    let ten = reply_blocks(&route, &vec![secrets[0].clone(); 10], &vec![keys[0].clone(); 10], KeyRotation::Even);
    let more = message(Repliable::MoreReplyBlocks, ten).to_bytes();
    let prefix = bytes(&all["additional_surbs_prefix"]["bytes"]);
    assert_eq!(more[..prefix.len()], prefix);
    assert_eq!(more.len(), prefix.len() + 10 * 460);
    assert_eq!(nym_packets::KeyedReplyBlock::USUAL_LEN, 460);
}

#[test]
fn replies_and_addresses() {
    let all = vectors("messages");
    let vector = &all["reply_messages"];
    both_ways(&Message::Reply(Reply::Data(b"yo".to_vec())), &bytes(&vector["data_yo"]));
    let recipient = Recipient::from_bytes(&bytes(&vector["recipient"])).unwrap();
    assert_eq!(recipient.to_string(), text(&vector["recipient_text"]));
    let request = Reply::ReplyBlockRequest { recipient: Box::new(recipient), amount: 10 };
    both_ways(&Message::Reply(request), &bytes(&vector["surb_request_10"]));

    let addresses = &vectors("clients-and-exit")["addresses"];
    let recipient: Recipient = text(&addresses["recipient_text"]).parse().unwrap();
    assert_eq!(recipient.to_bytes().to_vec(), bytes(&addresses["recipient_bytes"]));
    assert_eq!(recipient.to_string(), text(&addresses["recipient_text"]));
    assert_eq!(SenderTag(array(&addresses["sender_tag_bytes"])).to_string(), text(&addresses["sender_tag_text"]));
    for refused in list(&addresses["refused"]) {
        assert!(text(refused).parse::<Recipient>().is_err(), "{refused}");
    }
}

#[test]
fn messages_are_cut_into_the_same_sets() {
    const HEADER: (usize, usize) = (7, 10);
    let all = vectors("messages");
    for vector in list(&all["set_lengths"]) {
        let message = vec![1; number(&vector["nym_message_len"])];
        assert_eq!(message.len() + 1, number(&vector["with_end_marker"]));
        let mut sets: Vec<(Vec<u8>, usize)> = Vec::new();
        for fragment in Fragments::new(&message, PacketSize::Regular, &mut rand::thread_rng()).unwrap() {
            let header = if fragment.bytes[6] == 0 { HEADER.0 } else { HEADER.1 };
            let set = fragment.bytes[..4].to_vec();
            match sets.last_mut().filter(|(last, _)| *last == set) {
                Some((_, len)) => *len += fragment.bytes.len() - header,
                None => sets.push((set, fragment.bytes.len() - header)),
            }
        }
        let lengths: Vec<usize> = sets.into_iter().map(|(_, len)| len).collect();
        assert_eq!(lengths, list(&vector["set_data_lengths"]).iter().map(number).collect::<Vec<_>>());
        assert_eq!(lengths.iter().sum::<usize>(), number(&vector["padded_total"]));
    }
}

#[test]
fn frames_of_streams() {
    let all = vectors("messages");
    let open = StreamFrame { stream: 0x0001_0203_0405_0607, kind: StreamFrameKind::Open, sequence: 0, data: &[] };
    let stream = open.stream;
    let data = StreamFrame { stream, kind: StreamFrameKind::Data, sequence: 1, data: b"hi" };
    for (frame, name) in [(open, "open"), (data, "data_seq1_hi")] {
        let expected = bytes(&all["lp_stream"][name]);
        assert_eq!(frame.to_bytes(), expected);
        assert_eq!(StreamFrame::from_bytes(&expected), Ok(frame));
    }
}
