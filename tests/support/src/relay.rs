//! A TCP relay in front of a server, which counts bytes and can disturb them.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use nym_io::net::{ReadHalf, TcpListener, TcpStream, WriteHalf};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// What happens to the bytes that clients send. Responses always pass.
#[derive(Clone, Copy, Debug)]
pub enum Interference {
    /// They pass.
    None,
    /// Each chunk waits this long.
    Delay(Duration),
    /// They are read and never delivered.
    Discard,
}

/// A relay. It runs until its runtime ends.
#[derive(Clone, Debug)]
pub struct Relay {
    /// Where clients reach it.
    pub address: SocketAddr,
    bytes: Arc<AtomicU32>,
}

impl Relay {
    /// Relays the connections of `listener` to `server`.
    ///
    /// # Errors
    /// The listener has no address.
    pub fn start(listener: impl Into<TcpListener>, server: SocketAddr, interference: Interference) -> io::Result<Self> {
        let listener = listener.into();
        let relay = Self { address: listener.local_addr()?, bytes: Arc::default() };
        let running = relay.clone();
        tokio::spawn(nym_io::accept::serve(listener, usize::MAX, std::future::pending(), move |client, _, _| {
            let relay = running.clone();
            Some(async move { drop(relay.connect(client, server, interference).await) })
        }));
        Ok(relay)
    }

    /// The bytes of both directions. They are counted just before they are delivered or discarded.
    pub fn bytes(&self) -> &AtomicU32 {
        &self.bytes
    }

    async fn connect(&self, mut client: TcpStream, server: SocketAddr, interference: Interference) -> io::Result<()> {
        let mut server = TcpStream::connect(server).await?;
        let ((requests, to_client), (responses, to_server)) = (client.split(), server.split());
        tokio::try_join!(
            self.copy(requests, to_server, interference),
            self.copy(responses, to_client, Interference::None)
        )?;
        Ok(())
    }

    async fn copy(&self, mut from: ReadHalf<'_>, mut to: WriteHalf<'_>, interference: Interference) -> io::Result<()> {
        let mut buffer = vec![0; 1 << 20];
        while let length @ 1.. = from.read(&mut buffer).await? {
            if let Interference::Delay(delay) = interference {
                tokio::time::sleep(delay).await;
            }
            self.bytes.fetch_add(length.try_into().map_err(io::Error::other)?, Ordering::SeqCst);
            if !matches!(interference, Interference::Discard) {
                to.write_all(&buffer[..length]).await?;
            }
        }
        to.shutdown().await
    }
}
