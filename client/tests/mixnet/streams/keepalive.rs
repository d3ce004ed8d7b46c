//! Upstream's keepalive. No published SDK has it yet, so the opener here follows upstream's specification, in bytes.

use nym_client_core::ReconstructedMessage;
use nym_client_core::engine::Received;
use nym_client_core::streams::Peer;

use super::*;

const OPEN: [u8; 16] = [3, 0, 0, 0, 0, 0, 0, 0, 0, 77, 0, 0, 0, 0, 0, 0];
const OPEN_ACK: [u8; 16] = [3, 0, 0, 0, 0, 0, 0, 0, 0, 77, 2, 0, 0, 0, 0, 0];
const PING_INTERVAL: Duration = Duration::from_secs(60);
const PING_REPLY_BLOCKS: u32 = 2;

fn ping(nonce: u8) -> Vec<u8> {
    vec![3, 0, 0, 0, 0, 0, 0, 0, 0, 77, 3, 0xde, 0xad, 0xbe, nonce, 0]
}

fn pong(nonce: u8) -> Vec<u8> {
    vec![3, 0, 0, 0, 0, 0, 0, 0, 0, 77, 4, 0xde, 0xad, 0xbe, nonce, 0]
}

impl World {
    /// Sends bytes to the listener, and returns all that the sender has got ten seconds later.
    fn exchange(&mut self, sender: usize, bytes: Vec<u8>, reply_blocks: u32) -> Vec<Vec<u8>> {
        self.send(sender, InputMessage::new_anonymous(self.address(LISTENER), bytes, reply_blocks, LANE, None));
        self.take_answers(sender)
    }

    fn take_answers(&mut self, sender: usize) -> Vec<Vec<u8>> {
        self.run(10);
        self.clients[sender].received.drain(..).map(|received| received.message).collect()
    }

    fn ping_after_a_minute(&mut self, nonce: u8) -> Vec<Vec<u8>> {
        self.wait(PING_INTERVAL);
        self.exchange(OPENER, ping(nonce), PING_REPLY_BLOCKS)
    }

    /// Gives a stream a message of its opener, without packets.
    fn deliver(&mut self, (client, key): End, message: Vec<u8>) {
        let Peer::Opener(tag) = key.peer else { panic!("this end has opened the stream") };
        let message = ReconstructedMessage { message, sender_tag: Some(tag) };
        assert!(self.clients[client].streams.receive(&Received { message, answered_by: None }, self.now));
    }
}

/// A stream of an upstream opener, which has given so many reply blocks.
fn accepted(reply_blocks: u32) -> (World, End) {
    let mut world = World::new(1, &[quiet_config(); 3]);
    for upstream in [OPENER, THIRD] {
        world.clients[upstream].has_streams = false;
    }
    assert!(world.exchange(OPENER, OPEN.to_vec(), reply_blocks).is_empty());
    let listener = world.accept().unwrap();
    world.take_answers(OPENER).iter().for_each(|answer| assert_eq!(*answer, OPEN_ACK));
    (world, listener)
}

#[test]
fn pings_keep_a_quiet_stream_open_beyond_its_idle_timeout_with_however_few_reply_blocks() {
    for reply_blocks in [0, 1, 2, 10] {
        let (mut world, listener) = accepted(reply_blocks);
        for nonce in 0..40 {
            assert_eq!(world.ping_after_a_minute(nonce), [pong(nonce)], "{reply_blocks} reply blocks");
        }
        assert!(world.exchange(OPENER, frame(StreamFrameKind::Data, 0, b"late"), 0).is_empty());
        assert_eq!(world.read(listener), (b"late".to_vec(), None));
        assert!(world.clients[LISTENER].received.is_empty(), "a Ping is no message for the application");
    }
}

#[test]
fn a_stream_that_is_not_read_answers_until_its_buffer_overruns() {
    let (mut world, listener) = accepted(10);
    let data = vec![1; 30 << 20];
    for sequence in 0..8 {
        world.deliver(listener, frame(StreamFrameKind::Data, sequence, &data));
    }
    assert_eq!(world.ping_after_a_minute(1), [pong(1)]);
    world.deliver(listener, frame(StreamFrameKind::Data, 8, &data));
    assert!(world.ping_after_a_minute(2).is_empty());
    assert_eq!(world.read(listener).1, Some(Err(StreamError::Overrun)));
}

#[test]
fn a_pong_does_not_wait_behind_the_streams_data() {
    let (mut world, listener) = accepted(10);
    assert!(world.write(listener, &vec![1; 1 << 20]).is_ready());
    assert!(world.write(listener, b"more").is_pending());
    world.deliver(listener, ping(1));
    while world.clients[OPENER].received.is_empty() {
        assert!(world.step());
    }
    assert_eq!(world.clients[OPENER].received[0].message, pong(1));
}

#[test]
fn a_lost_pong_does_not_fail_its_stream() {
    let (mut world, listener) = accepted(10);
    world.loss = 1.0;
    world.deliver(listener, ping(1));
    world.run(900);
    world.loss = 0.0;
    assert_eq!(world.read(listener), (Vec::new(), None));
    assert_eq!(world.ping_after_a_minute(1), [pong(1)]);
}

#[test]
fn only_the_opener_of_an_accepted_stream_that_still_exists_is_answered() {
    let (mut world, listener) = accepted(10);
    assert!(world.exchange(THIRD, ping(1), 10).is_empty(), "another sender");
    assert!(world.exchange(THIRD, OPEN.to_vec(), 10).is_empty());
    assert!(world.exchange(THIRD, ping(1), 10).is_empty(), "not accepted yet");
    assert!(world.exchange(OPENER, ping(1)[..15].to_vec(), 10).is_empty(), "cut off");
    assert!(world.exchange(OPENER, pong(1), 10).is_empty(), "a Pong");

    world.clients[LISTENER].streams.shut_down(listener.1).unwrap();
    assert_eq!(world.ping_after_a_minute(2), [pong(2)], "it still reads");
    world.clients[LISTENER].streams.close(listener.1);
    assert!(world.ping_after_a_minute(3).is_empty());
}

#[test]
fn a_flood_of_pings_gets_one_pong_and_evicts_no_early_data() {
    let (mut world, listener) = accepted(100);
    assert!(world.exchange(THIRD, frame(StreamFrameKind::Data, 0, b"early"), 10).is_empty());
    for unknown in 100..5000_u64 {
        world.deliver(listener, ping(1));
        world.deliver(listener, [&[3, 0], unknown.to_be_bytes().as_slice(), &[3, 0, 0, 0, 1, 0]].concat());
    }
    assert_eq!(world.take_answers(OPENER), [pong(1)]);
    assert_eq!(world.ping_after_a_minute(2), [pong(2)]);

    assert!(world.exchange(THIRD, OPEN.to_vec(), 10).is_empty());
    let other = world.accept().unwrap();
    assert_eq!(world.read(other), (b"early".to_vec(), None));
    assert_eq!(world.exchange(THIRD, ping(3), PING_REPLY_BLOCKS).last(), Some(&pong(3)));
}
