//! Connections and their halves.

use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll, Waker, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpSocket, ToSocketAddrs, lookup_host, tcp};

use crate::runtime::{SimulatedStream, simulator};

/// A connection.
#[derive(Debug)]
pub struct TcpStream(Kind<tokio::net::TcpStream, Box<dyn SimulatedStream>>);

/// The reading side of a [`TcpStream`].
#[derive(Debug)]
pub struct ReadHalf<'a>(Kind<tcp::ReadHalf<'a>, &'a dyn SimulatedStream>);

/// The writing side of a [`TcpStream`].
#[derive(Debug)]
pub struct WriteHalf<'a>(Kind<tcp::WriteHalf<'a>, &'a dyn SimulatedStream>);

#[derive(Debug)]
enum Kind<System, Simulated> {
    System(System),
    Simulated(Simulated),
}

#[allow(clippy::missing_errors_doc, reason = "all errors are the system's")]
impl TcpStream {
    /// Connects to the first of the addresses that answers.
    pub async fn connect(address: impl ToSocketAddrs) -> io::Result<Self> {
        Self::connect_with(address, |_| Ok(())).await
    }

    /// The same, with a function that prepares each of the system's sockets before it connects.
    pub async fn connect_with(
        address: impl ToSocketAddrs,
        prepare: impl Fn(&TcpSocket) -> io::Result<()>,
    ) -> io::Result<Self> {
        let mut result = Err(ErrorKind::HostUnreachable.into());
        for address in lookup_host(address).await? {
            result = Self::connect_to(address, &prepare).await;
            if result.is_ok() {
                break;
            }
        }
        result
    }

    async fn connect_to(address: SocketAddr, prepare: impl Fn(&TcpSocket) -> io::Result<()>) -> io::Result<Self> {
        if let Some(simulator) = simulator() {
            return simulator.connect(address).await.map(Self::from);
        }
        let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
        prepare(&socket)?;
        socket.connect(address).await.map(Self::from)
    }

    /// The system's socket, for options that a simulation does not have.
    pub fn as_system(&self) -> Option<&tokio::net::TcpStream> {
        match &self.0 {
            Kind::System(stream) => Some(stream),
            Kind::Simulated(_) => None,
        }
    }

    /// The system's socket. In a simulation the error is `Unsupported`.
    pub fn into_system(self) -> io::Result<tokio::net::TcpStream> {
        match self.0 {
            Kind::System(stream) => Ok(stream),
            Kind::Simulated(_) => Err(ErrorKind::Unsupported.into()),
        }
    }

    /// Sets `TCP_NODELAY`.
    pub fn set_nodelay(&self, nodelay: bool) -> io::Result<()> {
        self.as_system().map_or(Ok(()), |stream| stream.set_nodelay(nodelay))
    }

    /// Sets whether dropping it, or the end of the process, resets the connection instead of closing it.
    pub fn set_reset_on_drop(&self, resets: bool) -> io::Result<()> {
        match &self.0 {
            Kind::System(stream) if resets => stream.set_zero_linger(),
            #[allow(deprecated, reason = "only a time to linger would block")]
            Kind::System(stream) => stream.set_linger(None),
            Kind::Simulated(stream) => {
                stream.set_reset_on_drop(resets);
                Ok(())
            }
        }
    }

    /// Waits for bytes, and copies them without taking them.
    pub async fn peek(&self, buffer: &mut [u8]) -> io::Result<usize> {
        match &self.0 {
            Kind::System(stream) => stream.peek(buffer).await,
            Kind::Simulated(stream) => peek(&**stream, buffer).await,
        }
    }

    /// Both directions, for use at the same time.
    pub fn split(&mut self) -> (ReadHalf<'_>, WriteHalf<'_>) {
        match &mut self.0 {
            Kind::System(stream) => {
                let (reader, writer) = stream.split();
                (ReadHalf(Kind::System(reader)), WriteHalf(Kind::System(writer)))
            }
            Kind::Simulated(stream) => (ReadHalf(Kind::Simulated(&**stream)), WriteHalf(Kind::Simulated(&**stream))),
        }
    }
}

