//! `dns` and `ad-block`.

use std::net::IpAddr;
use std::path::PathBuf;

use clap::{Subcommand, ValueEnum};
use nym_files::failed;
use serde_json::json;

use super::Context;
use crate::Result;
use crate::blocklist::Blocklist;
use crate::names::{default_servers, is_local};

#[derive(Subcommand)]
pub enum Command {
    /// Show the stored servers, and whether they are used
    Get,
    /// Show the servers that are used otherwise
    GetDefault,
    /// Store your own servers; `dns enable` uses them
    Set {
        /// In the order in which they are asked
        #[arg(required = true, value_name = "IP")]
        servers: Vec<IpAddr>,
    },
    /// Use the stored servers
    Enable,
    /// Use the default servers, and keep the stored ones
    Disable,
    /// Use the default servers, and remove the stored ones
    Clear,
}

#[derive(Subcommand)]
pub enum AdBlock {
    /// Show whether ads are blocked, and how many domains
    Get,
    /// Turn ad blocking on or off
    Set {
        state: Blocking,
        /// Hosts file, plain list or ||domain^ rules to block beside the built-in domains; an empty file removes it
        #[arg(long, value_name = "FILE")]
        list: Option<PathBuf>,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Blocking {
    #[value(alias = "on")]
    Enabled,
    #[value(alias = "off")]
    Disabled,
}

impl Command {
    pub async fn run(self, context: &Context) -> Result<()> {
        let options = match self {
            Self::Get => context.home.options()?,
            Self::GetDefault => {
                let servers = default_servers(!context.home.options()?.two_hop);
                context.output.print(joined(&servers), &json!({"servers": servers}));
                return Ok(());
            }
            Self::Set { servers } => context.change(|options| options.dns_servers = servers).await?,
            Self::Enable => context.change(|options| options.custom_dns = true).await?,
            Self::Disable => context.change(|options| options.custom_dns = false).await?,
            Self::Clear => {
                context.change(|options| (options.custom_dns, options.dns_servers) = (false, Vec::new())).await?
            }
        };
        let (is_enabled, servers) = (options.custom_dns, &options.dns_servers);
        let text = match (is_enabled, joined(servers)) {
            (true, servers) => format!("custom DNS is enabled: {servers}"),
            (false, _) if servers.is_empty() => "custom DNS is disabled, and no servers are stored".to_owned(),
            (false, servers) => format!("custom DNS is disabled; `nym-vpnc dns enable` uses {servers}"),
        };
        context.output.print(text, &json!({"enabled": is_enabled, "servers": servers}));
        for server in servers.iter().filter(|server| is_local(**server)) {
            context.note(format_args!("{server} is a local address, so it is asked outside the tunnel"));
        }
        Ok(())
    }
}

impl AdBlock {
    pub fn list(&self) -> Result<Option<String>> {
        let Self::Set { list: Some(file), .. } = self else { return Ok(None) };
        Ok(Some(nym_files::Kind::Table.read_text(file).map_err(failed("read", file))?.to_string()))
    }

    pub async fn run(self, context: &Context) -> Result<()> {
        let is_enabled = match self {
            Self::Get => context.home.options()?.ad_block,
            Self::Set { state, .. } => {
                if let Some(list) = context.given.blocklist.clone()
                    && let skipped @ [first, ..] =
                        &context.home.with(move |home| Blocklist::store(home, &list)).await?[..]
                {
                    let count = skipped.len();
                    context
                        .note(format_args!("skipped lines that block no whole domain: {count}, from line {first} on"));
                }
                context.change(|options| options.ad_block = state == Blocking::Enabled).await?.ad_block
            }
        };
        let (domains, state) =
            (Blocklist::load(&context.home)?.count(), if is_enabled { "enabled" } else { "disabled" });
        context.output.print(
            format_args!("ad blocking is {state}; the list has {domains} domains"),
            &json!({"enabled": is_enabled, "domains": domains}),
        );
        Ok(())
    }
}

fn joined(servers: &[IpAddr]) -> String {
    Vec::from_iter(servers.iter().map(IpAddr::to_string)).join(" ")
}
