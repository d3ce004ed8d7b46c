//! A client that several threads use at once.

use std::sync::Arc;

use futures::StreamExt;
use nym_sdk::mixnet::{
    AddressBook, AnonymousSenderTag, IncludedSurbs, InputMessage, MixnetClient, MixnetClientSender, MixnetListener,
    MixnetMessageSender, Recipient, ReconstructedMessage, TransmissionLane,
};
use tokio::sync::{MappedMutexGuard, Mutex, MutexGuard};
use tokio_util::sync::CancellationToken;

use crate::error::{Error, Result};
use crate::handles::Handles;
use crate::options::Options;
use crate::stream::Stream;

pub static CLIENTS: Handles<Client> = Handles::new();

pub struct Client {
    address: Recipient,
    names: AddressBook,
    sender: MixnetClientSender,
    /// Held by whoever waits for a message.
    client: Mutex<Option<MixnetClient>>,
    /// Makes them let go.
    has_streams: CancellationToken,
    listener: Mutex<Option<MixnetListener>>,
}

impl Client {
    pub async fn connect(options: Options) -> Result<u64> {
        let network = options.network()?;
        let client = options.connect(network.clone()).await?;
        Ok(CLIENTS.open(Self {
            address: *client.nym_address(),
            names: AddressBook::new(network),
            sender: client.split_sender(),
            client: Mutex::new(Some(client)),
            has_streams: CancellationToken::new(),
            listener: Mutex::default(),
        }))
    }

    pub async fn address(self: Arc<Self>) -> Result<String> {
        Ok(self.address.to_string())
    }

    pub async fn send(self: Arc<Self>, recipient: String, message: Vec<u8>, blocks: IncludedSurbs) -> Result<()> {
        let recipient = self.names.resolve(&recipient).await?;
        Ok(self.sender.send_message(recipient, message, blocks).await?)
    }

    pub async fn reply(self: Arc<Self>, sender: AnonymousSenderTag, message: Vec<u8>) -> Result<()> {
        Ok(self.sender.try_send(InputMessage::new_reply(sender, message, TransmissionLane::General, None)).await?)
    }

    /// One at a time: the others stay in the client.
    pub async fn receive(self: Arc<Self>) -> Result<ReconstructedMessage> {
        let next = async { self.hold().await?.next().await.ok_or(Error::Ended) };
        self.has_streams.run_until_cancelled(next).await.ok_or(nym_sdk::Error::StreamModeActive)?
    }

    pub async fn open_stream(self: Arc<Self>, recipient: String) -> Result<u64> {
        let recipient = self.names.resolve(&recipient).await?;
        self.has_streams.cancel();
        Ok(Stream::open(self.hold().await?.open_stream(recipient, None).await?))
    }

    pub async fn listen(self: Arc<Self>) -> Result<()> {
        self.has_streams.cancel();
        let listener = self.hold().await?.listener()?;
        *self.listener.lock().await = Some(listener);
        Ok(())
    }

    pub async fn accept(self: Arc<Self>) -> Result<u64> {
        let mut listener = self.listener.lock().await;
        let listener = listener.as_mut().ok_or_else(|| Error::argument("client", "start listening first"))?;
        listener.accept().await.map(Stream::open).ok_or(Error::Ended)
    }

    pub async fn close(handle: u64) -> Result<()> {
        let client = CLIENTS.close(handle)?.client.lock().await.take();
        client.ok_or(Error::Closed)?.disconnect().await;
        Ok(())
    }

    async fn hold(&self) -> Result<MappedMutexGuard<'_, MixnetClient>> {
        MutexGuard::try_map(self.client.lock().await, Option::as_mut).map_err(|_| Error::Closed)
    }
}
