//! Two connections at once to a proxy server before a service that echoes; it cannot tell that they have one origin:
//! `tcp_proxy_multistream SERVER_ADDRESS ENV_FILE CLIENT_PORT`.
#![allow(clippy::print_stdout, reason = "an example")]

use std::net::SocketAddr;

use anyhow::{Result, bail};
use futures::future::try_join_all;
use nym_sdk::tcp_proxy::NymProxyClient;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

#[tokio::main]
async fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().collect();
    let [_, server, env_file, port] = &arguments[..] else { bail!("SERVER_ADDRESS ENV_FILE CLIENT_PORT") };
    let proxy = NymProxyClient::new(server.parse()?, "127.0.0.1", port, 60, Some(env_file.clone()), 1).await?;
    let local = proxy.local_addr()?;
    tokio::select! {
        answers = try_join_all(["one", "two"].map(|word| ask(local, word))) => println!("echoes: {}", answers?.join(", ")),
        ended = proxy.run() => ended?,
    }
    proxy.disconnect().await;
    Ok(())
}

async fn ask(proxy: SocketAddr, question: &str) -> Result<String> {
    let (mut connection, mut answer) = (TcpStream::connect(proxy).await?, String::new());
    connection.write_all(question.as_bytes()).await?;
    connection.shutdown().await?;
    connection.read_to_string(&mut answer).await?;
    Ok(answer)
}
