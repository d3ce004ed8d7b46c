//! A stack against a peer that sends whatever segments it likes: any client at an exit, any exit at a client.

use std::io::{self, ErrorKind};
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use nym_netstack::packet::Packet;
use nym_netstack::{Settings, Stack, TcpStream};
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{Rng, SeedableRng};
use smoltcp::phy::ChecksumCapabilities;
use smoltcp::wire::{IpProtocol, Ipv4Packet, Ipv4Repr, TcpControl, TcpPacket, TcpRepr, TcpSeqNumber};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const VICTIM: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 2);
const PEER: (Ipv4Addr, u16) = (Ipv4Addr::new(192, 0, 2, 1), 80);
/// The number of the peer's first byte: its later ones wrap around.
const FIRST: i32 = i32::MAX - 1000;

/// Numbers count from the first byte of their direction.
#[derive(Clone, Copy, Debug)]
struct Segment {
    control: TcpControl,
    at: i32,
    len: u16,
    acknowledged: Option<i32>,
    window: u16,
    scale: Option<u8>,
    most: Option<u16>,
}

const ACK: Segment =
    Segment { control: TcpControl::None, at: 0, len: 0, acknowledged: Some(0), window: 9000, scale: None, most: None };
const SYN: Segment = Segment { control: TcpControl::Syn, at: -1, acknowledged: None, scale: Some(0), ..ACK };

struct Victim {
    stack: Stack,
    now: Duration,
    port: u16,
    /// The number of its first byte.
    first: i32,
    /// By its latest segment: where that ends, what it asks for, and how much.
    sent: i32,
    expected: i32,
    window: i32,
}

impl Victim {
    fn new(settings: Settings, is_wide: bool) -> Self {
        let stack = Stack::new(VICTIM, "fc00::2".parse().unwrap(), settings, [0; 32]);
        let stack = if is_wide { stack.wide() } else { stack };
        Self { stack, now: Duration::ZERO, port: 443, first: 0, sent: 0, expected: 0, window: 0 }
    }

    fn accept(&mut self, opening: Segment) -> TcpStream {
        let stream = self.stack.tcp_accept(&Packet::parse(&self.packet(opening)).unwrap(), self.now).unwrap();
        self.speak();
        stream
    }

