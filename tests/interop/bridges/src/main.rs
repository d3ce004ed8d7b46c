//! `server WIREGUARD-ADDRESS` prints its parameters. `client PARAMETERS` prints the UDP address that leads to the bridge.

use std::error::Error;
use std::net::SocketAddr;
use std::sync::Arc;

use nym_bridges::connection::{BridgeConn, SOCKET_OPEN_NOP};
use nym_bridges::forward::{UdpForwarder, responder};
use nym_bridges::session::Session;
use nym_bridges::transport::quic::{ServerConfig, create_endpoint};
use serde_json::{Value, json};
use tokio::net::UdpSocket;
use tokio_util::sync::CancellationToken;

type Result = std::result::Result<(), Box<dyn Error>>;

/// 32 bytes in base64.
const TEST_KEY: &str = "BwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwcHBwc=";

#[tokio::main]
async fn main() -> Result {
    rustls::crypto::ring::default_provider().install_default().map_err(|_| "there is a provider already")?;
    match Vec::from_iter(std::env::args()).as_slice() {
        [_, role, wireguard] if role == "server" => server(wireguard.parse()?).await,
        [_, role, parameters] if role == "client" => client(serde_json::from_str(parameters)?).await,
        _ => Err("usage: published-bridge server ADDRESS | client PARAMETERS".into()),
    }
}

async fn server(wireguard: SocketAddr) -> Result {
    let listen = SocketAddr::new(wireguard.ip(), 0);
    let config = ServerConfig { listen, identity_key: Some(TEST_KEY.to_owned()), ..ServerConfig::default() };
    let endpoint = create_endpoint(&config)?;
    let args =
        json!({"addresses": [endpoint.local_addr()?], "host": "cdn.example", "id_pubkey": config.get_id_pubkey()?});
    println!("{}", json!({"version": "0", "transports": [{"transport_type": "quic_plain", "args": args}]}));
    while let Some(incoming) = endpoint.accept().await {
        let connection = incoming.await?;
        let (sending, receiving) = connection.accept_bi().await?;
        let socket = UdpSocket::bind(listen).await?;
        socket.connect(wireguard).await?;
        let session = Session::new(&wireguard, &connection.remote_address());
        responder::process_udp(receiving, sending, Arc::new(socket), session, 1500, CancellationToken::new()).await;
    }
    Ok(())
}

async fn client(parameters: Value) -> Result {
    let (config, token) = (serde_json::from_value(parameters["transports"][0].clone())?, CancellationToken::new());
    let connection = BridgeConn::try_connect(config, token.clone(), SOCKET_OPEN_NOP, None).await?;
    let (address, forwarding) = UdpForwarder::launch_initiator(connection, None, None, token, None).await?;
    println!("{address}");
    Ok(forwarding.await?)
}
