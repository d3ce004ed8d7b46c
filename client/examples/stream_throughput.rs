//! How long one write takes to arrive: `stream_throughput [ENV_FILE [BYTES]]`, 1 MiB if nothing is said.
//!
//! The first argument is the network's env file; without one the network is the environment's.
#![allow(clippy::print_stdout, reason = "an example")]

use std::time::Instant;

use anyhow::{Context, Result, ensure};
use nym_sdk::mixnet::MixnetClient;
use tokio::io::AsyncWriteExt;

#[tokio::main]
async fn main() -> Result<()> {
    if let Some(env_file) = std::env::args().nth(1) {
        nym_network_defaults::setup_env(Some(env_file));
    }
    let len = std::env::args().nth(2).map_or(Ok(1 << 20), |bytes| bytes.parse())?;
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