    /// Its opening has not left yet.
    fn connect(&self) -> BoxFuture<'static, io::Result<TcpStream>> {
        let stack = self.stack.clone();
        let mut connecting = async move { stack.tcp_connect(SocketAddr::from(PEER)).await }.boxed();
        assert!(connecting.as_mut().now_or_never().is_none());
        connecting
    }

    fn hear(&self, segment: Segment) {
        self.stack.receive(&self.packet(segment), self.now);
        // As a driver does whose way out is full.
        self.stack.next_deadline(self.now);
    }

    /// Takes all that it has to send now.
    fn speak(&mut self) {
        let mut packets = 0;
        while self.speak_once() {
            packets += 1;
            assert!(packets < 6000, "more than a full buffer in the shortest segments");
        }
        assert!(self.stack.next_deadline(self.now).is_none_or(|next| next > self.now), "a driver would spin");
    }

    fn speak_once(&mut self) -> bool {
        let Some(packet) = self.stack.transmit(self.now) else { return false };
        let segment = TcpPacket::new_unchecked(&packet[20..]);
        if segment.syn() {
            (self.port, self.first) = (segment.src_port(), (segment.seq_number() + 1).0);
        }
        if segment.ack() && !segment.rst() {
            self.sent = (segment.seq_number() + segment.segment_len()).0.wrapping_sub(self.first);
            (self.expected, self.window) = (segment.ack_number().0.wrapping_sub(FIRST), segment.window_len().into());
        }
        true
    }

    fn packet(&self, segment: Segment) -> Vec<u8> {
        let tcp = TcpRepr {
            src_port: PEER.1,
            dst_port: self.port,
            control: segment.control,
            seq_number: TcpSeqNumber(FIRST.wrapping_add(segment.at)),
            ack_number: segment.acknowledged.map(|bytes| TcpSeqNumber(self.first.wrapping_add(bytes))),
            window_len: segment.window,
            window_scale: segment.scale,
            max_seg_size: segment.most,
            sack_permitted: segment.scale.is_some(),
            sack_ranges: [None; 3],
            timestamp: None,
            payload: &bytes_at(segment.at, segment.len.into()),
        };
        let (payload_len, sums) = (tcp.buffer_len(), ChecksumCapabilities::default());
        let mut packet = Ipv4Packet::new_unchecked(vec![0; 20 + payload_len]);
        Ipv4Repr { src_addr: PEER.0, dst_addr: VICTIM, next_header: IpProtocol::Tcp, payload_len, hop_limit: 64 }
            .emit(&mut packet, &sums);
        tcp.emit(&mut TcpPacket::new_unchecked(packet.payload_mut()), &PEER.0.into(), &VICTIM.into(), &sums);
        packet.into_inner()
    }

    /// Mostly near an edge of what it would take.
    fn random_segment(&self, written: i32, rng: &mut StdRng) -> Segment {
        let mut near = |edges: &[i32]| {
            let edge = *edges.choose(rng).unwrap();
            edge.wrapping_add(match rng.gen_range(0..20) {
                0 => i32::MIN.wrapping_add(rng.gen_range(-3..3)),
                1..3 => rng.gen_range(-3000..3000),
                3..7 => rng.gen_range(-2..3),
                _ => 0,
            })
        };
        let at = self.expected.wrapping_add(near(&[0, 0, 0, 0, 0, 1400, 60_000, self.window, self.window << 2]));
        let acknowledged = Some(near(&[0, self.sent, self.sent, written / 2, written, written + 1]));
        let control = match rng.gen_range(0..100) {
            0 => TcpControl::Rst,
            1 => TcpControl::Syn,
            2..9 => TcpControl::Fin,
            _ => TcpControl::None,
        };
        let len = *[0, 0, 0, 0, 1, 3, 1400, 60_000].choose(rng).unwrap();
        Segment { control, at, len, acknowledged, window: *[0, 0, 1, 2000, u16::MAX].choose(rng).unwrap(), ..ACK }
    }
}

/// The peer always says the same at one place.
fn bytes_at(at: i32, len: usize) -> Vec<u8> {
    let (period, skipped): (Vec<u8>, usize) = ((0..251).collect(), at.rem_euclid(251).try_into().unwrap());
    period.repeat(len / 251 + 2)[skipped..][..len].to_vec()
}

#[test]
fn a_wide_connection_takes_no_more_than_it_has_room_for() {
    let mut victim = Victim::new(Settings::default(), true);
    let (mut stream, mut read) = (victim.accept(SYN), vec![0; 262_000]);
    (0..=262).rev().for_each(|part| victim.hear(Segment { at: part * 1000, len: 1000, ..ACK }));
    stream.read_exact(&mut read).now_or_never().unwrap().unwrap();
    assert!(read == bytes_at(0, read.len()));
}

#[test]
fn a_window_that_is_closed_at_the_end_is_not_probed_for_ever() {
    let mut victim = Victim::new(Settings::default(), false);
    let mut stream = victim.accept(SYN);
    victim.hear(ACK);
    async { stream.write_all(b"ab").await.and(stream.shutdown().await) }.now_or_never().unwrap().unwrap();
    victim.speak();
    for bytes in [1, 3] {
        victim.hear(Segment { acknowledged: Some(bytes), window: 0, ..ACK });
    }
    victim.now += Duration::from_secs(20);
    victim.speak();
    // A slow server may do this in good faith.
    victim.hear(Segment { len: 1, acknowledged: Some(3), ..ACK });
    stream.read_u8().now_or_never().unwrap().unwrap();
}

