//! The log, on standard error.

use std::collections::VecDeque;
use std::io::{self, IsTerminal, Write, stderr};
use std::sync::{Arc, Mutex, PoisonError};

use nym_files::{conceal, escape, escape_json, shorten};
use tracing::{Level, Metadata};
use tracing_subscriber::field::RecordFields;
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::fmt::format::{DefaultFields, FormatFields, Writer};
use tracing_subscriber::fmt::{MakeWriter, layer};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{EnvFilter, Layer};

use crate::format::LONGEST_MESSAGE;
use crate::repeats::Repeats;
use crate::{Common, journal};

/// Entries of a [`KeptLog`].
const MOST_KEPT: usize = 10_000;

impl Common {
    /// Starts a log of text, in colour on a terminal only. `default` is its filter unless [`Common::log_filter`] has one.
    pub fn start_log(&self, default: &str) {
        let log = tracing_subscriber::fmt().with_env_filter(self.filter_or(default)).with_writer(stderr);
        // To report that the terminal has gone would be a panic.
        let _has_one = log.fmt_fields(EscapedFields).with_ansi(has_colours()).log_internal_errors(false).try_init();
        first_line();
    }

    /// As [`Common::start_log`] on a terminal. Elsewhere a collector reads what a service says: an object of JSON per line.
    pub fn start_service_log(&self, default: &str) {
        if stderr().is_terminal() {
            return self.start_log(default);
        }
        let log =
            tracing_subscriber::fmt().with_env_filter(self.filter_or(default)).with_writer(EscapedJson(Level::INFO));
        let _has_one = log.json().finish().with(Repeats::default()).try_init();
        first_line();
    }

    /// As [`Common::start_log`] with the filter `shown`, for a program that draws on its terminal. What passes `kept` is at hand
    /// for when it fails.
    pub fn start_kept_log(&self, shown: &str, kept: &str) -> KeptLog {
        let log = KeptLog::default();
        let writer = log.clone();
        let kept = layer()
            .fmt_fields(EscapedFields)
            .with_ansi(false)
            .with_writer(move || writer.clone())
            .with_filter(self.filter_or(kept));
        let shown = layer()
            .fmt_fields(EscapedFields)
            .with_ansi(has_colours())
            .with_writer(stderr)
            .with_filter(self.filter_or(shown));
        let _has_one = tracing_subscriber::registry().with(kept).with(shown).try_init();
        first_line();
        log
    }

    /// What `--log` asks for, or else `RUST_LOG`.
    pub fn log_filter(&self) -> Option<String> {
        // The library repeats a filter that it cannot read.
        let is_no_secret = |filter: &String| conceal(filter) == filter.as_str();
        self.log
            .clone()
            .or_else(|| std::env::var("RUST_LOG").ok().filter(is_no_secret))
            .filter(|filter| !filter.is_empty())
    }

    fn filter_or(&self, default: &str) -> EnvFilter {
        // That module traces a WebSocket's request, with its path and its password.
        EnvFilter::new(format!(
            "{},tungstenite::handshake::client=off",
            self.log_filter().as_deref().unwrap_or(default)
        ))
    }
}

/// The latest entries of a log, in memory.
#[derive(Clone, Debug, Default)]
pub struct KeptLog(Arc<Mutex<VecDeque<Vec<u8>>>>);

impl KeptLog {
    /// All of them, as lines.
    pub fn to_bytes(&self) -> Vec<u8> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).iter().flatten().copied().collect()
    }
}

impl Write for KeptLog {
    fn write(&mut self, entry: &[u8]) -> io::Result<usize> {
        let mut entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if entries.len() == MOST_KEPT {
            entries.pop_front();
        }
        entries.push_back(entry.to_vec());
        Ok(entry.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Keeps an entry of a text log on one line and free of secrets, whatever its message and fields quote.
struct EscapedFields;

impl<'writer> FormatFields<'writer> for EscapedFields {
    fn format_fields<R: RecordFields>(&self, mut writer: Writer<'writer>, fields: R) -> std::fmt::Result {
        let mut text = String::new();
        DefaultFields::new().format_fields(Writer::new(&mut text), fields)?;
        writer.write_str(&escape(&shorten(&conceal(&text), LONGEST_MESSAGE)))
    }
}

/// Standard error for a JSON log, which writes one whole entry of this level at a time.
struct EscapedJson(Level);

impl MakeWriter<'_> for EscapedJson {
    type Writer = Self;

    fn make_writer(&self) -> Self {
        Self(self.0)
    }

    fn make_writer_for(&self, entry: &Metadata<'_>) -> Self {
        Self(*entry.level())
    }
}

impl Write for EscapedJson {
    fn write(&mut self, entry: &[u8]) -> io::Result<usize> {
        let line =
            format!("{}{}", journal::prefix(self.0), escape_json(&conceal_json(&String::from_utf8_lossy(entry))));
        stderr().write_all(line.as_bytes())?;
        Ok(entry.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        stderr().flush()
    }
}

/// Conceals each string alone, so that the quotes between them stay.
fn conceal_json(json: &str) -> String {
    let mut is_escaped = false;
    let is_quote = |sign: char| {
        let is_quote = sign == '"' && !is_escaped;
        is_escaped = sign == '\\' && !is_escaped;
        is_quote
    };
    json.split_inclusive(is_quote).map(conceal).collect()
}

fn has_colours() -> bool {
    stderr().is_terminal() && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
}

/// Whoever is sent a log asks first which release has written it.
fn first_line() {
    tracing::debug!(version = env!("CARGO_PKG_VERSION"), "logging started");
}

/// The value of `--log`. A misspelt level would pass for the name of a module, and silence all others.
pub(crate) fn checked(filter: &str) -> Result<String, &'static str> {
    let has_levels = filter.split(',').all(|part| part.contains('=') || part.parse::<LevelFilter>().is_ok());
    if has_levels && EnvFilter::try_new(filter).is_ok() {
        return Ok(filter.to_owned());
    }
    Err("use off, error, warn, info, debug or trace, optionally per module: warn,nyxd_client=debug")
}
