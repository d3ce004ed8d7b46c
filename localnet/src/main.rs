//! The `localnet` program.

use std::{io::IsTerminal, process::ExitCode};

use clap::{Parser, Subcommand};
use localnet::{Options, Prompt};

/// What is said unless `RUST_LOG` is set. Signers warn of nodes at private addresses, where all of a localnet's are; whether they
/// know the nodes is a step of the walk, before which the nodes would say that they are not listed; so is the user who spends a
/// ticket twice.
const LOG: &str = "warn,nym_api::directory=error,nym_api::spending=error,nym_node::standing=error";

#[derive(Parser)]
#[command(name = "localnet", version, about, args_conflicts_with_subcommands = true)]
struct Cli {
    #[command(flatten)]
    options: Options,
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Subcommand)]
enum Command {
    Client(Prompt),
}

#[tokio::main]
async fn main() -> ExitCode {
    tracing_subscriber::fmt()
        .with_env_filter(tracing_subscriber::EnvFilter::try_from_default_env().unwrap_or_else(|_| LOG.into()))
        .with_writer(std::io::stderr)
        .with_ansi(std::io::stderr().is_terminal())
        .init();
    let Cli { options, command } = Cli::parse();
    let result = match command {
        Some(Command::Client(prompt)) => prompt.run().await,
        None => localnet::run(&options, Box::pin(stop())).await,
    };
    match result {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            #[allow(clippy::print_stderr, reason = "the one place where an error reaches a person")]
            {
                eprintln!("error: {error}");
            }
            ExitCode::FAILURE
        }
    }
}

/// Ctrl-C, or a request to end. Without a handler the program would end anyway, only less tidily.
async fn stop() {
    #[cfg(unix)]
    if let Ok(mut terminate) = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate()) {
        tokio::select! {
            _ = tokio::signal::ctrl_c() => {}
            _ = terminate.recv() => {}
        }
        return;
    }
    let _ = tokio::signal::ctrl_c().await;
}
