//! Both ends of a TCP proxy (2.7): neither learns the other's IP address, and no exit is between them.

use std::fmt::Display;
use std::time::Duration;

use clap::Args;
use nym_program::stop_signal;
use nym_sdk::mixnet::StoragePaths;
use nym_sdk::tcp_proxy::{NymProxyClient, NymProxyServer};
use serde_json::json;

use crate::config::Config;
use crate::error::{Error, Result};
use crate::setup::{Connection, listen};
use crate::{Global, home};

#[derive(Args)]
pub struct Client {
    /// The proxy server's address or name
    #[arg(short, long, value_name = "ADDRESS")]
    server_address: String,
    /// The address to listen on
    #[arg(long, alias = "listen-address", default_value = "127.0.0.1")]
    host: String,
    /// The port to listen on
    #[arg(short, long, alias = "listen-port", default_value_t = 8080)]
    port: u16,
    /// Time to wait for a response after the application closes its side
    #[arg(long, default_value_t = 30, value_name = "SECONDS")]
    close_timeout: u32,
    /// Number of mixnet clients to keep connected; each connection uses a new one
    #[arg(long, default_value_t = 2, value_name = "NUMBER")]
    client_pool_reserve: u8,
    #[command(flatten)]
    connection: Connection,
}

#[derive(Args)]
pub struct Server {
    /// TCP server to forward to. Anyone who knows the mixnet address can connect, and appears to come from this machine
    #[arg(short, long, alias = "upstream-tcp-address", value_name = "HOST:PORT")]
    upstream: String,
    /// Store the keys under this name, to keep the same address [default: new keys]
    #[arg(long)]
    id: Option<String>,
    /// Store the keys in this folder, relative to the home folder
    #[arg(long, hide = true, conflicts_with = "id")]
    config_dir: Option<String>,
    #[command(flatten)]
    connection: Connection,
}

impl Client {
    pub async fn run(self, global: &Global) -> Result<()> {
        let setup = self.connection.setup(global, Config::default(), None).await?;
        let server = setup.resolve(&self.server_address).await?;
        // Its clients connect later, when nobody may be watching any more.
        let is_gateway = |node: &nym_topology::Node| node.identity == server.gateway().to_bytes();
        if setup.file_of_nodes.is_none() && !setup.topology().await?.nodes.iter().any(is_gateway) {
            return Err(
                nym_sdk::Error::from(nym_sdk::ClientCoreError::NoGatewayWithId(server.gateway().to_string())).into()
            );
        }
        let listener = listen(&self.host, self.port).await?;
        let (stop, local) = (stop_signal()?, listener.local_addr()?);
        let (timeout, reserve) = (Duration::from_secs(self.close_timeout.into()), self.client_pool_reserve.into());
        let proxy = NymProxyClient::with_builder(server, listener, timeout, setup.builder()?, reserve);
        let json = json!({"listening": local, "server": server.to_string()});
        global.common.output.print(format!("{local} forwards to {server}"), &json);
        finish(proxy.run(), stop, proxy.disconnect()).await
    }
}

impl Server {
    pub async fn run(self, global: &Global) -> Result<()> {
        let upstream = self.upstream;
        if upstream.rsplit_once(':').is_none_or(|(host, port)| host.contains('/') || port.parse::<u16>().is_err()) {
            return Err(Error::Usage("--upstream must be a host and a port, like 127.0.0.1:8000"));
        }
        let folder = match self.config_dir {
            Some(folder) => Some(home::of_user()?.join(folder.trim_start_matches('/'))),
            None => self.id.map(|id| home::folder("proxy-servers", &id)).transpose()?,
        };
        let storage = match folder {
            Some(folder) => Some(StoragePaths::new_from_dir(folder)?.initialise_default_persistent_storage().await?),
            None => None,
        };
        let client = self.connection.setup(global, Config::default(), storage).await?.connect().await?;
        let mut proxy = NymProxyServer::with_client(&upstream, client);
        let (stop, signal, address) = (stop_signal()?, proxy.disconnect_signal(), proxy.nym_address().to_string());
        global
            .common
            .output
            .print(format!("{address} forwards to {upstream}"), &json!({"address": address, "upstream": upstream}));
        finish(proxy.run_with_shutdown(), stop, signal.send(())).await?;
        proxy.disconnect().await;
        Ok(())
    }
}

/// Lets a proxy work. At a signal it is asked to end, and does so by itself.
async fn finish<E: Display>(
    work: impl Future<Output = Result<(), E>>,
    stop: impl Future,
    ask: impl Future,
) -> Result<()> {
    let asking = async {
        stop.await;
        ask.await;
        std::future::pending().await
    };
    tokio::select! {
        ended = work => ended.map_err(|error| Error::Failed(format!("{error:#}"))),
        never = asking => never,
    }
}
