//! A question to a DNS server, once by hand and once by the tunnel: `udp [--ipr ADDRESS] [--dns IP:PORT] [NAME]`.
#![allow(clippy::print_stdout, reason = "an example")]

mod shared;

use std::time::Duration;

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let (tunnel, name) = shared::start("example.org").await?;
    let server = <shared::Options as clap::Parser>::parse().dns;

    let mut question = vec![0, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0];
    for label in name.split_terminator('.') {
        question.push(label.len().try_into()?);
        question.extend(label.bytes());
    }
    question.extend([0, 0, 1, 0, 1]);
    let (socket, mut answer) = (tunnel.udp_socket().await?, [0; 512]);
    socket.send_to(&question, server).await?;
    let (len, sender) = tokio::time::timeout(Duration::from_secs(30), socket.recv_from(&mut answer)).await??;
    println!("{sender} answers with {len} bytes");

    println!("{name} is at {:?}", tunnel.resolve(&name).await?);
    tunnel.shutdown().await;
    Ok(())
}
