//! What the examples have in common: their options, and TLS inside the tunnel.
#![allow(dead_code, reason = "not every example needs TLS")]

use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::{Context, Result};
use smolmix::{Recipient, Resolver, TcpStream, Tunnel};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::{ClientConfig, RootCertStore};
use url::Url;

/// Reaches a server through the environment's network.
#[derive(clap::Parser)]
pub struct Options {
    /// The packet router; one of the network's if none is named
    #[arg(long)]
    ipr: Option<Recipient>,
    /// The DNS server
    #[arg(long, default_value = "1.1.1.1:53")]
    pub dns: SocketAddr,
    /// Another name or URL than the example's own
    target: Option<String>,
}

/// The tunnel and the target that the command line asks for.
pub async fn start(usual_target: &str) -> Result<(Tunnel, String)> {
    let options = <Options as clap::Parser>::parse();
    let mut builder = Tunnel::builder().resolver(Resolver { servers: vec![options.dns], ..Resolver::default() });
    if let Some(router) = options.ipr {
        builder = builder.ipr_address(router);
    }
    Ok((builder.build().await?, options.target.unwrap_or(usual_target.to_owned())))
}

/// TLS ends in this process, so the router learns the host and nothing of what is said.
pub async fn connect_tls(tunnel: &Tunnel, url: &Url) -> Result<TlsStream<TcpStream>> {
    let host = url.host_str().context("the URL names no host")?;
    let address = SocketAddr::new(tunnel.resolve(host).await?[0], url.port().unwrap_or(443));
    let connection = tunnel.tcp_connect(address).await?;

    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    let config = ClientConfig::builder().with_root_certificates(roots).with_no_client_auth();
    Ok(TlsConnector::from(Arc::new(config)).connect(host.to_owned().try_into()?, connection).await?)
}
