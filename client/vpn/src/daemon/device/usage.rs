//! How much applications have used, which bounds what the client pays. An exit can send any amount that nobody has asked for, so
//! what arrives counts only if the kernel acknowledges it, or if it follows an application's datagram.

use nym_netstack::packet::{Content, Packet};
use parking_lot::Mutex;

/// Connections that are told apart, by their local port.
const SLOTS: usize = 4096;
/// Bytes that may follow a datagram.
const MOST_ANSWERED: usize = 64 << 10;
/// No acknowledgement covers more: it is that of another connection, or an old one.
const MOST_ACKNOWLEDGED: u32 = 16 << 20;
const ACK: u8 = 0x10;
const RST: u8 = 0x04;

pub(super) struct Usage(Mutex<State>);

struct State {
    /// A local port, and the last acknowledgement from it.
    acknowledged: Vec<(u16, u32)>,
    expected: usize,
}

impl Default for Usage {
    fn default() -> Self {
        Self(Mutex::new(State { acknowledged: vec![(0, 0); SLOTS], expected: 0 }))
    }
}

impl Usage {
    /// The bytes that an outgoing packet has, or confirms.
    pub(super) fn sent(&self, packet: &Packet<'_>) -> usize {
        let state = &mut *self.0.lock();
        let Content::Tcp { segment, .. } = packet.content else {
            state.expected = MOST_ANSWERED;
            return packet.bytes.len();
        };
        let Some(&[.., a, b, c, d, offset, flags]) = segment.first_chunk::<14>() else { return 0 };
        if flags & (ACK | RST) != ACK {
            return 0;
        }
        let (port, number) = (packet.source.port(), u32::from_be_bytes([a, b, c, d]));
        let (known, before) = std::mem::replace(&mut state.acknowledged[usize::from(port) % SLOTS], (port, number));
        let confirmed = Some(number.wrapping_sub(before)).filter(|bytes| known == port && *bytes <= MOST_ACKNOWLEDGED);
        segment.len().saturating_sub(usize::from(offset >> 4) * 4) + confirmed.unwrap_or(0) as usize
    }

    /// The bytes of an incoming packet that count now.
    pub(super) fn received(&self, packet: &Packet<'_>) -> usize {
        if matches!(packet.content, Content::Tcp { .. }) {
            return 0;
        }
        let state = &mut *self.0.lock();
        let counted = state.expected.min(packet.bytes.len());
        state.expected -= counted;
        counted
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn packet<'p>(content: Content<'p>, bytes: &'p [u8]) -> Packet<'p> {
        Packet { source: ([10, 0, 0, 1], 40_000).into(), destination: ([192, 0, 2, 1], 80).into(), content, bytes }
    }

    #[test]
    fn a_flood_counts_for_nothing_and_a_download_in_full() {
        let usage = Usage::default();
        let acknowledge = |number: u32, flags: u8| {
            let segment = [&[0; 8][..], &number.to_be_bytes(), &[0x50, flags], &[0; 6]].concat();
            usage.sent(&packet(Content::Tcp { opens: false, segment: &segment }, &[]))
        };
        assert_eq!([u32::MAX - 9, 990, 990].map(|number| acknowledge(number, ACK)), [0, 1000, 0]);
        assert_eq!(acknowledge(5000, ACK | RST), 0);

        let datagram = packet(Content::Udp(&[]), &[0; 1000]);
        let flood = || (0..1000).map(|_| usage.received(&datagram)).sum::<usize>();
        assert_eq!((flood(), usage.sent(&datagram), flood()), (0, 1000, MOST_ANSWERED));
    }
}
