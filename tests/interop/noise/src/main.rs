//! `interop-noise PORT NODE SECRET`: takes connections as upstream's node does, and passes their frames on to `NODE`.
//!
//! Each line of standard input names the address of a listed node. It prints a line when it listens, and after each of those.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, bail};
use nym_crypto::asymmetric::x25519::{KeyPair, PrivateKey};
use nym_noise::config::{NoiseConfig, NoiseNetworkView, NoiseNode};
use nym_noise_keys::{NoiseVersion, VersionedNoiseKeyV1};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::net::{TcpListener, TcpSocket, TcpStream};

/// Upstream's.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_millis(1500);

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [port, node, secret] = arguments.as_slice() else { bail!("usage: interop-noise PORT NODE SECRET") };
    let keys = Arc::new(KeyPair::from(PrivateKey::from_bytes(&hex::decode(secret)?)?));
    // The responder never compares a caller's key with the listed one.
    let listed = VersionedNoiseKeyV1 { supported_version: NoiseVersion::V1, x25519_pubkey: *keys.public_key() };
    let (view, node) = (NoiseNetworkView::new_empty(), node.parse()?);
    let config = NoiseConfig::new(keys, view.clone(), HANDSHAKE_TIMEOUT);
    let listener = TcpListener::bind(("127.0.0.1", port.parse()?)).await?;
    let mut lines = BufReader::new(tokio::io::stdin()).lines();
    println!("listening");
    loop {
        tokio::select! {
            accepted = listener.accept() => drop(tokio::spawn(relay(accepted?.0, node, config.clone()))),
            line = lines.next_line() => {
                let Some(line) = line? else { return Ok(()) };
                view.swap_view(view.get_update_permit().await, [(line.parse()?, NoiseNode::new_nym_node(listed))].into());
                println!("listed");
            }
        }
    }
}

async fn relay(caller: TcpStream, node: SocketAddr, config: NoiseConfig) -> Result<()> {
    let mut caller = nym_noise::upgrade_noise_responder(caller, &config).await?;
    // Our node takes plain frames only from an address that is not a node's.
    let socket = TcpSocket::new_v4()?;
    socket.bind("127.0.0.5:0".parse()?)?;
    tokio::io::copy(&mut caller, &mut socket.connect(node).await?).await?;
    Ok(())
}
