//! The quorum service as a program.

mod commands;

/// A request is many small allocations, of which some are freed on other threads.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[tokio::main]
async fn main() -> std::process::ExitCode {
    let cli: commands::Cli = nym_program::parse();
    let output = cli.common.output;
    cli.run().await.unwrap_or_else(|error| output.fail(error.as_ref(), commands::exit_of(&error)))
}
