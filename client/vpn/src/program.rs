//! The commands of `nym-vpnc` (`docs/vpn.md`). They run in its own process on a folder, or in the daemon on that one's.

mod account;
mod connection;
pub(crate) mod context;
pub(crate) mod control;
mod diagnostic;
mod dns;
mod gateway;
pub(crate) mod network;
pub(crate) mod remote;
mod service;
mod tunnel;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Args, Parser, Subcommand, ValueEnum};
use context::{Context, Daemon, Given, Output};
use nym_program::{Common, Format};

use crate::{Error, Home, Result};

const AFTER_HELP: &str = "\
To begin: nym-vpnc -c NETWORK.env account set
          nym-vpnc account obtain-ticketbooks
          nym-vpnc connect --wait
          curl --proxy socks5h://127.0.0.1:1080 URL

With nym-vpnd running, the whole machine uses the tunnel. Without it, only applications
that use the proxy are protected. An observer of both gateways can correlate your traffic
by packet size and timing; mixnet mode (tunnel set --two-hop off) resists that.";

/// VPN over two hops of WireGuard or the mixnet: the entry does not learn where you go, nor the exit who you are.
#[derive(Parser)]
#[command(name = "nym-vpnc", version = nym_program::VERSION, after_help = AFTER_HELP)]
pub(crate) struct Cli {
    #[command(subcommand)]
    command: Command,
    #[command(flatten)]
    global: Global,
}

#[derive(Args)]
struct Global {
    /// Env file of the network; saved for later commands
    #[arg(short, long, global = true, value_name = "FILE")]
    config_env_file: Option<PathBuf>,
    /// Built-in network: mainnet or sandbox
    #[arg(long, global = true, value_name = "NAME")]
    network: Option<String>,
    /// Run without the daemon, with settings, mnemonic and tickets in this folder [default without a daemon: ~/.nym/vpnc]
    #[arg(long, global = true, value_name = "DIR", env = "NYM_VPNC_FOLDER")]
    folder: Option<PathBuf>,
    /// Socket of nym-vpnd [default: /run/nym-vpn.sock]
    #[arg(long, global = true, value_name = "PATH", env = "NYM_VPND_SOCKET")]
    socket: Option<PathBuf>,
    /// The same as --output json
    #[arg(long, global = true)]
    json: bool,
    #[command(flatten)]
    common: Common,
}

#[derive(Subcommand)]
enum Command {
    /// Connect, and keep the tunnel up in the background
    #[command(alias = "connect-v2")]
    Connect(connection::Connect),
    /// Draw the exit anew, and connect through your first entry; each new gateway costs a ticket
    Reconnect(connection::Wait),
    /// Show the tunnel's state, gateways and remaining bandwidth
    Status {
        /// Print every change: until Ctrl-C with the daemon, else until a tunnel is disconnected
        #[arg(long)]
        listen: bool,
    },
    /// Disconnect; unused bandwidth is kept for the next connection
    Disconnect {
        /// Kept for scripts; it always waits
        #[arg(long, hide = true)]
        wait: bool,
    },
    /// List and select gateways
    #[command(subcommand)]
    Gateway(gateway::Command),
    /// Configure the SOCKS5 and HTTP proxy
    #[command(subcommand)]
    Socks5(tunnel::Socks5),
    /// Configure tunnels, or export WireGuard configuration files
    #[command(subcommand)]
    Tunnel(tunnel::Command),
    /// Manage the wallet and the tickets that pay gateways
    #[command(subcommand)]
    Account(account::Command),
    /// Choose the DNS servers
    #[command(subcommand)]
    Dns(dns::Command),
    /// Block advertising domains
    #[command(subcommand)]
    AdBlock(dns::AdBlock),
    /// Allow or block the local network while the daemon is connected
    #[command(subcommand)]
    Lan(tunnel::Lan),
    /// Show or change the network
    #[command(subcommand)]
    Network(network::Command),
    /// Show this installation's identity
    #[command(subcommand)]
    Device(account::Device),
    /// Test DNS, the APIs and a gateway, without spending anything
    #[command(subcommand)]
    Diagnostic(diagnostic::Command),
    /// Show the version, the mode and the network
    Info,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Switch {
    On,
    Off,
}

/// The whole program.
#[tokio::main]
pub async fn main() -> ExitCode {
    // Every connection has a receive buffer of megabytes, which most never fill.
    nym_program::heap::return_large_blocks();
    let cli: Cli = nym_program::parse();
    let format = if cli.global.json { Format::Json } else { cli.global.common.output };
    cli.global.common.start_log("warn");
    Box::pin(cli.start(format)).await.map_or_else(|error| format.fail(&error, error.exit()), |()| ExitCode::SUCCESS)
}

impl Cli {
    async fn start(self, format: Format) -> Result<()> {
        let Global { folder, socket, .. } = &self.global;
        // The variable is meant for all commands.
        if folder.is_some() && socket.is_some() && std::env::var_os("NYM_VPND_SOCKET").is_none() {
            tracing::warn!("this command does not use --socket: with a folder it runs without the daemon");
        }
        let socket = socket.clone().or_else(remote::installed).filter(|_| folder.is_none());
        let given = self.read_given(socket.is_some())?;
        if let Some(socket) = socket {
            return remote::call(&socket, given, format).await;
        }
        let folder = folder.clone().or_else(|| Some(std::env::home_dir()?.join(".nym/vpnc")));
        let home =
            Home::open(&folder.ok_or_else(|| Error::value("the home folder", "it was not found; pass --folder"))?)?;
        self.run(home, Output::Terminal(format), given, None).await
    }

