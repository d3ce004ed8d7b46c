//! Times and amounts for people.

use std::time::Duration;

use cosmwasm_std::{Coin, Decimal};
use nym_network::ChainDetails;
use time::OffsetDateTime;

/// Unix seconds in RFC 3339.
pub fn moment(unix_seconds: u64) -> String {
    let time = i64::try_from(unix_seconds).ok().and_then(|seconds| OffsetDateTime::from_unix_timestamp(seconds).ok());
    let Some(time) = time else { return unix_seconds.to_string() };
    format!("{}T{:02}:{:02}:{:02}Z", time.date(), time.hour(), time.minute(), time.second())
}

/// An exact duration, as commands take it: `1day 12h`.
pub fn period(seconds: u64) -> String {
    humantime::format_duration(Duration::from_secs(seconds)).to_string()
}

/// A duration, rounded down to the unit that fits: `36 hours`.
pub fn span(seconds: u64) -> String {
    match seconds {
        ..120 => format!("{seconds} s"),
        120..7200 => format!("{} minutes", seconds / 60),
        7200..172_800 => format!("{} hours", seconds / 3600),
        _ => format!("{} days", seconds / 86_400),
    }
}

/// `in 3 days`, `now` or `2 hours ago`.
pub fn relative(unix_seconds: u64, now: u64) -> String {
    match unix_seconds.cmp(&now) {
        std::cmp::Ordering::Greater => format!("in {}", span(unix_seconds - now)),
        std::cmp::Ordering::Equal => "now".to_owned(),
        std::cmp::Ordering::Less => format!("{} ago", span(now - unix_seconds)),
    }
}

/// A contract's refusal, with a date for each `1800796654 (Unix time)`.
pub fn with_dates(refusal: &str) -> String {
    const MARK: &str = " (Unix time)";
    let dated = refusal.split_inclusive(MARK).map(|part| {
        let parsed = part.strip_suffix(MARK).and_then(|part| {
            let (before, seconds) = part.rsplit_once(' ')?;
            Some(format!("{before} {}", moment(seconds.parse().ok()?)))
        });
        parsed.unwrap_or_else(|| part.to_owned())
    });
    dated.collect()
}

/// `1500000unym` is `1.5 nym`. Coins that the network does not describe stay in base units.
pub(crate) fn amount(coin: &Coin, units: &ChainDetails) -> String {
    let known = [&units.mix_denom, &units.stake_denom].into_iter().find(|denom| denom.base == coin.denom);
    let shown = known.and_then(|denom| {
        Some(format!("{} {}", Decimal::from_atomics(coin.amount, denom.display_exponent).ok()?, denom.display))
    });
    shown.unwrap_or_else(|| format!("{} {}", coin.amount, nym_files::escape(&coin.denom)))
}

#[cfg(test)]
mod tests {
    use super::{relative, with_dates};

    #[test]
    fn times_are_dates_and_spans() {
        assert_eq!(with_dates("from 1800796654 (Unix time), after"), "from 2027-01-24T13:17:34Z, after");
        assert_eq!(with_dates("at noon (Unix time)"), "at noon (Unix time)");
        assert_eq!([0, 7200, 266_400].map(|time| relative(time, 7200)), ["2 hours ago", "now", "in 3 days"]);
    }
}
