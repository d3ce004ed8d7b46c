//! Either end of a TCP proxy, running by itself.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use nym_sdk::mixnet::AddressBook;
use nym_sdk::tcp_proxy::{NymProxyClient, NymProxyServer};
use tokio::net::TcpListener;

use crate::error::{Error, Result};
use crate::handles::Handles;
use crate::options::Options;

pub static PROXIES: Handles<Proxy> = Handles::new();

pub struct Proxy {
    address: String,
    /// Asks it to end, when awaited.
    stop: Shared<BoxFuture<'static, ()>>,
    ended: Shared<BoxFuture<'static, Error>>,
}

impl Proxy {
    pub async fn start_client(
        options: Options,
        server: String,
        listen: String,
        close_timeout: Duration,
        reserve: u8,
    ) -> Result<u64> {
        if options.folder.is_some() {
            return Err(Error::argument("options", "each connection has new keys: leave out the folder"));
        }
        let network = options.network()?;
        let server = AddressBook::new(network.clone()).resolve(&server).await?;
        let listener = TcpListener::bind(&listen).await;
        let listener = listener.map_err(|error| Error::Failed(format!("cannot listen on {listen}: {error}")))?;
        let address = listener.local_addr()?.to_string();
        let proxy =
            NymProxyClient::with_builder(server, listener, close_timeout, options.builder(network), reserve.into());
        let same = proxy.clone();
        Ok(Self::start(address, async move { proxy.run().await }, async move { same.disconnect().await }))
    }

    pub async fn start_server(options: Options, upstream: String) -> Result<u64> {
        let mut proxy = NymProxyServer::with_client(&upstream, options.connect(options.network()?).await?);
        let (address, signal) = (proxy.nym_address().to_string(), proxy.disconnect_signal());
        let stop = async move {
            let _has_ended = signal.send(()).await;
        };
        Ok(Self::start(address, async move { proxy.run_with_shutdown().await }, stop))
    }

    pub async fn address(self: Arc<Self>) -> Result<String> {
        Ok(self.address.clone())
    }

    pub async fn join(self: Arc<Self>) -> Result<()> {
        Err(self.ended.clone().await)
    }

    /// Its port and its folder are free when this returns.
    pub async fn close(handle: u64) -> Result<()> {
        let proxy = PROXIES.close(handle)?;
        proxy.stop.clone().await;
        proxy.ended.clone().await;
        Ok(())
    }

    fn start<E: Display + Send + 'static>(
        address: String,
        work: impl Future<Output = Result<(), E>> + Send + 'static,
        stop: impl Future<Output = ()> + Send + 'static,
    ) -> u64 {
        let ended = tokio::spawn(work).map(|ended| match ended {
            Ok(Ok(())) => Error::Closed,
            Ok(Err(error)) => Error::Failed(format!("{error:#}")),
            Err(error) => Error::Failed(error.to_string()),
        });
        PROXIES.open(Self { address, stop: stop.boxed().shared(), ended: ended.boxed().shared() })
    }
}
