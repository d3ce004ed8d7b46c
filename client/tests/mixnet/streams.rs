//! Streams: their rules in virtual time, and many at once on real nodes.

mod keepalive;

use std::task::{Poll, Waker};
use std::time::Duration;

use mixnet_rig::{TestMixnet, quiet, quiet_config};
use nym_client_core::streams::{StreamError, StreamKey};
use nym_client_core::{InputMessage, TransmissionLane};
use nym_packets::{StreamFrame, StreamFrameKind};
use proptest::prelude::*;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::task::JoinSet;

use crate::world::World;
use crate::{in_time, numbered};

const OPENER: usize = 0;
const LISTENER: usize = 1;
const THIRD: usize = 2;
const ID: u64 = 77;
const IDLE: Duration = Duration::from_secs(1800);
const LANE: TransmissionLane = TransmissionLane::General;

/// A client, and one of its streams.
type End = (usize, StreamKey);

impl World {
    fn open(&mut self) -> End {
        let to = self.address(LISTENER);
        (OPENER, self.clients[OPENER].streams.open(ID, to, 10, self.now))
    }

    fn accept(&mut self) -> Option<End> {
        let Poll::Ready(key) = self.clients[LISTENER].streams.poll_accept(Waker::noop()) else { return None };
        Some((LISTENER, key?))
    }

    fn write(&mut self, (client, key): End, data: &[u8]) -> Poll<Result<usize, StreamError>> {
        self.clients[client].streams.poll_write(key, data, Waker::noop())
    }

    /// What there is, and how the stream has ended if it has.
    fn read(&mut self, (client, key): End) -> (Vec<u8>, Option<Result<(), StreamError>>) {
        let mut bytes = Vec::new();
        loop {
            match self.clients[client].streams.poll_read(key, Waker::noop()) {
                Poll::Ready(Ok(Some(frame))) => bytes.extend(frame),
                Poll::Ready(end) => return (bytes, Some(end.map(drop))),
                Poll::Pending => return (bytes, None),
            }
        }
    }

    fn wait(&mut self, time: Duration) {
        for time in [Duration::ZERO, time] {
            self.now += time;
            self.clients.iter_mut().for_each(|client| client.streams.inspect(IDLE, self.now));
        }
    }
}

fn connected() -> (World, End, End) {
    let mut world = World::new(1, &[quiet_config(); 3]);
    let opener = world.open();
    assert!(world.clients[OPENER].streams.poll_acknowledged(opener.1, Waker::noop()).is_pending());
    world.run(10);
    assert_eq!(world.clients[OPENER].streams.poll_acknowledged(opener.1, Waker::noop()), Poll::Ready(Ok(())));
    let listener = world.accept().unwrap();
    (world, opener, listener)
}

fn frame(kind: StreamFrameKind, sequence: u32, data: &[u8]) -> Vec<u8> {
    StreamFrame { stream: ID, kind, sequence, data }.to_bytes()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, failure_persistence: None, max_shrink_iters: 20, ..ProptestConfig::default() })]

    #[test]
    fn bytes_are_exact_or_the_stream_fails(
        seed: u64,
        (loss, retransmissions) in prop::sample::select(vec![(0.0, 1), (0.02, 10), (0.25, 10), (0.1, 1), (0.02, 0)]),
        lens in prop::collection::vec(1..6000usize, 0..30),
    ) {
        both_write(seed, loss, retransmissions, &lens);
    }
}

fn both_write(seed: u64, loss: f64, retransmissions: u32, lens: &[usize]) {
    let mut config = quiet_config();
    config.traffic.maximum_number_of_retransmissions = Some(retransmissions);
    let (mut world, bytes) = (World::new(seed, &[config; 2]), numbered(lens.iter().sum()));
    world.loss = loss;
    let mut ends = vec![(world.open(), lens, &bytes[..])];
    while world.step() {
        ends.extend(world.accept().map(|end| (end, lens, &bytes[..])));
        for (end, lens, rest) in &mut ends {
            if lens.is_empty() {
                let _ = world.clients[end.0].streams.shut_down(end.1);
            } else if let Poll::Ready(Ok(len)) = world.write(*end, &rest[..lens[0]]) {
                (*lens, *rest) = (&lens[1..], &rest[len..]);
            }
        }
    }
    (0..2).for_each(|_| world.wait(IDLE));
    let must_arrive = loss == 0.0 || loss < 0.1 && retransmissions == 10;
    for (end, ..) in ends {
        let ((read, ending), is_complete) = (world.read(end), world.clients[end.0].streams.is_complete(end.1));
        assert!(ending.is_some() && bytes.starts_with(&read));
        assert!(is_complete || !must_arrive, "{ending:?}");
        // Who has heard nothing at all cannot know that the other end would say where it ends.
        assert!(is_complete || ending != Some(Ok(())) || end.0 == OPENER && read.is_empty());
        assert!(!is_complete || read == bytes && ending == Some(Ok(())));
    }
}

