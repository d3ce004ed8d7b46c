//! One task sends while another receives. Messages arrive in any order.
//!
//! The network is the one of the environment (`client/README.md`, Examples).
#![allow(clippy::print_stdout, reason = "an example")]

use anyhow::{Context, Result};
use futures::StreamExt;
use nym_sdk::mixnet::{MixnetClient, MixnetMessageSender};

#[tokio::main]
async fn main() -> Result<()> {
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
