//! What every service provider tells about itself, asked of a network requester: `control_requests [ADDRESS]`.
#![allow(clippy::print_stdout, reason = "an example")]

use std::time::Duration;

use anyhow::{Context, Result};
use futures::StreamExt;
use nym_sdk::mixnet::{ExitKind, MixnetClient, MixnetMessageSender};
use nym_service_providers_common::interface::{ControlRequest, ProviderInterfaceVersion, Request, Response};

#[tokio::main]
async fn main() -> Result<()> {
    let mut client = MixnetClient::connect_new().await?;
    let provider = match std::env::args().nth(1) {
        Some(address) => address.parse()?,
        None => *client.exits(ExitKind::NetworkRequester).await.first().context("the network lists no requester")?,
    };
    // Answers do not say what they answer: one question at a time.
    for question in [ControlRequest::Health, ControlRequest::BinaryInfo, ControlRequest::SupportedRequestVersions] {
        let request: Request = Request::new_control(ProviderInterfaceVersion::new_current(), question);
        client.send_plain_message(provider, request.into_bytes()).await?;
        let answer = tokio::time::timeout(Duration::from_secs(60), client.next()).await.context("no answer")?;
        let response: Response = Response::try_from_bytes(&answer.context("the client has ended")?.message)?;
        println!("{:#?}", response.content);
    }
    client.disconnect().await;
    Ok(())
}
