//! The `localnet` program.

use std::{
    io::{IsTerminal, stderr},
    process::ExitCode,
};

use clap::{Parser, Subcommand};
use localnet::{Options, Prompt};
use nym_program::{Common, Exit};

/// What is logged unless `--log` says otherwise. Signers warn of nodes at private addresses, where all of a localnet's are; whether
/// they know the nodes is a step of the walk, before which the nodes would say that they are not listed; so is the user who spends
/// a ticket twice.
const LOG: &str = "warn,nym_api::directory=error,nym_api::spending=error,nym_node::standing=error";
/// On a terminal the screen says what fails. That leaves the warnings of options that are dangerous.
const LOG_ON_A_TERMINAL: &str = "off,nyxlet::nyxlet=warn,nym_api::service::roles=warn";

#[derive(Parser)]
#[command(name = "localnet", version, about, args_conflicts_with_subcommands = true)]
struct Cli {
    #[command(flatten)]
    options: Options,
    #[command(flatten)]
    common: Common,
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Subcommand)]
enum Command {
    Client(Prompt),
}

#[tokio::main]
async fn main() -> ExitCode {
    let Cli { options, common, command } = nym_program::parse();
    common.start_log(if stderr().is_terminal() { LOG_ON_A_TERMINAL } else { LOG });
    let result = match command {
        Some(Command::Client(prompt)) => prompt.run(common.output).await,
        None => match nym_program::stop_signal() {
            Ok(stop) => localnet::run(&options, &common, Box::pin(stop)).await,
            Err(error) => return common.output.fail(&error, Exit::Other),
        },
    };
    match result {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => Exit::Other.into(),
        Err(error) => common.output.fail(&error, error.exit()),
    }
}
