//! Unwrapping packets, against the newest `sphinx-packet`. `scripts/bench mixnet` compares with the version in upstream's nodes.

use std::hint::black_box;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use anyhow::Result;
use nym_packets::{Destination, HeaderPlan, Hop, PacketSize, ReplyBlock, SecretKey, Version};
use peer_sphinx::SphinxPacket;
use rand::rngs::OsRng;

use crate::rows::Row;
use crate::unwrap::unwrap_batch;

/// Measures all rows. Both sides unwrap the same packets.
pub fn sphinx_rows(done: &mut dyn FnMut(Row)) -> Result<()> {
    let (key, address) = (SecretKey::generate(&mut OsRng), SocketAddr::from((Ipv4Addr::LOCALHOST, 1789)).into());
    let route = vec![Hop { address, key: key.public_key().into(), delay: Duration::ZERO }; 4];
    let destination = Destination { address: [7; 32], identifier: [0; 16] };
    let plan = HeaderPlan { route: &route, destination, version: Version::default() };
    let build = |_| Ok(ReplyBlock::new(&plan, &mut OsRng)?.into_packet(&[9; 2000], PacketSize::Regular)?.packet);
    let (packets, peer_key): (Vec<Vec<u8>>, _) = ((0..32).map(build).collect::<Result<_>>()?, (*key.as_bytes()).into());
    let mut peer = || {
        for packet in &packets {
            assert!(SphinxPacket::from_bytes(packet).and_then(|packet| packet.process(&peer_key)).is_ok());
        }
    };
    for (work, size, goal) in [("unwrap 32 packets one by one", 1, 1.6), ("unwrap 32 packets together", 32, 2.0)] {
        done(Row::measure(work, goal, 100, &mut peer, &mut || {
            for batch in packets.chunks(size) {
                black_box(unwrap_batch(&key, batch)).expect("the packets are for this key");
            }
        }));
    }
    Ok(())
}
