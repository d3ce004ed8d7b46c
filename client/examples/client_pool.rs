//! Two clients from a pool, and a stream between them: `client_pool ENV_FILE`.
#![allow(clippy::print_stdout, reason = "an example")]

use std::time::Duration;

use anyhow::{Context, Result};
use nym_sdk::client_pool::ClientPool;
use nym_sdk::mixnet::{MixnetClient, MixnetListener, MixnetStream, Recipient};
use tokio::io::AsyncWriteExt;

#[tokio::main]
async fn main() -> Result<()> {
    nym_network_defaults::setup_env(Some(std::env::args().nth(1).context("name the network's env file")?));
    nym_bin_common::logging::setup_tracing_logger();
    let pool = ClientPool::new(2);
    tokio::try_join!(pool.start(), converse(&pool))?;
    Ok(())
}

async fn converse(pool: &ClientPool) -> Result<()> {
    let (mut caller, mut server) = (take(pool).await, take(pool).await);
    pool.disconnect_pool().await;

    let address: Recipient = *server.nym_address();
    let mut listener: MixnetListener = server.listener()?;
    let mut outgoing: MixnetStream = caller.open_stream(address, None).await?;
    let mut incoming = listener.accept().await.context("the client has ended")?;
    incoming.write_all(b"welcome").await?;
    let greeting = outgoing.recv().await.context("the stream has ended")?;
    println!("the stream says: {}", String::from_utf8_lossy(&greeting));
    tokio::join!(caller.disconnect(), server.disconnect());
    Ok(())
}

async fn take(pool: &ClientPool) -> MixnetClient {
    loop {
        match pool.get_mixnet_client().await {
            Some(client) => return client,
            None => tokio::time::sleep(Duration::from_millis(50)).await,
        }
    }
}
