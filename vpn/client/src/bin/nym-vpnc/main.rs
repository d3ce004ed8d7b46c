//! `nym-vpnc`: the VPN for a person without privileges (`docs/vpn.md`).

mod account;
mod connection;
mod control;
mod gateway;
mod service;
mod tunnel;

use std::fmt::Display;
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Args, Parser, Subcommand, ValueEnum};
use control::{Request, Running};
use nym_network::{Network, NetworkChoice, NetworkError};
use nym_program::{Common, Format};
use nym_vpnc::{Account, Error, Home, Result, Settings};

const AFTER_HELP: &str = "\
To begin: nym-vpnc -c NETWORK.env account set
          nym-vpnc account obtain-ticketbooks
          nym-vpnc connect --wait
          curl --proxy socks5h://127.0.0.1:1080 URL

Only applications that use the proxy are protected. An observer of both gateways can
correlate your traffic by packet size and timing; use nym-client to resist that.";

/// Two-hop WireGuard VPN behind a local proxy: the entry does not learn where you go, nor the exit who you are.
#[derive(Parser)]
#[command(name = "nym-vpnc", version = nym_program::VERSION, after_help = AFTER_HELP)]
struct Cli {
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
    /// Folder for the settings, mnemonic and tickets [default: ~/.nym/vpnc]
    #[arg(long, global = true, value_name = "DIR", env = "NYM_VPNC_FOLDER")]
    folder: Option<PathBuf>,
    #[command(flatten)]
    common: Common,
}

#[derive(Subcommand)]
enum Command {
    /// Connect, and keep the tunnel up in the background
    #[command(alias = "connect-v2")]
    Connect(connection::Connect),
    /// Show the tunnel's state, gateways and remaining bandwidth
    Status {
        /// Print every change until the tunnel is disconnected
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
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Switch {
    On,
    Off,
}

/// What every command works with.
struct Context {
    home: Home,
    settings: Settings,
    output: Format,
}

#[tokio::main]
async fn main() -> ExitCode {
    // Every connection has a receive buffer of megabytes, which most never fill.
    nym_program::heap::return_large_blocks();
    let Cli { command, global } = nym_program::parse();
    global.common.start_log("warn");
    let done = Box::pin(run(command, &global)).await;
    done.map_or_else(|error| global.common.output.fail(&error, error.exit()), |()| ExitCode::SUCCESS)
}

async fn run(command: Command, global: &Global) -> Result<()> {
    let context = Context::open(global).await?;
    match command {
        Command::Connect(command) => command.run(context, &global.common).await,
        Command::Status { listen } => connection::status(&context, listen).await,
        Command::Disconnect { .. } => connection::disconnect(&context).await,
        Command::Gateway(command) => command.run(context).await,
        Command::Socks5(command) => command.run(context).await,
        Command::Tunnel(command) => command.run(context).await,
        Command::Account(command) => command.run(context).await,
    }
}

impl Context {
    async fn open(global: &Global) -> Result<Self> {
        let folder = global.folder.clone().or_else(|| Some(std::env::home_dir()?.join(".nym/vpnc")));
        let home =
            Home::open(&folder.ok_or_else(|| Error::value("the home folder", "it was not found; pass --folder"))?)?;
        let mut context = Self { settings: home.settings()?, home, output: global.common.output };
        let named = (global.config_env_file.as_ref().map(std::path::absolute).transpose()?, global.network.clone());
        if named != (None, None) && named != (context.settings.env_file.clone(), context.settings.network.clone()) {
            if Running::ask(&context.home, &Request::Status).await?.is_some() {
                return Err(Error::InUse(context.home.path("")));
            }
            (context.settings.env_file, context.settings.network) = named;
            context.network()?;
            context.home.store(&context.settings)?;
        }
        Ok(context)
    }

    fn network(&self) -> Result<Network> {
        let Settings { env_file, network, .. } = self.settings.clone();
        let variables =
            std::env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
        match (NetworkChoice { env_file, network, ..NetworkChoice::default() }).resolve(&variables.collect()) {
            Err(NetworkError::NotChosen) => Err(Error::NoNetwork),
            network => Ok(network?),
        }
    }

    async fn account(&self) -> Result<Account> {
        Account::open(self.home.clone(), self.network()?).await
    }

    /// Tells a person something beside the result.
    fn note(&self, text: impl Display) {
        if self.output == Format::Text {
            let _closed = writeln!(io::stderr(), "{text}");
        }
    }

    /// Has a running client take the settings, and stores them unless it cannot. Says whether one runs.
    async fn apply(&self) -> Result<bool> {
        let is_running = self.tell().await?.is_some();
        self.home.store(&self.settings)?;
        Ok(is_running)
    }

    /// A running client that has no tunnel tries again at once.
    async fn tell(&self) -> Result<Option<Running>> {
        Running::ask(&self.home, &Request::Configure(Box::new(self.settings.clone()))).await
    }
}
