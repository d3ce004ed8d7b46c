//! Packets of 2413 bytes over four hops, with the published crate as the peer: processor time of one thread.

use std::hint::black_box;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use anyhow::{Result, anyhow};
use cpu_time::ThreadTime;
use nym_packets::{
    AckKey, Acknowledged, Destination, HeaderPlan, Hop, NodeAddress, PacketSize, ReplyBlock, SecretKey, Version,
};
use rand::rngs::OsRng;
use sphinx_packet::header::delays::Delay;
use sphinx_packet::route::{Destination as PeerDestination, DestinationAddressBytes, Node, NodeAddressBytes};
use sphinx_packet::{SphinxPacket, SphinxPacketBuilder};

use super::unwrap::unwrap_batch;
use crate::row::{Row, median, median_round};

const HOPS: usize = 4;
/// Packets that a node unwraps together.
const TOGETHER: usize = 32;
/// Each side has its turn as often.
const ROUNDS: usize = 9;

/// The rows, and a function that measures how many packets a second of processor time unwraps together.
pub fn measure() -> Result<(Vec<Row>, impl Fn() -> Result<f64>)> {
    let rng = &mut OsRng;
    let nodes: [_; HOPS] = std::array::from_fn(|_| SecretKey::generate(rng));
    let address = NodeAddress::from(SocketAddr::from((Ipv4Addr::LOCALHOST, 1789)));
    let route = nodes.each_ref().map(|node| Hop { address, key: node.public_key().into(), delay: Duration::ZERO });
    let destination = Destination { address: [7; 32], identifier: [0; 16] };
    let plan = HeaderPlan { route: &route, destination, version: Version::default() };
    let ack_key = AckKey::generate(rng);
    let message = [9; 1643];
    let build = || {
        let mut plaintext = ack_key.seal(Acknowledged::Cover, &plan, &mut OsRng)?;
        plaintext.extend(message);
        ReplyBlock::new(&plan, &mut OsRng)?.into_packet(&plaintext, PacketSize::Regular)
    };
    let packets = (0..TOGETHER).map(|_| Ok(build()?.packet)).collect::<Result<Vec<_>>>()?;
    let unwrap = |count: usize| unwrap_batch(&nodes[0], &packets[..count]);

    let peer_node = (*nodes[0].as_bytes()).into();
    let peer_unwrap = || {
        let packet = SphinxPacket::from_bytes(&packets[0]).map_err(|error| anyhow!("{error}"))?;
        packet.process(&peer_node).map_err(|error| anyhow!("{error}"))
    };
    let mut address_bytes = [0; 32];
    address_bytes[..7].copy_from_slice(&address.to_bytes());
    let peer_route = nodes
        .each_ref()
        .map(|node| Node::new(NodeAddressBytes::from_bytes(address_bytes), node.public_key().to_bytes().into()));
    let peer_destination = PeerDestination::new(DestinationAddressBytes::from_bytes([7; 32]), [0; 16]);
    let peer_packet = |size: PacketSize, plaintext: &[u8]| {
        let builder = SphinxPacketBuilder::new().with_payload_size(size.payload_len());
        let delays = [Delay::new_from_nanos(0); HOPS];
        let packet = builder.build_packet(plaintext, &peer_route, &peer_destination, &delays);
        Ok::<_, anyhow::Error>(packet.map_err(|error| anyhow!("{error}"))?.to_bytes())
    };
    let peer_build = || {
        let ack = peer_packet(PacketSize::Ack, &[1; 21])?;
        peer_packet(PacketSize::Regular, &[&address_bytes[..19], &ack, &message].concat())
    };

    let mut rates: [Vec<f64>; 5] = Default::default();
    for _ in 0..ROUNDS {
        rates[0].push(rate(300, 1, || unwrap(1))?);
        rates[1].push(rate(20, TOGETHER, || unwrap(TOGETHER))?);
        rates[2].push(rate(100, 1, peer_unwrap)?);
        rates[3].push(rate(60, 1, || Ok(build()?))?);
        rates[4].push(rate(20, 1, peer_build)?);
    }
    let [batched, singly] = median_round(rates[1].iter().zip(&rates[0]).map(|(many, one)| [*many, *one]).collect());
    let [one, together, peer_unwraps, with_ack, peer_builds] = rates.map(median);
    let row = |work: &str, ours, peer, times| {
        Row::figure(work, ours, "/s/core").against_rate(Some(peer)).at_least_times(times)
    };
    let rows = vec![
        row("packets unwrapped one by one", one, peer_unwraps, 1.8),
        row("packets unwrapped 32 at a time", together, peer_unwraps, 2.5),
        row("packets unwrapped 32 at a time; peer: one by one", batched, singly, 1.0),
        row("packets built with their acks", with_ack, peer_builds, 2.0),
    ];
    let key = nodes[0].clone();
    Ok((rows, move || rate(250, TOGETHER, || unwrap_batch(&key, &packets))))
}

/// Packets per second of processor time.
#[allow(clippy::cast_precision_loss, reason = "a few hundred packets")]
fn rate<T>(times: usize, packets: usize, mut work: impl FnMut() -> Result<T>) -> Result<f64> {
    let start = ThreadTime::now();
    for _ in 0..times {
        black_box(work()?);
    }
    Ok((times * packets) as f64 / start.elapsed().as_secs_f64())
}
