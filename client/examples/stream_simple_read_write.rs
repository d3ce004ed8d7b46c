//! Two streams at once to a server that answers in capitals when a question has ended.
//!
//! The first argument is the network's env file; without one the network is the environment's.
#![allow(clippy::print_stdout, reason = "an example")]

use anyhow::Result;
use nym_sdk::mixnet::{MixnetClient, MixnetStream};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

#[tokio::main]
async fn main() -> Result<()> {
    if let Some(env_file) = std::env::args().nth(1) {
        nym_network_defaults::setup_env(Some(env_file));
    }
    let (mut client, mut server) = tokio::try_join!(MixnetClient::connect_new(), MixnetClient::connect_new())?;
    let mut listener = server.listener()?;
    tokio::spawn(async move {
        while let Some(stream) = listener.accept().await {
            tokio::spawn(answer(stream));
        }
    });

    let first = client.open_stream(*server.nym_address(), None).await?;
    let second = client.open_stream(*server.nym_address(), None).await?;
    let (one, two) = tokio::try_join!(ask(first, "one"), ask(second, "two"))?;
    println!("answers: {one}, {two}");
    tokio::join!(client.disconnect(), server.disconnect());
    Ok(())
}

async fn ask(mut stream: MixnetStream, question: &str) -> Result<String> {
    stream.write_all(question.as_bytes()).await?;
    stream.shutdown().await?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await?;
    Ok(answer)
}

async fn answer(mut stream: MixnetStream) -> Result<()> {
    let mut question = String::new();
    // Anybody may ask, and for ever.
    (&mut stream).take(1000).read_to_string(&mut question).await?;
    Ok(stream.write_all(question.to_uppercase().as_bytes()).await?)
}
