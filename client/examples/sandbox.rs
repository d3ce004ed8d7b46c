//! A client of the network whose env file `NYM_ENV_PATH` names.
#![allow(clippy::print_stdout, reason = "an example")]

use anyhow::{Context, Result};
use futures::StreamExt;
use nym_network_defaults::{NymNetworkDetails, setup_env};
use nym_sdk::mixnet::{MixnetClientBuilder, MixnetMessageSender};

#[tokio::main]
async fn main() -> Result<()> {
    setup_env(Some(std::env::var("NYM_ENV_PATH").context("set NYM_ENV_PATH to the network's env file")?));
    let builder = MixnetClientBuilder::new_ephemeral().network_details(NymNetworkDetails::new_from_env());
    let mut client = builder.build()?.connect_to_mixnet().await?;

    client.send_plain_message(*client.nym_address(), "from a file").await?;
    let received = client.next().await.context("the client has ended")?;
    println!("received: {}", String::from_utf8_lossy(&received.message));
    client.disconnect().await;
    Ok(())
}