#[allow(clippy::missing_errors_doc, reason = "all errors are the system's")]
impl ReadHalf<'_> {
    /// Waits until [`Self::try_read_buf`] may succeed.
    pub async fn readable(&self) -> io::Result<()> {
        match &self.0 {
            Kind::System(reader) => reader.readable().await,
            Kind::Simulated(stream) => peek(*stream, &mut [0]).await.map(drop),
        }
    }

    /// Appends what has arrived, up to the buffer's capacity. The error is `WouldBlock` if nothing has.
    pub fn try_read_buf(&self, buffer: &mut Vec<u8>) -> io::Result<usize> {
        let stream = match &self.0 {
            Kind::System(reader) => return reader.try_read_buf(buffer),
            Kind::Simulated(stream) => *stream,
        };
        let mut bytes = vec![0; buffer.capacity() - buffer.len()];
        let mut read = ReadBuf::new(&mut bytes);
        match poll_read(stream, &mut Context::from_waker(Waker::noop()), &mut read)? {
            Poll::Ready(()) => buffer.extend_from_slice(read.filled()),
            Poll::Pending => return Err(ErrorKind::WouldBlock.into()),
        }
        Ok(read.filled().len())
    }
}

impl From<tokio::net::TcpStream> for TcpStream {
    fn from(stream: tokio::net::TcpStream) -> Self {
        Self(Kind::System(stream))
    }
}

impl From<Box<dyn SimulatedStream>> for TcpStream {
    fn from(stream: Box<dyn SimulatedStream>) -> Self {
        Self(Kind::Simulated(stream))
    }
}

impl AsyncRead for ReadHalf<'_> {
    fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match &mut self.get_mut().0 {
            Kind::System(reader) => Pin::new(reader).poll_read(context, buffer),
            Kind::Simulated(stream) => poll_read(*stream, context, buffer),
        }
    }
}

impl AsyncWrite for WriteHalf<'_> {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match &mut self.get_mut().0 {
            Kind::System(writer) => Pin::new(writer).poll_write(context, bytes),
            Kind::Simulated(stream) => stream.poll_write(context, bytes),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.get_mut().0 {
            Kind::System(writer) => Pin::new(writer).poll_shutdown(context),
            Kind::Simulated(stream) => {
                stream.shutdown();
                Poll::Ready(Ok(()))
            }
        }
    }
}

impl AsyncRead for TcpStream {
    fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().split().0).poll_read(context, buffer)
    }
}

impl AsyncWrite for TcpStream {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.get_mut().split().1).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match &mut self.get_mut().0 {
            Kind::System(stream) => Pin::new(stream).poll_write_vectored(context, slices),
            Kind::Simulated(stream) => stream
                .poll_write(context, slices.iter().find(|slice| !slice.is_empty()).map_or(&[][..], |slice| &slice[..])),
        }
    }

    fn is_write_vectored(&self) -> bool {
        self.as_system().is_some()
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().split().1).poll_shutdown(context)
    }
}

async fn peek(stream: &dyn SimulatedStream, buffer: &mut [u8]) -> io::Result<usize> {
    let mut buffer = ReadBuf::new(buffer);
    poll_fn(|context| stream.poll_peek(context, &mut buffer)).await?;
    Ok(buffer.filled().len())
}

fn poll_read(
    stream: &dyn SimulatedStream,
    context: &mut Context<'_>,
    buffer: &mut ReadBuf<'_>,
) -> Poll<io::Result<()>> {
    let before = buffer.filled().len();
    ready!(stream.poll_peek(context, buffer))?;
    stream.consume(buffer.filled().len() - before);
    Poll::Ready(Ok(()))
}
