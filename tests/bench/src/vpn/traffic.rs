//! What surrounds an exit: an entry, clients, and a server.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use nym_exits::tunnels::{Kind, Peer, Settings, Tunnels};
use nym_wireguard::{GATEWAY_IPV4, GATEWAY_IPV6, Hop, Path, StaticSecret, TcpStream};
use tokio::io::{self, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;
use tokio::time::timeout;

const PATIENCE: Duration = Duration::from_secs(300);

/// The port of an entry, in this process.
pub struct Entry {
    tunnels: Tunnels,
    secret: StaticSecret,
}

/// Takes so many bytes as a caller announces, and sends so many as it asks for.
pub struct Server(SocketAddr);

impl Entry {
    /// One that relays to these.
    pub fn start(exits: impl IntoIterator<Item = SocketAddr>) -> Result<Self> {
        let secret = StaticSecret::from(rand::random::<[u8; 32]>());
        let (tunnels, _) = Tunnels::start(Settings::new((Ipv4Addr::LOCALHOST, 0).into(), secret.clone(), None))?;
        tunnels.set_listed(exits);
        Ok(Self { tunnels, secret })
    }

    /// The path of its client with this number.
    pub fn path(&self, number: u16, exit: Hop) -> Result<Path> {
        let hop = hop(&self.secret, self.tunnels.address(), number);
        let peer = Peer { key: (&hop.secret).into(), psk: None, kind: Kind::Entry, ipv4: hop.ipv4, ipv6: hop.ipv6 };
        self.tunnels.add(peer, u64::MAX)?;
        Ok(Path::start(hop, exit, nym_wireguard::Settings::default())?)
    }
}

/// A new key for a gateway's client with this number.
pub fn hop(gateway: &StaticSecret, endpoint: SocketAddr, number: u16) -> Hop {
    Hop {
        secret: rand::random::<[u8; 32]>().into(),
        gateway: gateway.into(),
        psk: None,
        endpoint,
        ipv4: Ipv4Addr::from_bits(GATEWAY_IPV4.to_bits() + 1 + u32::from(number)),
        ipv6: Ipv6Addr::from_bits(GATEWAY_IPV6.to_bits() + 1 + u128::from(number)),
    }
}

impl Server {
    /// It serves as long as the bench runs.
    pub async fn start(ip: Ipv4Addr) -> Result<Self> {
        let listener = TcpListener::bind((ip, 0)).await?;
        let server = Self(listener.local_addr()?);
        tokio::spawn(async move {
            while let Ok((mut caller, _)) = listener.accept().await {
                tokio::spawn(async move {
                    let (up, down) = (caller.read_u64().await?, caller.read_u64().await?);
                    pour(&mut caller, io::sink(), up).await?;
                    pour(io::repeat(0), &mut caller, down).await?;
                    anyhow::Ok(caller.read_u8().await?)
                });
            }
        });
        Ok(server)
    }

    /// Sends and gets so many bytes. The connection stays open.
    pub async fn exchange(&self, path: &Path, up: u64, down: u64) -> Result<TcpStream> {
        let exchange = async {
            let mut stream = path.tcp_connect(self.0).await?;
            stream.write_all([up, down].map(u64::to_be_bytes).as_flattened()).await?;
            pour(io::repeat(0), &mut stream, up).await?;
            pour(&mut stream, io::sink(), down).await?;
            Ok(stream)
        };
        timeout(PATIENCE, exchange).await.context("the exit does not carry")?
    }

    /// A download, divided by the seconds that it adds to an exit's processor time.
    #[allow(clippy::cast_precision_loss, reason = "far below 2^52")]
    pub async fn megabytes_per_core(&self, path: &Path, bytes: u64, used: impl Fn() -> Result<f64>) -> Result<f64> {
        let before = used()?;
        self.exchange(path, 0, bytes).await?;
        Ok(bytes as f64 / 1e6 / (used()? - before))
    }
}

async fn pour(from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin, bytes: u64) -> Result<()> {
    let poured = io::copy_buf(&mut BufReader::with_capacity(1 << 16, from.take(bytes)), &mut to).await?;
    ensure!(poured == bytes, "a connection has ended after {poured} of {bytes} bytes");
    Ok(())
}
