//! The checks of a running server.

use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, RandomState};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use nym_program::{Check, Verdict};
use serde::{Deserialize, Serialize};

use super::{Cause, Fact};

/// The latest check of each name.
#[derive(Debug, Default)]
pub struct Live {
    process: OnceLock<u64>,
    checks: Mutex<BTreeMap<&'static str, Check>>,
}

/// The body of `health/checks`. Anybody can read it, so it has no details: they name files, addresses and free space.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// Whether no check has failed.
    pub ok: bool,
    /// Drawn at each start, so that a copy of a server differs from the original.
    pub process: u64,
    /// What the process has observed so far.
    pub checks: Vec<Entry>,
    /// From a signer: a tag of its RPC node's address, which only the holder of its identity key can compute.
    pub rpc: Option<String>,
}

/// A check in a [`Report`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// What was checked.
    pub name: String,
    /// How it went.
    pub result: Verdict,
    /// The [label](Cause::label), which may be one of a later release.
    pub cause: Option<String>,
}

impl Live {
    /// Judges a fact, and logs a cause when it appears and when it goes.
    pub fn observe(&self, fact: &Fact) {
        let check = fact.judge();
        let (before, detail) = (self.record(check.clone()), &check.detail);
        match (before, check.cause) {
            (before, now) if before == now => {}
            (_, Some(cause)) if check.result == Verdict::Bad => tracing::error!(cause, "{detail}"),
            (_, Some(cause)) => tracing::warn!(cause, "{detail}"),
            (before, None) => tracing::info!(cause = before, "this fault is no longer observed"),
        }
    }

    /// Keeps a check that the caller logs itself. Returns the cause of the one that it replaces.
    pub fn record(&self, check: Check) -> Option<&'static str> {
        self.checks().insert(check.name, check)?.cause
    }

    /// Whether a cause is present.
    pub fn has(&self, cause: Cause) -> bool {
        self.checks().values().any(|check| check.cause == Some(cause.label()))
    }

    /// The ID of this process. It has 52 bits, so that every reader of JSON gets it exactly.
    pub fn process(&self) -> u64 {
        *self.process.get_or_init(|| RandomState::new().hash_one(0_u8) >> 12)
    }

    /// What others may know.
    pub fn report(&self) -> Report {
        let entry = |check: &Check| Entry {
            name: check.name.to_owned(),
            result: check.result,
            cause: check.cause.map(str::to_owned),
        };
        let checks: Vec<Entry> = self.checks().values().map(entry).collect();
        let ok = checks.iter().all(|check| check.result != Verdict::Bad);
        Report { ok, process: self.process(), checks, rpc: None }
    }

    fn checks(&self) -> MutexGuard<'_, BTreeMap<&'static str, Check>> {
        self.checks.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Report {
    /// Whether the process reports this cause.
    pub fn has(&self, cause: Cause) -> bool {
        self.checks.iter().any(|check| check.cause.as_deref() == Some(cause.label()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_follows_the_latest_facts_and_names_its_process() {
        let live = Live::default();
        for (free, ok, causes) in
            [(0, false, [true, false]), (5_000_000, true, [false, true]), (1 << 40, true, [false; 2])]
        {
            live.observe(&Fact::Disk { free: Some(free), reserve: 1 << 30, takes_writes: None });
            let report = live.report();
            assert_eq!((report.ok, [Cause::Disk, Cause::DiskLow].map(|cause| report.has(cause))), (ok, causes));
            assert_eq!((live.has(Cause::Disk), report.process), (causes[0], live.process()));
        }
        assert_ne!(live.process(), Live::default().process());
    }
}
