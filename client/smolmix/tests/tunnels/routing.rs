//! What a router changes in packets. `client/vpn/tests/daemon` has the kernel judge the results.

use std::net::IpAddr;

use nym_netstack::packet::{Echo, Packet, Unreadable, datagram};
use nym_netstack::{End, fit, mask_tcp, outgoing, parse_opaque, replace_address};
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};

fn addresses(rng: &mut StdRng) -> [IpAddr; 3] {
    let is_ipv4 = rng.r#gen();
    [(); 3].map(|()| if is_ipv4 { rng.r#gen::<[u8; 4]>().into() } else { rng.r#gen::<[u8; 16]>().into() })
}

#[test]
fn checksums_hold_for_any_addresses() {
    let rng = &mut StdRng::seed_from_u64(1);
    for _ in 0..20_000 {
        let [from, to, new] = addresses(rng);
        let echo = Echo { reply: false, identifier: 7, number: 8, data: b"odd" };
        for mut packet in
            [datagram((from, 1).into(), (to, 2).into(), b"odd").unwrap(), echo.to_packet(from, to).unwrap()]
        {
            let mut error = Packet::parse(&packet).unwrap().prohibited(to).unwrap();
            replace_address(&mut packet, End::Source, new);
            replace_address(&mut error, End::Destination, new);
            assert_eq!(Packet::parse(&packet).unwrap().prohibited(to).unwrap(), error);
            replace_address(&mut packet, End::Destination, from);
            let packet = Packet::parse(&packet).unwrap();
            assert_eq!((packet.source.ip(), packet.destination.ip()), (new, from));
        }
    }
}

#[test]
fn damaged_fragments_and_errors_cause_no_panic() {
    let (rng, mut accepted) = (&mut StdRng::seed_from_u64(2), 0);
    for _ in 0..50_000 {
        let [from, to, new] = addresses(rng);
        let mut bytes = datagram((from, 1).into(), (to, 2).into(), &[0; 700]).unwrap();
        match (rng.r#gen(), from.is_ipv4()) {
            (true, _) => bytes = Packet::parse(&bytes).unwrap().prohibited(to).unwrap(),
            (_, true) => bytes[6] = 0x20,
            (_, false) => (bytes[6], bytes[40]) = (44, 17),
        }
        for _ in 0..3 {
            bytes[rng.gen_range(1..100)] = rng.r#gen();
        }
        bytes.truncate(if rng.r#gen() { rng.gen_range(0..120) } else { 1500 });
        let Ok(packet) = parse_opaque(&bytes, Unreadable::Unsupported) else { continue };
        accepted += usize::from(outgoing(&packet).is_some());
        assert!(fit(&packet, 576, || ()).all(|part| part.len() <= 576));
        mask_tcp(&mut bytes, End::Destination, |_| [1, 2]);
        replace_address(&mut bytes, End::Destination, new);
    }
    assert!(accepted > 5000, "{accepted}");
}

#[test]
fn masking_keeps_the_checksum_whatever_the_options_and_restores_selective_acknowledgements() {
    let rng = &mut StdRng::seed_from_u64(3);
    let [from, to]: [IpAddr; 2] = ["fc00::1", "fc00::2"].map(|address| address.parse().unwrap());
    let segment = |options: &[u8]| {
        let mut bytes = datagram((from, 1).into(), (to, 2).into(), &[0; 52]).unwrap();
        (bytes[6], bytes[52], bytes[53]) = (6, 0xf0, 0x10);
        bytes[60..][..options.len()].copy_from_slice(options);
        smoltcp::wire::TcpPacket::new_unchecked(&mut bytes[40..]).fill_checksum(&from.into(), &to.into());
        bytes
    };
    for own in [End::Source, End::Destination].repeat(10_000) {
        let mut bytes = segment(&[(); 40].map(|()| rng.gen_range(0..12)));
        mask_tcp(&mut bytes, own, |_| rng.r#gen()).unwrap();
        Packet::parse(&bytes).unwrap();
    }
    let mut bytes = segment(&[1, 5, 10, 0, 0, 0, 30, 0, 0, 0, 40, 8, 10, 0, 0, 0, 50, 0, 0, 0, 60]);
    mask_tcp(&mut bytes, End::Destination, |_| [1, 2]);
    assert_eq!([66, 70, 76, 80].map(|at| bytes[at]), [29, 39, 50, 58]);

    let mut with_cookie = segment(&[34, 6, 7, 7, 7, 7]);
    mask_tcp(&mut with_cookie, End::Source, |_| [0, 0]);
    assert_eq!(with_cookie, segment(&[1; 6]));

    bytes[53] = 0x02;
    let reset = Packet::parse_authentic(&bytes).unwrap().reset().unwrap();
    let mut masked = reset.clone();
    mask_tcp(&mut masked, End::Source, |_| [1, 2]);
    assert_eq!(masked, reset);
}