#[test]
fn an_opener_that_has_missed_the_acknowledgement_takes_no_part_for_the_whole() {
    let mut config = quiet_config();
    config.traffic.maximum_number_of_retransmissions = Some(0);
    let mut world = World::new(1, &[config; 2]);
    let opener = world.open();
    let listener = loop {
        assert!(world.step());
        if let Some(listener) = world.accept() {
            break listener;
        }
    };
    world.loss = 1.0;
    world.run(10);
    assert!(world.clients[OPENER].streams.poll_acknowledged(opener.1, Waker::noop()).is_pending());
    for (loss, part) in [(0.0, b"head"), (1.0, b"tail")] {
        world.loss = loss;
        assert!(world.write(listener, part).is_ready());
        world.run(10);
    }
    (0..2).for_each(|_| world.wait(IDLE));
    assert_eq!(world.read(opener), (b"head".to_vec(), Some(Err(StreamError::Lost))));
}

#[test]
fn a_writer_waits_for_its_reader_in_both_directions() {
    let (mut world, opener, listener) = connected();
    for (writer, reader) in [(opener, listener), (listener, opener), (listener, opener)] {
        let mut written = 0;
        while written < 100 && world.write(writer, &[1; 1 << 16]).is_ready() {
            written += 1;
            world.run(60);
        }
        assert_eq!(written, 16);
        assert_eq!(world.read(reader).0.len(), 1 << 20);
        world.run(60);
    }
}

#[test]
fn the_other_end_hears_of_closing_resetting_and_refusing() {
    let (mut world, opener, listener) = connected();
    assert!(world.write(opener, b"last words").is_ready());
    world.clients[OPENER].streams.close(opener.1);
    world.run(10);
    assert_eq!(world.read(listener), (b"last words".to_vec(), Some(Ok(()))));
    assert_eq!(world.write(listener, b"wait"), Poll::Ready(Err(StreamError::Closed)));

    let (mut world, opener, listener) = connected();
    world.clients[LISTENER].streams.reset(listener.1);
    world.run(10);
    assert_eq!(world.read(opener).1, Some(Err(StreamError::Reset)));

    let mut world = World::new(1, &[quiet_config(); 2]);
    world.clients[LISTENER].streams.stop_listening();
    let opener = world.open();
    world.run(10);
    assert_eq!(world.read(opener).1, Some(Err(StreamError::Reset)));
}

#[test]
fn silence_is_an_end_only_if_the_other_end_confirms_it() {
    for (loss, ending) in [(0.0, Ok(())), (1.0, Err(StreamError::Lost))] {
        let (mut world, opener, listener) = connected();
        world.loss = loss;
        assert!(world.write(listener, b"the tail").is_ready());
        for _ in 0..2 {
            world.run(600);
            world.wait(IDLE);
        }
        assert_eq!(world.read(opener).1, Some(ending));
    }
}

#[test]
fn who_has_forgotten_a_stream_does_not_confirm_that_it_was_empty() {
    let (mut world, opener, listener) = connected();
    world.loss = 1.0;
    assert!(world.write(listener, b"the answer").is_ready());
    world.clients[LISTENER].streams.close(listener.1);
    world.run(600);
    world.loss = 0.0;
    for _ in 0..2 {
        world.wait(IDLE);
        world.run(600);
    }
    assert_eq!(world.read(opener), (Vec::new(), Some(Err(StreamError::Lost))));
}

#[test]
fn a_writer_hears_that_a_frame_is_given_up() {
    let (mut world, opener, _) = connected();
    world.loss = 1.0;
    assert!(world.write(opener, b"into the void").is_ready());
    world.run(600);
    assert_eq!(world.read(opener).1, Some(Err(StreamError::Lost)));
}

