//! `nym-client`: the mixnet for programs that know nothing of it (`docs/clients.md`; `docs/protocol/clients-and-exit.md` 2.7, 3.5–3.7).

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

/// Mixnet client: SOCKS5 proxy, WebSocket API and TCP proxy.
#[derive(Parser)]
#[command(name = "nym-client", version = nym_program::VERSION, after_help = "Example: nym-client -c NETWORK.env socks5 run")]
struct Cli {
    #[command(subcommand)]
    command: Command,
    #[command(flatten)]
    global: Global,
}

#[derive(Args)]
struct Global {
    /// Env file that describes the network
    #[arg(short, long, short_alias = 'e', alias = "env-path", global = true, value_name = "FILE")]
    config_env_file: Option<PathBuf>,
    /// Built-in network: mainnet or sandbox
    #[arg(long, global = true, value_name = "NAME")]
    network: Option<String>,
    /// Accepted for compatibility; has no effect
    #[arg(long, global = true, hide = true)]
    no_banner: bool,
    #[command(flatten)]
    common: Common,
}

#[derive(Subcommand)]
enum Command {
    /// SOCKS proxy for curl, browsers and other programs; connections leave the mixnet at an exit
    #[command(subcommand)]
    Socks5(management::Command<socks5::Options>),
    /// WebSocket API for sending and receiving mixnet messages
    #[command(subcommand)]
    Websocket(management::Command<websocket::Options>),
    /// Forward local TCP connections through the mixnet to a proxy server
    ProxyClient(proxy::Client),
    /// Expose a TCP server at a mixnet address
    ProxyServer(proxy::Server),
    /// Ping an exit, or query its version and exit policy
    Query(query::Query),
    /// Find where a connection fails: chain, nym-api, gateway, mix layers or exit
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
