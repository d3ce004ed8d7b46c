//! A TCP service that echoes, both ends of the proxy, and one connection through them:
//! `tcp_proxy_single_connection SERVER_PORT ENV_FILE CLIENT_PORT`. Port 0 is any free one.
#![allow(clippy::print_stdout, reason = "an example")]

use std::net::SocketAddr;

use anyhow::{Result, bail};
use nym_sdk::tcp_proxy::{NymProxyClient, NymProxyServer};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

#[tokio::main]
async fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().collect();
    let [_, server_port, env_file, client_port] = &arguments[..] else { bail!("SERVER_PORT ENV_FILE CLIENT_PORT") };
    let service = TcpListener::bind(format!("127.0.0.1:{server_port}")).await?;
    let upstream = service.local_addr()?.to_string();
    tokio::spawn(async move {
        while let Ok((connection, _)) = service.accept().await {
            let (mut reader, mut writer) = connection.into_split();
            tokio::spawn(async move { tokio::io::copy(&mut reader, &mut writer).await });
        }
    });

    // A real server keeps its folder, and with it its address.
    let folder = tempfile::tempdir()?;
    let mut server =
        NymProxyServer::new(&upstream, &folder.path().to_string_lossy(), Some(env_file.clone()), None).await?;
    let proxy =
        NymProxyClient::new(*server.nym_address(), "127.0.0.1", client_port, 60, Some(env_file.clone()), 0).await?;
    tokio::select! {
        answer = ask(proxy.local_addr()?, "there and back") => println!("echo: {}", answer?),
        ended = server.run_with_shutdown() => ended?,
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
