//! A packet made by hand goes through a packet router, and its answer comes back:
//! `ipr_tunnel [--ipr ADDRESS] [--dns IP:PORT]`, on the environment's network. For sockets see `smolmix`.
#![allow(clippy::print_stdout, reason = "an example")]

use std::net::{IpAddr, SocketAddr};

use anyhow::{Result, bail};
use nym_ip_packet_requests::codec::MultiIpPacketCodec;
use nym_netstack::packet::{Packet, datagram};
use nym_sdk::ipr_wrapper::IpMixStream;

/// Asks for the address of example.org.
const QUESTION: &[u8] = b"\0\x07\x01\0\0\x01\0\0\0\0\0\0\x07example\x03org\0\0\x01\0\x01";

#[tokio::main]
async fn main() -> Result<()> {
    let option = |name: &str| std::env::args().skip_while(|word| word != name).nth(1);
    let server: SocketAddr = option("--dns").as_deref().unwrap_or("1.1.1.1:53").parse()?;
    let mut tunnel = match option("--ipr") {
        Some(router) => IpMixStream::new_with_ipr(router.parse()?).await?,
        None => IpMixStream::new().await?,
    };
    let ips = *tunnel.allocated_ips();
    println!("The router gives us {ips}");

    let own: IpAddr = if server.is_ipv4() { ips.ipv4.into() } else { ips.ipv6.into() };
    let packet = datagram((own, 50_000).into(), server, QUESTION).expect("both addresses are of one version");
    let bundle = MultiIpPacketCodec::bundle_one_packet(packet.into());
    // Packets may get lost, as on any network.
    for _ in 0..3 {
        tunnel.send_ip_packet(&bundle).await?;
        if let Some(answer) = tunnel.handle_incoming().await?.first() {
            println!("{} answers with a packet of {} bytes", Packet::parse(answer)?.source, answer.len());
            tunnel.disconnect().await;
            return Ok(());
        }
    }
    bail!("{server} does not answer")
}
