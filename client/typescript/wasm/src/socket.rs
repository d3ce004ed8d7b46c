//! A connection through the tunnel, with or without TLS, that never waits: it says `WouldBlock`.

use std::io::{self, ErrorKind, Read, Write};
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

use nym_netstack::TcpStream;
use rustls::client::Resumption;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, ClientConnection, RootCertStore};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::Result;

pub struct Socket {
    tcp: Tcp,
    tls: Option<ClientConnection>,
}

struct Tcp(TcpStream);

/// Trusts Mozilla's roots and these.
pub fn tls_config(root_certificates: &[String]) -> Result<ClientConfig> {
    let mut roots = RootCertStore { roots: webpki_roots::TLS_SERVER_ROOTS.to_vec() };
    for text in root_certificates {
        let certificates: std::result::Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
        if !matches!(roots.add_parsable_certificates(certificates.unwrap_or_default()), (1.., 0)) {
            return Err("rootCertificates takes certificates in PEM, and nothing else".into());
        }
    }
    let mut config = ClientConfig::builder().with_root_certificates(roots).with_no_client_auth();
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    // A resumed session would tell a server that two connections are one client's.
    config.resumption = Resumption::disabled();
    Ok(config)
}

impl Socket {
    pub fn new(tcp: TcpStream, tls: Option<ClientConnection>) -> Self {
        Self { tcp: Tcp(tcp), tls }
    }

    /// Whether the server has proved who it is, if it has to.
    pub fn is_ready(&self) -> bool {
        self.tls.as_ref().is_none_or(|tls| !tls.is_handshaking())
    }

    /// Moves records between TLS and TCP. It reads, and so fails, only when all that came before has been taken.
    pub fn turn(&mut self) -> Result<()> {
        let Some(tls) = &mut self.tls else { return Ok(()) };
        while tls.wants_read()
            && let Some(read) = unless_blocked(tls.read_tls(&mut self.tcp))?
        {
            tls.process_new_packets().map_err(|error| format!("TLS: {error}"))?;
            match read {
                0 if tls.is_handshaking() => {
                    return Err("the server closed the connection during the TLS handshake".into());
                }
                0 => break,
                _ => {}
            }
        }
        self.flush();
        Ok(())
    }

    /// Nothing while nothing is there, no bytes at the end. An end that TLS has not announced is an error: the exit may have made it.
    pub fn read(&mut self) -> io::Result<Option<Vec<u8>>> {
        let mut buffer = [0; 16 << 10];
        let read = match &mut self.tls {
            Some(tls) => tls.reader().read(&mut buffer),
            None => self.tcp.read(&mut buffer),
        };
        Ok(unless_blocked(read)?.map(|read| buffer[..read].to_vec()))
    }

    /// How many bytes it takes now.
    pub fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = match &mut self.tls {
            Some(tls) => tls.writer().write(bytes),
            None => self.tcp.write(bytes),
        };
        Ok(unless_blocked(written)?.unwrap_or(0))
    }

    /// A broken connection shows in reading.
    fn flush(&mut self) {
        if let Some(tls) = &mut self.tls {
            while tls.wants_write() && matches!(tls.write_tls(&mut self.tcp), Ok(1..)) {}
        }
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        if let Some(tls) = &mut self.tls {
            tls.send_close_notify();
        }
        self.flush();
    }
}

impl Read for Tcp {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut buffer = ReadBuf::new(buffer);
        at_once(|context| Pin::new(&mut self.0).poll_read(context, &mut buffer))?;
        Ok(buffer.filled().len())
    }
}

impl Write for Tcp {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        at_once(|context| Pin::new(&mut self.0).poll_write(context, bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Nobody needs waking: every turn looks at everything.
pub fn at_once<T>(poll: impl FnOnce(&mut Context<'_>) -> Poll<io::Result<T>>) -> io::Result<T> {
    match poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(result) => result,
        Poll::Pending => Err(ErrorKind::WouldBlock.into()),
    }
}

pub fn unless_blocked<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(None),
        result => result.map(Some),
    }
}
