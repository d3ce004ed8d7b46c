//! The sending half of a wide connection. `smoltcp` reads no selective acknowledgements, waits a second or more when two segments
//! of a window are lost, and has buffers of a fixed size.
//!
//! So `smoltcp` opens, receives and closes, and believes that it sends no data: the numbers of segments are translated in both
//! directions. Its FIN leaves when all data is acknowledged. Offsets count from the first byte of data.

mod buffer;
mod cubic;
mod flight;
mod reordering;

use std::ops::Range;
use std::time::Duration;

pub(crate) use buffer::Allowance;
use buffer::Buffer;
use flight::Flight;
use smoltcp::phy::ChecksumCapabilities;
use smoltcp::wire::{IpProtocol, TCP_HEADER_LEN, TcpControl, TcpPacket, TcpRepr, TcpSeqNumber};

use crate::packet::{self, Packet};
use crate::stack::Ends;

/// Bytes that are taken from the writer before they can be sent.
const AHEAD: usize = 128 << 10;
/// Segment sizes: for a peer that names none (RFC 9293), and the least that is obeyed.
const USUAL_MSS: u16 = 536;
const LEAST_MSS: u16 = 48;

pub(crate) struct Sender {
    ends: Ends,
    /// The sequence number of offset 0, and when the SYN left unless it was repeated.
    first: Option<TcpSeqNumber>,
    opened: Option<Duration>,
    /// Acknowledgement number and window of the latest segment of `smoltcp`.
    receiving: (TcpSeqNumber, u16),
    peer_mss: u16,
    peer_scale: u8,
    peer_has_sack: bool,
    /// The right edge of the peer's window.
    edge: u64,
    /// All that is not acknowledged.
    buffer: Buffer,
    flight: Flight,
}

impl Sender {
    pub(crate) fn new(ends: Ends, allowance: Allowance, is_small: bool) -> Self {
        Self {
            ends,
            first: None,
            opened: None,
            receiving: (TcpSeqNumber(0), 0),
            peer_mss: USUAL_MSS,
            peer_scale: 0,
            peer_has_sack: false,
            edge: 0,
            buffer: Buffer::new(allowance, is_small),
            flight: Flight::default(),
        }
    }

    /// Bytes that are written and not acknowledged.
    pub(crate) fn len(&self) -> usize {
        self.buffer.len()
    }

    pub(crate) fn wants_data(&self) -> bool {
        self.unsent() < AHEAD / 2
    }

    pub(crate) fn write(&mut self, data: &[u8]) -> usize {
        self.buffer.push(&data[..data.len().min(AHEAD.saturating_sub(self.unsent()))])
    }

    /// Reads the options of the peer's SYN.
    pub(crate) fn open(&mut self, packet: &Packet<'_>) {
        let Some(opening) = parse(packet).filter(|segment| segment.control == TcpControl::Syn) else { return };
        self.peer_mss = opening.max_seg_size.unwrap_or(USUAL_MSS).max(LEAST_MSS);
        self.peer_scale = opening.window_scale.unwrap_or(0).min(14);
        self.peer_has_sack = opening.sack_permitted;
    }

    /// Reads what a segment acknowledges. Returns the packet for `smoltcp` if that has to see another one.
    pub(crate) fn receive(&mut self, packet: &Packet<'_>, now: Duration) -> Option<Vec<u8>> {
        let (segment, first) = (parse(packet)?, self.first?);
        let (number, sent) = (segment.ack_number?, self.flight.sent());
        let (acknowledged, before) = (self.offset(number)?, self.flight.acknowledged());
        if (before..=sent).contains(&acknowledged) && segment.control != TcpControl::Rst {
            if let Some(opened) = self.opened.take() {
                self.flight.measure(now.saturating_sub(opened));
            }
            let scale = if segment.control == TcpControl::Syn { 0 } else { self.peer_scale };
            let edge = acknowledged + (u64::from(segment.window_len) << scale);
            self.edge = if acknowledged > before { edge } else { self.edge.max(edge) };
            let blocks = segment.sack_ranges.map(|block| {
                let (left, right) = block?;
                let [left, right] = [left, right].map(|number| self.offset(TcpSeqNumber(number.cast_signed())));
                Some(left?..right?)
            });
            if let Some(duplicate) = blocks[0].as_ref().filter(|first| is_duplicate(first, acknowledged, &blocks[1])) {
                self.flight.note_duplicate(duplicate);
            }
            self.flight.acknowledge(acknowledged, blocks.into_iter().flatten(), now);
            self.buffer.drop_front(span(&(before..acknowledged)));
        }
        (sent > 0).then(|| {
            let mut copy = packet.bytes.to_vec();
            let start = packet::header_len(packet.source.ip());
            TcpPacket::new_unchecked(&mut copy[start..]).set_ack_number(add(first, acknowledged.saturating_sub(sent)));
            copy
        })
    }

