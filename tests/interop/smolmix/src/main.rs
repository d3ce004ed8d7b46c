//! The published `smolmix` opens a TCP connection to a server of this process, through a router of the environment's network.

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let server = listener.local_addr()?;
    tokio::spawn(async move {
        let (mut from, mut to) = listener.accept().await?.0.into_split();
        tokio::io::copy(&mut from, &mut to).await
    });

    let tunnel = smolmix::Tunnel::new().await?;
    let (mut from, mut to) = tokio::io::split(tunnel.tcp_connect(server).await?);
    let sent: Vec<_> = (0..5000u32).flat_map(u32::to_le_bytes).collect();
    let mut back = vec![0; sent.len()];
    tokio::try_join!(to.write_all(&sent), from.read_exact(&mut back))?;
    assert!(back == sent);
    println!("{} bytes have come back", back.len());
    tunnel.shutdown().await;
    // Its network stack spins from now on without yielding, and the runtime would wait for it.
    std::process::exit(0)
}
