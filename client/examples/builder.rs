//! A client with settings of its own writes to itself.
//!
//! The first argument is the network's env file; without one the network is the environment's.
#![allow(clippy::print_stdout, reason = "an example")]

use std::time::Duration;

use anyhow::{Context, Result};
use futures::StreamExt;
use nym_sdk::mixnet::{MixnetClientBuilder, MixnetMessageSender};
use nym_sdk::{DebugConfig, ForgetMe};

#[tokio::main]
async fn main() -> Result<()> {
    if let Some(env_file) = std::env::args().nth(1) {
        nym_network_defaults::setup_env(Some(env_file));
    }
    let mut config = DebugConfig::default();
    // Longer delays mix a packet with more others.
    config.traffic.average_packet_delay = Duration::from_millis(50);
    let builder = MixnetClientBuilder::new_ephemeral().debug_config(config).with_forget_me(ForgetMe::new_all());
    let mut client = builder.build()?.connect_to_mixnet().await?;

    client.send_plain_message(*client.nym_address(), "built to measure").await?;
    let received = client.next().await.context("the client has ended")?;
    println!("received: {}", String::from_utf8_lossy(&received.message));
    client.disconnect().await;
    Ok(())
}
