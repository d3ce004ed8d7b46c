//! A conversation over the mixnet. `tests/interop` builds this program with the published SDK as well.
//!
//! ```text
//! talk [--at-once] NETWORK                  answers everybody with what they write, until it is stopped
//! talk [--at-once] NETWORK BYTES            writes so many bytes to itself, and waits for them
//! talk [--at-once] NETWORK BYTES ADDRESS    writes to somebody who answers with the same, without saying who it is
//! talk [--at-once] NETWORK stream [BYTES ADDRESS]        the first and the third with a stream
//! talk [--at-once] NETWORK [anonymous-]socks5 ADDRESS    a proxy to that network requester; prints its URL
//! talk --paying-from FOLDER NETWORK BYTES                the second as the client of a folder, with its tickets
//! ```
//!
//! NETWORK is the JSON that a nym-api gives as `network` at `v1/network/details`. The first line of output is the client's
//! address, the second one comes when everything has arrived. With `--at-once` packets leave as soon as they are made:
//! faster, and visible.
#![allow(clippy::print_stdout, reason = "an example")]

use anyhow::{Context, Result, bail, ensure};
use futures::StreamExt;
use nym_sdk::DebugConfig;
use nym_sdk::mixnet::{
    IncludedSurbs, MixnetClient, MixnetClientBuilder, MixnetMessageSender, ReconstructedMessage, Socks5, StoragePaths,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Reply blocks that come with a question; for a long answer the other side asks for more.
const SURBS: u32 = 50;

#[tokio::main]
async fn main() -> Result<()> {
    let mut arguments: Vec<String> = std::env::args().skip(1).collect();
    if arguments.first().is_some_and(|first| first == "--paying-from") {
        let [_, folder, network, bytes] = &arguments[..] else { bail!("talk --paying-from FOLDER NETWORK BYTES") };
        let builder = MixnetClientBuilder::new_with_default_storage(StoragePaths::new_from_dir(folder)?).await?;
        let builder = builder.network_details(serde_json::from_str(network)?).enable_credentials_mode();
        let client = builder.build()?.connect_to_mixnet().await?;
        println!("{}", client.nym_address());
        return ask(client, &numbered(bytes)?, None).await;
    }
    let mut config = DebugConfig::default();
    if arguments.first().is_some_and(|first| first == "--at-once") {
        arguments.remove(0);
        config.traffic.disable_main_poisson_packet_distribution = true;
        config.cover_traffic.disable_loop_cover_traffic_stream = true;
    }
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let [network, task @ ..] = &arguments[..] else { bail!("talk [--at-once] NETWORK [BYTES [ADDRESS]]") };
    let network = serde_json::from_str(network).context("the network's description")?;
    let builder = MixnetClientBuilder::new_ephemeral().network_details(network).debug_config(config);
    if let [kind @ ("socks5" | "anonymous-socks5"), requester] = *task {
        return proxy(builder, requester, kind != "socks5").await;
    }
    let client = builder.build()?.connect_to_mixnet().await?;
    println!("{}", client.nym_address());
    match *task {
        [] => answer(client).await,
        ["stream"] => answer_streams(client).await,
        ["stream", bytes, address] => ask_by_stream(client, &numbered(bytes)?, address).await,
        [bytes, ..] => ask(client, &numbered(bytes)?, task.get(1).copied()).await,
    }
}

/// Every place has a number of its own, so that nothing can be missing, twice or out of order.
fn numbered(bytes: &str) -> Result<Vec<u8>> {
    Ok((0u32..).flat_map(u32::to_le_bytes).take(bytes.parse()?).collect())
}

async fn ask(mut client: MixnetClient, message: &[u8], address: Option<&str>) -> Result<()> {
    match address {
        None => client.send_message(*client.nym_address(), message, IncludedSurbs::expose_self_address()).await?,
        Some(address) => client.send_message(address.parse()?, message, IncludedSurbs::new(SURBS)).await?,
    }
    let received = next(&mut client).await?;
    ensure!(received.message == message, "{} bytes came, and they are others", received.message.len());
    println!("{} bytes have arrived", message.len());
    client.disconnect().await;
    Ok(())
}

async fn answer(mut client: MixnetClient) -> Result<()> {
    loop {
        let ReconstructedMessage { message, sender_tag } = next(&mut client).await?;
        client.send_reply(sender_tag.context("nobody to answer")?, message).await?;
    }
}

async fn ask_by_stream(mut client: MixnetClient, message: &[u8], address: &str) -> Result<()> {
    let (mut reading, mut writing) = tokio::io::split(client.open_stream(address.parse()?, None).await?);
    // The published SDK drops what overtakes the opening of a stream.
    tokio::time::sleep(std::time::Duration::from_secs(3)).await;
    let mut received = vec![0; message.len()];
    tokio::try_join!(writing.write_all(message), reading.read_exact(&mut received))?;
    ensure!(received == message, "other bytes came");
    println!("{} bytes have arrived", message.len());
    Ok(())
}

async fn answer_streams(mut client: MixnetClient) -> Result<()> {
    let mut listener = client.listener()?;
    loop {
        let (mut reading, mut writing) = tokio::io::split(listener.accept().await.context("the client has ended")?);
        tokio::spawn(async move { tokio::io::copy(&mut reading, &mut writing).await });
    }
}

async fn proxy(builder: MixnetClientBuilder, requester: &str, is_anonymous: bool) -> Result<()> {
    let mut settings = Socks5::new(requester);
    // The published SDK does not tell which port it has got, nor when it listens.
    let address = std::net::TcpListener::bind("127.0.0.1:0")?.local_addr()?;
    (settings.bind_address, settings.send_anonymously) = (address, is_anonymous);
    let proxy = builder.socks5_config(settings).build()?.connect_to_mixnet_via_socks5().await?;
    while tokio::net::TcpStream::connect(address).await.is_err() {
        tokio::time::sleep(std::time::Duration::from_millis(10)).await;
    }
    println!("{}", proxy.socks5_url());
    std::future::pending().await
}

async fn next(client: &mut MixnetClient) -> Result<ReconstructedMessage> {
    client.next().await.context("the client has ended")
}
