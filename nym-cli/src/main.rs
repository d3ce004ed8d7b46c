//! `nym-cli`: see the library.

#[tokio::main]
async fn main() -> std::process::ExitCode {
    nym_cli::run().await
}
