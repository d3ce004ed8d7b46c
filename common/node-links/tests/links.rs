//! Links with peers that follow the protocol's text, with each other, and with whoever stands between.
#![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

use nym_node_links::{LinkError, LinkKey, Opener, Sealer, answer, dial};
use nym_packets::{Frame, FrameVersion, KeyRotation, NoiseVersion, PacketSize, SecretKey};
use rand::rngs::OsRng;
use sha2::{Digest, Sha256};
use snow::{Builder, HandshakeState};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

/// What published nodes do, from the text of 2.2 alone.
struct Published {
    stream: DuplexStream,
    noise: HandshakeState,
}

impl Published {
    fn new(stream: DuplexStream, own: &SecretKey, responder: &SecretKey, calls: bool) -> Self {
        let key = responder.public_key().to_bytes();
        let psk: [u8; 32] =
            Sha256::new().chain_update(b"NYMTECH_NOISE_dQw4w9WgXcQ").chain_update(key).finalize().into();
        let builder = Builder::new("Noise_XKpsk3_25519_AESGCM_SHA256".parse().unwrap());
        let builder = builder.local_private_key(own.as_bytes()).psk(3, &psk);
        let noise = if calls { builder.remote_public_key(&key).build_initiator() } else { builder.build_responder() };
        Self { stream, noise: noise.unwrap() }
    }

    async fn write(&mut self) {
        let mut message = [0; 200];
        let len = self.noise.write_message(&[], &mut message).unwrap();
        let header = [1, 1, 0, 0, u8::try_from(len).unwrap(), 0, 0, 0];
        self.stream.write_all(&[&header, &message[..len]].concat()).await.unwrap();
    }

    async fn read(&mut self) {
        let mut header = [0; 8];
        self.stream.read_exact(&mut header).await.unwrap();
        let [1, 1, 0, 0, len, 0, 0, 0] = header else { panic!("{header:?}") };
        let mut message = vec![0; len.into()];
        self.stream.read_exact(&mut message).await.unwrap();
        self.noise.read_message(&message, &mut [0; 200]).unwrap();
    }
}

fn keys() -> [SecretKey; 2] {
    [(); 2].map(|()| SecretKey::generate(&mut OsRng))
}

fn announced(key: &SecretKey, version: NoiseVersion) -> LinkKey {
    LinkKey { version, key: key.public_key() }
}

fn frame(size: PacketSize) -> Vec<u8> {
    Frame { rotation: KeyRotation::Odd, packet: &vec![7; size.packet_len()] }.to_bytes(FrameVersion::V8).unwrap()
}

async fn link(version: NoiseVersion) -> (Sealer, Opener) {
    let ([caller, called], (mut there, mut here)) = (keys(), duplex(1000));
    let peer = announced(&called, version);
    let (sealer, answered) = tokio::join!(dial(&mut there, &caller, &peer), answer(&mut here, &called));
    (sealer.unwrap(), answered.unwrap().0)
}

#[tokio::test]
async fn a_published_node_is_called() {
    let ([caller, called], (mut there, here)) = (keys(), duplex(1000));
    let mut published = Published::new(here, &called, &called, false);
    let peer = announced(&called, NoiseVersion::announced(1));
    let (sealer, ()) = tokio::join!(dial(&mut there, &caller, &peer), async {
        published.read().await;
        published.write().await;
        published.read().await;
    });
    let mut noise = published.noise.into_transport_mode().unwrap();
    assert_eq!(noise.get_remote_static().unwrap(), caller.public_key().to_bytes());
    let (frames, mut sealed, mut opened) =
        ([frame(PacketSize::Ack), frame(PacketSize::Regular)].concat(), vec![], [0; 3000]);
    sealer.unwrap().seal(&frames, &mut sealed).unwrap();
    // 390 + 2417 bytes and a tag.
    assert_eq!(sealed[..8], [1, 1, 1, 0x0b, 0x07, 0, 0, 0]);
    let len = noise.read_message(&sealed[8..], &mut opened).unwrap();
    assert_eq!(opened[..len], frames);
}

#[tokio::test]
async fn a_published_node_calls() {
    let ([caller, called], (there, mut here)) = (keys(), duplex(1000));
    let mut published = Published::new(there, &caller, &called, true);
    let (answered, ()) = tokio::join!(answer(&mut here, &called), async {
        published.write().await;
        published.read().await;
        published.write().await;
    });
    let (mut opener, key) = answered.unwrap();
    assert_eq!(key, caller.public_key());
    let mut noise = published.noise.into_transport_mode().unwrap();
    let (frames, mut opened) = (frame(PacketSize::Regular), vec![]);
    // A packet in two messages, which come in pieces.
    let mut sealed = vec![];
    for part in [&frames[..100], &frames[100..]] {
        let mut message = vec![0; part.len() + 16];
        noise.write_message(part, &mut message).unwrap();
        sealed.extend([1, 1, 1]);
        sealed.extend(u16::try_from(message.len()).unwrap().to_be_bytes());
        sealed.extend([0, 0, 0]);
        sealed.extend(message);
    }
    let first = 8 + 116;
    assert_eq!(opener.open(&sealed[..first + 50], &mut opened).unwrap(), first);
    assert_eq!(opener.open(&sealed[first..], &mut opened).unwrap(), sealed.len() - first);
    assert_eq!(opened, frames);
}

