//! A page by HTTPS: `tcp [--ipr ADDRESS] [--dns IP:PORT] [URL]`.
#![allow(clippy::print_stdout, reason = "an example")]

mod shared;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use url::{Position, Url};

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let (tunnel, url) = shared::start("https://example.org/").await?;
    let url = Url::parse(&url)?;
    let mut connection = shared::connect_tls(&tunnel, &url).await?;

    let (path, host) = (&url[Position::BeforePath..Position::AfterQuery], url.authority());
    connection
        .write_all(format!("GET {path} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n").as_bytes())
        .await?;
    let mut page = Vec::new();
    connection.read_to_end(&mut page).await?;
    println!("{}", String::from_utf8_lossy(&page));

    tunnel.shutdown().await;
    Ok(())
}
