//! Messages and sessions, without a router.

use std::iter::from_fn;
use std::time::Duration;

use nym_ip_packet_requests::codec::{BUNDLE_LEN, Bundler, MultiIpPacketCodec, unbundle};
use nym_ip_packet_requests::order::Order;
use nym_ip_packet_requests::response_helpers::parse_connect_response;
use nym_ip_packet_requests::session::{End, Event, Patience, Session};
use nym_ip_packet_requests::v9::request::IpPacketRequest;
use nym_ip_packet_requests::v9::response::IpPacketResponse;
use nym_ip_packet_requests::v9::{self};
use nym_packets::{StreamFrame, StreamFrameKind};

const ID: u64 = 0x0102_0304_0506_0708;
const START: Duration = Duration::ZERO;

pub fn vector(name: &str) -> Vec<u8> {
    let all: serde_json::Value = include_str!("../../../../docs/protocol/vectors/exit-services.json").parse().unwrap();
    hex::decode(all["ipr"].pointer(&format!("/{name}")).unwrap().as_str().unwrap()).unwrap()
}

pub fn framed(stream: u64, sequence: u32, data: &[u8]) -> Vec<u8> {
    StreamFrame { stream, kind: StreamFrameKind::Data, sequence, data }.to_bytes()
}

#[test]
fn messages_are_those_of_the_vectors() {
    for bytes in ["connect_request_v9", "connect_request_v9_buffer_20ms"].map(vector) {
        let request = IpPacketRequest::from_bytes(&bytes).unwrap();
        assert!(format!("{request:?}").contains("2026-12-17 6:02:04.114"), "{request:?}");
        assert_eq!((request.id(), request.to_bytes().unwrap()), (Some(ID), bytes));
    }
    for bytes in
        ["connect_success_v9", "connect_success_v10_mtu1420", "connect_failure_no_ip_v9", "pong_v9"].map(vector)
    {
        assert!((0..bytes.len()).all(|len| IpPacketResponse::from_bytes(&bytes[..len]).is_err()));
        assert!(IpPacketResponse::from_bytes(&[&bytes[..], &[0]].concat()).is_err());
        let response = IpPacketResponse::from_bytes(&bytes).unwrap();
        assert_eq!((response.id(), response.to_bytes_with_mtu(1420).unwrap()), (Some(ID), bytes));
    }
    let addresses = |name| parse_connect_response(IpPacketResponse::from_bytes(&vector(name)).unwrap());
    assert_eq!(addresses("connect_success_v9").unwrap().to_string(), "IPv4: 10.0.7.9, IPv6: fc00::709");
    assert!(addresses("connect_failure_no_ip_v9").unwrap_err().to_string().contains("full"));
    let bundle = MultiIpPacketCodec::bundle_one_packet(vec![0x45, 0, 3].into());
    assert_eq!(v9::new_data_request(bundle.clone()).to_bytes().unwrap(), vector("data_request_v9/bytes"));
    assert_eq!(v9::new_ip_packet_response(bundle).to_bytes().unwrap(), vector("data_response_v9"));
}

#[test]
fn bundles_are_filled_and_keep_the_order() {
    let packets = [1500, 55, 1, 2000, 40, 40].map(crate::counting);
    let (mut bundler, mut left) = (Bundler::default(), packets.iter().cloned());
    let bundles: Vec<_> = from_fn(|| bundler.bundle(|| left.next())).collect();
    assert!(bundles.iter().map(|bundle| bundle.len()).eq([BUNDLE_LEN, 3, 2002, 84]));
    assert_eq!(unbundle(bundles[3].slice(..83)).count(), 1);
    assert!(bundles.into_iter().flat_map(unbundle).eq(packets));
}

#[test]
fn frames_wait_for_earlier_ones_but_not_for_long() {
    let mut order = Order::new(u32::MAX);
    let mut arrives = |sequence, seconds| {
        order.push(sequence, sequence, Duration::from_secs(seconds));
        from_fn(|| order.pop(Duration::from_secs(seconds))).collect::<Vec<_>>()
    };
    assert!(arrives(0, 0).is_empty() && arrives(2, 0).is_empty());
    assert_eq!(arrives(u32::MAX, 0), [u32::MAX, 0]);
    assert_eq!(arrives(4, 1), [2]);
    assert_eq!(arrives(1, 1), [1]);
    assert_eq!((5..70).flat_map(|sequence| arrives(sequence, 1)).count(), 66, "only so many wait");
}

/// What a session does next if nothing comes, and when.
fn next(session: &mut Session) -> (Duration, Event) {
    let now = session.next_deadline().unwrap();
    (now, session.poll(now).unwrap())
}

#[test]
fn a_session_falls_back_to_version_9_and_gives_up() {
    let (mut session, mut versions) = (Session::new(ID, Patience::default(), START), Vec::new());
    session.receive(&framed(ID + 1, 0, &vector("connect_success_v9")), START);
    let end = loop {
        match next(&mut session) {
            (_, Event::Send(outgoing)) => versions.push(outgoing.message[16]),
            end => break end,
        }
    };
    assert_eq!(versions[..3], [10, 9, 9]);
    assert_eq!(end, (Duration::from_secs(60), Event::Ended(End::NoAnswer)));
}

#[test]
fn a_session_stays_alive_and_notices_a_dead_router_within_ten_seconds() {
    let mut session = Session::new(ID, Patience::default(), START);
    session.receive(&framed(ID, 0, &vector("connect_success_v10_mtu1420")), START);
    assert!(matches!(session.poll(START), Some(Event::Connected { mtu: Some(1420), .. })));
    let mut heard = START;
    for _ in 0..30 {
        let (now, event) = next(&mut session);
        assert!(matches!(event, Event::Send(_)) && now - heard < Duration::from_secs(30));
        // As published routers number their answers.
        session.receive(&framed(ID, 0, &vector("pong_v9")), now);
        assert_eq!(session.poll(now), None);
        heard = now;
    }
    assert!(heard > Duration::from_secs(300), "an idle tunnel is pinged seldom");
    session.data(vec![0; 42].into(), heard);
    let (now, end) = from_fn(|| Some(next(&mut session))).find(|(_, event)| !matches!(event, Event::Send(_))).unwrap();
    assert_eq!((now - heard, end), (Duration::from_secs(9), Event::Ended(End::Silent)));
}

#[test]
fn a_router_cannot_fill_the_memory_with_long_bundles() {
    let mut session = Session::new(ID, Patience::default(), START);
    session.receive(&framed(ID, 0, &vector("connect_success_v9")), START);
    assert!(matches!(session.poll(START), Some(Event::Connected { .. })));
    let longest = MultiIpPacketCodec::bundle_one_packet(vec![0; 65_535].into());
    for (packets, is_taken) in [(2, false), (1, true)] {
        let response = v9::new_ip_packet_response(longest.repeat(packets).into());
        session.receive(&framed(ID, 1, &response.to_bytes().unwrap()), START);
        assert_eq!(session.poll(START).is_some(), is_taken);
    }
}
