//! A conversation over the mixnet. `tests/interop` builds this program with the published SDK as well.
//!
//! ```text
//! talk [--at-once] NETWORK                  answers everybody with what they write, until it is stopped
//! talk [--at-once] NETWORK BYTES            writes so many bytes to itself, and waits for them
//! talk [--at-once] NETWORK BYTES ADDRESS    writes to somebody who answers with the same, without saying who it is
//! ```
//!
//! NETWORK is the JSON description that a nym-api gives at `v1/network/details`. The first line of output is the client's
//! address, the second one comes when everything has arrived. With `--at-once` packets leave as soon as they are made:
//! faster, and visible.
#![allow(clippy::print_stdout, reason = "an example")]

use anyhow::{Context, Result, bail, ensure};
use futures::StreamExt;
use nym_sdk::DebugConfig;
use nym_sdk::mixnet::{IncludedSurbs, MixnetClient, MixnetClientBuilder, MixnetMessageSender, ReconstructedMessage};

/// Reply blocks that come with a question; for a long answer the other side asks for more.
const SURBS: u32 = 50;

#[tokio::main]
async fn main() -> Result<()> {
    let mut arguments: Vec<String> = std::env::args().skip(1).collect();
    let mut config = DebugConfig::default();
    if arguments.first().is_some_and(|first| first == "--at-once") {
        arguments.remove(0);
        config.traffic.disable_main_poisson_packet_distribution = true;
        config.cover_traffic.disable_loop_cover_traffic_stream = true;
    }
    let [network, task @ ..] = &arguments[..] else { bail!("talk [--at-once] NETWORK [BYTES [ADDRESS]]") };
    let network = serde_json::from_str(network).context("the network's description")?;
    let client = MixnetClientBuilder::new_ephemeral().network_details(network).debug_config(config).build()?;
    let mut client = client.connect_to_mixnet().await?;
    println!("{}", client.nym_address());

    let [bytes, others @ ..] = task else { return answer(client).await };
    // Every place has a number of its own, so that nothing can be missing, twice or out of order.
    let message: Vec<u8> =
        (0..bytes.parse::<u32>()?).flat_map(|place| place.to_le_bytes()).take(bytes.parse()?).collect();
    match others.first() {
        None => client.send_message(*client.nym_address(), &message, IncludedSurbs::expose_self_address()).await?,
        Some(address) => client.send_message(address.parse()?, &message, IncludedSurbs::new(SURBS)).await?,
    }
    let received = next(&mut client).await?;
    ensure!(received.message == message, "{} bytes came, and they are others", received.message.len());
    println!("{bytes} bytes have arrived");
    client.disconnect().await;
    Ok(())
}

async fn answer(mut client: MixnetClient) -> Result<()> {
    loop {
        let ReconstructedMessage { message, sender_tag } = next(&mut client).await?;
        client.send_reply(sender_tag.context("nobody to answer")?, message).await?;
    }
}

async fn next(client: &mut MixnetClient) -> Result<ReconstructedMessage> {
    client.next().await.context("the client has ended")
}