#[tokio::test]
async fn acks_and_messages_look_alike_between_our_nodes() {
    let (mut sealer, mut opener) = link(NoiseVersion::default()).await;
    let (ack, regular) = (frame(PacketSize::Ack), frame(PacketSize::Regular));
    let mut stream = Vec::new();
    for (frames, messages) in [
        (ack.clone(), 1),
        (regular.clone(), 1),
        (ack.repeat(6), 1),
        ([ack, regular].concat(), 2),
        (frame(PacketSize::Extended32), 14),
    ] {
        let mut sealed = vec![];
        sealer.seal(&frames, &mut sealed).unwrap();
        assert_eq!(sealed.len(), messages * (8 + 2417 + 16));
        let mut opened = vec![];
        assert_eq!(opener.open(&sealed, &mut opened).unwrap(), sealed.len());
        assert!(opened[frames.len()..].iter().all(|byte| *byte == 0));
        opened.truncate(frames.len());
        assert_eq!(opened, frames);
        stream.extend(sealed);
    }
    // Once more: messages are counted.
    assert!(matches!(opener.open(&stream, &mut vec![]), Err(LinkError::Noise(_))));
}

#[tokio::test]
async fn nobody_answers_for_another_node() {
    let ([caller, called], (mut there, mut here)) = (keys(), duplex(1000));
    let other = announced(&SecretKey::generate(&mut OsRng), NoiseVersion::default());
    let dialled = async {
        let dialled = dial(&mut there, &caller, &other).await;
        drop(there);
        dialled
    };
    let answered = async {
        let answered = answer(&mut here, &called).await;
        drop(here);
        answered
    };
    let (dialled, answered) = tokio::join!(dialled, answered);
    assert!(matches!(answered, Err(LinkError::Noise(_))));
    assert!(matches!(dialled, Err(LinkError::Io(_))));
}

#[tokio::test]
async fn nobody_between_changes_the_version() {
    let ([caller, called], (mut there, mut middle), (mut other_side, mut here)) = (keys(), duplex(1000), duplex(1000));
    let peer = announced(&called, NoiseVersion::V1Uniform);
    let between = async {
        let mut first = [0; 56];
        middle.read_exact(&mut first).await.unwrap();
        assert_eq!(first[0], 0x81);
        first[0] = 1;
        other_side.write_all(&first).await.unwrap();
        // Whatever the other side says is passed on with the version that the caller expects.
        let mut answer = Vec::new();
        let _ = other_side.read_to_end(&mut answer).await;
        assert!(answer.is_empty());
        drop(middle);
    };
    let answered = async {
        let answered = answer(&mut here, &called).await;
        drop(here);
        answered
    };
    let (dialled, answered, ()) = tokio::join!(dial(&mut there, &caller, &peer), answered, between);
    assert!(matches!(answered, Err(LinkError::Noise(_))));
    assert!(dialled.is_err());
}

#[tokio::test]
async fn damaged_messages_end_a_link() {
    for version in [NoiseVersion::V1, NoiseVersion::V1Uniform] {
        for (place, value) in [(0, 7), (0, 0x81), (0, 1), (1, 2), (2, 0), (3, 0), (20, 0xff)] {
            let (mut sealer, mut opener) = link(version).await;
            let mut sealed = vec![];
            sealer.seal(&frame(PacketSize::Regular), &mut sealed).unwrap();
            if sealed[place] != value {
                sealed[place] = value;
                assert!(opener.open(&sealed, &mut vec![]).is_err(), "{version:?} {place} {value}");
            }
        }
    }
}

#[tokio::test]
async fn a_handshake_takes_no_more_memory_than_it_needs() {
    for start in [[1, 1, 0, 0xff, 0xff, 0, 0, 0], [1, 2, 0, 0, 48, 0, 0, 0], [1, 1, 1, 0, 48, 0, 0, 0], *b"GET / HT"] {
        let (mut there, mut here) = duplex(1000);
        there.write_all(&start).await.unwrap();
        assert!(matches!(answer(&mut here, &keys()[0]).await, Err(LinkError::Unexpected(_) | LinkError::Frame(_))));
    }
}