#[test]
fn an_opening_that_comes_before_ours_has_left_is_passed_over() {
    // With the same seed, one tells the port and the first number of the other.
    let [mut twin, mut victim] = [(); 2].map(|()| Victim::new(Settings::default(), false));
    let (_twins, connecting) = (twin.connect(), victim.connect());
    twin.speak();
    (victim.port, victim.first) = (twin.port, twin.first);
    let answer = Segment { acknowledged: Some(0), ..SYN };
    victim.hear(SYN);
    victim.hear(answer);
    victim.speak();
    victim.hear(answer);
    connecting.now_or_never().unwrap().unwrap();
}

/// `NYM_SEQUENCES=1000000` asks for more.
#[test]
fn no_segments_make_a_stack_panic_flood_spin_or_read_wrong_bytes() {
    let sequences = std::env::var("NYM_SEQUENCES").map_or(3000, |number| number.parse().unwrap());
    let failed = (0..sequences).find(|seed| std::panic::catch_unwind(|| random_conversation(*seed)).is_err());
    assert_eq!(failed, None, "with this seed");
}

fn random_conversation(seed: u64) {
    let rng = &mut StdRng::seed_from_u64(seed);
    let settings = Settings { tcp_buffer: *[1024, u16::MAX].choose(rng).unwrap(), ..Settings::default() };
    let mut victim = Victim::new(settings, rng.r#gen());
    let scale = *[None, Some(0), Some(7), Some(14), Some(255)].choose(rng).unwrap();
    let most = *[None, Some(0), Some(1), Some(1380), Some(u16::MAX)].choose(rng).unwrap();
    let opening = Segment { scale, most, window: *[0, 9000].choose(rng).unwrap(), ..SYN };
    let mut stream = Some(if rng.r#gen() {
        victim.accept(opening)
    } else {
        let connecting = victim.connect();
        victim.speak();
        victim.hear(Segment { acknowledged: Some(0), ..opening });
        connecting.now_or_never().unwrap().unwrap()
    });
    let (mut read, mut written) = (0, 0);
    for _ in 0..100 {
        let len = *[1, 2, 1000, 5000, 70_000].choose(rng).unwrap();
        match (rng.gen_range(0..200), &mut stream) {
            (0, _) => stream = None,
            (1..5, Some(stream)) => drop(stream.shutdown().now_or_never()),
            (5..25, Some(stream)) => written += i32::try_from(moved(stream.write(&vec![0; len]))).unwrap(),
            (25..35, Some(stream)) => {
                let mut bytes = vec![0; len];
                let len = moved(stream.read(&mut bytes));
                assert!(bytes[..len] == bytes_at(read, len), "wrong bytes");
                read += i32::try_from(len).unwrap();
            }
            (35..55, _) => victim.now += Duration::from_millis(*[1, 300, 1100, 11_000].choose(rng).unwrap()),
            (55..65, _) => drop(victim.speak_once()),
            (65..110, _) => victim.speak(),
            _ => {
                // Repeated, they are duplicate acks, or fill a buffer.
                let (segment, times) = (victim.random_segment(written, rng), *[1, 1, 1, 5].choose(rng).unwrap());
                let at = |part| segment.at.wrapping_add(part * i32::from(segment.len));
                (0..times).for_each(|part| victim.hear(Segment { at: at(part), ..segment }));
            }
        }
    }
    if let Some(mut stream) = stream {
        moved(stream.write(&[]));
    }
}

/// Bytes that go at once. A panic that the stack has caught counts, too: in a browser it cannot.
fn moved(step: impl Future<Output = io::Result<usize>>) -> usize {
    let result = step.now_or_never().unwrap_or(Ok(0));
    result.inspect_err(|error| assert_ne!(error.kind(), ErrorKind::InvalidData, "{error}")).unwrap_or(0)
}
