//! Addresses and what stands in front of packets on the wire.

use std::net::SocketAddr;

use nym_packets::{
    ForwardForm, ForwardRequest, Frame, FrameVersion, KeyRotation, NodeAddress, NoiseHeader, NoiseMessageKind,
    NoisePattern, NoiseVersion, OutgoingPacket, PacketSize, PublicKey, SessionKey, noise_psk,
};

use crate::common::{Prescribed, array, bytes, list, text, vectors};

fn address(text: &str) -> NodeAddress {
    NodeAddress::from(text.parse::<SocketAddr>().unwrap())
}

#[test]
fn addresses_and_rotations() {
    let all = vectors("framing");
    for vector in list(&all["addresses"]) {
        let address = address(text(&vector["address"]));
        let unpadded = bytes(&vector["unpadded"]);
        assert_eq!(address.to_bytes(), unpadded);
        assert_eq!(NodeAddress::split_from(&unpadded), Ok((address, [].as_slice())));
        assert_eq!(NodeAddress::split_from(&bytes(&vector["in_surb_ack"])).unwrap().0, address);
    }
    for (id, byte) in all["rotation_byte"].as_object().unwrap() {
        let rotation = KeyRotation::from_id(id.parse().unwrap());
        assert_eq!(u64::from(rotation.to_byte()), byte.as_u64().unwrap());
        assert_eq!(KeyRotation::from_byte(rotation.to_byte()), Ok(rotation));
    }
}

#[test]
fn frames_between_nodes() {
    let all = vectors("framing");
    let cases = [
        ("regular_v7", PacketSize::Regular, FrameVersion::V7, KeyRotation::Unknown),
        ("regular_v8_odd", PacketSize::Regular, FrameVersion::V8, KeyRotation::Odd),
        ("ack_v8_even", PacketSize::Ack, FrameVersion::V8, KeyRotation::Even),
        ("ack_v7", PacketSize::Ack, FrameVersion::V7, KeyRotation::Unknown),
    ];
    for (name, size, version, rotation) in cases {
        let packet = vec![7; size.packet_len()];
        let frame = Frame { rotation, packet: &packet };
        let mut stream = frame.to_bytes(version).unwrap();
        assert_eq!(stream, [bytes(&all["node_frame_headers"][name]), packet.clone()].concat());
        for missing in 1..=stream.len() {
            assert_eq!(Frame::split_from(&stream[..stream.len() - missing]), Ok(None));
        }
        stream.push(8);
        assert_eq!(Frame::split_from(&stream), Ok(Some((frame, [8].as_slice()))));
    }
}

#[test]
fn requests_to_forward() {
    let all = vectors("framing");
    let (ipv4, ipv6) = (address("192.0.2.1:1789"), address("[2001:db8::4]:1789"));
    let cases = [
        ("v1", ForwardForm::V1, KeyRotation::Unknown, ipv4),
        ("v2_odd", ForwardForm::V2, KeyRotation::Odd, ipv4),
        ("v2_even_ipv6", ForwardForm::V2, KeyRotation::Even, ipv6),
    ];
    for (name, form, rotation, next_hop) in cases {
        let packet = vec![7; 386];
        let expected = [bytes(&all["mix_packet_prefix"][name]), packet.clone()].concat();
        let request = ForwardRequest { rotation, packet: OutgoingPacket { next_hop, packet } };
        assert_eq!(request.to_bytes(form), expected);
        assert_eq!(ForwardRequest::from_bytes(&expected, form), Ok(request));
    }
}

#[test]
fn frames_of_a_session() {
    let all = vectors("gateway");
    let key = SessionKey::from_bytes(array(&all["session_key"]));
    let [request, push] = list(&all["binary_frames"]) else { panic!("two frames") };
    let nonce = |vector| Prescribed::new(&[&bytes(vector)]);

    let opened = key.open_request(&bytes(&request["frame"])).unwrap();
    assert_eq!(opened.to_bytes(ForwardForm::V2), bytes(&request["plaintext"]));
    let sealed = key.seal_request(&opened, ForwardForm::V2, &mut nonce(&request["nonce"]));
    assert_eq!(sealed, bytes(&request["frame"]));

    let message = key.open_push(&bytes(&push["frame"])).unwrap();
    assert_eq!(message, bytes(&push["plaintext"]));
    assert_eq!(key.seal_push(&message, &mut nonce(&push["nonce"])), bytes(&push["frame"]));
}

#[test]
fn frames_around_noise_messages() {
    let vector = &vectors("framing")["noise"];
    let responder = PublicKey::from_bytes(array(&vector["responder_public"]));
    assert_eq!(noise_psk(&responder), array(&vector["psk"]));
    let (version, pattern) = (NoiseVersion::V1, NoisePattern::XkPsk3);
    let handshake = NoiseHeader { version, pattern, kind: NoiseMessageKind::Handshake, len: 48 };
    let data = NoiseHeader { version, pattern, kind: NoiseMessageKind::Data, len: 2432 };
    for (header, name) in [(handshake, "handshake_header_len48"), (data, "data_header_len2432")] {
        let expected = bytes(&vector[name]);
        assert_eq!(header.to_bytes().to_vec(), expected);
        assert_eq!(NoiseHeader::from_bytes(&expected), Ok(header));
    }
}
