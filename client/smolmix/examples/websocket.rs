//! A secure websocket to a server that echoes: `websocket [--ipr ADDRESS] [--dns IP:PORT] [URL]`.
#![allow(clippy::print_stdout, reason = "an example")]

mod shared;

use anyhow::Context;
use futures::{SinkExt, StreamExt};

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let (tunnel, url) = shared::start("wss://ws.postman-echo.com/raw").await?;
    let connection = shared::connect_tls(&tunnel, &url.parse()?).await?;
    let (mut websocket, _) = tokio_tungstenite::client_async(url, connection).await?;

    websocket.send("hello from nowhere".into()).await?;
    println!("The server says: {}", websocket.next().await.context("the server has left")??);

    websocket.close(None).await?;
    tunnel.shutdown().await;
    Ok(())
}
