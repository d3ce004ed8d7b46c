//! Published clients reach servers through exits of ours, and have streams with clients of ours.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use etherparse::{IpNumber, Ipv4Header, SlicedPacket, TransportSlice, UdpHeader};
use futures::StreamExt;
use interop_mixnet::{Client, Sdk, WebServer};
use interop_quorum::LocalnetProgram;
use nym_ip_packet_client::current::request::IpPacketRequest;
use nym_ip_packet_client::{IprClientConnect, IprListener, MixnetMessageOutcome};
use nym_ip_packet_requests::codec::MultiIpPacketCodec;
use nym_sdk::mixnet::{MixnetClientBuilder, MixnetMessageSender};
use tokio::net::UdpSocket;
use tokio::process::Command;
use tokio::time::timeout;

const PATIENCE: Duration = Duration::from_secs(120);

/// Each kind opens a stream to the other, and gets back what it has written.
pub async fn streams_are_echoed(network: &LocalnetProgram) -> Result<()> {
    let details = network.description().await?;
    for (opening, listening) in [(Sdk::Published, Sdk::Ours), (Sdk::Ours, Sdk::Published)] {
        let listener = Client::start(listening, &[&details, "stream"]).await?;
        let opener = Client::start(opening, &[&details, "stream", "100000", &listener.address]).await?;
        opener.ended().await.with_context(|| format!("opened by {opening:?}"))?;
    }
    Ok(())
}

/// One program reads the same of the nodes with both SDKs, from the second nym-api when the first is not there.
pub async fn exits_are_found(network: &LocalnetProgram) -> Result<()> {
    // The published client tries again with the next one's host, but the first one's port.
    let absent = network.nym_api_url().replace("127.0.0.1", "127.0.0.2");
    let lines = async |sdk: Sdk| {
        let mut program = Command::new(sdk.program("find_exits")?);
        let output = program.args([&absent, network.nym_api_url()]).kill_on_drop(true).output();
        let output = timeout(PATIENCE, output).await??;
        ensure!(output.status.success(), "{sdk:?}: {output:?}");
        Ok(String::from_utf8(output.stdout)?)
    };
    let (published, ours) = (lines(Sdk::Published).await?, lines(Sdk::Ours).await?);
    ensure!(published == ours && ours.contains(&network.exit()?.network_requester), "{published}\nours:\n{ours}");
    Ok(())
}

/// With the published defaults, which name the client's address, and anonymously.
pub async fn a_page_comes_by_socks(network: &LocalnetProgram) -> Result<()> {
    let (details, server) = (network.description().await?, WebServer::start(100_000).await?);
    for task in ["socks5", "anonymous-socks5"] {
        let proxy = Client::start(Sdk::Published, &[&details, task, &network.exit()?.network_requester]).await?;
        server.fetch(&proxy.address).await.context(task)?;
    }
    Ok(())
}

/// The router gives the client addresses; a datagram from them reaches a server, and its answer the client.
pub async fn a_datagram_is_answered(network: &LocalnetProgram) -> Result<()> {
    let details = serde_json::from_str(&network.description().await?)?;
    let client = MixnetClientBuilder::new_ephemeral().network_details(details).build()?.connect_to_mixnet().await?;
    let router = network.exit()?.ip_packet_router.parse()?;
    let mut connection = IprClientConnect::new(client, Default::default());
    let addresses = connection.connect(router).await?;
    let mut client = connection.into_mixnet_client();

    let server = UdpSocket::bind("127.0.0.1:0").await?;
    let mut ip = Ipv4Header::new(16, 64, IpNumber::UDP, addresses.ipv4.octets(), [127, 0, 0, 1]).unwrap();
    ip.header_checksum = ip.calc_header_checksum();
    let udp = UdpHeader::with_ipv4_checksum(40_000, server.local_addr()?.port(), &ip, b"question").unwrap();
    let packet = [&ip.to_bytes()[..], &udp.to_bytes(), b"question"].concat();
    let request = IpPacketRequest::new_data_request(MultiIpPacketCodec::bundle_one_packet(packet.into()));
    client.send_plain_message(router, request.to_bytes()?).await?;

    let mut question = [0; 64];
    let (length, sender) = timeout(PATIENCE, server.recv_from(&mut question)).await.context("no datagram")??;
    ensure!(&question[..length] == b"question");
    server.send_to(b"answer", sender).await?;

    let message = timeout(PATIENCE, client.next()).await.context("no answer")?.context("the client has ended")?;
    let outcome = IprListener::new().handle_reconstructed_message(message).await?;
    let Some(MixnetMessageOutcome::IpPackets(packets)) = outcome else { bail!("the answer has no packets") };
    let Some(TransportSlice::Udp(answer)) = SlicedPacket::from_ip(&packets[0]).unwrap().transport else {
        bail!("no UDP")
    };
    ensure!(answer.destination_port() == 40_000 && answer.payload() == b"answer");
    client.disconnect().await;
    Ok(())
}
