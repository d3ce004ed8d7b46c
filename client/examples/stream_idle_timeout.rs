//! A stream on which nothing is said ends by itself.
//!
//! The first argument is the network's env file; without one the network is the environment's.
#![allow(clippy::print_stdout, reason = "an example")]

use std::time::Duration;

use anyhow::Result;
use nym_sdk::mixnet::MixnetClientBuilder;
use tokio::io::AsyncReadExt;

#[tokio::main]
async fn main() -> Result<()> {
    if let Some(env_file) = std::env::args().nth(1) {
        nym_network_defaults::setup_env(Some(env_file));
    }
    let builder = MixnetClientBuilder::new_ephemeral().with_stream_idle_timeout(Duration::from_secs(1));
    let mut client = builder.build()?.connect_to_mixnet().await?;
    let mut stream = client.open_stream(*client.nym_address(), None).await?;
    let bytes = stream.read(&mut [0; 100]).await?;
    println!("the stream has ended after {bytes} bytes; ended by the other side: {}", stream.is_complete());
    client.disconnect().await;
    Ok(())
}
