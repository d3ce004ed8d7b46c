//! Times and durations as programs write them. A time outside the calendar is written as its number.

use std::time::Duration;

use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

/// Unix seconds in RFC 3339: `2027-01-24T13:17:34Z`.
pub fn format_time(unix_seconds: impl Into<i128>) -> String {
    let seconds = unix_seconds.into();
    utc(seconds).and_then(|time| time.format(&Rfc3339).ok()).unwrap_or_else(|| seconds.to_string())
}

/// The UTC date of Unix seconds: `2027-01-24`.
pub fn format_date(unix_seconds: impl Into<i128>) -> String {
    let seconds = unix_seconds.into();
    utc(seconds).map_or_else(|| seconds.to_string(), |time| time.date().to_string())
}

/// An exact duration, as commands take it: `1day 12h`.
pub fn format_duration(seconds: u64) -> String {
    humantime::format_duration(Duration::from_secs(seconds)).to_string()
}

/// A duration, rounded down to the unit that fits: `36 hours`.
pub fn format_span(seconds: impl Into<i128>) -> String {
    let seconds = seconds.into();
    match seconds {
        ..120 => format!("{seconds} s"),
        120..7200 => format!("{} minutes", seconds / 60),
        7200..172_800 => format!("{} hours", seconds / 3600),
        _ => format!("{} days", seconds / 86_400),
    }
}

fn utc(unix_seconds: i128) -> Option<OffsetDateTime> {
    OffsetDateTime::from_unix_timestamp(unix_seconds.try_into().ok()?).ok()
}
