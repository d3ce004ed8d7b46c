//! How long one write takes to arrive: `stream_throughput [BYTES]`, 1 MiB if nothing is said.
//!
//! The network is the one of the environment (`client/README.md`, Examples).
#![allow(clippy::print_stdout, reason = "an example")]

use anyhow::{Context, Result, ensure};
use nym_sdk::mixnet::MixnetClient;
use std::time::Instant;
use tokio::io::AsyncWriteExt;

#[tokio::main]
async fn main() -> Result<()> {
    let len = std::env::args().nth(1).map_or(Ok(1 << 20), |bytes| bytes.parse())?;
    let bytes: Vec<u8> = (0u32..).flat_map(u32::to_le_bytes).take(len).collect();
    let mut client = MixnetClient::connect_new().await?;
    let mut listener = client.listener()?;
    let mut outgoing = client.open_stream(*client.nym_address(), None).await?;
    let mut incoming = listener.accept().await.context("the client has ended")?;

    let started = Instant::now();
    outgoing.write_all(&bytes).await?;
    outgoing.shutdown().await?;
    ensure!(incoming.recv().await.unwrap_or_default() == bytes, "the stream has failed");
    println!("{len} bytes have arrived in {:.1?}", started.elapsed());
    client.disconnect().await;
    Ok(())
}
