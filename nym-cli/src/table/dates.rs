//! Dates and times as services export them and spreadsheets save them.

use clap::ValueEnum;
use nym_files::{AmountError, quote};
use nym_io::clock::SECONDS_PER_DAY;
use time::{Date, Month};

use super::Fault;
use super::decimal::scaled;

const DAY: i64 = SECONDS_PER_DAY.cast_signed();
const ORDERS: [DateOrder; 3] = [DateOrder::Dmy, DateOrder::Mdy, DateOrder::Ymd];
const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];
const WEEKDAYS: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];
/// 1970-01-01 in a spreadsheet's count of days.
const SERIAL_EPOCH: i64 = 25_569;
/// The most by which a Unix time changes when a spreadsheet rounds it to six digits, in seconds.
const ROUNDING: i64 = 5_000;
const NO_DATE: &str = "write an existing day from 1970 on, like 2027-01-31";

/// How to read `01/02/2027`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum DateOrder {
    /// Day, month, year
    Dmy,
    /// Month, day, year
    Mdy,
    /// Year, month, day
    Ymd,
}

/// A cell with a date.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Stamp {
    /// The date's midnight in Unix seconds, for each order in which the date exists.
    dates: [Option<i64>; 3],
    /// Seconds from then to the cell's time in UTC, if it has a time.
    pub(crate) clock: Option<i64>,
    /// Whether it is a Unix time, a spreadsheet's count of days, or like `20270131`.
    pub(crate) is_number: bool,
}

impl Stamp {
    /// A time without a zone is in UTC. Midnight stands for its date in every zone.
    pub(crate) fn read(cell: &str) -> Result<Self, &'static str> {
        let text = cell.trim_start_matches('\'').to_ascii_lowercase();
        let Some(colon) = text.find(':') else {
            return Self::written(&text, None).or_else(|_| Self::number(&text));
        };
        let date = text[..colon].trim_end_matches(|letter: char| letter.is_ascii_digit());
        let clock =
            clock(&text[date.len()..]).ok_or("write the time like 12:00:00, with UTC or an offset like +01:00")?;
        Self::written(date.strip_suffix('t').unwrap_or(date), Some(clock))
    }

    /// In Unix seconds.
    pub(crate) fn time(self, order: DateOrder) -> Option<i64> {
        Some(self.dates[order as usize]? + self.clock.unwrap_or(0))
    }

    fn written(text: &str, clock: Option<i64>) -> Result<Self, &'static str> {
        let is_name = |name: &str, word: &str| word.len() >= 3 && name.starts_with(word);
        let month = |word: &str| (1..).zip(MONTHS).find(|(_, name)| is_name(name, word)).map(|(number, _)| number);
        let is_part = |word: &&str| !word.is_empty() && !WEEKDAYS.iter().any(|name| is_name(name, word));
        let parts = Vec::from_iter(text.split(|letter: char| !letter.is_alphanumeric()).filter(is_part).take(4));
        let [first, second, third] = parts[..] else { return Err(NO_DATE) };
        let date = |year: &str, name: &str, day: &str| {
            let century = [(2, 2000), (4, 0)].into_iter().find(|(digits, _)| *digits == year.len())?.1;
            let month = month(name).or_else(|| name.parse().ok().filter(|_| name.len() <= 2))?;
            midnight(century + year.parse::<i32>().ok()?, month, day.parse().ok().filter(|_| day.len() <= 2)?)
        };
        let [dmy, mdy, ymd] = [date(third, second, first), date(third, first, second), date(first, second, third)];
        let dates = if first.len() == 4 && month(first).is_none() {
            [ymd; 3]
        } else if month(first).is_some() {
            [mdy; 3]
        } else if month(second).is_some() || text.contains('.') {
            // No country puts the month first between points.
            [dmy; 3]
        } else {
            [dmy, mdy, ymd.filter(|_| text.contains('-'))]
        };
        dates.iter().any(Option::is_some).then_some(Self { dates, clock, is_number: false }).ok_or(NO_DATE)
    }

    /// The ranges of the three kinds do not overlap between the years 2002 and 2200.
    fn number(text: &str) -> Result<Self, &'static str> {
        const ONE: u128 = 1_000_000_000;
        let value = match scaled(text, 9, None) {
            Err(AmountError::Ambiguous { grouped, .. }) => scaled(&grouped, 9, None),
            value => value,
        };
        let value = value.map_err(|_| NO_DATE)?;
        let (whole, fraction) = (i64::try_from(value / ONE).map_err(|_| NO_DATE)?, value % ONE);
        let stamp = |date: i64, clock: Option<i64>| Self { dates: [Some(date); 3], clock, is_number: true };
        if (36_526..110_000).contains(&whole) {
            let seconds = i64::try_from(fraction * u128::from(SECONDS_PER_DAY) / ONE).ok();
            return Ok(stamp((whole - SERIAL_EPOCH) * DAY, seconds.filter(|_| fraction > 0)));
        }
        if (20_000_101..22_010_101).contains(&whole) {
            let date = format!("{}-{}-{}", whole / 10_000, whole / 100 % 100, whole % 100);
            return Ok(Self { is_number: true, ..Self::written(&date, None)? });
        }
        let mut units = [1, 1_000, 1_000_000, 1_000_000_000].into_iter().map(|per_second| whole / per_second);
        let time = units.find(|time| (1_000_000_000..7_300_000_000).contains(time)).ok_or(NO_DATE)?;
        let digits = text.split_once('e').map(|(number, _)| number.bytes().filter(u8::is_ascii_digit).count());
        let nearest = (time + DAY / 2) / DAY * DAY;
        match digits {
            Some(..=6) if (time - nearest).abs() <= ROUNDING => Ok(stamp(nearest, Some(0))),
            Some(..=4) => Err("a spreadsheet has rounded the day away: use the file as it was downloaded"),
            _ => Ok(stamp(time / DAY * DAY, Some(time % DAY))),
        }
    }
}

