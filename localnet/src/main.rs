//! The `localnet` program.

use std::io::{IsTerminal, Write, stderr};
use std::process::ExitCode;

use clap::{Parser, Subcommand};
use localnet::{LocalnetError, Options, Prompt, RehearsalCommand};
use nym_program::{Common, Exit, KeptLog};

/// What is logged unless `--log` says otherwise. Signers warn of nodes at private addresses, where all of a localnet's are; whether
/// they know the nodes is a step of the walk, before which the nodes would say that they are not listed; so is the user who spends
/// a ticket twice.
const LOG: &str = "warn,nym_api::directory=error,nym_api::spending=error,nym_node::standing=error";
/// On a terminal the screen says what fails. That leaves the warnings of options that are dangerous.
const LOG_ON_A_TERMINAL: &str = "off,nyxlet::nyxlet=warn,nym_api::service::roles=warn";

#[derive(Parser)]
#[command(name = "localnet", version = nym_program::VERSION, about, args_conflicts_with_subcommands = true)]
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
    Rehearse(RehearsalCommand),
}

#[tokio::main]
async fn main() -> ExitCode {
    let Cli { options, common, command } = nym_program::parse();
    let prompt = match command {
        Some(Command::Rehearse(rehearsal)) => return rehearsal.run(&common),
        Some(Command::Client(prompt)) => Some(prompt),
        None => None,
    };
    let unseen = if stderr().is_terminal() && common.log_filter().is_none() {
        common.start_kept_log(LOG_ON_A_TERMINAL, &format!("{LOG},localnet::program=info"))
    } else {
        common.start_log(LOG);
        KeptLog::default()
    };
    // Its servers share this process's files. Each reports in its health checks if they are too few.
    nym_server::open_files::raise(0);
    let result = match prompt {
        Some(prompt) => prompt.run(common.output).await,
        None => match nym_program::stop_signal() {
            Ok(stop) => localnet::run(&options, &common, Box::pin(stop)).await,
            Err(error) => return common.output.fail(&error, Exit::Other),
        },
    };
    if !matches!(result, Ok(true) | Err(LocalnetError::Interrupted)) {
        leave(&unseen.to_bytes());
    }
    match result {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => Exit::Other.into(),
        Err(error) => common.output.fail(&error, error.exit()),
    }
}

/// Puts the log that the terminal has not shown into a file and names that, or else shows it after all.
fn leave(log: &[u8]) {
    if log.is_empty() {
        return;
    }
    let file = std::env::temp_dir().join(format!("nym-localnet-{:016x}.log", rand::random::<u64>()));
    let _closed = match nym_files::create_private(&file, log) {
        Ok(()) => writeln!(stderr(), "the log is in {}", file.display()),
        Err(_) => stderr().write_all(log),
    };
}

/// As in `nyxlet`, whose chain runs in this process.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
