//! The decoders of this crate as one table, for fuzzing.
//!
//! Each entry decodes arbitrary bytes and, when they decode, encodes the value again; it panics if the result differs.

use std::time::Duration;

use crate::error::PacketError;
use crate::sphinx::packet_with_instructions;
use crate::{
    AckKey, ForwardForm, ForwardRequest, Frame, FrameVersion, Message, NodeAddress, NoiseHeader, PacketSecrets,
    Reassembler, ReassemblyLimits, Recipient, ReplyBlock, SecretKey, SenderTag, SessionKey, StreamFrame, open,
    split_ack,
};

/// A decoder under test.
#[derive(Clone, Copy, Debug)]
pub struct Decoder {
    /// Name of the fuzz target.
    pub name: &'static str,
    /// Decodes; true if the bytes were accepted.
    pub accepts: fn(&[u8]) -> bool,
}

/// The node that packets of the target `instructions` are for.
pub const NODE: [u8; 32] = [5; 32];

macro_rules! decoders {
    ($($name:ident)*) => { &[$(Decoder { name: stringify!($name), accepts: $name }),*] };
}

/// All of them.
pub const DECODERS: &[Decoder] = decoders! {
    node_address recipient texts reply_block message stream_frame node_frame forward_request noise_header fragments
    instructions sealed
};

/// For formats that have one encoding per value.
fn canonical<T, B: AsRef<[u8]>>(bytes: &[u8], decoded: Result<T, PacketError>, encode: impl Fn(&T) -> B) -> bool {
    let encoded = decoded.as_ref().map(encode);
    assert!(encoded.as_ref().is_ok_and(|encoded| encoded.as_ref() == bytes) || encoded.is_err(), "{bytes:x?}");
    encoded.is_ok()
}

fn node_address(bytes: &[u8]) -> bool {
    let whole = NodeAddress::split_from(bytes).map(|(address, rest)| (address, rest.to_vec()));
    canonical(bytes, whole, |(address, rest)| [address.to_bytes(), rest.clone()].concat())
}

fn recipient(bytes: &[u8]) -> bool {
    canonical(bytes, Recipient::from_bytes(bytes), Recipient::to_bytes)
}

fn texts(bytes: &[u8]) -> bool {
    let Ok(text) = std::str::from_utf8(bytes) else { return false };
    canonical(bytes, text.parse(), Recipient::to_string) | canonical(bytes, text.parse(), SenderTag::to_string)
}

fn reply_block(bytes: &[u8]) -> bool {
    canonical(bytes, ReplyBlock::from_bytes(bytes), ReplyBlock::to_bytes)
}

/// Lists of no reply blocks have several encodings, of which ours is one.
fn message(bytes: &[u8]) -> bool {
    let Ok(message) = Message::from_bytes(bytes) else { return false };
    assert_eq!(Message::from_bytes(&message.to_bytes()), Ok(message));
    true
}

fn stream_frame(bytes: &[u8]) -> bool {
    canonical(bytes, StreamFrame::from_bytes(bytes), StreamFrame::to_bytes)
}

fn node_frame(bytes: &[u8]) -> bool {
    let Ok(Some((frame, rest))) = Frame::split_from(bytes) else { return false };
    let version = if bytes[0] == 7 { FrameVersion::V7 } else { FrameVersion::V8 };
    let encoded = frame.to_bytes(version).expect("a frame that was read has a packet's length");
    assert_eq!([encoded.as_slice(), rest].concat(), bytes);
    true
}

fn forward_request(bytes: &[u8]) -> bool {
    let accepts = |form| canonical(bytes, ForwardRequest::from_bytes(bytes, form), |request| request.to_bytes(form));
    accepts(ForwardForm::V1) | accepts(ForwardForm::V2)
}

/// Everything but the reserved bytes comes back.
fn noise_header(bytes: &[u8]) -> bool {
    let Ok(header) = NoiseHeader::from_bytes(bytes) else { return false };
    assert_eq!(header.to_bytes()[..5], bytes[..5]);
    true
}

/// Fragments of 32 bytes one after the other, in little memory.
fn fragments(bytes: &[u8]) -> bool {
    const BYTES: usize = 4096;
    let mut reassembler =
        Reassembler::new(ReassemblyLimits { bytes: BYTES, finished_sets: 2, ..ReassemblyLimits::default() });
    let mut time = Duration::ZERO;
    bytes.chunks(32).fold(true, |all, fragment| {
        time += Duration::from_secs(60);
        let accepted = reassembler.insert(fragment, time).is_ok();
        assert!(reassembler.bytes() <= BYTES);
        all & accepted
    })
}

/// The bytes as what a malicious sender tells a hop, followed by a payload.
fn instructions(bytes: &[u8]) -> bool {
    let node = SecretKey::from_bytes(NODE);
    let mut packet = packet_with_instructions([9; 32], &node, bytes);
    let secrets = PacketSecrets::derive(&node, &packet).expect("the header authenticates");
    secrets.process(&mut packet).is_ok()
}

/// What only keys can tell from noise: it must not panic, and some of it is accepted whatever it is.
fn sealed(bytes: &[u8]) -> bool {
    let session = SessionKey::from_bytes([1; 32]);
    let opened = [
        session.open_request(bytes).is_ok(),
        session.open_push(bytes).is_ok(),
        AckKey::from_bytes([1; 16]).open(bytes).is_ok(),
        PacketSecrets::derive(&SecretKey::from_bytes(NODE), bytes).is_ok(),
    ];
    assert!(opened.iter().filter(|accepted| **accepted).count() <= 1);
    open(bytes, &SecretKey::from_bytes(NODE), |_| None).is_ok() && split_ack(bytes).is_ok()
}