#[test]
fn who_knows_the_number_of_a_stream_cannot_write_into_it() {
    let (mut world, opener, listener) = connected();
    let forged = || frame(StreamFrameKind::Data, 0, b"forged");
    world.send(OPENER, InputMessage::new_anonymous(world.address(THIRD), Vec::new(), 10, LANE, None));
    world.run(10);
    let tag = world.clients[THIRD].received[0].sender_tag.unwrap();
    world.send(THIRD, InputMessage::new_reply(tag, forged(), LANE, None));
    world.send(THIRD, InputMessage::new_anonymous(world.address(LISTENER), forged(), 10, LANE, None));
    // The listener tries out whether this is the opener's address.
    world.send(LISTENER, InputMessage::new_regular(world.address(OPENER), forged(), LANE, None));
    world.run(10);
    for (writer, reader) in [(opener, listener), (listener, opener)] {
        assert!(world.write(writer, b"real").is_ready());
        world.run(10);
        assert_eq!(world.read(reader), (b"real".to_vec(), None));
    }
}

#[test]
fn a_published_opener_gets_only_an_open_ack_and_its_gaps_are_not_skipped() {
    let mut world = World::new(1, &[quiet_config(); 2]);
    world.clients[OPENER].has_streams = false;
    let first = [frame(StreamFrameKind::Data, 0, b"b"), frame(StreamFrameKind::Open, 0, b"a")];
    for frame in first.into_iter().chain((2..300).map(|number| frame(StreamFrameKind::Data, number, b"x"))) {
        world.send(OPENER, InputMessage::new_anonymous(world.address(LISTENER), frame, 1, LANE, None));
        world.run(10);
    }
    let listener = world.accept().unwrap();
    assert_eq!(world.read(listener), (b"ab".to_vec(), None));
    world.run(10);
    world.wait(Duration::from_secs(420));
    assert_eq!(world.read(listener), (Vec::new(), Some(Err(StreamError::Lost))));
    world.run(10);
    let received: Vec<_> = world.clients[OPENER].received.iter().map(|received| received.message.clone()).collect();
    assert_eq!(received, [[3u8, 0, 0, 0, 0, 0, 0, 0, 0, 77, 2, 0, 0, 0, 0, 0]]);
}

#[test]
fn nothing_is_waited_for_of_a_published_listener() {
    let mut world = World::new(1, &[quiet_config(); 2]);
    world.clients[LISTENER].has_streams = false;
    let opener = world.open();
    for _ in 0..40 {
        world.run(10);
        assert_eq!(world.write(opener, &[1; 1 << 16]), Poll::Ready(Ok(1 << 16)));
    }
    assert!(world.clients[LISTENER].received.iter().all(|received| StreamFrame::from_bytes(&received.message).is_ok()));
}

#[tokio::test(flavor = "multi_thread")]
async fn two_hundred_streams_at_once_lose_nothing() {
    let _alone = crate::BUSY.lock().await;
    let network = TestMixnet::start(1).await;
    let [mut client, mut server] = [network.connect(quiet()).await.unwrap(), network.connect(quiet()).await.unwrap()];
    let (mut listener, mut tasks) = (server.listener().unwrap(), JoinSet::new());
    for number in 0..200 {
        let mut stream = client.open_stream(*server.nym_address(), Some(2)).await.unwrap();
        tasks.spawn(async move {
            let (question, mut answer) = (numbered(1000 + number), Vec::new());
            for piece in question.chunks(600) {
                stream.write_all(piece).await.unwrap();
            }
            stream.shutdown().await.unwrap();
            stream.read_to_end(&mut answer).await.unwrap();
            assert!(answer == question && stream.is_complete());
        });
    }
    let mut accepted = Vec::new();
    while accepted.len() < 200 {
        accepted.push(in_time(listener.accept()).await.unwrap());
    }
    for mut stream in accepted {
        let mut question = Vec::new();
        in_time(stream.read_to_end(&mut question)).await.unwrap();
        stream.write_all(&question).await.unwrap();
    }
    in_time(tasks.join_all()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stream_that_needs_its_end_fails_where_another_just_ends() {
    let network = TestMixnet::start(1).await;
    let [mut client, mut server] = [network.connect(quiet()).await.unwrap(), network.connect(quiet()).await.unwrap()];
    let (mut listener, to) = (server.listener().unwrap(), *server.nym_address());
    let mut whole = client.open_stream(to, Some(2)).await.unwrap().needing_end();
    in_time(listener.accept()).await.unwrap().write_all(b"all").await.unwrap();
    let mut read = Vec::new();
    in_time(whole.read_to_end(&mut read)).await.unwrap();
    assert_eq!(read, b"all");

    let mut usual = client.open_stream(to, Some(2)).await.unwrap();
    let mut strict = client.open_stream(to, Some(2)).await.unwrap().needing_end();
    client.disconnect().await;
    assert_eq!(in_time(usual.read(&mut read)).await.unwrap(), 0);
    assert_eq!(in_time(strict.read(&mut read)).await.unwrap_err().kind(), std::io::ErrorKind::UnexpectedEof);
}
