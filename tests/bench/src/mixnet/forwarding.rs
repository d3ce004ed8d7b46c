//! A mixnode between a sender and a receiver on this machine, with everything on: encrypted links, replay protection, random
//! delays.

use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use mixnet_rig::directory::Directory;
use nym_api_requests::directory::{NoiseKey, SemiSkimmedNode};
use nym_node_links::{LinkKey, Sealer, answer, dial};
use nym_packets::{
    Destination, Frame, FrameVersion, HeaderPlan, Hop, KeyRotation, PacketSecrets, PacketSize, Processed, PublicKey,
    ReplyBlock, SecretKey, Version,
};
use rand::Rng;
use rand::rngs::OsRng;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::nym_node::Node;
use crate::row::median_round;

const AVERAGE_DELAY: Duration = Duration::from_millis(15);
/// Turns of the node at full speed and of its baseline.
const ROUNDS: usize = 9;
/// Enough for a processor time that is counted in hundredths of a second.
const PACKETS_PER_ROUND: usize = 10_000;
const PACKETS_AT_HALF_LOAD: usize = 30_000;
/// Packets that are made or unwrapped together.
const TOGETHER: usize = 64;
/// Packets under way at a time: the node drops what finds no room in a queue of 2000.
const UNDER_WAY: usize = 1500;
/// Without packets for so long nothing more will come.
const SILENCE: Duration = Duration::from_secs(3);

/// What was measured.
pub struct Forwarding {
    /// Packets per second of the node's processor time.
    pub per_core: f64,
    /// The bare unwrap rate in the same round.
    pub unwrapped: f64,
    /// Milliseconds that a packet takes longer than its sender wants, at half the node's speed.
    pub median: f64,
    pub p99: f64,
    pub idle_megabytes: f64,
}

/// A packet for the node, and the delay in it.
struct Made {
    frame: Vec<u8>,
    delay: Duration,
}

/// The two ends around the node.
struct Ends {
    route: [Hop; 2],
    own: SecretKey,
    stream: TcpStream,
    sealer: Sealer,
    /// Frames of packets with the time at which they came.
    received: mpsc::UnboundedReceiver<(Instant, Vec<u8>)>,
}

impl Forwarding {
    #[allow(clippy::cast_precision_loss, reason = "far below 2^52")]
    pub async fn measure(programs: &Path, unwrap_rate: impl Fn() -> Result<f64>) -> Result<Self> {
        let mut directory = Directory::start().await;
        let node = Node::start(programs, &directory.url, &["--mode", "mixnode"]).await?;
        let mut ends = Ends::around(&node, &mut directory).await?;
        // It is known to forward when a packet has come through.
        loop {
            let first = ends.make(1)?;
            if !ends.pass(&first, None).await?.1.is_empty() {
                break;
            }
        }
        let idle_megabytes = node.megabytes()?;

        let mut rounds = Vec::new();
        for round in 1..=ROUNDS {
            tracing::info!("forwarding, round {round} of {ROUNDS}");
            let packets = ends.make(PACKETS_PER_ROUND)?;
            let before = node.processor_seconds()?;
            let count = ends.pass(&packets, None).await?.1.len();
            ensure!(count * 100 > PACKETS_PER_ROUND * 95, "only {count} of {PACKETS_PER_ROUND} packets came through");
            let unwrapped = unwrap_rate()?;
            // Read after the baseline's turn, to count work that the node has put off.
            rounds.push([count as f64 / (node.processor_seconds()? - before), unwrapped]);
        }
        let [per_core, unwrapped] = median_round(rounds);

        let packets = ends.make(PACKETS_AT_HALF_LOAD)?;
        let (sent, received) = ends.pass(&packets, Some(per_core / 2.0)).await?;
        let mut late = Vec::new();
        for (number, arrived) in ends.read(&received)? {
            let (left, packet) = (sent[number], &packets[number]);
            late.push((arrived - left).as_secs_f64() * 1e3 - packet.delay.as_secs_f64() * 1e3);
        }
        late.sort_by(f64::total_cmp);
        let quantile = |percent: usize| late.get(late.len() * percent / 100).copied().context("nothing came through");
        Ok(Self { per_core, unwrapped, median: quantile(50)?, p99: quantile(99)?, idle_megabytes })
    }
}

impl Ends {
    /// Both ends are nodes of a list, which is what the node goes by.
    async fn around(node: &Node, directory: &mut Directory) -> Result<Self> {
        let (own, listener) = (SecretKey::generate(&mut OsRng), TcpListener::bind("127.0.0.1:0").await?);
        directory.ask(&[node.addresses.http]).await;
        let mut end: SemiSkimmedNode = directory.listed[0].clone();
        let noise_key = end.x25519_noise_versioned_key.context("the node does not encrypt")?;
        end.basic.ed25519_identity_pubkey = [1; 32];
        end.basic.mix_port = listener.local_addr()?.port();
        end.x25519_noise_versioned_key = Some(NoiseKey { x25519_pubkey: own.public_key().to_bytes(), ..noise_key });
        let hop = |address: SocketAddr, key| Hop { address: address.into(), key, delay: Duration::ZERO };
        let key = PublicKey::from_bytes(directory.listed[0].basic.x25519_sphinx_pubkey);
        let route = [hop(node.addresses.mixnet, key.into()), hop(listener.local_addr()?, own.public_key().into())];
        directory.listed.push(end);
        directory.publish();

        let mut stream = TcpStream::connect(node.addresses.mixnet).await?;
        stream.set_nodelay(true)?;
        let peer = LinkKey::announced(noise_key.supported_version, noise_key.x25519_pubkey);
        let sealer = dial(&mut stream, &own, &peer).await?;
        let (sender, received) = mpsc::unbounded_channel();
        tokio::spawn(receive(listener, own.clone(), sender));
        Ok(Self { route, own, stream, sealer, received })
    }

