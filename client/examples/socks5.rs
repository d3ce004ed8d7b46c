//! A web page through an exit of the environment's network: `socks5 [URL]`.
//!
//! Any program that speaks SOCKS can use the proxy; here it is `curl`. With `reqwest` and its feature `socks` it is
//! `Proxy::all(client.socks5_url())`.
#![allow(clippy::print_stdout, reason = "an example")]

use anyhow::{Context, Result, ensure};
use nym_sdk::mixnet::{NetworkRequesterSelector, Socks5MixnetClient};
use tokio::process::Command;

#[tokio::main]
async fn main() -> Result<()> {
    let url = std::env::args().nth(1).unwrap_or_else(|| "https://example.com/".to_owned());
    let client =
        Socks5MixnetClient::connect_with(NetworkRequesterSelector::any(), Some("127.0.0.1:0".parse()?)).await?;
    println!("{} leads to {}", client.socks5_url(), client.network_requester());

    // Without the empty list, hosts in NO_PROXY would be asked directly.
    let curl =
        Command::new("curl").args(["-sS", "--noproxy", "", "--proxy", &client.socks5_url(), &url]).status().await;
    client.disconnect().await;
    ensure!(curl.context("install curl")?.success(), "no page has come");
    Ok(())
}