/// The one way to read all dates of a column, which are given with their lines and cells.
pub(crate) fn date_order(column: &[(u64, &str, Stamp)], given: Option<DateOrder>) -> Result<DateOrder, Fault> {
    let mut orders = given.map_or(ORDERS.to_vec(), |order| vec![order]);
    for (line, cell, stamp) in column {
        orders.retain(|order| stamp.time(*order).is_some());
        if orders.is_empty() {
            let source = if given.is_some() { "--date-order" } else { "the earlier rows" };
            return Err((*line, format!("{} is no date in the order of {source}: {NO_DATE}", quote(cell))));
        }
    }
    let differs = |stamp: &Stamp| orders.iter().any(|order| stamp.time(*order) != stamp.time(orders[0]));
    let Some((line, cell, _)) = column.iter().find(|(.., stamp)| differs(stamp)) else { return Ok(orders[0]) };
    let names = Vec::from_iter(orders.iter().map(|order| format!("{order:?}").to_lowercase())).join(" or ");
    Err((
        *line,
        format!("{} is ambiguous, as no row shows which number is the day: pass --date-order {names}", quote(cell)),
    ))
}

fn midnight(year: i32, month: u8, day: u8) -> Option<i64> {
    let date = Date::from_calendar_date(year, Month::try_from(month).ok()?, day).ok()?;
    Some(date.midnight().assume_utc().unix_timestamp()).filter(|time| *time >= 0)
}

/// Reads `23:59:59.999z`, `0:00`, `12:00:00 am` or `19:00 utc-05:00` as seconds after the date's midnight in UTC.
fn clock(text: &str) -> Option<i64> {
    let end = text.find(|letter: char| !letter.is_ascii_digit() && !":.,".contains(letter)).unwrap_or(text.len());
    let (mut time, mut zone) = (seconds(text[..end].split(['.', ',']).next()?)?, text[end..].trim());
    for (half, start) in [("am", 0), ("pm", DAY / 2)] {
        if let Some(rest) = zone.strip_prefix(half) {
            (time, zone) = (time % (DAY / 2) + start, rest.trim());
        }
    }
    if time == 0 {
        return Some(0);
    }
    let offset =
        ["utc", "gmt", "z"].into_iter().fold(zone, |zone, name| zone.trim_matches(' ').trim_start_matches(name));
    let offset = offset.trim_end_matches("utc").trim();
    if offset.is_empty() {
        return Some(time);
    }
    let (sign, digits) = offset.split_at_checked(1)?;
    let size = match digits.split_at_checked(2) {
        Some((hours, minutes)) if digits.len() == 4 && !digits.contains(':') => seconds(&format!("{hours}:{minutes}")),
        _ => seconds(digits),
    }?;
    [("+", time - size), ("-", time + size)].into_iter().find(|(mark, _)| *mark == sign).map(|(_, time)| time)
}

/// Reads hours with optional minutes and seconds.
fn seconds(text: &str) -> Option<i64> {
    let mut parts = text.split(':');
    let mut next = |limit: u8| parts.next().map_or(Some(0), |part| part.parse().ok().filter(|number| *number < limit));
    let [hours, minutes, seconds] = [next(24)?, next(60)?, next(60)?].map(i64::from);
    parts.next().is_none().then_some(hours * 3600 + minutes * 60 + seconds)
}
