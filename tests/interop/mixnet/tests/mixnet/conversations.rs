//! A megabyte each way, between every pair of clients of which one is published.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use interop_mixnet::{Client, Sdk};
use interop_quorum::LocalnetProgram;
use tokio::process::Command;

const MEGABYTE: &str = "1000000";

/// Published clients write to themselves, ask ours and are answered without saying who they are; ours asks, too.
pub async fn between_published_clients_and_ours(network: &LocalnetProgram) -> Result<()> {
    let details = network.description().await?;
    // One after the other. A published client takes a third of an old core, and on cores that are full it sends everything
    // again for ever, which fills them more.
    talk(Sdk::Published, &[&details, MEGABYTE]).await?;

    let ours = Client::start(Sdk::Ours, &[&details]).await?;
    talk(Sdk::Published, &[&details, MEGABYTE, &ours.address]).await?;
    talk(Sdk::Older, &[&details, "100000", &ours.address]).await?;
    ensure!(from_npm(network, &ours.address).await?, "the client from npm did not get through");
    drop(ours);

    let published = Client::start(Sdk::Published, &[&details]).await?;
    talk(Sdk::Ours, &[&details, MEGABYTE, &published.address]).await
}

async fn talk(sdk: Sdk, arguments: &[&str]) -> Result<()> {
    let said = || format!("{sdk:?} with {:?}", &arguments[1..]);
    Client::start(sdk, arguments).await.with_context(said)?.ended().await.with_context(said)
}

/// The published client for browsers: `scripts/interop` installs it.
async fn from_npm(network: &LocalnetProgram, address: &str) -> Result<bool> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../mixnet-client");
    let mut client = Command::new("node");
    client.args(["client.mjs", network.nym_api_url(), address, MEGABYTE]).current_dir(folder).kill_on_drop(true);
    Ok(client.status().await.context("cannot start node")?.success())
}
