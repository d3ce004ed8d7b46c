//! `socks5`, `tunnel` and `lan`: what kind of tunnel there is, and what uses it.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use clap::{Args, Subcommand, ValueEnum, value_parser};
use nym_files::{read_text, wipe};
use nym_net::fronting::Policy;
use nym_program::quoted;
use nym_ticketbooks::COMMON_TYPE;
use serde_json::json;

use super::control::Request;
use super::remote::Reply;
use super::{Context, Switch, on_or_off};
use crate::mixnet::PACKET;
use crate::options::{COVER_DELAYS, MTUS, Options, PACKET_DELAYS, SENDING_DELAYS, Timing};
use crate::{Error, ProxySettings, Result};

#[derive(Subcommand)]
pub enum Socks5 {
    /// Enable the proxy (the default without a daemon)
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
    /// Change the settings; a tunnel of another kind replaces the current one
    #[command(arg_required_else_help = true)]
    Set(Set),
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

#[derive(Args)]
pub struct Set {
    /// On: two hops of WireGuard. Off: five hops through the mixnet, which is slower and hides traffic patterns
    #[arg(long, value_name = "SWITCH")]
    two_hop: Option<Switch>,
    /// Off: refuse IPv6 destinations. IPv6 never bypasses the tunnel
    #[arg(long, value_name = "SWITCH")]
    ipv6: Option<Switch>,
    /// Wrap the first hop of WireGuard in QUIC, for networks that block WireGuard
    #[arg(long, alias = "ct", value_name = "SWITCH")]
    circumvention_transports: Option<Switch>,
    /// Contact the chain and the APIs without a gateway, which shows them your address; from the next `connect` on
    #[arg(long, value_name = "SWITCH")]
    direct_requests: Option<Switch>,
    /// When direct requests take the fronts that the network names; `always` also makes requests direct
    #[arg(long, value_name = "WHEN")]
    fronting: Option<Fronting>,
    /// Register through the mixnet if the entry's registration port is blocked; such tunnels are not post-quantum secure
    #[arg(long, value_name = "SWITCH")]
    legacy: Option<Switch>,
    /// Longest packet inside future tunnels; they lower it by themselves where longer ones are lost [initially 1340]
    #[arg(long, value_name = "BYTES", value_parser = value_parser!(u16).range(MTUS))]
    mtu: Option<u16>,
    /// Mixnet: average time between cover packets to yourself; 0 sends none
    #[arg(long, value_name = "MS", value_parser = value_parser!(u16).range(COVER_DELAYS))]
    loop_cover_stream_average_delay: Option<u16>,
    /// Mixnet: average time for which each node holds a packet
    #[arg(long, value_name = "MS", value_parser = value_parser!(u16).range(PACKET_DELAYS))]
    average_packet_delay: Option<u16>,
    /// Mixnet: average time between two packets, real or cover
    #[arg(long, value_name = "MS", value_parser = value_parser!(u16).range(SENDING_DELAYS))]
    message_sending_delay: Option<u16>,
    /// Mixnet: send packets at once and only when there is data; faster, and shows when you are active
    #[arg(long, value_name = "SWITCH")]
    disable_real_traffic_poisson_rate: Option<Switch>,
}

#[derive(Clone, Copy, ValueEnum)]
enum Fronting {
    Off,
    OnRetry,
    Always,
}

#[derive(Subcommand)]
pub enum Lan {
    /// Show whether the local network is reachable
    Get,
    /// Allow or block private, link-local and multicast addresses; DNS to them stays blocked
    Set { policy: LanPolicy },
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum LanPolicy {
    Allow,
    Block,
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
        let ProxySettings { enabled, listen } = context.settings.proxy;
        if context.settings.proxy != before {
            if enabled && (!listen.ip().is_loopback() || (1..1024).contains(&listen.port())) {
                context.require_root()?;
            }
            context.apply().await?;
        }
        let listening = context.ask(Request::Status).await?.and_then(|running| running.status.proxy);
        let text = match listening {
            Some(address) => format!("SOCKS5 and HTTP on {address}, through {}", kind(&context.home.options()?)),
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
            Self::Set(set) => {
                let before = context.home.options()?;
                let options = context.home.change_options(|options| set.apply(options)).await?;
                context.settings.legacy = set.legacy.map_or(context.settings.legacy, Switch::is_on);
                context.apply().await?;
                advise(&context, &before, &options);
            }
            Self::Export { directory, tickets } => return export(&context, &directory, tickets).await,
        }
        let (legacy, options) = (context.settings.legacy, context.home.options()?);
        let Options { mtu, two_hop, ipv6, circumvention_transports, fronting, direct_requests, mixnet, .. } = options;
        let Timing {
            loop_cover_stream_average_delay: cover,
            average_packet_delay: packet,
            message_sending_delay: sending,
            ..
        } = mixnet;
        let text = format!(
            "{}, MTU up to {mtu}; legacy registration is {}\nIPv6 is {}, circumvention transports are {}, fronting is {}, direct requests are {}\n\
             mixnet delays: {cover} ms between cover packets, {packet} ms at each node, {}",
            kind(&options),
            on_or_off(legacy),
            on_or_off(ipv6),
            on_or_off(circumvention_transports),
            json!(fronting).as_str().unwrap_or_default(),
            on_or_off(direct_requests),
            if mixnet.disable_real_traffic_poisson_rate { "none".to_owned() } else { format!("{sending} ms") }
                + " between packets",
        );
        let object = json!({
            "legacy": legacy, "mtu": mtu, "two_hop": two_hop, "ipv6": ipv6, "circumvention_transports": circumvention_transports,
            "fronting": fronting, "direct_requests": direct_requests, "mixnet": mixnet,
        });
        context.output.print(text, &object);
        Ok(())
    }
}

impl Set {
    fn apply(&self, options: &mut Options) {
        let timing = &mut options.mixnet;
        for (given, option) in [
            (self.two_hop, &mut options.two_hop),
            (self.ipv6, &mut options.ipv6),
            (self.direct_requests, &mut options.direct_requests),
            (self.circumvention_transports, &mut options.circumvention_transports),
            (self.disable_real_traffic_poisson_rate, &mut timing.disable_real_traffic_poisson_rate),
        ] {
            *option = given.map_or(*option, Switch::is_on);
        }
        for (given, option) in [
            (self.mtu, &mut options.mtu),
            (self.loop_cover_stream_average_delay, &mut timing.loop_cover_stream_average_delay),
            (self.average_packet_delay, &mut timing.average_packet_delay),
            (self.message_sending_delay, &mut timing.message_sending_delay),
        ] {
            *option = given.unwrap_or(*option);
        }
        options.fronting = match self.fronting {
            Some(Fronting::Off) => Policy::Off,
            Some(Fronting::OnRetry) => Policy::OnRetry,
            Some(Fronting::Always) => Policy::Always,
            None => options.fronting,
        };
    }
}

impl Lan {
    pub async fn run(self, context: &Context) -> Result<()> {
        let is_allowed = match self {
            Self::Get => context.home.options()?.allow_lan,
            Self::Set { policy } => {
                context.change(|options| options.allow_lan = policy == LanPolicy::Allow).await?.allow_lan
            }
        };
        let text = if is_allowed { "the local network is allowed" } else { "the local network is blocked" };
        context.output.print(text, &json!({"allow_lan": is_allowed}));
        if !context.has_device() {
            context.note("this has no effect on a proxy: only TUN mode has a firewall");
        }
        Ok(())
    }
}

fn kind(options: &Options) -> &'static str {
    if options.two_hop { "two hops of WireGuard" } else { "five hops of the mixnet" }
}

