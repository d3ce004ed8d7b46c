//! What programs written for the published SDK call of `nym-bin-common` (`docs/protocol/clients-and-exit.md` 2).

pub mod build_information;

/// A log on standard error.
pub mod logging {
    use std::io::{IsTerminal, stderr};

    use tracing::Subscriber;
    pub use tracing_subscriber;
    use tracing_subscriber::fmt::MakeWriter;
    use tracing_subscriber::layer::SubscriberExt;
    use tracing_subscriber::registry::LookupSpan;
    use tracing_subscriber::util::SubscriberInitExt;
    use tracing_subscriber::{EnvFilter, Layer};

    /// Starts the log of [`build_tracing_logger`]. A program that has a log already keeps it.
    pub fn setup_tracing_logger() {
        let _ = build_tracing_logger().try_init();
    }

    /// Writes to standard error what [`default_tracing_env_filter`] lets through. More layers may be added.
    pub fn build_tracing_logger() -> impl SubscriberExt + for<'a> LookupSpan<'a> + Send + Sync {
        tracing_subscriber::registry().with(default_tracing_env_filter()).with(default_tracing_fmt_layer(stderr))
    }

    /// What `RUST_LOG` asks for, or else level `info`.
    pub fn default_tracing_env_filter() -> EnvFilter {
        EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new("info"))
    }

    /// A line of text for each event, in colour if standard error is a terminal.
    pub fn default_tracing_fmt_layer<S, W>(writer: W) -> impl Layer<S> + Send + Sync + 'static
    where
        S: Subscriber + for<'a> LookupSpan<'a>,
        W: for<'a> MakeWriter<'a> + Send + Sync + 'static,
    {
        tracing_subscriber::fmt::layer().with_ansi(stderr().is_terminal()).with_writer(writer)
    }

    /// A line that names a program.
    pub fn banner(name: &str, version: &str) -> String {
        format!("{name} {version}")
    }

    /// Prints the [`banner`] if standard output is a terminal.
    #[allow(clippy::print_stdout, reason = "this is what it is for")]
    pub fn maybe_print_banner(name: &str, version: &str) {
        if std::io::stdout().is_terminal() {
            println!("{}", banner(name, version));
        }
    }
}
