//! `socks5` and `tunnel`: the two ways in which a tunnel is used.

use std::net::SocketAddr;
use std::path::PathBuf;

use clap::Subcommand;
use nym_program::quoted;
use nym_vpnc::{Error, ProxySettings, Result};
use serde_json::json;

use crate::control::{Request, Running};
use crate::{Context, Switch};

#[derive(Subcommand)]
pub enum Socks5 {
    /// Enable the proxy (the default)
    Enable {
        /// Listen address; port 0 picks a free port [default: the saved address, initially 127.0.0.1:1080]
        #[arg(long, alias = "socks5-address", value_name = "ADDRESS", value_parser = address)]
        listen: Option<SocketAddr>,
        /// Let other machines use the proxy, and your tickets, without authentication or encryption
        #[arg(long, requires = "listen")]
        allow_remote: bool,
    },
    /// Disable the proxy and close its connections; the tunnel stays up
    Disable,
    /// Show the proxy's listen address
    Status,
}

#[derive(Subcommand)]
pub enum Command {
    /// Show the tunnel settings
    Get,
    /// Change the settings for future tunnels
    #[command(arg_required_else_help = true)]
    Set {
        /// Register through the mixnet if the entry's registration port is blocked; such tunnels are not post-quantum secure
        #[arg(long, value_name = "SWITCH")]
        legacy: Option<Switch>,
        /// Longest packet inside the tunnel; the proxy lowers it by itself where longer ones are lost [initially 1340]
        #[arg(long, value_name = "BYTES", value_parser = clap::value_parser!(u16).range(576..=1340))]
        mtu: Option<u16>,
    },
    /// Prepay both gateways and write two wg-quick files (disconnect first). Repeat within a day to top up the same keys
    Export {
        /// Output directory
        #[arg(value_name = "DIR")]
        directory: PathBuf,
        /// Tickets (500 MB each) to prepay per gateway; wg-quick cannot top up
        #[arg(long, value_name = "COUNT", default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=50))]
        tickets: u8,
    },
}

impl Socks5 {
    pub async fn run(self, mut context: Context) -> Result<()> {
        let before = context.settings.proxy;
        context.settings.proxy = match self {
            Self::Enable { listen: Some(listen), allow_remote: false } if !listen.ip().is_loopback() => {
                return Err(Error::value(
                    listen,
                    "anyone who can reach it could spend your tickets; add --allow-remote to allow that",
                ));
            }
            Self::Enable { listen, .. } => ProxySettings { enabled: true, listen: listen.unwrap_or(before.listen) },
            Self::Disable => ProxySettings { enabled: false, ..before },
            Self::Status => before,
        };
        if context.settings.proxy != before {
            context.apply().await?;
        }
        let ProxySettings { enabled, listen } = context.settings.proxy;
        let listening = Running::ask(&context.home, &Request::Status).await?.and_then(|running| running.status.proxy);
        let text = match listening {
            Some(address) => format!("SOCKS5 and HTTP on {address}, through two hops of WireGuard"),
            None if enabled => format!("SOCKS5 and HTTP on {listen} after `nym-vpnc connect`"),
            None => "the proxy is disabled".to_owned(),
        };
        context.output.print(text, &json!({"enabled": enabled, "listen": listen, "listening": listening}));
        Ok(())
    }
}

impl Command {
    pub async fn run(self, mut context: Context) -> Result<()> {
        match self {
            Self::Get => {}
            Self::Set { legacy, mtu } => {
                mtu.map(|mtu| context.home.store_mtu(mtu)).transpose()?;
                if let Some(legacy) = legacy {
                    context.settings.legacy = legacy == Switch::On;
                    context.apply().await?;
                }
            }
            Self::Export { directory, tickets } => {
                let (account, directory) = (context.account().await?, std::path::absolute(directory)?);
                let [(outer, entry), (inner, exit)] =
                    nym_vpnc::export(account, context.settings.clone(), &directory, tickets).await?;
                let commands = format!("wg-quick up {}\nwg-quick up {}", quoted(&outer), quoted(&inner));
                context.output.print(
                    format_args!("entry    {entry}\nexit     {exit}\nAs root, in this order:\n{commands}"),
                    &json!({"entry": entry, "exit": exit, "files": [outer.to_string_lossy(), inner.to_string_lossy()]}),
                );
                context
                    .note("Use these files on one device only: exports from this folder share their keys for a day.");
                return Ok(());
            }
        }
        let (legacy, mtu) = (context.settings.legacy, context.home.mtu()?);
        let text = format!(
            "two hops of WireGuard, MTU up to {mtu}; legacy registration is {}",
            if legacy { "on" } else { "off" }
        );
        context.output.print(text, &json!({"legacy": legacy, "mtu": mtu}));
        Ok(())
    }
}

fn address(text: &str) -> Result<SocketAddr, &'static str> {
    text.parse().map_err(|_| "give an address with its port, for instance 127.0.0.1:1080")
}
