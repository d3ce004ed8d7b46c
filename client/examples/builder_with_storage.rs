//! A client that has the same address at every run, and writes to itself: `builder_with_storage ENV_FILE FOLDER`.
#![allow(clippy::print_stdout, reason = "an example")]

use anyhow::{Context, Result, bail};
use nym_network_defaults::{NymNetworkDetails, setup_env};
use nym_sdk::mixnet::{MixnetClientBuilder, MixnetMessageSender, StoragePaths};

#[tokio::main]
async fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().collect();
    let [_, env_file, folder] = &arguments[..] else { bail!("builder_with_storage ENV_FILE FOLDER") };
    setup_env(Some(env_file));
    nym_bin_common::logging::setup_tracing_logger();

    let builder = MixnetClientBuilder::new_with_default_storage(StoragePaths::new_from_dir(folder)?).await?;
    let mut client = builder.network_details(NymNetworkDetails::new_from_env()).build()?.connect_to_mixnet().await?;
    client.split_sender().send_plain_message(*client.nym_address(), "still me").await?;
    client.wait_for_messages().await.context("the client has ended")?;
    println!("a message has reached {}", client.nym_address());
    client.disconnect().await;
    Ok(())
}
