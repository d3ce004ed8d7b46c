//! A message through the mixnet, and an answer to its unknown sender: `simple ENV_FILE`.
#![allow(clippy::print_stdout, reason = "an example")]

use anyhow::{Context, Result};
use futures::StreamExt;
use nym_sdk::mixnet::{MixnetClient, MixnetMessageSender};

#[tokio::main]
async fn main() -> Result<()> {
    nym_network_defaults::setup_env(Some(std::env::args().nth(1).context("name the network's env file")?));
    let (mut alice, mut bob) = (MixnetClient::connect_new().await?, MixnetClient::connect_new().await?);

    alice.send_plain_message(*bob.nym_address(), "hello").await?;
    let question = bob.next().await.context("Bob's client has ended")?;
    println!("Bob reads: {}", String::from_utf8_lossy(&question.message));

    bob.send_reply(question.sender_tag.context("no reply blocks")?, "hello, whoever you are").await?;
    let answer = alice.next().await.context("Alice's client has ended")?;
    println!("Alice reads: {}", String::from_utf8_lossy(&answer.message));
    alice.disconnect().await;
    bob.disconnect().await;
    Ok(())
}
