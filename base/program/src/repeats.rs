//! Keeps the retries of an outage out of a service's log.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use tracing::field::Field;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::layer::Context;

const QUIET: Duration = Duration::from_secs(600);
const MAX_KEPT: usize = 256;

/// Leaves out a warning or an error that the log has had within ten minutes, word for word. Any entry of the level `info` starts
/// anew, since it may have reported a recovery.
#[derive(Default)]
pub(crate) struct Repeats(Mutex<BTreeMap<String, Instant>>);

impl<S: Subscriber> Layer<S> for Repeats {
    fn event_enabled(&self, event: &Event<'_>, _: Context<'_, S>) -> bool {
        let level = *event.metadata().level();
        if level > Level::INFO {
            return true;
        }
        let mut text = event.metadata().target().to_owned();
        event.record(&mut |_: &Field, value: &dyn std::fmt::Debug| _ = write!(text, " {value:?}"));
        is_news(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner), level, text, Instant::now())
    }
}

fn is_news(logged: &mut BTreeMap<String, Instant>, level: Level, text: String, now: Instant) -> bool {
    if level == Level::INFO || logged.len() >= MAX_KEPT {
        logged.clear();
    }
    let is_new = logged.get(&text).is_none_or(|at| now.duration_since(*at) >= QUIET);
    if is_new {
        logged.insert(text, now);
    }
    is_new
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_is_logged_again_only_after_a_recovery_or_ten_minutes() {
        let mut logged = BTreeMap::new();
        let start = Instant::now();
        for (seconds, level, text, is_logged) in [
            (0, Level::WARN, "silent", true),
            (1, Level::ERROR, "full", true),
            (599, Level::WARN, "silent", false),
            (600, Level::WARN, "silent", true),
            (601, Level::WARN, "silent", false),
            (602, Level::INFO, "it answers", true),
            (603, Level::INFO, "it answers", true),
            (604, Level::WARN, "silent", true),
        ] {
            let now = start + Duration::from_secs(seconds);
            assert_eq!(is_news(&mut logged, level, text.to_owned(), now), is_logged, "{seconds}");
        }
    }
}
