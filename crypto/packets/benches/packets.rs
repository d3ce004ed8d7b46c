//! Packets of normal size over four hops, with the published crate as the peer in the same run. Processor time, one
//! thread.
#![allow(clippy::unwrap_used, missing_docs, reason = "a bench that fails should say where")]

use std::hint::black_box;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use cpu_time::ThreadTime;
use criterion::{Bencher, Criterion, criterion_group, criterion_main};
use nym_packets::{
    Destination, HeaderPlan, Hop, NodeAddress, PacketSecrets, PacketSize, ReplyBlock, SecretKey, Version,
};
use rand_chacha::ChaCha20Rng;
use rand_chacha::rand_core::SeedableRng;
use sphinx_packet::header::delays::Delay;
use sphinx_packet::route::{Destination as PeerDestination, DestinationAddressBytes, Node, NodeAddressBytes};
use sphinx_packet::{SphinxPacket, SphinxPacketBuilder};

const HOPS: usize = 4;

fn packets(criterion: &mut Criterion) {
    let rng = &mut ChaCha20Rng::from_seed([42; 32]);
    let nodes: [_; HOPS] = std::array::from_fn(|_| SecretKey::generate(rng));
    let address = NodeAddress::from(SocketAddr::from((Ipv4Addr::LOCALHOST, 1789)));
    let route = nodes.each_ref().map(|node| Hop { address, key: node.public_key().into(), delay: Duration::ZERO });
    let destination = Destination { address: [7; 32], identifier: [0; 16] };
    let plan = HeaderPlan { route: &route, destination, version: Version::default() };
    let plaintext = vec![9; PacketSize::Regular.plaintext_len()];
    let build = |rng: &mut ChaCha20Rng, count: usize| {
        let blocks = ReplyBlock::new_all(&vec![plan; count], rng).unwrap();
        let blocks = blocks.into_iter().map(|block| (block, plaintext.as_slice())).collect();
        ReplyBlock::into_packets(blocks, PacketSize::Regular).unwrap()
    };

    let mut address_bytes = [0; 32];
    address_bytes[..7].copy_from_slice(&address.to_bytes());
    let peer_route = nodes
        .each_ref()
        .map(|node| Node::new(NodeAddressBytes::from_bytes(address_bytes), node.public_key().to_bytes().into()));
    let peer_destination = PeerDestination::new(DestinationAddressBytes::from_bytes([7; 32]), [0; 16]);
    let peer_builder = SphinxPacketBuilder::new().with_payload_size(PacketSize::Regular.payload_len());
    let delays = [Delay::new_from_nanos(0); HOPS];

    let mut group = criterion.benchmark_group("build");
    group.sample_size(20);
    group.bench_function("published crate", |bencher| {
        cpu(bencher, 1, || peer_builder.build_packet(&plaintext, &peer_route, &peer_destination, &delays).unwrap())
    });
    group.bench_function("ours, one", |bencher| cpu(bencher, 1, || build(rng, 1)));
    group.bench_function("ours, each of 16", |bencher| cpu(bencher, 16, || build(rng, 16)));
    group.finish();

    let packets = build(rng, 64);
    let node = &nodes[0];
    let peer_node = (*node.as_bytes()).into();
    let process = |count: usize| {
        let mut packets: Vec<_> = packets[..count].iter().map(|outgoing| outgoing.packet.clone()).collect();
        let secrets =
            PacketSecrets::derive_all(&packets.iter().map(|packet| (node, packet.as_slice())).collect::<Vec<_>>());
        let secrets: Vec<_> = secrets.into_iter().map(Result::unwrap).collect();
        let processed =
            PacketSecrets::process_all(secrets.iter().zip(packets.iter_mut().map(Vec::as_mut_slice)).collect());
        assert!(processed.iter().all(Result::is_ok));
        packets
    };
    let mut group = criterion.benchmark_group("process");
    group.sample_size(20);
    group.bench_function("published crate", |bencher| {
        cpu(bencher, 1, || SphinxPacket::from_bytes(&packets[0].packet).unwrap().process(&peer_node).unwrap())
    });
    group.bench_function("ours, one", |bencher| cpu(bencher, 1, || process(1)));
    group.bench_function("ours, each of 16", |bencher| cpu(bencher, 16, || process(16)));
    group.bench_function("ours, each of 64", |bencher| cpu(bencher, 64, || process(64)));
    group.finish();
}

criterion_group!(benches, packets);
criterion_main!(benches);

/// Time per packet on the processor and not on the clock: the machine may be busy with other things.
fn cpu<T>(bencher: &mut Bencher<'_>, packets: u32, mut operation: impl FnMut() -> T) {
    bencher.iter_custom(|iterations| {
        let start = ThreadTime::now();
        for _ in 0..iterations {
            black_box(operation());
        }
        start.elapsed() / packets
    });
}
