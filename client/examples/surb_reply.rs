//! An answer to a sender of whom nothing is known but a tag.
//!
//! The first argument is the network's env file; without one the network is the environment's.
#![allow(clippy::print_stdout, reason = "an example")]

use anyhow::{Context, Result};
use futures::StreamExt;
use nym_sdk::mixnet::{IncludedSurbs, MixnetClient, MixnetMessageSender};

#[tokio::main]
async fn main() -> Result<()> {
    if let Some(env_file) = std::env::args().nth(1) {
        nym_network_defaults::setup_env(Some(env_file));
    }
    let mut client = MixnetClient::connect_new().await?;
    // Each reply block (SURB) carries one packet of the answer. Who needs more asks for them.
    client.send_message(*client.nym_address(), "who am I?", IncludedSurbs::new(5)).await?;
    let question = client.next().await.context("the client has ended")?;

    let tag = question.sender_tag.context("the question has no reply blocks")?;
    client.send_reply(tag, format!("to me you are {tag}")).await?;
    let answer = client.next().await.context("the client has ended")?;
    println!("answer: {}", String::from_utf8_lossy(&answer.message));
    client.disconnect().await;
    Ok(())
}
