//! Every decoder against random and mutated bytes: an error or a value, never a panic, and a value encodes to its bytes.
//!
//! `cargo test -p nym-packets` feeds a few thousand inputs to each. The long run is
//! `NYM_FUZZ_INPUTS=10000000 cargo test --release -p nym-packets --test packets decoders:: -- --nocapture`.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use nym_curve::testing::survive_mutations;
use nym_packets::decoders::{DECODERS, NODE};
use nym_packets::{
    AckKey, Acknowledged, ForwardForm, ForwardRequest, Frame, FrameVersion, KeyRotation, OutgoingPacket, PublicKey,
    ReplyBlock, SecretKey, Version, seal,
};
use rand::SeedableRng;
use rand_chacha::ChaCha20Rng;

use crate::common::{Route, bytes, text, vectors};

/// A valid input per decoder.
fn seed(name: &str) -> Vec<u8> {
    let (route, messages) = (Route::of_vectors(), vectors("messages"));
    let rng = &mut ChaCha20Rng::from_seed([3; 32]);
    let packet = vec![7; 386];
    let plan = route.plan(4, Version::default());
    match name {
        "node_address" => route.hops[3].address.to_bytes(),
        "recipient" => bytes(&messages["reply_messages"]["recipient"]),
        "texts" => text(&messages["reply_messages"]["recipient_text"]).as_bytes().to_vec(),
        "reply_block" => ReplyBlock::new(&plan, rng).unwrap().to_bytes(),
        "message" => bytes(&messages["repliable_message"]["nym_message"]),
        "stream_frame" => bytes(&messages["lp_stream"]["data_seq1_hi"]),
        "node_frame" => Frame { rotation: KeyRotation::Odd, packet: &packet }.to_bytes(FrameVersion::V8).unwrap(),
        "forward_request" => {
            let packet = OutgoingPacket { next_hop: route.hops[0].address, packet };
            ForwardRequest { rotation: KeyRotation::Even, packet }.to_bytes(ForwardForm::V2)
        }
        "noise_header" => bytes(&vectors("framing")["noise"]["data_header_len2432"]),
        "fragments" => fragments(),
        "instructions" => {
            let mut instructions = vec![1, 0, 1, 3];
            instructions.extend(route.hops[1].address.to_bytes());
            instructions.resize(300, 0);
            instructions
        }
        "sealed" => {
            let ack = AckKey::generate(rng).seal(Acknowledged::Cover, &plan, rng).unwrap();
            let key: PublicKey = SecretKey::from_bytes(NODE).public_key();
            [ack, seal(&[1; 1611], &key, rng)].concat()
        }
        other => unreachable!("no seed for {other}"),
    }
}

/// Two messages of two fragments each, which overlap.
fn fragments() -> Vec<u8> {
    let fragment = |set, index| {
        let mut fragment = vec![0x80, 0, 0, set, 2, index, 0];
        fragment.resize(32, 1);
        fragment
    };
    [fragment(1, 2), fragment(2, 1), fragment(1, 1), fragment(2, 2)].concat()
}

#[test]
#[allow(clippy::print_stdout, reason = "the long run reports its counts")]
fn every_decoder_survives() {
    survive_mutations(DECODERS.iter().map(|decoder| (decoder.name, decoder.accepts)), seed, |line| println!("{line}"));
}
