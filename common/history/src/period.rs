//! Days, and the range of a request.

use nym_files::{format_date, quote};
use serde::Deserialize;

use crate::{Coverage, HistoryError, Result};

/// In seconds.
pub const DAY: i64 = 86_400;

/// The days that a request is about.
#[derive(Clone, Debug, Default, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct Period {
    /// The first UTC day, such as `2026-01-01`. By default it is the history's first.
    #[param(format = Date)]
    pub since: Option<String>,
    /// The last UTC day. By default it is the day of the last block.
    #[param(format = Date)]
    pub until: Option<String>,
    /// The `next` of the previous page, whose `since` and `until` must be repeated.
    pub cursor: Option<String>,
}

/// Which rows of a statement come first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum RowOrder {
    /// The earliest.
    #[default]
    Oldest,
    /// The latest.
    Newest,
}

/// A [`Period`] within the coverage. Days are the Unix seconds of their start.
pub(crate) struct Range {
    pub(crate) since: i64,
    pub(crate) until: i64,
    /// The time and the number of the page's first row.
    pub(crate) start: (i64, i64),
}

/// The Unix time at which a date begins.
///
/// # Errors
/// What to write instead.
pub fn parse_date(text: &str) -> Result<i64, &'static str> {
    let moment = nym_files::moment(text).ok().filter(|_| text.contains(['-', '/']) && !text.contains(':'));
    moment
        .map(|moment| moment.unix_timestamp())
        .ok_or("write an existing day from 1970 on, without a time, like 2027-01-31")
}

/// The start of a time's UTC day.
pub fn day_of(time: i64) -> i64 {
    time.saturating_sub(time.rem_euclid(DAY))
}

impl Period {
    pub(crate) fn within(&self, coverage: &Coverage) -> Result<Range> {
        let day = |name: &str, text: &Option<String>, default: i64| {
            let Some(text) = text else { return Ok(default) };
            parse_date(text).map_err(|advice| HistoryError::Request(format!("{name} is {}: {advice}", quote(text))))
        };
        let (since, until) = (day("since", &self.since, 0)?, day("until", &self.until, i64::MAX)?);
        if since > until {
            return Err(HistoryError::Request("since is later than until".into()));
        }
        let (since, until) = (since.max(day_of(coverage.first_time)), until.min(day_of(coverage.time)));
        if since > until {
            let (first, last) = (format_date(coverage.first_time), format_date(coverage.time));
            return Err(HistoryError::NotRecorded(format!("this history covers only {first} to {last}")));
        }
        let start = self.cursor.as_deref().map_or(Some((since, i64::MIN)), |cursor| match cursor.split_once('.') {
            Some((time, number)) => time.parse().ok().zip(number.parse().ok()),
            None => Some((cursor.parse().ok()?, i64::MIN)),
        });
        let advice = "cursor is not the `next` of a page with this since and until";
        let start = start.filter(|(time, _)| (since..until + DAY).contains(time));
        Ok(Range { since, until, start: start.ok_or_else(|| HistoryError::Request(advice.into()))? })
    }
}

impl Range {
    /// The days of a page that has at most `count` of them.
    pub(crate) fn days(&self, count: i64) -> (i64, i64) {
        let first = day_of(self.start.0);
        (first, self.until.min(first + (count - 1) * DAY))
    }

    pub(crate) fn cursor_after(&self, day: i64) -> Option<String> {
        (day < self.until).then(|| (day + DAY).to_string())
    }
}

pub(crate) fn days(first: i64, last: i64) -> impl Iterator<Item = i64> {
    (first / DAY..=last / DAY).map(|number| number * DAY)
}

impl Coverage {
    /// Whether the whole day lies in a gap.
    pub(crate) fn lacks(&self, day: i64) -> bool {
        self.gaps.iter().any(|gap| gap.from_time < day && day + DAY <= gap.to_time)
    }

    /// Whether the state at the day's start is unknown, or some of its blocks are.
    pub(crate) fn is_interrupted(&self, day: i64) -> bool {
        day <= self.first_time || self.gaps.iter().any(|gap| gap.from_time < day + DAY && day <= gap.to_time)
    }

    pub(crate) fn is_partial(&self, day: i64) -> bool {
        self.is_interrupted(day) || self.time < day + DAY
    }
}
