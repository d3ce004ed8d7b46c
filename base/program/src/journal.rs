//! Priorities of log lines for systemd's journal, so that `journalctl -p warning` finds warnings and errors.

use std::sync::LazyLock;

use tracing::Level;

/// The prefix that gives a line on standard error its priority (`sd-daemon(3)`). It is empty unless the journal reads that
/// stream. The journal removes it.
pub(crate) fn prefix(level: Level) -> &'static str {
    static IS_JOURNAL: LazyLock<bool> = LazyLock::new(|| is_journal().unwrap_or(false));
    match level {
        _ if !*IS_JOURNAL => "",
        Level::ERROR => "<3>",
        Level::WARN => "<4>",
        Level::INFO => "<6>",
        _ => "<7>",
    }
}

/// A child process inherits the variable even if its stream is redirected, so the device and inode have to match.
#[cfg(unix)]
fn is_journal() -> Option<bool> {
    use std::os::fd::AsFd;
    use std::os::unix::fs::MetadataExt;

    let named = std::env::var("JOURNAL_STREAM").ok()?;
    let stream = std::fs::File::from(std::io::stderr().as_fd().try_clone_to_owned().ok()?).metadata().ok()?;
    Some(named == format!("{}:{}", stream.dev(), stream.ino()))
}

#[cfg(not(unix))]
fn is_journal() -> Option<bool> {
    None
}
