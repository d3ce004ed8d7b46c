//! A client has messages or streams: with the first stream or listener it refuses messages.
//!
//! The first argument is the network's env file; without one the network is the environment's.
#![allow(clippy::print_stdout, reason = "an example")]

use anyhow::{Result, bail};
use nym_sdk::Error;
use nym_sdk::mixnet::{MixnetClient, MixnetMessageSender};

#[tokio::main]
async fn main() -> Result<()> {
    if let Some(env_file) = std::env::args().nth(1) {
        nym_network_defaults::setup_env(Some(env_file));
    }
    let mut client = MixnetClient::connect_new().await?;
    let _listener = client.listener()?;
    match client.send_plain_message(*client.nym_address(), "a message").await {
        Err(refusal @ Error::StreamModeActive) => println!("refused: {refusal}"),
        other => bail!("unexpected: {other:?}"),
    }
    client.disconnect().await;
    Ok(())
}
