//! Our side of unwrapping. `tests/interop/crypto` includes this file, to time the same work against another peer.

use anyhow::{Result, ensure};
use nym_packets::{PacketSecrets, SecretKey};

/// Unwraps copies of the packets as one batch.
pub fn unwrap_batch(key: &SecretKey, packets: &[Vec<u8>]) -> Result<Vec<Vec<u8>>> {
    let mut packets = packets.to_vec();
    let keyed: Vec<_> = packets.iter().map(|packet| (key, packet.as_slice())).collect();
    let secrets = PacketSecrets::derive_all(&keyed).into_iter().collect::<Result<Vec<_>, _>>()?;
    let fresh = secrets.iter().zip(packets.iter_mut().map(Vec::as_mut_slice)).collect();
    let unwrapped = PacketSecrets::process_all(fresh).iter().filter(|unwrapped| unwrapped.is_ok()).count();
    ensure!(unwrapped == packets.len(), "a packet was not unwrapped");
    Ok(packets)
}
