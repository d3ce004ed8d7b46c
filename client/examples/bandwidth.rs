//! Buys a ticketbook **with the money of the account in `MNEMONIC`**, and pays the gateway from it: `bandwidth FOLDER`.
//! The other tickets stay in the folder. `NYM_ENV_PATH` names the network's env file.
#![allow(clippy::print_stdout, reason = "an example")]

use std::env;

use anyhow::{Context, Result};
use futures::StreamExt;
use nym_credentials_interface::TicketType;
use nym_sdk::mixnet::{MixnetClientBuilder, MixnetMessageSender, StoragePaths};

#[tokio::main]
async fn main() -> Result<()> {
    nym_network_defaults::setup_env(Some(env::var("NYM_ENV_PATH").context("set NYM_ENV_PATH to an env file")?));
    let mnemonic = env::var("MNEMONIC").context("set MNEMONIC to the mnemonic of the account that pays")?;
    let paths = StoragePaths::new_from_dir(env::args().nth(1).context("name a folder for the tickets")?)?;

    let client = MixnetClientBuilder::new_with_default_storage(paths).await?.enable_credentials_mode().build()?;
    client.create_bandwidth_client(mnemonic, TicketType::V1MixnetEntry).await?.acquire().await?;
    let mut client = client.connect_to_mixnet().await?;

    client.send_plain_message(*client.nym_address(), "paid for").await?;
    let received = client.next().await.context("the client has ended")?;
    println!("received: {}", String::from_utf8_lossy(&received.message));
    client.disconnect().await;
    Ok(())
}
