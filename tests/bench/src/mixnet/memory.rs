//! What it takes to remember packets.

use std::fs;

use anyhow::{Context, Result};
use nym_node::machines::ReplayFilter;
use nym_packets::SecretKey;
use rand::rngs::StdRng;
use rand::{RngCore, SeedableRng};

use crate::row::{Goal, Row};

/// As many as fill three parts of the filter. While a new part fills up, each packet takes up to twice as much.
const PACKETS: u32 = 17 * 7 * (1 << 16);

/// Bytes for each packet, and new packets that are taken for old ones.
pub fn measure() -> Result<Vec<Row>> {
    let rng = &mut StdRng::seed_from_u64(1);
    let mut filter = ReplayFilter::new(&SecretKey::from_bytes([1; 32]), false);
    let (before, mut refused) = (resident_bytes()?, 0_u32);
    for _ in 0..PACKETS {
        let mut tag = [0; 32];
        rng.fill_bytes(&mut tag);
        refused += u32::from(!filter.insert(&tag));
    }
    let bytes = (resident_bytes()? - before) / f64::from(PACKETS);
    drop(filter);
    let refused = f64::from(refused) / f64::from(PACKETS) * 1e6;
    Ok(vec![
        Row::new("memory for a remembered packet, of 7.8 million", bytes, "bytes", Goal::Below(4.0)),
        Row::new("new packets taken for old ones, of a million", refused, "", Goal::Below(10.0)),
    ])
}

/// What this process has.
fn resident_bytes() -> Result<f64> {
    let pages = fs::read_to_string("/proc/self/statm")?;
    let resident: f64 = pages.split_whitespace().nth(1).context("a short statm file")?.parse()?;
    Ok(resident * 4096.0)
}
