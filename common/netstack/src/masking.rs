//! Hiding a kernel's TCP clocks. Linux derives sequence numbers, timestamps and flow labels from addresses, ports and a secret of
//! the current boot, so exits and servers could recognise a machine across its tunnels.

use std::net::IpAddr;

use smoltcp::wire::{IpProtocol, TCP_HEADER_LEN};

use crate::opaque::{Header, ICMP_HEADER_LEN};
use crate::translation::{End, correct, replace_address, sum};

const NO_OPERATION: u8 = 1;
const SACK: u8 = 5;
const TIMESTAMPS: u8 = 8;
/// A server would get its cookie back through the next tunnel. Old kernels use the number for experiments.
const FAST_OPEN: u8 = 34;
const EXPERIMENT: u8 = 254;
const ACK: u8 = 0x10;
const RST: u8 = 0x04;

/// The secret from which the offsets of one tunnel's connections are derived.
#[derive(Clone, Copy)]
pub struct Mask([u8; 32]);

impl Mask {
    /// The same secret gives the same offsets, so that connections outlast a restart.
    pub fn new(secret: &[u8; 32]) -> Self {
        Self(blake3::derive_key("nym 1 TCP offsets", secret))
    }

    /// An unrelated mask for the client with this key.
    #[must_use]
    pub fn for_client(&self, key: &[u8; 32]) -> Self {
        Self(blake3::keyed_hash(&self.0, key).into())
    }

    /// Applies [`mask_tcp`], and replaces the address of the same end.
    pub fn translate(&self, packet: &mut [u8], own: End, address: IpAddr) {
        mask_tcp(packet, own, |connection| {
            let hash = blake3::keyed_hash(&self.0, connection);
            [0, 1].map(|index| u32::from_be_bytes(hash.as_bytes().as_chunks().0[index]))
        });
        replace_address(packet, own, address);
    }
}

/// Adds offsets to the numbers that the machine at this end of the packet sends, and takes them from those that return to it.
/// `offsets` maps the bytes of a connection's remote address and ports to that of its sequence numbers and that of its timestamps.
/// The checksum of an ICMP error is left to [`replace_address`].
pub fn mask_tcp(packet: &mut [u8], own: End, offsets: impl FnOnce(&[u8]) -> [u32; 2]) -> Option<()> {
    let (mut header, mut packet, is_outgoing) = (Header::read(packet)?, packet, matches!(own, End::Source));
    if is_outgoing && header.source.is_ipv6() {
        packet[1] &= 0xf0;
        packet[2..4].fill(0);
    }
    let mut is_own = is_outgoing;
    if let Some(quoted) = header.quoted(packet) {
        (packet, header, is_own) = (&mut packet[header.len + ICMP_HEADER_LEN..], quoted, true);
    }
    let segment = packet.get_mut(header.len..).filter(|_| header.protocol == IpProtocol::Tcp)?;
    let [from, to] = *segment.as_chunks::<2>().0.first_chunk()?;
    let (remote, ports) = if is_own { (header.destination, [from, to]) } else { (header.source, [to, from]) };
    let mut connection = [0; 20];
    connection[..4].copy_from_slice(ports.as_flattened());
    connection[4..].copy_from_slice(&match remote {
        IpAddr::V4(remote) => remote.to_ipv6_mapped().octets(),
        IpAddr::V6(remote) => remote.octets(),
    });
    let [sequence, time] = offsets(&connection).map(|offset| if is_outgoing { offset } else { offset.wrapping_neg() });
    if is_own && !is_outgoing {
        return segment.get_mut(4..8).map(|number| add(number, sequence));
    }

    let len = usize::from(segment.get(12)? >> 4) * 4;
    let head = segment.get_mut(..len).filter(|_| len >= TCP_HEADER_LEN)?;
    let (before, has_ack) = (sum(head), head[13] & ACK != 0);
    // A reset in response to a segment without ACK has the number 0, which would show the offset.
    let has_number = if is_own { head[13] & RST == 0 || head[4..8] != [0; 4] } else { has_ack };
    if has_number {
        add(&mut head[if is_own { 4..8 } else { 8..12 }], sequence);
    }
    let mut options = &mut head[TCP_HEADER_LEN..];
    while let [kind @ 1..=255, len, ..] = *options {
        let Some((option, rest)) =
            options.split_at_mut_checked(if kind == NO_OPERATION { 1 } else { len.max(2).into() })
        else {
            break;
        };
        match (kind, option.len(), is_own) {
            (SACK, _, false) => add(&mut option[2..], sequence),
            (FAST_OPEN | EXPERIMENT, _, true) => option.fill(NO_OPERATION),
            (TIMESTAMPS, 10, true) => add(&mut option[2..6], time),
            (TIMESTAMPS, 10, false) if option[6..] != [0; 4] => add(&mut option[6..], time),
            _ => {}
        }
        options = rest;
    }
    // A multiple of 0xffff is zero in this sum, and a header has at most 30 words.
    let change = sum(head) + 30 * 0xffff - before;
    correct(&mut head[16..18], change);
    Some(())
}

fn add(numbers: &mut [u8], offset: u32) {
    for number in numbers.as_chunks_mut().0 {
        *number = u32::from_be_bytes(*number).wrapping_add(offset).to_be_bytes();
    }
}
