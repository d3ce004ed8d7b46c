//! The monotonic clock and the wall clock. Timers are tokio's, and `tokio::time::Instant` reads the same clock as [`now`].

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use time::OffsetDateTime;

/// Unix time has no leap seconds.
pub const SECONDS_PER_DAY: u64 = 86_400;

/// The monotonic time, for code whose interface has the standard library's type.
pub fn now() -> Instant {
    tokio::time::Instant::now().into_std()
}

/// The time since a reading of [`now`]. `Instant::elapsed` would read the system's clock, also in a simulation.
pub fn elapsed(since: Instant) -> Duration {
    now().saturating_duration_since(since)
}

/// The wall clock.
pub fn system_time() -> SystemTime {
    crate::runtime::simulator().map_or_else(SystemTime::now, |simulator| simulator.system_time())
}

/// The wall clock as a date.
pub fn now_utc() -> OffsetDateTime {
    system_time().into()
}

/// The wall clock in seconds since 1970, or 0 if it is set to an earlier time.
pub fn unix_seconds() -> u64 {
    system_time().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs())
}
