//! `nym-client`: the mixnet for programs that know nothing of it (`README.md`; `docs/protocol/clients-and-exit.md` 2.7, 3.5–3.7).

mod aliases;
mod config;
mod diagnosis;
mod error;
mod home;
mod management;
mod proxy;
mod query;
mod setup;
mod socks5;
mod tickets;
mod websocket;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Args, Parser, Subcommand};
use error::Result;
use nym_program::Common;

/// The mixnet for programs that know nothing of it.
#[derive(Parser)]
#[command(name = "nym-client", version, after_help = "To begin: nym-client -c NETWORK.env socks5 run")]
struct Cli {
    #[command(subcommand)]
    command: Command,
    #[command(flatten)]
    global: Global,
}

#[derive(Args)]
struct Global {
    /// The network's env file
    #[arg(short, long, short_alias = 'e', alias = "env-path", global = true, value_name = "FILE")]
    config_env_file: Option<PathBuf>,
    /// A known network: mainnet or sandbox
    #[arg(long, global = true, value_name = "NAME")]
    network: Option<String>,
    /// Kept for scripts; there is no banner
    #[arg(long, global = true, hide = true)]
    no_banner: bool,
    #[command(flatten)]
    common: Common,
}

#[derive(Subcommand)]
enum Command {
    /// A SOCKS proxy for curl, browsers and the like; connections leave the mixnet at an exit
    #[command(subcommand)]
    Socks5(management::Command<socks5::Options>),
    /// Sends and receives messages for programs that speak to a websocket
    #[command(subcommand)]
    Websocket(management::Command<websocket::Options>),
    /// Carries TCP connections to a proxy server
    ProxyClient(proxy::Client),
    /// Gives a TCP server an address in the mixnet
    ProxyServer(proxy::Server),
    /// Asks an exit whether it is there, what it is and where it connects to
    Query(query::Query),
    /// Says where a connection fails: chain, nym-api, gateway, each layer, exit
    Diagnose(diagnosis::Diagnose),
}

#[tokio::main]
async fn main() -> ExitCode {
    let Cli { command, global } = nym_program::parse_from(aliases::translate(std::env::args_os().collect()));
    global.common.start_log("warn");
    let done: Result<()> = match command {
        Command::Socks5(command) => Box::pin(command.run(&global)).await,
        Command::Websocket(command) => Box::pin(command.run(&global)).await,
        Command::ProxyClient(command) => Box::pin(command.run(&global)).await,
        Command::ProxyServer(command) => Box::pin(command.run(&global)).await,
        Command::Query(command) => Box::pin(command.run(&global)).await,
        Command::Diagnose(command) => Box::pin(command.run(&global)).await,
    };
    done.map_or_else(|error| global.common.output.fail(&error, error.exit()), |()| ExitCode::SUCCESS)
}
