//! What an application says to a proxy before its own bytes: SOCKS 4, 4a and 5 (RFC 1928).

use std::io::{Error, Result};
use std::net::{IpAddr, SocketAddr};

use nym_service_providers_common::socks5::Failure;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;

const CONNECT: u8 = 1;
const UDP_ASSOCIATE: u8 = 3;
const NO_AUTHENTICATION: u8 = 0;
const NO_METHOD: u8 = 0xff;
const SUCCEEDED: u8 = 0;
const UNSUPPORTED_COMMAND: u8 = 7;
const UNSUPPORTED_ADDRESS: u8 = 8;
const LONGEST_NAME: usize = 255;

/// The version that an application speaks.
#[derive(Clone, Copy, Debug)]
pub enum Socks {
    /// 4 or 4a.
    Four,
    /// 5.
    Five,
}

/// What an application wants.
#[derive(Debug)]
pub enum Request {
    /// A connection to `host:port`.
    Connect(Socks, String),
    /// A port that passes its datagrams on.
    Associate,
}

/// Reads what the application wants, and no byte more. Names are not resolved here.
///
/// # Errors
/// It speaks something else, or wants something else and has been told so.
pub async fn request(socket: &mut TcpStream) -> Result<Request> {
    read_request(socket).await
}

async fn read_request(socket: &mut (impl AsyncRead + AsyncWrite + Unpin)) -> Result<Request> {
    let (socks, (command, target)) = match socket.read_u8().await? {
        4 => (Socks::Four, request_4(socket).await?),
        5 => (Socks::Five, request_5(socket).await?),
        _ => return Err(Error::other("it does not speak SOCKS: give it the proxy as socks5h://")),
    };
    match (socks, command) {
        (_, CONNECT) => Ok(Request::Connect(socks, target)),
        (Socks::Five, UDP_ASSOCIATE) => Ok(Request::Associate),
        _ => socks.unsupported(socket).await,
    }
}

/// As [`request`], for exits that carry no datagrams.
pub(super) async fn target(socket: &mut (impl AsyncRead + AsyncWrite + Unpin)) -> Result<(Socks, String)> {
    match read_request(socket).await? {
        Request::Connect(socks, target) => Ok((socks, target)),
        Request::Associate => Socks::Five.unsupported(socket).await,
    }
}

/// Tells the application where to send its datagrams.
///
/// # Errors
/// It has left.
pub async fn associated(socket: &mut TcpStream, relay: SocketAddr) -> Result<()> {
    socket.write_all(&[vec![5, SUCCEEDED, 0], address_bytes(relay)].concat()).await
}

/// An address as answers and datagrams of SOCKS5 have it.
pub fn address_bytes(address: SocketAddr) -> Vec<u8> {
    let port = address.port().to_be_bytes();
    match address.ip() {
        IpAddr::V4(ip) => [&[1][..], &ip.octets(), &port].concat(),
        IpAddr::V6(ip) => [&[4][..], &ip.octets(), &port].concat(),
    }
}

/// Reads an address of SOCKS5 as `host:port`; `None` if its kind is not known.
///
/// # Errors
/// It is cut short, or its name is no text.
pub async fn read_address(source: &mut (impl AsyncRead + Unpin)) -> Result<Option<String>> {
    Ok(Some(match source.read_u8().await? {
        1 => SocketAddr::from((array::<4>(source).await?, source.read_u16().await?)).to_string(),
        3 => named(counted(source).await?, source.read_u16().await?)?,
        4 => SocketAddr::from((array::<16>(source).await?, source.read_u16().await?)).to_string(),
        _ => return Ok(None),
    }))
}

impl Socks {
    /// Tells the application that it is connected, or why not.
    ///
    /// # Errors
    /// It has left.
    pub async fn answer(self, socket: &mut TcpStream, failure: Option<Failure>) -> Result<()> {
        self.write_answer(socket, failure).await
    }

    pub(super) async fn write_answer(
        self,
        socket: &mut (impl AsyncRead + AsyncWrite + Unpin),
        failure: Option<Failure>,
    ) -> Result<()> {
        let code = failure.map_or(SUCCEEDED, |failure| match failure {
            Failure::Reset | Failure::Overloaded | Failure::Lost => 1,
            Failure::Forbidden => 2,
            Failure::Silent => 3,
            Failure::Unreachable => 4,
            Failure::Refused => 5,
            Failure::TimedOut => 6,
        });
        self.reply(socket, code).await
    }

    async fn unsupported<T>(self, socket: &mut (impl AsyncRead + AsyncWrite + Unpin)) -> Result<T> {
        self.reply(socket, UNSUPPORTED_COMMAND).await?;
        Err(Error::other("its SOCKS command is not supported"))
    }

    async fn reply(self, socket: &mut (impl AsyncRead + AsyncWrite + Unpin), code: u8) -> Result<()> {
        match self {
            Self::Four => socket.write_all(&[0, if code == SUCCEEDED { 0x5a } else { 0x5b }, 0, 0, 127, 0, 0, 1]).await,
            Self::Five => socket.write_all(&[5, code, 0, 1, 127, 0, 0, 1, 0, 0]).await,
        }
    }
}

async fn request_4(socket: &mut (impl AsyncRead + AsyncWrite + Unpin)) -> Result<(u8, String)> {
    let (command, port, address) = (socket.read_u8().await?, socket.read_u16().await?, array(socket).await?);
    let _user = terminated(socket).await?;
    let target = match address {
        [0, 0, 0, 1..=255] => named(terminated(socket).await?, port)?,
        address => SocketAddr::from((address, port)).to_string(),
    };
    Ok((command, target))
}

async fn request_5(socket: &mut (impl AsyncRead + AsyncWrite + Unpin)) -> Result<(u8, String)> {
    if !counted(socket).await?.contains(&NO_AUTHENTICATION) {
        socket.write_all(&[5, NO_METHOD]).await?;
        return Err(Error::other("it requires authentication: configure it without a username and password"));
    }
    socket.write_all(&[5, NO_AUTHENTICATION]).await?;
    let [_version, command, _reserved] = array(socket).await?;
    let Some(target) = read_address(socket).await? else {
        Socks::Five.reply(socket, UNSUPPORTED_ADDRESS).await?;
        return Err(Error::other("its address type is unknown"));
    };
    Ok((command, target))
}

fn named(host: Vec<u8>, port: u16) -> Result<String> {
    let host = String::from_utf8(host).map_err(Error::other)?;
    // Browsers give addresses as names, those of IPv6 without brackets.
    Ok(host.parse().map_or_else(|_| format!("{host}:{port}"), |address| SocketAddr::new(address, port).to_string()))
}

async fn array<const N: usize>(socket: &mut (impl AsyncRead + Unpin)) -> Result<[u8; N]> {
    let mut bytes = [0; N];
    socket.read_exact(&mut bytes).await?;
    Ok(bytes)
}

async fn counted(socket: &mut (impl AsyncRead + Unpin)) -> Result<Vec<u8>> {
    let mut bytes = vec![0; socket.read_u8().await?.into()];
    socket.read_exact(&mut bytes).await?;
    Ok(bytes)
}

async fn terminated(socket: &mut (impl AsyncRead + AsyncWrite + Unpin)) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    while bytes.len() <= LONGEST_NAME {
        match socket.read_u8().await? {
            0 => return Ok(bytes),
            byte => bytes.push(byte),
        }
    }
    Err(Error::other("its request has an unterminated name"))
}
