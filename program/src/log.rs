//! The log, on standard error.

use std::io::{IsTerminal, stderr};

use tracing_subscriber::{EnvFilter, filter::LevelFilter};

use crate::Common;

impl Common {
    /// Starts a log of text, in colour on a terminal only. `default` is its filter unless [`Common::log_filter`] has one.
    pub fn start_log(&self, default: &str) {
        let colours = stderr().is_terminal() && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty());
        let log = tracing_subscriber::fmt().with_env_filter(self.filter_or(default)).with_writer(stderr);
        // To report that the terminal has gone would be a panic.
        let _has_one = log.with_ansi(colours).log_internal_errors(false).try_init();
        first_line();
    }

    /// As [`Common::start_log`] on a terminal. Elsewhere a collector reads what a service says: an object of JSON per line.
    pub fn start_service_log(&self, default: &str) {
        if stderr().is_terminal() {
            return self.start_log(default);
        }
        let log = tracing_subscriber::fmt().with_env_filter(self.filter_or(default)).with_writer(stderr);
        let _has_one = log.json().try_init();
        first_line();
    }

    /// What `--log` asks for, or else `RUST_LOG`.
    pub fn log_filter(&self) -> Option<String> {
        self.log.clone().or_else(|| std::env::var("RUST_LOG").ok()).filter(|filter| !filter.is_empty())
    }

    fn filter_or(&self, default: &str) -> EnvFilter {
        EnvFilter::new(self.log_filter().as_deref().unwrap_or(default))
    }
}

/// Whoever is sent a log asks first which release has written it.
fn first_line() {
    tracing::debug!(version = env!("CARGO_PKG_VERSION"), "the log begins");
}

/// The value of `--log`. A misspelt level would pass for the name of a module, and silence all others.
pub(crate) fn checked(filter: &str) -> Result<String, &'static str> {
    let has_levels = filter.split(',').all(|part| part.contains('=') || part.parse::<LevelFilter>().is_ok());
    if has_levels && EnvFilter::try_new(filter).is_ok() {
        return Ok(filter.to_owned());
    }
    Err("give off, error, warn, info, debug or trace, also for single modules: warn,nyxd_client=debug")
}
