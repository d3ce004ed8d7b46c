//! Times for people.

use nym_files::{format_span, format_time};

/// `in 3 days`, `now` or `2 hours ago`.
pub fn relative(unix_seconds: u64, now: u64) -> String {
    match unix_seconds.cmp(&now) {
        std::cmp::Ordering::Greater => format!("in {}", format_span(unix_seconds - now)),
        std::cmp::Ordering::Equal => "now".to_owned(),
        std::cmp::Ordering::Less => format!("{} ago", format_span(now - unix_seconds)),
    }
}

/// A contract's refusal, with a date for each `1800796654 (Unix time)`.
pub fn with_dates(refusal: &str) -> String {
    const MARK: &str = " (Unix time)";
    let dated = refusal.split_inclusive(MARK).map(|part| {
        let parsed = part.strip_suffix(MARK).and_then(|part| {
            let (before, seconds) = part.rsplit_once(' ')?;
            Some(format!("{before} {}", format_time(seconds.parse::<u64>().ok()?)))
        });
        parsed.unwrap_or_else(|| part.to_owned())
    });
    dated.collect()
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
