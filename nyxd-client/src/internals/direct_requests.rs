//! When a client last sent a request to the chain, a nym-api or a credential proxy (`docs/anonymity.md`).

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use crate::machine_time;

/// Seconds after a request in which a payment gets a warning.
const LINKABLE: u64 = 60;

static LAST: Mutex<LastRequest> = Mutex::new(LastRequest { time: None, file: None });

struct LastRequest {
    /// Of this process, in Unix seconds.
    time: Option<i64>,
    /// The same for all processes that use the client's folder.
    file: Option<PathBuf>,
}

/// Shares the time of the last request with the other commands that use this folder.
pub fn record_requests_in(folder: &Path) {
    LAST.lock().unwrap_or_else(PoisonError::into_inner).file = Some(folder.join("last_request"));
}

/// What to tell the user of a payment that is made now.
pub fn timing_warning() -> Option<&'static str> {
    LAST.lock().unwrap_or_else(PoisonError::into_inner).is_recent(machine_time()).then_some(
        "this payment closely follows a direct request to the network's servers, so a signer could link it to your IP address \
         (see docs/anonymity.md)",
    )
}

pub(crate) fn note() {
    LAST.lock().unwrap_or_else(PoisonError::into_inner).note(machine_time());
}

impl LastRequest {
    fn note(&mut self, now: i64) {
        // Without a sync, because this runs on the runtime's thread and the time matters only for a minute.
        let open = |file| nym_keyfiles::owner_only().write(true).create(true).truncate(true).open(file);
        if self.time.replace(now) != Some(now)
            && let Some(file) = &self.file
            && let Err(error) = open(file).and_then(|mut file| write!(file, "{now}"))
        {
            tracing::debug!(%error, "cannot save the time of a request");
        }
    }

    fn is_recent(&self, now: i64) -> bool {
        let stored = self.file.as_ref().and_then(|file| std::fs::read_to_string(file).ok()?.parse().ok());
        self.time.into_iter().chain(stored).any(|time| now.abs_diff(time) < LINKABLE)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a failed unwrap is a failed test")]

    use super::*;

    #[test]
    fn the_next_command_knows_of_a_request_for_a_minute() {
        let folder = tempfile::tempdir().unwrap();
        let command = || LastRequest { time: None, file: Some(folder.path().join("last_request")) };
        assert!(!command().is_recent(1000));
        command().note(1000);
        assert_eq!([1059, 1060].map(|now| command().is_recent(now)), [true, false]);
    }
}
