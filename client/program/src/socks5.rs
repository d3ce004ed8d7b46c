//! The SOCKS proxy (3.5).

use std::net::IpAddr;

use clap::Args;
use nym_program::{Format, stop_signal};
use nym_sdk::mixnet::{NetworkRequesterSelector, Socks5};
use serde_json::json;

use crate::config::Config;
use crate::error::{Error, Result};
use crate::home::Kind;
use crate::management::Service;
use crate::setup::{Setup, listen};

#[derive(Args)]
pub struct Options {
    /// Address or name of the exit [default: any exit, with failover]
    #[arg(long, value_name = "ADDRESS")]
    provider: Option<String>,
    /// Use only exits whose self-reported location is one of these countries
    #[arg(long, value_delimiter = ',', value_name = "CH,DE,…", conflicts_with = "provider")]
    countries: Vec<String>,
    /// The port to listen on [default: 1080]
    #[arg(short, long)]
    port: Option<u16>,
    /// The address to listen on [default: 127.0.0.1]
    #[arg(long)]
    host: Option<IpAddr>,
    /// Use reply blocks (SURBs) to hide this client's address from the exit [default: true]
    #[arg(long, alias = "use-anonymous-replies", value_name = "BOOL")]
    use_reply_surbs: Option<bool>,
    /// Report success before the exit has connected. This saves a round trip, but a refusal arrives as a reset [default: false]
    #[arg(long, value_name = "BOOL")]
    optimistic: Option<bool>,
}

impl Service for Options {
    const KIND: Kind = Kind::Socks5;

    fn configure(self, Config { socks5, .. }: &mut Config) -> Result<()> {
        if self.provider.is_some() || !self.countries.is_empty() {
            (socks5.provider_mix_address, socks5.countries) = (self.provider, self.countries);
        }
        let before = socks5.bind_address;
        socks5.bind_address = (self.host.unwrap_or(before.ip()), self.port.unwrap_or(before.port())).into();
        socks5.send_anonymously = self.use_reply_surbs.unwrap_or(socks5.send_anonymously);
        socks5.optimistic = self.optimistic.unwrap_or(socks5.optimistic);
        in_countries(&socks5.countries).map(drop)
    }

    async fn serve(setup: Setup, output: Format) -> Result<()> {
        let settings = &setup.config.socks5;
        let (bind_address, send_anonymously) = (settings.bind_address, settings.send_anonymously);
        // A port that is taken shall be noticed before a ticket is spent.
        drop(listen(&bind_address.ip().to_string(), bind_address.port()).await?);
        if !bind_address.ip().is_loopback() {
            tracing::warn!(
                "anyone who can reach {bind_address} may use this proxy, and connections to it are not encrypted"
            );
        }
        if !send_anonymously {
            tracing::warn!("the exit learns this client's address: --use-reply-surbs true hides it");
        }
        let exit = Socks5::with_selector(&selector(&setup).await?);
        let builder = setup.builder()?.socks5_config(Socks5 { bind_address, send_anonymously, ..exit });
        let builder = builder.with_optimistic_socks5(settings.optimistic);
        let mut client = match setup.storage {
            Some(storage) => builder.set_storage(storage).build()?.connect_to_mixnet_via_socks5().await?,
            None => builder.build()?.connect_to_mixnet_via_socks5().await?,
        };
        let (stop, local) = (stop_signal()?, client.local_address());
        output.print(
            format!("SOCKS5 on {local}; try: curl --socks5-hostname {local} URL"),
            &json!({"listening": local, "url": client.socks5_url(), "address": client.nym_address().to_string()}),
        );
        tokio::select! {
            () = stop => {}
            _ = client.ended() => return Err(Error::ended()),
        }
        client.disconnect().await;
        Ok(())
    }
}

/// The exits that the configuration allows.
pub async fn selector(setup: &Setup) -> Result<NetworkRequesterSelector> {
    match &setup.config.socks5.provider_mix_address {
        Some(provider) => Ok(NetworkRequesterSelector::Exact(Box::new(setup.resolve(provider).await?))),
        None => in_countries(&setup.config.socks5.countries),
    }
}

fn in_countries(countries: &[String]) -> Result<NetworkRequesterSelector> {
    if countries.is_empty() {
        return Ok(NetworkRequesterSelector::any());
    }
    NetworkRequesterSelector::in_countries(countries).map_err(|error| Error::value("--countries", error))
}
