//! `wireguard-go` as the exit of our client and entry. Its server is the kernel's TCP at the address of its TUN device.

use std::net::{Ipv4Addr, UdpSocket};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use nym_wireguard::{GATEWAY_IPV4, Hop, INNER_MTU, PublicKey, StaticSecret};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixStream;
use tokio::process::{Child, Command};
use tokio::time::{sleep, timeout};

use super::traffic::{Server, hop};

const DEVICE: &str = "nym-bench";

/// It is killed when this is dropped.
pub struct WireguardGo {
    /// Its one client.
    pub hop: Hop,
    pub server: Server,
    child: Child,
}

impl WireguardGo {
    /// Needs a network namespace of its own, which `scripts/bench` makes.
    pub async fn start(program: &Path) -> Result<Self> {
        let mut command = Command::new(program);
        command.args(["--foreground", DEVICE]).stdout(Stdio::null()).stderr(Stdio::null()).kill_on_drop(true);
        let child = command.spawn().with_context(|| format!("cannot start {}", program.display()))?;

        let secret = StaticSecret::from(rand::random::<[u8; 32]>());
        let hop = hop(&secret, UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?.local_addr()?, 0);
        timeout(Duration::from_secs(30), configure(&secret, &hop)).await.context("wireguard-go does not answer")??;
        for line in
            [format!("address add {GATEWAY_IPV4}/16 dev {DEVICE}"), format!("link set {DEVICE} mtu {INNER_MTU} up")]
        {
            ensure!(Command::new("ip").args(line.split(' ')).status().await?.success(), "ip {line} has failed");
        }
        Ok(Self { hop, server: Server::start(GATEWAY_IPV4).await?, child })
    }

    /// User and system time so far.
    pub fn processor_seconds(&self) -> Result<f64> {
        Ok(test_support::process::processor_seconds(self.child.id().context("wireguard-go has ended")?)?)
    }
}

/// In the words of WireGuard's cross-platform interface.
async fn configure(secret: &StaticSecret, client: &Hop) -> Result<()> {
    let mut control = loop {
        match UnixStream::connect(format!("/var/run/wireguard/{DEVICE}.sock")).await {
            Ok(control) => break control,
            Err(_) => sleep(Duration::from_millis(50)).await,
        }
    };
    let [own, peer] = [secret.to_bytes(), PublicKey::from(&client.secret).to_bytes()].map(hex::encode);
    let (port, ip) = (client.endpoint.port(), client.ipv4);
    let settings = format!("set=1\nprivate_key={own}\nlisten_port={port}\npublic_key={peer}\nallowed_ip={ip}/32\n\n");
    control.write_all(settings.as_bytes()).await?;
    let mut answer = [0; 8];
    control.read_exact(&mut answer).await?;
    ensure!(&answer == b"errno=0\n", "wireguard-go refuses its settings");
    Ok(())
}
