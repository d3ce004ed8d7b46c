//! Two stacks in a time of their own.

use std::io::ErrorKind;
use std::pin::pin;
use std::time::Duration;

use futures::FutureExt;
use nym_netstack::packet::{Packet, datagram};
use nym_netstack::{Settings, Stack, TcpStream};
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::counting;

struct Pair {
    stacks: [Stack; 2],
    now: Duration,
    /// Arrival, receiver, packet.
    travelling: Vec<(Duration, usize, Vec<u8>)>,
    loss: f64,
    /// Without one, packets take between 20 and 200 ms.
    line: Option<Line>,
    rng: StdRng,
}

/// It drops what would wait for more than a round trip.
#[derive(Clone, Copy)]
struct Line {
    round_trip: Duration,
    megabits: u32,
    /// Each packet is delayed by up to so much more, which reorders them.
    jitter: Duration,
    /// In each direction.
    busy_until: [Duration; 2],
}

impl Line {
    fn new(round_trip_ms: u64, megabits: u32) -> Self {
        let round_trip = Duration::from_millis(round_trip_ms);
        Self { round_trip, megabits, jitter: Duration::ZERO, busy_until: [Duration::ZERO; 2] }
    }

    fn arrival(&mut self, receiver: usize, len: usize, now: Duration) -> Option<Duration> {
        let start = self.busy_until[receiver].max(now);
        (start - now <= self.round_trip).then(|| {
            self.busy_until[receiver] = start + Duration::from_micros(8 * len as u64) / self.megabits;
            self.busy_until[receiver] + self.round_trip / 2
        })
    }
}

impl Pair {
    fn connected(server: &str, seed: u8) -> (Self, TcpStream, TcpStream) {
        Self::with(Settings::default(), server, seed)
    }

    fn with(settings: Settings, server: &str, seed: u8) -> (Self, TcpStream, TcpStream) {
        Self::on(None, |stack| stack, settings, server, seed)
    }

    fn wide(line: Option<Line>, seed: u8) -> (Self, TcpStream, TcpStream) {
        let settings = Settings { confirms: seed.is_multiple_of(3), ..Settings::default() };
        Self::on(line, Stack::wide, settings, ["192.0.2.1:80", "[2001:db8::1]:80"][usize::from(seed % 2)], seed)
    }

    fn on(
        line: Option<Line>,
        kind: fn(Stack) -> Stack,
        settings: Settings,
        server: &str,
        seed: u8,
    ) -> (Self, TcpStream, TcpStream) {
        let stacks = [seed, !seed]
            .map(|seed| kind(Stack::new([10, 0, 0, 2].into(), "fc00::2".parse().unwrap(), settings, [seed; 32])));
        let (now, rng) = (Duration::ZERO, StdRng::seed_from_u64(seed.into()));
        let mut pair = Self { stacks: stacks.clone(), now, travelling: Vec::new(), loss: 0.0, line, rng };
        let mut connecting = pin!(stacks[0].tcp_connect(server.parse().unwrap()));
        assert!(connecting.as_mut().now_or_never().is_none());
        let server = stacks[1].tcp_accept(&Packet::parse(&stacks[0].transmit(now).unwrap()).unwrap(), now).unwrap();
        let client = pair.run(connecting).unwrap();
        (pair, client, server)
    }

    fn run<T>(&mut self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        loop {
            if let Some(result) = work.as_mut().now_or_never() {
                return result;
            }
            assert!(self.now < Duration::from_secs(3600), "this waits for ever");
            self.step();
        }
    }

