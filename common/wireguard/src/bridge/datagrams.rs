//! WireGuard's messages on a connection: as QUIC datagrams where both ends take them and they fit, else on a stream, each after its
//! length.

use std::io::{self, ErrorKind};
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use quinn::{Connection, RecvStream, SendStream};
use tokio::io::{AsyncReadExt, BufReader};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::bridge::{MOST_STREAMS, REGISTRATION, Stream};

/// Bytes of the longest message.
const LONGEST: u16 = 1500;
/// Messages that wait for the stream, or for their reader.
const MOST_WAITING: usize = 512;
/// Messages that are handed over at once.
const BATCH: usize = 128;
/// For the first bytes of a stream.
const PATIENCE: Duration = Duration::from_secs(10);

/// One end. The connection is closed when this is dropped.
#[derive(Debug)]
pub struct Datagrams {
    connection: Connection,
    is_unreliable: bool,
    /// A server sends QUIC datagrams once its client has.
    follows_peer: bool,
    unsent: mpsc::Sender<Bytes>,
    unread: mpsc::Receiver<Bytes>,
    _stream: JoinSet<io::Result<()>>,
}

/// The stream's ends of the queues.
struct Queues {
    unsent: mpsc::Receiver<Bytes>,
    unread: mpsc::Sender<Bytes>,
}

impl Datagrams {
    pub(crate) fn of_client(connection: Connection, is_unreliable: bool) -> Self {
        let opener = connection.clone();
        let mut datagrams = Self::new(connection, |queues| async move {
            let (mut sending, receiving) = opener.open_bi().await?;
            if is_unreliable {
                // The server learns of a stream by its first bytes, and needs this one for long messages.
                sending.write_all(&[0, 0]).await?;
            }
            queues.carry(sending, receiving, None).await
        });
        (datagrams.is_unreliable, datagrams.follows_peer) = (is_unreliable, false);
        datagrams
    }

    pub(crate) fn of_server(connection: Connection) -> (Self, mpsc::Receiver<Stream>) {
        let ((registrations, streams), acceptor) = (mpsc::channel(MOST_STREAMS.into()), connection.clone());
        let datagrams = Self::new(connection, |queues| async move {
            loop {
                let (sending, mut receiving) = acceptor.accept_bi().await?;
                match timeout(PATIENCE, receiving.read_u16()).await?? {
                    REGISTRATION => drop(registrations.try_send(tokio::io::join(receiving, sending))),
                    length => return queues.carry(sending, receiving, Some(length)).await,
                }
            }
        });
        (datagrams, streams)
    }

    fn new<F>(connection: Connection, stream: impl FnOnce(Queues) -> F) -> Self
    where
        F: Future<Output = io::Result<()>> + Send + 'static,
    {
        let ((unsent, to_send), (to_read, unread)) = (mpsc::channel(MOST_WAITING), mpsc::channel(MOST_WAITING));
        let stream = JoinSet::from_iter([stream(Queues { unsent: to_send, unread: to_read })]);
        Self { connection, is_unreliable: false, follows_peer: true, unsent, unread, _stream: stream }
    }

    /// Sends a message, or drops one if too many wait, as a router would.
    pub fn send(&self, message: &[u8]) {
        let message = Bytes::copy_from_slice(message);
        if !self.is_unreliable || self.connection.send_datagram(message.clone()).is_err() {
            let _dropped = self.unsent.try_send(message);
        }
    }

    /// Waits for messages, and appends some. Nothing is lost if this is dropped before it returns.
    ///
    /// # Errors
    /// The connection or its stream has ended.
    pub async fn receive(&mut self, messages: &mut Vec<Bytes>) -> io::Result<()> {
        messages.push(self.next().await?);
        self.try_receive(messages);
        Ok(())
    }

    /// Appends some of the messages that have arrived.
    pub fn try_receive(&mut self, messages: &mut Vec<Bytes>) {
        while messages.len() < BATCH
            && let Some(Ok(message)) = self.next().now_or_never()
        {
            messages.push(message);
        }
    }

    async fn next(&mut self) -> io::Result<Bytes> {
        tokio::select! {
            biased;
            message = self.unread.recv() => message.ok_or(ErrorKind::ConnectionAborted.into()),
            message = self.connection.read_datagram() => {
                self.is_unreliable |= self.follows_peer;
                Ok(message?)
            }
        }
    }
}

impl Drop for Datagrams {
    fn drop(&mut self) {
        self.connection.close(0_u8.into(), &[]);
    }
}

impl Queues {
    /// `first` is the length of the first message, if that has been read.
    async fn carry(mut self, mut sending: SendStream, receiving: RecvStream, mut first: Option<u16>) -> io::Result<()> {
        let reading = async {
            let mut receiving = BufReader::with_capacity(1 << 16, receiving);
            loop {
                let length = match first.take() {
                    Some(length) => length,
                    None => receiving.read_u16().await?,
                };
                if length > LONGEST {
                    return Err(ErrorKind::InvalidData.into());
                }
                let mut message = vec![0; length.into()];
                receiving.read_exact(&mut message).await?;
                if length > 0 && self.unread.send(message.into()).await.is_err() {
                    return Ok(());
                }
            }
        };
        let writing = async {
            let (mut messages, mut bytes) = (Vec::new(), Vec::new());
            while self.unsent.recv_many(&mut messages, BATCH).await > 0 {
                bytes.clear();
                for message in messages.drain(..) {
                    if let Ok(length @ ..=LONGEST) = u16::try_from(message.len()) {
                        bytes.extend(length.to_be_bytes());
                        bytes.extend_from_slice(&message);
                    }
                }
                sending.write_all(&bytes).await?;
            }
            Ok(())
        };
        tokio::select! {
            ended = reading => ended,
            ended = writing => ended,
        }
    }
}
