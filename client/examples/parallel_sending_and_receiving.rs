//! One task sends while another receives. Messages arrive in any order.
//!
//! The first argument is the network's env file; without one the network is the environment's.
#![allow(clippy::print_stdout, reason = "an example")]

use anyhow::{Context, Result};
use futures::StreamExt;
use nym_sdk::mixnet::{MixnetClient, MixnetMessageSender};

#[tokio::main]
async fn main() -> Result<()> {
    if let Some(env_file) = std::env::args().nth(1) {
        nym_network_defaults::setup_env(Some(env_file));
    }
    let mut client = MixnetClient::connect_new().await?;
    let (sender, address) = (client.split_sender(), *client.nym_address());
    let sending = tokio::spawn(async move {
        for number in 1..=5 {
            sender.send_plain_message(address, format!("message {number}")).await?;
        }
        anyhow::Ok(())
    });
    for _ in 1..=5 {
        let received = client.next().await.context("the client has ended")?;
        println!("received: {}", String::from_utf8_lossy(&received.message));
    }
    sending.await??;
    client.disconnect().await;
    Ok(())
}