    /// Adds a D-SACK block (RFC 2883) to the `answer` for data that had arrived before, so that the peer can undo its reaction to a
    /// loss that was none. `expected` is the acknowledgement number from before the `packet`.
    pub(crate) fn report_duplicate(&self, packet: &Packet<'_>, expected: i32, answer: &[u8]) -> Option<Vec<u8>> {
        // A single byte is a keep-alive.
        let segment = packet.segment().filter(|segment| self.peer_has_sack && segment.payload().len() > 1)?;
        let (start, end) = (segment.seq_number(), segment.seq_number() + segment.payload().len());
        let mut report = parse(&Packet::parse_authentic(answer).ok()?).filter(|_| end <= TcpSeqNumber(expected))?;
        report.sack_ranges = [Some((start.0.cast_unsigned(), end.0.cast_unsigned())), report.sack_ranges[0], None];
        let (from, to) = (self.ends.0.ip(), self.ends.1.ip());
        packet::write(from, to, IpProtocol::Tcp, report.buffer_len(), |bytes| {
            let checks = ChecksumCapabilities::default();
            report.emit(&mut TcpPacket::new_unchecked(bytes), &from.into(), &to.into(), &checks);
        })
    }

    /// Turns a packet of `smoltcp` into one for the peer.
    pub(crate) fn translate(&mut self, packet: &mut [u8], now: Duration) {
        let (from, to) = (self.ends.0.ip(), self.ends.1.ip());
        let Some(Ok(mut segment)) = packet.get_mut(packet::header_len(from)..).map(TcpPacket::new_checked) else {
            return;
        };
        if segment.syn() {
            self.opened = self.first.replace(segment.seq_number() + 1).is_none().then_some(now);
        }
        if segment.ack() && !segment.rst() {
            self.receiving = (segment.ack_number(), segment.window_len());
        }
        // The byte of a keep-alive is no data, so it has to be one that the peer has already.
        let is_keep_alive = !segment.payload_mut().is_empty();
        let shift = if is_keep_alive { self.flight.acknowledged() } else { self.flight.sent() };
        segment.set_seq_number(add(segment.seq_number(), shift));
        segment.fill_checksum(&from.into(), &to.into());
    }

    /// The next packet with data, or a probe of a closed window.
    pub(crate) fn transmit(&mut self, mtu: u16, now: Duration) -> Option<Vec<u8>> {
        let (first, start) = (self.first?, self.flight.acknowledged());
        let fitting = usize::from(mtu) - packet::header_len(self.ends.0.ip()) - TCP_HEADER_LEN;
        let mss = fitting.min(self.peer_mss.into()) as u64;
        let range = self.flight.next(self.written(), self.edge, mss, now)?;
        if range.is_empty() {
            return self.packet(add(first, start) - 1, [&[0], &[]]);
        }
        let skipped = span(&(start..range.start));
        self.packet(add(first, range.start), self.buffer.slices(skipped..skipped + span(&range)))
    }

    /// When [`Self::transmit`] has something next, if nothing comes.
    pub(crate) fn next_deadline(&self, now: Duration) -> Option<Duration> {
        self.flight.next_deadline(self.written(), self.edge, now)
    }

    fn written(&self) -> u64 {
        self.flight.acknowledged() + self.buffer.len() as u64
    }

    fn unsent(&self) -> usize {
        span(&(self.flight.sent()..self.written()))
    }

    /// None before the first byte.
    fn offset(&self, number: TcpSeqNumber) -> Option<u64> {
        let known = self.flight.acknowledged();
        known.checked_add_signed(number.0.wrapping_sub(add(self.first?, known).0).into())
    }

    fn packet(&self, number: TcpSeqNumber, [front, back]: [&[u8]; 2]) -> Option<Vec<u8>> {
        let ((local, peer), (expected, window)) = (self.ends, self.receiving);
        packet::write(local.ip(), peer.ip(), IpProtocol::Tcp, TCP_HEADER_LEN + front.len() + back.len(), |bytes| {
            bytes[TCP_HEADER_LEN..][..front.len()].copy_from_slice(front);
            bytes[TCP_HEADER_LEN + front.len()..].copy_from_slice(back);
            let mut segment = TcpPacket::new_unchecked(bytes);
            segment.set_src_port(local.port());
            segment.set_dst_port(peer.port());
            segment.set_header_len(20);
            segment.set_seq_number(number);
            segment.set_ack(true);
            segment.set_psh(self.unsent() == 0);
            segment.set_ack_number(expected);
            segment.set_window_len(window);
            let sum = packet::checksum(local.ip(), peer.ip(), IpProtocol::Tcp, segment.as_ref());
            segment.set_checksum(sum);
        })
    }
}

/// Whether the first block of an acknowledgement is a D-SACK.
fn is_duplicate(first: &Range<u64>, acknowledged: u64, second: &Option<Range<u64>>) -> bool {
    first.end <= acknowledged || second.as_ref().is_some_and(|all| all.start <= first.start && first.end <= all.end)
}

fn parse<'p>(packet: &Packet<'p>) -> Option<TcpRepr<'p>> {
    let (from, to) = (packet.source.ip().into(), packet.destination.ip().into());
    TcpRepr::parse(&packet.segment()?, &from, &to, &ChecksumCapabilities::ignored()).ok()
}

#[allow(clippy::cast_possible_truncation, reason = "sequence numbers wrap around")]
fn add(number: TcpSeqNumber, offset: u64) -> TcpSeqNumber {
    TcpSeqNumber(number.0.wrapping_add(offset as i32))
}

fn span(range: &Range<u64>) -> usize {
    usize::try_from(range.end - range.start).expect("it lies within the buffer")
}
