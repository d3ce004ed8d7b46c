//! `nym-cli`: see the library.

use std::io::Write;
use std::process::ExitCode;

#[tokio::main]
async fn main() -> ExitCode {
    let cli = nym_cli::Cli::of_this_process();
    cli.common().start_log("warn");
    let format = cli.common().output;
    let print = |text: String| {
        // A reader that has gone away, as in `nym-cli … | head -1`, is not a failure of the command.
        let _closed = writeln!(std::io::stdout().lock(), "{text}");
    };
    match nym_cli::run_with(cli, print).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            tracing::debug!("{error}");
            let _closed = writeln!(std::io::stderr().lock(), "{}", error.report(format));
            error.exit_code().into()
        }
    }
}