    fn step(&mut self) {
        for (stack, receiver) in self.stacks.iter().zip([1, 0]) {
            while let Some(packet) = stack.transmit(self.now) {
                let copies = if self.rng.gen_bool(self.loss) { 0 } else { 1 + u8::from(self.rng.gen_bool(self.loss)) };
                for _ in 0..copies {
                    let arrival = match &mut self.line {
                        Some(line) if line.jitter.is_zero() => line.arrival(receiver, packet.len(), self.now),
                        Some(line) => {
                            let delay = line.jitter.mul_f64(self.rng.r#gen());
                            line.arrival(receiver, packet.len(), self.now).map(|at| at + delay)
                        }
                        None => Some(self.now + Duration::from_millis(self.rng.gen_range(20..200))),
                    };
                    self.travelling.extend(arrival.map(|at| (at, receiver, packet.clone())));
                }
            }
        }
        let timers = self.stacks.iter().filter_map(|stack| stack.next_deadline(self.now));
        let next =
            timers.chain(self.travelling.iter().map(|(at, ..)| *at)).min().unwrap_or(self.now + Duration::from_secs(1));
        assert!(next > self.now, "a driver would spin");
        // A driver wakes once for all that comes within a millisecond.
        let next = if self.line.is_some() { next.max(self.now + Duration::from_millis(1)) } else { next };
        self.now = next;
        for (_, receiver, packet) in self.travelling.extract_if(.., |(at, ..)| *at <= next) {
            self.stacks[receiver].receive(&packet, next);
        }
    }

    fn wait(&mut self, seconds: u64) {
        let end = self.now + Duration::from_secs(seconds);
        while self.now < end {
            self.step();
        }
    }
}

#[test]
fn bytes_are_exact_when_packets_are_lost_doubled_and_out_of_order() {
    let sent = counting(150_000);
    for (seed, server) in (0..60).zip(["192.0.2.1:80", "[2001:db8::1]:80"].into_iter().cycle()) {
        let (mut pair, client, server) = match seed {
            ..40 => Pair::with(Settings { confirms: seed % 3 == 0, ..Settings::default() }, server, seed),
            _ => Pair::wide(None, seed),
        };
        pair.loss = 0.05;
        let exchange = async |stream| {
            let ((mut from, mut to), mut received) = (tokio::io::split(stream), Vec::new());
            let writing = async { to.write_all(&sent).await.and(to.shutdown().await) };
            futures::future::try_join(writing, from.read_to_end(&mut received)).await.unwrap();
            assert!(received == sent);
        };
        pair.run(futures::future::join(exchange(client), exchange(server)));
    }
}

#[test]
fn a_reader_may_take_its_time() {
    // One fits into the reader's buffer, so that the connection is over; the other fills it.
    for (len, is_wide) in [(1000, false), (100_000, false), (1000, true), (2_150_000, true)] {
        let (mut pair, mut client, mut server) =
            if is_wide { Pair::wide(Some(Line::new(30, 100)), 1) } else { Pair::connected("192.0.2.1:80", 0) };
        pair.run(client.shutdown()).unwrap();
        pair.wait(300);
        pair.run(server.write_all(&counting(len))).unwrap();
        pair.run(server.shutdown()).unwrap();
        pair.wait(600);
        let mut received = Vec::new();
        pair.run(client.read_to_end(&mut received)).unwrap();
        assert!(received == counting(len));
    }
}

/// Megabits a second in the pair's own time.
fn download(line: Line, loss: f64, megabytes: u32) -> f64 {
    let (mut pair, mut client, mut server) = Pair::wide(Some(line), 1);
    let (sent, mut received, began) = (counting(megabytes as usize * 1_000_000), Vec::new(), pair.now);
    pair.loss = loss;
    let writing = async { server.write_all(&sent).await.and(server.shutdown().await) };
    pair.run(futures::future::try_join(writing, client.read_to_end(&mut received))).unwrap();
    assert!(received == sent);
    8.0 * f64::from(megabytes) / (pair.now - began).as_secs_f64()
}

#[test]
fn a_wide_connection_fills_a_long_line() {
    let rate = download(Line::new(250, 50), 0.0, 20);
    assert!(rate > 25.0, "{rate}");
}

#[test]
fn reordering_is_not_taken_for_loss() {
    for (round_trip_ms, jitter_ms) in [(34, 6), (30, 20)] {
        let line = Line { jitter: Duration::from_millis(jitter_ms), ..Line::new(round_trip_ms, 12) };
        let rate = download(line, 0.0, 8);
        assert!(rate > 9.0, "{rate} with {jitter_ms} ms of jitter");
    }
}

#[test]
fn a_duplicate_segment_is_reported() {
    let (mut pair, _client, mut server) = Pair::wide(Some(Line::new(30, 50)), 2);
    pair.run(server.write_all(b"twice")).unwrap();
    let (segment, client) = (pair.stacks[1].transmit(pair.now).unwrap(), &pair.stacks[0]);
    let reports = [(); 2].map(|()| {
        client.receive(&segment, pair.now);
        let answer = client.transmit(pair.now).unwrap();
        let answer = smoltcp::wire::TcpPacket::new_checked(&answer[20..]).unwrap();
        let expected = answer.ack_number().0.cast_unsigned();
        answer.selective_ack_ranges().unwrap()[0].map(|(start, end)| (expected - start, expected - end))
    });
    assert_eq!(reports, [None, Some((5, 0))]);
}

/// Reno's rate is 1.22 segments per round trip, divided by the root of the loss rate (Mathis et al., 1997).
#[test]
fn a_wide_connection_is_as_fast_under_loss_as_reno_should_be() {
    for (round_trip_ms, loss, megabytes) in [(30_u32, 0.001_f64, 10), (80, 0.01, 3), (80, 0.05, 1)] {
        let rate = download(Line::new(round_trip_ms.into(), 50), loss, megabytes);
        let reno = 1.22 * 1360.0 * 8e-3 / f64::from(round_trip_ms) / loss.sqrt();
        assert!(rate > 0.8 * reno, "{rate} of {reno} at {loss}");
    }
}

#[test]
fn a_wide_connection_learns_a_round_trip_that_has_grown() {
    let (mut pair, mut client, mut server) = Pair::wide(Some(Line::new(30, 50)), 1);
    pair.wait(1);
    let (sent, mut received, began) = (counting(300_000), vec![0; 300_000], pair.now);
    pair.line = Some(Line::new(700, 50));
    pair.run(futures::future::try_join(server.write_all(&sent), client.read_exact(&mut received))).unwrap();
    assert!(received == sent && pair.now - began < Duration::from_secs(20), "{:?}", pair.now - began);
}

#[test]
fn a_wide_connection_outlasts_an_outage_and_a_lost_window_update() {
    let (mut pair, mut client, mut server) = Pair::wide(Some(Line::new(30, 100)), 1);
    let (sent, mut received) = (counting(330_000), vec![0; 330_000]);
    pair.run(client.write_all(&sent)).unwrap();
    pair.wait(5);
    pair.loss = 1.0;
    let read = pair.run(server.read(&mut received)).unwrap();
    assert!(read < sent.len());
    pair.run(server.write_all(b"during")).unwrap();
    pair.wait(30);
    pair.loss = 0.0;
    let restored = pair.now;
    pair.run(server.read_exact(&mut received[read..])).unwrap();
    assert!(received == sent && pair.run(client.read_u8()).unwrap() == b'd');
    assert!(pair.now - restored < Duration::from_secs(12));
}

#[test]
fn silence_is_an_error() {
    let (mut pair, mut client, _server) = Pair::connected("192.0.2.1:80", 0);
    pair.loss = 1.0;
    assert_eq!(pair.run(client.read_u8()).unwrap_err().kind(), ErrorKind::TimedOut);
    let stack = pair.stacks[0].clone();
    assert_eq!(pair.run(stack.tcp_connect(client.peer_addr().unwrap())).unwrap_err().kind(), ErrorKind::TimedOut);
    let unresolved = pair.run(smolmix::Resolver::default().resolve(&stack, "example.org")).unwrap_err();
    assert_eq!(unresolved.to_string(), "the DNS server 1.1.1.1:53 does not answer");
}

#[test]
fn a_program_may_end_after_flush_or_shutdown() {
    let settings = Settings { confirms: true, ..Settings::default() };
    let (mut pair, mut client, mut server) = Pair::with(settings, "192.0.2.1:80", 0);
    let mut received = vec![0; 5000];
    pair.run(async { client.write_all(&counting(5000)).await.and(client.flush().await) }).unwrap();
    server.read_exact(&mut received).now_or_never().unwrap().unwrap();
    pair.run(async { client.write_all(b"end").await.and(client.shutdown().await) }).unwrap();
    assert_eq!(server.read_to_end(&mut received).now_or_never().unwrap().unwrap(), 3);

    pair.loss = 1.0;
    let unheard = pair.run(async { server.write_all(b"lost").await.and(server.flush().await) });
    assert_eq!(unheard.unwrap_err().kind(), ErrorKind::TimedOut);
}

#[test]
fn no_datagram_is_cut_and_a_failing_socket_gives_its_thread_back() {
    let stack = Stack::new([10, 0, 0, 2].into(), "fc00::2".parse().unwrap(), Settings::default(), [0; 32]);
    let (socket, mut buffer) = (stack.udp_socket(0).unwrap(), [0; 4]);
    for data in [&b"too long"[..], b"fits"] {
        let packet = datagram("192.0.2.1:53".parse().unwrap(), socket.local_addr().unwrap(), data).unwrap();
        stack.receive(&packet, Duration::ZERO);
    }
    let mut next = || futures::executor::block_on(socket.recv_from(&mut buffer));
    assert_eq!((next().unwrap_err().kind(), next().unwrap().0), (ErrorKind::InvalidData, 4));
    stack.close("the end");
    next().unwrap_err();
    assert!(socket.recv_from(&mut buffer).now_or_never().is_none());
}

/// A client that has got so many bytes and an end, whatever its window says, and then a number from the far side.
fn overrun(len: usize) -> TcpStream {
    let (mut pair, client, mut server) = Pair::connected("192.0.2.1:80", 0);
    pair.run(server.write_all(b"x")).unwrap();
    let model = pair.stacks[1].transmit(pair.now).unwrap();
    for (offset, len, ends) in [(0, 60_000, false), (60_000, len - 60_000, true), (i32::MIN + 65_535, 0, false)] {
        let mut packet = model.clone();
        packet.resize(40 + len, 0);
        let mut ip = smoltcp::wire::Ipv4Packet::new_unchecked(&mut packet);
        ip.set_total_len((40 + len).try_into().unwrap());
        ip.fill_checksum();
        let (from, to) = (ip.src_addr().into(), ip.dst_addr().into());
        let mut segment = smoltcp::wire::TcpPacket::new_unchecked(ip.payload_mut());
        segment.set_seq_number(smoltcp::wire::TcpSeqNumber(segment.seq_number().0.wrapping_add(offset)));
        segment.set_fin(ends);
        segment.fill_checksum(&from, &to);
        pair.stacks[0].receive(&packet, pair.now);
    }
    client
}

#[test]
fn an_end_counts_only_after_all_data_and_odd_numbers_harm_nobody() {
    for (len, has_ended) in [(65_535, true), (65_536, false)] {
        let mut read = Vec::new();
        let end = overrun(len).read_to_end(&mut read).now_or_never().map(Result::unwrap);
        assert_eq!((read.len(), end.is_some()), (65_535, has_ended));
    }
}
