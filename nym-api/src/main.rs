//! The quorum service as a program.

mod commands;

#[tokio::main]
async fn main() -> std::process::ExitCode {
    nym_program::heap::keep_arenas_small();
    let cli: commands::Cli = nym_program::parse();
    let output = cli.common.output;
    cli.run().await.unwrap_or_else(|error| output.fail(error.as_ref(), commands::exit_of(&error)))
}