/// Tells what a change costs, and where it has no effect.
fn advise(context: &Context, before: &Options, options: &Options) {
    let Some(timing) = options.route().mixnet else { return };
    if before.route().mixnet != Some(timing) && timing.idle_rate() > 0.0 {
        let minutes = COMMON_TYPE.bandwidth() as f64 / (timing.idle_rate() * PACKET) / 60.0;
        context.note(format_args!(
            "mixnet mode's cover traffic uses a ticket of 500 MB every {minutes:.1} minutes, also while idle"
        ));
    }
    if options.circumvention_transports {
        context.note("circumvention transports have no effect in mixnet mode, which reaches its entry by WebSocket");
    }
}

async fn export(context: &Context, directory: &Path, tickets: u8) -> Result<()> {
    let (account, directory) =
        (context.account().await?, std::path::absolute(context.given.directory.join(directory))?);
    // The daemon writes nowhere that a caller names.
    let folder = if context.daemon.is_some() { context.home.path("export") } else { directory.clone() };
    let [(outer, entry), (inner, exit)] = crate::export(account, context.settings.clone(), &folder, tickets).await?;
    let [outer, inner] = [outer, inner].map(|file| (directory.join(file.file_name().unwrap_or_default()), file));
    for (path, written) in [&outer, &inner].into_iter().filter(|_| context.daemon.is_some()) {
        let text = read_text(written, nym_files::Kind::Settings)?.unwrap_or_default().to_string();
        context.output.send(Reply::File { path: path.clone(), text });
        let written = written.clone();
        nym_io::disk::blocking(move || wipe(&written)).await?;
    }
    let (outer, inner) = (outer.0, inner.0);
    let commands = format!("wg-quick up {}\nwg-quick up {}", quoted(&outer), quoted(&inner));
    context.output.print(
        format_args!("entry    {entry}\nexit     {exit}\nAs root, in this order:\n{commands}"),
        &json!({"entry": entry, "exit": exit, "files": [outer.to_string_lossy(), inner.to_string_lossy()]}),
    );
    context.note("Use these files on one device only: exports from this folder share their keys for a day.");
    Ok(())
}

fn address(text: &str) -> Result<SocketAddr, &'static str> {
    text.parse().map_err(|_| "give an address with its port, for instance 127.0.0.1:1080")
}