    /// Packets with their numbers in them.
    fn make(&self, count: usize) -> Result<Vec<Made>> {
        let mut made = Vec::with_capacity(count);
        while made.len() < count {
            let numbers = made.len()..count.min(made.len() + TOGETHER);
            let delays: Vec<_> =
                numbers.clone().map(|_| AVERAGE_DELAY.mul_f64(-OsRng.gen_range(f64::MIN_POSITIVE..1.0).ln())).collect();
            let routes: Vec<_> = delays
                .iter()
                .map(|delay| [Hop { delay: *delay, ..self.route[0].clone() }, self.route[1].clone()])
                .collect();
            let destination = Destination { address: [7; 32], identifier: [0; 16] };
            let plans: Vec<_> =
                routes.iter().map(|route| HeaderPlan { route, destination, version: Version::default() }).collect();
            let plaintexts: Vec<_> = numbers.map(usize::to_le_bytes).collect();
            let blocks = ReplyBlock::new_all(&plans, &mut OsRng)?.into_iter();
            let blocks = blocks.zip(plaintexts.iter().map(<[u8; 8]>::as_slice)).collect();
            for (outgoing, delay) in ReplyBlock::into_packets(blocks, PacketSize::Regular)?.into_iter().zip(delays) {
                let frame = Frame { rotation: KeyRotation::Odd, packet: &outgoing.packet };
                made.push(Made { frame: frame.to_bytes(FrameVersion::V8)?, delay });
            }
        }
        Ok(made)
    }

    /// Sends packets, so many a second or as fast as they go. Returns when each left, and what came out at the other end.
    async fn pass(
        &mut self,
        packets: &[Made],
        per_second: Option<f64>,
    ) -> Result<(Vec<Instant>, Vec<(Instant, Vec<u8>)>)> {
        let (mut sent, mut received) = (Vec::with_capacity(packets.len()), Vec::with_capacity(packets.len()));
        let (start, mut due) = (Instant::now(), Duration::ZERO);
        for group in packets.chunks(if per_second.is_some() { 1 } else { 27 }) {
            if let Some(per_second) = per_second {
                due += Duration::from_secs_f64(-OsRng.gen_range(f64::MIN_POSITIVE..1.0).ln() / per_second);
                while start.elapsed() < due {
                    // Finer than timers are.
                    std::thread::sleep(Duration::from_micros(20));
                }
            }
            let mut sealed = Vec::new();
            for packet in group {
                self.sealer.seal(&packet.frame, &mut sealed)?;
            }
            sent.resize(sent.len() + group.len(), Instant::now());
            self.stream.write_all(&sealed).await?;
            self.receive(&mut received, sent.len().saturating_sub(UNDER_WAY)).await;
        }
        self.receive(&mut received, packets.len()).await;
        Ok((sent, received))
    }

    /// Waits until so many packets have come through, unless no more come.
    async fn receive(&mut self, received: &mut Vec<(Instant, Vec<u8>)>, count: usize) {
        while received.len() < count
            && let Ok(Some(packet)) = timeout(SILENCE, self.received.recv()).await
        {
            received.push(packet);
        }
    }

    /// The numbers in packets.
    fn read(&self, received: &[(Instant, Vec<u8>)]) -> Result<Vec<(usize, Instant)>> {
        let mut numbers = Vec::with_capacity(received.len());
        for (arrived, packet) in received {
            let mut packet = packet.clone();
            let secrets = PacketSecrets::derive(&self.own, &packet)?;
            let Processed::Deliver { plaintext, .. } = secrets.process(&mut packet)? else { continue };
            numbers.push((usize::from_le_bytes(*plaintext.first_chunk().context("an empty packet")?), *arrived));
        }
        Ok(numbers)
    }
}

/// The receiving end: every packet with its time.
async fn receive(
    listener: TcpListener,
    own: SecretKey,
    sender: mpsc::UnboundedSender<(Instant, Vec<u8>)>,
) -> Result<()> {
    loop {
        let (mut stream, _) = listener.accept().await?;
        let Ok((mut opener, _)) = answer(&mut stream, &own).await else { continue };
        let (mut bytes, mut frames) = (Vec::new(), Vec::new());
        while stream.read_buf(&mut bytes).await? > 0 {
            let arrived = Instant::now();
            let read = opener.open(&bytes, &mut frames)?;
            bytes.drain(..read);
            let mut rest = frames.as_slice();
            while let Some((frame, after)) = Frame::split_from(rest)? {
                sender.send((arrived, frame.packet.to_vec()))?;
                rest = after;
            }
            let rest = rest.len();
            frames.drain(..frames.len() - rest);
            bytes.reserve(64 << 10);
        }
    }
}
