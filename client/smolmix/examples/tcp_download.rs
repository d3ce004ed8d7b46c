//! Downloads over one connection, each with its size after the URL: `tcp_download [--ipr ADDRESS] [--dns IP:PORT] [URL]`.
#![allow(clippy::print_stdout, reason = "an example")]

mod shared;

use std::time::Instant;

use anyhow::{Context, ensure};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use url::Url;

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let (tunnel, url) = shared::start("https://httpbin.org/bytes/").await?;
    let url = Url::parse(&url)?;
    let mut connection = BufReader::new(shared::connect_tls(&tunnel, &url).await?);

    for size in [100, 10_000, 100_000] {
        let start = Instant::now();
        let request = format!("GET {}{size} HTTP/1.1\r\nHost: {}\r\n\r\n", url.path(), url.authority());
        connection.write_all(request.as_bytes()).await?;

        let mut head = String::new();
        while connection.read_line(&mut head).await? > "\r\n".len() {}
        let head = head.to_lowercase();
        let len =
            head.lines().find_map(|line| line.strip_prefix("content-length:")).context("the answer has no length")?;
        let len = len.trim().parse()?;
        let read = tokio::io::copy(&mut (&mut connection).take(len), &mut tokio::io::sink()).await?;
        ensure!(read == len, "the server has stopped after {read} bytes");
        println!("{read} bytes in {:.1?}", start.elapsed());
    }

    tunnel.shutdown().await;
    Ok(())
}
