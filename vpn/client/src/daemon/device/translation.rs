//! Replaces an address in a packet, and corrects the checksums (RFC 1624).

use std::net::IpAddr;

const TCP: u8 = 6;
const UDP: u8 = 17;
const ICMPV6: u8 = 58;

#[derive(Clone, Copy)]
pub(super) enum End {
    Source,
    Destination,
}

/// For a packet that has been parsed, and so has neither options nor extension headers, and an address of its version.
pub(super) fn replace_address(packet: &mut [u8], end: End, address: IpAddr) {
    let mut octets = [0; 16];
    let (length, source, header, protocol) = match address {
        IpAddr::V4(address) => {
            octets[..4].copy_from_slice(&address.octets());
            (4, 12, 20, packet[9])
        }
        IpAddr::V6(address) => {
            octets = address.octets();
            (16, 8, 40, packet[6])
        }
    };
    let (old, new) = (&mut packet[source + end as usize * length..][..length], &octets[..length]);
    let change: u32 = words(old).map(|word| !word).chain(words(new)).map(u32::from).sum();
    old.copy_from_slice(new);
    if address.is_ipv4() {
        correct(&mut packet[10..12], change);
    }
    match protocol {
        TCP => correct(&mut packet[header + 16..][..2], change),
        // Zero says that there is none.
        UDP if packet[header + 6..][..2] != [0, 0] => correct(&mut packet[header + 6..][..2], change),
        ICMPV6 => correct(&mut packet[header + 2..][..2], change),
        _ => {}
    }
    if protocol == UDP && address.is_ipv6() && packet[header + 6..][..2] == [0, 0] {
        packet[header + 6..][..2].fill(0xff);
    }
}

fn words(bytes: &[u8]) -> impl Iterator<Item = u16> {
    bytes.as_chunks().0.iter().copied().map(u16::from_be_bytes)
}

fn correct(checksum: &mut [u8], change: u32) {
    let mut sum = change + words(checksum).map(|word| u32::from(!word)).sum::<u32>();
    while sum > 0xffff {
        sum = (sum >> 16) + (sum & 0xffff);
    }
    checksum.copy_from_slice(&(!sum).to_be_bytes()[2..]);
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

    use nym_netstack::packet::{Echo, Packet, datagram};
    use rand::rngs::StdRng;
    use rand::{Rng, SeedableRng};

    use super::*;

    #[test]
    fn checksums_hold_for_any_addresses() {
        let rng = &mut StdRng::seed_from_u64(1);
        for round in 0..20_000 {
            let [from, to, new]: [IpAddr; 3] = [(); 3]
                .map(|()| if round % 2 == 0 { rng.r#gen::<[u8; 4]>().into() } else { rng.r#gen::<[u8; 16]>().into() });
            let echo = Echo { reply: false, identifier: 7, number: 8, data: b"odd" };
            for mut packet in
                [datagram((from, 1).into(), (to, 2).into(), b"odd").unwrap(), echo.to_packet(from, to).unwrap()]
            {
                replace_address(&mut packet, End::Source, new);
                replace_address(&mut packet, End::Destination, from);
                let packet = Packet::parse(&packet).unwrap();
                assert_eq!((packet.source.ip(), packet.destination.ip()), (new, from));
            }
        }
    }
}
