//! What an exit needs of its engine: long answers at full speed, and many senders of whom none harms the others.

use mixnet_rig::quiet_config;
use nym_client_core::{AnonymousSenderTag, DebugConfig, Error, InputMessage, TransmissionLane};
use nym_packets::{FragmentId, Fragments, Message, PacketSize, Reassembler, Repliable, Reply, SenderTag};

use crate::world::{ANSWER, World};

const EXIT: usize = 0;
const VISITOR: usize = 1;
const LANE: TransmissionLane = TransmissionLane::ConnectionId(1);
const OTHER_LANE: TransmissionLane = TransmissionLane::ConnectionId(2);

/// A new client writes to the exit.
fn visit(world: &mut World, config: DebugConfig, blocks: u32) -> AnonymousSenderTag {
    world.join(config);
    world.send(VISITOR, InputMessage::new_anonymous(world.address(EXIT), Vec::new(), blocks, LANE, None));
    while world.clients[EXIT].received.is_empty() {
        assert!(world.step());
    }
    world.clients[EXIT].received.remove(0).sender_tag.unwrap()
}

#[test]
#[allow(clippy::print_stdout, reason = "a documented figure")]
fn a_download_uses_nine_tenths_of_what_the_schedule_carries_in_reply_blocks() {
    const PIECES: usize = 313;
    const PIECE: usize = 32_000;
    // Whether the exit lets little wait or much.
    for backlog in [20, 200] {
        let (mut world, mut config) = (World::new(1, &[quiet_config()]), DebugConfig::default());
        // What is counted is the main schedule; loops never carry anything.
        config.cover_traffic.disable_loop_cover_traffic_stream = true;
        let (tag, mut left) = (visit(&mut world, config, 20), PIECES);
        while world.clients[VISITOR].received.len() < PIECES {
            while left > 0 && world.clients[EXIT].engine.lane_length(LANE) < backlog {
                world.send(EXIT, InputMessage::new_reply(tag, vec![7; PIECE], LANE, None));
                left -= 1;
            }
            assert!(world.step() && world.now.as_secs() < 200);
        }
        // A packet has room for 1604 bytes, of which a reply block takes 460.
        let percent = 100 * PIECES * PIECE / (world.clients[VISITOR].sent * 1604 * 1604 / 460);
        println!("10 MB in {:.1?}: {percent} %", world.now);
        assert!(percent >= 90, "{percent} % with {backlog} packets waiting");
    }
}

#[test]
fn a_sender_without_reply_blocks_neither_stalls_nor_evicts_a_thousand_others() {
    let mut world = World::new(2, &[quiet_config()]);
    // Together they give more blocks than are kept.
    let mut away =
        Vec::from_iter((0..1000).map(|_| (visit(&mut world, quiet_config(), 135), world.clients.pop().unwrap())));
    let (starved, _) = away.pop().unwrap();
    let piece = || InputMessage::new_reply(starved, vec![0; 1 << 20], LANE, None);
    let refusal = (0..120).find_map(|_| world.clients[EXIT].engine.send(piece(), world.now).err());
    assert!(matches!(refusal, Some(Error::Backlog(tag)) if tag == starved), "{refusal:?}");
    assert!(world.clients[EXIT].engine.has_room());

    for (tag, mut client) in away {
        client.engine.drop_lane(LANE);
        world.clients.push(client);
        world.send(EXIT, InputMessage::new_reply(tag, b"for you".to_vec(), OTHER_LANE, None));
        world.run(5);
        assert_eq!(world.clients.pop().unwrap().received[0].message, b"for you");
    }
    assert_eq!(world.clients[EXIT].broken, [LANE]);
}

#[test]
fn a_short_answer_overtakes_a_long_one_whose_lane_can_be_dropped() {
    let mut world = World::new(3, &[quiet_config()]);
    let tag = visit(&mut world, DebugConfig::default(), 10);
    world.send(EXIT, InputMessage::new_reply(tag, vec![0; 1_600_000], LANE, None));
    world.send(EXIT, InputMessage::new_reply(tag, b"short".to_vec(), OTHER_LANE, None));
    world.run(2);
    assert_eq!(world.clients[VISITOR].received.remove(0).message, b"short");
    assert!(world.clients[EXIT].engine.lane_length(LANE) > 500);
    world.clients[EXIT].engine.drop_lane(LANE);
    assert_eq!(world.clients[EXIT].engine.lane_length(LANE), 0);
    world.run(20);
    assert!(world.clients[VISITOR].received.is_empty() && world.clients[EXIT].engine.is_done());
    assert_eq!(world.clients[EXIT].broken, []);
}

#[test]
fn a_slow_line_is_not_filled_with_repetitions() {
    let mut world = World::new(4, &[quiet_config(); 2]);
    world.line.0 = std::time::Duration::from_millis(10);
    world.send(EXIT, InputMessage::new_regular(world.address(VISITOR), vec![0; 1_600_000], LANE, None));
    world.run(600);
    assert_eq!((world.clients[VISITOR].received.len(), world.clients[EXIT].sent), (1, 998));
}

#[test]
fn services_can_neither_put_an_answer_together_nor_plant_reply_blocks() {
    let mut world = World::new(5, &[quiet_config(); 3]);
    let (services, now) = ([1, 2].map(|service| world.address(service)), world.now);
    let visitor = &mut world.clients[0].engine;
    let mut blocks_for = |service: usize| {
        visitor.send(InputMessage::new_anonymous(services[service], Vec::new(), 3, LANE, None), now).unwrap();
        let packet = visitor.next_packet(now).unwrap().packet.packet;
        let message = Reassembler::default().insert(&packet[32 + FragmentId::LEN + 1..], now).unwrap().unwrap();
        let Ok(Message::Repliable { reply_blocks, .. }) = Message::from_bytes(&message) else { panic!("no blocks") };
        reply_blocks
    };
    let reply_blocks = blocks_for(0);
    let mut blocks = [0, 1].map(|service| blocks_for(service).into_blocks());
    let mut arrives = |message: &Message, by: &[usize]| {
        let bytes = message.to_bytes();
        Fragments::new(&bytes, PacketSize::Regular, &mut rand::rngs::OsRng).unwrap().zip(by).any(|(part, service)| {
            let digest = blocks[*service].pop().unwrap().key.digest();
            visitor.receive(&[&[ANSWER], digest.as_slice(), &part.bytes].concat(), now).unwrap().is_some()
        })
    };
    let answer = Message::Reply(Reply::Data(vec![0; 2000]));
    assert!(arrives(&answer, &[0, 0]) && !arrives(&answer, &[0, 1]));
    arrives(&Message::Repliable { sender: SenderTag([1; 16]), content: Repliable::Heartbeat, reply_blocks }, &[1]);
    let planted = InputMessage::new_reply(AnonymousSenderTag::from_bytes([1; 16]), Vec::new(), LANE, None);
    assert!(matches!(visitor.send(planted, now), Err(Error::UnknownSender(_))));
}
