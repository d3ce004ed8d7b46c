//! A SOCKS5 proxy on loopback (RFC 1928) for one connection, with a password (RFC 1929) so that no other program can take it.

use std::io::{self, ErrorKind};
use std::net::Ipv4Addr;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use nym_io::net::{TcpListener, TcpStream};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

const MAX_HANDSHAKES: usize = 16;
const VERSION: u8 = 5;
const BY_PASSWORD: u8 = 2;
const SUCCEEDED: u8 = 0;

pub(super) struct Port {
    pub(super) url: String,
    listener: TcpListener,
    password: String,
}

impl Port {
    pub(super) fn bind() -> io::Result<Self> {
        let address = (Ipv4Addr::LOCALHOST, 0).into();
        let listener = TcpListener::bind_with(address, |socket| socket.bind(address).and_then(|()| socket.listen(16)))?;
        let password = format!("{:032x}", rand::random::<u128>());
        Ok(Self { url: format!("socks5h://nym:{password}@{}", listener.local_addr()?), listener, password })
    }

    /// The first connection that has the password, after its handshake. The caller sets the deadline.
    pub(super) async fn accept(&self) -> io::Result<TcpStream> {
        let mut handshakes = FuturesUnordered::new();
        loop {
            tokio::select! {
                accepted = self.listener.accept(), if handshakes.len() < MAX_HANDSHAKES => {
                    handshakes.push(self.handshake(accepted?.0));
                }
                Some(handshake) = handshakes.next() => {
                    if let Ok(stream) = handshake {
                        return Ok(stream);
                    }
                }
            }
        }
    }

    /// The server's address is skipped, because the tunnel to it is open already.
    async fn handshake(&self, mut stream: TcpStream) -> io::Result<TcpStream> {
        stream.set_nodelay(true)?;
        let (_version, _methods) = (stream.read_u8().await?, read_field(&mut stream).await?);
        stream.write_all(&[VERSION, BY_PASSWORD]).await?;
        let (_version, _user) = (stream.read_u8().await?, read_field(&mut stream).await?);
        if read_field(&mut stream).await? != self.password.as_bytes() {
            return Err(ErrorKind::PermissionDenied.into());
        }
        stream.write_all(&[1, SUCCEEDED]).await?;
        let host_length = match stream.read_u32().await?.to_be_bytes() {
            [VERSION, 1, 0, 1] => 4,
            [VERSION, 1, 0, 3] => stream.read_u8().await?,
            [VERSION, 1, 0, 4] => 16,
            _ => return Err(ErrorKind::Unsupported.into()),
        };
        stream.read_exact(&mut vec![0; usize::from(host_length) + size_of::<u16>()]).await?;
        stream.write_all(&[VERSION, SUCCEEDED, 0, 1, 0, 0, 0, 0, 0, 0]).await?;
        Ok(stream)
    }
}

async fn read_field(stream: &mut TcpStream) -> io::Result<Vec<u8>> {
    let mut field = vec![0; stream.read_u8().await?.into()];
    stream.read_exact(&mut field).await?;
    Ok(field)
}
