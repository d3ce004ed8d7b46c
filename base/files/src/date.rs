//! Dates and times.

use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use crate::is_digits;

/// As seconds this is in the year 5138, as milliseconds in 1973.
const TOO_MANY_SECONDS: i64 = 100_000_000_000;

/// Why a text is not a moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum DateError {
    /// It has none of the accepted forms, or the calendar has no such day.
    #[error("write an existing date with the year first, like 2027-01-31 or 2027-01-31T12:00:00Z, or Unix seconds")]
    Malformed,
    /// Eight digits that are both a date and a Unix time in 1970.
    #[error("it is ambiguous, as Unix seconds it is in 1970: write a date with hyphens, like 2027-01-31")]
    Ambiguous,
    /// A time of day without a zone.
    #[error("the time has no zone: add Z for UTC, or an offset like +02:00")]
    NoZone,
    /// A number too large for seconds.
    #[error("it looks like milliseconds: write Unix seconds, or a date like 2027-01-31")]
    Milliseconds,
    /// It is before the Unix epoch.
    #[error("it is before 1970")]
    TooEarly,
}

/// Reads Unix seconds, a date with the year first (midnight UTC), or such a date with a time and its zone.
///
/// # Errors
/// [`DateError`].
pub fn moment(text: &str) -> Result<OffsetDateTime, DateError> {
    let text = text.trim();
    if !is_digits(text) {
        return calendar(&text.to_ascii_uppercase());
    }
    if text.len() == 8 && calendar(&format!("{}-{}-{}", &text[..4], &text[4..6], &text[6..])).is_ok() {
        return Err(DateError::Ambiguous);
    }
    let seconds = text.parse().ok().filter(|seconds| *seconds < TOO_MANY_SECONDS);
    seconds.and_then(|seconds| OffsetDateTime::from_unix_timestamp(seconds).ok()).ok_or(DateError::Milliseconds)
}

/// As [`moment`], in whole seconds since the Unix epoch.
///
/// # Errors
/// [`DateError`].
pub fn unix_seconds(text: &str) -> Result<u64, DateError> {
    moment(text).map(|moment| moment.unix_timestamp().unsigned_abs())
}

/// Completes the text to RFC 3339.
fn calendar(text: &str) -> Result<OffsetDateTime, DateError> {
    let (date, time) = text.split_once(['T', ' ']).unwrap_or((text, "00:00Z"));
    let [year, month, day] = date.splitn(3, ['-', '/']).collect::<Vec<_>>()[..] else {
        return Err(DateError::Malformed);
    };
    let (clock, zone) = time.split_at(time.find(['Z', 'U', '+', '-']).unwrap_or(time.len()));
    let seconds = if clock.matches(':').count() == 1 { ":00" } else { "" };
    let offset = if matches!(zone, "" | "UTC") { "Z" } else { zone };
    match OffsetDateTime::parse(&format!("{year}-{month:0>2}-{day:0>2}T{}{seconds}{offset}", clock.trim()), &Rfc3339) {
        Err(_) => Err(DateError::Malformed),
        Ok(_) if zone.is_empty() => Err(DateError::NoZone),
        Ok(moment) if moment < OffsetDateTime::UNIX_EPOCH => Err(DateError::TooEarly),
        Ok(moment) => Ok(moment),
    }
}
