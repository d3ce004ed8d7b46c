//! How messages travel: on a stream, or in frames that an entry passes on (5.4).

use std::io;
use std::net::{IpAddr, SocketAddr};

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use super::session::length_bytes;
use crate::encoding::MAX_MESSAGE;
use crate::{Error, Result};

/// The largest message in a packet in a packet.
const MAX_PACKET: usize = MAX_MESSAGE + 256;

/// A way to a gateway: any stream, or [`super::Through`] an entry.
pub trait Carrier: Send {
    /// Sends the bytes and returns the answer: `size` bytes, or else as many as it announces. Has no deadline of its own.
    fn exchange(&mut self, bytes: &[u8], size: Option<usize>) -> impl Future<Output = Result<Vec<u8>>> + Send;
}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> Carrier for S {
    async fn exchange(&mut self, bytes: &[u8], size: Option<usize>) -> Result<Vec<u8>> {
        write(self, bytes).await?;
        read(self, size).await
    }
}

pub(super) async fn write(stream: &mut (impl AsyncWrite + Unpin), bytes: &[u8]) -> Result<()> {
    stream.write_all(bytes).await?;
    Ok(stream.flush().await?)
}

/// Memory grows with what arrives, not with what is announced.
pub(super) async fn read(stream: &mut (impl AsyncRead + Unpin), size: Option<usize>) -> Result<Vec<u8>> {
    let size = match size {
        Some(size) => size,
        None => stream.read_u32_le().await? as usize,
    };
    if size > MAX_PACKET {
        return Err(Error::malformed(format_args!("it has {size} bytes, more than {MAX_PACKET}")));
    }
    let mut bytes = Vec::new();
    if stream.take(size as u64).read_to_end(&mut bytes).await? < size {
        return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into());
    }
    Ok(bytes)
}

/// A message that a client wants its entry to pass on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Forward {
    /// The client's choice: the entry has to check that it is a gateway's control port.
    pub to: SocketAddr,
    pub(super) answer_size: Option<usize>,
    pub(super) bytes: Vec<u8>,
}

impl Forward {
    pub(super) fn to_bytes(&self) -> Result<Vec<u8>> {
        let mut frame = match self.to.ip() {
            IpAddr::V4(ip) => [&[0][..], &ip.octets()].concat(),
            IpAddr::V6(ip) => [&[1][..], &ip.octets()].concat(),
        };
        frame.extend(self.to.port().to_le_bytes());
        frame.extend(length_bytes(self.answer_size.unwrap_or(0))?);
        frame.extend(length_bytes(self.bytes.len())?);
        frame.extend(&self.bytes);
        Ok(frame)
    }

    pub(super) fn from_bytes(mut frame: &[u8]) -> Result<Self> {
        let ip = match next(&mut frame)? {
            [0] => IpAddr::from(next::<4>(&mut frame)?),
            [1] => IpAddr::from(next::<16>(&mut frame)?),
            _ => return Err(Error::malformed("its address is neither IPv4 nor IPv6")),
        };
        let to = SocketAddr::new(ip, u16::from_le_bytes(next(&mut frame)?));
        let answer_size = Some(u32::from_le_bytes(next(&mut frame)?) as usize).filter(|&size| size > 0);
        if next::<4>(&mut frame)? != length_bytes(frame.len())? {
            return Err(Error::malformed("its length field is wrong"));
        }
        Ok(Self { to, answer_size, bytes: frame.to_vec() })
    }
}

fn next<const N: usize>(bytes: &mut &[u8]) -> Result<[u8; N]> {
    let (part, rest) = bytes.split_first_chunk().ok_or_else(|| Error::malformed("it is truncated"))?;
    *bytes = rest;
    Ok(*part)
}