    /// The daemon opens no file that a caller names: it may read more than the caller.
    fn read_given(&self, is_for_daemon: bool) -> Result<Given> {
        let mut given = Given { directory: std::env::current_dir().unwrap_or_default(), ..Given::default() };
        let mut env_file = self.global.config_env_file.clone();
        match &self.command {
            Command::Account(command) => {
                given.mnemonic = command.mnemonic()?;
                given.is_at_once = command.is_at_once();
            }
            Command::AdBlock(command) => given.blocklist = command.list()?,
            Command::Network(command) => env_file = command.named().and_then(|(file, _)| file).or(env_file),
            _ => {}
        }
        let env_file = env_file.filter(|_| is_for_daemon);
        given.env_text = env_file.map(|file| network::env_text(&file)).transpose()?;
        Ok(given)
    }

    pub(crate) async fn run(self, home: Home, output: Output, given: Given, daemon: Option<Daemon>) -> Result<()> {
        let names_network = self.global.config_env_file.is_some() || self.global.network.is_some();
        let settings = match self.command {
            // These have to work with damaged settings, too.
            Command::Status { .. } | Command::Disconnect { .. } if !names_network => {
                home.settings().unwrap_or_default()
            }
            _ => home.settings()?,
        };
        let mut context = Context { home, settings, output, given, daemon };
        if matches!(&self.command, Command::Account(command) if command.changes_account()) {
            context.require_root()?;
        }
        let Global { config_env_file, network, common, .. } = self.global;
        let named = match &self.command {
            Command::Network(command) => command.named(),
            _ => None,
        };
        network::choose(&mut context, named.unwrap_or((config_env_file, network))).await?;
        match self.command {
            Command::Connect(command) => command.run(context, &common).await,
            Command::Reconnect(wait) => connection::reconnect(&context, &wait).await,
            Command::Status { listen } => connection::status(&context, listen).await,
            Command::Disconnect { .. } => connection::disconnect(&context).await,
            Command::Gateway(command) => command.run(context).await,
            Command::Socks5(command) => command.run(context).await,
            Command::Tunnel(command) => command.run(context).await,
            Command::Account(command) => command.run(context).await,
            Command::Dns(command) => command.run(&context).await,
            Command::AdBlock(command) => command.run(&context).await,
            Command::Lan(command) => command.run(&context).await,
            Command::Network(_) => network::show(&context),
            Command::Device(_) => account::device(&context),
            Command::Diagnostic(command) => command.run(&context).await,
            Command::Info => network::info(&context),
        }
    }
}

impl Switch {
    fn is_on(self) -> bool {
        self == Self::On
    }
}

fn on_or_off(is_on: bool) -> &'static str {
    if is_on { "on" } else { "off" }
}
